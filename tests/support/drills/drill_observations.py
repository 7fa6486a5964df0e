"""Build the lines that a drill's observer and its actions record."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Mapping
from typing import Any
from unittest.mock import MagicMock

from ansible.parsing.dataloader import DataLoader
from ansible.playbook.task import Task
from ansible.template import Templar

TICK = 0.05
WALL = 1_000_000.0  # The wall-clock time at monotonic time 0.
Responder = Callable[[float], dict[str, Any]]


def page(**changes: Any) -> dict[str, Any]:
    """Return the response of a healthy leader."""
    return {"status": "ALIVE", "alive_workers": 2, "workers_cores": 8, "cores_used": 3, "memory_used_mb": 1536, "epoch": 1, **changes}


STANDBY = {"status": "STANDBY", "alive_workers": 0, "workers_cores": 0, "cores_used": 0, "memory_used_mb": 0, "epoch": None}
GONE = {"status": None, "error": "ConnectionRefusedError: [Errno 111] Connection refused"}


def lines(end: float = 40.0, **masters: Responder) -> Iterator[str]:
    """Return the observer's lines. By default, master a leads until 20 s and master b leads from 21 s."""
    output: dict[str, Responder] = {
        "a": lambda at: page() if at < 20 else GONE if at < 23 else STANDBY,
        "b": lambda at: STANDBY if at < 21 else page(epoch=2),
        **masters,
    }
    yield json.dumps({"kind": "start", "monotonic": 0.0, "wall": WALL})
    for tick in range(int(end / TICK)):
        for number, (name, respond) in enumerate(output.items()):
            begin = tick * TICK + number * 0.01
            yield json.dumps({"kind": "master", "name": name, "begin": begin, "end": begin + 0.005, **respond(begin)})


def noted(number: int, host: str = "w1", begin: float | None = None, end: bool = True, pid: int = 0) -> list[str]:
    at = WALL + (number + 0.5 if begin is None else begin)
    entry = {"id": f"k-{number}", "host": host, "pid": pid or 100 + number}
    output = [{**entry, "event": "start", "at": at}, *([{**entry, "event": "end", "at": at + 1.5}] if end else [])]
    return [json.dumps(one) for one in output]


def state(number: int, *output: str, worker: str = "worker-1-10.0.0.1-7078", **more: object) -> list[str]:
    entry = {"kind": "driver", "id": f"d-{number}", "worker": worker, **more}
    return [json.dumps({**entry, "at": number + 1.0 + place, "state": one}) for place, one in enumerate(output)]


def acted(plugin: Any, arguments: Mapping[str, Any], variables: Mapping[str, Any] | None = None, check: bool = False) -> dict[str, Any]:
    """Run an action plugin and return its result, discarding its display output."""
    task = Task()
    task.action, task.args, task.check_mode, task.async_val = plugin.__module__.rpartition(".")[2], dict(arguments), check, 0
    known, loader = dict(variables or {}), DataLoader()
    one = plugin(task, MagicMock(), MagicMock(), loader, Templar(loader, known), MagicMock())
    one._display = MagicMock()
    reported: dict[str, Any] = one.run(None, known)
    return reported
