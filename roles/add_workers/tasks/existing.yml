---
# These tasks run on the existing hosts. The play sets ignore_unreachable, so that a broken host does not prevent adding workers.
- name: Gather addresses and host keys
  ansible.builtin.setup:
    gather_subset: ["!all", min, network]
  register: __add_workers_facts
  failed_when: false
  tags: [always]

- name: Use the addresses and the host order that preflight selected
  ansible.builtin.set_fact:
    __cluster_layout: >-
      {{ groups['add_workers_new'] | map('extract', hostvars) | selectattr('__preflight_verdict.layout', 'defined')
         | map(attribute='__preflight_verdict.layout') | first | default({}) }}
  run_once: true
  tags: [always]

- name: Check whether Spark is deployed
  ansible.builtin.stat:
    path: "{{ spark_conf_dir }}/workers"
    get_checksum: false
  become: true
  register: __add_workers_file
  failed_when: false
  when: cluster_has_spark and __add_workers_facts is reachable
  tags: [always]

- name: Select the hosts to update
  ansible.builtin.group_by:
    key: add_workers_hosts
  changed_when: false
  when:
    - __add_workers_facts.ansible_facts.ansible_hostname is defined
    - not cluster_has_spark or __add_workers_file.stat.exists | default(false)
  tags: [always]

- name: Report the hosts that are not updated
  ansible.builtin.debug:
    msg: >-
      {{ ('These hosts are unreachable or not deployed, and keep their old names and keys: ' ~ _add_workers_skipped | sort | join(', ')
          ~ '. Run ansible-playbook site.yml when they are available.') | spark_ha.standalone.runnable }}
  vars:
    _add_workers_skipped: "{{ ansible_play_hosts_all | reject('in', groups['add_workers_hosts'] | default([])) }}"
  when: _add_workers_skipped | length > 0
  run_once: true
  tags: [always]
