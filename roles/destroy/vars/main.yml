---
_destroy_scala_root: "{{ scala_home | dirname }}"

# ZooKeeper is removed from current and former members of the ensemble. A ZooKeeper that this project did not install is kept.
_destroy_zookeeper: "{{ cluster_is_zookeeper or cluster_unit_zookeeper in __destroy_owned.units }}"

# The units stop in this order, so that each stops before the services that it depends on.
_destroy_units: >-
  {{ lookup('spark_ha.standalone.catalogue', 'timer_units')
     + lookup('spark_ha.standalone.catalogue', 'units_to_stop') | reject('in', [] if _destroy_zookeeper else [cluster_unit_zookeeper])
     + lookup('spark_ha.standalone.catalogue', 'launcher_units') }}
# A template cannot be stopped. Its instances stop with their slice.
_destroy_stopped: "{{ _destroy_units | select('in', __destroy_owned.units) | reject('search', '@') }}"

_destroy_spark_paths:
  - /etc/sudoers.d/spark-ha
  - /etc/needrestart/conf.d/spark-ha*.conf
  - /etc/profile.d/spark-ha.sh
  - "{{ cluster_tools_dir }}"
  - "{{ cluster_packages_dir }}"
  - /opt/spark-ha/deployment.json
  - /opt/spark-ha/verification.json
  - /opt/spark-ha/s3-verification.json
  - /opt/spark-ha/catalog-verification.json
  - /opt/spark-ha/disks.json
  - /opt/spark-ha/prepare-disks.py
  - /opt/spark-ha/network-test
  - /opt/spark-ha/connect_probe.py
  - /opt/spark-ha/connect-cache-cleaner.jar
  - /opt/spark-ha/class_archive.py
  - /opt/spark-ha/class_archive.sh
  - /run/spark-ha-class-archives.lock
  - /usr/local/bin/sparkd
  - "{{ sparkd_home }}"
  - "{{ spark_home }}"
  - "{{ scala_home }}"
  - "{{ _destroy_scala_root }}/scala-*-spark-*"
  - "{{ _destroy_scala_root }}/scala-distribution"
  - "{{ _destroy_scala_root }}/.verified-*"
  - /etc/tmpfiles.d/spark-ha.conf
  - "{{ spark_conf_dir }}"
  - "{{ drill_dir }}"
  - "{{ drill_dir }}.faults"
  - "{{ cluster_tls_dir }}"
  - "{{ cluster_access_dir }}"
  - "{{ cluster_heartbeat_url_file | dirname }}"
  - /var/lib/spark-ha/switching
  - /var/lib/spark-ha/submit-users
  - /run/spark-latchkeeper
  - /run/spark-job
_destroy_zookeeper_paths:
  - /etc/sudoers.d/spark-ha-zookeeper
  - /etc/profile.d/zookeeper.sh
  - "{{ zookeeper_home }}"
  - "{{ zookeeper_install_root }}/*-[0-9]*-package"
  - "{{ zookeeper_conf_dir }}"
  - /run/zookeeper
  - /etc/systemd/system/{{ cluster_unit_zookeeper }}.d/spark-ha-move-log.conf
  - /opt/spark-ha/move-zookeeper-log.py
  - /opt/spark-ha/zookeeper-leader-timeout.jar
_destroy_spark_data: >-
  {{ [spark_work_dir, spark_work_dir ~ '.sparkd*'] + cluster_option.spark_local_dir
     + [spark_recovery_directory, spark_state_dir, spark_log_dir] + lookup('spark_ha.standalone.catalogue', 'spark_data') }}
# The state, the secrets and the CA keys of a secure cluster's masters.
_destroy_secure_data: ["{{ cluster_secure_state_dir }}", "{{ cluster_secure_secrets_dir }}", "{{ cluster_ca_dir }}"]
# The home directories of the accounts that spark_separate_users creates.
_destroy_user_data: [/var/lib/spark-users]
_destroy_zookeeper_data_paths: "{{ [zookeeper_data_dir, zookeeper_data_log_dir or zookeeper_data_dir] | unique }}"

_destroy_all_paths: >-
  {{ (_destroy_units | map('regex_replace', '^', '/etc/systemd/system/')) + _destroy_spark_paths
     + lookup('spark_ha.standalone.catalogue', 'spark_runtime_dirs')
     + (_destroy_spark_data + _destroy_secure_data + _destroy_user_data if cluster_option.destroy_data else [])
     + (_destroy_zookeeper_paths + (_destroy_zookeeper_data_paths if cluster_option.destroy_data else []) if _destroy_zookeeper else []) }}

# Patterns of the installation directories to remove. Other software may share a parent such as /opt, so a matching directory is removed
# only if it contains this project's marker file.
_destroy_installed: >-
  {{ [spark_install_root ~ '/spark-[0-9]*', sparkd_install_root ~ '/sparkd-[0-9]*', _destroy_scala_root ~ '/scala-[0-9]*']
     + ([zookeeper_install_root ~ '/*-spark-*', zookeeper_install_root ~ '/*-archive'] if _destroy_zookeeper else []) }}
_destroy_roots: >-
  {{ [spark_install_root, sparkd_install_root, _destroy_scala_root, cluster_tls_dir | dirname]
     + ['/etc/needrestart/conf.d', '/etc/needrestart']
     + ([zookeeper_install_root] if _destroy_zookeeper else []) }}

# Accounts that existed before the first deployment are kept.
_destroy_accounts: >-
  {{ __destroy_owned.accounts
     | intersect(['user:' ~ spark_user, 'group:' ~ spark_group, 'group:' ~ spark_submit_group, 'group:' ~ spark_jobs_group]
                 + ['user:' ~ spark_master_user, 'group:' ~ spark_master_user, 'user:spark-shuffle', 'group:spark-shuffle']
                 + (['user:' ~ zookeeper_user, 'group:' ~ zookeeper_user] if _destroy_zookeeper else []))
     if cluster_option.destroy_data else [] }}
_destroy_users: "{{ _destroy_accounts | select('match', 'user:') | map('replace', 'user:', '') | sort }}"
_destroy_groups: "{{ _destroy_accounts | select('match', 'group:') | map('replace', 'group:', '') | sort }}"

_destroy_data_list: >-
  {{ (_destroy_spark_data + (_destroy_secure_data if cluster_option.cluster_secure else [])
      + (_destroy_zookeeper_data_paths if groups['zookeeper'] | default([]) else [])) | join(', ') }}
_destroy_data_notice: >-
  {{ 'ALL DATA IS DELETED: ' ~ _destroy_data_list ~ ', and the users with their home directories.' if cluster_option.destroy_data
     else 'Data, logs and users are kept (' ~ _destroy_data_list ~ '). Add -e destroy_data=true to delete them.' }}
_destroy_announcement: >-
  This removes the services, software and configuration of the cluster {{ cluster_name }} from {{ ansible_play_hosts | join(', ') }}.
  {% for notice, hosts in ansible_play_hosts | map('extract', hostvars) | groupby('__destroy_data_notice') -%}
  {{ notice if loop.length == 1 else hosts | map(attribute='inventory_hostname') | join(', ') ~ ': ' ~ notice }}
  {% endfor %}
