"""The latchkeeper daemon, which records on disk which ZooKeeper session and election node (latch) belong to the local master.

The daemon keeps running if ZooKeeper or the master is down. It never deletes the record file. After the master dies, `latchkeeper fence`
reads that file to find the election node that it must delete.
"""

from __future__ import annotations

import time
from datetime import UTC, datetime
from pathlib import Path

from . import pages, proc, record, rules, zk
from .config import Config, parse_connect_string
from .log import log_event

SOON_S = 0.5
IDLE_S = 1.0
CHECK_S = 2.0
#: A poll normally skips looking up the master's ZooKeeper session if nothing appears to have changed. The lookup is still repeated after
#: this many seconds.
FULL_CHECK_S = 60.0
#: If the master's ZooKeeper session is still not found after this many seconds, the problem is logged. This is enough time for the master's
#: JVM to start. The likely cause is then NAT, or a ZooKeeper server that does not allow the `cons` command.
PATIENCE_S = 60.0

#: A TCP connection, identified by its local and remote (address, port).
Ends = tuple[tuple[str, int], tuple[str, int]]


class Keeper:
    """Polls the master process and ZooKeeper, and records on disk which election node (latch) belongs to the master."""

    def __init__(self, config: Config) -> None:
        self.config = config
        self.ports = {port for _, port in parse_connect_string(config.zookeeper)}
        self.boot = proc.boot_id()
        self.pid = 0
        self.start = 0
        self.since = 0.0
        self.ends: set[Ends] = set()
        self.checked = 0.0
        self.held = record.load(config.record)
        self.line: zk.Election | None = None
        self.problem = ""

    def locate_master_process(self) -> bool:
        """Locate the master process, and return whether it is running."""
        stat = proc.read_stat(self.pid) if self.pid else None
        if stat is not None and stat.start == self.start and not stat.has_exited:
            return True
        pid = read_master_pid(self.config.pid_file)
        stat = proc.read_stat(pid) if pid else None
        if stat is None:
            self.pid = 0
            return False
        self.pid, self.start, self.since = pid, stat.start, time.monotonic()
        self.ends, self.checked = set(), 0.0
        return True

    def list_latches(self) -> list[rules.Latch]:
        """List the masters' election nodes (latches), opening a ZooKeeper session if necessary."""
        if self.line is None:
            self.line = zk.Election(self.config.zookeeper, self.config.zookeeper_dir, timeout_s=5.0)
        return self.line.latches()

    def close_zookeeper_session(self) -> None:
        """Close the ZooKeeper session. The next poll opens a new one."""
        if self.line is not None:
            self.line.close()
            self.line = None

    def is_record_for_running_master(self) -> bool:
        """Return whether the stored session record describes the master process that is running now."""
        held = self.held
        return held is not None and (held.pid, held.start, held.boot) == (self.pid, self.start, self.boot)

    def poll_and_record_latch(self) -> float:
        """Poll once, and return the number of seconds until the next poll. Raises zk.Unavailable, OSError."""
        if not self.locate_master_process():
            self.close_zookeeper_session()
            return IDLE_S
        ends = {(socket.local_endpoint, socket.remote_endpoint) for socket in proc.connections_to_ports(self.pid, self.ports)}
        if not ends:  # The master is still starting, or ZooKeeper is unreachable.
            self.since = time.monotonic()
            return CHECK_S if self.is_record_for_running_master() else SOON_S
        now = time.monotonic()
        latches = self.list_latches()
        if (
            self.is_record_for_running_master()
            and ends == self.ends
            and now - self.checked < FULL_CHECK_S
            and self.is_recorded_latch_present(latches)
            and self.held
            and self.held.url
        ):
            return CHECK_S
        sessions = query_session_ids(ends)
        own = rules.find_latch_owned_by_sessions(latches, sessions)
        if own is None:
            if now - self.since > PATIENCE_S:
                self.log_problem_once(
                    f"found no election node for the master (pid {self.pid}, {len(ends)} ZooKeeper connections, {len(sessions)} sessions)"
                )
                return CHECK_S
            return SOON_S
        self.ends, self.checked = ends, now
        held = self.held
        if held is None or not self.is_record_for_running_master() or not held.url or (held.session, held.node) != (own.owner, own.name):
            self.save_latch_record(own)
        self.problem = ""
        return CHECK_S

    def is_recorded_latch_present(self, latches: list[rules.Latch]) -> bool:
        """Return whether the master's recorded election node is still among the nodes in `latches`."""
        held = self.held
        return held is not None and any(
            (latch.name, latch.owner, latch.czxid) == (held.node, held.session, held.czxid) for latch in latches
        )

    def save_latch_record(self, own: rules.Latch) -> None:
        """Save the master's process identity, ZooKeeper session and election node (`own`) to the record file. Raises OSError."""
        try:
            url = pages.read_master(self.config.page, timeout_s=1.0).url
        except pages.PageError:
            url = ""
        self.held = record.Record(
            pid=self.pid,
            start=self.start,
            boot=self.boot,
            session=own.owner,
            node=own.name,
            czxid=own.czxid,
            zookeeper=self.config.zookeeper,
            zookeeper_dir=self.config.zookeeper_dir,
            url=url,
            recorded_at=datetime.now(UTC).isoformat(timespec="milliseconds"),
        )
        record.save(self.config.record, self.held)
        log_event("recorded", pid=self.pid, session=hex(own.owner), node=own.name)

    def log_problem_once(self, problem: str) -> None:
        """Log a problem unless it repeats the previous one."""
        if problem != self.problem:
            self.problem = problem
            log_event("waiting", why=problem)


def query_session_ids(ends: set[Ends]) -> set[int]:
    """Return the ZooKeeper session ids of the master's TCP connections (`ends`). Raises zk.Unavailable.

    Each connection is looked up only in the client list of the server that it goes to. A client's address and port are not unique across
    servers, because each host may reach its own server over loopback (127.0.1.1 in Debian's /etc/hosts). A wrong match would record the
    session of another host's master, and that master's election node would later be deleted.
    """
    listed = zk.list_client_connections(sorted({remote for _, remote in ends}))
    found = (
        rules.session_ids_for_addresses([local for local, remote in ends if remote == server], clients)
        for server, clients in listed.items()
    )
    return set().union(*found)


def read_master_pid(path: str) -> int:
    """Return the PID from the master's PID file, or 0 if the file is missing or invalid."""
    try:
        with Path(path).open("rb") as file:
            text = file.read(32).strip()
    except OSError:
        return 0
    return int(text) if text.isdigit() else 0


def run(config: Config) -> None:
    """Poll until the process is terminated."""
    keeper = Keeper(config)
    while True:
        try:
            delay = keeper.poll_and_record_latch()
        except Exception as error:
            keeper.log_problem_once(f"{type(error).__name__}: {error}")
            keeper.close_zookeeper_session()
            delay = IDLE_S
        time.sleep(delay)
