---
- name: Prepare the hosts for the users' jobs
  ansible.builtin.import_playbook: ../users/hosts.yml

- name: Make one host accept only a password
  ansible.builtin.import_playbook: ../default/prepare.yml
