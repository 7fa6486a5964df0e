"""Submit and track a drill's queued drivers, supervised drivers and submissions during an outage.

Each command appends JSON lines to --out, timed by this host's monotonic clock: `submission` for each outcome, `state` for each new driver
state, and `ended` for the final states. Submission keys have the form KEY-PART-NUMBER, where PART is blocker, queued, supervised or outage.
On the workers, run.sh records each start and end. The exit code is 0 on success and 1 on failure. Needs Python 3.11 and only the standard
library.
"""

from __future__ import annotations

import argparse
import itertools
import sys
import threading
import time
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from drill_drivers import (
    Client,
    DriverRequest,
    Sparkd,
    add_cluster_options,
    fill_default_options,
    make_status_client,
    make_submission_client,
    parse_size_mib,
    require_options,
)
from drill_pages import FINAL, NOT_LISTED, RELAUNCHING, Log, Page, Watch, monotonic_now, read_json_lines

#: How long a blocker runs, in seconds. A blocker is a driver that occupies a worker's cores, so that other drivers stay queued. It must
#: outlast the drill, but must also end by itself if the Ansible controller dies. The value equals the default of drill_undo_after_s.
BLOCK_S = 300.0
#: The maximum number of blocker drivers, which occupy all cores so that other drivers stay queued. Each worker needs one.
BLOCKERS_MAX = 64
PAUSE_S = 0.5
#: The seconds to wait before repeating a kill request.
AGAIN_S = 15.0
#: Settings for submitting drivers while there is no leader. INTERVAL_S is the seconds between submissions, PATIENCE_S is how long each
#: submission waits for a leader, and UNDER_WAY_MAX is the maximum number of pending submissions.
INTERVAL_S = {"sparkd": 1.0, "apache": 5.0}
PATIENCE_S = {"sparkd": 60.0, "apache": 0.0}
UNDER_WAY_MAX = 30


class Failure(Exception):  # noqa: N818 - The name matches the "failure" record.
    """A command failed. The message describes the observed state."""


class Work:
    """The implementation of the commands."""

    def __init__(self, options: argparse.Namespace, log: Log, client: Client | None) -> None:
        self._options, self._log = options, log
        self._pages = make_status_client(options)
        self._client = client
        self._new_ids = options.daemons == "apache"

    # --- helpers ---------------------------------------------------------------------------------------------------

    def submit_and_record(self, part: str, number: int, order: DriverRequest, patience_s: float) -> str | None:
        """Submit a driver, record the outcome, and return the driver ID."""
        assert self._client is not None  # noqa: S101 for mypy
        begin = monotonic_now()
        outcome = self._client.submit(order, patience_s)
        entry = {
            "kind": "submission",
            "part": part,
            "number": number,
            "key": order.key,
            "begin": begin,
            "end": monotonic_now(),
            "wall": time.time(),
        }
        self._log.write_record({**entry, "cores": order.cores, **outcome.to_record_fields()})
        return outcome.driver

    def read_acknowledged_submissions(self, *parts: str) -> dict[str, tuple[str, str]]:
        """Return the submissions acknowledged so far, as a mapping from driver ID to (submission key, category).

        If `parts` names categories, such as "queued", return only the submissions in those categories.
        """
        found = {}
        for entry in read_json_lines(self._options.out):
            mine = entry.get("kind") == "submission" and str(entry.get("key")).startswith(f"{self._options.key}-")
            if mine and entry.get("driver") and (not parts or entry.get("part") in parts):
                found[str(entry["driver"])] = (str(entry["key"]), str(entry.get("part")))
        return found

    def wait_for_leader_status(self) -> Page:
        """Return the leader's JSON response. Raise Failure if no leader appears in time."""
        end = time.monotonic() + self._options.timeout_s
        while (found := self._pages.find_leader()) is None:
            if time.monotonic() > end:
                raise Failure("there is no leader")
            time.sleep(PAUSE_S)
        return found[1]

    def record_driver_state(self, known: Mapping[str, tuple[str, str]], driver: str, state: str, first: str = "") -> None:
        """Record a driver's state. If the driver was relaunched under a new ID, `first` is its original ID."""
        key, part = known.get(first or driver, (None, None))
        self._log.write_record({"kind": "state", "part": part, "key": key, "driver": driver, "at": monotonic_now(), "state": state})

    def wait_for_driver_state(self, drivers: Iterable[str], wanted: str) -> dict[str, str]:
        """Poll until all drivers have reached or passed the wanted state, and return their states. Raises Failure."""
        watch = Watch(self._pages, drivers, self._new_ids)
        end = time.monotonic() + self._options.timeout_s
        while not all(state and (wanted == "SUBMITTED" or state != "SUBMITTED") for state in watch.states.values()):
            if time.monotonic() > end:
                raise Failure(f"not {wanted}: {watch.states}")
            watch.poll_state_changes()
            time.sleep(PAUSE_S / 2)
        return watch.states

    def wait_and_record_final_states(self, known: dict[str, tuple[str, str]], drivers: Iterable[str]) -> None:
        """Wait for the drivers to end and record their final states. Raise Failure on a timeout."""
        begin = monotonic_now()
        watch = Watch(self._pages, drivers, self._new_ids)
        watch.wait_until_drivers_end(
            self._options.timeout_s,
            lambda driver, state: self.record_driver_state(known, driver, state, watch.original_driver_id(driver)),
            PAUSE_S,
        )
        left = watch.unfinished_drivers()
        self._log.write_record({"kind": "ended", "begin": begin, "end": monotonic_now(), "states": watch.states, "left": left})
        if left:
            raise Failure(f"not ended after {self._options.timeout_s:g} s: { {driver: watch.states[driver] for driver in left} }")

    # --- commands --------------------------------------------------------------------------------------------------

    def fill_workers_and_queue_drivers(self) -> None:
        """Occupy all workers with long-running drivers (blockers), then submit drivers that must stay queued."""
        cores = self._occupy_all_cores()
        drivers = []
        for number in range(1, self._options.drivers + 1):
            order = DriverRequest(f"{self._options.key}-queued-{number}", self._options.work_s, cores)
            driver = self.submit_and_record("queued", number, order, self._options.timeout_s)
            if driver is None:
                raise Failure(f"{order.key} was not acknowledged")
            drivers.append(driver)
        states = self.wait_for_driver_state(drivers, "SUBMITTED")
        self._log.write_record({"kind": "queued", "at": monotonic_now(), "cores": cores, "drivers": drivers, "states": states})
        if set(states.values()) != {"SUBMITTED"}:
            raise Failure(f"some drivers are not queued: {states}")

    def _occupy_all_cores(self) -> int:
        """Occupy all free cores with one long-running driver per worker, largest worker first.

        Return the number of cores of the first driver. Raises Failure.
        """
        need, first = parse_size_mib(self._options.memory), 0
        for number in itertools.count(1):
            room = [cores for _, cores, memory in self.wait_for_leader_status().free_capacity_by_worker() if cores and memory >= need]
            if not room:
                break
            if number - 1 + len(room) > BLOCKERS_MAX:
                so_far = f"{number - 1} are blocked" if first else "nothing was submitted"
                raise Failure(f"{len(room)} workers have free capacity, at most {BLOCKERS_MAX} can be blocked; {so_far}")
            order = DriverRequest(f"{self._options.key}-blocker-{number}", BLOCK_S, room[0])
            driver = self.submit_and_record("blocker", number, order, self._options.timeout_s)
            if driver is None:
                raise Failure(f"{order.key} was not acknowledged")
            first = first or room[0]
            self.wait_for_driver_state([driver], "RUNNING")
        if not first:
            raise Failure("no worker has cores and memory free: the queued drivers could never run")
        return first

    def free_workers_for_queued_drivers(self) -> None:
        """Kill the blocker (the driver that occupies a worker) on one worker, and wait while the queued drivers run there one by one.

        Then kill the blockers on the other workers.
        """
        assert self._client is not None  # noqa: S101 for mypy
        known = self.read_acknowledged_submissions("blocker", "queued")
        blockers = [driver for driver, (_, part) in known.items() if part == "blocker"]
        if not blockers:
            raise Failure(f"nothing is blocked under {self._options.key}")
        self._kill_blocker_drivers(blockers[:1], known)
        try:
            self.wait_and_record_final_states(known, [driver for driver, (_, part) in known.items() if part == "queued"])
        finally:
            self._kill_blocker_drivers(blockers[1:], known)
        self.wait_and_record_final_states(known, blockers)

    def _kill_blocker_drivers(self, drivers: Iterable[str], known: dict[str, tuple[str, str]]) -> None:
        assert self._client is not None  # noqa: S101 for mypy
        for driver in drivers:
            begin = monotonic_now()
            problem = self._client.kill(driver)
            self._log.write_record(
                {
                    "kind": "release",
                    "key": known[driver][0],
                    "driver": driver,
                    "begin": begin,
                    "end": monotonic_now(),
                    "error": problem or None,
                }
            )

    def kill_remaining_drivers(self) -> None:
        """Kill all submitted drivers that may still be running, for example after an aborted drill. Raises Failure."""
        assert self._client is not None  # noqa: S101 for mypy
        known, noted = self.read_acknowledged_submissions(), self._read_last_driver_states()
        over = FINAL | {NOT_LISTED} | ({RELAUNCHING} if self._new_ids else set())
        # Blockers are the drivers that occupy the workers' cores. Kill them last, so that no queued driver starts on the freed cores.
        # `noted` adds the drivers that were relaunched under a new ID.
        last_first = sorted(known, key=lambda driver: known[driver][1] == "blocker")
        left = [driver for driver in dict.fromkeys([*last_first, *noted]) if noted.get(driver) not in over]
        if not left:
            return
        begin, watch, next_kill = monotonic_now(), Watch(self._pages, left, self._new_ids), dict[str, float]()
        problems: dict[str, str] = {}
        while watch.unfinished_drivers() and monotonic_now() < begin + self._options.timeout_s:
            watch.poll_state_changes()
            for driver in watch.unfinished_drivers():
                # A driver that the leader does not list cannot be killed. After a kill request, give the driver time to exit before trying
                # again.
                if watch.states[driver] and monotonic_now() >= next_kill.get(driver, 0.0):
                    problems[driver] = self._client.kill(driver)
                    next_kill[driver] = monotonic_now() + (PAUSE_S if problems[driver] else AGAIN_S)
            time.sleep(PAUSE_S)
        self._log.write_record(
            {
                "kind": "freed",
                "begin": begin,
                "end": monotonic_now(),
                "states": watch.states,
                "left": watch.unfinished_drivers(),
                "problems": problems,
            }
        )
        if watch.unfinished_drivers():
            states = {driver: watch.states[driver] for driver in watch.unfinished_drivers()}
            raise Failure(f"not ended after {self._options.timeout_s:g} s: {states}")

    def _read_last_driver_states(self) -> dict[str, str]:
        """Return the last recorded state of each driver."""
        found: dict[str, str] = {}
        for entry in read_json_lines(self._options.out):
            if entry.get("kind") in ("ended", "freed"):
                found |= entry["states"]
            elif entry.get("kind") == "state":
                found[str(entry["driver"])] = str(entry["state"])
        return found

    def submit_supervised_driver(self) -> None:
        """Submit a supervised driver and wait until it runs."""
        order = DriverRequest(f"{self._options.key}-supervised-1", self._options.work_s, supervise=True, failures=self._options.failures)
        driver = self.submit_and_record("supervised", 1, order, self._options.timeout_s)
        if driver is None:
            raise Failure(f"{order.key} was not acknowledged")
        for one, state in self.wait_for_driver_state([driver], "RUNNING").items():
            self.record_driver_state({driver: (order.key, "supervised")}, one, state, driver)

    def submit_drivers_during_outage(self) -> None:
        """Submit drivers at a fixed interval whether or not there is a leader, then wait for the accepted drivers to end."""
        options = self._options
        interval_s = options.interval_s or INTERVAL_S[options.daemons]
        patience_s = PATIENCE_S[options.daemons] if options.patience_s is None else options.patience_s
        threads: list[threading.Thread] = []
        tick = time.monotonic()
        end, number = tick + options.seconds, 0
        while time.monotonic() < end:
            if sum(thread.is_alive() for thread in threads) < UNDER_WAY_MAX:
                number += 1
                order = DriverRequest(f"{options.key}-outage-{number}", options.work_s)
                threads.append(threading.Thread(target=self.submit_and_record, args=("outage", number, order, patience_s)))
                threads[-1].start()
            tick = max(tick + interval_s, time.monotonic())
            time.sleep(max(0.0, min(tick, end) - time.monotonic()))
        for thread in threads:
            thread.join()
        known = self.read_acknowledged_submissions("outage")
        self.wait_and_record_final_states(known, known)

    def record_driver_list(self) -> None:
        """Record the leader's driver list."""
        begin, end = monotonic_now(), time.monotonic() + self._options.timeout_s
        while True:
            try:
                leader, rows = self._fetch_driver_list()
                break
            except (OSError, ValueError) as problem:
                if time.monotonic() > end:
                    raise Failure(f"no list of drivers: {problem}") from None
                time.sleep(PAUSE_S)
        self._log.write_record(
            {"kind": "listing", "label": self._options.label, "begin": begin, "end": monotonic_now(), "leader": leader, "drivers": rows}
        )

    def _fetch_driver_list(self) -> tuple[str | None, list[dict[str, Any]]]:
        if isinstance(self._client, Sparkd):
            leader = None
            rows: Iterable[Any] = self._client.list_drivers()
        else:
            found = self._pages.find_leader()
            if found is None:
                raise ValueError("there is no leader")
            leader, rows = found[0], found[1].drivers.values()
        names = ("id", "state", "name", "mainclass", "worker", "cores", "attempt")
        return leader, [{name: row[name] for name in names if name in row} for row in rows]

    def wait_for_all_drivers(self) -> None:
        """Wait for all submitted drivers to end."""
        known = self.read_acknowledged_submissions()
        self.wait_and_record_final_states(known, known)


def wait_for_word_count_progress(options: argparse.Namespace) -> int:
    """Wait until shell.py has recorded enough progress of the word count, and return the exit code."""
    end = time.monotonic() + options.timeout_s
    problem = ""
    while not problem:
        entries = read_json_lines(options.out)
        progress = next((entry for entry in reversed(entries) if entry.get("kind") == "progress"), None)
        if any(entry.get("kind") in ("wordcount", "lost") for entry in entries):
            problem = "the word count has already ended"
        elif progress and progress["done"] >= options.part * progress["total"]:
            return 0
        elif time.monotonic() > end:
            problem = f"the word count has not progressed far enough: {progress or 'no progress'}"
        else:
            time.sleep(PAUSE_S)
    print(f"halfway: {problem}", file=sys.stderr)
    return 1


def build_argument_parser() -> argparse.ArgumentParser:
    """Build the argument parser."""
    common = argparse.ArgumentParser(add_help=False)
    common.add_argument("--out", required=True, help="file to which JSON lines are appended, usually work.jsonl")
    common.add_argument("--key", required=True, help="prefix of this drill's submission keys")
    common.add_argument("--timeout-s", type=float, default=120.0, help="timeout for each wait")
    add_cluster_options(common)
    options = argparse.ArgumentParser(description=__doc__)
    commands = options.add_subparsers(dest="command", required=True)
    queue = commands.add_parser(
        "queue",
        parents=[common],
        help="occupy all free cores with one driver per worker, then submit more drivers, which stay queued until `release` is run",
    )
    queue.add_argument("--drivers", type=int, default=4)
    queue.add_argument("--work-s", type=float, default=1.5, help="how long each driver runs")
    commands.add_parser(
        "release", parents=[common], help="free one worker, wait for the queued drivers to end, then free the other workers"
    )
    commands.add_parser("free", parents=[common], help="kill the remaining drivers under --key and wait for them to end")
    supervise = commands.add_parser("supervise", parents=[common], help="submit one supervised driver; wait until it runs")
    supervise.add_argument("--work-s", type=float, required=True, help="how long its successful attempt runs")
    supervise.add_argument("--failures", type=int, default=1, help="number of initial attempts per host that fail after one second")
    outage = commands.add_parser("outage", parents=[common], help="submit drivers for --seconds, then wait until all of them have ended")
    outage.add_argument("--seconds", type=float, default=20.0)
    outage.add_argument("--interval-s", type=float, default=0, help="seconds between submissions (default: sparkd 1, Apache 5)")
    outage.add_argument("--patience-s", type=float, help="how long a submission waits for a leader (default: sparkd 60, Apache 0)")
    outage.add_argument("--work-s", type=float, default=1.0)
    listing = commands.add_parser("listing", parents=[common], help="record the leader's driver list")
    listing.add_argument("--label", default="", help="label for the record, such as before or after")
    commands.add_parser("wait", parents=[common], help="wait for all drivers under --key to end, and record their states")
    halfway = commands.add_parser(
        "halfway", parents=[common], help="wait until the word count that shell.py records in --out reaches --part"
    )
    halfway.add_argument("--part", type=float, default=0.4, help="fraction of completed tasks, 0 to 1")
    return options


#: The method that runs each subcommand.
COMMANDS = {
    "queue": Work.fill_workers_and_queue_drivers,
    "release": Work.free_workers_for_queued_drivers,
    "free": Work.kill_remaining_drivers,
    "supervise": Work.submit_supervised_driver,
    "outage": Work.submit_drivers_during_outage,
    "listing": Work.record_driver_list,
    "wait": Work.wait_for_all_drivers,
}


def main(arguments: Sequence[str] | None = None) -> int:
    """Run one command; return its exit code."""
    options_of = build_argument_parser()
    options = options_of.parse_args(arguments)
    client: Client | None = None
    try:
        fill_default_options(options)
        if options.command != "halfway":
            require_options(options, "page")
            client = make_submission_client(options)
    except (OSError, ValueError) as problem:
        options_of.error(str(problem))
    if options.command == "halfway":
        return wait_for_word_count_progress(options)
    new = not Path(options.out).exists()
    with open(options.out, "a", encoding="utf-8") as file:  # noqa: PTH123
        log = Log(file)
        if new:
            log.write_begin_record()
        try:
            COMMANDS[options.command](Work(options, log, client))
        except Failure as problem:
            log.write_record({"kind": "failure", "command": options.command, "at": monotonic_now(), "error": str(problem)[:500]})
            print(f"{options.command}: {problem}", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
