---
# Runs one drill, from validating the request to writing the report. An error does not end the play, because the faults must always be
# rolled back. The error is recorded for the report instead. plugins/plugin_utils/drills/definitions.py defines the drills.

- name: Validate the drill request
  drill_plan:
    wanted: "{{ _drill_wanted }}"
  run_once: true

- name: Reset the state of the previous run
  ansible.builtin.set_fact:
    __drill_plan: {}
    __drill_clock: {}
    __drill_steps: {}
    __drill_judged: {}
    __drill_aborted: ""
    __drill_begun: "{{ now().timestamp() }}"

- name: Prepare the drill
  block:
    - name: Roll back the faults of an interrupted drill
      ansible.builtin.include_tasks: heal.yml
      vars: {drill_leftovers: true, drill_load_left: "{{ _drill_load_of_before }}"}

    - name: Check the cluster and plan the drill
      ansible.builtin.include_tasks: check_cluster.yml

    - name: Move leadership to where the drill needs it
      when: _drill_go and __drill_plan.plan.arrange | length > 0
      ansible.builtin.include_tasks: arrange.yml
      loop: [1, 2, 3]
      loop_control:
        loop_var: drill_turn

    - name: Copy the drill's programs and remove old recordings
      when: _drill_go and (inventory_hostname == __drill_plan.plan.seat or cluster_is_worker)
      host_files:
        files: "{{ _drill_files_here }}"
      become: true
  rescue:
    - name: Record why this host is not ready
      ansible.builtin.set_fact:
        __drill_aborted: "{{ _drill_failure }}"

- name: Run the drill from the observer host
  when: _drill_go and inventory_hostname == __drill_plan.plan.seat
  block:
    - name: Verify that all hosts are ready
      ansible.builtin.assert:
        that: _drill_problems | length == 0
        quiet: true
        fail_msg: "{{ __drill_aborted or 'another host is not ready' }}"

    - name: Start the load
      ansible.builtin.include_tasks: load.yml

    - name: Start the observer
      ansible.builtin.import_tasks: observe.yml

    - name: Start recording driver states
      when: drill_name == 'soak'
      ansible.builtin.command:
        argv: "{{ _drill_start_unit + _drill_states }}"
      become: true
      changed_when: true

    # The test application and the spark-shells are already running. Submitting drivers earlier would have slowed down their JVM startup.
    - name: Start the submissions
      when: "'submissions' in __drill_plan.plan.load"
      ansible.builtin.command:
        argv: "{{ _drill_start_unit + _drill_submitter }}"
      become: true
      changed_when: true

    - name: Wait for the steady state
      drill_wait:
        until: ready
        load: "{{ _drill_ready_when }}"
        acknowledged: "{{ 3 if _drill_is_sparkd else 1 }}"
        directory: "{{ drill_dir }}"
        timeout_s: "{{ cluster_option.drill_ready_timeout_s }}"
      register: __drill_steady

    - name: Verify that the observer host is reachable
      ansible.builtin.assert:
        that: __drill_steady.reached | default(false)
        quiet: true
        fail_msg: "{{ inventory_hostname }}, the observer host, cannot be reached: {{ __drill_steady.msg | default('') }}"

    - name: Record the clock readings
      ansible.builtin.set_fact:
        __drill_clock:
          monotonic: "{{ __drill_steady.monotonic }}"
          wall: "{{ __drill_steady.wall }}"
          controller: "{{ now().timestamp() }}"

    # The cluster's health was checked before the test applications started, about a minute ago. Check again: if a master or ZooKeeper
    # server has failed since then, the drill's fault could take down the last working one.
    - name: Verify that the masters still match the plan
      when: not _drill_still_as_planned
      drill_wait:
        until: recovered
        directory: "{{ drill_dir }}"
        masters: "{{ [__drill_plan.plan.victim] + __drill_plan.plan.standbys }}"
        victim: "{{ __drill_plan.plan.victim }}"
        ends: same
        workers: "{{ __drill_plan.plan.workers_count }}"
        timeout_s: 20

    - name: Verify that all ZooKeeper servers are still serving
      when: not _drill_still_as_planned and __drill_plan.plan.servers | length > 0
      drill_wait:
        until: servers
        directory: "{{ drill_dir }}"
        serving: "{{ __drill_plan.plan.servers | length }}"
        timeout_s: 20

    # Each fault step first starts a timer on the target host. The timer rolls the fault back even if this playbook is interrupted.
    - name: Run the drill's steps
      drill_step:
        step: "{{ drill_step_now }}"
        setting: "{{ _drill_setting }}"
        seat: "{{ inventory_hostname }}"
        leader: "{{ _drill_leads_now.leader }}"
        standbys: "{{ _drill_leads_now.standbys }}"
        inventory: "{{ inventory_dir }}"
      delegate_to: "{{ _drill_step_place }}"
      vars:
        ansible_connection: "{{ lookup('spark_ha.standalone.delegate_connection') }}"
      become: "{{ _drill_step_become }}"
      loop: "{{ __drill_plan.plan.steps }}"
      loop_control: {loop_var: drill_step_now, label: "{{ drill_step_now.do }}", break_when: __drill_steps is failed}
      register: __drill_steps

    - name: Run the soak faults in sequence
      ansible.builtin.include_tasks: soak_turn.yml
      loop: "{{ __drill_plan.turns }}"
      loop_control:
        loop_var: drill_turn
        label: "{{ drill_turn.number }} {{ drill_turn.drill }}"

    - name: Wait for the recovery
      when: __drill_plan.plan.expect.ends != 'nobody'
      drill_wait:
        until: recovered
        directory: "{{ drill_dir }}"
        masters: "{{ _drill_masters }}"
        victim: "{{ __drill_plan.plan.victim }}"
        down: "{{ __drill_plan.plan.expect.down }}"
        workers: "{{ __drill_plan.plan.expect.workers }}"
        ends: "{{ __drill_plan.plan.expect.ends }}"
        timeout_s: "{{ cluster_option.drill_recover_timeout_s }}"
        # Do not fail on a timeout here, because the drill's final evaluation reports it.
        must: false

    - name: Let the test load continue
      drill_step:
        step: {do: pause, seconds: "{{ cluster_option.drill_submit_after_s }}"}
        setting: "{{ _drill_setting }}"
        seat: "{{ inventory_hostname }}"

    # A later task measures how quickly a new application starts. Stop submitting drivers first, because they would compete for CPU.
    - name: Stop the submission stream and send one final submission
      when: "'submissions' in __drill_plan.plan.load"
      ansible.builtin.command:
        argv: "{{ item }}"
      loop:
        - [systemctl, kill, --signal=USR1, --kill-who=main, spark-ha-drill-submitter.service]
        # systemctl stop blocks until the submitter has finished its pending submissions.
        - [systemctl, stop, spark-ha-drill-submitter.service]
      become: true
      changed_when: true
      # The submitter may already have exited. The drill's final evaluation reports any missing submission.
      failed_when: false

    - name: Run a new application
      when: "'jobs' in __drill_plan.plan.load and drill_name != 'soak'"
      ansible.builtin.command:
        argv: "{{ ['timeout', cluster_option.drill_newcomer_timeout_s | string] + _drill_submit + _drill_new_application }}"
        chdir: "{{ drill_dir }}"
      become: true
      become_user: "{{ cluster_job_user }}"
      changed_when: true
      # Do not fail here, because the drill's final evaluation reads the application's own results.
      failed_when: false

    - name: Stop the spark-shells and the test application
      when: "'submissions' in __drill_plan.plan.load and not cluster_option.drill_keep_load"
      ansible.builtin.command:
        argv: "{{ ['systemctl', 'stop'] + _drill_load_units }}"
      become: true
      changed_when: true
      failed_when: false

    # This task repeatedly saves the leader's driver list to drivers.json. If it times out, the drill is evaluated with the last saved list.
    - name: Wait for the acknowledged submissions to finish
      when: "'submissions' in __drill_plan.plan.load and _drill_is_sparkd and __drill_plan.plan.expect.ends != 'nobody'"
      ansible.builtin.command:
        argv: "{{ ['timeout', '90', '/bin/sh', '-c', _drill_until_ended, 'drill', cluster_sparkd, _drill_list] + _drill_earlier }}"
      vars:
        _drill_list: "{{ drill_dir }}/drivers.json"
        _drill_earlier: "{{ __drill_plan.before.drivers | default([]) | map(attribute='id') | list }}"
      environment:
        SPARKD_MASTERS: >-
          {{ _drill_masters | spark_ha.standalone.endpoints(hostvars, 'spark_rest_port')
             | map('regex_replace', '^', 'https://' if cluster_option.cluster_secure else '') | join(',') }}
        SPARKD_TOKEN_FILE: "{{ cluster_job_token_file }}"
        SPARKD_CA_FILE: "{{ _drill_cluster.ca_file }}"
      become: true
      become_user: "{{ cluster_job_user }}"
      changed_when: false
      failed_when: false

    - name: Wait until the leader lists none of the drill's applications
      when: "'submissions' in __drill_plan.plan.load and not cluster_option.drill_keep_load"
      drill_wait:
        until: idle
        directory: "{{ drill_dir }}"
        apps: "{{ __drill_plan.before.apps | map(attribute='id') | list }}"
        timeout_s: 30
        # Do not fail here, because the drill's final evaluation reports any resources that are still in use.
        must: false
  rescue:
    # Keep an earlier error from the preparation, if there is one.
    - name: Record why the drill was aborted
      ansible.builtin.set_fact:
        __drill_aborted: "{{ __drill_aborted or _drill_failure }}"

- name: Roll back all faults on all hosts
  when: _drill_go
  ansible.builtin.include_tasks: heal.yml
  vars: {drill_leftovers: false, drill_load_left: "{{ _drill_load_to_keep }}"}

- name: Collect and evaluate the recordings, and write the report
  when: _drill_go
  ansible.builtin.include_tasks: judge.yml

# The restart kills the test load's executors, so it follows the evaluation.
- name: Restart the workers that would be slow to register again
  when: _drill_go and __drill_plan.plan.restart_workers and inventory_hostname in __drill_plan.plan.workers and _drill_injected_a_fault
  ansible.builtin.systemd_service:
    name: "{{ cluster_unit_worker }}"
    state: restarted
  become: true
  # The final health check reports a worker that is missing.
  failed_when: false

- name: Record the result and the load to reuse
  ansible.builtin.set_fact:
    __drill_results: "{{ __drill_results | default([]) + [_drill_result] }}"
    __drill_kept: "{{ _drill_load_to_keep if _drill_go else _drill_load_of_before }}"
