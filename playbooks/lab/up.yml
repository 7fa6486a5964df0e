---
# Create the lab on this machine: one container with systemd and sshd for each inventory host.

- name: Create the lab hosts
  hosts: "{{ lookup('spark_ha.standalone.required_hosts', 'all', allow_empty=true, resumable=true) }}"
  gather_facts: false
  any_errors_fatal: true
  vars:
    # The hosts do not exist yet, so their tasks run on the controller.
    ansible_connection: local
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    ansible_become: "{{ lookup('ansible.builtin.pipe', 'id -u') != '0' }}"
    ansible_become_user: root
  roles: [lab]

- name: Test ssh access to the lab hosts
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Close stale connections to recreated hosts
      ansible.builtin.meta: reset_connection

    - name: Log in
      ansible.builtin.ping:
