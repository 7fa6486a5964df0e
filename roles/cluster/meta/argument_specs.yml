---
argument_specs:
  # The entry point is not named "main", because Ansible would then validate these variables for every dependent role, play and host.
  # The role preflight validates them once.
  variables:
    short_description: Variables that several roles share
    description: Variables that more than one role reads. The role changes nothing on a host.
    options:
      cluster_name:
        description: Name of the cluster. It appears in reports and is used to confirm destructive commands. Sets spark.sparkd.clusterName.
        default: spark
      cluster_secure:
        description: >-
          Authenticate and encrypt all connections, require logins for the web UI and the REST API, and run the masters as their own user.
          With false, any client that reaches a master can run code. The Apache daemons need false. A change stops the whole cluster.
        type: bool
        default: true
      zookeeper_tls:
        description: >-
          Connect to ZooKeeper with TLS and a client certificate. The default is the value of cluster_secure.
          Set it to false for an external ensemble that does not support TLS.
        type: bool
        default: !unsafe "{{ cluster_option.cluster_secure }}"
      certificates_validity_days:
        description: >-
          Number of days for which a certificate is valid. A change renews the certificates. Set 730 for browsers on Apple's systems, which
          reject server certificates that are valid for more than 825 days.
        type: int
        default: 3650
      spark_master_user:
        description: User that runs the masters of a secure cluster. Its group has the same name.
        default: spark-master
      spark_master_uid:
        description: User id and group id of spark_master_user. It must be the same on all masters.
        type: int
        default: 477
      spark_submit_group:
        description: Unix group whose members may submit applications to a secure cluster. spark_user is always a member.
        default: spark-submit
      spark_submit_gid:
        description: >-
          Group id with which spark_submit_group is created. With 0, a new host gets the id of the other hosts, and a new cluster gets 378.
          An existing group keeps its id.
        type: int
        default: 0
      spark_submit_users:
        description: >-
          Existing accounts to add to spark_submit_group. A host that lacks an account skips it. With spark_separate_users, the members act
          as the user `shared`. An account that you delete from this list leaves the group. Other members cause a warning.
        type: list
        elements: str
        default: []
      spark_web_users:
        description: >-
          Logins of a secure cluster, by name. Each has a role (viewer, which is the default, submitter or operator) and may have a
          password or a password_hash (bcrypt). With spark_separate_users, which the role submitter needs, a submitter or an operator may
          also have an account (an existing Unix account; by default, spark-NAME is created), queues (by default [default]; "*" allows
          all), grants (history and connect), manages (the users whose jobs and schedules this user may read, run, pause, resume and kill)
          and a generation (raise this number to replace the user's secret and tokens). If empty, the only
          login is the operator admin.
        type: dict
        default: {}
      spark_separate_users:
        description: >-
          Give each submitter and operator in spark_web_users a Spark secret and a Unix account of their own (secure clusters only).
          A change restarts all services together.
        type: bool
        default: false
      spark_shared_secret_enabled:
        description: With spark_separate_users, keep the shared Spark secret valid as the user `shared`. False removes that user.
        type: bool
        default: true
      spark_users_first_uid:
        description: First user id and group id of the accounts that spark_separate_users creates. A later change has no effect.
        type: int
        default: 70000
      spark_auto_size:
        description: >-
          Compute each worker's offer, and the default sizes of drivers and executors, from the hosts' cores, memory and services (sparkd
          only). Explicit values in spark_worker_cores, spark_worker_memory and spark_defaults take precedence. With false, an executor
          takes all free cores of a worker unless spark.executor.cores is set.
        type: bool
        default: !unsafe "{{ spark_daemons == 'sparkd' }}"
      spark_job_limits:
        description: >-
          Limit the memory of each driver and executor, and share the CPUs in proportion to their cores (sparkd only). The workers need the
          cgroup controllers `memory` and `cpu`. With false, one job can exhaust its host's memory. A change restarts masters and workers.
        type: bool
        default: !unsafe "{{ spark_daemons == 'sparkd' }}"
      spark_jobs_group:
        description: Unix group of the accounts that may run drivers and executors, if spark_separate_users or spark_job_limits is true.
        default: spark-jobs
      spark_oidc_issuer:
        description: >-
          URL of the OpenID Connect provider whose tokens the masters of a secure cluster accept, exactly as in the claim iss. Passed to
          sparkd as spark.sparkd.oidc.issuer.
        type: str
        default: ""
      spark_oidc_audience:
        description: The cluster's client id at the provider. Passed to sparkd as spark.sparkd.oidc.audience.
        type: str
        default: ""
      spark_oidc_name_claim:
        description: >-
          Claim that selects an entry of spark_web_users. Users must not be able to choose its value, so preflight rejects name, nickname,
          given_name and family_name. The claim email counts only if email_verified or xms_edov is true. Passed to sparkd as
          spark.sparkd.oidc.nameClaim.
        default: email
      spark_oidc_groups_claim:
        description: Claim with the user's groups. Dots select a nested claim. Passed to sparkd as spark.sparkd.oidc.groupsClaim.
        default: groups
      spark_oidc_viewer_groups:
        description: >-
          The provider's groups whose members are viewers, unless spark_web_users lists them. Passed to sparkd as
          spark.sparkd.oidc.viewerGroups.
        type: list
        elements: str
        default: []
      spark_oidc_operator_groups:
        description: >-
          The provider's groups whose members are operators, unless spark_web_users lists them. Passed to sparkd as
          spark.sparkd.oidc.operatorGroups.
        type: list
        elements: str
        default: []
      spark_oidc_ca_file:
        description: >-
          Existing PEM file on the masters with the CA certificates that verify the provider. If empty, the system's CA certificates are
          used. Passed to sparkd as spark.sparkd.oidc.caFile.
        type: str
        default: ""
      spark_admin_password:
        description: Password of the login admin. If empty, one is generated, which root can read in /etc/spark-master/admin.password.
        type: str
        default: ""
      spark_auth_secret:
        description: Spark's shared secret in a secure cluster (spark.authenticate.secret). If empty, one is generated.
        type: str
        default: ""
      spark_auth_cipher:
        description: Cipher of Spark's RPC in a secure cluster. Spark before 3.5.9, 4.0.4 and 4.1.3 needs ctr.
        choices: [gcm, ctr]
        default: gcm
      spark_driver_port:
        description: First port of the range for drivers in a secure cluster (spark.driver.port).
        type: int
        default: 20000
      spark_block_manager_port:
        description: First port of the range for block managers in a secure cluster (spark.blockManager.port).
        type: int
        default: 21000
      spark_app_ui_port:
        description: First port of the HTTP range for application UIs in a secure cluster (spark.ui.port). The HTTPS range follows it.
        type: int
        default: 22000
      spark_port_range:
        description: Number of ports in each range of a secure cluster. A worker needs up to two driver ports per core.
        type: int
        default: 1000
      spark_daemons:
        description: Daemon implementation of masters and workers. A change stops the old daemons and starts the new ones.
        choices: [sparkd, apache]
        default: sparkd
      spark_version:
        description: >-
          Spark version. 4.3.0 and 3.5.9 are tested. The checksums of these versions and of 4.1.4 and 3.5.10 on PyPI are built in. Other
          versions from PyPI need spark_checksum.
        default: 4.3.0
      spark_python_packages:
        description: >-
          Python packages for drivers, executors, shells and Connect servers, as requirements such as `pandas>=2.2,<3`. The controller
          resolves them once, and every host gets the same versions in an environment that is based on spark_python. The default has pandas,
          pyarrow and numpy for pandas UDFs. It is empty if spark_python is set, because the packages would hide that Python's own packages.
        type: list
        elements: str
        default: !unsafe "{{ cluster_pandas_packages if spark_python | default(cluster_python, true) == cluster_python else [] }}"
      spark_class_archive:
        description: >-
          Build a class data archive (AppCDS) on each host, with which drivers and executors start faster. Changing this variable restarts
          the daemons.
        type: bool
        default: true
      spark_connectors:
        description: >-
          Connectors for all applications, with their dependencies. An entry is s3, iceberg, delta, delta-connect, comet, kafka, postgresql,
          or Maven coordinates as GROUP:ARTIFACT:VERSION[:CLASSIFIER].
        type: list
        elements: str
        default: []
      spark_maven_repositories:
        description: URLs of the repositories for spark_connectors, in the order of the search. The word central stands for Maven Central.
        type: list
        elements: str
        default: [central]
      spark_s3_endpoint:
        description: URL of the S3 server for the connector s3. Leave it empty for Amazon S3.
        default: ""
      spark_s3_region:
        description: Region of the S3 buckets. Servers other than Amazon's default to us-east-1.
        default: ""
      spark_s3_access_key:
        description: Access key for the buckets of the cluster's S3 locations. If empty, jobs use their own keys or the instance role.
        default: ""
      spark_s3_secret_key:
        description: Secret key that belongs to spark_s3_access_key.
        default: ""
      spark_s3_locations:
        description: The cluster's S3 locations besides spark_warehouse_dir and spark_history_dir, as s3a://BUCKET/PATH.
        type: list
        elements: str
        default: []
      spark_extra_versions:
        description: >-
          Additional Spark versions on the workers (sparkd only). An application runs only on workers that have its minor version.
          3.5.9 and 3.4.4 are tested.
          Versions without a known checksum need one in spark_extra_checksums.
        type: list
        elements: str
      spark_shuffle_service:
        description: >-
          Run the external shuffle service on the worker hosts, and set spark.shuffle.service.enabled in spark-defaults.conf. The service
          keeps the shuffle files of released and preempted executors available. With sparkd it runs as the separate unit
          spark-shuffle.service. With Apache's daemons it is embedded in each Worker.
        type: bool
        default: true
      spark_history_dir:
        description: >-
          Event log directory, used if the group spark_history has hosts. It must be a Hadoop URL or a directory that is mounted on all
          Spark hosts. Required if Spark runs on several hosts. Event logging is disabled on a host that lacks the directory.
          With spark_separate_users, it must be a mounted directory or on HDFS.
          On a single host, empty means spark_state_dir/history.
        default: ""
      spark_warehouse_dir:
        description: >-
          Location of the tables that applications save (spark.sql.warehouse.dir). It must be a Hadoop URL, or a directory that is mounted
          on all workers and Connect hosts. If empty, each driver uses spark-warehouse in its working directory, which executors on other
          hosts do not share.
        default: ""
      spark_share_tables:
        description: >-
          Whether every account can read the files that jobs and Connect servers create in a mounted spark_warehouse_dir. With separate
          users, tables are otherwise private. Only a table's owner can change its files, and output elsewhere stays private.
        type: bool
        default: false
      spark_catalog_url:
        description: >-
          PostgreSQL database for the catalog of tables that all jobs and Connect servers share, as
          postgresql://USER@HOST[:PORT][,HOST]/DATABASE. The default user is spark. If empty, each driver has a temporary catalog. The
          value none selects such catalogs deliberately.
        default: ""
      spark_catalog_password:
        description: Password of the user in spark_catalog_url. Every job can read it.
        default: ""
      spark_history_url:
        description: >-
          URL of the history server for links in the masters' web UI. Defaults to its cluster_address and spark_history_port. Sets
          spark.master.ui.historyServerUrl.
        default: ""
      spark_default_cores:
        description: >-
          Core limit of an application that does not set spark.cores.max. 0, Spark's default, means no limit. Sets
          spark.deploy.defaultCores.
        type: int
        default: 0
      spark_queues:
        description: >-
          Queues by name (sparkd only). A queue has the settings guarantee (default 0) and maximum (default 100), which are percentages of
          the cluster's cores and memory; order (fifo or fair); and preemptible (default false). The queue `default` always exists, and its
          guarantee defaults to the rest of the cluster. With an empty mapping, small jobs can overtake a large executor forever. A change
          restarts only the masters.
        type: dict
        default: !unsafe "{{ {'default': {'guarantee': 100}} if spark_daemons == 'sparkd' else {} }}"
      spark_max_queued_drivers_per_user:
        description: >-
          Number of queued drivers at which a user's further submissions are rejected. 0 means no limit. Passed to sparkd as
          spark.sparkd.maxQueuedDriversPerUser.
        type: int
        default: 0
      spark_users_take_turns:
        description: Let the users of a queue take turns in starting drivers. Passed to sparkd as spark.sparkd.usersTakeTurns.
        type: bool
        default: false
      spark_reservation_delay_s:
        description: >-
          Seconds for which a request waits before it reserves a worker and may preempt executors there. Passed to sparkd as
          spark.sparkd.reservation.delay.
        type: int
        default: 20
      spark_max_grace_period_s:
        description: >-
          Longest time in seconds that a job may request between SIGTERM and SIGKILL, with `sparkd submit --grace-period`. Passed to
          sparkd as spark.sparkd.maxGracePeriod.
        type: int
        default: 300
      spark_preemption_grace_s:
        description: >-
          Seconds for which a preempted executor may finish its running tasks before it is killed. Passed to sparkd as
          spark.sparkd.preemption.gracePeriod.
        type: int
        default: 30
      spark_deadlock_prevention:
        description: >-
          Start a cluster-mode Spark driver only together with a reservation for its first executor. Passed to sparkd as
          spark.sparkd.deadlockPrevention.enabled.
        type: bool
        default: true
      cluster_address:
        description: >-
          Name or address by which the other hosts reach this host. Defaults to the inventory name. Sets SPARK_MASTER_HOST and
          SPARK_WORKER_HOST.
        default: !unsafe "{{ inventory_hostname }}"
      cluster_ip:
        description: >-
          IPv4 address that cluster_address resolves to. If empty, ansible_host is used if the host has that address, and otherwise its
          default address.
        default: ""
      spark_user:
        description: Unprivileged user that runs Spark and has passwordless ssh between the hosts.
        default: spark
      spark_group:
        description: Group of spark_user.
        default: spark
      spark_uid:
        description: >-
          User id with which spark_user is created. With 0, a new host gets the id of the other hosts, and a new cluster gets 377.
          An existing user keeps its id.
        type: int
        default: 0
      spark_gid:
        description: >-
          Group id with which spark_group is created. With 0, a new host gets the id of the other hosts, and a new cluster gets 377.
          An existing group keeps its id.
        type: int
        default: 0
      spark_install_root:
        description: Directory that holds the installed Spark versions and the symlink `current`.
        type: path
        default: /opt/spark
      spark_home:
        description: Symlink to the active Spark version. Sets SPARK_HOME.
        type: path
        default: !unsafe "{{ spark_install_root }}/current"
      spark_conf_dir:
        description: Spark's configuration directory. It is kept across upgrades. Sets SPARK_CONF_DIR.
        type: path
        default: /etc/spark
      spark_log_dir:
        description: Spark's log directory. Sets SPARK_LOG_DIR.
        type: path
        default: /var/log/spark
      spark_state_dir:
        description: Parent directory of the work, local and recovery directories.
        type: path
        default: /var/lib/spark
      spark_work_dir:
        description: Work directory of a worker, with a subdirectory for each application and driver. Sets SPARK_WORKER_DIR.
        type: path
        default: !unsafe "{{ spark_state_dir }}/work"
      spark_local_dir:
        description: Scratch directories of executors, as a list or separated by commas. Sets SPARK_LOCAL_DIRS and spark.local.dir.
        type: list
        elements: str
        default: !unsafe "{{ spark_state_dir }}/local"
      spark_tmp_dir:
        description: >-
          Temporary directory of applications and daemons. Spark loads its native libraries from there. Empty means /tmp, or a scratch disk
          for the jobs of sparkd workers. If /tmp is mounted noexec, set a directory on another file system. It is created on all hosts.
          Sets java.io.tmpdir.
        type: str
        default: ""
      spark_recovery_mode:
        description: How the masters store their state for recovery. Sets spark.deploy.recoveryMode.
        choices: [NONE, FILESYSTEM, ZOOKEEPER]
        default: ZOOKEEPER
      spark_recovery_directory:
        description: >-
          Directory for the masters' state in mode FILESYSTEM. Each daemon implementation has its own default, because their formats are
          incompatible. Sets spark.deploy.recoveryDirectory.
        type: path
        default: !unsafe "{{ cluster_master_state_dir }}/{{ 'recovery-sparkd' if spark_daemons == 'sparkd' else 'recovery' }}"
      spark_recovery_shared:
        description: >-
          Confirms that all masters share spark_recovery_directory, which allows several masters in mode FILESYSTEM (sparkd only).
          The file system must support locks and atomic renames across hosts.
        type: bool
        default: false
      spark_backup_timer:
        description: >-
          Back up the records daily on each master, and keep 14 files for each cluster id. Needs sparkd in recovery mode ZOOKEEPER or
          FILESYSTEM.
        type: bool
        default: !unsafe "{{ spark_daemons == 'sparkd' and spark_recovery_mode != 'NONE' }}"
      monitoring_heartbeat_url:
        description: >-
          Secret URL that each master requests every 5 minutes while `sparkd check` passes. Needs sparkd and its REST API.
        type: str
        default: ""
      monitoring_schedule_heartbeats:
        description: >-
          Maps the names of schedules to secret URLs. Each master requests a URL every 5 minutes while `sparkd check --schedule NAME`
          passes.
        type: dict
      spark_notification_urls:
        description: >-
          Maps names to secret webhook URLs. The leader posts the failed and missed runs of a schedule to the URL that
          `sparkd submit --notify NAME` selects. A change restarts no daemon.
        type: dict
      spark_zookeeper_dir:
        description: >-
          ZooKeeper path for the masters' state in mode ZOOKEEPER. Defaults to /sparkd with sparkd and to /spark with Apache's daemons. Sets
          spark.deploy.zookeeper.dir.
        default: !unsafe "{{ '/sparkd' if spark_daemons == 'sparkd' else '/spark' }}"
      spark_master_port:
        description: RPC port of the master. It can be set per host. Sets SPARK_MASTER_PORT.
        type: int
        default: 7077
      spark_master_webui_port:
        description: Port of the master's web UI and its /json/ endpoint. Sets SPARK_MASTER_WEBUI_PORT and spark.master.ui.port.
        type: int
        default: 8080
      spark_worker_port:
        description: RPC port of the worker. 0 selects a free port, or 7078 in a secure cluster. Sets SPARK_WORKER_PORT.
        type: int
        default: 0
      spark_worker_webui_port:
        description: Port of the worker's web UI. Sets SPARK_WORKER_WEBUI_PORT and spark.worker.ui.port.
        type: int
        default: 8081
      spark_rest_enabled:
        description: >-
          Accept REST submissions on spark_rest_port. Apache's daemons also need spark_rest_filters. sparkd generates its own key. Sets
          spark.master.rest.enabled.
        type: bool
        default: !unsafe "{{ spark_daemons == 'sparkd' }}"
      spark_rest_port:
        description: Port of the REST submission API, if it is enabled. Sets spark.master.rest.port.
        type: int
        default: 6066
      spark_shuffle_port:
        description: >-
          Port of the external shuffle service, if it is enabled. It must be the same on all workers. Sets spark.shuffle.service.port.
        type: int
        default: 7337
      spark_history_port:
        description: Port of the history server's web UI.
        type: int
        default: 18080
      spark_connect_port:
        description: Port on which the hosts of the group spark_connect accept Spark Connect clients.
        type: int
        default: 15002
      spark_connect_local_port:
        description: Loopback port of a Connect server in a secure cluster, to which the TLS proxy on spark_connect_port forwards.
        type: int
        default: 15003
      spark_connect_balancer:
        description: >-
          Name or IPv4 address at which clients reach the load balancer of the Connect servers. The servers' certificates include it. If
          empty, client bundles use the first server.
        default: ""
      spark_connect_balancer_port:
        description: Port of the load balancer of the Connect servers.
        type: int
        default: 15002
      zookeeper_client_port:
        description: Port on which ZooKeeper accepts clients. Sets clientPort in zoo.cfg.
        type: int
        default: 2181
      zookeeper_peer_port:
        description: Port on which ZooKeeper followers connect to their leader (the first port of server.N in zoo.cfg).
        type: int
        default: 2888
      zookeeper_election_port:
        description: Port for ZooKeeper's leader election (the second port of server.N in zoo.cfg).
        type: int
        default: 3888
      zookeeper_user:
        description: User and group that run the ZooKeeper server. The user is created without a login shell.
        default: zookeeper
      zookeeper_install_root:
        description: Directory that holds the installed ZooKeeper versions and the symlink `current`.
        type: path
        default: /opt/zookeeper
      zookeeper_home:
        description: Symlink to the active ZooKeeper version (ZOOKEEPER_HOME).
        type: path
        default: !unsafe "{{ zookeeper_install_root }}/current"
      zookeeper_conf_dir:
        description: Directory that holds zoo.cfg. It is kept across upgrades.
        type: path
        default: /etc/zookeeper
      zookeeper_data_dir:
        description: Directory for ZooKeeper's snapshots and myid. Sets dataDir in zoo.cfg.
        type: path
        default: /var/lib/zookeeper
      zookeeper_data_log_dir:
        description: Directory for ZooKeeper's transaction logs. If empty, they are kept in zookeeper_data_dir. Sets dataLogDir in zoo.cfg.
        type: str
        default: ""
      drill_dir:
        description: Directory on the hosts for drill measurements. Fault rollbacks are kept in the same path with the suffix .faults.
        type: path
        default: /var/lib/spark-ha-drill
      zookeeper_external:
        description: >-
          Servers of an existing ZooKeeper ensemble, as a list or separated by commas. A chroot may follow the last server. If empty, an
          ensemble is deployed on the group zookeeper. With Apache's daemons, the servers must allow the four-letter command `cons` (see
          spark_master_fencing). Sets spark.deploy.zookeeper.url.
        type: list
        elements: str
      spark_worker_timeout_s:
        description: >-
          Seconds without a heartbeat after which a worker is considered dead. Defaults to 10 with Apache's daemons on Spark 3.5, where it
          also limits recovery, and to 15 otherwise. Sets spark.worker.timeout.
        type: int
        default: !unsafe "{{ 10 if spark_daemons == 'apache' and cluster_spark_line is version('4.0', '<') else 15 }}"
      spark_silence_timeout_s:
        description: >-
          Seconds after which executors are replaced if their host does not answer even TCP probes (sparkd only). A host that is paused or
          unreachable for longer loses its executors. 0 means spark_worker_timeout_s, which is also the maximum, and which always applies to
          the working executors of a restarting worker. The default is 0 unless the state store has several ZooKeeper servers, because the
          leader could otherwise mistake a failure of its own network for lost hosts. Sets spark.sparkd.silenceTimeout and
          SPARKD_SILENCE_TIMEOUT.
        type: int
        default: !unsafe "{{ 5 if cluster_has_sparkd_with_zookeeper and cluster_zookeeper_count != 1 else 0 }}"
      spark_silence_restarts_drivers:
        description: >-
          Whether spark_silence_timeout_s also applies to drivers (sparkd only). The worker of a lost or paused host is then DEAD, and its
          supervised drivers restart elsewhere, without waiting for spark_worker_timeout_s. Sets spark.sparkd.silenceRestartsDrivers and
          SPARKD_SILENCE_RESTARTS_DRIVERS.
        type: bool
        default: !unsafe "{{ cluster_has_sparkd_with_zookeeper and cluster_option.spark_silence_timeout_s > 0 }}"
      spark_short_lease_ms:
        description: >-
          Lease of sparkd's leader while ZooKeeper responds quickly, in milliseconds. If the leader's host is lost or paused, a standby
          takes over after this time. The minimum is 1000. With 0, and for five minutes after a slow response, the lease is 0.75 times
          spark_session_timeout_ms, which is also the maximum. Sets spark.sparkd.zookeeper.shortLease and SPARKD_SHORT_LEASE.
        type: int
        default: !unsafe "{{ 3000 if cluster_has_sparkd_with_zookeeper else 0 }}"
      spark_session_timeout_ms:
        description: >-
          ZooKeeper session timeout of sparkd's masters, in milliseconds. If the leader's host is lost, a standby takes over 0.75 times this
          timeout after the leader's last write, or sooner with spark_short_lease_ms. Sets spark.sparkd.zookeeper.sessionTimeout.
        type: int
        default: 12000
      zookeeper_session_timeout_max_ms:
        description: >-
          Maximum ZooKeeper session timeout in milliseconds. It caps the 60 s that Apache's Master requests. Sets maxSessionTimeout in
          zoo.cfg.
        type: int
        default: 12000
      zookeeper_init_limit:
        description: Number of ticks that a follower may take to connect to the leader and synchronize. Sets initLimit in zoo.cfg.
        type: int
        default: 30
      zookeeper_sync_limit:
        description: Number of ticks that a follower may lag before the leader drops it. Sets syncLimit in zoo.cfg.
        type: int
        default: 10
      zookeeper_leader_timeout_ms:
        description: >-
          Milliseconds after which the followers leave a silent ZooKeeper leader and elect another. A slow disk does not make the leader
          silent, but a paused host does. The minimum is two ticks. With 0, or with ZooKeeper 3.5, only zookeeper_sync_limit applies.
        type: int
        default: 4000
      java_home:
        description: JAVA_HOME of an existing JRE on the hosts. If empty, a JRE is found or installed. Sets JAVA_HOME.
        type: str
        default: ""
      java_version:
        description: >-
          Major Java version. 25 requires Spark 4.2 or later. With 0, a deployed host keeps its version, and a new host gets the supported
          version that most hosts can use.
        type: int
        choices: [0, 17, 21, 25]
        default: 0
      java_archive:
        description: >-
          Tar archive of a JRE or JDK, such as Eclipse Temurin, as a path on the controller or a URL.
          It is uploaded to hosts that have no suitable Java and cannot install a package.
        type: str
        default: ""
      java_archive_checksum:
        description: Checksum of java_archive, as sha256:... or sha512:.... Required if java_archive is set.
        type: str
        default: ""
      python_version:
        description: >-
          Minor version of the hosts' Python, from 3.11 to 3.15. If empty, a deployed host keeps its Python, and a new host gets the version
          that most hosts can use. That version must not be too new for spark_version.
        type: raw
        default: ""
      python_archive:
        description: >-
          Tar archive of a relocatable Python, such as python-build-standalone, as a path on the controller or a URL.
          It is uploaded to hosts that have no suitable Python and cannot install a package. If empty, such hosts get the pinned build
          of python-build-standalone.
        type: str
        default: ""
      python_archive_checksum:
        description: Checksum of python_archive, as sha256:... or sha512:.... Required if python_archive is set.
        type: str
        default: ""
      python_extra_versions:
        description: >-
          Additional minor versions of Python for jobs, such as ["3.12", "3.14"]. Every Spark host gets each version with
          spark_python_packages. Adding a version moves the projects that prefer it in .python-version or .venv to that version at their
          next submission. An entry is a version from 3.11 to 3.15, which is downloaded from python-build-standalone, or a mapping with
          `version`, `archive` (a path on the controller or a URL) and `checksum`.
        type: list
        elements: raw
        default: []
      scala_home:
        description: Symlink to the active Scala version. The role scala creates it. Sets SCALA_HOME.
        type: path
        default: /opt/scala/current
      sparkd_install_root:
        description: Directory that holds the installed sparkd versions and the symlink `current`.
        type: path
        default: /opt/sparkd
      sparkd_home:
        description: Symlink to the active sparkd version.
        type: path
        default: !unsafe "{{ sparkd_install_root }}/current"
      sparkd_python:
        description: Python interpreter that runs sparkd on the hosts, from 3.11 to 3.15. Defaults to the link /opt/spark-ha/python3.
        type: path
        default: !unsafe "{{ cluster_python }}"
      sparkd_secrets_dir:
        description: Directory on the hosts for sparkd's generated secrets, readable by root and spark_group.
        type: path
        default: !unsafe "{{ spark_state_dir }}/secrets"
      cluster_cache_dir:
        description: Download cache on the controller. Defaults to $SPARK_HA_CACHE if that is set, and otherwise to ~/.cache/spark-ha.
        type: path
        default: !unsafe >-
          {{ lookup('ansible.builtin.env', 'SPARK_HA_CACHE', default=lookup('ansible.builtin.env', 'HOME') ~ '/.cache/spark-ha') }}
      cluster_host_cache_dir:
        description: Directory on the hosts that is searched for an archive before the archive is uploaded.
        type: path
        default: /var/cache/spark-ha
      cluster_bundle:
        description: Directory of an offline bundle that playbooks/bundle.yml wrote. If set, the controller downloads nothing.
        type: str
        default: ""
      spark_forget_masters:
        description: >-
          Permanently removed masters, as their cluster_address with an optional port. The other masters no longer wait for these masters
          after ZooKeeper has lost its data (sparkd only). Set it with -e for one run.
        type: list
        elements: str
      spark_forget_recovery_mount:
        description: A mount point of spark_recovery_directory that you have removed on purpose. Set it with -e for one run.
        type: str
      cluster_repeat_checks:
        description: >-
          Repeat the network test, the verification and the checks of the S3 locations and the catalog on unchanged hosts.
          Set it with -e for one run.
        type: bool
        default: false
      accept_driver_loss:
        description: >-
          Allow a change that loses active drivers or schedules. Examples are a planned leader change with Apache's daemons, and a move of
          the state store.
        type: bool
        default: false
      accept_new_defaults:
        description: >-
          Let site.yml apply the current defaults to a cluster that a release before 0.8.0 deployed. Read the changelog first, and set it
          with -e for one run.
        type: bool
        default: false
      accept_application_loss:
        description: >-
          Allow a change of spark_daemons, of Spark's minor version or of the security settings even if running applications would fail or
          lose executors. A change of the security settings also needs this if workers are running and no leader responds.
        type: bool
        default: false
