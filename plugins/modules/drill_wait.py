#!/usr/bin/python
"""Wait until a drill's test applications are ready or the cluster reaches a given state.

This module runs on the host that polls the cluster during the drill.
"""

from __future__ import annotations

DOCUMENTATION = r"""
module: drill_wait
short_description: Wait until a drill's test load is ready or the cluster reaches a given state
description:
  - Follows the files that the observer and the test load write on this host, and waits for files that do not exist yet. Only the start
    and the end of a large file are read.
  - The observer is the process that polls the masters and ZooKeeper servers. Polls that began before the wait started are ignored.
options:
  until:
    description:
      - V(ready) waits until every part of O(load) is working. V(idle) waits until the leader lists no applications other than O(apps).
      - V(leads) waits until exactly one master is ALIVE. If they are set, the leader must be O(host) and must not be O(not_host).
      - V(status) waits until O(host) reports O(status). V(nobody) waits until no master has been ALIVE for O(s) seconds.
      - V(recovered) waits until the master that O(ends) selects leads with O(workers) workers, and all other O(masters) except O(down)
        are STANDBY.
      - V(workers) waits until the leader lists O(count) ALIVE workers. V(servers) waits until O(serving) ZooKeeper servers are serving.
      - V(moved) waits until the test application has all its executors again, none of them on O(places).
      - V(jobs) waits for O(more) new successful jobs. V(submissions) waits for O(more) new acknowledged submissions.
    type: str
    choices: [ready, idle, leads, recovered, status, workers, servers, moved, jobs, submissions, nobody]
    required: true
  load:
    description:
      - The parts of the test load, from C(jobs), C(submissions) and C(shell-NAME). Jobs and shells are ready when they have warmed up and
        produced a result since the start of the wait. Submissions are ready when O(acknowledged) of them were accepted.
    type: list
    elements: str
    default: [jobs]
  acknowledged:
    description: The number of acknowledged submissions that V(ready) requires.
    type: int
    default: 5
  apps:
    description: IDs of applications that do not belong to the drill.
    type: list
    elements: str
    default: []
  places:
    description: The names and addresses under which Spark lists a host's executors.
    type: list
    elements: str
    default: []
  directory:
    description: The directory that contains observer.jsonl and load.jsonl.
    type: path
    required: true
  masters:
    description: Names of all masters.
    type: list
    elements: str
    default: []
  victim:
    description: The leader before the fault.
    type: str
    default: ""
  ends:
    description: Which master must lead. V(other) is any master except O(victim), and V(same) is O(victim). V(nobody) means no leader.
    type: str
    choices: [other, same, anybody, nobody]
    default: other
  down:
    description: Masters whose state is ignored.
    type: list
    elements: str
    default: []
  workers:
    description: The minimum number of ALIVE workers.
    type: int
    default: 0
  host:
    description: The master that the condition applies to.
    type: str
    default: ""
  not_host:
    description: A master that must not be the leader.
    type: str
    default: ""
  status:
    description: The status that O(host) must report. V(down) means no response.
    type: str
    default: ""
  count:
    description: The exact number of ALIVE workers to wait for.
    type: int
    default: 0
  serving:
    description: The exact number of serving ZooKeeper servers to wait for.
    type: int
    default: 0
  more:
    description: Number of jobs or submissions.
    type: int
    default: 1
  s:
    description: Seconds without a leader.
    type: float
    default: 5
  timeout_s:
    description: Seconds to wait.
    type: float
    default: 60
  must:
    description: Whether to fail on a timeout. If false, a timeout only sets C(reached) to false.
    type: bool
    default: true
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Wait for the load
  drill_wait:
    until: ready
    directory: /var/lib/spark-ha-drill

- name: Wait for another leader
  drill_wait:
    until: leads
    not_host: spark82
    directory: /var/lib/spark-ha-drill
    must: false
"""

RETURN = r"""
reached:
  description: Whether the condition was met.
  type: bool
  returned: always
waited_s:
  description: Seconds waited.
  type: float
  returned: always
missing:
  description: Why the condition was not met. Empty if it was met.
  type: str
  returned: always
leader:
  description: The leader according to the latest samples. Empty unless there is exactly one leader.
  type: str
  returned: always
standbys:
  description: The masters that are STANDBY according to the latest samples.
  type: list
  elements: str
  returned: always
servers:
  description: The latest mode of each ZooKeeper server by name, or null for a server that is not serving.
  type: dict
  returned: always
monotonic:
  description: This host's monotonic clock at the end of the wait, in seconds. The recorded files use the same clock.
  type: float
  returned: always
wall:
  description: Seconds since the epoch by this host's clock, at the same moment.
  type: float
  returned: always
"""

import os
import time
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils import untrusted_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.shells import parse_session
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.submissions import parse_submissions
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps import wait_conditions
from ansible_collections.spark_ha.standalone.plugins.module_utils.observations import HistoryError, parse_test_application_log

#: The number of bytes read from each end of a large file. This is enough to include a sample of every master.
TAIL = 128 * 1024
#: The maximum number of new bytes per read. If more were appended, the older bytes are skipped.
NEW = 4 * 1024 * 1024
POLL_S = 0.1
#: The required options for each condition.
REQUIRED = {"recovered": ("masters",), "status": ("host", "status")}


class Follower:
    """A reader for the complete lines that are appended to a file. The file may not exist yet, and may be replaced."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._file = 0
        self._at = 0
        try:
            found = path.stat()
            self._file, self._at = found.st_ino, found.st_size
        except OSError:
            pass

    def read_new_lines(self) -> list[str]:
        """Return the lines appended since the last call. Raises OSError."""
        try:
            with untrusted_files.open_file(self.path) as file:
                found = os.fstat(file.fileno())
                if found.st_ino != self._file or found.st_size < self._at:
                    self._file, self._at = found.st_ino, 0
                if found.st_size - self._at > NEW:
                    file.seek(found.st_size - NEW)
                    file.readline()
                    self._at = file.tell()
                file.seek(self._at)
                new = file.read(NEW)
        except FileNotFoundError:
            return []
        whole = new.rfind(b"\n") + 1
        self._at += whole
        return new[:whole].decode("utf-8", "replace").splitlines()


def read_last_lines(path: Path, limit: int) -> list[str]:
    """Return the lines in the last `limit` bytes of a file, without the partial first line."""
    try:
        with untrusted_files.open_file(path) as file:
            size = file.seek(0, 2)
            file.seek(max(0, size - limit))
            lines = file.read(limit).decode("utf-8", "replace").splitlines()
    except OSError:
        return []
    return lines[1:] if size > limit else lines


def read_first_and_last_lines(path: Path, limit: int) -> list[str]:
    """Return a file's lines, or only the first and last lines of a large file. Return an empty list if it cannot be read."""
    try:
        with untrusted_files.open_file(path) as file:
            if file.seek(0, 2) <= 2 * limit:
                file.seek(0)
                return file.read(2 * limit).decode("utf-8", "replace").splitlines()
            file.seek(0)
            head = file.read(limit).decode("utf-8", "replace").splitlines()[:-1]
    except OSError:
        return []
    return head + read_last_lines(path, limit)


def check_test_application_ready(directory: Path, begin: float) -> str:
    """Return why the test application is not ready, or an empty string if it is ready and has run a job since `begin`."""
    load = parse_test_application_log(read_first_and_last_lines(directory / "load.jsonl", TAIL))
    if load.ready:
        return "" if any(job.ok and job.begin >= begin for job in load.jobs) else "the test application has run no new job"
    return (
        f"the test application is not ready ({len(load.jobs)} jobs run so far)"
        if load.app
        else "the test application is not registered with a master"
    )


def check_submissions_acknowledged(directory: Path, wanted: int) -> str:
    """Return an empty string if `wanted` submissions were acknowledged, and otherwise the progress so far."""
    made = parse_submissions(read_first_and_last_lines(directory / "submissions.jsonl", TAIL))
    errors = [one.error for one in made if one.error]
    acknowledged = sum(1 for one in made if one.driver)
    if acknowledged >= wanted:
        return ""
    return f"{acknowledged} of {wanted} submissions are acknowledged{f', last error: {errors[-1]}' if errors else ''}"


def check_shell_ready(directory: Path, name: str, begin: float) -> str:
    """Return why a spark-shell is not ready, or an empty string if it is ready and has run a command since `begin`."""
    session = parse_session(read_first_and_last_lines(directory / f"{name}.jsonl", TAIL))
    if session.ready:
        return "" if session.successful_commands_after(begin) else f"{name} has run no new command"
    if session.failure_messages():
        return f"{name}: {session.failure_messages()[-1]}"
    return f"{name} has run {len(session.answers)} commands" if session.prompt_s else f"{name} has no prompt yet"


def check_test_load_ready(directory: Path, load: list[str], acknowledged: int, begin: float) -> str:
    """Return why the test applications are not ready, or an empty string.

    Applications may have been running since an earlier drill, so old results are not enough. Each must produce a result after `begin`.
    """
    for part in load:
        if part == "jobs":
            missing = check_test_application_ready(directory, begin)
        elif part == "submissions":
            missing = check_submissions_acknowledged(directory, acknowledged)
        else:
            missing = check_shell_ready(directory, part, begin)
        if missing:
            return missing
    return ""


class Wait:
    """The state of one wait: the open files and the samples read so far."""

    def __init__(self, want: dict[str, Any], begin: float) -> None:
        self.want, self.begin = want, begin
        self.directory = Path(want["directory"])
        self.seen = wait_conditions.Seen(begin)
        self.observer = Follower(self.directory / "observer.jsonl")
        # Read the existing polls only to collect the names of the masters. These polls predate the wait, so they cannot satisfy it.
        self.seen.record_latest_polls(read_last_lines(self.observer.path, TAIL))
        self.load = Follower(self.directory / f"{'load' if want['until'] == 'jobs' else 'submissions'}.jsonl")
        self.done = 0

    def poll_and_describe_unmet_condition(self) -> str:
        """Read new lines, and return why the condition is not met, or an empty string."""
        want = self.want
        self.seen.record_latest_polls(self.observer.read_new_lines())
        if want["until"] == "ready":
            return check_test_load_ready(self.directory, want["load"], want["acknowledged"], self.begin)
        if want["until"] == "moved":
            return str(
                wait_conditions.check_executors_moved(
                    read_first_and_last_lines(self.directory / "load.jsonl", TAIL), want["places"], self.begin
                )
            )
        if want["until"] in ("jobs", "submissions"):
            count = wait_conditions.count_successful_jobs if want["until"] == "jobs" else wait_conditions.count_acknowledged_submissions
            self.done += count(self.load.read_new_lines(), self.begin)
            return "" if self.done >= want["more"] else f"{self.done} of {want['more']} more {want['until']}"
        outcome: str = wait_conditions.describe_unmet_condition(self.seen, time.monotonic(), want)
        return outcome


def main() -> None:
    """Poll until the condition is met or the timeout expires."""
    names = {"type": "list", "elements": "str", "default": []}
    kinds = ["ready", "idle", "leads", "recovered", "status", "workers", "servers", "moved", "jobs", "submissions", "nobody"]
    module = AnsibleModule(
        argument_spec={
            "until": {"type": "str", "choices": kinds, "required": True},
            "load": {"type": "list", "elements": "str", "default": ["jobs"]},
            "acknowledged": {"type": "int", "default": 5},
            "apps": names,
            "places": names,
            "directory": {"type": "path", "required": True},
            "masters": names,
            "victim": {"type": "str", "default": ""},
            "ends": {"type": "str", "choices": ["other", "same", "anybody", "nobody"], "default": "other"},
            "down": names,
            "workers": {"type": "int", "default": 0},
            "host": {"type": "str", "default": ""},
            "not_host": {"type": "str", "default": ""},
            "status": {"type": "str", "default": ""},
            "count": {"type": "int", "default": 0},
            "serving": {"type": "int", "default": 0},
            "more": {"type": "int", "default": 1},
            "s": {"type": "float", "default": 5.0},
            "timeout_s": {"type": "float", "default": 60.0},
            "must": {"type": "bool", "default": True},
        },
        supports_check_mode=True,
    )
    want = module.params
    if lacking := [name for name in REQUIRED.get(want["until"], ()) if not want[name]]:
        module.fail_json(msg=f"until {want['until']} needs {' and '.join(lacking)}")
    begin = time.monotonic()
    wait = Wait(want, begin)
    while True:
        try:
            missing = wait.poll_and_describe_unmet_condition()
        except (HistoryError, OSError) as error:
            missing = str(error)
        now = time.monotonic()
        waited = round(now - begin, 3)
        if not missing or waited > want["timeout_s"]:
            break
        time.sleep(POLL_S)
    seen = {"leader": wait.seen.sole_leader, "standbys": wait.seen.standby_masters, "servers": wait.seen.servers}
    outcome = {
        "changed": False,
        "waited_s": waited,
        "missing": missing,
        "reached": not missing,
        **seen,
        "monotonic": now,
        "wall": time.time(),
    }
    if missing and want["must"]:
        words = ("ERROR", "Error", "Initial job has not")
        complaints = [line for line in read_last_lines(wait.directory / "load.log", TAIL) if any(word in line for word in words)]
        log = f" Last error in load.log: {complaints[-1][:500]}" if complaints and want["until"] == "ready" else ""
        module.fail_json(msg=f"not {want['until']} after {want['timeout_s']:g} s: {missing}.{log}", **outcome)
    module.exit_json(**outcome)


if __name__ == "__main__":
    main()
