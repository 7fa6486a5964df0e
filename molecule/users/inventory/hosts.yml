---
all:
  hosts:
    ha1: {ansible_host: 192.168.89.11}
    ha2: {ansible_host: 192.168.89.12}
  vars:
    spark_daemons: sparkd
    spark_recovery_mode: ZOOKEEPER
    cluster_secure: true
    spark_separate_users: true
    spark_job_limits: true
    spark_max_queued_drivers_per_user: 1000
    spark_users_take_turns: true
    spark_shuffle_service: true
    spark_python_packages: ["pandas>=2.2,<3", "pyarrow>=18"]
    lab_volumes: ["{{ ansible_ssh_private_key_file | dirname }}/shared:/srv/shared"]
    spark_warehouse_dir: /srv/shared/warehouse
    spark_catalog_url: none
    spark_history_dir: /srv/shared/history
    spark_history_memory: 384m
    spark_connect_cores: 1
    spark_connect_memory: 600m
    spark_connect_start_timeout_s: 600
    spark_queues: {etl: {guarantee: 50}, default: {guarantee: 50}}
    # The playbooks of this scenario override `listed` to add and remove users.
    listed: alice bob
    people:
      alice: {role: submitter, queues: [default, etl], grants: [history]}
      bob: {role: submitter, account: bob}
      carol: {role: submitter, manages: [alice]}
    spark_web_users: "{{ people | dict2items | selectattr('key', 'in', listed.split()) | items2dict }}"

zookeeper:
  hosts: {ha1: {}}

spark_masters:
  hosts: {ha1: {}, ha2: {}}

spark_workers:
  hosts:
    ha1: &worker {spark_worker_memory: 6g}
    ha2: *worker

spark_history:
  hosts: {ha2: {}}

spark_connect:
  hosts: {ha1: {}}
