---
# Rolls back and lists the faults that an interrupted failure test (drill) left on any host. With --check, it only lists them.
# Do not run this playbook during a drill. It ignores the cluster lock, and would undo the drill's fault and stop its test applications.

- name: Recover from interrupted drills
  hosts: "{{ lookup('spark_ha.standalone.required_hosts') }}"
  gather_facts: false
  strategy: linear
  ignore_unreachable: true
  tasks:
    - name: Check the security setting
      ansible.builtin.import_role: {name: preflight, tasks_from: security, rolespec_validate: false}

    - name: Roll back and list the remaining faults
      ansible.builtin.include_role:
        name: drill
        tasks_from: mend
