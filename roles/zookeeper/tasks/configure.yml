---
# This must precede the change of zoo.cfg, because the server can restart at any time.
- name: Prepare a move of the transaction logs
  when: __zookeeper_state.former_log_dirs | length > 0
  ansible.builtin.include_tasks: prepare_log_move.yml

- name: Install the Java agent for zookeeper_leader_timeout_ms
  when: _zookeeper_uses_agent
  become: true
  ansible.builtin.copy:
    src: leader-timeout.jar
    dest: "{{ _zookeeper_agent.jar }}"
    owner: root
    group: root
    mode: "0644"

- name: Install ZooKeeper's directories, id, configuration, unit and commands
  become: true
  host_files:
    files: "{{ _zookeeper_files }}"
  register: __zookeeper_files
