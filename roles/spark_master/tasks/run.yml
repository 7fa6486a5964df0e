---
- name: Start the latchkeeper, or remove it if it is not needed
  when: cluster_is_master
  become: true
  service_turn:
    unit: "{{ cluster_unit_latchkeeper }}"
    state: "{{ 'started' if _spark_master_keeps else 'absent' }}"
    watch: "{{ _spark_master_latchkeeper_stamp }}"
    files: >-
      {{ _spark_master_latchkeeper_paths if spark_daemons == 'sparkd' else [_spark_master_latchkeeper_unit_file, _spark_master_record] }}

- name: Protect the state store with the new ZooKeeper secret
  when: cluster_is_master and __sparkd_secrets.previous_zookeeper | default('') is truthy and not ansible_check_mode
  ansible.builtin.include_tasks: {file: store_secret.yml, apply: {any_errors_fatal: true}}

- name: Keep the cluster id and the epoch if the state store moves
  when: spark_daemons == 'sparkd'
  ansible.builtin.include_tasks: place.yml

- name: Plan the changes to the masters
  ansible.builtin.import_role: {name: service, tasks_from: plan, rolespec_validate: false}
  vars:
    _service_spec: "{{ _spark_master_service }}"
    _service_operation: converge
    _service_refresh: "{{ __spark_master_files | default({}) is changed }}"

# A master that is being removed may be the leader. Its helper service (latchkeeper) then passes leadership to a master from a configured
# list. Update that list first, so that it includes the new masters.
- name: Update the list of masters on hosts that have left the group
  when: inventory_hostname in __service_plan.former and spark_daemons == 'apache'
  become: true
  host_files:
    files: "{{ _spark_master_apache_files }}"

- name: Apply the changes to the masters
  ansible.builtin.import_role: {name: service, tasks_from: run, rolespec_validate: false}
  vars: {_service_spec: "{{ _spark_master_service }}"}

- name: Remove the latchkeeper from hosts that have left the group
  when: inventory_hostname in __service_plan.former
  become: true
  service_turn:
    unit: "{{ cluster_unit_latchkeeper }}"
    state: absent
    files: "{{ _spark_master_latchkeeper_paths }}"

# If no current master is in this run, these files may be the only copy of the secrets.
- name: Remove the masters' secrets from hosts that have left the group
  when:
    - inventory_hostname in __service_plan.former and spark_daemons == 'sparkd'
    - cluster_masters | select('in', ansible_play_hosts) | length > 0
  become: true
  host_files:
    files: [{path: "{{ cluster_secure_secrets_dir }}", state: absent}]

- name: Compare the recorded masters with the inventory
  when: cluster_is_master and spark_daemons == 'sparkd' and spark_recovery_mode == 'ZOOKEEPER'
  ansible.builtin.import_tasks: forget.yml
