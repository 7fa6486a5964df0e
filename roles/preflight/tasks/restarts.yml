---
# Restarting an Apache worker kills its executors. To predict the restarts, run the configuration tasks in check mode.
- name: Compare the Spark configuration of Apache's workers
  when: inventory_hostname in __preflight_verdict.fragile
  ansible.builtin.include_role: {name: spark, tasks_from: configure, apply: &check {check_mode: true}}

- name: Compare the systemd unit of Apache's workers
  when: inventory_hostname in __preflight_verdict.fragile
  ansible.builtin.include_role: {name: spark_worker, tasks_from: unit, apply: *check}

- name: Determine which workers would restart
  when: inventory_hostname in __preflight_verdict.fragile
  ansible.builtin.include_role: {name: spark_worker, tasks_from: check_restart, apply: *check}

- name: Verify that no application would lose executors
  preflight_restarts:
    workers: "{{ dict(__preflight_verdict.fragile | zip(__preflight_verdict.fragile | map('extract', hostvars, '__spark_worker'))) }}"
    accept_application_loss: "{{ __preflight_verdict.accept_application_loss }}"
  run_once: true
  check_mode: false
