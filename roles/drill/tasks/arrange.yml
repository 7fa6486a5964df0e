---
# Moves the Spark leader or the ZooKeeper leader to the host that the drill needs, then plans the drill again. This can take up to three
# rounds.
- name: Move the leaders
  when: _drill_go and __drill_plan.plan.arrange | length > 0
  block:
    - name: Copy the observer
      when: inventory_hostname == __drill_plan.plan.seat or cluster_is_worker
      host_files:
        files: "{{ _drill_files_here }}"
      become: true

    - name: Move the leaders from the observer host
      when: inventory_hostname == __drill_plan.plan.seat
      block:
        - name: Start the observer
          ansible.builtin.import_tasks: observe.yml

        - name: Run the setup steps
          drill_step:
            step: "{{ drill_step_now }}"
            setting: "{{ _drill_setting }}"
            seat: "{{ inventory_hostname }}"
            leader: "{{ _drill_leads_now.leader }}"
            standbys: "{{ _drill_leads_now.standbys }}"
          delegate_to: "{{ _drill_step_place }}"
          vars:
            ansible_connection: "{{ lookup('spark_ha.standalone.delegate_connection') }}"
          become: "{{ _drill_step_become }}"
          loop: "{{ __drill_plan.plan.arrange }}"
          loop_control: {loop_var: drill_step_now, label: "{{ drill_step_now.do }}", break_when: __drill_steps is failed}
          register: __drill_steps
      rescue:
        - name: Record why the leaders could not be moved
          ansible.builtin.set_fact:
            __drill_aborted: "{{ _drill_failure }}"

    - name: Stop the observer and roll back the setup faults
      ansible.builtin.include_tasks: heal.yml
      vars: {drill_leftovers: false, drill_load_left: "{{ _drill_load_of_before }}"}

    - name: Fail if the leaders could not be moved
      ansible.builtin.assert:
        that: _drill_problems | length == 0
        quiet: true
        fail_msg: "{{ _drill_problems | join('; ') }}"

    # The setup steps restarted daemons. Discard their records, so that the report does not count those restarts as the drill's faults.
    - name: Discard the setup step records
      ansible.builtin.set_fact:
        __drill_steps: {}

    - name: Plan the drill again
      ansible.builtin.include_tasks: check_cluster.yml

    - name: Fail if the leaders are still misplaced after three rounds
      ansible.builtin.assert:
        that: drill_turn < 3 or not _drill_go or __drill_plan.plan.arrange | length == 0
        quiet: true
        fail_msg: the leaders could not be moved to the required hosts in three rounds
