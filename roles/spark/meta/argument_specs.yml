---
argument_specs:
  main:
    short_description: Install Spark's distribution, configuration and commands on a host
    description:
      - Creates spark_user and spark_group, and on a secure cluster spark_master_user and spark_submit_group. Installs sudo, procps and
        dbus. Unpacks Spark in spark_install_root, links spark_home to it, and replaces the start and stop commands in its sbin/.
      - Writes spark-env.sh, spark-defaults.conf, workers, log4j2.properties, log4j2-daemon.properties and spark_conf_files to
        spark_conf_dir. Secrets go into daemon-secrets.opts, spark-env-secrets.sh and operator.token in the same directory.
      - Writes /etc/profile.d/spark-ha.sh, /etc/sudoers.d/spark-ha and, for event logs under /tmp, /etc/tmpfiles.d/spark-ha.conf.
      - With spark_class_archive, builds class-archive/ in each Spark version, and writes class_archive.sh and .py to /opt/spark-ha.
      - This role starts and stops no daemon. The roles spark_master and spark_worker do that.
    options:
      spark_source: &source
        description: >-
          Source of Spark. `pypi` is the pyspark package, which contains the full distribution. `archive` is Apache's tarball from
          spark_mirrors, and `local` is spark_local_file.
        choices: [pypi, archive, local]
        default: pypi
      spark_mirrors: &mirrors
        description: >-
          Mirror URLs if spark_source is archive, tried in order. The last mirror's .sha512 file verifies the download. Keep Apache's own
          server last.
        type: list
        elements: str
        default: ["https://archive.apache.org/dist"]
      spark_checksum: &checksum
        description: >-
          Checksum of the download, with the prefix `sha256:` or `sha512:`. If empty, the known checksum of a tested version or Apache's
          .sha512 file is used.
        default: ""
      spark_local_file: &local_file
        description: Path of Apache's tarball or of the pyspark package on the controller, if spark_source is local.
        type: str
        default: ""
      spark_internal_mirror:
        description: >-
          URL of a directory from which hosts download spark-VERSION.tar, as prepared in cluster_cache_dir. The download is verified
          against the controller's checksum. If empty, the controller uploads the archive.
        type: str
        default: ""
      spark_extra_checksums:
        description: Checksums of the untested versions in spark_extra_versions, as a mapping from version to checksum.
        type: dict
      spark_keep_versions:
        description: Number of old Spark versions to keep, in addition to versions that are configured or used by a process. 0 keeps all.
        type: int
        default: 0
      spark_user_home:
        description: Home directory of spark_user.
        type: path
        default: !unsafe "/home/{{ spark_user }}"
      spark_worker_cores:
        description: Number of cores that a worker offers. 0 offers all cores. Sets SPARK_WORKER_CORES.
        type: int
        default: 0
      spark_worker_memory:
        description: >-
          Memory that a worker offers, such as 2g. If empty, it offers what spark_auto_size computes, or else all memory minus 1 GiB.
          Sets SPARK_WORKER_MEMORY.
        default: ""
      spark_daemon_memory:
        description: Heap size of Apache's Master and Worker (SPARK_DAEMON_MEMORY). It does not apply to sparkd or to executors.
        default: 1g
      spark_recovery_timeout_s:
        description: >-
          Recovery timeout in seconds. With Apache's daemons on Spark 4, a new leader waits this long for workers and applications, and the
          default is 10. With sparkd, an application has this long to respond to a new leader while scheduling continues, and the default is
          spark_worker_timeout_s. Sets spark.deploy.recoveryTimeout.
        type: int
        default: !unsafe "{{ 10 if spark_daemons == 'apache' else cluster_option.spark_worker_timeout_s }}"
      spark_rest_filters:
        description: >-
          Servlet filters that authenticate REST submissions, as a mapping from class name to parameters. sparkd supports
          org.apache.spark.ui.JWSFilter. If this is empty, sparkd uses that filter with its generated key.
        type: dict
      spark_daemon_properties:
        description: >-
          Additional Java properties for masters and workers (SPARK_DAEMON_JAVA_OPTS). Their values can be visible in the host's process
          list.
        type: dict
      spark_defaults:
        description: >-
          Properties for applications (spark-defaults.conf). They override the computed spark.master, spark.shuffle.io.connectionTimeout
          (set to spark_worker_timeout_s) and spark.shuffle.io.connectionCreationTimeout (2s). A list is joined with the separator that
          its property needs, such as a colon for a class path. Properties without a value are omitted.
          If spark.eventLog.enabled is true, a local spark.eventLog.dir is created on the hosts. Spark's default is /tmp/spark-events.
        type: dict
      spark_environment:
        description: >-
          Additional environment variables for spark-env.sh. Values are taken literally, so a password can contain $ and backquotes.
          A user's own value takes precedence. Use spark_environment_lines for values that the shell must evaluate.
        type: dict
      spark_environment_lines:
        description: >-
          Shell lines that follow the variables in spark-env.sh, such as `export SPARK_DIST_CLASSPATH=$(hadoop classpath)`. They run on
          the host whenever a daemon or an application starts.
        type: raw
        default: []
      spark_hadoop_home:
        description: Directory of an existing Hadoop installation on the hosts. Sets HADOOP_HOME.
        type: str
        default: ""
      spark_hadoop_conf_dir:
        description: Configuration directory of the existing Hadoop installation. Sets HADOOP_CONF_DIR.
        type: str
        default: ""
      spark_public_dns:
        description: Host name for web UI links, if it differs from cluster_address. Sets SPARK_PUBLIC_DNS.
        default: ""
      spark_python:
        description: >-
          Default Python interpreter of executors and drivers. Defaults to the Python that site.yml selects on each host. Sets
          PYSPARK_PYTHON.
        type: str
        default: !unsafe "{{ cluster_python }}"
      spark_extra_jars:
        description: >-
          Additional jars for Spark's class path, such as JDBC drivers. An entry is the path of a file on the controller, or a mapping
          with `src` or `url`, `checksum` (required for a URL), and optionally `name` and `versions` (default spark_version).
          Relative paths start at the inventory's directory. Removing an entry removes the jar from the hosts.
        type: list
        elements: raw
        default: []
      spark_conf_files:
        description: >-
          Additional text files in spark_conf_dir, such as hive-site.xml, by file name. A value is the file's text, or a mapping with
          `src` (a file on the controller) or `content`, and optionally `secret` to override the detection of secrets.
          Removing an entry removes the file from the hosts.
        type: dict
      spark_loggers:
        description: >-
          Log levels by log4j2 logger name, for applications and Java daemons. The levels are off, fatal, error, warn, info, debug, trace
          and all.
        type: dict
      spark_log_level:
        description: Log level of daemons and applications.
        choices: [error, warn, info, debug, trace]
        default: info
      spark_log_max_size:
        description: >-
          Size at which the log file of a Spark JVM daemon, such as an Apache master, is rotated. sparkd logs to the systemd journal
          instead.
        default: 20MB
      spark_log_max_files:
        description: Number of rotated log files to keep for each Spark JVM daemon.
        type: int
        default: 10
  configure:
    short_description: Write Spark's configuration, commands and login profile
    description: Runs after the entry point main during a switch of the daemon implementation, once the old daemons have stopped.
    options: {}
  distribution:
    short_description: Prepare Spark's distribution once, on the controller
    description: Registers spark_artifact, which holds the paths and versions of two tar files, one with Spark and one with its ZooKeeper.
    options:
      spark_source: *source
      spark_mirrors: *mirrors
      spark_checksum: *checksum
      spark_local_file: *local_file
