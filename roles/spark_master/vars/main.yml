---
_spark_master_name: "{{ cluster_unit_master | replace('.service', '') }}"
_spark_master_unit_file: "/etc/systemd/system/{{ cluster_unit_master }}"
_spark_master_stamp: "/run/{{ _spark_master_name }}/started-with"
_spark_master_pid_file: "/run/{{ _spark_master_name }}/pid"
# The master is restarted when one of these files changes. A running master rereads rest.keys (the REST token keys), but it also caches
# accepted tokens. Only a restart makes it reject tokens that were signed with a removed key.
# spark-env.sh contains a digest of Spark's secret. A running master reloads the cluster secret.
_spark_master_watched: >-
  {{ [_spark_master_unit_file, spark_conf_dir ~ '/spark-env.sh']
     + ([sparkd_home ~ '/.artifact.sha256', cluster_sparkd_zookeeper_secret, cluster_sparkd_rest_keys]
        + [spark_conf_dir ~ '/.master-defaults']
        + ([cluster_web_ca, cluster_master_web_key] if cluster_option.cluster_secure else [])
        + ([cluster_zookeeper_ca, cluster_master_zookeeper_key] if cluster_zookeeper_tls_properties else [])
        if spark_daemons == 'sparkd' else [spark_home ~ '/RELEASE', cluster_spark_java])
     + ([_spark_master_agent] if _spark_master_keeps else []) }}
# The unit writes the recovery mode of the running master to this file.
_spark_master_mode_file: "/run/{{ _spark_master_name }}/recovery-mode"
_spark_master_pages: "{{ cluster_masters | spark_ha.standalone.endpoints(hostvars, 'spark_master_webui_port') }}"
_spark_master_page: "{{ cluster_address }}:{{ cluster_option.spark_master_webui_port }}"

_spark_master_recovery_directory: "{{ (cluster_unit_variables | spark_ha.standalone.unit_sandbox('master')).recovery_directory }}"
# The `sleep 2` keeps systemd's restart attempts from flooding the journal.
_spark_master_guard: >-
  test -e {marker} && exit 0;
  echo Error: {marker} is missing. Mount the recovery directory, or run site.yml if it was emptied on purpose. >&2; sleep 2; exit 1
_spark_master_mount_guard: >-
  mountpoint -q {mount} && exit 0; echo Error: {mount} is not mounted. Mount it, because it holds the recovery directory. >&2;
  sleep 2; exit 1

# In ZooKeeper mode, Apache's masters need the latchkeeper service. It deletes a dead master's election node, and passes leadership to a
# standby before a planned stop.
_spark_master_keeps: "{{ spark_daemons == 'apache' and spark_recovery_mode == 'ZOOKEEPER' and cluster_option.spark_master_fencing }}"
_spark_master_agent: "{{ cluster_tools_dir }}/latchkeeper/connect-timeout.jar"
_spark_master_latchkeeper_name: "{{ cluster_unit_latchkeeper | replace('.service', '') }}"
_spark_master_latchkeeper_unit_file: "/etc/systemd/system/{{ cluster_unit_latchkeeper }}"
_spark_master_latchkeeper_config: "{{ spark_conf_dir }}/latchkeeper.json"
_spark_master_latchkeeper_stamp: "/run/{{ _spark_master_latchkeeper_name }}/started-with"
_spark_master_latchkeeper_watched:
  - "{{ _spark_master_latchkeeper_unit_file }}"
  - "{{ _spark_master_latchkeeper_config }}"
  - "{{ cluster_tools_dir }}/.artifact.sha256"
_spark_master_record: "/run/{{ _spark_master_latchkeeper_name }}/master.json"
# The configuration of the latchkeeper, the failover helper of Apache's masters. Only this configuration lists all masters, so adding a
# master does not restart the existing masters.
_spark_master_latchkeeper:
  recovery_mode: "{{ spark_recovery_mode }}"
  page: "{{ _spark_master_page }}"
  masters: "{{ _spark_master_pages | spark_ha.standalone.in_order(cluster_layout, 'spark_masters') }}"
  zookeeper: "{{ cluster_zookeeper_connect if spark_recovery_mode == 'ZOOKEEPER' else '' }}"
  zookeeper_dir: "{{ spark_zookeeper_dir }}"
  pid_file: "{{ _spark_master_pid_file }}"
  record: "{{ _spark_master_record }}"
  fence_delay_s: "{{ cluster_option.spark_master_fence_delay_s }}"
  fence_timeout_s: "{{ cluster_option.spark_master_fence_timeout_s }}"
  handover_timeout_s: "{{ cluster_option.spark_master_handover_timeout_s }}"
  stop_timeout_s: "{{ cluster_option.spark_master_stop_timeout_s }}"

_spark_master_latchkeeper_paths:
  - "{{ _spark_master_latchkeeper_unit_file }}"
  - "{{ _spark_master_latchkeeper_config }}"
  - "{{ cluster_tools_dir }}"

# The ZooKeeper client kazoo is pure Python, so one file serves every host.
_spark_master_wheel: kazoo-2.11.0-py2.py3-none-any.whl
_spark_master_wheel_sha256: aa6be17159540dae4087661b8d4e24c7b58d4dc26170a2d5b8468b06712d84a9

_spark_master_files:
  - path: "{{ _spark_master_unit_file }}"
    content: "{{ lookup('spark_ha.standalone.template', 'systemd/spark-master.' ~ spark_daemons ~ '.service.j2') }}"
# Only Apache's masters need these files. sparkd itself passes on leadership and deletes a dead master's election node.
_spark_master_apache_files:
  - path: "{{ _spark_master_latchkeeper_config }}"
    content: "{{ lookup('spark_ha.standalone.template', 'latchkeeper.json.j2') }}"
    group: "{{ spark_group }}"
    # The file has no secret, and status.yml reads it without root.
    mode: "0644"
_spark_master_latchkeeper_files:
  - path: "{{ _spark_master_latchkeeper_unit_file }}"
    content: "{{ lookup('spark_ha.standalone.template', 'systemd/spark-latchkeeper.service.j2') }}"

_spark_master_service:
  name: master
  # A restart passes leadership to a standby, stops the master, deletes its election node in ZooKeeper, and starts the master.
  timeout: >-
    {{ cluster_option.spark_master_start_timeout_s + cluster_option.spark_master_handover_timeout_s
       + cluster_option.spark_master_stop_timeout_s + cluster_option.spark_master_fence_timeout_s }}
  record: "{{ _spark_master_record if _spark_master_keeps else none }}"
  files: ["{{ _spark_master_unit_file }}"]

# The masters whose recorded state store location differs from the location in the inventory.
_spark_master_moved: >-
  {{ cluster_masters | select('in', ansible_play_hosts) | spark_ha.standalone.service_moved_masters(hostvars, cluster_place.identity) }}
_spark_master_removed: >-
  {{ __spark_master_store.content | default('') | spark_ha.standalone.service_removed_masters(
       cluster_masters | spark_ha.standalone.endpoints(hostvars, 'spark_master_port'), cluster_option.spark_forget_masters) }}
_spark_master_mark: "{{ hostvars[_spark_master_moved | first].__spark_master_mark.stdout | from_json }}"
_spark_master_previous_secret: "{{ cluster_master_secrets_dir }}/previous-zookeeper.secret"
_spark_master_separates: >-
  {{ __preflight_verdict.may_turn_users_on | default(false) and cluster_has_spark and 'preflight_without_python' not in group_names }}

# The servers are sorted, so that another order of the inventory restarts no master.
_spark_master_other_servers: "{{ cluster_ensemble | reject('eq', inventory_hostname) | sort }}"
_spark_master_quorum_servers: >-
  {{ _spark_master_other_servers | spark_ha.standalone.endpoints(hostvars, 'zookeeper_peer_port')
     | zip(_spark_master_other_servers | spark_ha.standalone.endpoints(hostvars, 'zookeeper_election_port')
           | map('split', ':') | map('last'))
     | map('join', ':') | join(',') }}
