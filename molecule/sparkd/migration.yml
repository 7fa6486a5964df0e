---
- name: Turn security off, because Apache's daemons cannot run a secure cluster
  ansible.builtin.import_playbook: ../shared/switched.yml
  vars: {cluster_secure: false}

- name: Migrate to Apache's daemons
  ansible.builtin.import_playbook: ../shared/migrated.yml
  vars: {kind: apache, cluster_secure: false}
