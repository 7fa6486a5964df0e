---
all:
  hosts:
    ha1: {ansible_host: 192.168.89.11}
    # Without the mounted cache, Spark is uploaded as it is to real hosts.
    ha2: {ansible_host: 192.168.89.12, lab_mount_cache: false}
    ha3:
      ansible_host: 192.168.89.13
      # prepare.yml removes the SSH key, so this host initially accepts only this password.
      ssh_trust_first_login_password: only-for-molecule
      ssh_trust_first_login_host_key_policy: known_hosts
      ssh_trust_first_login_known_hosts: "{{ ansible_ssh_private_key_file | dirname }}/known_hosts"
  vars:
    spark_daemons: sparkd
    # This scenario deploys twice, and the archives take almost half of a deployment's time. The gate's other clusters use them.
    spark_class_archive: false
    # Use one spark-shell instead of two, because JVM startup takes half of a quick drill's time.
    drill_shells: [option]

zookeeper:
  hosts: {ha1: {}, ha2: {}, ha3: {}}

spark_masters:
  hosts: {ha1: {}, ha2: {}}

spark_workers:
  hosts: {ha2: {}, ha3: {}}
