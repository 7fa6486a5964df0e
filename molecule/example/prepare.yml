---
- name: Give the hosts different system accounts
  hosts: all
  gather_facts: false
  become: true
  tasks:
    - name: Create no account on the first host, one on the second, and two on the third
      ansible.builtin.user: {name: "other-service-{{ item }}", system: true, create_home: false}
      loop: "{{ range(groups['all'].index(inventory_hostname)) | list }}"

- name: Prepare the hosts for the users' jobs
  ansible.builtin.import_playbook: ../users/hosts.yml

- name: Make one host accept only a password
  ansible.builtin.import_playbook: ../default/prepare.yml
