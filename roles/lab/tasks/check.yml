---
- name: Require root privileges
  ansible.builtin.import_tasks: root.yml

- name: Validate the lab directory
  ansible.builtin.assert:
    that:
      - lab_dir is regex('/[.]lab/' ~ lab_name ~ '$')
    fail_msg: "{{ _lab_bad_dir | spark_ha.standalone.runnable }}"
    quiet: true
  run_once: true

- name: Install the missing lab packages
  host_packages:
    name: "{{ _lab_controller_packages + (['runc'] if _lab_needs_runc else []) }}"
  run_once: true
