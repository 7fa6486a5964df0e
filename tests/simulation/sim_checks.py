"""The simulation's invariants. They are checked at every step, at every transaction, and at the end."""

from __future__ import annotations

import json
from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

from sim_nodes import CORES, START_MS, Running, Sim
from sim_timeouts import ServingTime

from sparkd.coordination.batch import Put
from sparkd.core.states import ApplicationState, DriverState
from sparkd.core.values import REPEAT_WRITES_PROPERTY, Epoch, ProcessRef
from sparkd.processes.files import State
from sparkd.rpc import messages as msg
from sparkd.worker.daemon import Worker

QUEUED = {"SUBMITTED", "RELAUNCHING"}
#: Default values of the fields that a record may omit.
UNSAID = {"state": "SUBMITTED", "attempt": 1, "request_id": "", "worker_id": "", "message": ""}


def final(state: str) -> bool:
    return DriverState(state).is_final


@dataclass
class Request:
    """A submission from the client's point of view."""

    name: str
    request_id: str
    supervise: bool
    driver_id: str = ""  # set when the submission is acknowledged
    open: bool = True  # the client is still retrying
    refused: bool = False  # the client stopped after a definite rejection
    kill_acknowledged: bool = False
    has_disconnect_timeout: bool = False  # the client chose the option


@dataclass
class Checks:
    """Reconstructs the store's history from its transactions, and checks the invariants against it."""

    sim: Sim
    requests: dict[str, Request] = field(default_factory=dict)
    drivers: dict[str, dict[str, Any]] = field(default_factory=dict)  # id -> its record
    names: dict[str, set[str]] = field(default_factory=lambda: defaultdict(set))
    states: dict[str, State] = field(default_factory=dict)
    epochs: dict[str, int] = field(default_factory=dict)
    transactions: int = 0
    apps: dict[str, dict[str, Any]] = field(default_factory=dict)  # id -> its record
    executors: dict[str, dict[str, Any]] = field(default_factory=dict)  # app.id -> its record, including deleted executors
    gone: set[str] = field(default_factory=set)  # executors whose record was removed
    given_up: set[str] = field(default_factory=set)  # the drivers for which an operator has accepted the risk of an overlap
    repeating: set[str] = field(default_factory=set)  # the drivers that were stored with --repeat-writes
    first_writes: dict[str, ProcessRef] = field(default_factory=dict)  # by driver id: the first attempt that began a write

    def __post_init__(self) -> None:
        self.serving_time = ServingTime(self.sim)

    def watch(self) -> None:
        """Install the callbacks that check the invariants."""
        self.sim.runtime.after_step = self.step
        self.sim.ensemble.applied = self.applied
        self.sim.began = self.began
        self.sim.ordered_to_end = self.ordered_to_end
        self.sim.disconnected = self.disconnected
        self.sim.began_write = self.began_write
        real, checks = Worker._execute_leader_command, self

        async def command(worker: Worker, link: Any, message: Any) -> None:
            checks.command(worker, message)
            await real(worker, link, message)

        self.patched_command = command

    # --- every step

    def step(self) -> None:
        sim = self.sim
        self.serving_time.step()
        if sum(node.master is not None and node.master._term is not None for node in sim.masters) > 1:
            alive = sim.alive()
            if len(alive) > 1:
                sim.runtime.fail(f"two masters are ALIVE: {', '.join(node.name for node in alive)}")
        for host in sim.hosts:
            state = host.worker._state if host.worker is not None else None
            if state is None or state is self.states.get(host.name) or not state.worker_id:
                continue
            self.states[host.name] = state
            if state.epoch is not None:
                if state.epoch.number < self.epochs.get(host.name, 0):
                    sim.runtime.fail(f"{host.name} went back from epoch {self.epochs[host.name]} to {state.epoch.number}")
                self.epochs[host.name] = state.epoch.number

    # --- commands to workers

    def command(self, worker: Worker, message: Any) -> None:
        """Check that a command is backed by a stored record before a worker executes it."""
        fail = self.sim.runtime.fail
        if isinstance(message, msg.LaunchDriver):
            record = self.drivers.get(message.ref.owner)
            stored = record is not None and (record["attempt"] > message.ref.number or record["state"] not in QUEUED)
            if not stored:
                fail(f"launched before it was stored: {message.ref}, {record}")
        elif isinstance(message, msg.Ack) and message.stored_writes is not None:
            record = self.drivers[message.stored_writes.ref.owner]
            if not record.get("writes", {}).get("targets"):
                fail(f"a write was confirmed before it was stored: {record}")
        elif isinstance(message, msg.Ack | msg.Accepted):
            upto = message.seq if isinstance(message, msg.Ack) else message.acknowledged
            for entry in worker._journal.unacknowledged_reports():
                record = self.drivers.get(entry.ref.owner)
                if entry.seq > upto or record is None or not final(entry.state.replace("RELAUNCHING", "FAILED")):
                    continue
                there = record["attempt"] == entry.ref.number and record.get("worker_id") == worker.worker_id()
                if there and record["state"] in ("RUNNING", "UNKNOWN"):
                    fail(f"acknowledged before it was stored: {entry}, {record}")

    # --- every transaction

    def applied(self, puts: Sequence[Put], epoch: Epoch) -> None:
        self.transactions += 1
        changed: list[tuple[dict[str, Any] | None, dict[str, Any]]] = []
        before = dict(self.drivers)
        touched: set[str] = set()
        for put in puts:
            if put.key[0] == "executor":
                touched.add(self._executor(put))
            elif put.key[0] == "application" and put.raw is not None:
                self._application(json.loads(put.raw.split(b"\n")[1]))
            if put.key[0] != "driver" or put.raw is None:
                continue
            record = {**UNSAID, **json.loads(put.raw.split(b"\n")[1])}
            changed.append((self.drivers.get(put.key[1]), record))
            self.drivers[put.key[1]] = record
        for old, new in changed:
            self._driver(old, new)
        self._order(before, changed)
        for app_id in touched:
            self._granted(app_id)

    # --- applications

    def _executor(self, put: Put) -> str:
        key, fail = put.key[1], self.sim.runtime.fail
        if put.raw is None:
            self.gone.add(key)
            return key.rpartition(".")[0]
        record = {"state": "LAUNCHING", **json.loads(put.raw.split(b"\n")[1])}
        before = self.executors.get(key)
        if before is None:
            self.sim.runtime.note(f"stored executor {key} on {record['worker_id']}")
        elif before["worker_id"] != record["worker_id"]:
            fail(f"an executor on two workers: {before} -> {record}")
        if key in self.gone:
            fail(f"a terminated executor reappeared: {record}")
        if record["app_id"] not in self.apps:
            fail(f"an executor without an application: {record}")
        self.executors[key] = record
        return str(record["app_id"])

    def _granted(self, app_id: str) -> None:
        most = self.apps[app_id]["description"].get("max_cores") if app_id in self.apps else None
        counted = [one for key, one in self.executors.items() if key not in self.gone and one["state"] != "DECOMMISSIONED"]
        has = sum(one["cores"] for one in counted if one["app_id"] == app_id)
        if most is not None and has > most:
            self.sim.runtime.fail(f"{app_id} has {has} cores but its limit is {most}")

    def _application(self, new: dict[str, Any]) -> None:
        runtime, app_id, name = self.sim.runtime, new["id"], new["description"]["name"]
        old = self.apps.get(app_id)
        self.apps[app_id] = new
        if old is None or old["state"] != new["state"]:
            runtime.note(f"stored {app_id} {name} {old['state'] if old else ''} -> {new['state']} {new.get('message', '')}")
        if sum(one["description"]["name"] == name for one in self.apps.values()) > 1:
            runtime.fail(f"{name} was registered twice")
        if old is not None and ApplicationState(old["state"]).is_final and (old["state"], old["number"]) != (new["state"], new["number"]):
            runtime.fail(f"changed after reaching a terminal state: {old} -> {new}")
        app = next(app for app in self.sim.apps if app.name == name)
        if new["state"] == "FINISHED" and not app.over:
            runtime.fail(f"{name} is FINISHED, but its driver has neither unregistered nor died: {new['message']}")
        if new["state"] in ("FAILED", "KILLED"):
            runtime.fail(f"{name} is {new['state']}: {new['message']}")

    def began(self, running: Running) -> None:
        """Check that the host has capacity for a process that is starting."""
        has = sum(self._cores(one.ref) for one in running.host.runs.values() if one.state == "runs")
        if has > CORES:
            self.sim.runtime.fail(f"{running.host.name} has {CORES} cores, and {has} are in use with {running.ref}")
        if running.ref.kind == "driver":
            self._overlaps(running)

    def _overlaps(self, new: Running) -> None:
        """Check that a starting driver overlaps neither with another of its retries, nor with another holder of its exclusive name."""
        description = self.drivers[new.ref.owner]["description"]
        self.sim.counts["retried"] += "retries" in description and new.ref.number > 1
        for other in (one for host in self.sim.hosts for one in host.runs.values() if one.state == "runs" and one.ref.kind == "driver"):
            earlier = min(new.ref.owner, other.ref.owner, key=lambda owner: self.drivers[owner]["number"])
            if other is new or earlier in self.given_up:
                continue
            if other.ref.owner == new.ref.owner:
                if "retries" in description or "disconnect_timeout_s" in description:
                    self.sim.runtime.fail(f"two live attempts: {other.ref} and {new.ref}")
                continue
            same_name = description.get("exclusive", "") == self.drivers[other.ref.owner]["description"].get("exclusive")
            if same_name and not self._overlap_was_accepted(self.drivers[earlier]):
                self.sim.runtime.fail(f"two holders of one exclusive name: {other.ref} and {new.ref}")

    def _overlap_was_accepted(self, record: dict[str, Any]) -> bool:
        """Return whether a stream that accepts overlaps was replaced by another such stream."""
        name = record["description"]["exclusive"]
        later = [one for one in self.drivers.values() if one["number"] > record["number"] and one["description"].get("exclusive") == name]
        return accepts_overlap(record) and any(map(accepts_overlap, later))

    def disconnected(self, running: Running) -> None:
        """Check that a disconnect timeout that the user did not choose expires only after the job's timeout."""
        self.sim.counts["disconnected"] += 1
        record = self.drivers[running.ref.owner]
        description = record["description"]
        if not self.requests[description["name"]].has_disconnect_timeout:
            age_s = self.sim.runtime.time - (record["submitted_ms"] - START_MS) / 1000
            if age_s < description["timeout_s"]:
                self.sim.runtime.fail(f"{running.ref} was stopped before its timeout")

    def began_write(self, running: Running) -> None:
        """Check that only one attempt of a job begins an unrepeatable write, unless the job handles its own restart."""
        driver_id = running.ref.owner
        self.sim.runtime.note(f"{running.ref} begins a write")
        if self.first_writes.setdefault(driver_id, running.ref) == running.ref:
            return
        self.sim.counts["repeated write"] += 1
        if driver_id not in self.repeating and not self.drivers[driver_id]["description"].get("supervise"):
            self.sim.runtime.fail(f"two attempts began a write: {self.first_writes[driver_id]} and {running.ref}")

    def _check_blocked_repetition(self, record: dict[str, Any]) -> None:
        """Check that the rule against repeated writes ends only a job that has recorded a write, even after the loss of its host."""
        is_blocked = "the job is not repeated" in record["message"]
        self.sim.counts["not repeated"] += is_blocked
        if is_blocked and record["id"] not in self.sim.recorded_writes:
            self.sim.runtime.fail(f"{record['id']} was not repeated, but has recorded no write: {record}")

    def _cores(self, ref: ProcessRef) -> int:
        if ref.kind == "executor":
            # An executor that is assigned and released in one transaction is never stored, but is still launched and killed.
            return int(self.executors.get(f"{ref.owner}.{ref.number}", {"cores": 1})["cores"])
        return int(self.drivers[ref.owner]["description"].get("cores", 1))

    def ordered_to_end(self, running: Running) -> None:
        """Check that there is a valid reason to kill an executor. A failover is not a valid reason."""
        ref = running.ref
        if ref.kind != "executor":
            return
        self.sim.counts["executors_ended"] += 1
        app = next(app for app in self.sim.apps if app.name == self.apps[ref.owner]["description"]["name"])
        ended = next((one for one in self.apps[ref.owner].get("ended_executors", ()) if one["id"] == ref.number), None)
        lost = ended is not None and ended["state"] == "LOST"
        if not app.over and ref.number not in app.given_back and not lost and not running.host.was_emptied:
            self.sim.runtime.fail(f"{ref} was killed without a valid reason: {ended}")

    def _driver(self, old: dict[str, Any] | None, new: dict[str, Any]) -> None:
        runtime, name = self.sim.runtime, new["description"]["name"]
        self.names[name].add(new["id"])
        if REPEAT_WRITES_PROPERTY in new["description"].get("properties", {}):
            self.repeating.add(new["id"])
        if len(self.names[name]) > 1:
            runtime.fail(f"{name} was submitted twice: {sorted(self.names[name])}")
        if old is None:
            runtime.note(f"stored {new['id']} {name} {new['state']}")
            if any(new["number"] == other["number"] for other in self.drivers.values() if other is not new):
                runtime.fail(f"a driver number was reused: {new}")
            return
        if old["state"] != new["state"]:
            runtime.note(f"stored {new['id']} {old['state']} -> {new['state']} attempt {new['attempt']} {new.get('worker_id', '')}")
        if final(old["state"]) and {**old, "message": "", "past": ()} != {**new, "message": "", "past": ()}:
            runtime.fail(f"changed after reaching a terminal state: {old} -> {new}")
        if new["attempt"] < old["attempt"] and new["state"] != "FINISHED":
            runtime.fail(f"the attempt number decreased: {old} -> {new}")
        if (old["number"], old["submitted_ms"], old["request_id"]) != (new["number"], new["submitted_ms"], new["request_id"]):
            runtime.fail(f"the submission changed: {old} -> {new}")

    def _order(self, before: dict[str, dict[str, Any]], changed: Sequence[tuple[dict[str, Any] | None, dict[str, Any]]]) -> None:
        """Check FIFO order among submissions of the same shape and user."""
        for old, new in changed:
            if new["state"] != "RUNNING" or (old is not None and old["state"] not in QUEUED) or keeps_capacity(new):
                continue
            for other_id, was in before.items():
                other = self.drivers[other_id]
                waits = was["state"] in QUEUED and other["state"] in QUEUED and was["attempt"] == other["attempt"]
                if (
                    waits
                    and not backs_off(other)
                    and not keeps_capacity(other)
                    and other["number"] < new["number"]
                    and shape(other) == shape(new)
                    and other["description"].get("submitted_by") == new["description"].get("submitted_by")
                ):
                    self.sim.runtime.fail(f"{new['id']} was scheduled before {other_id}")

    # --- the end

    def settled(self) -> bool:
        """Check whether all requests have been answered and all work has finished."""
        if any(app.process is None or not app.process.dead for app in self.sim.apps):
            return False
        if not all(ApplicationState(record["state"]).is_final for record in self.apps.values()):
            return False
        if any(map(self._awaits_confirmation, self.drivers.values())):
            return False
        return all(final(record["state"]) for record in self.drivers.values()) and not any(
            request.open for request in self.requests.values()
        )

    def _awaits_confirmation(self, record: dict[str, Any]) -> bool:
        """Return whether a driver has an unconfirmed attempt. Only a plain stream may keep one, on a host that never returns."""
        exempt = {host.name for host in self.sim.hosts if host.gone and accepts_overlap(record)}
        return any(one.get("end") == "unconfirmed" and one.get("host") not in exempt for one in record.get("past", ()))

    def end(self) -> None:
        fail = self.sim.runtime.fail
        for request in self.requests.values():
            ids = self.names.get(request.name, set())
            if request.refused and ids:
                fail(f"{request.name} was definitely rejected, but is stored as {ids}")
            if request.driver_id and ids != {request.driver_id}:
                fail(f"{request.name} was acknowledged as {request.driver_id}, and is stored as {ids}")
            if request.driver_id and not final(self.drivers[request.driver_id]["state"]):
                fail(f"{request.name} was acknowledged but never finishes: {self.drivers[request.driver_id]}")
            if request.open:
                fail(f"{request.name} was never answered")
        acknowledged = [request.driver_id for request in self.requests.values() if request.driver_id]
        if len(set(acknowledged)) != len(acknowledged):
            fail(f"a driver id was reused: {sorted(acknowledged)}")
        self._runs()

    def _runs(self) -> None:
        fail = self.sim.runtime.fail
        places: dict[ProcessRef, set[str]] = defaultdict(set)
        total: Counter[str] = Counter()
        for (ref, run), hosts in self.sim.starts.items():
            places[ref] |= set(hosts)
            total[ref.owner] += len(hosts)
            if len(hosts) > 1:
                fail(f"{ref} run {run} was started {len(hosts)} times, on {hosts}")
        for ref, hosts_of in places.items():
            if len(hosts_of) > 1:
                fail(f"{ref} ran on {sorted(hosts_of)}")
        for running in (running for host in self.sim.hosts for running in host.runs.values() if running.state == "runs"):
            fail(f"{running.ref} still runs on {running.host.name}, but its driver has completed")
        ended_well = {running.ref for host in self.sim.hosts for running in host.runs.values() if running.exit.code == 0}
        for driver_id, record in self.drivers.items():
            supervised = record["description"].get("supervise", False)
            retries = record["description"].get("retries")
            may_repeat = self.requests[record["description"]["name"]].has_disconnect_timeout
            if not supervised and not retries and not may_repeat and total[driver_id] > 1:
                fail(f"{driver_id} is not supervised and was started {total[driver_id]} times")
            runs = [one for host in self.sim.hosts for one in host.runs.values() if one.ref.owner == driver_id]
            if retries is not None and sum(bool(one.exit.code) and not one.exit.killed for one in runs) > retries + 1:
                fail(f"{driver_id} failed more often than its {retries} retries allow")
            self.sim.counts["job timed out"] += "timed_out" in record
            self.sim.counts["replaced"] += "replacement" in record.get("killed_by", "")
            self.sim.counts["given up"] += any(one.get("end") == "given up" for one in record.get("past", ()))
            self._check_blocked_repetition(record)
            if self._awaits_confirmation(record):
                fail(f"{driver_id} is stuck with an unconfirmed attempt: {record}")
            if record["state"] == "FINISHED" and not any(ref.owner == driver_id for ref in ended_well):
                fail(f"{driver_id} is FINISHED but never exited successfully")
        for ref in places:
            if ref.owner not in self.drivers and f"{ref.owner}.{ref.number}" not in self.executors.keys() | self.gone:
                fail(f"{ref} ran and is not in the store")


def accepts_overlap(record: dict[str, Any]) -> bool:
    description = record["description"]
    return description.get("supervise", False) and "disconnect_timeout_s" not in description


def backs_off(record: dict[str, Any]) -> bool:
    """Return whether the driver's last two attempts could not be started. Such a driver waits on purpose, and others overtake it."""
    causes = [cause for _, _, after, cause in record.get("story", ()) if after == "RELAUNCHING"]
    return len(causes) >= 2 and all("could not start it" in cause for cause in causes[-2:])


def keeps_capacity(record: dict[str, Any]) -> bool:
    """Return whether the driver waits for a predecessor or a back-off, and then starts in its reserved capacity."""
    description = record["description"]
    is_serial = not {"retries", "exclusive", "disconnect_timeout_s"}.isdisjoint(description)
    return "backoff_s" in record or description.get("replace") or ("past" in record and is_serial)


def shape(record: dict[str, Any]) -> tuple[int, int]:
    return record["description"].get("cores", 1), record["description"].get("memory_mb", 1024)
