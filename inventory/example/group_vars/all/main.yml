---
# Settings for all hosts of the cluster. Review the first four sections. The other sections have working values and commented-out examples.
# See docs/plan.md before the first deployment, and docs/production.md afterwards. docs/reference/variables.md lists every variable.

# --- Cluster name and ssh access ---

# The cluster name appears in reports and is used to confirm destructive commands.
cluster_name: example

# The user and the private key with which Ansible logs in. The user needs sudo.
ansible_user: admin
ansible_ssh_private_key_file: ~/.ssh/id_ed25519
# If sudo needs a password, store the password in vault.yml (see vault.yml.example).
# ansible_become_password: "{{ vault_become_password }}"

# If the hosts accept only password logins so far, set the password here. site.yml then installs your public key first, like ssh-copy-id.
# The host key is verified before the password is sent, so also set one of these:
# - the fingerprint of each host. To print it, run on the host's console: ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub
# - a policy: known_hosts (the host key must already be in known_hosts) or accept_new (trust the host key on first use).
# ssh_trust_first_login_password: "{{ vault_first_password }}"
# ssh_trust_first_login_fingerprint: SHA256:2mRmc3kYWqzvmVhWEEE3jKzQJBhBwLsGpcW9qkOgQeM
# ssh_trust_first_login_host_key_policy: known_hosts

# --- Security (see docs/security.md) ---

# Authenticate and encrypt all connections, and require logins. site.yml generates the secrets and the certificates.
# Without it, any client that reaches a master can run code on the workers. Set it to false if you use spark_daemons: apache.
cluster_secure: true
# Existing accounts on the hosts that may submit applications.
# spark_submit_users: [ada]
# The logins of the web UI. By default, the operator admin gets the password in /etc/spark-master/admin.password on the masters.
# spark_web_users:
#   ada: {password: "{{ vault_ada_password }}", role: operator}
# Give each of these users a secret and an account of their own. See docs/users.md.
# spark_separate_users: true
# spark_max_queued_drivers_per_user: 1000
# spark_users_take_turns: true

# --- Recovery from a master failure ---

# ZOOKEEPER:  A standby master takes over automatically.
# FILESYSTEM: A single master restarts on its host and reads its state from spark_recovery_directory. sparkd also supports several masters
#             if they share that directory (spark_recovery_shared: true).
# NONE:       A single master restarts and loses its state. Use this mode only for experiments.
spark_recovery_mode: ZOOKEEPER
# spark_recovery_directory: /srv/shared/spark-recovery
# spark_zookeeper_dir: /sparkd

# To use an existing ZooKeeper ensemble instead of the group zookeeper, list its servers. The chroot (/spark-ha) is optional.
# The ensemble needs TLS (see docs/certificates.md), unless you also set zookeeper_tls: false.
# zookeeper_external: zk1.example.com:2181,zk2.example.com:2181,zk3.example.com:2181/spark-ha

# These timeouts determine how quickly a lost host is detected. A crashed process on a running host is detected sooner in any case.
# The values suit hosts on which jobs share the disks with ZooKeeper. docs/operations.md has shorter timeouts for dedicated hosts.
spark_session_timeout_ms: 12000
zookeeper_session_timeout_max_ms: 12000
zookeeper_init_limit: 30
zookeeper_sync_limit: 10

# The master and worker implementation: sparkd (this project's daemons, the default) or apache (Spark's JVM Master and Worker).
# With apache, also remove cluster_secure, spark_auto_size, spark_job_limits and spark_queues.
# spark_daemons: apache

# Run the external shuffle service on each worker host, so that dynamic allocation can release executors that hold shuffle data.
spark_shuffle_service: true

# --- Versions and download sources ---

# 4.3.0 and 3.5.9 are tested. Spark 4.3 has neither Iceberg nor Delta Lake. For these table formats, use 4.1.4 (see docs/data.md).
spark_version: 4.3.0
# The source is pypi (the pyspark package, which contains the full distribution), archive (Apache's tarball from spark_mirrors) or local
# (spark_local_file). The controller downloads and verifies Spark once. The hosts need internet access only for OS packages.
# spark_source: archive
# spark_mirrors: [https://mirror.example.com/apache, https://archive.apache.org/dist]

# Python packages for all applications (see docs/python-packages.md). pandas UDFs need these three. Spark 4.3 does not fully support
# pandas 3. With Spark 3.5, write "numpy<2".
spark_python_packages: ["pandas>=2.2,<3", "pyarrow>=18", "numpy>=1.23.2"]

# Start drivers and executors faster with a class data archive (see docs/spark-settings.md). Each host builds its own in about a minute.
spark_class_archive: true

# Use an existing JRE on the hosts. By default, the OS package is installed: Java 17 for Spark 3.5, Java 17 or 21 for Spark 4.
# java_home: /opt/jdk-21
# sparkd only: install additional Spark versions on the workers. One Java version must support all of them (Spark 3.5 needs Java 17).
# spark_extra_versions: ["3.5.9"]
# Use an existing Hadoop installation. Standalone mode does not require Hadoop.
# spark_hadoop_home: /usr/local/hadoop
# spark_hadoop_conf_dir: /usr/local/hadoop/etc/hadoop

# --- Memory and cores ---

# Compute each worker's offer, and the default sizes of drivers and executors, from the hosts. site.yml prints them (see docs/hosts.md).
spark_auto_size: true
# Kill a driver or executor that exceeds its memory, before it can exhaust its host (see docs/users.md).
spark_job_limits: true

# For Apache's daemons: the heap size of each master and worker, not of executors. 1g is enough for hundreds of workers.
spark_daemon_memory: 1g
# To offer less than the computed resources, for example on hosts that run other software:
# spark_worker_cores: 8
# spark_worker_memory: 24g
# The heap size of each ZooKeeper server.
zookeeper_heap: 512m

# Queues share the cluster between teams (sparkd only; see docs/sharing.md). Guarantees and maximums are percentages of the cluster.
# A job chooses its queue with --conf spark.executorEnv.SPARKD_QUEUE=etl, or with `sparkd submit --queue etl`.
# Even one queue reserves a worker for a large executor, which smaller jobs could otherwise overtake forever.
spark_queues:
  default: {guarantee: 100}
# For two teams, use entries such as these instead:
#   etl: {guarantee: 60}
#   default: {guarantee: 40, order: fair, preemptible: true}
# spark_reservation_delay_s: 20
# spark_preemption_grace_s: 30

# --- Ports, which can also be set per host (see hosts.yml) ---

# spark_master_port: 7077
# spark_master_webui_port: 8080
# spark_worker_webui_port: 8081
# zookeeper_client_port: 2181
# zookeeper_peer_port: 2888
# zookeeper_election_port: 3888

# --- Host names and paths ---

# site.yml adds all cluster hosts to /etc/hosts on every host. Disable this if DNS resolves the names.
# names_manage_etc_hosts: false
# spark_install_root: /opt/spark
# spark_log_dir: /var/log/spark
# To keep work directories and shuffle files on a separate disk:
# spark_work_dir: /data/spark/work
# spark_local_dir: /data/spark/local

# --- Spark properties ---

# Every job gets the properties below, however it is submitted (see docs/spark-settings.md).
spark_inherit_defaults: true

# Properties for applications (spark-defaults.conf). spark.master and spark.shuffle.io.connectionTimeout are set automatically.
# Add your own entries to this mapping. A second spark_defaults would replace it.
spark_defaults:
  # After 60 s without tasks, an application returns all executors but one. Executors with cached data stay.
  spark.dynamicAllocation.enabled: true
  spark.dynamicAllocation.minExecutors: 1
  # The shuffle service serves a released executor's shuffle files, so Spark need not keep that executor or copy the files to another.
  spark.dynamicAllocation.shuffleTracking.enabled: false
  spark.storage.decommission.shuffleBlocks.enabled: false
  # spark.sql.session.timeZone: UTC

# Properties for masters and workers (SPARK_DAEMON_JAVA_OPTS). Secrets are written to a file that only Spark's group can read.
# spark_daemon_properties:
#   spark.deploy.spreadOutApps: false

# Environment variables for spark-env.sh. Their values are taken literally. Use spark_environment_lines for lines that the shell evaluates.
# spark_environment:
#   AWS_REGION: eu-central-1
# spark_environment_lines:
#   - export SPARK_DIST_CLASSPATH=$(/usr/local/hadoop/bin/hadoop classpath)

# REST submissions run arbitrary code, so they require authentication. sparkd enables them by default and requires a token signed with a
# key that site.yml generates. Apache's daemons disable them by default and need a filter such as JWSFilter (Spark 4) to enable them.
# spark_rest_enabled: true
# spark_rest_filters:
#   org.apache.spark.ui.JWSFilter:
#     secretKey: "{{ vault_rest_secret }}"
