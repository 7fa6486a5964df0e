---
spark_separate_users: true
spark_job_limits: true
spark_web_users:
  alice: {role: submitter, queues: [default, etl]}
  bob: {role: submitter, account: bob}
spark_queues: {etl: {guarantee: 50}, default: {guarantee: 50}}
spark_shuffle_service: true
spark_worker_memory: 6g
lab_volumes: ["{{ ansible_ssh_private_key_file | dirname }}/shared:/srv/shared"]
spark_warehouse_dir: /srv/shared/warehouse
