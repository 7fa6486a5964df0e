---
# Changes the ZooKeeper secret and directory. The new location starts empty, and the cluster keeps its id.
all:
  vars:
    spark_recovery_mode: ZOOKEEPER
    spark_zookeeper_dir: /another
    sparkd_zookeeper_secret: only-for-this-scenario-4f9c2b7e81d6a035

zookeeper:
  hosts: {ha1: {}, ha2: {}, ha3: {}}

spark_masters:
  hosts: {ha2: {}}

spark_workers:
  hosts: {ha2: {}, ha3: {}}

spark_clients:
  hosts: {ha1: {}}
