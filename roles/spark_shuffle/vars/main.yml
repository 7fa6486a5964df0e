---
_spark_shuffle_name: "{{ cluster_unit_shuffle | replace('.service', '') }}"
_spark_shuffle_unit_file: "/etc/systemd/system/{{ cluster_unit_shuffle }}"
_spark_shuffle_stamp: "/run/{{ _spark_shuffle_name }}/started-with"
_spark_shuffle_source: "{{ spark_conf_dir }}/PerAppShuffle.java"
_spark_shuffle_watched: >-
  {{ [_spark_shuffle_unit_file, spark_conf_dir ~ '/spark-env.sh', spark_home ~ '/RELEASE', cluster_spark_java]
     + ([_spark_shuffle_source] if cluster_option.spark_separate_users else []) }}
_spark_shuffle_main: >-
  {{ ['org.codehaus.janino.SimpleCompiler', _spark_shuffle_source, 'PerAppShuffle', cluster_shuffle_secrets_dir]
     if cluster_option.spark_separate_users else ['org.apache.spark.deploy.ExternalShuffleService'] }}
# The database of registered executors outlives the process, so that a restarted service still serves their files. It is in /run because
# no executor survives a reboot.
_spark_shuffle_db_dir: "/run/{{ _spark_shuffle_name }}/db"
_spark_shuffle_options:
  log4j2.configurationFile: "{{ spark_conf_dir }}/log4j2-daemon.properties"
  spark.shuffle.service.port: "{{ cluster_option.spark_shuffle_port }}"
  spark.shuffle.service.db.enabled: true
  # The service keeps its database here (ExternalShuffleService.findRegisteredExecutorsDBFile).
  spark.local.dir: "{{ _spark_shuffle_db_dir }}"
# With separate users, the service cannot write to spark_log_dir, so it logs to the journal.
_spark_shuffle_own_options:
  log4j2.configurationFile: "{{ spark_conf_dir }}/log4j2.properties"
  java.io.tmpdir: "{{ spark_tmp_dir or '/tmp' }}"

_spark_shuffle_service:
  name: shuffle
  timeout: "{{ cluster_option.spark_shuffle_start_timeout_s }}"
  files:
    - "{{ _spark_shuffle_unit_file }}"
    - "/run/{{ _spark_shuffle_name }}"
    - "{{ _spark_shuffle_source }}"
    - "{{ cluster_shuffle_secrets_dir }}"
