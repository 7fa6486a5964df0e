---
_spark_history_name: "{{ cluster_unit_history | replace('.service', '') }}"
_spark_history_unit_file: "/etc/systemd/system/{{ cluster_unit_history }}"
_spark_history_stamp: "/run/{{ _spark_history_name }}/started-with"
# The history server's properties may contain secrets. They go into this file, because every user can read command lines and unit files.
_spark_history_options_file: "{{ spark_conf_dir }}/history.opts"
_spark_history_watched: >-
  {{ [_spark_history_unit_file, _spark_history_options_file, spark_conf_dir ~ '/spark-env.sh', spark_home ~ '/RELEASE', cluster_spark_java]
     + ([spark_conf_dir ~ '/spark-defaults.conf'] if cluster_option.spark_connectors and not cluster_event_log_path else [])
     + ([cluster_host_key_store, cluster_web_trust_store] if cluster_option.cluster_secure else []) }}
_spark_history_cleaner: >-
  {{ {'spark.history.fs.cleaner.enabled': true, 'spark.history.fs.cleaner.maxAge': spark_history_max_age} if spark_history_max_age
     else {} }}
# On a secure cluster, the server accepts only clients with a certificate, so users reach it through the leader's /history-server/.
_spark_history_tls:
  spark.ssl.historyServer.enabled: true
  spark.ssl.historyServer.port: "{{ cluster_option.spark_history_port }}"
  spark.ssl.historyServer.protocol: TLS
  spark.ssl.historyServer.needClientAuth: true
  spark.ssl.historyServer.keyStore: "{{ cluster_host_key_store }}"
  spark.ssl.historyServer.keyStoreType: PKCS12
  spark.ssl.historyServer.keyStorePassword: "{{ cluster_store_password }}"
  spark.ssl.historyServer.keyPassword: "{{ cluster_store_password }}"
  spark.ssl.historyServer.trustStore: "{{ cluster_web_trust_store }}"
  spark.ssl.historyServer.trustStoreType: PKCS12
  spark.ssl.historyServer.trustStorePassword: "{{ cluster_store_password }}"
  # Spark always opens a plain HTTP port, which only redirects to HTTPS. 0 selects a free port.
  spark.history.ui.port: 0
  spark.ui.proxyBase: /history-server
_spark_history_options: >-
  {{ {'log4j2.configurationFile': spark_conf_dir ~ '/log4j2-daemon.properties', 'spark.history.fs.logDirectory': cluster_event_log_url,
      'spark.history.ui.port': cluster_option.spark_history_port}
     | combine(_spark_history_cleaner, _spark_history_tls if cluster_option.cluster_secure else {},
               cluster_option.spark_history_properties | spark_ha.standalone.written) }}
# The optional on-disk cache of parsed event logs.
_spark_history_store: "{{ [_spark_history_options['spark.history.store.path'] | default('')] | select | list }}"

_spark_history_service:
  name: history
  timeout: "{{ cluster_option.spark_history_start_timeout_s }}"
  files: ["{{ _spark_history_options_file }}", "/run/{{ _spark_history_name }}", "{{ _spark_history_unit_file }}"]
