---
# The scenario tests two users' jobs, so it adds the users, a second queue and a shared warehouse.
spark_separate_users: true
spark_web_users:
  alice: {role: submitter, queues: [default, etl]}
  bob: {role: submitter, account: bob}
spark_queues: {etl: {guarantee: 50}, default: {guarantee: 50}}
# Each container sees the whole machine's memory, so the offers are explicit. This size fits both users' jobs.
spark_worker_memory: 6g
lab_volumes: ["{{ ansible_ssh_private_key_file | dirname }}/shared:/srv/shared"]
spark_warehouse_dir: /srv/shared/warehouse
spark_catalog_url: none
