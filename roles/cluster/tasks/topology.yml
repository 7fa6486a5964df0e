---
# This task computes values once for all hosts, to save time. If it does not run, each host computes the values that it needs.
- name: Compute the cluster topology
  ansible.builtin.set_fact:
    __cluster_topology: "{{ groups | spark_ha.standalone.cluster_topology(hostvars, cluster_layout) }}"
  run_once: true
  tags: [always]
