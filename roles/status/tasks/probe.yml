---
- name: Probe the services of each host
  cluster_probe:
    address: "{{ cluster_address }}"
    master_port: "{{ cluster_option.spark_master_webui_port if cluster_is_master else 0 }}"
    latchkeeper: "{{ cluster_latchkeeper_command }}"
    worker_port: "{{ cluster_option.spark_worker_webui_port if cluster_is_worker else 0 }}"
    zookeeper_port: "{{ cluster_option.zookeeper_client_port if cluster_is_zookeeper else 0 }}"
    zookeeper_dirs: "{{ [zookeeper_data_dir, zookeeper_data_log_dir] | select if cluster_is_zookeeper else [] }}"
    connect: "{{ cluster_connect_check if cluster_is_connect else {} }}"
    external: "{{ _status_external if cluster_is_master else [] }}"
    units: "{{ _status_units }}"
    event_log_mark: "{{ cluster_event_log_mark if cluster_has_spark else '' }}"
    event_log_user: "{{ spark_user }}"
    spark_defaults: "{{ spark_conf_dir }}/spark-defaults.conf"
    peers: "{{ group_names | spark_ha.standalone.status_peers(groups, hostvars, not cluster_option.zookeeper_external) }}"
    ports: "{{ lookup('spark_ha.standalone.catalogue', 'host_ports') }}"
    connections: "{{ lookup('spark_ha.standalone.catalogue', 'host_connections') if _status_tests_network else {} }}"
    masked_directories: "{{ cluster_masked_directories }}"
    secure: "{{ cluster_option.cluster_secure }}"
    protected_ports: "{{ _status_protected_ports if cluster_option.cluster_secure else {} }}"
    python: "{{ spark_python | default(cluster_python, true) if cluster_has_spark else '' }}"
    extra_pythons: "{{ cluster_extra_pythons | items2dict('version', 'launcher') if cluster_has_spark else {} }}"
    java_home: "{{ (java_home or '/opt/spark-ha/java') if cluster_has_spark else '' }}"
    state_dir: "{{ spark_state_dir if cluster_has_spark else '' }}"
    spark_home: "{{ spark_home if cluster_has_spark else '' }}"
    timeout_s: "{{ cluster_option.status_timeout_s }}"
  # Only root can read the credentials. A cluster without TLS needs no sudo.
  become: "{{ true if cluster_option.cluster_secure or cluster_option.zookeeper_tls else omit }}"
  register: __status_probe
  # The report lists the hosts that cannot be probed.
  ignore_unreachable: true
  failed_when: false
  changed_when: false
  check_mode: false

- name: Select the connections to test
  network_test:
    step: plan_status
    failed_links: "{{ _status_failed_links | default('') }}"
  register: __status_plan
  run_once: true

- name: Open new connections to the other hosts
  network_test: {step: connect_status}
  # The programs ufw and firewall-cmd need root.
  become: "{{ true if cluster_option.cluster_secure or cluster_option.zookeeper_tls else omit }}"
  register: __status_connections
  ignore_unreachable: true
  failed_when: false
  check_mode: false

- name: Evaluate cluster health
  cluster_report:
    cluster: "{{ _status_cluster }}"
    format: "{{ status_format }}"
    file: "{{ status_file }}"
    wait_s: "{{ cluster_option.status_wait_s }}"
    started: "{{ _status_started | default(0) }}"
    failed_links: "{{ _status_failed_links | default('') }}"
    must_be_healthy: "{{ cluster_option.status_must_be_healthy }}"
  register: __status_report
  run_once: true

- name: Repeat the check if the cluster needs more time
  ansible.builtin.include_tasks:
    file: "{{ 'probe.yml' if __status_report.again else 'done.yml' }}"
    apply: {tags: [status_run]}
  vars:
    _status_started: "{{ __status_report.started }}"
    _status_failed_links: "{{ __status_report.failed_links }}"
