---
# The two tasks differ only in any_errors_fatal. That keyword cannot be set from a variable, so _service_step.fatal selects the task.
- name: "{{ _service_step.title }}"
  when: _service_step.fatal and inventory_hostname in _service_step.hosts
  any_errors_fatal: true
  throttle: 0
  become: true
  service_turn: &turn
    unit: "{{ _service_unit.unit }}"
    watch: "{{ _service_unit.watch }}"
    name: "{{ _service_unit.name | default('') }}"
    health: "{{ _service_unit.health | combine({'masters': _service_masters, 'record': _service_spec.record | default(none)}) }}"
    timeout: "{{ _service_spec.timeout | default(omit) }}"
    files: "{{ _service_spec.files | default([]) }}"
    state: "{{ _service_step.state }}"
    wait: "{{ _service_step.wait }}"
    only_if_stopped: "{{ _service_step.only_if_stopped }}"
    repair: "{{ _service_step.repair }}"
    safety: "{{ _service_safety if _service_step.checked else omit }}"
    masked_directories: "{{ cluster_masked_directories }}"
    daemons: "{{ spark_daemons }}"
    accept_driver_loss: "{{ __service_plan.accept_driver_loss }}"

- name: "{{ _service_step.title }}"
  when: not _service_step.fatal and inventory_hostname in _service_step.hosts
  throttle: 0
  become: true
  service_turn: *turn
