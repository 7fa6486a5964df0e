---
# hosts.yml must have run before on the hosts to test. The other hosts of the play are only their peers.
- name: Select the connections to test
  network_test: {step: plan, repeat: "{{ cluster_repeat_checks | default(false) | bool }}"}
  register: __network_plan
  when: preflight_network_test | bool and not ansible_check_mode
  run_once: true
  tags: [always]

- name: Test the connections that have not passed yet
  ansible.builtin.include_tasks:
    file: "{{ 'network_test.yml' if __network_plan.needed | default(false) else 'done.yml' }}"
    apply: {tags: [always]}
  tags: [always]
