---
# A host outside this run would keep its old daemons (Apache's or sparkd), and those would form a separate cluster.
- name: Verify that all masters and workers are in this run
  ansible.builtin.assert:
    that: cluster_absent | length == 0
    quiet: true
    fail_msg: >-
      Changing spark_daemons to {{ spark_daemons }} needs all masters and workers, but {{ cluster_absent | join(', ') }}
      {{ 'is' if cluster_absent | length == 1 else 'are' }} not in this run because of --limit or an earlier error. No daemon was stopped.
      Run the playbook again on all hosts.
  run_once: true
  any_errors_fatal: true

# Work may have been submitted since migrate.yml made the same check.
- name: Verify that no application or driver would be lost, or wait until they finish
  when: __spark_master_switch.guarded
  ansible.builtin.include_role: {name: migrate, tasks_from: guard}

- name: Verify that the leader lists no drivers
  ansible.builtin.import_tasks: check_drivers.yml
  vars:
    # In check mode, the previous task does not wait for drivers to finish. Accept active drivers here if a real run would have waited.
    _spark_master_accepts: >-
      {{ cluster_option.accept_driver_loss or (ansible_check_mode and cluster_option.migrate_drain | default(false)) }}

# A driver that is submitted after this point is lost. Any failure aborts the run, so that old and new daemons never run together.
- name: Stop the workers
  ansible.builtin.import_role: {name: service, rolespec_validate: false}
  vars:
    _service_spec: {name: worker, timeout: 120}
    _service_operation: stop
    _service_options: &options {only_daemons: "{{ __spark_master_switch.other }}", strict: true, accept_driver_loss: true}

- name: Stop the masters
  ansible.builtin.import_role: {name: service, rolespec_validate: false}
  vars: {_service_spec: "{{ _spark_master_service }}", _service_operation: stop, _service_options: *options}

- name: Write the configuration for the new daemons
  when: cluster_has_spark
  ansible.builtin.include_role: {name: spark, tasks_from: configure}
  vars:
    _spark_deferred: []
