---
cluster_name: single
# This machine cannot resolve the hosts' names, so web UI links and client bundles must have addresses.
cluster_address: "{{ ansible_host | default(inventory_hostname) }}"

# The single master stores its state in a local directory. Switch to ZOOKEEPER before you add masters.
spark_recovery_mode: FILESYSTEM

# This lab has its own subnet, so that it can run at the same time as inventory/lab.
lab_name: single
lab_subnet: 192.168.81.0/24
lab_distribution: debian-13

# The only worker must have capacity for a whole drill: the test load, two shells, submitted drivers and one more application.
spark_daemon_memory: 512m
spark_worker_cores: 6
spark_worker_memory: 6g
