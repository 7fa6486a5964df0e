---
# Records are not copied to the new state store, so queued drivers and schedules would be lost.
- name: Verify that the leader lists no drivers
  ansible.builtin.import_tasks: check_drivers.yml
  vars:
    # check_drivers.yml applies when the next master is Apache's. Moving the state store also loses drivers, so force that check.
    _spark_master_next: apache

- name: Verify that the leader lists no schedules
  ansible.builtin.assert:
    that: cluster_option.accept_driver_loss or __spark_master.schedules | default([]) | length == 0
    quiet: true
    fail_msg: >-
      Moving the state store to {{ cluster_place.identity }} would lose the schedules
      {{ __spark_master.schedules | default([]) | join(', ') }}. No master was stopped, but the configuration already names the new
      location. Restore the previous value and run the playbook again before a master restarts, or add -e accept_driver_loss=true and
      submit the schedules again afterwards.

# Test access before any master stops. The new location may contain znodes that were created with another secret and are unreadable.
- name: Open the new state store
  ansible.builtin.command:
    argv: &show ["{{ cluster_sparkd }}", epoch, show, --json, --properties-file, /dev/stdin]
    stdin: "{{ cluster_place.properties | spark_ha.standalone.spark_properties }}"
  become: true
  become_user: "{{ cluster_master_user }}"
  when: inventory_hostname == _spark_master_moved | first
  register: __spark_master_opens
  changed_when: false
  failed_when: false

- name: Verify that the new state store is accessible
  when: inventory_hostname == _spark_master_moved | first and not ansible_check_mode
  ansible.builtin.assert:
    that: __spark_master_opens.rc == 0
    quiet: true
    fail_msg: >-
      The new state store ({{ cluster_place.identity }}) cannot be opened:
      {{ __spark_master_opens.stderr | default('') | spark_ha.standalone.as_variables }}.
      No master was stopped, but the configuration already names the new location. Correct the inventory and run the playbook again
      before a master restarts.

- name: Stop all masters
  ansible.builtin.import_role: {name: service, rolespec_validate: false}
  vars:
    _service_spec: "{{ _spark_master_service }}"
    _service_operation: stop
    _service_options: {only_daemons: sparkd, strict: true}

- name: Read the cluster id and the last epoch from the old state store
  ansible.builtin.command:
    argv: *show
    stdin: "{{ (__spark_master_place.content | b64decode | from_json).properties | spark_ha.standalone.spark_properties }}"
  become: true
  become_user: "{{ cluster_master_user }}"
  when: inventory_hostname == _spark_master_moved | first
  register: __spark_master_mark
  changed_when: false

- name: Write the cluster id and the epoch to the new state store
  ansible.builtin.command:
    argv:
      - "{{ cluster_sparkd }}"
      - epoch
      - carry
      - --cluster-id={{ _spark_master_mark.cluster_id }}
      - --above={{ _spark_master_mark.number }}
      - --properties-file
      - /dev/stdin
    stdin: "{{ cluster_place.properties | spark_ha.standalone.spark_properties }}"
  become: true
  become_user: "{{ cluster_master_user }}"
  when:
    - inventory_hostname == cluster_masters | select('in', ansible_play_hosts) | first
    - not ansible_check_mode
    - _spark_master_mark.cluster_id | length > 0
  changed_when: true
