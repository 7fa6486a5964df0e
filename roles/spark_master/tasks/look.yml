---
# Releases up to 0.6.0 offered check_drivers under this name.
- name: Run check_drivers
  ansible.builtin.import_tasks: check_drivers.yml
