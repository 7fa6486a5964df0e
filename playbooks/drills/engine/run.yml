---
# The play that runs every drill. The playbooks in the parent directory set drill_name.

# The name uses no filter, because a filter would load the project's filter plugins before the check of the controller's Python.
- name: "Drill {{ drill_name if drill_name is defined else '(drill_name is not set)' }}"
  hosts: "{{ lookup('spark_ha.standalone.required_hosts') }}"
  gather_facts: false
  strategy: linear
  # Failure tests disconnect hosts on purpose, so an unreachable host must not end the play. The report accounts for missing measurements.
  ignore_unreachable: true
  tasks:
    # Use include_role, not import_role. These roles have the tag "always". If imported, they would run once for every drill in
    # all.yml, even for the drills that --tags excludes.
    - name: Check the security setting
      ansible.builtin.include_role: {name: preflight, tasks_from: security, rolespec_validate: false}

    - name: Lock the cluster
      ansible.builtin.include_role: {name: lock, rolespec_validate: false}

    - name: Run the drill
      ansible.builtin.include_role:
        name: drill
