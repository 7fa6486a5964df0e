---
- name: Check the cluster's health
  ansible.builtin.import_tasks: probe.yml
  tags: [status_run]
