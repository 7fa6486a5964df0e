---
# The role spark_master runs these tasks again when it switches the cluster between Apache's daemons and sparkd.
- name: Create the shared directories
  ansible.builtin.include_tasks: shared_directories.yml
  when: inventory_hostname in cluster_history[:1] + cluster_warehouse_hosts[:1]

- name: Write spark_conf_dir, Spark's sbin/ commands, /etc/profile.d/spark-ha.sh and /etc/sudoers.d/spark-ha
  become: true
  spark_configuration:
  register: __spark_configuration
