"""`sparkd up`: run a local cluster on loopback in the foreground until Ctrl-C."""

from __future__ import annotations

import os
import signal
import sys
import threading
import time
from pathlib import Path
from types import FrameType
from typing import TYPE_CHECKING, Any

from .common import Failure, UsageError, create_command_parser, format_table, integer_argument_type, parse_duration_s, sparkd_command_name

EPILOG = """The cluster uses the default ports (7077, 8080, 6066, 2181, ...) if they are free, and other free ports if not.
DIR/cluster.json lists the processes and their addresses, and their logs are in DIR/*/*.log.
If you kill a process, it is restarted as systemd would restart it."""
EVERY_S = 0.1


if TYPE_CHECKING:
    from ..up import Recovery, Shape


def require_linux() -> None:
    """Raise Failure on another system, because a worker uses Linux's process and file functions."""
    if sys.platform != "linux":
        raise Failure(
            f"a local cluster requires Linux, and this system is {sys.platform}; "
            'deploy to Linux hosts instead (see "Deploy on your own hosts" in the README of spark-ha)'
        )


def _parse_cluster_options(args: Any) -> Shape:
    from ..config.values import parse_memory_mb
    from ..up import Shape, UpError

    recovery: Recovery = args.recovery or ("zookeeper" if args.masters > 1 or args.zookeeper else "none")
    if args.zookeeper and recovery != "zookeeper":
        raise UsageError(f"--zookeeper {args.zookeeper} and --recovery {recovery} cannot be used together")
    try:
        memory = parse_memory_mb(args.worker_memory)
    except ValueError as error:
        raise UsageError(f"--worker-memory {args.worker_memory!r}: {error}") from None
    properties = {}
    for item in args.conf:
        name, equals, value = item.partition("=")
        if not name or not equals:
            raise UsageError(f"--conf {item}: expected KEY=VALUE")
        properties[name] = value
    shape = Shape(
        masters=args.masters,
        workers=args.workers,
        recovery=recovery,
        zookeeper=args.zookeeper or 3,
        cores=args.worker_cores,
        memory_mb=memory,
        tokens=args.tokens,
        properties=properties,
    )
    try:
        shape.check()
    except UpError as error:
        raise UsageError(str(error)) from None
    return shape


def _select_or_create_directory(text: str) -> Path:
    if text:
        return Path(text)
    import tempfile

    return Path(tempfile.mkdtemp(prefix="sparkd-up-"))


def describe_cluster(cluster: Any, own_directory: bool) -> str:
    """Return the cluster's addresses and files, and commands to try."""
    rows = [
        (m.name, f"spark://127.0.0.1:{m.port}", f"http://127.0.0.1:{m.web}", f"http://127.0.0.1:{m.rest}") for m in cluster.ports.masters
    ]
    rows += [(w.name, "", f"http://127.0.0.1:{w.web}", "") for w in cluster.ports.workers]
    sparkd = sparkd_command_name()
    rest = ",".join(f"{host}:{port}" for host, port in cluster.rest)
    lines = [format_table(("", "MASTER URL", "WEB UI", "REST"), rows), ""]
    if cluster.zookeeper:
        lines.append(f"ZooKeeper  {cluster.zookeeper}")
    lines.append(f"files      {cluster.directory}{'  (removed on exit)' if own_directory else ''}")
    lines += ["", "Try in another terminal:", f"  export SPARKD_MASTERS={rest}"]
    if cluster.shape.tokens:
        lines.append(f"  export SPARKD_TOKEN_FILE={cluster.token_key_file}")
    outcome = "failover" if cluster.shape.masters > 1 else "restart"
    lines += [
        f"  {sparkd} submit --supervise -- sh -c 'while sleep 1; do date; done'",
        f"  {sparkd} list",
        f"  kill -9 $({sparkd} state --leader-pid {cluster.directory}/cluster.json)    # then watch the {outcome} here or in the web UI",
        "",
        "Press Ctrl-C to stop the cluster.",
    ]
    return "\n".join(lines)


class EventPrinter:
    """Prints one line per event, with the elapsed time. Thread-safe."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._began = time.monotonic()

    def print_event(self, text: str) -> None:
        """Print an event."""
        with self._lock:
            print(f"[{time.monotonic() - self._began:7.2f} s] {text}", flush=True)


def watch_master_statuses(cluster: Any, emit: Any, stop: threading.Event) -> None:
    """Poll the masters and report each status change until `stop` is set."""
    before: dict[str, str] = {}
    while not stop.wait(EVERY_S):
        for master in cluster.ports.masters:
            status = cluster.status(master, 0.5)
            if status == before.get(master.name):
                continue
            if before or status == "ALIVE":
                word = {"ALIVE": "is the leader", "STANDBY": "is standby", "RECOVERING": "is recovering", "down": "is not responding"}.get(
                    status, status
                )
                emit(f"{master.name} {word}")
            before[master.name] = status


def _format_count_with_noun(number: int, name: str) -> str:
    return f"{number} {name}{'' if number == 1 else 's'}"


def run(argv: list[str]) -> int:
    """Run the cluster until SIGINT or SIGTERM."""
    options = create_command_parser(
        "up", "Run ZooKeeper servers, masters and workers on loopback, without root. Press Ctrl-C to stop the cluster.", EPILOG
    )
    options.add_argument("--masters", type=integer_argument_type(1, 9), default=2, help="number of masters (default: 2)")
    options.add_argument("--workers", type=integer_argument_type(0, 64), default=2, help="number of workers (default: 2)")
    options.add_argument(
        "--zookeeper", type=integer_argument_type(1, 7), default=0, metavar="SERVERS", help="number of ZooKeeper servers (default: 3)"
    )
    options.add_argument(
        "--recovery",
        choices=("zookeeper", "filesystem", "none"),
        default="",
        help="recovery mode (default: zookeeper, or none for a single master); filesystem needs neither ZooKeeper nor Java",
    )
    options.add_argument("--dir", default="", help="directory for state and logs, kept for later runs (default: a temporary directory)")
    options.add_argument(
        "--base-port",
        type=integer_argument_type(1024, 65000),
        metavar="N",
        help="allocate ports starting at N instead of the default ports",
    )
    options.add_argument(
        "--worker-cores",
        type=integer_argument_type(1),
        default=max(2, os.cpu_count() or 1),
        metavar="N",
        help="cores per worker (default: this host's CPU count, at least 2)",
    )
    options.add_argument("--worker-memory", default="2g", metavar="SIZE", help="memory per worker (default: 2g)")
    options.add_argument("--tokens", action="store_true", help="require a bearer token for REST, as in a deployment")
    options.add_argument("--conf", action="append", default=[], metavar="K=V", help="set a configuration property for masters and workers")
    options.add_argument("--run-for", type=parse_duration_s, default=0.0, metavar="TIME", help="stop the cluster after TIME")
    args = options.parse_args(argv)
    require_linux()
    from ..localcluster.zookeeper import MissingDependency
    from ..up import LocalCluster, Ports, UpError

    shape = _parse_cluster_options(args)
    events = EventPrinter()
    stop = threading.Event()
    own = not args.dir

    def on_signal(_number: int, _frame: FrameType | None) -> None:
        if stop.is_set():
            raise KeyboardInterrupt
        stop.set()
        if starting:
            raise KeyboardInterrupt

    starting = True
    signal.signal(signal.SIGINT, on_signal)
    signal.signal(signal.SIGTERM, on_signal)
    try:
        ports = Ports(shape, args.base_port, usual=args.base_port is None)
    except UpError as error:
        raise UsageError(str(error)) from None
    directory = _select_or_create_directory(args.dir)
    cluster = LocalCluster(directory, shape, ports=ports, told=events.print_event)
    failed = ""
    try:
        if ports.moved:
            events.print_event("a default port is in use; using other ports")
        parts = (
            [_format_count_with_noun(shape.zookeeper, "ZooKeeper server")]
            if shape.recovery == "zookeeper"
            else [f"recovery mode {shape.recovery.upper()}"]
        )
        parts += [_format_count_with_noun(shape.masters, "master"), _format_count_with_noun(shape.workers, "worker")]
        events.print_event(f"starting {', '.join(parts)}")
        cluster.start()
        starting = False
        events.print_event(f"up: {cluster.leader()} is the leader")
        print(f"\n{describe_cluster(cluster, own)}\n", flush=True)
        watching = threading.Thread(target=watch_master_statuses, args=(cluster, events.print_event, stop), daemon=True)
        watching.start()
        stop.wait(args.run_for or None)
        stop.set()
        watching.join(3.0)
        events.print_event("stopping")
        cluster.stop()
    except KeyboardInterrupt:
        events.print_event("stopping immediately")
    except (UpError, MissingDependency) as error:
        failed = str(error)
    finally:
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        starting = False
        cluster.end_now()
        if own and not failed:
            import shutil

            shutil.rmtree(directory, ignore_errors=True)
    if failed:
        raise Failure(f"{failed}\nthe logs are in {directory}" if own else failed)
    events.print_event("all processes have stopped")
    sys.stdout.flush()
    return 0
