---
- name: Check for root privileges
  ansible.builtin.command: "{{ 'true' if lookup('ansible.builtin.pipe', 'id -u') == '0' else 'sudo -n true' }}"
  register: __lab_root
  run_once: true
  changed_when: false
  failed_when: false
  check_mode: false
  when: ansible_become_password is undefined
  vars:
    ansible_become: false

- name: Validate the lab requirements
  ansible.builtin.assert:
    that:
      - ansible_become_password is defined or __lab_root.rc == 0
      - _lab_has_dpkg
      - lab_dir is regex('/\.lab/' ~ lab_name ~ '$')
    fail_msg: >-
      {{ (_lab_no_root if ansible_become_password is undefined and __lab_root.rc != 0
      else _lab_no_dpkg if not _lab_has_dpkg else _lab_bad_dir) | spark_ha.standalone.runnable }}
    quiet: true
  run_once: true

- name: Install the missing lab packages
  host_packages:
    name: "{{ _lab_controller_packages + (['runc'] if _lab_needs_runc else []) }}"
  run_once: true
