---
# `make drills` passes these timeouts to the clusters with ZooKeeper. They detect a lost host quickly, and suit dedicated hosts.
spark_session_timeout_ms: 1500
spark_silence_timeout_s: 2
zookeeper_tick_time_ms: 500
zookeeper_init_limit: 20
zookeeper_properties:
  fastleader.minNotificationInterval: 50
# Apache's masters get a larger limit, because they exit when a ZooKeeper server is slow.
zookeeper_sync_limit: "{{ 3 if spark_daemons == 'sparkd' else 10 }}"
