"""Synthetic drill recordings: the files that the observer, test load, shells, submitter and steps would write."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache, lru_cache
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.checks.evaluation import CHECKS, Judged, evaluate_drill
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.checks.evidence import Check, Facts
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.records.recording import Recorded, parse_recording

TICK = 0.05
#: The offset of the observer host's wall clock from its monotonic clock.
WALL = 1000.0
KILL, LEADS, BACK, END = 20.0, 20.6, 25.0, 60.0
CLOSE = ((19.0, 26.0), (29.5, 31.5), (34.5, 37.5), (39.0, 42.0))
KEY = "leader_kill-1"
APPS = ["app-1", "app-2"]
BOUNDS: dict[str, float | None] = {
    "max_blindness_s": 3.0,
    "max_failover_s": 2.0,
    "max_median_failover_s": 0.8,
    "max_first_submission_s": 2.0,
    "max_workers_back_s": 3.0,
    "max_standby_back_s": 10.0,
    "max_job_stall_s": 10.0,
    "max_shell_answer_s": 10.0,
    "max_new_application_s": 60.0,
    "max_new_submission_s": 5.0,
    "max_step_down_s": 1.0,
    "max_led_again_s": 3.0,
    "max_lost_tasks_s": 5.0,
    "max_blocked_fetch_s": 40.0,
}

Responder = Callable[[float], Mapping[str, Any]]

SILENT: dict[str, Any] = {"status": None, "error": "TimeoutError: timed out"}
GONE: dict[str, Any] = {"status": None, "error": "ConnectionRefusedError: [Errno 111] Connection refused"}
STANDBY: dict[str, Any] = {"status": "STANDBY"}


def leads(**more: Any) -> dict[str, Any]:
    output = {
        "status": "ALIVE",
        "alive_workers": 2,
        "workers_cores": 8,
        "cores_used": 3,
        "memory_used_mb": 1536,
        "apps": APPS,
        "drivers": 0,
    }
    return {**output, **more}


def killed(at: float) -> Mapping[str, Any]:
    return leads() if at < KILL else GONE if at < BACK else STANDBY


def next_one(at: float) -> Mapping[str, Any]:
    return STANDBY if at < LEADS else leads()


def line(**entry: Any) -> str:
    return json.dumps(entry)


def begin(kind: str = "begin", at: float = 0.0) -> str:
    return line(kind=kind, monotonic=at, wall=at + WALL, host="c")


def observed(
    masters: Mapping[str, Responder], servers: Mapping[str, Callable[[float], str | None]] | None = None, until: float = END
) -> list[str]:
    lines = [begin("start")]
    for tick in range(round(until / TICK)):
        at = round(tick * TICK, 3)
        # Use the observer's real sampling rate only around events, and 0.25 s elsewhere.
        if tick % 5 and until == END and not any(first <= at < last for first, last in CLOSE):
            continue
        lines += [line(kind="master", name=name, begin=at, end=at + 0.01, **output(at)) for name, output in masters.items()]
        lines += [line(kind="server", name=name, begin=at, end=at + 0.01, mode=mode(at)) for name, mode in (servers or {}).items()]
    return lines


def ran(executors: Callable[[float], dict[str, str]] | None = None, until: float = 56.0, since: float = 5.0, **broken: Any) -> list[str]:
    """Return the test application's file, with one job per second. `broken` has the fields of an extra job at 41 s."""
    lines = [begin(), line(kind="registered", seconds=6.5, app="app-1"), line(kind="ready", monotonic=5.0, wall=WALL)]
    for number in range(round(since), round(until)):
        listed = executors(number) if executors else {"0": "b:1", "1": "c:1"}
        lines.append(line(kind="job", begin=number - 0.9, end=float(number), ok=True, error=None, executors=listed))
    if broken:
        lines.append(line(kind="job", **{"begin": 40.0, "end": 41.0, "ok": False, "executors": None, **broken}))
    return lines


def typed(until: float = 56.0, **changes: Any) -> list[str]:
    """Return a shell's file, with one command every 2 s. `changes` apply to the commands after the fault."""
    lines = [begin(), line(kind="prompt", seconds=9.0), line(kind="ready", monotonic=5.0)]
    for at in range(1, round(until), 2):
        output = {"session": "s", "app": "app-2", "executors": ["b:2", "c:9"], "ok": True, "error": None, **(changes if at > KILL else {})}
        lines.append(line(kind="answer", begin=at, end=at + 0.5, **output))
    return lines


def submitted(key: str, at: float, took: float = 0.3, driver: str | None = "", **more: Any) -> str:
    given = {"driver": f"driver-{key}" if driver == "" else driver, "error": None, **more}
    return line(kind="submission", key=key, begin=at, end=at + took, **given)


def stream(keys: Mapping[str, float] | None = None, **outcomes: Any) -> list[str]:
    """Return the submitter's file: one submission per second from 10 to 45 s. `outcomes` apply to the submission at 30 s."""
    lines = [begin()]
    for number, at in (keys or {f"{KEY}-{number}": float(number) for number in range(10, 46)}).items():
        took = LEADS - at + 0.3 if KILL <= at < LEADS else 0.3
        lines.append(submitted(number, at, took, **(outcomes if at == 30 else {})))
    return lines


def noted(key: str, at: float, host: str = "b", events: Sequence[str] = ("start", "end"), pid: int = 7) -> list[str]:
    """Return the records of run.sh, starting shortly after `at` and 1.5 s apart."""
    return [
        line(event=event, id=key, host=host, pid=pid, at=at + 0.4 + 1.5 * number + WALL) for number, event in enumerate(events) if event
    ]


def all_noted(keys: Iterable[tuple[str, float]] | None = None) -> list[str]:
    """Return the run records for the submissions of `stream` and for the new submission."""
    pairs = keys or [(f"{KEY}-{number}", number + (0.6 if number == KILL else 0.0)) for number in range(10, 46)]
    return [text for key, at in [*pairs, (f"{KEY}-new-1", 50.0)] for text in noted(key, at)]


def listed(keys: Iterable[str] | None = None, **states: Any) -> list[str]:
    """Return drivers.json. `states` overrides a driver's state or fields, by key with _ in place of -."""
    rows = []
    for key in [*(keys or [f"{KEY}-{number}" for number in range(10, 46)]), f"{KEY}-new-1"]:
        given = states.get(key.rpartition("-")[2] if key.startswith(KEY) else key, {})
        if given is None:
            continue
        output = {"state": given} if isinstance(given, str) else given
        rows.append(
            {"id": f"driver-{key}", "state": "FINISHED", "worker": "worker-1-b-4000", "supervise": False, "attempt": 1, "runs": 1} | output
        )
    return json.dumps(rows, indent=1).splitlines()


def step(do: str, name: str, host: str, at: float, took: float = 0.3, before: float = 0.1, **more: Any) -> str:
    """Return a steps.jsonl record for a step that took effect at `at`."""
    given = {"what": f"{do} {name}", "where": "host", "ok": True, "error": None, "pid": 42, **more}
    return line(kind="step", do=do, name=name, host=host, begin=at - before, end=at + took, at=at + WALL, **given)


def healed(*hosts: str, **left: list[str]) -> list[str]:
    return [line(kind="healed", host=host, left=left.get(host, [])) for host in hosts]


def kill_steps(at: float = KILL) -> list[str]:
    return [begin(), step("fault", "kill-master-a", "a", at), *healed("a", "b", "c")]


@cache
def went_well() -> dict[str, list[str]]:
    """Return the files of a successful leader_kill drill."""
    return {
        "observer.jsonl": observed({"a": killed, "b": next_one}),
        "steps.jsonl": kill_steps(),
        "load.jsonl": ran(),
        "newcomer.jsonl": [begin("begin", 46.0), *ran(since=52, until=53)[1:]],
        "shell-option.jsonl": typed(),
        "shell-environment.jsonl": typed(),
        "submissions.jsonl": stream(),
        "new-submission.jsonl": [begin(), submitted(f"{KEY}-new-1", 50.0)],
        "ran-b.jsonl": all_noted(),
        "drivers.json": listed(),
    }


class Drill:
    """A recording with its plan. The default is a successful leader_kill: master a is killed, b takes over, and b and c are workers."""

    def __init__(self, checks: Sequence[str] | None = None, **plan: Any) -> None:
        expect = {"ends": "other", "changes": [1, 1], "lost_on": [], "outage": False, "held": False, "rounds": 1, "down": [], "workers": 2}
        self.plan: dict[str, Any] = {
            "drill": "leader_kill",
            "group": "leader",
            "kind": "sparkd",
            "victim": "a",
            "seat": "c",
            "masters": ["a", "b"],
            "workers": ["b", "c"],
            "workers_count": 2,
            "servers": [],
            "shells": ["option", "environment"],
            "load": ["jobs", "shells", "submissions"],
            "key": KEY,
            "addresses": {"a": "10.0.0.1", "b": "10.0.0.2", "c": "10.0.0.3"},
            "checks": list(CHECKS if checks is None else checks),
            **plan,
            "expect": {**expect, **plan.get("expect", {})},
        }
        self.files = {name: list(lines) for name, lines in went_well().items()}
        self.before: dict[str, Any] = {"apps": [], "cores_used": 0, "memory_used_mb": 0, "drivers": []}
        self.bounds = dict(BOUNDS)
        self.allowances: dict[str, str] = {}

    def observe(self, servers: Mapping[str, Callable[[float], str | None]] | None = None, /, **masters: Any) -> Drill:
        """Replace the observer's samples. `masters` maps each name to a Say function."""
        self.files["observer.jsonl"] = observed({"a": killed, "b": next_one, **masters}, servers)
        return self

    def have(self, **files: list[str] | None) -> Drill:
        """Replace files, named with _ in place of - and without an extension. None removes a file."""
        names = {name.partition(".")[0].replace("-", "_"): name for name in (*self.files, *_OTHERS)}
        for name, lines in files.items():
            if lines is None:
                self.files.pop(names[name], None)
            else:
                self.files[names[name]] = lines
        return self

    def bound(self, **bounds: float | None) -> Drill:
        self.bounds |= bounds
        return self

    def recorded(self) -> Recorded:
        return _parsed(json.dumps(self.plan), tuple((name, *lines) for name, lines in self.files.items()), json.dumps(self.before))

    def evaluate(self) -> Judged:
        return evaluate_drill(self.plan, self.recorded(), self.bounds, self.allowances)

    def facts(self) -> Facts:
        return Facts(self.plan, self.recorded(), self.bounds)

    def check(self, name: str) -> Check:
        """Evaluate one check, given by its catalogue name."""
        found: Check = CHECKS[name](self.facts())
        return found


@lru_cache(32)
def _parsed(plan: str, files: tuple[tuple[str, ...], ...], before: str) -> Recorded:
    """Parse the recording once for all checks."""
    recorded: Recorded = parse_recording(json.loads(plan), {name: lines for name, *lines in files}, json.loads(before))
    return recorded


_OTHERS = ("ran-c.jsonl", "work.jsonl", "wordcount.jsonl", "directory-before.jsonl", "directory-after.jsonl")


def value(drill: Drill, name: str) -> Any:
    return drill.check(name).value


def ok(drill: Drill, name: str) -> bool:
    found = drill.check(name)
    assert found.ok == (found.why == ""), found
    return found.ok
