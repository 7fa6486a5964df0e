---
# Remove the lab that up.yml created. `-e lab_purge=true` also removes the images and the download cache.

- name: Close the connections to the lab hosts
  hosts: "{{ lookup('spark_ha.standalone.required_hosts', 'all', allow_empty=true, resumable=true) }}"
  gather_facts: false
  tasks:
    - name: Close connections
      ansible.builtin.meta: reset_connection

- name: Remove the lab hosts
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  vars:
    ansible_connection: local
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
    ansible_become: "{{ lookup('ansible.builtin.pipe', 'id -u') != '0' }}"
    ansible_become_user: root
  tasks:
    - name: Remove the lab
      ansible.builtin.include_role:
        name: lab
        tasks_from: absent
