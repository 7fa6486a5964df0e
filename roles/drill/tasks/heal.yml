---
# Rolls back all faults and stops the drill's systemd units. These tasks never fail. A failed rollback is reported later, in the summary.
# drill_leftovers is true if the faults are from an earlier Ansible run. drill_load_left describes the test applications to leave running.

# Faults such as a power cut act on the containers of the test lab, so they are injected and rolled back on the controller.
- name: Roll back lab faults
  when: lab_name is defined
  drill_fault:
    state: healed
    leftovers: "{{ drill_leftovers }}"
    directory: "{{ _drill_lab_dir }}"
    timer: process
  vars:
    # The first lab fault creates this directory. Until then, drills and handovers need no sudo on the controller.
    ansible_become: "{{ _drill_lab_become and (_drill_lab_dir ~ '.faults') is exists }}"
  delegate_to: localhost
  run_once: true
  register: __drill_lab_healed
  failed_when: false
  changed_when: __drill_lab_healed.healed | default([]) | length > 0

# A host that was powered off or frozen needs time to return, and its old SSH connections are dead.
- name: Wait for the affected lab hosts to return
  when: lab_name is defined and (__drill_lab_healed.healed | default([]) | length > 0 or inventory_hostname in _drill_lab_hosts)
  ansible.builtin.wait_for_connection:
    timeout: "{{ cluster_option.drill_boot_timeout_s }}"
    sleep: 1
    connect_timeout: 5
  # The rollback task below reports hosts that stay unreachable.
  ignore_unreachable: true
  failed_when: false

# One drill moves the master to another host, which removes the master's unit from the original host. The rollback needs that unit, so
# first run site.yml to move the master back. site.yml fails while drivers are active, so the service that submits drivers is stopped
# beforehand. All measurements are complete at this point.
- name: Move the master back to its original host
  when: not drill_leftovers and inventory_hostname == __drill_plan.plan.seat and _drill_site_runs | length > 0
  block:
    - name: Stop the observer and the submitter
      ansible.builtin.command:
        argv: [systemctl, stop, spark-ha-drill-observer.service, spark-ha-drill-submitter.service]
      become: true
      changed_when: true
      failed_when: false

    - name: Run site.yml with the original inventory
      drill_step:
        step: "{{ _drill_site_step | combine({'inventory': _drill_site_step.undo_inventory}) }}"
        setting: "{{ _drill_setting }}"
        seat: "{{ inventory_hostname }}"
        inventory: "{{ inventory_dir }}"
      register: __drill_moved_back
      failed_when: false

- name: Roll back all faults and stop the drill units
  drill_fault:
    state: healed
    drill: "{{ drill_name }}"
    leftovers: "{{ drill_leftovers }}"
    directory: "{{ drill_dir }}"
    keep: "{{ drill_load_left.units | default([]) }}"
  become: true
  register: __drill_healed
  ignore_unreachable: true
  failed_when: false
  changed_when: __drill_healed.healed | default([]) | length > 0

# Some drills fill the workers with long-running drivers, which would occupy all free cores for minutes. Killing a driver needs a leader,
# so this task runs after the rollback has restarted the masters.
- name: Kill the drill's remaining drivers
  when: not drill_leftovers and inventory_hostname == __drill_plan.plan.seat and _drill_submitted_drivers
  drill_step:
    step: "{{ _drill_end_drivers }}"
    setting: "{{ _drill_setting }}"
    seat: "{{ inventory_hostname }}"
  become: true
  ignore_unreachable: true
  changed_when: false
  # A driver that cannot be killed exits by itself later, and the drill's final evaluation reports it.
  failed_when: false

# Two files that the drill created can contain secrets: rest.key is the REST API key, and no-master.conf is a copy of spark-defaults.conf.
# systemd removes the observer's directory when the observer's unit stops, but that unit may never have started.
- name: Remove copies of the cluster's secrets
  when: drill_load_left | length == 0
  ansible.builtin.file:
    path: "{{ item }}"
    state: absent
  loop: "{{ [drill_dir ~ '/rest.key', drill_dir ~ '/no-master.conf'] + ([_drill_observer_dir] if _drill_observer_is_private else []) }}"
  become: true
  ignore_unreachable: true
  changed_when: false
  failed_when: false
