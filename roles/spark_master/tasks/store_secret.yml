---
# Turning security on has replaced the ZooKeeper secret, and the masters are stopped. An interrupted run repeats these tasks.
- name: Change the ACLs of the state store
  when: spark_recovery_mode == 'ZOOKEEPER'
  become: true
  become_user: "{{ cluster_master_user }}"
  ansible.builtin.command:
    argv: ["{{ cluster_sparkd }}", retire-store-secret, "{{ _spark_master_previous_secret }}", --properties-file, /dev/stdin]
    stdin: "{{ cluster_place.properties | spark_ha.standalone.spark_properties }}"
  changed_when: true
  run_once: true

- name: Remove the previous ZooKeeper secret
  become: true
  host_files:
    files: [{path: "{{ _spark_master_previous_secret }}", state: absent}]
