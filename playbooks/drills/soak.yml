---
# Runs a long failure test. It injects random faults, one at a time, while an application runs and drivers are submitted continuously.
# It then checks every submission that the cluster acknowledged.
# Example: -e drill_minutes=60 -e drill_seed=1. Outside the lab, add -e drill_confirm=<cluster_name>.

- name: Soak
  hosts: "{{ lookup('spark_ha.standalone.required_hosts') }}"
  gather_facts: false
  strategy: linear
  # Failure tests disconnect hosts on purpose, so an unreachable host must not end the play. The report accounts for missing measurements.
  ignore_unreachable: true
  vars:
    drill_name: soak
    # The test applications and the process that polls the cluster stop after this time. The extra 30 minutes cover the evaluation.
    drill_lifetime_s: "{{ (cluster_option.drill_minutes * 60 + 1800) | int }}"
    # Longer tests poll the cluster less often. At an interval of 50 ms, one hour of samples takes 60 MB.
    drill_interval_ms: "{{ [50, cluster_option.drill_minutes * 2] | max | int }}"
  tasks:
    - name: Check the security setting
      ansible.builtin.import_role: {name: preflight, tasks_from: security, rolespec_validate: false}
    - name: Lock the cluster
      ansible.builtin.import_role: {name: lock, rolespec_validate: false}

    - name: Run the soak
      ansible.builtin.include_role:
        name: drill
