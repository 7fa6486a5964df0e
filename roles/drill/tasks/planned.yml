---
# The entry point for a planned change of leader, which needs no confirmation. Runs on all hosts, and adds the host that will poll the
# cluster to the group drill_seat.
- name: Roll back the faults of an interrupted drill
  ansible.builtin.include_tasks: heal.yml
  vars: {drill_leftovers: true, drill_load_left: {}}

- name: Check that a standby can take over
  ansible.builtin.include_tasks: check_cluster.yml

- name: Add the observer host to drill_seat
  ansible.builtin.add_host:
    name: "{{ __drill_plan.plan.seat }}"
    groups: [drill_seat]
  changed_when: false
