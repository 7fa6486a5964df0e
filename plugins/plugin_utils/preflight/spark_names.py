"""Names from Spark's own configuration files, which users copy into inventories. No I/O."""

#: The variables of spark-env.sh.template and of Spark's launch scripts.
ENVIRONMENT = frozenset(
    """
    HADOOP_CONF_DIR HADOOP_HOME JAVA_HOME MKL_NUM_THREADS OPENBLAS_NUM_THREADS PYSPARK_DRIVER_PYTHON PYSPARK_DRIVER_PYTHON_OPTS
    PYSPARK_PYTHON SCALA_HOME SPARKR_DRIVER_R SPARK_BEELINE_MEMORY SPARK_BEELINE_OPTS SPARK_CLASSPATH SPARK_CONF_DIR SPARK_DAEMON_CLASSPATH
    SPARK_DAEMON_JAVA_OPTS SPARK_DAEMON_MEMORY SPARK_DIST_CLASSPATH SPARK_DRIVER_MEMORY SPARK_EXECUTOR_CORES SPARK_EXECUTOR_INSTANCES
    SPARK_EXECUTOR_MEMORY SPARK_HISTORY_OPTS SPARK_HOME SPARK_IDENT_STRING SPARK_JAVA_OPTS SPARK_LAUNCHER_OPTS SPARK_LOCAL_DIRS
    SPARK_LOCAL_HOSTNAME SPARK_LOCAL_IP SPARK_LOG_DIR SPARK_LOG_MAX_FILES SPARK_MASTER_HOST SPARK_MASTER_IP SPARK_MASTER_OPTS
    SPARK_MASTER_PORT SPARK_MASTER_WEBUI_PORT SPARK_NICENESS SPARK_NO_DAEMONIZE SPARK_PID_DIR SPARK_PUBLIC_DNS SPARK_SHUFFLE_OPTS
    SPARK_SSH_OPTS SPARK_SUBMIT_OPTS SPARK_WORKER_CORES SPARK_WORKER_DIR SPARK_WORKER_INSTANCES SPARK_WORKER_MEMORY SPARK_WORKER_OPTS
    SPARK_WORKER_PORT SPARK_WORKER_WEBUI_PORT
    """.split()  # noqa: SIM905 - A list literal would need one line per name.
)

#: Application properties that are often set for a whole cluster.
PROPERTIES = frozenset(
    f"spark.{name}"
    for name in """
    cores.max default.parallelism driver.cores driver.extraClassPath driver.extraJavaOptions driver.maxResultSize driver.memory
    driver.memoryOverhead dynamicAllocation.enabled dynamicAllocation.maxExecutors dynamicAllocation.minExecutors eventLog.compress
    eventLog.dir eventLog.enabled executor.cores executor.extraClassPath executor.extraJavaOptions executor.heartbeatInterval
    executor.instances executor.memory executor.memoryOverhead history.fs.logDirectory jars.packages kryoserializer.buffer.max local.dir
    memory.fraction memory.offHeap.enabled memory.offHeap.size memory.storageFraction network.timeout scheduler.mode serializer
    shuffle.service.enabled speculation sql.adaptive.enabled sql.autoBroadcastJoinThreshold sql.catalogImplementation sql.extensions
    sql.session.timeZone sql.shuffle.partitions sql.warehouse.dir submit.deployMode task.cpus task.maxFailures
    """.split()  # noqa: SIM905
)

_CLASS_PATH = "spark_extra_jars, or spark.driver.extraClassPath and spark.executor.extraClassPath in spark_defaults"
#: The settings of earlier Spark versions that Spark 3.4 to 4.3 do not use in standalone mode, each with its replacement, if any.
OBSOLETE = {
    **dict.fromkeys(("SPARK_CLASSPATH", "SPARK_SUBMIT_CLASSPATH", "ADD_JARS"), _CLASS_PATH),
    **dict.fromkeys(
        ("SPARK_LIBRARY_PATH", "SPARK_SUBMIT_LIBRARY_PATH"),
        "spark.driver.extraLibraryPath and spark.executor.extraLibraryPath in spark_defaults",
    ),
    "SPARK_JAVA_OPTS": "spark.driver.extraJavaOptions and spark.executor.extraJavaOptions in spark_defaults",
    "SPARK_REPL_OPTS": "spark.driver.extraJavaOptions in spark_defaults",
    "SPARK_EXECUTOR_INSTANCES": "spark.cores.max and spark.executor.cores in spark_defaults",
    "SPARK_YARN_USER_ENV": "spark.executorEnv.NAME in spark_defaults",
    "ADD_FILES": "spark.files in spark_defaults",
    "IPYTHON": "PYSPARK_DRIVER_PYTHON in spark_environment",
    "IPYTHON_OPTS": "PYSPARK_DRIVER_PYTHON_OPTS in spark_environment",
    **dict.fromkeys(("spark.shuffle.memoryFraction", "spark.storage.memoryFraction"), "spark.memory.fraction"),
    **dict.fromkeys(("spark.akka.*", "spark.cleaner.ttl", "spark.memory.useLegacyMode", "spark.shuffle.consolidateFiles"), ""),
    **dict.fromkeys(("spark.sql.tungsten.enabled", "spark.storage.unrollFraction", "SPARK_JAR", "SPARK_YARN_MODE"), ""),
}

_ANY = 10**30
#: Sizes and durations, each with the unit of a number without a suffix, and the range in which such a number is plausible.
#: Source: the ConfigEntry of each property. Spark passes a heap size to -Xmx, which reads a plain number as bytes.
UNITS = {
    name if name.isupper() else f"spark.{name}": (unit, plausible)
    for unit, plausible, names in (
        (
            "bytes",
            range(1 << 16, _ANY),
            """driver.maxResultSize memory.offHeap.size eventLog.rolling.maxFileSize files.maxPartitionBytes history.store.maxDiskUsage
            network.maxRemoteBlockSizeFetchToMem sql.autoBroadcastJoinThreshold sql.files.maxPartitionBytes
            sql.adaptive.advisoryPartitionSizeInBytes sql.adaptive.autoBroadcastJoinThreshold
            sql.adaptive.coalescePartitions.minPartitionSize sql.adaptive.skewJoin.skewedPartitionThresholdInBytes""",
        ),
        ("bytes", range(1 << 28, _ANY), "driver.memory executor.memory SPARK_DRIVER_MEMORY SPARK_EXECUTOR_MEMORY SPARK_DAEMON_MEMORY"),
        ("KiB", range(8, 1 << 15), "broadcast.blockSize eventLog.buffer.kb kryoserializer.buffer shuffle.file.buffer"),
        ("MiB", range(64, 1 << 20), "driver.memoryOverhead executor.memoryOverhead executor.pyspark.memory"),
        ("MiB", range(8, 2048), "kryoserializer.buffer.max reducer.maxSizeInFlight"),
        (
            "milliseconds",
            range(1000, _ANY),
            """executor.heartbeatInterval network.timeoutInterval dynamicAllocation.shuffleTracking.timeout excludeOnFailure.timeout
            scheduler.maxRegisteredResourcesWaitingTime shuffle.registration.timeout storage.blockManagerHeartbeatTimeoutMs
            task.reaper.killTimeout worker.driverTerminateTimeout""",
        ),
        ("milliseconds", range(100, _ANY), "locality.wait locality.wait.node locality.wait.process locality.wait.rack"),
        (
            "seconds",
            range(1, 30_000),
            """network.timeout rpc.askTimeout rpc.lookupTimeout shuffle.io.connectionTimeout shuffle.io.retryWait files.fetchTimeout
            dynamicAllocation.executorIdleTimeout dynamicAllocation.schedulerBacklogTimeout history.fs.update.interval
            shuffle.io.connectionCreationTimeout""",
        ),
        ("seconds", range(1, _ANY), "sql.broadcastTimeout dynamicAllocation.cachedExecutorIdleTimeout"),
        ("seconds", range(60, _ANY), "cleaner.periodicGC.interval history.fs.cleaner.interval"),
        ("seconds", range(366, _ANY), "history.fs.cleaner.maxAge worker.cleanup.appDataTtl"),
    )
    for name in names.split()
}
