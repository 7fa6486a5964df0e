---
# The role spark_master runs these tasks again when it switches the cluster between Apache's daemons and sparkd.
- name: Create the shared event log directory on the first history server
  ansible.builtin.include_tasks: event_log.yml
  when: inventory_hostname in cluster_history[:1] and cluster_event_log_path | length > 0

- name: Create the shared warehouse directory on one host
  ansible.builtin.include_tasks: warehouse.yml
  when: cluster_warehouse_path | length > 0 and inventory_hostname in cluster_warehouse_hosts[:1]

- name: Write spark_conf_dir, Spark's sbin/ commands, /etc/profile.d/spark-ha.sh and /etc/sudoers.d/spark-ha
  become: true
  spark_configuration:
  register: __spark_configuration
