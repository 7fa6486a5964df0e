---
- name: Probe all services
  ansible.builtin.import_role: {name: service, tasks_from: survey, rolespec_validate: false}

- name: Verify that a change of leader would lose no drivers
  when: cluster_is_master
  ansible.builtin.import_role: {name: spark_master, tasks_from: check_drivers, rolespec_validate: false}

# This task also registers the service plan, from which reboot.yml reads the number of workers per batch.
- name: Verify that rebooting Apache's workers would lose no work
  ansible.builtin.import_role: {name: service, rolespec_validate: false}
  vars: {_service_spec: {name: worker}, _service_operation: check, _service_refresh: false}

- name: Order the master and ZooKeeper hosts
  ansible.builtin.add_host:
    name: "{{ item }}"
    groups: reboot_control_hosts
  loop: "{{ ansible_play_hosts | spark_ha.standalone.service_reboot_order(hostvars, cluster_ensemble, cluster_masters) }}"
  changed_when: false

- name: Group the other hosts that run a service
  when: lookup('spark_ha.standalone.catalogue', 'host_units') | length > 0 and not cluster_is_master and not cluster_is_zookeeper
  ansible.builtin.group_by:
    key: reboot_other_hosts
  changed_when: false
