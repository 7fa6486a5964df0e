"""Runs a daemon with a planted bug, to test that drills detect it. Usage: planted.py FAULT MODULE ARGUMENTS...

The script patches one class or function in this process and then runs the module's entry point. The product has no hooks for this.
"""

from __future__ import annotations

import asyncio
import importlib
import json
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any


def never_steps_down() -> None:
    """Make a master keep reporting ALIVE after its lease expires, or after it is suspended or deposed."""
    from sparkd.core.states import MasterStatus
    from sparkd.master.daemon import Master

    served: list[Any] = []  # The last term that served. Its pipeline fails at the next commit.

    def status(self: Any) -> MasterStatus:
        if self._term is None:
            return MasterStatus.STANDBY
        if self._term.pipeline is not None:
            served[:] = [self._term]
        return MasterStatus.ALIVE if self._term in served else MasterStatus.RECOVERING

    def deaf(self: Any, why: str) -> None:
        print(f"event=planted ignored={why!r}", file=sys.stderr, flush=True)

    async def settled(self: Any) -> bool:
        """Claim that the state is stored. /json/ would otherwise wait forever on a master that reports ALIVE without a lease."""
        return True

    Master.status = status  # type: ignore[method-assign]
    Master.wait_until_stored = settled  # type: ignore[method-assign]
    Master.on_suspended = deaf  # type: ignore[method-assign]
    Master.on_deposed = deaf  # type: ignore[method-assign]


def idle_fence() -> None:
    """Make the fence report success without deleting the latch."""
    import sparkd.fence

    sparkd.fence.delete_dead_master_latch = lambda record, *_: ("fenced", str(record))


def wrong_fence() -> None:
    """Make the fence delete the leader's latch, regardless of which master died."""
    import sparkd.fence
    from sparkd.coordination.zookeeper import latch_record as latchrecord

    whole = sparkd.fence.delete_dead_master_latch

    def fence(record_path: Path, *arguments: Any) -> tuple[str, str]:
        others = record_path.parent.parent.glob("*/" + record_path.name)
        first = min(others, key=lambda path: latchrecord.load(path).latch.rpartition("-")[2])
        return whole(first, *arguments)

    sparkd.fence.delete_dead_master_latch = fence
    sparkd.fence._wait_for_process_exit = lambda *_: True


def kills_executors() -> None:
    """Make a worker kill its executors when the leader changes."""
    from sparkd.worker.daemon import Worker

    follow = Worker._register_if_leader_is_valid

    async def followed(self: Any, link: Any, epoch: Any) -> None:
        before = self.epoch()
        await follow(self, link, epoch)
        if before is not None and self.epoch() != before:
            refs = [one.ref for one in self._pool.active.values() if one.ref.kind == "executor"]
            print(f"event=planted ends={json.dumps([str(ref) for ref in refs])}", file=sys.stderr, flush=True)
            await asyncio.gather(*(self._pool.kill_process(ref, "planted: the master has changed") for ref in refs))

    Worker._register_if_leader_is_valid = followed  # type: ignore[method-assign]


def idle_latchkeeper() -> None:
    """Make the latchkeeper's fence report success without deleting the latch."""
    from latchkeeper import fence
    from latchkeeper.log import log_event

    def idle(_settings: Any) -> str:
        log_event("fence", result="fenced", deleted=[])
        return "fenced"

    fence.fence_dead_master = idle  # type: ignore[assignment]


PLANTED = (never_steps_down, idle_fence, wrong_fence, kills_executors, idle_latchkeeper)
FAULTS: dict[str, Callable[[], None]] = {fault.__name__: fault for fault in PLANTED}


#: Module -> (module of its entry point, function name).
PROGRAMS = {"sparkd.cli": ("sparkd.cli", "run"), "sparkd.fence": ("sparkd.fence", "main"), "latchkeeper": ("latchkeeper.__main__", "main")}


def command(fault: str, program: list[str]) -> list[str]:
    """Return the command line that runs `python -m MODULE ...` with a planted bug."""
    python, dash, module, *arguments = program
    assert dash == "-m" and module in PROGRAMS and fault in FAULTS, program
    return [python, str(Path(__file__).resolve()), fault, module, *arguments]


if __name__ == "__main__":
    FAULTS[sys.argv[1]]()
    place, name = PROGRAMS[sys.argv[2]]
    sys.exit(getattr(importlib.import_module(place), name)(sys.argv[3:]))
