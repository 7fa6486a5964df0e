"""The cluster layout at the start of a drill, and the step types that drills consist of."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from typing import Any

#: Placeholders that a step can use instead of a host name: the current leader, a standby, and the host that polls the cluster.
#: They are replaced when the step runs. The leader and the standby are the hosts that the most recent `Look` step found.
LEADER, STANDBY, SEAT = "@leader", "@standby", "@seat"
#: Where a step's commands run. HOST means on the target host, over SSH. LAB means on the Ansible controller, where the commands use podman
#: to act on the containers of the test cluster.
HOST, LAB = "host", "lab"


class Refusal(Exception):  # noqa: N818 - The name matches the verdict "refused".
    """The drill must not run. The message gives the reason and the remedy."""


@dataclass(frozen=True)
class Scene:
    """The cluster's hosts by role, and its settings. Hosts are inventory names, in inventory order."""

    daemons: str  # sparkd, apache
    recovery_mode: str
    lab: bool
    leader: str
    # The host that polls the cluster and runs the test applications. If possible, it is a host that the fault does not affect.
    seat: str
    masters: tuple[str, ...]
    standbys: tuple[str, ...]
    workers: tuple[str, ...]
    servers: tuple[str, ...] = ()  # The ZooKeeper servers.
    ensemble_leader: str = ""
    addresses: Mapping[str, str] = field(default_factory=dict)  # host -> IP
    #: Settings from the drill role: units (master, worker, zookeeper), paths, ports, session_s and drill_dir.
    settings: Mapping[str, Any] = field(default_factory=dict)

    def spark_address_of_host(self, host: str) -> str:
        """Return the name or address by which Spark lists the host's worker and executors."""
        return str((self.settings.get("called") or self.addresses).get(host, host))

    @property
    def python_command(self) -> tuple[str, ...]:
        """The command that starts Python on a host."""
        return tuple(self.settings.get("python", ("python3",)))

    def systemd_unit_name(self, part: str) -> str:
        """Return the unit of "master", "worker" or "zookeeper"."""
        return str(self.settings["units"][part])


@dataclass(frozen=True)
class Fault:
    """A step that injects a fault on one host. It first starts a timer that rolls the fault back after `after_s` seconds.

    The `undo` commands must be safe to run when the fault is not active. If `unit` is set, the PID of its main process is recorded.
    """

    name: str  # Unique per drill and host. It is part of the rollback script's file name.
    host: str
    what: str  # A description for reports, such as "SIGKILL of the leading master"
    inject: tuple[tuple[str, ...], ...]
    undo: tuple[tuple[str, ...], ...] = ()
    where: str = HOST
    unit: str = ""
    # The delay of the automatic rollback, in seconds. 0 means the value of the variable drill_undo_after_s.
    after_s: int = 0
    do: str = "fault"


@dataclass(frozen=True)
class Undo:
    """A step that rolls back a fault of this drill."""

    name: str
    host: str
    what: str = ""  # A description for reports.
    where: str = HOST
    do: str = "undo"


@dataclass(frozen=True)
class Wait:
    """A step that waits until the polled cluster state meets a condition. If `must` is true, a timeout aborts the drill."""

    until: str
    timeout_s: float
    arguments: Mapping[str, Any] = field(default_factory=dict)
    must: bool = False
    do: str = "wait"


@dataclass(frozen=True)
class Pause:
    """A step that waits for a fixed time while the test load runs."""

    seconds: float
    why: str = ""
    do: str = "pause"


@dataclass(frozen=True)
class Look:
    """A step that determines the current leader and standby. Later steps refer to these hosts as @leader and @standby."""

    do: str = "look"


@dataclass(frozen=True)
class Run:
    """A step that runs a command as the Spark user on the host that polls the cluster. Output goes to <drill_dir>/<name>.log."""

    name: str
    argv: tuple[str, ...]
    # If true, the drill continues when the command fails. Whatever the command recorded before it failed is still evaluated.
    may_fail: bool = True
    background: bool = False  # If true, the command runs in a separate unit until the drill ends.
    timeout_s: int = 180
    what: str = ""  # A description for reports.
    do: str = "run"
    # A command that runs as the masters' user, to read files that the Spark user cannot read. Its output is piped to `argv`.
    master_argv: tuple[str, ...] = ()


@dataclass(frozen=True)
class Site:
    """A step that moves the master by running site.yml on the controller with another inventory."""

    inventory: str  # A file name in the directory of the current inventory, such as "moved.yml".
    undo_inventory: str
    what: str
    do: str = "site"


Step = Fault | Undo | Wait | Pause | Look | Run | Site


def step_to_dict(step: Step) -> dict[str, Any]:
    """Return a step as a dict, with tuples converted to lists."""
    return {key: _tuples_to_lists(value) for key, value in asdict(step).items()}


def _tuples_to_lists(value: Any) -> Any:
    if isinstance(value, tuple | list):
        return [_tuples_to_lists(item) for item in value]
    if isinstance(value, Mapping):
        return {key: _tuples_to_lists(item) for key, item in value.items()}
    return value
