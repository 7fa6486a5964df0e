---
# Hand leadership over to a standby master, and measure the time without a leader. The former leader returns as STANDBY.
# --check stops after the checks.
# With the Apache daemons, the playbook fails while the leader lists active drivers, unless you pass -e accept_driver_loss=true.

- name: Lock the cluster
  hosts: "{{ lookup('spark_ha.standalone.required_hosts') }}"
  strategy: linear
  gather_facts: false
  tasks:
    - name: Check the security setting
      ansible.builtin.import_role: {name: preflight, tasks_from: security, rolespec_validate: false}
    - name: Lock the cluster
      ansible.builtin.import_role: {name: lock, rolespec_validate: false}

- name: Verify that a standby can take over
  hosts: "{{ lookup('spark_ha.standalone.required_hosts') }}"
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  tasks:
    - name: Check the cluster's health
      ansible.builtin.include_role:
        name: drill
        tasks_from: planned
      vars: {drill_name: handover, drill_planned: true}

- name: Verify the election order in ZooKeeper
  hosts: spark_masters
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  tasks:
    - name: Check the latches
      ansible.builtin.include_role:
        name: drill
        tasks_from: latches

- name: Observe the masters
  hosts: drill_seat
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  tasks:
    - name: Start the observer
      when: not ansible_check_mode
      ansible.builtin.include_role:
        name: drill
        tasks_from: watch

- name: Hand over leadership
  hosts: spark_masters
  gather_facts: false
  strategy: linear
  any_errors_fatal: true
  tasks:
    - name: Restart the leader, which hands over
      when: not ansible_check_mode
      ansible.builtin.include_role:
        name: spark_master
        tasks_from: handover

- name: Evaluate the handover
  hosts: drill_seat
  gather_facts: false
  strategy: linear
  tasks:
    - name: Measure the time without a leader
      when: not ansible_check_mode
      ansible.builtin.include_role:
        name: drill
        tasks_from: finish
      # A slow handover has still succeeded. playbooks/drills/handover.yml enforces the time thresholds.
      vars: {drill_name: handover, drill_planned: true, drill_judge_times: false}
