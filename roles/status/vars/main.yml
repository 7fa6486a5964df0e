---
_status_external: >-
  {{ (cluster_option.zookeeper_external | join(',')).split('/')[0].split(',') | select | list
     if spark_recovery_mode == 'ZOOKEEPER' else [] }}
_status_cluster:
  name: "{{ cluster_name }}"
  daemons: "{{ spark_daemons }}"
  spark_version: "{{ spark_version }}"
  recovery_mode: "{{ spark_recovery_mode }}"
  master_url: "{{ cluster_master_url }}"
  external: "{{ _status_external | length }}"
  history_url: "{{ cluster_history_url if cluster_history else '' }}"
  event_log_dir: "{{ cluster_event_log_dir }}"
  spark_user: "{{ spark_user }}"
  work_dir: "{{ spark_work_dir }}"
  secure: "{{ cluster_option.cluster_secure }}"
  ca_file: "{{ cluster_web_ca }}"
  password_file: >-
    {{ '' if cluster_option.spark_web_users
             | reject('in', ['shared', 'spark-ha', 'spark-connect'] if cluster_option.spark_separate_users else []) | list
       else cluster_secure_secrets_dir ~ '/admin.password' }}
  zookeeper_tls: "{{ cluster_option.zookeeper_tls }}"
  # The roles that declare the two rotation variables are not part of this play.
  new_credentials: >-
    {{ not ansible_check_mode and ('switching_security' in groups
       or 'rest' in cluster_option.sparkd_rotate | default([]) or 'web_ca' in cluster_option.certificates_rotate | default([])) }}
# The ports that must reject a client without credentials on a secure cluster.
_status_protected_ports:
  master: "{{ cluster_option.spark_master_webui_port if cluster_is_master else 0 }}"
  rest: "{{ cluster_option.spark_rest_port if cluster_is_master else 0 }}"
  worker: "{{ cluster_option.spark_worker_webui_port if cluster_is_worker else 0 }}"
  history: "{{ cluster_option.spark_history_port if cluster_is_history else 0 }}"
  zookeeper: "{{ cluster_option.zookeeper_client_port if cluster_is_zookeeper and cluster_option.zookeeper_tls else 0 }}"
# Only masters in mode ZOOKEEPER use the latchkeeper.
_status_units: >-
  {{ lookup('spark_ha.standalone.catalogue', 'host_units')
     | reject('in', [] if spark_recovery_mode == 'ZOOKEEPER' else [cluster_unit_latchkeeper]) }}
# The role preflight declares this variable, but is not part of this play.
_status_tests_network: "{{ cluster_option.preflight_network_test | default(true) }}"
