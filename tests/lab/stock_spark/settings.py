"""The defaults of Spark and ZooKeeper, and the inventory variables that restore them."""

#: With an explicit spark.network.timeout, spark-ha does not shorten the timeouts of shuffle fetches.
APPLICATION_DEFAULTS = {
    "spark.network.timeout": "120s",
    "spark.dynamicAllocation.enabled": "false",
    "spark.dynamicAllocation.minExecutors": "0",
    "spark.decommission.enabled": "false",
    "spark.storage.decommission.enabled": "false",
}
REGISTRATION_DEFAULTS = {"spark.worker.initialRegistrationRetries": "6", "spark.worker.maxRegistrationRetries": "16"}
DAEMON_DEFAULTS = REGISTRATION_DEFAULTS | {"spark.worker.timeout": "60", "spark.deploy.recoveryTimeout": "60s"}
#: The first three values are from ZooKeeper's zoo_sample.cfg. By default, a session lasts at most 20 ticks.
ZOOKEEPER_DEFAULTS = {"tickTime": "2000", "initLimit": "10", "syncLimit": "5", "maxSessionTimeout": "40000"}

VARIABLES = {
    "cluster_secure": False,
    "spark_shuffle_service": False,
    "spark_class_archive": False,
    "spark_python_packages": [],
    "spark_daemons": "apache",
    "spark_master_fencing": False,
    "spark_worker_timeout_s": 60,
    "spark_recovery_timeout_s": 60,
    "spark_daemon_properties": REGISTRATION_DEFAULTS,
    "spark_defaults": APPLICATION_DEFAULTS,
    "client_spark_defaults": APPLICATION_DEFAULTS,
    "zookeeper_tick_time_ms": 2000,
    "zookeeper_init_limit": 10,
    "zookeeper_sync_limit": 5,
    "zookeeper_leader_timeout_ms": 0,
    "zookeeper_session_timeout_max_ms": 40000,
}
