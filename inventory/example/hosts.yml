---
# An example inventory for real hosts. To use it:
#   1. Copy this directory: cp -r inventory/example inventory/mine
#   2. Replace the names and addresses here, and the login in group_vars/all/main.yml.
#   3. Run: ansible-playbook -i inventory/mine site.yml
# The master URL, the ZooKeeper connect string, conf/workers, zoo.cfg and /etc/hosts are all computed from the groups below.
all:
  hosts:
    # The hosts reach each other by their inventory names (cluster_address). The controller connects to ansible_host.
    # The names resolve to ansible_host if the host has that address, and otherwise to the host's default address (see docs/cloud.md).
    # Set cluster_ip if the hosts use another network between them.
    # Replace these example addresses with your own.
    spark-a: {ansible_host: 192.0.2.11}
    spark-b: {ansible_host: 192.0.2.12}
    spark-c: {ansible_host: 192.0.2.13}

# The ZooKeeper ensemble needs 1, 3 or 5 hosts. Two hosts are rejected, because losing either one stops the ensemble. Four hosts cause a
# warning, because they tolerate no more failures than three.
# To use an existing ensemble, omit this group and set zookeeper_external in group_vars/all/main.yml.
zookeeper:
  hosts:
    # Each server's myid is assigned once and does not depend on the order of this list. To set it yourself: spark-a: {zookeeper_myid: 1}
    spark-a: {}
    spark-b: {}
    spark-c: {}

# One master is the leader, and the others are standbys. Several masters need spark_recovery_mode ZOOKEEPER or, with sparkd, FILESYSTEM on
# a shared directory. Any other setup is rejected, because every master would act as the leader.
# The leader accepts a project only when a standby has a copy of its files. With three masters, submissions continue after a host is lost.
spark_masters:
  hosts:
    spark-a: {}
    spark-b: {}
    spark-c: {}

# A host can be in several groups. A worker offers all cores, and the memory that the system and the host's other services leave (see
# docs/hosts.md). Resources and ports can be set per host, here or in host_vars/NAME.yml:
#   spark-c: {spark_worker_cores: 16, spark_worker_memory: 56g, spark_worker_webui_port: 8181}
spark_workers:
  hosts:
    spark-a: {}
    spark-b: {}
    spark-c: {}

# Users and schedulers submit applications from these hosts. They get Spark, its configuration and the login profile, but run no daemon.
# spark_clients:
#   hosts:
#     spark-d: {ansible_host: 192.0.2.14}

# These hosts run a Spark Connect server (Spark 4 or later). See docs/spark-connect.md.
# spark_connect:
#   hosts:
#     spark-c: {}
