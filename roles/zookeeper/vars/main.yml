---
# The ids, the server lines and the start order are computed from the state that members.yml registers on every member.
_zookeeper_ids: "{{ cluster_ensemble | spark_ha.standalone.zookeeper_ids(hostvars) }}"
_zookeeper_servers: "{{ _zookeeper_ids | spark_ha.standalone.zookeeper_servers(hostvars) }}"
_zookeeper_order: "{{ _zookeeper_ids | spark_ha.standalone.zookeeper_plan(hostvars) }}"
_zookeeper_addresses: >-
  {{ cluster_ensemble | spark_ha.standalone.endpoints(hostvars, 'zookeeper_peer_port') | map('split', ':') | map('first') }}
# Whether zookeeper_external names this host. If so, the cluster still uses the host's ZooKeeper server, which must not be removed.
_zookeeper_still_used: >-
  {{ cluster_option.zookeeper_external | map('regex_replace', '[:/].*', '')
     | intersect([cluster_address, inventory_hostname, cluster_ip, ansible_host | default('')]) | length > 0 }}
_zookeeper_reached: "{{ cluster_ensemble | select('in', ansible_play_hosts) | list }}"
_zookeeper_log_dir: "{{ zookeeper_data_log_dir or zookeeper_data_dir }}"

# The directory, the class path and the logging configuration of each zookeeper_source.
_zookeeper_kinds:
  spark:
    directory: "{{ zookeeper_install_root }}/{{ spark_artifact.zookeeper_version | default('') }}-spark-{{ spark_version }}"
    classpath: "{{ zookeeper_install_root }}/{{ spark_artifact.zookeeper_version | default('') }}-spark-{{ spark_version }}/lib/*"
    logging: log4j2.properties
  archive:
    directory: "{{ zookeeper_install_root }}/{{ zookeeper_version }}-archive"
    classpath: "{{ zookeeper_install_root }}/{{ zookeeper_version }}-archive/lib/*"
    # ZooKeeper replaced log4j with logback in 3.8.
    logging: "{{ 'logback.xml' if zookeeper_version | string is version('3.8', '>=') else 'log4j.properties' }}"
  package:
    directory: "{{ zookeeper_install_root }}/{{ cluster_distribution | lower }}-package"
    classpath: "{{ ([_zookeeper_package.classpath] + (_zookeeper_package.tls_jars if cluster_option.zookeeper_tls else [])) | join(':') }}"
    logging: "{{ _zookeeper_package.logging }}"
_zookeeper_tarball: /zookeeper/zookeeper-{{ zookeeper_version }}/apache-zookeeper-{{ zookeeper_version }}-bin.tar.gz
_zookeeper_kind: "{{ _zookeeper_kinds[zookeeper_source] }}"
_zookeeper_directory: "{{ _zookeeper_kind.directory }}"
_zookeeper_classpath: "{{ zookeeper_conf_dir }}:{{ _zookeeper_kind.classpath }}"

# Options that contain secrets go into a Java argument file, because every user can read command lines and unit files.
_zookeeper_options: >-
  {{ zookeeper_java_opts | spark_ha.standalone.jvm_options(lookup('spark_ha.standalone.has_secret', 'zookeeper_java_opts')) }}
_zookeeper_secrets_file: "{{ zookeeper_conf_dir }}/secrets.opts"
# A Java agent enforces zookeeper_leader_timeout_ms. The unit writes its option to an argument file only if a JVM can load the agent.
_zookeeper_uses_agent: "{{ cluster_option.zookeeper_leader_timeout_ms > 0 and cluster_ensemble | length > 1 }}"
_zookeeper_agent:
  jar: /opt/spark-ha/zookeeper-leader-timeout.jar
  option_file: /run/zookeeper/agent.opts
  # The unit contains this checksum, so that a new agent restarts the server. A missing watched file would prevent the start.
  sources_checksum: >-
    {{ lookup('ansible.builtin.file', cluster_templates ~ '/../jvm/zookeeper-agent/sparkha/LeaderTimeoutAgent.java',
              cluster_templates ~ '/../jvm/zookeeper-agent/sparkha/FollowerTimeout.java') | hash('sha256') }}
_zookeeper_agent_script: >-
  if {java} {option} -version >/dev/null 2>&1; then echo {option};
  else echo Warning: cannot load {jar}, so zookeeper_leader_timeout_ms has no effect. Run site.yml. >&2; fi > {option_file}
# The optimizing compiler would use more than a third of a starting server's CPU time, at a higher priority than the host's jobs.
_zookeeper_command: >-
  {{ [cluster_java_home ~ '/bin/java', '-Xmx' ~ zookeeper_heap | spark_ha.standalone.heap, '-XX:+ExitOnOutOfMemoryError',
      '-XX:-UsePerfData', '-XX:TieredStopAtLevel=1', '-Dzookeeper.jmx.log4j.disable=true']
     + (['@' ~ _zookeeper_agent.option_file] if _zookeeper_uses_agent else [])
     + _zookeeper_options.public + (['@' ~ _zookeeper_secrets_file] if _zookeeper_options.secret_file else [])
     + ['-cp', _zookeeper_classpath, 'org.apache.zookeeper.server.quorum.QuorumPeerMain', zookeeper_conf_dir ~ '/zoo.cfg'] }}
_zookeeper_config: "{{ lookup('spark_ha.standalone.template', 'zookeeper/zoo.cfg.j2') }}"
_zookeeper_config_is_secret: "{{ lookup('spark_ha.standalone.has_secret', 'zookeeper_properties') }}"

# For each distribution, the package that installs no service of its own, and its jars.
_zookeeper_packages:
  default:
    name: libzookeeper-java
    classpath: /usr/share/java/zookeeper.jar:/usr/share/java/slf4j-log4j12.jar:/usr/share/java/log4j-1.2.jar
    # The manifest of zookeeper.jar omits these parts of Netty, which TLS needs.
    tls_jars:
      - /usr/share/java/netty-codec.jar
      - /usr/share/java/netty-resolver.jar
      - /usr/share/java/netty-transport-native-unix-common.jar
    logging: log4j.properties
_zookeeper_package: "{{ _zookeeper_packages[cluster_distribution] | default(_zookeeper_packages.default) }}"

# The unit records the checksums of the watched files when it starts.
_zookeeper_unit_file: /etc/systemd/system/{{ cluster_unit_zookeeper }}
_zookeeper_watched: >-
  {{ _zookeeper_always_watched + ([_zookeeper_secrets_file] if _zookeeper_options.secret_file else [])
     + ([cluster_zookeeper_ca, cluster_zookeeper_server_key] if cluster_option.zookeeper_tls else []) }}
_zookeeper_always_watched:
  - "{{ _zookeeper_unit_file }}"
  - "{{ zookeeper_conf_dir }}/zoo.cfg"
  - "{{ zookeeper_conf_dir }}/{{ _zookeeper_kind.logging }}"
  - "{{ zookeeper_data_dir }}/myid"
  - "{{ cluster_java_home }}/bin/java"
  - "{{ _zookeeper_package.classpath.split(':') | first if zookeeper_source == 'package' else _zookeeper_directory ~ '/.artifact.sha256' }}"
_zookeeper_stamp: /run/zookeeper/started-with
_zookeeper_health:
  address: "{{ zookeeper_client_address or '127.0.0.1' }}"
  port: "{{ cluster_option.zookeeper_client_port }}"

# Directories come before their contents.
_zookeeper_files:
  - {path: "{{ zookeeper_conf_dir }}", state: directory}
  - {path: "{{ _zookeeper_directory }}/bin", state: directory}
  - {path: "{{ zookeeper_data_dir }}", state: directory, owner: "{{ zookeeper_user }}", group: "{{ zookeeper_user }}", mode: "0750"}
  - {path: "{{ _zookeeper_log_dir }}", state: directory, owner: "{{ zookeeper_user }}", group: "{{ zookeeper_user }}", mode: "0750"}
  - path: "{{ zookeeper_data_dir }}/myid"
    content: "{{ _zookeeper_ids[inventory_hostname] ~ '' }}"
    owner: "{{ zookeeper_user }}"
    group: "{{ zookeeper_user }}"
    mode: "0640"
  - path: "{{ zookeeper_conf_dir }}/zoo.cfg"
    content: "{{ omit if _zookeeper_config_is_secret else _zookeeper_config }}"
    secret_content: "{{ _zookeeper_config if _zookeeper_config_is_secret else omit }}"
    group: "{{ zookeeper_user if _zookeeper_config_is_secret else 'root' }}"
    mode: "{{ '0640' if _zookeeper_config_is_secret else '0644' }}"
  - path: "{{ _zookeeper_secrets_file }}"
    state: "{{ 'file' if _zookeeper_options.secret_file else 'absent' }}"
    secret_content: "{{ _zookeeper_options.secret_file or omit }}"
    group: "{{ zookeeper_user }}"
    mode: "0640"
  - path: "{{ zookeeper_conf_dir }}/{{ _zookeeper_kind.logging }}"
    content: "{{ lookup('spark_ha.standalone.template', 'zookeeper/' ~ _zookeeper_kind.logging ~ '.j2') }}"
  - path: "{{ _zookeeper_unit_file }}"
    content: "{{ lookup('spark_ha.standalone.template', 'zookeeper/zookeeper.service.j2') }}"
  - path: "{{ _zookeeper_directory }}/bin/zkServer.sh"
    content: "{{ lookup('spark_ha.standalone.template', 'zookeeper/zkServer.sh.j2') }}"
    mode: "0755"
  - path: "{{ _zookeeper_directory }}/bin/zkCli.sh"
    content: "{{ lookup('spark_ha.standalone.template', 'zookeeper/zkCli.sh.j2') }}"
    mode: "0755"
  - {path: "{{ zookeeper_home }}", state: link, target: "{{ _zookeeper_directory }}"}
  - path: /etc/profile.d/zookeeper.sh
    content: "{{ lookup('spark_ha.standalone.template', 'zookeeper/profile.sh.j2') }}"
  - path: "{{ _zookeeper_sudoers }}"
    state: "{{ 'file' if zookeeper_operator else 'absent' }}"
    content: "{{ lookup('spark_ha.standalone.template', 'zookeeper/sudoers.j2') if zookeeper_operator else omit }}"
    mode: "0440"
    validate: /usr/sbin/visudo -cf %s
  - {path: /etc/needrestart, state: directory, keep: true}
  - {path: /etc/needrestart/conf.d, state: directory, keep: true}
  - path: "{{ _zookeeper_needrestart }}"
    content: "{{ lookup('spark_ha.standalone.template', 'needrestart.conf.j2', computed={'units': [cluster_unit_zookeeper]}) }}"
_zookeeper_needrestart: /etc/needrestart/conf.d/spark-ha-zookeeper.conf
_zookeeper_sudoers: /etc/sudoers.d/spark-ha-zookeeper

# These files are installed only when zookeeper_data_log_dir changes.
_zookeeper_move_script: /opt/spark-ha/move-zookeeper-log.py
_zookeeper_move_drop_in: "{{ _zookeeper_unit_file }}.d/spark-ha-move-log.conf"
_zookeeper_move_files:
  - {path: "{{ _zookeeper_log_dir }}", state: directory, owner: "{{ zookeeper_user }}", group: "{{ zookeeper_user }}", mode: "0750"}
  - path: "{{ _zookeeper_log_dir }}/version-2"
    state: directory
    owner: "{{ zookeeper_user }}"
    group: "{{ zookeeper_user }}"
    mode: "0750"
  - path: "{{ _zookeeper_move_script }}"
    content: "{{ lookup('ansible.builtin.file', cluster_templates ~ '/../plugins/module_utils/services/zookeeper_log_move.py') }}"
  - {path: "{{ _zookeeper_move_drop_in | dirname }}", state: directory, keep: true}
  - path: "{{ _zookeeper_move_drop_in }}"
    content: "{{ lookup('spark_ha.standalone.template', 'zookeeper/move-log.conf.j2') }}"

_zookeeper_service:
  name: zookeeper
  timeout: "{{ cluster_option.zookeeper_start_timeout_s }}"
  retain: "{{ _zookeeper_still_used }}"
  files:
    - "{{ zookeeper_conf_dir }}/zoo.cfg"
    - "{{ _zookeeper_secrets_file }}"
    - "{{ _zookeeper_agent.jar }}"
    - "{{ _zookeeper_sudoers }}"
    - "{{ _zookeeper_needrestart }}"
    - /etc/profile.d/zookeeper.sh
    - "{{ _zookeeper_move_drop_in }}"
    - "{{ _zookeeper_move_script }}"
    - "{{ _zookeeper_unit_file }}"
