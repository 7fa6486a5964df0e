---
# The variables of a small, open cluster that deploys quickly. A scenario links to this file from its inventory, with a name that sorts
# before hosts.yml, so that hosts.yml can turn on the features that the scenario tests.
all:
  vars:
    cluster_secure: false
    spark_auto_size: false
    spark_job_limits: false
    spark_queues: {}
    spark_shuffle_service: false
    spark_class_archive: false
    spark_python_packages: []
    # These scenarios count executors, which dynamic allocation would release.
    allocation: {spark.dynamicAllocation.enabled: false}
    # An Apache master that loses its host is replaced only after this time.
    zookeeper_session_timeout_max_ms: "{{ 6000 if spark_daemons | default('sparkd') == 'apache' else 12000 }}"
