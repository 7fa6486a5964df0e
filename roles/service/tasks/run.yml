---
# steps.yml handles one host at a time, which is slow even if there are no steps.
- name: Run the planned steps
  when: __service_plan.steps | default([]) | length > 0
  ansible.builtin.include_tasks: steps.yml
