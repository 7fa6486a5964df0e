---
# An example inventory for real hosts. To use it:
#   1. Copy this directory: cp -r inventory/example inventory/mine
#   2. Replace the hosts. If you delete a host, delete it from every group.
#   3. Run: ansible-playbook -i inventory/mine site.yml
# Three hosts are enough. inventory/lab/hosts.yml shows how to distribute the services over three hosts.
# The master URL, the ZooKeeper connect string, conf/workers, zoo.cfg and /etc/hosts are all computed from the groups below.
all:
  hosts:
    # The hosts reach each other by their inventory names (cluster_address). The controller connects to ansible_host.
    # If ansible_host is an IPv4 address, it is also written to /etc/hosts. Set cluster_ip if the hosts use another network between them.
    # Replace these example addresses with your own.
    spark-a: {ansible_host: 192.0.2.11}
    spark-b: {ansible_host: 192.0.2.12}
    spark-c: {ansible_host: 192.0.2.13}
    spark-d: {ansible_host: 192.0.2.14}
    spark-e: {ansible_host: 192.0.2.15}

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
spark_masters:
  hosts:
    spark-a: {}
    # Ports can be set per host. Clients, workers and web UI links use them automatically.
    spark-b: {spark_master_port: 7078, spark_master_webui_port: 8090}

# A host can be in several groups. Here spark-c runs both a ZooKeeper server and a worker.
spark_workers:
  hosts:
    spark-c: {}
    spark-d: {}  # host_vars/spark-d.yml sets this worker's cores and memory.

# Users and schedulers submit applications from these hosts. They get Spark, its configuration and the login profile, but run no daemon.
spark_clients:
  hosts:
    spark-e: {}

# These hosts run a Spark Connect server (Spark 4 or later). See docs/spark-connect.md.
# spark_connect:
#   hosts:
#     spark-e: {}
