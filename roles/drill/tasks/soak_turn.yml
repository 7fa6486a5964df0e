---
# Injects one fault of a soak test and waits for the recovery. Runs on the host that polls the cluster. No further fault is injected after a
# failed recovery.
- name: Wait until the fault is due
  when: __drill_noted.go | default(true)
  drill_soak:
    state: due
    planned: "{{ __drill_plan }}"
    turn: "{{ drill_turn }}"
    begun: "{{ __drill_clock.controller }}"
  register: __drill_due

- name: Inject the fault, and wait for the recovery
  when: __drill_due.go | default(false)
  block:
    - name: Reset the state of the previous fault
      ansible.builtin.set_fact:
        __drill_steps: {}
        __drill_aimed: {}
        __drill_why: ""

    - name: Inject the fault
      block:
        - name: Find the leader
          drill_wait:
            until: "{{ 'servers' if _drill_servers | length > 0 else 'leads' }}"
            serving: "{{ _drill_servers | length }}"
            directory: "{{ drill_dir }}"
            timeout_s: "{{ cluster_option.drill_recover_timeout_s }}"
          register: __drill_seen
          # Retry during a leader change, because the fault needs a leader and a standby as targets.
          until: __drill_seen.leader | default('') | length > 0 and __drill_seen.standbys | default([]) | length > 0
          retries: 30
          delay: 1

        - name: Select the fault's target hosts
          drill_soak:
            state: aimed
            planned: "{{ __drill_plan }}"
            turn: "{{ drill_turn }}"
            seen: "{{ __drill_seen }}"
            begun: "{{ __drill_clock.controller }}"
          register: __drill_aimed

        - name: Run the fault's steps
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
          loop: "{{ __drill_aimed.steps }}"
          loop_control: {loop_var: drill_step_now, label: "{{ drill_step_now.do }}", break_when: __drill_steps is failed}
          register: __drill_steps
      rescue:
        - name: Record why the fault's steps failed
          ansible.builtin.set_fact:
            __drill_why: "{{ _drill_failure }}"

    - name: Roll back the incomplete fault
      drill_fault:
        state: healed
        drill: "{{ drill_name }}"
        directory: "{{ _drill_lab_dir if item == 'localhost' else drill_dir }}"
        timer: "{{ 'process' if item == 'localhost' else 'systemd' }}"
        keep: "{{ _drill_load_units + _drill_soak_units }}"
      become: "{{ _drill_lab_become if item == 'localhost' else true }}"
      delegate_to: "{{ item }}"
      loop: "{{ (['localhost'] if lab_name is defined else []) + ansible_play_hosts_all }}"
      # The final cleanup reports hosts that stay unreachable.
      ignore_unreachable: true
      failed_when: false
      changed_when: false
      vars:
        ansible_connection: "{{ lookup('spark_ha.standalone.delegate_connection') }}"
        _drill_soak_units: [spark-ha-drill-observer.service, spark-ha-drill-states.service, spark-ha-drill-submitter.service]

    - name: Wait for the recovery
      drill_wait:
        until: recovered
        directory: "{{ drill_dir }}"
        masters: "{{ cluster_masters }}"
        workers: "{{ cluster_workers | length }}"
        ends: anybody
        timeout_s: "{{ cluster_option.drill_recover_timeout_s }}"
        must: false
      register: __drill_recovered

    - name: Record the fault's outcome
      drill_soak:
        state: noted
        planned: "{{ __drill_plan }}"
        turn: "{{ drill_turn }}"
        steps: "{{ _drill_notes }}"
        aimed: "{{ __drill_aimed }}"
        seen: "{{ __drill_recovered }}"
        why: "{{ __drill_why }}"
      register: __drill_noted
