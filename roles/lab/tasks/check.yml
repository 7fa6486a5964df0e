---
- name: Require root privileges
  ansible.builtin.import_tasks: root.yml

- name: Validate the lab requirements
  ansible.builtin.assert:
    that:
      - _lab_has_dpkg
      - lab_dir is regex('/\.lab/' ~ lab_name ~ '$')
    fail_msg: "{{ (_lab_bad_dir if _lab_has_dpkg else _lab_no_dpkg) | spark_ha.standalone.runnable }}"
    quiet: true
  run_once: true

- name: Install the missing lab packages
  host_packages:
    name: "{{ _lab_controller_packages + (['runc'] if _lab_needs_runc else []) }}"
  run_once: true
