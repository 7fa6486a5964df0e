---
# `make drills` passes these variables, so that sparkd and the Apache daemons run the drills on equal clusters with static allocation.
# `make lab-test SCENARIO=drills-recommended` tests the defaults.
cluster_secure: false
spark_auto_size: false
spark_job_limits: false
spark_queues: {}
spark_shuffle_service: false
spark_defaults: {spark.dynamicAllocation.enabled: false}
spark_short_lease_ms: 0
spark_silence_restarts_drivers: false
zookeeper_session_timeout_max_ms: 6000
zookeeper_leader_timeout_ms: 0
