---
# Only a task with become shows whether sudo works, because -K sets no variable.
- name: Check for root privileges
  ansible.builtin.raw: "true"
  register: __lab_root
  run_once: true
  changed_when: false
  ignore_errors: true
  check_mode: false

- name: Stop without root privileges
  ansible.builtin.fail:
    msg: "{{ _lab_no_root | spark_ha.standalone.runnable }}"
  run_once: true
  when: __lab_root is failed
