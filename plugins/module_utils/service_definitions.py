"""The service catalogue: one declaration for each service that the roles deploy. No I/O.

Python code imports this module. Plays and roles read it through the lookup `catalogue`.
See "Add a service" in docs/contributing/extending.md.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from .option_values import as_bool, as_int

#: Returns the value of one of a host's variables.
Get = Callable[[str], Any]
#: The port that a spark_worker_port of 0 means in a secure cluster. See cluster_worker_port.
SECURE_WORKER_PORT = 7078


@dataclass(frozen=True)
class Port:
    """A port on which a service listens."""

    variable: str
    title: str  # The listener's name in preflight's messages.
    clients: str = ""  # If empty, the manual's port table omits the port.
    enabled_by: str = ""  # A boolean variable that turns the listener on.
    status_key: str = ""  # If set, status checks that the port is not bound to loopback. See PORTS in status/network_facts.py.
    sources: str = ""  # If set, the network test connects from these hosts. See SOURCES in preflight/network_ports.py.
    failover: bool = False  # A failover needs new connections to this port, so the status fails if they are blocked.


@dataclass(frozen=True)
class Service:
    """A service, which `role` deploys on the hosts of the inventory group `group`."""

    name: str
    title: str
    group: str
    role: str
    prefix: str  # The variables with this prefix concern only the service's hosts.
    units: Mapping[str, Callable[[Get], Any]]  # The main unit is first. Each unit has the condition under which a host runs it.
    ports: Sequence[Port]
    health: Callable[[Get], dict[str, Any]]  # The option `health` of the modules service_probe and service_turn.
    stop_order: int  # On one host, services stop in ascending order and start in descending order.
    heap: str = ""  # The variable with the JVM's heap size, which a worker on the same host does not offer to jobs.
    native_memory: bool = True  # The worker also reserves the JVM's overhead.
    elected: bool = False  # The members restart one at a time after a safety check, instead of in batches.
    application: bool = False  # The service is a Spark application, so it stops before the security settings change.
    data: Sequence[str] = ()  # The variables that name the service's own data directories.
    conf_files: Mapping[str, str] = field(default_factory=dict)  # The service's files in spark_conf_dir, and what configures each.
    restart_effect: str = ""  # A sentence about what users notice when the service restarts.

    @property
    def main_unit(self) -> str:
        """The main unit."""
        return next(iter(self.units))

    @property
    def runtime_dir(self) -> str:
        """The RuntimeDirectory of the main unit."""
        return f"/run/{self.main_unit.removesuffix('.service')}"


@dataclass(frozen=True)
class Timer:
    """A systemd timer of the masters, the service that it starts, and the condition under which a master has both units."""

    unit: str
    service: str
    runs: Callable[[Get], Any]

    @property
    def timer_and_service_units(self) -> tuple[str, str]:
        """Both units, in the order in which they stop."""
        return self.unit, self.service


def _always_true(_get: Get) -> bool:
    return True


def _make_health_options_builder(kind: str, port: str) -> Callable[[Get], dict[str, Any]]:
    """Return a health probe of the host's address. The kind "port" only opens a TCP connection."""
    return lambda get: {"kind": kind, "address": get("cluster_address"), "port": get(port)}


ZOOKEEPER = Service(
    name="zookeeper",
    title="ZooKeeper server",
    group="zookeeper",
    role="zookeeper",
    prefix="zookeeper_",
    units={"zookeeper.service": _always_true},
    ports=(
        Port(
            "zookeeper_client_port",
            "ZooKeeper's client listener",
            "masters and health checks",
            status_key="zookeeper_client",
            sources="control",
            failover=True,
        ),
        Port(
            "zookeeper_peer_port",
            "ZooKeeper's quorum listener",
            "other ZooKeeper servers",
            status_key="zookeeper_peer",
            sources="zookeeper",
            failover=True,
        ),
        Port(
            "zookeeper_election_port",
            "ZooKeeper's election listener",
            "other ZooKeeper servers",
            status_key="zookeeper_election",
            sources="zookeeper",
            failover=True,
        ),
        Port("zookeeper_admin_port", "ZooKeeper's AdminServer", enabled_by="zookeeper_admin_enabled"),
    ),
    health=lambda get: {"kind": "zookeeper", "port": get("zookeeper_client_port"), "running_config": "/run/zookeeper/zoo.cfg"},
    stop_order=60,
    heap="zookeeper_heap",
    native_memory=False,
    elected=True,
    data=("zookeeper_data_dir", "zookeeper_data_log_dir"),
)
MASTER = Service(
    name="master",
    title="master",
    group="spark_masters",
    role="spark_master",
    prefix="spark_master_",
    units={"spark-master.service": _always_true, "spark-latchkeeper.service": lambda get: get("spark_daemons") != "sparkd"},
    ports=(
        Port("spark_master_port", "the master", "workers and applications", status_key="master", sources="spark", failover=True),
        Port("spark_master_webui_port", "the master's web UI", "browsers, health checks and Prometheus", sources="spark"),
        Port("spark_rest_port", "the REST server", "REST clients with a token", enabled_by="spark_rest_enabled", sources="spark"),
    ),
    health=lambda get: (
        _make_health_options_builder("master", "spark_master_webui_port")(get) | {"latchkeeper": get("cluster_latchkeeper_command")}
    ),
    stop_order=50,
    elected=True,
    conf_files={"latchkeeper.json": "the variables of the spark_master role"},
)
WORKER = Service(
    name="worker",
    title="worker",
    group="spark_workers",
    role="spark_worker",
    prefix="spark_worker_",
    units={"spark-worker.service": _always_true},
    ports=(
        Port("spark_worker_port", "the worker", "Apache masters and the executors of Apache workers; none with sparkd"),
        Port("spark_worker_webui_port", "the worker's web UI", "masters, browsers and Prometheus", sources="masters"),
    ),
    health=_make_health_options_builder("worker", "spark_worker_webui_port"),
    stop_order=30,
)
#: The services that need only a generic health check. Apache's Worker runs the shuffle service in its own process.
AUXILIARY = (
    Service(
        name="shuffle",
        title="shuffle service",
        group="spark_workers",
        role="spark_shuffle",
        prefix="spark_shuffle_",
        units={"spark-shuffle.service": lambda get: get("spark_daemons") == "sparkd" and as_bool(get("spark_shuffle_service"))},
        ports=[
            Port(
                "spark_shuffle_port",
                "the external shuffle service",
                "executors",
                "spark_shuffle_service",
                status_key="shuffle",
                sources="workers",
            )
        ],
        health=lambda get: {"kind": "port", "port": get("spark_shuffle_port")},
        stop_order=40,
        heap="spark_shuffle_memory",
        native_memory=False,
        restart_effect="Executors retry their reads of shuffle data during a restart.",
    ),
    Service(
        name="history",
        title="history server",
        group="spark_history",
        role="spark_history",
        prefix="spark_history_",
        units={"spark-history.service": _always_true},
        ports=[
            Port(
                "spark_history_port",
                "the history server's web UI",
                "browsers; on a secure cluster, masters",
                status_key="history",
                sources="masters",
            )
        ],
        health=_make_health_options_builder("port", "spark_history_port"),
        stop_order=20,
        heap="spark_history_memory",
        restart_effect="The history server is unavailable during a restart.",
        conf_files={"history.opts": "spark_history_properties"},
    ),
    Service(
        name="connect",
        title="Connect server",
        group="spark_connect",
        role="spark_connect",
        prefix="spark_connect_",
        units={"spark-connect.service": _always_true, "spark-connect-tls.service": lambda get: as_bool(get("cluster_secure"))},
        ports=(
            Port("spark_connect_port", "the Connect server", "Spark Connect clients, through the load balancer", status_key="connect"),
            Port("spark_connect_local_port", "the Connect server's loopback listener", enabled_by="cluster_secure"),
        ),
        health=lambda get: {**get("cluster_connect_check"), "kind": "connect"},
        stop_order=10,
        heap="spark_connect_memory",
        restart_effect="A restart ends all Connect sessions of this server, with their queries and streams.",
        application=True,
        conf_files=dict.fromkeys(("connect.conf", "connect.env", "connect-tls.cfg"), "the variables of the spark_connect role"),
    ),
)

SPARK_SERVICES = (MASTER, WORKER, *AUXILIARY)
SERVICES = {service.name: service for service in (ZOOKEEPER, *SPARK_SERVICES)}
STOP_ORDER = sorted(SERVICES.values(), key=lambda service: service.stop_order)
UNITS = tuple(unit for service in SERVICES.values() for unit in service.units)
#: The units of the launcher, which are part of a worker if `uses_job_launcher` is true. The socket is first.
LAUNCHER_UNITS = ("spark-launcher.socket", "spark-launcher@.service", "spark_jobs.slice")
BACKUP_TIMER = Timer("spark-backup.timer", "spark-backup.service", lambda get: as_bool(get("spark_backup_timer")) and supports_backups(get))
HEARTBEAT_TIMER = Timer(
    "spark-heartbeat.timer", "spark-heartbeat.service", lambda get: get("monitoring_heartbeat_url") or get("monitoring_schedule_heartbeats")
)
TIMERS = (BACKUP_TIMER, HEARTBEAT_TIMER)
TIMER_UNITS = tuple(unit for timer in TIMERS for unit in timer.timer_and_service_units)
SERVICE_GROUPS = tuple(dict.fromkeys(service.group for service in SERVICES.values()))
#: The groups whose hosts have Spark installed. The hosts of spark_clients run no service.
SPARK_GROUPS = tuple(dict.fromkeys((MASTER.group, WORKER.group, "spark_clients", *(service.group for service in AUXILIARY))))
GROUPS = (ZOOKEEPER.group, *SPARK_GROUPS)
#: The groups whose hosts run submitted code. A Connect server is a driver that runs its clients' code.
JOB_GROUPS = (WORKER.group, "spark_connect")
#: A worker host that is in none of these groups can be added, or skipped by a run, without affecting another service.
NON_WORKER_GROUPS = tuple(group for group in dict.fromkeys((MASTER.group, *SERVICE_GROUPS)) if group != WORKER.group)


def host_services(groups: Collection[str], get: Get) -> list[Service]:
    """Return the services of a host's groups. The roles do not manage the group zookeeper if zookeeper_external is set."""
    return [each for each in SERVICES.values() if each.group in groups and not (each is ZOOKEEPER and get("zookeeper_external"))]


def host_units(groups: Collection[str], get: Get) -> list[str]:
    """Return the units that a host runs."""
    return [unit for service in host_services(groups, get) for unit, runs in service.units.items() if runs(get)]


def host_timers(groups: Collection[str], get: Get) -> list[Timer]:
    """Return the timers that a host has."""
    return [timer for timer in TIMERS if MASTER.group in groups and timer.runs(get)]


def supports_backups(get: Get) -> bool:
    """Return whether the masters store records that `sparkd records` can export."""
    return get("spark_daemons") == "sparkd" and get("spark_recovery_mode") in ("ZOOKEEPER", "FILESYSTEM")


def describe_restart_effect(unit: str) -> str:
    """Return a sentence about what users notice when a unit restarts, or an empty string."""
    return next((service.restart_effect for service in SERVICES.values() if service.main_unit == unit), "")


def uses_job_launcher(get: Get) -> bool:
    """Return whether a worker starts each driver and executor in a systemd unit of its own."""
    return get("spark_daemons") == "sparkd" and any(as_bool(get(name)) for name in ("spark_job_limits", "spark_separate_users"))


def is_port_enabled(port: Port, get: Get) -> bool:
    """Return whether a host's variables turn a listener on."""
    return not port.enabled_by or bool(as_bool(get(port.enabled_by)))


def host_listening_ports(groups: Collection[str], get: Get) -> list[tuple[int, Port, Service]]:
    """Return the number, the declaration and the service of each listener on a host. Ports that the system assigns are omitted."""
    result = []
    for service in host_services(groups, get):
        for port in service.ports:
            number = as_int(get(port.variable))
            if number == 0 and port.variable == "spark_worker_port" and as_bool(get("cluster_secure")):
                number = SECURE_WORKER_PORT
            if is_port_enabled(port, get) and number is not None and 1 <= number <= 65535:
                result.append((number, port, service))
    return result


def format_port_table(defaults: Mapping[str, Any]) -> str:
    """Return the manual's port table as Markdown. `defaults` has the content of roles/cluster/defaults/main.yml."""
    rows = ["| port | variable | clients |", "|---|---|---|"]
    for port in (port for service in (*SPARK_SERVICES, ZOOKEEPER) for port in service.ports if port.clients):
        number = defaults[port.variable] or f"random, or {SECURE_WORKER_PORT} on a secure cluster"
        condition = f", if `{port.enabled_by}` is true" if port.enabled_by else ""
        rows.append(f"| {number} | `{port.variable}` | {port.clients}{condition} |")
    return "\n".join(rows) + "\n"


def detect_daemon_implementation(command_line: Sequence[bytes]) -> str:
    """Return the daemon implementation of a command line: "apache", "sparkd", or an empty string for any other process."""
    if any(argument.startswith((b"org.apache.spark.deploy.master.", b"org.apache.spark.deploy.worker.")) for argument in command_line):
        return "apache"
    return "sparkd" if any(argument.endswith(b"/bin/sparkd") for argument in command_line) else ""
