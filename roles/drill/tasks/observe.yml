---
# Starts the process that polls the masters and ZooKeeper servers. On a secure cluster, the process reads its credentials as root and then
# switches to cluster_job_user, so that submitted code cannot read them.

# The observer host may be a worker, which has no certificate for ZooKeeper.
- name: Read the client certificate for ZooKeeper from a master
  when: _drill_zookeeper_tls
  ansible.builtin.slurp:
    src: "{{ cluster_access_dir }}/{{ item }}"
  loop: [zookeeper-ca.pem, zookeeper.pem]
  delegate_to: "{{ (__drill_plan | default({})).plan.victim | default(_drill_masters | first, true) }}"
  vars:
    ansible_connection: "{{ lookup('spark_ha.standalone.delegate_connection') }}"
  become: true
  no_log: true
  register: __drill_zookeeper_access

- name: Install the observer and its credentials in a directory that only root can access
  when: _drill_observer_is_private
  host_files:
    files: "{{ _drill_observer_files }}"
  become: true

- name: Start the observer
  ansible.builtin.command:
    argv: "{{ _drill_start_unit + _drill_observer + _drill_targets }}"
  become: true
  changed_when: true
