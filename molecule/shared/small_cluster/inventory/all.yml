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
    spark_backup_timer: false
    spark_class_archive: false
    spark_python_packages: []
    # These scenarios count executors, which dynamic allocation would release.
    allocation: {spark.dynamicAllocation.enabled: false}
    # These timeouts are shorter than the defaults for a lost master, and longer for a lost worker on a busy machine.
    spark_session_timeout_ms: 4000
    spark_short_lease_ms: 0
    spark_silence_timeout_s: 0
    zookeeper_session_timeout_max_ms: 6000
    zookeeper_leader_timeout_ms: 0
