---
# Releases up to 0.6.0 offered check_restorable under this name.
- name: Run check_restorable
  ansible.builtin.import_tasks: check_restorable.yml
