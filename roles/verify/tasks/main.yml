---
# Only the named host ever creates its marker file, so another host that finds the file shares the directory. A host that cannot create
# its marker fails the next task, which reports the reason.
- name: Create this host's marker file in the warehouse
  become: true
  ansible.builtin.command:
    argv: [runuser, -u, "{{ spark_user }}", --, touch, "{{ cluster_warehouse_path }}/.spark-ha-shared-{{ inventory_hostname }}"]
  changed_when: false
  failed_when: false
  when: cluster_warehouse_path | length > 0 and inventory_hostname in cluster_warehouse_hosts[:2] and not ansible_check_mode
  ignore_unreachable: true
  tags: [verify_run]

- name: Verify that users and the worker can use the installation
  become: true
  host_verify:
    repeat: "{{ cluster_option.cluster_repeat_checks }}"
    user: "{{ spark_user }}"
    spark_home: "{{ spark_home }}"
    conf_dir: "{{ spark_conf_dir }}"
    java_versions: "{{ cluster_spark_lines[cluster_spark_line].java }}"
    programs: ["{{ cluster_python }}", "{{ spark_home }}/RELEASE"]
    worker_unit: "{{ cluster_unit_worker if cluster_is_worker else '' }}"
    directories: >-
      {{ [spark_work_dir, spark_log_dir, spark_tmp_dir, spark_state_dir ~ '/sparkd' if spark_daemons == 'sparkd' else '']
         + cluster_option.spark_local_dir if cluster_is_worker else [] }}
    warehouse: "{{ cluster_warehouse_path }}"
    warehouse_peer: >-
      {{ cluster_warehouse_hosts[:2] | reject('eq', inventory_hostname) | first | default('') if cluster_warehouse_path else '' }}
    connect_unit: "{{ cluster_unit_connect if cluster_is_connect else '' }}"
    job_user: "{{ cluster_job_user }}"
    connect_user: "{{ cluster_connect_user }}"
  # Skip the verification in check mode, which has not installed anything to verify.
  when: cluster_has_spark and not ansible_check_mode
  # Stop the run if a host fails. Otherwise the status report that follows would show that host as unreachable, although its services are
  # running.
  any_errors_fatal: true
  ignore_unreachable: true
  tags: [verify_run]
