---
# The files that each role installs on the hosts. scripts/generate writes them into the role READMEs, and test_role_files.py
# compares them with the code. An entry of `from` is PATH or PATH:NAME, where NAME is a function or a variable.

python:
  - paths: [/opt/spark-ha/python3]
    note: "A link to the selected Python."
    task: main.yml
    from: [plugins/action/python_runtime.py]

java:
  - paths: [/opt/spark-ha/java]
    note: "A link to the selected Java."
    task: main.yml
    from: [plugins/action/java_runtime.py]

names:
  - paths: [/etc/hosts]
    task: main.yml
    from: [plugins/modules/etc_hosts.py]
  - paths: [/etc/systemd/system/spark-ha-names.service, /opt/spark-ha/names.json, /opt/spark-ha/restore-names.py]
    task: main.yml
    from: [plugins/module_utils/topology/boot_files.py:build_boot_file_contents]

spark:
  - paths: [/etc/spark/spark-env.sh]
    note: "Sets `SPARK_DAEMON_JAVA_OPTS`, with the recovery settings, from `daemon_properties`."
    task: configure.yml
    from:
      - templates/spark-env.sh.j2
      - plugins/plugin_utils/install/settings/spark_config.py:daemon_properties
      - plugins/plugin_utils/install/settings/spark_config.py:spark_env_sections
  - paths: [/etc/spark/spark-env-secrets.sh, /etc/spark/daemon-secrets.opts]
    task: configure.yml
    from: [plugins/plugin_utils/install/spark_files.py:_spark_env_entries]
  - paths: [/etc/spark/spark-defaults.conf]
    task: configure.yml
    from: [templates/spark-defaults.conf.j2, plugins/plugin_utils/install/settings/spark_config.py:application_defaults]
  - paths: [/etc/spark/portable-defaults.conf]
    task: configure.yml
    from: [templates/portable-defaults.conf.j2, daemons/sparkd/config/portability.py:select_portable_defaults]
  - paths: [/etc/spark/worker-capacities.json]
    task: configure.yml
    from: [plugins/plugin_utils/preflight/auto_size.py:compute_sizes]
  - paths: [/etc/spark/.cluster-defaults.json]
    task: configure.yml
    from: [plugins/plugin_utils/install/spark_files.py:_defaults_version_file_entry]
  - paths: [/etc/spark/java-opts]
    note: "Options for all of Spark's JVMs."
    task: configure.yml
    from: [plugins/plugin_utils/install/spark_files.py:_configuration_entries]
  - paths: [/etc/spark/workers, /etc/spark/slaves]
    task: configure.yml
    from: [templates/workers.j2]
  - paths: [/etc/spark/log4j2.properties, /etc/spark/log4j2-daemon.properties]
    task: configure.yml
    from: [templates/log4j2.properties.j2, templates/log4j2-daemon.properties.j2]
  - paths: [/etc/spark/NAME, /etc/spark/.extra-files, /etc/spark/without-secrets/]
    note: "The files of `spark_conf_files`, their list, and copies without secrets."
    task: configure.yml
    from: [plugins/plugin_utils/install/spark_files.py:_configuration_entries]
  - paths: [/etc/spark/operator.token]
    task: configure.yml
    from: [plugins/plugin_utils/install/spark_files.py:_operator_token_entry]
  - paths: [/etc/spark/users/, /var/lib/spark-users/]
    task: configure.yml
    from: [plugins/plugin_utils/install/access/user_files.py:module_arguments_with_users, plugins/modules/spark_users.py]
  - paths: [/etc/spark/.DAEMON-defaults]
    task: configure.yml
    from: [plugins/plugin_utils/install/settings/daemon_defaults.py:settings_digest_files]
  - paths: [/etc/spark/connectors.lock]
    task: configure.yml
    from: [plugins/module_utils/install/settings/connectors.py:format_lock]
  - paths: [/etc/profile.d/spark-ha.sh]
    task: configure.yml
    from: [templates/profile.sh.j2, plugins/plugin_utils/install/settings/spark_config.py:login_environment]
  - paths: [/etc/sudoers.d/spark-ha]
    task: configure.yml
    from: [templates/sudoers.j2]
  - paths: [/etc/needrestart/conf.d/spark-ha.conf]
    task: configure.yml
    from: [templates/needrestart.conf.j2]
  - paths: [/etc/tmpfiles.d/spark-ha.conf]
    task: configure.yml
    from: [plugins/plugin_utils/install/spark_files.py:_logging_and_workers_entries]
  - paths: [/opt/spark/spark-VERSION/]
    task: main.yml
    from: [plugins/module_utils/install/downloads/spark_layout.py:repack_distribution]
  - paths: [/opt/spark/current]
    task: configure.yml
    from: [plugins/plugin_utils/install/spark_files.py:build_file_entries]
  - paths: [/opt/spark/current/extra-jars/]
    note: "With the Apache daemons, the directory also contains sparkd-writes.jar."
    task: configure.yml
    from:
      - plugins/module_utils/install/spark_extras.py:plan_jar_changes
      - plugins/plugin_utils/install/spark_files.py:_connector_file_entries
  - paths: [/opt/spark/current/sbin/spark-service.sh, /opt/spark/current/sbin/spark-command.sh]
    note: "Scripts such as start-master.sh are links to these files."
    task: configure.yml
    from: [templates/sbin/spark-service.sh.j2, templates/sbin/spark-command.sh.j2]
  - paths: [/opt/spark-ha/class_archive.sh, /opt/spark-ha/class_archive.py]
    task: configure.yml
    from: [templates/class_archive.sh, daemons/sparkd/shared/class_archive.py]
  - paths: [/opt/spark/current/class-archive/]
    task: class_archives.yml
    from: [plugins/modules/class_archives.py]
  - paths: [/opt/spark-ha/s3-verification.json]
    task: main.yml
    from: [plugins/modules/host_verify.py]
  - paths: [/opt/spark-ha/catalog-verification.json]
    task: catalog.yml
    from: [plugins/modules/table_catalog.py]
  - paths: [/var/lib/spark-ha/submit-users]
    task: main.yml
    from: [plugins/plugin_utils/install/access/secure_accounts.py]
  - paths: [/opt/spark-ha/disks.json, /opt/spark-ha/prepare-disks.py]
    task: configure.yml
    from: [plugins/plugin_utils/install/spark_files.py:_disk_setup_script_entries]
  - paths: [/opt/spark-ha/packages/]
    task: packages.yml
    from: [plugins/action/python_packages.py]
  - paths: [/var/lib/spark/, /var/log/spark/]
    task: configure.yml
    from: [plugins/plugin_utils/install/spark_files.py:_directory_entries]

scala:
  - paths: [/opt/scala/current]
    task: main.yml
    from: [plugins/plugin_utils/install/software/scala.py, templates/scala/scala.sh.j2]

sparkd:
  - paths: [/opt/sparkd/current, /usr/local/bin/sparkd]
    task: main.yml
    from: [plugins/module_utils/install/downloads/sparkd_tree.py:pack_archive, plugins/modules/sparkd_install.py]
  - paths: [/var/lib/spark/secrets/, /var/lib/spark/secret-versions/, /etc/spark-master/, /etc/spark-ha/access/token]
    task: secrets.yml
    from: [plugins/filter/sparkd_secrets.py, roles/sparkd/vars/main.yml:_sparkd_notification_files]

certificates:
  - paths: [/etc/spark-ha/tls/, /etc/spark-ha/ca/, /etc/spark-ha/access/]
    task: install.yml
    from: [plugins/action/host_certificates.py, plugins/plugin_utils/certificates/layout.py]

ssh_trust:
  - paths: [~spark/.ssh/id_TYPE]
    task: main.yml
    from: [plugins/modules/ssh_user_key.py]
  - paths: [~spark/.ssh/authorized_keys, ~spark/.ssh/known_hosts, ~spark/.ssh/config]
    task: main.yml
    from: [plugins/module_utils/topology/ssh_files.py]

zookeeper:
  - paths: [/var/lib/zookeeper/myid]
    task: configure.yml
    from: [roles/zookeeper/vars/main.yml:_zookeeper_files, plugins/module_utils/services/zookeeper_rules.py:assign_ids]
  - paths: [/etc/zookeeper/zoo.cfg]
    task: configure.yml
    from: [templates/zookeeper/zoo.cfg.j2]
  - paths: [/opt/spark-ha/zookeeper-leader-timeout.jar]
    note: "Only with `zookeeper_leader_timeout_ms`."
    task: configure.yml
    from: [jvm/zookeeper-agent/sparkha/LeaderTimeoutAgent.java]
  - paths: [/etc/zookeeper/secrets.opts]
    task: configure.yml
    from: [roles/zookeeper/vars/main.yml:_zookeeper_options]
  - paths: [/etc/zookeeper/log4j2.properties, /etc/zookeeper/logback.xml, /etc/zookeeper/log4j.properties]
    note: "`zookeeper_source` selects one of these files."
    task: configure.yml
    from: [templates/zookeeper/log4j2.properties.j2, templates/zookeeper/logback.xml.j2, templates/zookeeper/log4j.properties.j2]
  - paths: [/etc/systemd/system/zookeeper.service]
    task: configure.yml
    from: [templates/zookeeper/zookeeper.service.j2]
  - paths: [/etc/systemd/system/zookeeper.service.d/spark-ha-move-log.conf, /opt/spark-ha/move-zookeeper-log.py]
    note: Written when `zookeeper_data_log_dir` changes. The drop-in is removed after the move.
    task: prepare_log_move.yml
    from: [templates/zookeeper/move-log.conf.j2, plugins/module_utils/services/zookeeper_log_move.py]
  - paths: [/opt/zookeeper/VERSION/]
    task: install.yml
    from: [roles/zookeeper/vars/main.yml:_zookeeper_directory]
  - paths: [/opt/zookeeper/current/bin/zkServer.sh, /opt/zookeeper/current/bin/zkCli.sh]
    task: configure.yml
    from: [templates/zookeeper/zkServer.sh.j2, templates/zookeeper/zkCli.sh.j2]
  - paths: [/etc/profile.d/zookeeper.sh]
    task: configure.yml
    from: [templates/zookeeper/profile.sh.j2]
  - paths: [/etc/sudoers.d/spark-ha-zookeeper]
    task: configure.yml
    from: [templates/zookeeper/sudoers.j2]
  - paths: [/etc/needrestart/conf.d/spark-ha-zookeeper.conf]
    task: configure.yml
    from: [templates/needrestart.conf.j2]

spark_master:
  - paths: [/etc/systemd/system/spark-master.service]
    note: "The role [spark](../spark/README.md) writes `SPARK_DAEMON_JAVA_OPTS`."
    task: main.yml
    from: [templates/systemd/spark-master.sparkd.service.j2, templates/systemd/spark-master.apache.service.j2]
  - paths: [/etc/systemd/system/spark-latchkeeper.service, /etc/spark/latchkeeper.json]
    task: main.yml
    from: [templates/systemd/spark-latchkeeper.service.j2, templates/latchkeeper.json.j2]
  - paths: [/etc/systemd/system/spark-backup.timer, /etc/systemd/system/spark-backup.service]
    task: main.yml
    from: [templates/systemd/spark-backup.timer.j2, templates/systemd/spark-backup.service.j2]
  - paths: [/etc/systemd/system/spark-heartbeat.timer, /etc/systemd/system/spark-heartbeat.service, /etc/spark-ha/heartbeat/url]
    task: main.yml
    from: [templates/systemd/spark-heartbeat.timer.j2, templates/systemd/spark-heartbeat.service.j2, plugins/action/master_timers.py]
  - paths: [/usr/local/lib/spark-ha/]
    task: tools.yml
    from: [plugins/action/tools_bundle.py]
  - paths: [/var/lib/spark/sparkd-place.json]
    note: "On a secure cluster, this file is in `/var/lib/spark-master`."
    task: place.yml
    from: [roles/cluster/vars/main/main.yml:cluster_place]
  - paths: [DIRECTORY/.spark-ha-recovery]
    note: "DIRECTORY is `spark_recovery_directory`."
    task: recovery_marker.yml
    from: [plugins/modules/recovery_marker.py]
  - paths: [/var/lib/spark-ha/switching]
    note: "Exists while a change of the security settings is incomplete."
    task: switch_security.yml
    from: [roles/spark_master/tasks/switch_security.yml]

spark_shuffle:
  - paths: [/etc/systemd/system/spark-shuffle.service]
    task: configure.yml
    from: [templates/systemd/spark-shuffle.service.j2]
  - paths: [/etc/spark/PerAppShuffle.java]
    task: configure.yml
    from: [jvm/shuffle/PerAppShuffle.java]
  - paths: [/var/lib/spark/shuffle-secrets/]
    task: configure.yml
    from: [roles/spark_shuffle/tasks/configure.yml]

spark_worker:
  - paths: [/etc/systemd/system/spark-worker.service]
    note: "The role [spark](../spark/README.md) writes `SPARK_DAEMON_JAVA_OPTS`."
    task: unit.yml
    from: [templates/systemd/spark-worker.sparkd.service.j2, templates/systemd/spark-worker.apache.service.j2]
  - paths:
      - /etc/systemd/system/spark-launcher.socket
      - /etc/systemd/system/spark-launcher@.service
      - /etc/systemd/system/spark_jobs.slice
    task: main.yml
    from:
      - templates/systemd/spark-launcher.socket.j2
      - templates/systemd/spark-launcher@.service.j2
      - templates/systemd/spark_jobs.slice.j2

spark_history:
  - paths: [/etc/systemd/system/spark-history.service]
    task: main.yml
    from: [templates/systemd/spark-history.service.j2]
  - paths: [/etc/spark/history.opts]
    task: main.yml
    from: [roles/spark_history/vars/main.yml:_spark_history_options]

spark_connect:
  - paths: [/etc/systemd/system/spark-connect.service]
    task: main.yml
    from: [templates/systemd/spark-connect.service.j2]
  - paths: [/etc/systemd/system/spark-connect-tls.service, /etc/spark/connect-tls.cfg]
    task: main.yml
    from: [templates/systemd/spark-connect-tls.service.j2, templates/connect/tls-proxy.cfg.j2]
  - paths: [/etc/spark/connect.conf, /etc/spark/connect.env, /opt/spark-ha/connect_probe.py]
    task: main.yml
    from: [plugins/action/connect_server.py]
  - paths: [/opt/spark-ha/connect-cache-cleaner.jar]
    task: main.yml
    from: [jvm/connect/sparkha/CacheRouter.java, jvm/connect/sparkha/CacheCleaner.java]

add_workers:
  - paths: [/etc/spark/workers]
    task: workers_file.yml
    from: [templates/workers.j2]

drain:
  - paths: [/var/lib/spark/drained-for-reboot]
    task: before_reboot.yml
    from: [roles/drain/vars/main.yml:_drain_reboot_marker]

drill:
  - paths: [/var/lib/spark-ha-drill/]
    task: drill.yml
    from: [plugins/action/drill_step.py]

wordcount:
  - paths: [/var/lib/spark/examples/]
    task: files.yml
    from: [roles/wordcount/tasks/files.yml]

preflight:
  - paths: [/opt/spark-ha/network-test]
    task: network_test.yml
    from: [plugins/module_utils/preflight/probes/network_probe.py]

lock:
  - paths: [/var/lib/spark-ha.lock]
    task: main.yml
    from: [plugins/plugin_utils/lock/commands.py]

takeover:
  - paths: [/var/lib/spark-ha/]
    note: "The ownership record."
    task: main.yml
    from: [plugins/module_utils/ownership/record.py]

status:
  - paths: [/opt/spark-ha/deployment.json]
    task: record.yml
    from: [plugins/module_utils/deployment/record_file.py]

verify:
  - paths: [/opt/spark-ha/verification.json]
    task: main.yml
    from: [plugins/modules/host_verify.py]
