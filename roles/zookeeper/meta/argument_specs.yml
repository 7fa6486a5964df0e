---
argument_specs:
  main:
    short_description: Install, reconfigure and verify a ZooKeeper ensemble
    description:
      - Deploys an ensemble of 1, 3 or 5 members on the group zookeeper, or updates the ensemble that already runs there.
      - Creates zookeeper_user, and writes zookeeper.service, zoo.cfg in zookeeper_conf_dir, and myid in zookeeper_data_dir.
      - Does nothing when zookeeper_external names an existing ensemble.
    options: &options
      zookeeper_source:
        description: Source of ZooKeeper. `spark` uses Spark's jars, `archive` Apache's tarball, and `package` the OS package.
        choices: [spark, archive, package]
        default: spark
      zookeeper_version:
        description: ZooKeeper version to download if zookeeper_source is archive. The other sources determine the version themselves.
        default: 3.9.7
      zookeeper_mirrors:
        description: >-
          Base URLs of Apache mirrors, tried in order. The .sha512 file comes only from the last mirror. Keep Apache's own server last.
        type: list
        elements: str
        default: [https://archive.apache.org/dist]
      zookeeper_checksum:
        description: SHA-512 or SHA-256 checksum of the tarball. If empty, the mirror's .sha512 file is used.
        default: ""
      zookeeper_myid:
        description: Server id of this host, from 1 to 255. 0 keeps the existing id or assigns the lowest free id.
        type: int
        default: 0
      zookeeper_operator:
        description: >-
          User that may start, stop and restart the service through sudo. If empty, no sudo rule is installed. The default is spark_user, or
          empty on a secure cluster. There, submitted code runs as spark_user.
        type: str
        default: !unsafe "{{ '' if cluster_option.cluster_secure else spark_user }}"
      zookeeper_heap:
        description: Maximum heap size of the server's JVM, in the format of -Xmx.
        default: 512m
      zookeeper_java_opts:
        description: Additional JVM options for the server.
        type: str
        default: ""
      zookeeper_properties:
        description: Additional zoo.cfg settings that have no variable. Settings that the role already writes are rejected.
        type: dict
      zookeeper_log_level:
        description: Log level of the server, which logs to the systemd journal.
        choices: [DEBUG, INFO, WARN, ERROR]
        default: INFO
      zookeeper_tick_time_ms:
        description: ZooKeeper's basic time unit in milliseconds. Sets tickTime in zoo.cfg.
        type: int
        default: 1000
      zookeeper_session_timeout_min_ms:
        description: Minimum session timeout in milliseconds. 0 means two ticks. Sets minSessionTimeout in zoo.cfg.
        type: int
        default: 0
      zookeeper_client_address:
        description: Address on which the server accepts clients. Empty means all addresses of the host. Sets clientPortAddress in zoo.cfg.
        type: str
        default: ""
      zookeeper_max_client_connections:
        description: Maximum number of connections from one client address. 0 means no limit. Sets maxClientCnxns in zoo.cfg.
        type: int
        default: 200
      zookeeper_autopurge_keep:
        description: Number of snapshots to keep, at least 3. Sets autopurge.snapRetainCount in zoo.cfg.
        type: int
        default: 5
      zookeeper_autopurge_hours:
        description: Hours between purges of old snapshots and logs. 0 disables purging. Sets autopurge.purgeInterval in zoo.cfg.
        type: int
        default: 24
      zookeeper_admin_enabled:
        description: Run ZooKeeper's AdminServer. It needs Jetty, which Spark's jars do not provide. Sets admin.enableServer in zoo.cfg.
        type: bool
        default: false
      zookeeper_admin_port:
        description: Port of the AdminServer. Do not use 8080, which is the port of the master's web UI. Sets admin.serverPort in zoo.cfg.
        type: int
        default: 8087
      zookeeper_start_timeout_s:
        description: Seconds to wait for a started server to join the quorum.
        type: int
        default: 90
  verify:
    short_description: Verify that the ensemble has a quorum and replicates writes
    description: Queries every member, writes a test znode through one member, reads it through all members, and deletes it.
    options: *options
  retire:
    short_description: Stop ZooKeeper on hosts that are no longer members
    description: Affects only hosts that have the unit and are not in the group zookeeper. Their data is quarantined, not deleted.
    options: *options
  start:
    short_description: Start the stopped members
    description: Starts them together and waits until each has joined the quorum.
    options: *options
  stop:
    short_description: Stop all members
    description: Stops them together and changes no files.
    options: *options
  restart:
    short_description: Restart all members, one at a time
    description: Restarts stopped and unhealthy servers first, then followers, then the leader. Fails if a restart would lose the quorum.
    options: *options
