---
all:
  hosts:
    ha1: {ansible_host: 192.168.89.11}
    ha2: {ansible_host: 192.168.89.12}
    ha3: {ansible_host: 192.168.89.13}
  vars:
    spark_daemons: sparkd
    spark_recovery_mode: ZOOKEEPER
    cluster_secure: true
    lab_volumes: ["{{ ansible_ssh_private_key_file | dirname }}/shared:/srv/shared"]
    spark_warehouse_dir: /srv/shared/warehouse
    spark_catalog_url: none
    spark_queues:
      etl: {guarantee: 50}
      default: {guarantee: 50, preemptible: true}
    spark_reservation_delay_s: 1
    spark_preemption_grace_s: 0
    # This is the controller's address in the lab's network.
    spark_connect_balancer: 192.168.89.1

zookeeper:
  hosts: {ha1: {}}

spark_masters:
  hosts: {ha1: {}, ha2: {}}

spark_workers:
  hosts:
    ha1: {spark_worker_cores: 2}

# ha3 is in no other group. It comes first, so it is the active server.
spark_connect:
  hosts: {ha3: {}, ha2: {}}
  vars:
    spark_connect_cores: 1
    spark_connect_queue: etl
    spark_connect_memory: 600m
    spark_connect_start_timeout_s: 600
    spark_connect_properties: {spark.executor.memory: 512m}
