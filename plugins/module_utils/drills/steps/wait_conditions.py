"""Evaluate the conditions that a drill waits for. Times are in seconds on the monotonic clock of the polling host. No I/O.

Each condition is a function that returns an empty string if the condition is met, and otherwise a message that says what is missing.
Conditions use only the polls (samples) that began after the wait started. Older polls may show the state before the fault.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

ALIVE, STANDBY, DOWN = "ALIVE", "STANDBY", "down"
#: The process that polls the masters counts as stalled after this many seconds without a sample. It normally records at least one sample
#: per second, even for a master that does not respond.
SILENT_S = 5.0
#: One ALIVE master is accepted as the only leader once all masters have been polled. A hung master may delay its poll, so the wait for the
#: remaining polls ends after this many seconds.
ALL_ANSWER_S = 2.5
#: The modes in which a ZooKeeper server serves requests.
SERVING = ("leader", "follower", "observer", "standalone")
#: The expected final leader, relative to the original leader.
OTHER, SAME, ANYBODY, NOBODY = "other", "same", "anybody", "nobody"


@dataclass(frozen=True)
class Answer:
    """The latest sample of a master. `status` is None if the master did not respond."""

    status: str | None
    end: float
    alive_workers: int = 0
    apps: frozenset[str] = frozenset()


@dataclass
class Seen:
    """The latest poll of each master and ZooKeeper server, counting only polls that started at or after the time `begin`.

    `known` has the names of all masters, including those that have not been polled since `begin`. `known_servers` has the names of all
    ZooKeeper servers.
    """

    begin: float
    masters: dict[str, Answer] = field(default_factory=dict)
    servers: dict[str, str | None] = field(default_factory=dict)
    known: set[str] = field(default_factory=set)
    last_alive_s: float = 0.0
    known_servers: set[str] = field(default_factory=set)

    def record_latest_polls(self, lines: Iterable[str]) -> None:
        """Update the latest states from the lines that the polling process recorded. Lines that are not poll results are ignored."""
        for entry in parse_json_objects(lines):
            name, kind, began, end = (entry.get(key) for key in ("name", "kind", "begin", "end"))
            if not (isinstance(name, str) and isinstance(began, int | float) and isinstance(end, int | float)):
                continue
            if kind == "master":
                self.known.add(name)
            elif kind == "server":
                self.known_servers.add(name)
            if began < self.begin:
                continue
            if kind == "server":
                mode = entry.get("mode")
                self.servers[name] = mode if mode in SERVING else None
            elif kind == "master":
                status, workers, apps = entry.get("status"), entry.get("alive_workers"), entry.get("apps")
                self.masters[name] = Answer(
                    status if isinstance(status, str) else None,
                    float(end),
                    workers if isinstance(workers, int) else 0,
                    frozenset(str(app) for app in apps) if isinstance(apps, list) else frozenset(),
                )
                if status == ALIVE:
                    self.last_alive_s = max(self.last_alive_s, float(end))

    def alive_masters(self, but: Iterable[str] = ()) -> list[str]:
        """Return the masters whose latest state is ALIVE, excluding those in `but`."""
        return [name for name in sorted(set(self.masters) - set(but)) if self.masters[name].status == ALIVE]

    @property
    def sole_leader(self) -> str:
        """The leader's name, or an empty string unless there is exactly one leader."""
        alive = self.alive_masters()
        return alive[0] if len(alive) == 1 else ""

    @property
    def standby_masters(self) -> list[str]:
        """The masters whose latest state is STANDBY."""
        return [name for name in sorted(self.masters) if self.masters[name].status == STANDBY]

    def describe_master_states(self) -> str:
        """Describe the latest state of every master, for an error message."""
        states = {
            name: self.masters[name].status or "no response" if name in self.masters else "not polled yet" for name in sorted(self.known)
        }
        return ", ".join(f"{name} {state}" for name, state in states.items()) or "no samples of any master"

    def seconds_since_last_sample(self, now: float) -> float:
        """Return the seconds since the latest master sample."""
        return now - max((answer.end for answer in self.masters.values()), default=self.begin)


def parse_json_objects(lines: Iterable[str]) -> list[dict[str, Any]]:
    """Return the lines that are JSON objects."""
    found = []
    for line in lines:
        try:
            entry = json.loads(line)
        except ValueError:
            continue
        if isinstance(entry, dict):
            found.append(entry)
    return found


def check_single_leader(seen: Seen, now: float, host: str = "", not_host: str = "") -> str:
    """Check that exactly one master leads. If given, the leader must be `host` and must not be `not_host`."""
    alive = seen.alive_masters()
    if len(alive) != 1:
        return f"{' and '.join(alive)} lead" if alive else f"there is no leader: {seen.describe_master_states()}"
    if host and alive[0] != host:
        return f"{alive[0]} leads, not {host}"
    if alive[0] == not_host:
        return f"{not_host} leads"
    late = seen.known - set(seen.masters)
    return f"not polled yet: {', '.join(sorted(late))}" if late and now < seen.begin + ALL_ANSWER_S else ""


def check_cluster_recovered(
    seen: Seen, masters: Sequence[str], victim: str, workers: int, ends: str = OTHER, down: Sequence[str] = ()
) -> str:
    """Check that the expected master leads with all workers, and that all other masters except those in `down` are STANDBY."""
    up = [name for name in masters if name not in down]
    alive = [name for name in up if name in seen.alive_masters()]
    if ends == NOBODY:
        late = [name for name in up if name not in seen.masters]
        return f"{' and '.join(alive)} leads" if alive else f"not polled yet: {', '.join(late)}" if late else ""
    if len(alive) != 1:
        return f"not exactly one leader: {seen.describe_master_states()}"
    leader = alive[0]
    if (ends == OTHER and leader == victim) or (ends == SAME and leader != victim):
        return f"{leader} leads" + (f", not {victim}" if ends == SAME else "")
    if seen.masters[leader].alive_workers < workers:
        return f"{seen.masters[leader].alive_workers} of {workers} workers at {leader}"
    other = [name for name in up if name != leader and (name not in seen.masters or seen.masters[name].status != STANDBY)]
    return f"not STANDBY: {', '.join(other)}" if other else ""


def check_master_status(seen: Seen, host: str, wanted: str) -> str:
    """Check that a master reports the wanted status. The status "down" means no response."""
    if host not in seen.masters:
        return f"{host} was not polled yet"
    state = seen.masters[host].status
    return "" if state == (None if wanted == DOWN else wanted) else f"{host} reports {state or 'nothing'}"


def check_worker_count(seen: Seen, count: int) -> str:
    """Check that the leader lists exactly `count` ALIVE workers."""
    if not seen.sole_leader:
        return f"not exactly one leader: {seen.describe_master_states()}"
    listed = seen.masters[seen.sole_leader].alive_workers
    return "" if listed == count else f"{seen.sole_leader} lists {listed} workers, not {count}"


def check_zookeeper_serving(seen: Seen, count: int) -> str:
    """Check that exactly `count` ZooKeeper servers are serving and, unless `count` is 0, that exactly one of them leads."""
    if not seen.servers:
        return "no samples of any ZooKeeper server"
    late = (seen.known - set(seen.masters)) | (seen.known_servers - set(seen.servers))
    # This condition concerns only ZooKeeper, but the result of the wait also names the Spark leader. That needs a poll of every master.
    if late:
        return f"not polled yet: {', '.join(sorted(late))}"
    modes = [mode for mode in seen.servers.values() if mode]
    said = ", ".join(f"{name} {mode or 'not serving'}" for name, mode in sorted(seen.servers.items()))
    if len(modes) != count:
        return f"{len(modes)} servers are serving, not {count}: {said}"
    return f"not exactly one ZooKeeper leader: {said}" if modes and sum(mode in ("leader", "standalone") for mode in modes) != 1 else ""


def check_no_leader(seen: Seen, seconds: float) -> str:
    """Check that every master was polled, and that none has reported ALIVE for `seconds`."""
    late = seen.known - set(seen.masters)
    if late or not seen.masters:
        return f"not polled yet: {', '.join(sorted(late)) or 'any master'}"
    if seen.alive_masters():
        return f"{' and '.join(seen.alive_masters())} leads"
    lasted = min(answer.end for answer in seen.masters.values()) - max(seen.begin, seen.last_alive_s)
    return "" if lasted >= seconds else f"no leader for {max(0.0, lasted):.1f} of {seconds:g} s"


def check_no_other_applications(seen: Seen, apps: Sequence[str]) -> str:
    """Check that the leader lists no applications other than `apps`."""
    if not seen.sole_leader:
        return "there is no leader"
    left = seen.masters[seen.sole_leader].apps - set(apps)
    return f"still listed: {', '.join(sorted(left))}" if left else ""


def count_successful_jobs(lines: Iterable[str], begin: float) -> int:
    """Return the number of successful jobs that began at or after `begin`."""
    return sum(
        1
        for entry in parse_json_objects(lines)
        if entry.get("kind") == "job" and entry.get("ok") is True and _number_or_minus_infinity(entry.get("begin")) >= begin
    )


def check_executors_moved(lines: Iterable[str], places: Sequence[str], begin: float) -> str:
    """Check that all executors that the test application lost on the hosts in `places` have been replaced on other hosts.

    The latest job must have started after `begin`. It must have had as many executors as any earlier job, and none on those hosts.
    """
    jobs = [entry for entry in parse_json_objects(lines) if entry.get("kind") == "job" and isinstance(entry.get("executors"), dict)]
    most = max((len(job["executors"]) for job in jobs), default=0)
    if not jobs or _number_or_minus_infinity(jobs[-1].get("begin")) < begin:
        return "the test application has run no new job"
    hosts = [str(place).rpartition(":")[0].strip("[]") for place in jobs[-1]["executors"].values()]
    elsewhere = sum(host not in places for host in hosts)
    return (
        ""
        if elsewhere == len(hosts) >= most
        else f"{elsewhere} of {most} executors have moved, {len(hosts) - elsewhere} are still on the host"
    )


def count_acknowledged_submissions(lines: Iterable[str], begin: float) -> int:
    """Return the number of submissions that were acknowledged at or after `begin`."""
    return sum(
        1
        for entry in parse_json_objects(lines)
        if entry.get("kind") == "submission" and entry.get("driver") and _number_or_minus_infinity(entry.get("end")) >= begin
    )


def _number_or_minus_infinity(value: Any) -> float:
    return float(value) if isinstance(value, int | float) else float("-inf")


def describe_unmet_condition(seen: Seen, now: float, want: Mapping[str, Any]) -> str:
    """Evaluate the condition described by `want`, the arguments of the drill_wait module. Return what is still missing, or ""."""
    silent = seen.seconds_since_last_sample(now)
    if silent > SILENT_S:
        return f"the observer has written nothing for {silent:.0f} s"
    until = want["until"]
    if until == "leads":
        return check_single_leader(seen, now, want["host"], want["not_host"])
    if until == "status":
        return check_master_status(seen, want["host"], want["status"])
    if until == "workers":
        return check_worker_count(seen, want["count"])
    if until == "servers":
        return check_zookeeper_serving(seen, want["serving"])
    if until == "nobody":
        return check_no_leader(seen, want["s"])
    if until == "idle":
        return check_no_other_applications(seen, want["apps"])
    return check_cluster_recovered(seen, want["masters"], want["victim"], want["workers"], want["ends"], want["down"])
