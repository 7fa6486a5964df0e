---
# Only the named host ever creates its marker, so another host that finds the marker shares the directory. If spark_user may not write
# there, the directory's owner creates the marker, so that the next task can distinguish wrong ownership from a missing mount.
# That owner uses mkdir, which follows no symlink.
- name: Create this host's marker in the warehouse
  become: true
  ansible.builtin.command:
    argv:
      - /bin/sh
      - -c
      - runuser -u "$1" -- touch "$2/$3" || setpriv --reuid="$(stat -L -c %u "$2")" mkdir "$2/$3"
      - sh
      - "{{ spark_user }}"
      - "{{ cluster_warehouse_path }}"
      - .spark-ha-shared-{{ inventory_hostname }}
    expand_argument_vars: false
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
