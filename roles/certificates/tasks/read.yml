---
- name: Find the former masters, which have the only copies of the CAs if this run replaces all masters
  run_once: true
  ansible.builtin.set_fact:
    __certificates_masters: "{{ cluster_masters + ansible_play_hosts | spark_ha.standalone.former_masters(hostvars, cluster_masters) }}"

# The caller includes this file for a single host. Do not add run_once to this task: an unreachable master would then abort the play,
# despite ignore_unreachable.
- name: Read each host's CAs
  become: true
  certificate_authorities:
    ca_dir: "{{ cluster_ca_dir }}"
    access_dir: "{{ cluster_access_dir }}"
    units: ["{{ cluster_unit_master }}", "{{ cluster_unit_zookeeper }}"]
  delegate_to: "{{ item }}"
  vars:
    ansible_connection: "{{ lookup('spark_ha.standalone.delegate_connection') }}"
  loop: "{{ (__certificates_masters + cluster_ensemble) | unique | reject('in', groups['preflight_without_python'] | default([])) }}"
  register: __certificates_read
  ignore_unreachable: true
  no_log: true

- name: Select or generate the CAs
  run_once: true
  ansible.builtin.set_fact:
    __certificates_selected: >-
      {{ __certificates_read.results | default([]) | spark_ha.standalone.certificate_authorities(
           _certificates_supplied, __certificates_masters, ansible_play_hosts, cluster_option.certificates_rotate, cluster_name | string,
           __preflight_verdict.turns_users_on | default(false), __preflight_verdict.turns_security_on | default(false),
           __preflight_verdict.hosts_with_exposed_cas | default({})) }}
  no_log: true
