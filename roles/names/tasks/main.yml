---
- name: Compute the cluster topology
  ansible.builtin.import_role: {name: cluster, tasks_from: topology}

- name: Write the cluster's host names to /etc/hosts
  etc_hosts:
    peers_json: >-
      {{ (cluster_topology or groups | spark_ha.standalone.cluster_topology(hostvars, cluster_layout)).peers
         if cluster_option.names_manage_etc_hosts else omit }}
    me: "{{ inventory_hostname }}"
    own_names: ["{{ ansible_facts['hostname'] | default('') }}"]
    restore_at_boot: "{{ cluster_option.names_manage_etc_hosts }}"
    python: "{{ cluster_python }}"
  become: true
  tags: [names_configure]
