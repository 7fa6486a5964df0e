"""Compute Spark's environment, daemon properties and application defaults from a host's variables."""

import json
import re
import shlex
from collections.abc import Mapping
from typing import Any

from ....module_utils.install.settings import connectors, job_defaults, recommended, shell_assignments
from ....module_utils.install.settings.computed_sizes import computed_sizes
from ....module_utils.install.settings.java_text import to_xmx_size
from ....module_utils.install.settings.property_text import flatten_properties, to_property_text
from ....module_utils.install.settings.secret_keys import SECRET_KEY as SECRET_KEY
from ....module_utils.install.settings.secret_keys import Secret, is_secret
from ....module_utils.install.software import python_packages
from ....module_utils.service_definitions import uses_job_launcher
from ....module_utils.sparkd.shared.connectors import add_connector_properties
from ....module_utils.table_catalog import settings as catalog_settings
from .. import launcher
from . import spark_security
from .key_values import keys_for_variables, non_default_sparkd_options, variables_to_properties
from .queues import queue_options
from .spark_security import is_secure

type Variables = Mapping[str, Any]

WAREHOUSE_KEY = "spark.sql.warehouse.dir"

#: Spark's launcher and sparkd pass the options in this file of the configuration directory to each JVM, before a job's own options.
JAVA_OPTS_FILE = "java-opts"
#: By default, a JVM starts processes through lib/jspawnhelper, which rejects the running JVM after a Java update. VFORK needs no helper.
#: Java 25 deprecates VFORK in favor of FORK, but FORK copies the heap's page tables, and Hadoop runs chmod for each local file.
_LAUNCH_MECHANISM = "-Djdk.lang.Process.launchMechanism=VFORK"
#: Most of Spark's code only plans queries and starts tasks, and optimizing that code takes a third of a short job's CPU time. With these
#: thresholds, Java's optimizing compiler skips that code, but still compiles the loops over rows within their first million rows.
_COMPILER_THRESHOLDS = (
    "-XX:Tier4InvocationThreshold=1000000",
    "-XX:Tier4MinInvocationThreshold=120000",
    "-XX:Tier4CompileThreshold=3000000",
    "-XX:Tier4BackEdgeThreshold=1000000",
)
JAVA_OPTS = "".join(f"{option}\n" for option in (_LAUNCH_MECHANISM, *_COMPILER_THRESHOLDS))

JWS_FILTER = "org.apache.spark.ui.JWSFilter"
#: spark-env.sh normally sets a variable only if it is not set yet. The variables matched here are already set in every login session or
#: service, so spark-env.sh assigns the inventory's value to them unconditionally.
SESSION_VARIABLES = re.compile(r"PATH|HOME|USER|LOGNAME|SHELL|TERM|LANG|LANGUAGE|LC_[A-Z]+")
#: The loggers of Spark's own log4j2 template. They limit interactive shells to warnings and suppress verbose libraries.
APPLICATION_LOGGERS = {
    "org.apache.spark.repl.Main": "warn",
    "org.apache.spark.sql.hive.thriftserver.SparkSQLCLIDriver": "warn",
    "org.sparkproject.jetty": "warn",
    "org.sparkproject.jetty.util.component.AbstractLifeCycle": "error",
    "org.apache.parquet": "error",
    # This logger is not in Spark's template. spark-submit --status and --kill print their result only if it has an explicit level.
    "org.apache.spark.deploy.rest": "info",
    # Spark 3.5 logs a stack trace here if a job ends during the leader's request for its progress.
    "org.glassfish.jersey.server.ServerRuntime$Responder": "off",
}


def uses_sparkd(variables: Variables) -> bool:
    """Return whether the daemon implementation is sparkd."""
    return bool(variables["spark_daemons"] == "sparkd")


def python_launcher_path(variables: Variables) -> str:
    """Return the path of the script that starts Python with spark_python_packages, or an empty string without packages."""
    return f"{variables['cluster_packages_dir']}/{python_packages.LAUNCHER}" if variables.get("spark_python_packages") else ""


def worker_cores_and_memory(variables: Variables) -> tuple[int, str]:
    """Return the cores and the memory that this host's worker offers. With 0 or "", the worker uses its own default."""
    cores = variables["spark_worker_cores"]
    memory = variables["spark_worker_memory"]
    if not (variables.get("spark_auto_size") and variables["cluster_is_worker"]):
        return cores, memory
    computed_cores, computed_mb = json.loads(computed_sizes(variables)["offers"])[variables["inventory_hostname"]]
    return cores or computed_cores, memory or f"{computed_mb}m"


def host_loss_detection_properties(variables: Variables) -> dict[str, str]:
    """Return sparkd's settings for the loss of a host, without those that have no effect or that the user sets directly."""
    names = []
    if 0 < variables["spark_silence_timeout_s"] < variables["spark_worker_timeout_s"]:
        names.append("spark_silence_timeout_s")
    if variables["spark_short_lease_ms"] and variables["spark_recovery_mode"] == "ZOOKEEPER":
        names.append("spark_short_lease_ms")
    if variables["spark_silence_restarts_drivers"]:
        names.append("spark_silence_restarts_drivers")
    # A Java property would hide the user's entry in spark-defaults.conf or in the environment.
    assigned = [name for name, _, _ in shell_assignments.find_all_assignments(environment_lines(variables))]
    explicit = {*recommended.explicit_properties(variables), *inventory_environment(variables), *assigned}
    return variables_to_properties(variables, *(name for name in names if explicit.isdisjoint(keys_for_variables(name))))


def spark_env_sections(variables: Variables) -> dict[str, dict[str, str]]:
    """Return the variables of spark-env.sh, grouped by the comment that heads each section of the file.

    Any change to the content of spark-env.sh restarts the daemons of existing clusters, even a change to a section's comment.
    """
    level = variables["spark_log_level"]
    worker_cores, worker_memory = worker_cores_and_memory(variables)
    sections = {
        "Installation paths and directories": {
            "JAVA_HOME": variables["cluster_java_home"],
            "SCALA_HOME": variables["scala_home"],
            "SPARK_SCALA_VERSION": variables["cluster_scala_line"],
            "HADOOP_HOME": variables["spark_hadoop_home"],
            "HADOOP_CONF_DIR": variables["spark_hadoop_conf_dir"],
            "PYSPARK_PYTHON": python_launcher_path(variables) or variables["spark_python"],
            "SPARK_CONF_DIR": variables["spark_conf_dir"],
            "SPARK_LOG_DIR": variables["spark_log_dir"],
            "SPARK_LOCAL_DIRS": ",".join(map(str, variables["spark_local_dir"])),
        },
        "Master settings, which apply if this host runs a master": {
            "SPARK_MASTER_HOST": variables["cluster_address"],
            "SPARK_MASTER_PORT": variables["spark_master_port"],
            "SPARK_MASTER_WEBUI_PORT": variables["spark_master_webui_port"],
            "SPARK_PUBLIC_DNS": variables["spark_public_dns"],
        },
        "Worker settings. By default, a worker offers all cores, and all memory minus 1 GiB": {
            "SPARK_WORKER_CORES": worker_cores or "",
            "SPARK_WORKER_MEMORY": worker_memory,
            "SPARK_WORKER_PORT": variables["cluster_worker_port" if is_secure(variables) else "spark_worker_port"],
            "SPARK_WORKER_WEBUI_PORT": variables["spark_worker_webui_port"],
            "SPARK_WORKER_DIR": variables["spark_work_dir"],
        },
        "Masters accept only workers that have the cluster secret": {"SPARKD_APACHE_WORKERS": "false" if is_secure(variables) else ""},
        "The log level of sparkd (default: info)": {
            "SPARKD_LOG_LEVEL": {"info": "", "trace": "debug"}.get(level, level) if uses_sparkd(variables) else "",
        },
    }
    given = inventory_environment(variables)
    computed = {
        comment: {name: value for name, value in flatten_properties(values).items() if value and name not in given}
        for comment, values in sections.items()
    }
    return computed | {"From spark_environment": given}


def inventory_environment(variables: Variables) -> dict[str, str]:
    """Return the variables of spark_environment that have a value."""
    return {name: value for name, value in flatten_properties(variables["spark_environment"]).items() if value}


def format_shell_default(name: str, value: str) -> str:
    """Return a shell line that sets a variable unless the caller has set it."""
    assignment = f"{name}={shlex.quote(value)}"
    return assignment if SESSION_VARIABLES.fullmatch(name) else f'[ -n "${{{name}:-}}" ] || {assignment}'


def uses_active_virtualenv(variables: Variables) -> bool:
    """Return whether PySpark drivers use the submitting user's active virtualenv. They do unless the inventory selects a Python."""
    chosen = {"PYSPARK_PYTHON", "PYSPARK_DRIVER_PYTHON"} & inventory_environment(variables).keys()
    in_lines = any(name == "PYSPARK_PYTHON" for name, _, _ in shell_assignments.find_all_assignments(environment_lines(variables)))
    return variables["spark_python"] == variables["cluster_python"] and not chosen and not in_lines


def daemon_heap_size(variables: Variables) -> str:
    """Return the daemon heap size for spark-env.sh.

    sparkd is not a JVM and gets a constant value. Otherwise, changing spark_daemon_memory would change the file and restart sparkd.
    """
    return "1g" if uses_sparkd(variables) else to_xmx_size(variables["spark_daemon_memory"])


def environment_lines(variables: Variables) -> list[str]:
    """Return spark_environment_lines as a list. The variable may also be a block of text."""
    lines = variables["spark_environment_lines"]
    entries = [lines] if isinstance(lines, str) else [to_property_text(line) for line in lines or [] if line is not None]
    # Do not split a Vault-encrypted entry into lines, because splitlines() returns plain strings and would lose the `Secret` type.
    return [line for entry in entries for line in ([entry] if isinstance(entry, Secret) else entry.splitlines())]


def login_environment(variables: Variables) -> dict[str, str]:
    """Return the variables that /etc/profile.d exports."""
    exported = {
        "SPARK_HOME": variables["spark_home"],
        "JAVA_HOME": variables["cluster_java_home"],
        "SCALA_HOME": variables["scala_home"],
        "HADOOP_HOME": variables["spark_hadoop_home"],
    }
    if is_secure(variables):
        exported |= {
            "SPARKD_MASTERS": ",".join(f"https://{endpoint}" for endpoint in variables["_spark_rest_endpoints"]),
            "SPARKD_TOKEN_FILE": variables["cluster_sparkd_token_file"],
            "SPARKD_CA_FILE": variables["cluster_web_ca"],
        }
    elif uses_sparkd(variables):
        exported |= {
            "SPARKD_MASTERS": ",".join(variables["_spark_rest_endpoints"]),
            "SPARKD_TOKEN_FILE": variables["cluster_sparkd_rest_key"],
        }
    # spark-env.sh does not override a variable that the login profile has set. The profile must therefore apply spark_environment itself.
    exported |= {name: value for name, value in inventory_environment(variables).items() if name in exported and not is_secret(name, value)}
    return {name: value for name, value in exported.items() if value}


def rest_server_properties(variables: Variables) -> dict[str, Any]:
    """Return the properties of the REST submission server. Raises ValueError if it would accept unauthenticated requests."""
    if not variables["spark_rest_enabled"]:
        return {"spark.master.rest.enabled": False}
    filters: Mapping[str, Any]
    if is_secure(variables):
        # spark_user can read the daemons' properties, so the masters read the signing key from their own file.
        filters = {JWS_FILTER: {}}
    elif uses_sparkd(variables):
        filters = {JWS_FILTER: {"secretKey": variables["__sparkd_secrets"]["rest"], "keysFile": variables["cluster_sparkd_rest_keys"]}}
    else:
        filters = variables["spark_rest_filters"]
    if not filters:
        raise ValueError(
            f"spark_rest_enabled is true and spark_rest_filters is empty: any client that reaches port {variables['spark_rest_port']} "
            f"could run code on the cluster. Set spark_rest_filters: {{{JWS_FILTER}: {{secretKey: ...}}}}, or spark_rest_enabled: false."
        )
    return {
        "spark.master.rest.enabled": True,
        "spark.master.rest.port": variables["spark_rest_port"],
        "spark.master.rest.filters": ",".join(filters),
        **{f"spark.{name}.param.{key}": value for name, parameters in filters.items() for key, value in (parameters or {}).items()},
    }


def zookeeper_tick_properties(variables: Variables) -> dict[str, str]:
    """Return the property that passes ZooKeeper's tick time to sparkd, or an empty mapping.

    A sparkd leader may act only while its ZooKeeper session cannot have expired, and that period depends on the tick time. The property is
    set only if this project manages ZooKeeper and allows session timeouts shorter than two ticks.
    """
    # The defaults of the zookeeper role are not defined in every play.
    minimum_ms = variables.get("zookeeper_session_timeout_min_ms", 0)
    tick_ms = variables.get("zookeeper_tick_time_ms", 1000)
    if 0 < minimum_ms < 2 * tick_ms and not variables["zookeeper_external"]:
        return {"spark.sparkd.zookeeper.tickTime": f"{tick_ms}ms"}
    return {}


def daemon_properties(variables: Variables) -> dict[str, Any]:
    """Return the Java properties of masters and workers."""
    properties: dict[str, Any]
    if uses_sparkd(variables):
        properties = {
            **variables_to_properties(variables, "cluster_name"),
            "spark.sparkd.secretFile": variables["cluster_sparkd_secret"],
            "spark.sparkd.stateDir": f"{variables['spark_state_dir']}/sparkd",
            "spark.sparkd.latchRecord": variables["cluster_sparkd_latch_record"],
            **variables_to_properties(variables, "spark_session_timeout_ms"),
            "spark.sparkd.zookeeper.secretFile": variables["cluster_sparkd_zookeeper_secret"],
            **host_loss_detection_properties(variables),
        }
    else:
        properties = {"log4j2.configurationFile": f"{variables['spark_conf_dir']}/log4j2-daemon.properties"}
    if variables["spark_tmp_dir"]:
        properties |= variables_to_properties(variables, "spark_tmp_dir")
    properties |= variables_to_properties(variables, "spark_recovery_mode")
    if variables["spark_recovery_mode"] == "FILESYSTEM":
        properties |= variables_to_properties(variables, "spark_recovery_directory")
    elif variables["spark_recovery_mode"] == "ZOOKEEPER":
        properties["spark.deploy.zookeeper.url"] = variables["cluster_zookeeper_connect"]
        properties |= variables_to_properties(variables, "spark_zookeeper_dir")
        if uses_sparkd(variables):
            properties.update(zookeeper_tick_properties(variables))
            properties.update(variables.get("cluster_zookeeper_tls_properties", {}))
    properties |= variables_to_properties(variables, "spark_worker_timeout_s")
    # Apache's daemons support this property since Spark 4.
    if uses_sparkd(variables) or int(variables["cluster_spark_line"].split(".")[0]) >= 4:
        properties |= variables_to_properties(variables, "spark_recovery_timeout_s")
    if is_secure(variables):
        properties |= spark_security.daemon_properties(variables)
    return properties | rest_server_properties(variables) | flatten_properties(variables["spark_daemon_properties"])


def _registration_retry_properties(variables: Variables) -> dict[str, int]:
    """Return the properties with which an Apache worker keeps trying to register every 5 to 15 s. Spark 3 lacks these properties.

    By default, six such attempts are followed by ten attempts at six times the interval. The total time stays the same, because a worker
    retries only its last master, and tries all masters again only after it has exited and restarted.
    """
    attempts = 6 + 10 * 6
    properties = {"spark.worker.initialRegistrationRetries": attempts, "spark.worker.maxRegistrationRetries": attempts}
    is_overridden = properties.keys() & flatten_properties(variables.get("spark_daemon_properties", {})).keys()
    return {} if is_overridden or variables["cluster_spark_line"].startswith("3.") else properties


def systemd_unit_properties(variables: Variables, daemon: str) -> dict[str, Any]:
    """Return the properties in the systemd unit of the master or the worker. A change to spark-env.sh would restart both daemons."""
    options: dict[str, Any] = {}
    if daemon == "master":
        if variables["spark_default_cores"] > 0:
            options |= variables_to_properties(variables, "spark_default_cores")
        if variables["cluster_history"]:
            options["spark.master.ui.historyServerUrl"] = variables["cluster_history_url"]
        if variables["spark_job_limits"]:
            options["spark.sparkd.limits.enabled"] = True
    elif uses_sparkd(variables):
        if uses_job_launcher(variables.get):
            options["spark.sparkd.worker.launcher"] = launcher.SOCKET
        if homes := [f"{variables['spark_install_root']}/spark-{version}" for version in variables["spark_extra_versions"]]:
            options["spark.sparkd.worker.sparkHomes"] = ",".join(homes)
        if variables["spark_shuffle_service"]:
            options["spark.sparkd.worker.startShuffleService"] = False
            if variables.get("spark_separate_users"):
                options["spark.sparkd.worker.shuffleSecrets"] = variables["cluster_shuffle_secrets_dir"]
    else:
        options |= _registration_retry_properties(variables)
        if variables["spark_shuffle_service"]:
            options |= {"spark.shuffle.service.enabled": True, **variables_to_properties(variables, "spark_shuffle_port")}
    if uses_sparkd(variables):
        queues = queue_options(variables["spark_queues"]) if daemon == "master" else {}
        options |= sorted((queues | non_default_sparkd_options(variables, daemon)).items())
    return options


def shuffle_service_properties(variables: Variables, separate_users: bool) -> dict[str, Any]:
    """Return the properties with which applications use the shuffle service."""
    properties = {"spark.shuffle.service.enabled": True, "spark.shuffle.service.port": variables["spark_shuffle_port"]}
    if separate_users:
        # The service is read-only, so the worker deletes the shuffle files of several released executors from a low disk. By default, each
        # stage attempt would discover the loss of only one executor's files, and Spark aborts a stage after four attempts.
        properties["spark.files.fetchFailure.unRegisterOutputOnHost"] = True
    else:
        # By default, Spark 3.5 keeps a released executor's unreferenced shuffle files until the application finishes.
        properties["spark.shuffle.service.removeShuffle"] = True
    return properties


def application_defaults(variables: Variables, event_logs_reachable: bool, machine: str = "") -> dict[str, str]:
    """Return the properties of spark-defaults.conf.

    Event logging stays off on a host that lacks the shared directory, because a SparkContext would fail to start there.
    """
    given = recommended.effective_spark_defaults(variables)
    properties = {**variables["cluster_leaving_properties"], "spark.master": variables["cluster_master_url"]}
    if variables["cluster_event_log_dir"] and event_logs_reachable:
        # Disable rolling event logs. They are directories, and the history server cannot read a directory that another user created.
        properties |= {
            "spark.eventLog.enabled": True,
            "spark.eventLog.dir": variables["cluster_event_log_url"],
            "spark.eventLog.rolling.enabled": False,
        }
    properties |= warehouse_properties(variables)
    properties |= catalog_settings.catalog_properties(variables)
    properties |= catalog_settings.table_sharing_properties(variables)
    properties |= job_defaults.computed_properties(variables)
    if variables["spark_tmp_dir"]:
        option = f"-Djava.io.tmpdir={variables['spark_tmp_dir']}"
        properties |= {"spark.driver.defaultJavaOptions": option, "spark.executor.defaultJavaOptions": option}
    properties |= shuffle_fetch_timeouts(variables, given)
    if variables["spark_shuffle_service"]:
        properties |= shuffle_service_properties(variables, bool(variables.get("spark_separate_users")))
        if machine == "aarch64" and variables["cluster_spark_line"].startswith("3."):
            # Spark 3 defaults to LevelDB, whose jar has no native library for ARM.
            properties["spark.shuffle.service.db.backend"] = "ROCKSDB"
    if is_secure(variables):
        properties |= spark_security.application_properties(variables)
    properties |= python_packages.udf_arrow_properties(variables.get("spark_python_packages", ()))
    return dict(
        add_connector_properties(
            flatten_properties(properties | connectors.s3_properties(variables) | given), connectors.connectors_for_version(variables)
        )
    )


def shuffle_fetch_timeouts(variables: Variables, explicit: Mapping[str, str]) -> dict[str, str]:
    """Return the timeouts for shuffle fetches, unless Spark derives them from one of the user's `explicit` properties.

    By default, each of the four attempts to fetch from a dead host waits 120 s.
    """
    if "spark.network.timeout" in explicit:
        return {}
    timeouts = {"spark.shuffle.io.connectionTimeout": f"{variables['spark_worker_timeout_s']}s"}
    if "spark.shuffle.io.connectionTimeout" not in explicit:
        # The kernel accepts a connection even if the host's disk or the shuffle service is slow.
        timeouts["spark.shuffle.io.connectionCreationTimeout"] = "2s"
    return timeouts


def warehouse_properties(variables: Variables) -> dict[str, str]:
    """Return the property for spark_warehouse_dir. A path gets a scheme, because Hadoop's default file system may not be the local one."""
    location = variables["spark_warehouse_dir"]
    return {WAREHOUSE_KEY: f"file://{location}" if location.startswith("/") else location} if location else {}


def local_event_log_path(variables: Variables) -> str:
    """Return the local event log directory that spark_defaults enables, or an empty string."""
    given = flatten_properties(variables["spark_defaults"])
    location = given.get("spark.eventLog.dir") or "/tmp/spark-events"  # noqa: S108 - This is Spark's default.
    if given.get("spark.eventLog.enabled", "").lower() != "true" or not location.startswith(("/", "file:")):
        return ""
    return re.sub(r"^file:(//)?", "", location)
