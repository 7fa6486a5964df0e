---
- name: Check that the cluster can be restored
  ansible.builtin.include_role:
    name: backup
    tasks_from: can

- name: Verify that restore_from is set and that all masters are in this run
  run_once: true
  ansible.builtin.assert:
    that: restore_from | length > 0 and cluster_masters | difference(ansible_play_hosts) | length == 0
    quiet: true
    fail_msg: >-
      {{ 'restore_from is not set. Pass -e restore_from=FILE with a file that playbooks/backup.yml wrote, or a daily backup.'
         | spark_ha.standalone.runnable if restore_from | length == 0 else
         'A restore must stop all masters, but ' ~ cluster_masters | difference(ansible_play_hosts) | join(', ') ~ ' cannot be reached
         or is excluded by --limit. Run the playbook on all masters.' }}

- name: Read the backup
  ansible.builtin.include_tasks: "{{ 'read_on_master.yml' if restore_host else 'read_on_controller.yml' }}"

- name: Compare the backup with the state store
  when: _restore_here
  become: true
  become_user: "{{ cluster_master_user }}"
  ansible.builtin.command:
    argv: "{{ _restore_import + ['--check'] + _restore_connect }}"
    stdin: "{{ __restore.records }}"
  environment: "{{ _restore_environment }}"
  register: __restore_seen
  no_log: true
  changed_when: false
  failed_when: false
  check_mode: false

- name: Fail if the backup cannot be imported
  when: _restore_here
  ansible.builtin.assert:
    that: __restore_seen.rc == 0
    quiet: true
    fail_msg: "{{ __restore_seen | spark_ha.standalone.restore_failure | spark_ha.standalone.runnable }}"

- name: Read the host's current secrets
  when: _restore_here
  ansible.builtin.include_role:
    name: backup
    tasks_from: secrets

- name: Show the plan
  when: _restore_here
  ansible.builtin.debug:
    msg: "{{ (_restore_store_report + _restore_worker_report + _restore_secrets_report + _restore_upload_report)
      | join('\n') | spark_ha.standalone.runnable }}"
