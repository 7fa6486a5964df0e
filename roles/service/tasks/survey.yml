---
- name: Probe all services
  become: true
  service_probe:
    units: "{{ lookup('spark_ha.standalone.catalogue', 'probes') }}"
  register: __service_survey
  tags: [always]

- name: Group the hosts that still run a service that the inventory no longer assigns to them
  ansible.builtin.add_host:
    name: "{{ item.key }}"
    groups: "{{ item.value }}"
  loop: "{{ ansible_play_hosts | spark_ha.standalone.service_groups(hostvars, groups, spark_daemons) | dict2items }}"
  changed_when: false
  tags: [always]
