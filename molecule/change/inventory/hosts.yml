---
# Hosts and addresses; groups and recovery mode come from steps/.
all:
  hosts:
    ha1: {ansible_host: 192.168.89.11}
    ha2: {ansible_host: 192.168.89.12}
    ha3: {ansible_host: 192.168.89.13}
  vars:
    spark_daemons: sparkd
    # The archives would take almost half of each new host's time, and no step changes them.
    spark_class_archive: false
