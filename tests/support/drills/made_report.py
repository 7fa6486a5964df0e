"""A sample report: the leader is killed at 0 s, its standby leads at 0.9 s, and the old leader returns at 5 s."""

from __future__ import annotations

from typing import Any

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports.document import About, build_report


def check(name: str = "max_failover_s", text: str = "without a leader", value: Any = 0.915, **more: Any) -> dict[str, Any]:
    return {"name": name, "text": text, "value": value, "bound": 2.0, "unit": "s", "ok": True, "why": "", "allowed": False, **more}


LATE = check(value=2.5, ok=False, why="2.5 s, at most 2 allowed")
TWICE = check("two_leaders", "times with two leaders", 1, bound=0, unit="", ok=False, why="a and b led at the same time", allowed=True)


def series(**more: Any) -> dict[str, Any]:
    return {
        "begin_s": -40.0,
        "end_s": 80.0,
        "masters": {
            "spark82": [[-40.0, 0.8, "STANDBY"], [0.8, 0.854, "RECOVERING"], [0.854, 80.0, "ALIVE"]],
            "spark83": [[-40.0, 0.1, "ALIVE"], [0.1, 5.3, None], [5.3, 80.0, "STANDBY"]],
        },
        "servers": {"spark82": [[-40.0, 80.0, "follower"]], "spark83": [[-40.0, 80.0, "leader"]]},
        "jobs": [[at, at + 1.2, at != 20] for at in range(-38, 78, 2)],
        "shells": {"option": [[at, at + 1.5, True] for at in range(-38, 78, 3)]},
        "submissions": [[at, at + 0.4, at != 1, f"key-{at}"] for at in range(-35, 70)],
        "workers_alive": [[-40.0, 2], [0.0, 0], [0.887, 2]],
        "leaderless": [[0.0, 0.854]],
        "faults": [[0.0, 5.0, "kill"]],
        **more,
    }


def made(
    drill: str = "leader_kill",
    checks: list[dict[str, Any]] | None = None,
    daemons: str = "sparkd",
    time: str = "2026-11-21T18:21:27+00:00",
    run: tuple[int, int] = (1, 1),
    deployment: str = "lab",
    aborted: str = "",
    refused: str = "",
    **evaluated: Any,
) -> dict[str, Any]:
    plan = {
        "drill": drill,
        "title": "The leading master is killed",
        "group": "leader",
        "run": {"number": run[0], "of": run[1]},
    }
    fault = {
        "name": "kill",
        "what": "SIGKILL of the leading master",
        "host": "spark83",
        "where": "host",
        "at_s": 0.0,
        "healed_at_s": 5.0,
        "healed_by": "drill",
        "pid": 15113,
    }
    about = About("lab", daemons, deployment, {"spark": "4.3.0", "ansible": "2.19.14"}, "e19f", time, zero=1795285177.148)
    reported = {
        "checks": [check()] if checks is None else checks,
        "measured": {"old_leader": "spark83", "new_leader": "spark82"},
        "series": series(),
        "timeline": [{"at_s": 0.854, "where": "spark82", "event": "ALIVE", "kind": "master"}],
        **evaluated,
    }
    return build_report(plan, about, reported, [] if refused else [fault], aborted, refused)
