---
# Decides whether the drill may run, and on which hosts. drill_plan evaluates the status report, including unreachable hosts.
- name: Check the cluster status
  ansible.builtin.include_role:
    name: status
  vars: {status_format: none, status_wait_s: "{{ cluster_option.drill_healthy_timeout_s }}", status_must_be_healthy: false}

- name: Run the safety checks and select the target and observer hosts
  drill_plan:
    wanted: "{{ _drill_wanted }}"
    report: "{{ __status_report.report }}"
  register: __drill_plan
  run_once: true
