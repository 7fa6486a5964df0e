"""General Spark and JVM keys that Apache's masters and workers also read, and how sparkd treats them.

Source: the keys used by org.apache.spark.deploy.{master, worker, rest} in Spark 4.3, including SecurityManager, SSLOptions, TransportConf,
WebUI and MetricsSystem; the ZooKeeper 3.9 client; java(1).
"""

from __future__ import annotations

from .key import Key, M, W, not_applicable_key, warning_only_key

NETWORK = (
    warning_only_key(
        "spark.ssl.rpc.enabled",
        "sparkd has no TLS for Spark's RPC, which is unencrypted unless spark.authenticate and spark.network.crypto.enabled are set; "
        "with spark.authenticate, this key is rejected",
        "false",
        protects=True,
    ),
    not_applicable_key("spark.ssl.*", "does nothing without spark.ssl.enabled or spark.ssl.rpc.enabled", shared=True, same=True),
    not_applicable_key(
        "spark.authenticate.*", "secret files work only on Kubernetes; set spark.authenticate.secret", shared=True, same=True
    ),
    not_applicable_key("spark.network.crypto.*", "the daemons have no Java cipher library to configure", shared=True),
    not_applicable_key("spark.network.sasl.*", "applies only to SASL encryption, which sparkd does not support", shared=True),
    not_applicable_key(
        "spark.network.*", "the daemons have no thread pools or buffers to tune; their timeout is spark.worker.timeout", shared=True
    ),
    not_applicable_key(
        "spark.rpc.*", "the daemons have no thread pools or buffers to tune; their timeout is spark.worker.timeout", shared=True
    ),
    not_applicable_key(
        "spark.port.maxRetries",
        "a daemon fails to start if its port is in use, because clients would not find it on another port",
        "16",
        shared=True,
    ),
)

PAGES = (
    not_applicable_key("spark.admin.acls*", "does nothing without spark.acls.enable", shared=True, same=True),
    not_applicable_key("spark.modify.acls*", "does nothing without spark.acls.enable", shared=True, same=True),
    not_applicable_key("spark.ui.view.acls*", "does nothing without spark.acls.enable", shared=True, same=True),
    not_applicable_key("spark.user.groups.mapping", "does nothing without spark.acls.enable", shared=True, same=True),
    warning_only_key("spark.ui.allowFramingFrom", "the web UI cannot be embedded in a frame", harmless=("",), shared=True),
    warning_only_key("spark.ui.proxyRedirectUri", "the web UI redirects only to paths, never to another host", harmless=("",), shared=True),
    warning_only_key(
        "spark.ui.strictTransportSecurity", "the web UI does not send this header; set it in a proxy", harmless=("",), shared=True
    ),
    not_applicable_key("spark.ui.*", "the web UI has built-in request limits and security headers", shared=True),
)

ZOOKEEPER_CLIENT = (
    warning_only_key(
        "java.security.auth.login.config",
        "sparkd does not support SASL; masters authenticate to ZooKeeper with spark.sparkd.zookeeper.secretFile or a certificate",
        harmless=("",),
        roles=M,
        protects=True,
    ),
    not_applicable_key("zookeeper.sasl.*", "does nothing without java.security.auth.login.config", roles=M, same=True),
    not_applicable_key(
        "zookeeper.ssl.*", "does nothing without zookeeper.client.secure; see spark.sparkd.zookeeper.tls.*", roles=M, same=True
    ),
    not_applicable_key("zookeeper.*", "sparkd does not use the Java ZooKeeper client; see spark.sparkd.zookeeper.*", roles=M),
    not_applicable_key("jute.maxbuffer", "records stay below ZooKeeper's 1 MiB limit, because larger submissions are rejected", roles=M),
)

SHUFFLE = (
    Key(
        "spark.shuffle.*",
        "read by applications and by the external shuffle service; a worker that starts the service passes these keys on",
        roles=W,
        shared=True,
    ),
)

AROUND = (
    Key("SPARK_CONF_DIR", "directory that contains spark-env.sh and spark-defaults.conf", shown="SPARK_HOME/conf"),
    warning_only_key("SPARK_MASTER_IP", "Spark 4 also ignores this obsolete name; set SPARK_MASTER_HOST instead", harmless=("",), roles=M),
    warning_only_key(
        "SPARK_WORKER_INSTANCES",
        "sparkd starts a single worker; start each additional worker separately, with its own --work-dir, --webui-port and --port",
        "1",
        ("", "0", "1"),
        W,
    ),
    warning_only_key(
        "SPARK_NICENESS",
        "the daemons do not change their own priority; set Nice= in a systemd drop-in, or start them with nice",
        "0",
        ("", "0"),
    ),
    not_applicable_key("SPARK_PID_DIR", "used only by spark-daemon.sh; sparkd runs in the foreground and writes no pid file"),
    not_applicable_key("SPARK_IDENT_STRING", "used only by spark-daemon.sh, in the names of its log and pid files"),
    not_applicable_key("SPARK_LOG_MAX_FILES", "used only by spark-daemon.sh; the systemd journal has its own limits"),
    Key("spark.metrics.conf", "file that configures the metrics sinks", shown="metrics.properties in SPARK_CONF_DIR"),
    Key("spark.metrics.conf.*", "metrics settings given as properties; they override the metrics file"),
    not_applicable_key("spark.metrics.*", "read by applications", shared=True, same=True),
    warning_only_key(
        "spark.ssl.useNodeLocalConf",
        "executors use the application's spark.ssl.* settings, not the worker's",
        "false",
        roles=W,
        shared=True,
    ),
    warning_only_key(
        "java.security.krb5.*", "the daemons do not support Kerberos; set this in the application's Java options", harmless=("",)
    ),
    warning_only_key(
        "javax.net.ssl.*", "the daemons do not use Java key stores; set this in the application's Java options", harmless=("",)
    ),
    not_applicable_key("log4j*", "the daemons log to stderr; SPARKD_LOG_LEVEL sets the log level"),
    not_applicable_key("spark.history.*", "read by the history server", shared=True, same=True),
)
