---
# Variables that several roles share. The other roles depend on this role, which changes nothing on a host.

cluster_name: spark

# Authenticate and encrypt all connections, require logins, and run the masters as their own user. See docs/security.md.
cluster_secure: false
# Connect to ZooKeeper with TLS and a client certificate. Set this to false for an external ensemble that does not support TLS.
zookeeper_tls: "{{ cluster_option.cluster_secure }}"

# Secure clusters only: the user that runs the masters. Its group has the same name and id. The id is the same on all masters, so that they
# can share a recovery directory.
spark_master_user: spark-master
spark_master_uid: 477
# Secure clusters only: the Unix group that may submit applications, and existing accounts to add to it. spark_user is always a member.
spark_submit_group: spark-submit
spark_submit_users: []
# Secure clusters only: the logins of the web UI, as in {ada: {password: ..., role: operator}, bob: {password_hash: ..., role: viewer}}.
# If empty, the only login is the operator `admin` with spark_admin_password. If that is empty too, a password is generated, which root
# can read in /etc/spark-master/admin.password.
spark_web_users: {}
spark_admin_password: ""
# Secure clusters only: Spark's shared secret (spark.authenticate.secret), and the cipher: gcm or ctr. An empty secret is generated.
spark_auth_secret: ""
spark_auth_cipher: gcm
# Secure clusters only: the first port of each range that applications listen on, and the number of ports per range. Application UIs use
# two consecutive ranges: HTTP, which only redirects, and HTTPS.
spark_driver_port: 20000
spark_block_manager_port: 21000
spark_app_ui_port: 22000
spark_port_range: 1000

# The daemon implementation: sparkd, or apache (the JVM Master and Worker). A change stops the old daemons and starts the new ones.
spark_daemons: sparkd

# 4.3.0 and 3.5.9 are tested. Any other release needs spark_checksum. vars/main/main.yml lists the supported minor versions.
spark_version: 4.3.0

# sparkd only: additional Spark versions on the workers, for applications of other minor versions. Example: ["3.5.9", "3.4.4"]
spark_extra_versions: []

# Run the external shuffle service on the workers, and enable it in spark-defaults.conf. With sparkd it is a separate unit. With apache it
# is embedded in each Worker.
spark_shuffle_service: false

# The event log directory, if the group spark_history has hosts: a directory that is mounted on all hosts, or a Hadoop URL such as
# hdfs://h:8020/spark-history. If it is empty and Spark is on a single host, spark_state_dir/history is used.
spark_history_dir: ""
# The history server's URL for links in the masters' web UI. If empty, it is built from cluster_address and spark_history_port.
spark_history_url: ""

# The name and the port of the load balancer in front of the group spark_connect (see playbooks/connect.yml). If the name is empty, client
# bundles use the first server.
spark_connect_balancer: ""
spark_connect_balancer_port: 15002

# The core limit of an application that does not set spark.cores.max (spark.deploy.defaultCores). With 0, one application may take all
# cores.
spark_default_cores: 0

# Queues by name (sparkd only), such as {etl: {guarantee: 60}, adhoc: {guarantee: 20, maximum: 80, order: fair, preemptible: true}}.
spark_queues: {}
# Seconds for which a request waits before it reserves a worker and may preempt executors there (sparkd only).
spark_reservation_delay_s: 20
# Seconds for which a preempted executor may finish its running tasks.
spark_preemption_grace_s: 30
# Start a Spark driver only together with a reservation for its first executor (sparkd only).
spark_deadlock_prevention: true

# The name by which peers reach this host, and its IP address. An empty cluster_ip means ansible_host if that is an IP address, and
# otherwise the host's default IPv4 address.
cluster_address: "{{ inventory_hostname }}"
cluster_ip: ""

# The unprivileged user that runs Spark, has passwordless ssh between the hosts, and starts daemons through systemd.
spark_user: spark
spark_group: spark

# spark_home is a symlink to the current version. The configuration is kept across versions.
spark_install_root: /opt/spark
spark_home: "{{ spark_install_root }}/current"
spark_conf_dir: /etc/spark
spark_log_dir: /var/log/spark
spark_state_dir: /var/lib/spark
spark_work_dir: "{{ spark_state_dir }}/work"
spark_local_dir: "{{ spark_state_dir }}/local"

# Java's temporary directory for applications and daemons. Empty means /tmp. Set it if /tmp is mounted noexec.
spark_tmp_dir: ""

# Recovery: NONE, FILESYSTEM or ZOOKEEPER (spark.deploy.recoveryMode).
spark_recovery_mode: ZOOKEEPER
# Each daemon implementation has its own directory, because their formats are incompatible.
spark_recovery_directory: "{{ cluster_master_state_dir }}/{{ 'recovery-sparkd' if spark_daemons == 'sparkd' else 'recovery' }}"
# sparkd only: set this to true to allow several masters in mode FILESYSTEM. They must all share spark_recovery_directory.
spark_recovery_shared: false
spark_zookeeper_dir: "{{ '/sparkd' if spark_daemons == 'sparkd' else '/spark' }}"

# The ports can be set per host. A worker port of 0 means any free port, or 7078 in a secure cluster.
spark_master_port: 7077
spark_master_webui_port: 8080
spark_worker_port: 0
spark_worker_webui_port: 8081
spark_rest_port: 6066
spark_shuffle_port: 7337
spark_history_port: 18080
spark_connect_port: 15002
# In a secure cluster, a Connect server listens on this loopback port, and its TLS proxy listens on spark_connect_port.
spark_connect_local_port: 15003
zookeeper_client_port: 2181
zookeeper_peer_port: 2888
zookeeper_election_port: 3888

# The user and the paths of the cluster's own ZooKeeper ensemble.
zookeeper_user: zookeeper
zookeeper_install_root: /opt/zookeeper
zookeeper_home: "{{ zookeeper_install_root }}/current"
zookeeper_conf_dir: /etc/zookeeper
zookeeper_data_dir: /var/lib/zookeeper
# A separate directory for transaction logs. If empty, they are kept in zookeeper_data_dir.
zookeeper_data_log_dir: ""

# The directory on the hosts in which drills record their measurements.
drill_dir: /var/lib/spark-ha-drill

# An existing ensemble instead of the group zookeeper: h1:2181,h2:2181,h3:2181/chroot
zookeeper_external: []

# A worker without a heartbeat for this long is considered dead, and its work is rescheduled. With Apache's daemons before Spark 4, this
# timeout also limits recovery, so Spark's default of 60 s would delay a new leader by a minute.
spark_worker_timeout_s: "{{ 10 if spark_daemons == 'apache' and cluster_spark_line is version('4.0', '<') else 15 }}"

# The longest session timeout that ZooKeeper grants. Spark's own masters request a longer one, so this value determines how quickly they
# detect that the leader's host has died.
zookeeper_session_timeout_max_ms: 6000

# An existing JRE on the hosts. If empty, the role java finds or installs one.
java_home: ""
# The major version: 17, 21 or 25. With 0, a host keeps a JRE that Spark supports, and otherwise gets 21, 17 or 25, in this order.
java_version: 0
# The minor version of the hosts' Python, such as "3.12". If empty, any supported version is used.
python_version: ""

# Tar archives for hosts that neither have a suitable Java or Python nor can install a package. Each is a file on the controller or a
# URL, and needs a checksum (sha256:... or sha512:...).
java_archive: ""
java_archive_checksum: ""
python_archive: ""
python_archive_checksum: ""

# SCALA_HOME, which the role scala creates.
scala_home: /opt/scala/current

# The paths of sparkd's installed versions, the symlink to the current version, its Python and its secrets.
# destroy.yml keeps the secrets and the records in ZooKeeper unless destroy_data is true.
sparkd_install_root: /opt/sparkd
sparkd_home: "{{ sparkd_install_root }}/current"
sparkd_python: "{{ cluster_python }}"
sparkd_secrets_dir: "{{ spark_state_dir }}/secrets"

# The download cache on the controller, and a directory on the hosts that is searched before an artifact is uploaded.
cluster_cache_dir: >-
  {{ lookup('ansible.builtin.env', 'SPARK_HA_CACHE', default=lookup('ansible.builtin.env', 'HOME') ~ '/.cache/spark-ha') }}
cluster_host_cache_dir: /var/cache/spark-ha
# The directory of an offline bundle that playbooks/bundle.yml wrote. If set, the controller downloads nothing.
cluster_bundle: ""

# Allow a planned leader change although Apache's daemons would lose queued drivers (SPARK-19900).
accept_driver_loss: false
# Allow a change of spark_daemons or of Spark's minor version although running applications may lose executors or fail.
# playbooks/migrate.yml can wait for them to finish instead.
accept_application_loss: false
