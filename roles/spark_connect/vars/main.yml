---
_spark_connect_name: "{{ cluster_unit_connect | replace('.service', '') }}"
_spark_connect_unit_file: "/etc/systemd/system/{{ cluster_unit_connect }}"
_spark_connect_stamp: "/run/{{ _spark_connect_name }}/started-with"
# Spark creates spark-warehouse in this directory, so the directory is kept when the server is removed.
# The account spark-connect has its own directory, because it could not write below the directories that spark_user created.
_spark_connect_work_dir: "{{ spark_state_dir }}/{{ 'spark-connect' if cluster_option.spark_separate_users else 'connect' }}"
_spark_connect_watchdog: /opt/spark-ha/connect_probe.py
_spark_connect_jar: /opt/spark-ha/connect-cache-cleaner.jar
_spark_connect_properties_file: "{{ spark_conf_dir }}/connect.conf"
_spark_connect_sources: ["{{ spark_conf_dir }}/spark-defaults.conf", "{{ _spark_connect_properties_file }}"]
_spark_connect_merged: "/run/{{ _spark_connect_name }}/spark.conf"

_spark_connect_proxy_file: "{{ spark_conf_dir }}/connect-tls.cfg"
_spark_connect_proxy_unit_file: "/etc/systemd/system/{{ cluster_unit_connect_tls }}"
_spark_connect_secure_files: ["{{ cluster_connect_token_file }}", "{{ _spark_connect_proxy_file }}", "{{ _spark_connect_proxy_unit_file }}"]

# A file that the server can read, and that changes with the TLS proxy's key.
_spark_connect_key_version: "{{ cluster_tls_dir ~ '/expiry.json' if cluster_option.spark_separate_users else cluster_host_web_key }}"
_spark_connect_watched: >-
  {{ [_spark_connect_unit_file, _spark_connect_jar, spark_conf_dir ~ '/spark-env.sh', spark_home ~ '/RELEASE', cluster_spark_java]
     + _spark_connect_sources
     + ([cluster_packages_dir ~ '/python3'] if cluster_option.spark_python_packages else [])
     + (_spark_connect_secure_files + [_spark_connect_key_version, cluster_web_trust_store] if cluster_option.cluster_secure else []) }}

_spark_connect_service:
  name: connect
  timeout: "{{ cluster_option.spark_connect_start_timeout_s }}"
  files: >-
    {{ _spark_connect_secure_files
       + [_spark_connect_properties_file, _spark_connect_watchdog, _spark_connect_jar,
          '/run/' ~ _spark_connect_name, _spark_connect_unit_file] }}

_spark_connect_balancer_file: "{{ spark_connect_balancer_dir }}/spark-connect-{{ cluster_name }}.cfg"
_spark_connect_servers: "{{ cluster_connect | spark_ha.standalone.connect_servers(hostvars) }}"
