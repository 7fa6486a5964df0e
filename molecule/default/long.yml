---
- name: Kill the leader under load
  ansible.builtin.import_playbook: ../../playbooks/drills/leader_kill.yml

- name: Run the slow commands
  ansible.builtin.import_playbook: ../shared/long.yml

- name: Migrate to sparkd
  ansible.builtin.import_playbook: ../shared/migrated.yml
  vars: {kind: sparkd}

- name: Migrate back
  ansible.builtin.import_playbook: ../shared/migrated.yml
  vars: {kind: apache}
