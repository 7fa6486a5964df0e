---
_spark_worker_name: "{{ cluster_unit_worker | replace('.service', '') }}"
_spark_worker_unit_file: "/etc/systemd/system/{{ cluster_unit_worker }}"
_spark_worker_stamp: "/run/{{ _spark_worker_name }}/started-with"
_spark_worker_watched: >-
  {{ [_spark_worker_unit_file, spark_conf_dir ~ '/spark-env.sh', spark_home ~ '/RELEASE']
     + ([sparkd_home ~ '/.artifact.sha256', spark_conf_dir ~ '/.worker-defaults']
        if spark_daemons == 'sparkd' else [cluster_spark_java])
     + ([cluster_web_ca, cluster_host_web_key] if cluster_option.cluster_secure else []) }}

# Worker options are set in the worker's systemd unit (SPARK_HA_OPTS). A change to the shared spark-env.sh would also restart the masters.
_spark_worker_options: "{{ lookup('spark_ha.standalone.unit_options', 'worker') }}"

_spark_worker_service:
  name: worker
  timeout: "{{ cluster_option.spark_worker_start_timeout_s }}"
  files: ["{{ _spark_worker_unit_file }}"]
