---
# These variables are computed from the inventory. Do not set them.
# Jinja evaluates every variable that an expression names, even in an unused branch. If every host evaluates an expression, it must not
# name a variable that grows with the cluster, such as a host list. The run time would become quadratic in the number of hosts.

cluster_templates: "{{ role_path }}/../../templates"
cluster_daemons_src: "{{ role_path }}/../../daemons"
# The base directory of reports and backups: the checkout, or the current directory if the collection is installed.
cluster_output_dir: "{{ '.' | realpath if (role_path ~ '/../../MANIFEST.json') is file else role_path ~ '/../..' }}"

cluster_spark_line: "{{ (spark_version | string).split('.')[:2] | join('.') }}"
# A minor version with `beside: true` is allowed only in spark_extra_versions, for applications that have not been upgraded yet.
cluster_spark_lines:
  "3.4": {java: [17], scala: "2.12", hadoop: 3.3.4, beside: true}
  "3.5": {java: [17], scala: "2.12", hadoop: 3.3.4}
  "4.0": {java: [17, 21], scala: "2.13", hadoop: 3.4.1}
  "4.1": {java: [17, 21], scala: "2.13", hadoop: 3.4.2}
  "4.2": {java: [17, 21, 25], scala: "2.13", hadoop: 3.5.0}
  "4.3": {java: [17, 21, 25], scala: "2.13", hadoop: 3.5.0}
cluster_scala_line: "{{ cluster_spark_lines[cluster_spark_line].scala }}"

cluster_masters: "{{ groups['spark_masters'] | default([]) }}"
cluster_workers: "{{ groups['spark_workers'] | default([]) }}"
cluster_clients: "{{ groups['spark_clients'] | default([]) }}"
cluster_history: "{{ groups['spark_history'] | default([]) }}"
cluster_connect: "{{ groups['spark_connect'] | default([]) }}"
cluster_spark_hosts: "{{ groups | spark_ha.standalone.spark_hosts }}"
# The masters and workers that --limit excludes or that dropped out of this run.
cluster_absent: "{{ (cluster_masters + cluster_workers) | unique | reject('in', ansible_play_hosts) }}"
cluster_ensemble: "{{ [] if cluster_option.zookeeper_external else groups['zookeeper'] | default([]) }}"
cluster_zookeeper_count: "{{ (cluster_option.zookeeper_external or cluster_ensemble) | length }}"
cluster_has_sparkd_with_zookeeper: "{{ spark_daemons == 'sparkd' and spark_recovery_mode == 'ZOOKEEPER' }}"

# These tests use group_names, because searching a list of hosts on every host would take quadratic time.
cluster_is_master: "{{ 'spark_masters' in group_names }}"
cluster_is_worker: "{{ 'spark_workers' in group_names }}"
cluster_is_zookeeper: "{{ 'zookeeper' in group_names and not cluster_option.zookeeper_external }}"
cluster_is_history: "{{ 'spark_history' in group_names }}"
cluster_is_connect: "{{ 'spark_connect' in group_names }}"
cluster_has_spark: "{{ group_names | intersect(lookup('spark_ha.standalone.catalogue', 'spark_hosts').split(':')) | length > 0 }}"

# The result of tasks/topology.yml, or an empty mapping in a run without that task.
cluster_topology: "{{ __cluster_topology | default({}) }}"

# The deployed order of each group, and the IP addresses that replace ansible_host. It is empty in a run without preflight.
# Pass every host list in a service's files through the filter in_order, so that reordering the inventory restarts nothing.
cluster_layout: "{{ __preflight_verdict.layout | default(__cluster_layout | default({})) }}"

# Clients always get all masters, as in h1:7077,h2:7077, so that they find the current leader.
cluster_master_endpoints: "{{ cluster_masters | spark_ha.standalone.endpoints(hostvars, 'spark_master_port', topology=cluster_topology) }}"
cluster_master_url: "spark://{{ cluster_master_endpoints | spark_ha.standalone.in_order(cluster_layout, 'spark_masters') | join(',') }}"
cluster_zookeeper_endpoints: >-
  {{ cluster_ensemble | spark_ha.standalone.endpoints(hostvars, 'zookeeper_client_port', topology=cluster_topology) }}
cluster_zookeeper_connect: >-
  {{ (cluster_option.zookeeper_external or cluster_zookeeper_endpoints | spark_ha.standalone.in_order(cluster_layout, 'zookeeper'))
     | join(',') }}

# Options that only the masters read. They are set in the master's systemd unit (SPARK_HA_OPTS), so changing them restarts no worker.
cluster_master_options: "{{ lookup('spark_ha.standalone.unit_options', 'master') }}"

# Application properties that migrate blocks off a decommissioned worker and stop its executors when their tasks finish. By default, Spark
# checks for remaining blocks only every 30 s.
cluster_leaving_properties:
  spark.decommission.enabled: true
  spark.storage.decommission.enabled: true
  spark.storage.decommission.rddBlocks.enabled: true
  spark.storage.decommission.shuffleBlocks.enabled: true
  spark.storage.decommission.replicationReattemptInterval: 5s

# Both daemon implementations use the same unit names.
cluster_unit_master: spark-master.service
cluster_unit_worker: spark-worker.service
cluster_unit_latchkeeper: spark-latchkeeper.service
cluster_unit_shuffle: spark-shuffle.service
cluster_has_shuffle: "{{ lookup('spark_ha.standalone.catalogue', 'host_runs', 'shuffle') }}"
cluster_has_launcher: "{{ lookup('spark_ha.standalone.catalogue', 'has_launcher') }}"
cluster_unit_history: spark-history.service
cluster_unit_connect: spark-connect.service
cluster_unit_connect_tls: spark-connect-tls.service
cluster_unit_zookeeper: zookeeper.service

# Applications write event logs, and history servers read them. The path is empty if the logs are on a Hadoop file system.
cluster_event_log_dir: >-
  {{ (spark_history_dir or (spark_state_dir ~ '/history' if groups | spark_ha.standalone.spark_hosts | length == 1 else ''))
     if cluster_history else '' }}
cluster_event_log_path: >-
  {{ cluster_event_log_dir | regex_replace('^file:/+', '/') if cluster_event_log_dir is match('/|file:') else '' }}
cluster_event_log_url: "{{ 'file://' ~ cluster_event_log_path if cluster_event_log_path else cluster_event_log_dir }}"
# The first history server creates this marker file in the event log directory. Other hosts check for the file to confirm that they
# have mounted the same directory.
cluster_event_log_mark: "{{ cluster_event_log_path ~ '/.spark-ha-shared' if cluster_event_log_path else '' }}"
# The leader of a secure cluster proxies the history server, so it needs the server's own address.
cluster_history_url: >-
  {{ ('' if cluster_option.cluster_secure else spark_history_url)
     or cluster_web_scheme ~ '://'
        ~ (cluster_history | spark_ha.standalone.endpoints(hostvars, 'spark_history_port', topology=cluster_topology)
           | spark_ha.standalone.in_order(cluster_layout, 'spark_history'))[:1] | join }}
cluster_web_scheme: "{{ 'https' if cluster_option.cluster_secure else 'http' }}"

# The path is empty if the warehouse is on a Hadoop file system. The first two hosts create marker files there; see the role verify.
cluster_warehouse_path: "{{ spark_warehouse_dir if spark_warehouse_dir | default('', true) is match('/') else '' }}"
cluster_warehouse_hosts: "{{ (cluster_connect + cluster_workers) | unique }}"
# Secrets from the files in these directories are masked where a message quotes a service's log.
cluster_masked_directories: "{{ [spark_conf_dir, zookeeper_conf_dir, sparkd_secrets_dir, cluster_master_secrets_dir] }}"
cluster_has_catalog: "{{ spark_catalog_url | default('', true) | trim | lower not in ['', 'none'] }}"
cluster_has_connectors: "{{ cluster_option.spark_connectors | length > 0 or cluster_has_catalog }}"

# The connection string of Spark Connect clients, and the environment file with a secure cluster's token on the servers' hosts.
cluster_connect_url: >-
  sc://{{ spark_connect_balancer ~ ':' ~ cluster_option.spark_connect_balancer_port if spark_connect_balancer
          else cluster_connect[:1] | spark_ha.standalone.endpoints(hostvars, 'spark_connect_port') | join
       }}{{ '/;use_ssl=true' if cluster_option.cluster_secure else '' }}
cluster_connect_token_file: "{{ spark_conf_dir }}/connect.env"
# The arguments of a server's readiness check.
cluster_connect_check:
  address: "{{ cluster_address }}"
  port: "{{ cluster_option.spark_connect_port }}"
  ca_file: "{{ cluster_web_ca if cluster_option.cluster_secure else '' }}"
  token_file: "{{ cluster_connect_token_file }}"

# The account and the directories of the masters. Run every sparkd command that opens the state store as cluster_master_user.
# spark_user owns spark_state_dir and could replace anything in it, so the masters of a secure cluster have their own directories.
cluster_master_user: "{{ spark_master_user if cluster_option.cluster_secure else spark_user }}"
cluster_master_group: "{{ spark_master_user if cluster_option.cluster_secure else spark_group }}"
cluster_secure_secrets_dir: /etc/spark-master
cluster_secure_state_dir: /var/lib/spark-master
cluster_master_secrets_dir: "{{ cluster_secure_secrets_dir if cluster_option.cluster_secure else sparkd_secrets_dir }}"
cluster_master_state_dir: "{{ cluster_secure_state_dir if cluster_option.cluster_secure else spark_state_dir }}"
# The files of a master's timers. master_state.py moves the backups when the state directory changes.
cluster_backup_dir: "{{ cluster_master_state_dir }}/record-backups"
cluster_heartbeat_url_file: /etc/spark-ha/heartbeat/url
# The group that can read the secrets in spark_conf_dir.
cluster_submit_group: "{{ spark_submit_group if cluster_option.cluster_secure else spark_group }}"
cluster_worker_port: "{{ cluster_option.spark_worker_port or (7078 if cluster_option.cluster_secure else 0) }}"

# Paths of sparkd's secrets and executable on a host.
cluster_sparkd_secret: "{{ sparkd_secrets_dir }}/cluster.secret"
cluster_master_secret: "{{ cluster_master_secrets_dir }}/cluster.secret"
cluster_master_users_file: "{{ cluster_master_secrets_dir }}/users"
cluster_sparkd_zookeeper_secret: "{{ cluster_master_secrets_dir }}/zookeeper.secret"
cluster_sparkd_rest_key: "{{ cluster_master_secrets_dir }}/rest.key"
cluster_sparkd_rest_keys: "{{ cluster_master_secrets_dir }}/rest.keys"
# The value of SPARKD_TOKEN_FILE for spark_user. Only the masters of a secure cluster have the signing key.
cluster_sparkd_token_file: "{{ spark_conf_dir ~ '/operator.token' if cluster_option.cluster_secure else cluster_sparkd_rest_key }}"
# With separate users, each account's private files are in a subdirectory that has the account's name.
cluster_users_dir: "{{ spark_conf_dir }}/users"
# The token with which root's probes read a secure cluster.
cluster_viewer_token_file: /etc/spark-ha/access/token
cluster_revocations_file: "{{ cluster_master_state_dir }}/sparkd/revocations.json"
cluster_sparkd: "{{ sparkd_home }}/bin/sparkd"
cluster_sparkd_latch_record: "/run/{{ cluster_unit_master | replace('.service', '') }}/latch.json"

# The signing key for REST submission tokens, if the inventory sets one.
cluster_rest_key: >-
  {{ (cluster_option.spark_rest_filters['org.apache.spark.ui.JWSFilter'] | default({}, true)).secretKey | default('', true) }}

# cluster_place describes where sparkd's masters store their state, and cluster_place_file records it on each master.
# A change of `identity` means that the state store has moved. For the ZooKeeper ensemble that this project deploys, `identity` omits
# the server list, because adding or removing a server does not move the data.
cluster_place_file: "{{ cluster_master_state_dir }}/sparkd-place.json"
cluster_places:
  NONE: {identity: "NONE {{ cluster_master_state_dir }}/sparkd", properties: {}}
  FILESYSTEM:
    identity: "FILESYSTEM {{ spark_recovery_directory }}"
    properties: {spark.deploy.recoveryDirectory: "{{ spark_recovery_directory }}"}
  ZOOKEEPER:
    identity: "ZOOKEEPER {{ cluster_option.zookeeper_external | join(',') or 'own' }} {{ spark_zookeeper_dir }}"
    properties:
      spark.deploy.zookeeper.url: "{{ cluster_zookeeper_connect }}"
      spark.deploy.zookeeper.dir: "{{ spark_zookeeper_dir }}"
      spark.sparkd.zookeeper.secretFile: "{{ cluster_sparkd_zookeeper_secret }}"
cluster_place:
  identity: "{{ cluster_places[spark_recovery_mode].identity }}"
  properties: >-
    {{ {'spark.deploy.recoveryMode': spark_recovery_mode, 'spark.sparkd.stateDir': cluster_master_state_dir ~ '/sparkd'}
       | combine(cluster_places[spark_recovery_mode].properties, cluster_zookeeper_tls_properties) }}
cluster_zookeeper_tls_properties: >-
  {{ {'spark.sparkd.zookeeper.tls.enabled': true, 'spark.sparkd.zookeeper.tls.caFile': cluster_zookeeper_ca,
      'spark.sparkd.zookeeper.tls.keyFile': cluster_master_zookeeper_key}
     if cluster_option.zookeeper_tls and spark_recovery_mode == 'ZOOKEEPER' else {} }}
# A copy of the ZooKeeper secret for the current state store. It keeps the old store readable when both location and secret change.
cluster_place_secret: "{{ cluster_master_secrets_dir }}/place.secret"

# The project's own tools on the hosts.
cluster_tools_dir: /usr/local/lib/spark-ha
cluster_latchkeeper_command:
  ["{{ cluster_python }}", -I, "{{ cluster_tools_dir }}/bin/latchkeeper", --config, "{{ spark_conf_dir }}/latchkeeper.json"]

cluster_distribution: "{{ ansible_facts['distribution'] }}-{{ ansible_facts['distribution_major_version'] }}"

# A single Java version must run all installed Spark versions.
cluster_java_fits: >-
  {{ ([cluster_option.java_version] if cluster_option.java_version else cluster_spark_lines[cluster_spark_line].java)
     | spark_ha.standalone.java_versions([spark_version] + cluster_option.spark_extra_versions, cluster_spark_lines) }}
# The roles preflight, python and java set the fact spark_ha_java_home. If none of them has run, the JAVA_HOME of the distribution's Java
# package is used.
cluster_java_home: >-
  {{ java_home or ansible_facts['spark_ha_java_home'] | default('')
     or cluster_java_fits | spark_ha.standalone.packaged_java_home(
          ansible_facts['distribution'], ansible_facts['distribution_major_version'], ansible_facts['architecture']) }}

# Spark's JVM services restart when this file changes. Each build of Java has another bin/java.
cluster_spark_java: "{{ cluster_unit_variables.spark_environment.JAVA_HOME | default(cluster_java_home, true) }}/bin/java"

# The Python that this project uses on a host. The role python creates this link.
cluster_python: /opt/spark-ha/python3
# The default of spark_python_packages. Spark 4.3 does not fully support pandas 3, but pandas 2 has no wheels for Python 3.15.
# pyspark.pandas fails to import with pandas 3.1.
cluster_pandas_packages: "{{ cluster_pandas_packages_by_spark['3' if cluster_spark_line.startswith('3.') else '4'] }}"
cluster_pandas_packages_by_spark:
  "3":
    - pandas>=2.2,<3; python_version < '3.15'
    - pandas>=3,<3.1; python_version >= '3.15'
    # Recent versions of pyarrow fail to import with numpy 1, but do not declare that requirement.
    - pyarrow>=18,<23; python_version < '3.15'
    # Only a Spark 4 in spark_extra_versions uses Python 3.15, but an offline bundle needs wheels for all Pythons.
    - pyarrow>=23; python_version >= '3.15'
    # pyspark.pandas and pyspark.ml need numpy 1.
    - numpy<2; python_version < '3.13'
    # numpy 1 has no wheels for these Pythons. Without this entry, uv cannot lock an offline bundle for all Pythons.
    - numpy>=2; python_version >= '3.13'
    # Spark 3.5 imports distutils, which Python 3.12 has removed.
    - setuptools; python_version >= '3.12'
  "4":
    - pandas>=2.2,<3; python_version < '3.15'
    - pandas>=3,<3.1; python_version >= '3.15'
    - pyarrow>=18
    - numpy>=1.23.2
    # A Spark 3.5 in spark_extra_versions uses the same packages.
    - setuptools; python_version >= '3.12'
# The environments of spark_python_packages, and the launcher python3.
cluster_packages_dir: /opt/spark-ha/packages
cluster_extra_pythons: "{{ cluster_option.python_extra_versions | spark_ha.standalone.extra_pythons(cluster_packages_dir) }}"
# The real path of sparkd's Python. sparkd_python is normally a symlink, which does not exist yet in check mode on a new host.
cluster_sparkd_interpreter: >-
  {{ ansible_facts['spark_ha_python'] | default(sparkd_python) if sparkd_python == cluster_python else sparkd_python }}
