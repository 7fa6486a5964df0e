---
# Three hosts that run on this machine as containers with systemd and sshd. `make cluster` creates them.
all:
  hosts:
    # This host runs no worker, so it skips the class data archive, which takes a minute of CPU time.
    spark82: {ansible_host: 192.168.88.82, spark_class_archive: false}
    spark83: {ansible_host: 192.168.88.83}
    spark84: {ansible_host: 192.168.88.84}

zookeeper:
  hosts: {spark82: {}, spark83: {}, spark84: {}}

spark_masters:
  hosts: {spark82: {}, spark83: {}}

spark_workers:
  hosts: {spark83: {}, spark84: {}}

spark_history:
  hosts: {spark82: {}}
