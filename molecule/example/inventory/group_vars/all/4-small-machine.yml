---
# The example's timeouts would expire while several JVMs start on two cores.
spark_session_timeout_ms: 6000
spark_silence_timeout_s: 10
zookeeper_sync_limit: 10
spark_class_archive: false
drill_shells: [option]
