---
# A step starts, stops or restarts the service on a batch of hosts. Each host includes only its own steps, which keeps large runs fast.
# Ansible runs included files in the order in which hosts first include them. The first host therefore includes every step, in the
# planned order. `throttle: 1` ensures that Ansible handles the first host before the others.
- name: Run the planned steps in order
  throttle: 1
  block:
    - name: Include the steps of this host
      ansible.builtin.include_tasks: step.yml
      loop: "{{ __service_plan.steps_by_host[inventory_hostname] | default([]) }}"
      loop_control:
        loop_var: _service_step_number
        label: "{{ _service_step.title }}"
