---
# Daemons and workers are small, because all lab hosts share one machine. The other lab inventories link to this file.
spark_daemon_memory: 512m
# A drill may lose a worker, so the other worker must have capacity for the whole drill: the test load, two shells, submitted drivers and
# one more application. Job limits count each process's overhead, so the lab uses far less memory than it offers.
spark_worker_cores: 6
spark_worker_memory: 6g
zookeeper_heap: 192m
