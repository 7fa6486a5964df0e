---
# Drain workers for maintenance: ansible-playbook playbooks/drain.yml -e drain=<host>. Add -e drain_undo=true to return them to service.
# --check changes nothing and lists the work on these workers.

- name: Drain workers, or return them to service
  hosts: "{{ lookup('spark_ha.standalone.required_hosts', 'spark_workers') }}"
  gather_facts: false
  strategy: linear
  pre_tasks:
    - name: Check the security setting
      ansible.builtin.import_role: {name: preflight, tasks_from: security, rolespec_validate: false}
  roles: [drain]
