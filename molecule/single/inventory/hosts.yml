---
all:
  hosts:
    ha1: {ansible_host: 192.168.89.11, lab_distribution: debian-13}
  vars:
    spark_daemons: sparkd
    spark_recovery_mode: ZOOKEEPER

zookeeper:
  hosts: {ha1: {}}

spark_masters:
  hosts: {ha1: {}}

spark_workers:
  hosts: {ha1: {}}
