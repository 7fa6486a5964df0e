"""Data for the header of a master's pages and its election details: the masters, the leader and the state store. No I/O."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from ...coordination.api import MasterAddress
from ...core.entities import Worker
from ...core.states import MasterStatus
from ...settings import RecoverySettings
from ...util.master_names import join_master_urls
from ..interfaces import MasterInterface
from . import formatting as ui_format


@dataclass(frozen=True, slots=True)
class MasterLink:
    """A master in the election. `role` is leader, standby, or unknown if there is no leader. `me` marks the master serving the page."""

    name: str
    url: str
    web_ui: str
    role: str
    me: bool


@dataclass(frozen=True, slots=True)
class Masthead:
    """The page header: the status of the master that serves the page, and links to all masters."""

    name: str
    url: str
    rest: str
    status: str
    since_ms: int
    cluster_id: str
    epoch: int | None
    masters: tuple[MasterLink, ...]
    leader: MasterLink | None

    @property
    def all_masters_url(self) -> str:
        """The spark:// URL of the masters in the election."""
        return join_master_urls(link.url for link in self.masters)


def select_master_url(masters: Iterable[MasterAddress], workers: Iterable[Worker]) -> str:
    """Return the URL for clients. The election lacks the masters that are down, so a longer URL of most workers takes precedence."""
    running = join_master_urls(master.url for master in masters)
    configured = Counter(worker.info.master_url for worker in workers if worker.connected and worker.info.master_url)
    most_common = max(configured, key=configured.__getitem__, default="")
    return most_common if most_common.count(",") > running.count(",") else running


def build_page_header(daemon: MasterInterface) -> Masthead:
    """Return the header of a master's page. The status is read only once, so that the header is consistent."""
    status = daemon.status()
    me = daemon.address()
    leading = me if status is MasterStatus.ALIVE else daemon.leader()
    if status is MasterStatus.STANDBY and leading is not None and leading.url == me.url:
        leading = None  # This master has paused as leader but is still first in the election. Show that there is no leader.
    epoch = daemon.epoch()
    known = {address.url: address for address in (*daemon.masters(), me)}
    if leading is not None:
        known[leading.url] = leading

    def build_master_link(address: MasterAddress) -> MasterLink:
        role = "leader" if leading is not None and address.url == leading.url else "standby" if leading is not None else "unknown"
        return MasterLink(f"{address.host}:{address.port}", address.url, ui_format.safe_url(address.web_ui), role, address.url == me.url)

    links = tuple(sorted((build_master_link(address) for address in known.values()), key=lambda each: (each.role != "leader", each.name)))
    return Masthead(
        name=f"{me.host}:{me.port}",
        url=me.url,
        rest=me.rest,
        status=str(status),
        since_ms=daemon.status_since_ms(),
        cluster_id=epoch.cluster_id if epoch else "",
        epoch=epoch.number if epoch else None,
        masters=links,
        leader=next((each for each in links if each.role == "leader"), None),
    )


@dataclass(frozen=True, slots=True)
class Fact:
    """A labelled value in the election details. `code` selects a monospace font."""

    name: str
    value: str
    code: bool = False


#: Display order and labels for the fields of Engine.describe(). Other fields follow under their own names.
_FACTS: Mapping[str, str] = {
    "trouble": "Error",
    "engine": "Recovery mode",
    "votes": "ZooKeeper servers",
    "where": "Recovery directory",
    "connected": "Connected",
    "server": "Current server",
    "session": "Session",
    "session_timeout_s": "Session timeout",
    "latch": "Latch",
    "lease_left_s": "Lease remaining",
    "suspended": "Suspended",
    "cluster_id": "Cluster id",
    "epoch": "Epoch",
    "elections": "Elections won",
    "commits": "Writes",
    "last_commit_ms": "Last write latency",
}


def format_election_details(described: Mapping[str, object], recovery: RecoverySettings) -> tuple[Fact, ...]:
    """Return the election and state store details as labelled values of limited length."""
    known = {name: value for name, value in described.items() if name != "masters"}  # The page header already lists the masters.
    if recovery.mode == "ZOOKEEPER":
        known["votes"] = recovery.zookeeper_url
    elif recovery.mode == "FILESYSTEM" and recovery.directory is not None:
        known["where"] = str(recovery.directory)
    names = [name for name in _FACTS if name in known] + sorted(name for name in known if name not in _FACTS)
    return tuple(_format_election_detail(name, known[name]) for name in names)


def _format_election_detail(name: str, value: object) -> Fact:
    label = _FACTS.get(name, name.replace("_", " "))
    if value is None or value == "" or (name == "epoch" and value == 0):
        return Fact(label, "none")
    if isinstance(value, bool):
        return Fact(label, "yes" if value else "no")
    if name.endswith(("_s", "_ms")) and isinstance(value, int | float):
        unit = name.rpartition("_")[2]
        return Fact(
            label.removesuffix(f" {unit}"), f"{max(value, 0.0):.1f} {unit}" if value else "none yet" if name in _FACTS else f"0 {unit}"
        )
    if name == "server" and isinstance(value, tuple):
        value = ":".join(map(str, value))
    if isinstance(value, list | tuple | set | frozenset):
        value = ", ".join(str(each) for each in value)
    plain = isinstance(value, int | float) or name == "engine"
    return Fact(label, ui_format.truncate_with_ellipsis(str(value), 300), code=not plain)
