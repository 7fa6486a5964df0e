"""A random scenario in which a host never returns and no operator intervenes. All jobs use options that promise a recovery."""

from __future__ import annotations

from typing import Any

from sim_checks import Request
from sim_nodes import DISCONNECT_TIMEOUT_S
from sim_scenario import Scenario

from sparkd.core.values import DriverDescription

LONG_JOB_S = 25.0  # Such a job outlasts the disconnect timeout and the leader's margin, so an overlap is visible.
LATER_SUBMISSIONS_S = 60.0
RECIPES: tuple[dict[str, Any], ...] = (
    {"disconnect_timeout_s": DISCONNECT_TIMEOUT_S},
    {"disconnect_timeout_s": DISCONNECT_TIMEOUT_S, "retries": 1},
    {"disconnect_timeout_s": DISCONNECT_TIMEOUT_S, "supervise": True},
    {"disconnect_timeout_s": DISCONNECT_TIMEOUT_S, "supervise": True, "exclusive": "strict stream", "replace": True},
    {"supervise": True, "exclusive": "stream", "replace": True},
    {"exclusive": "nightly", "timeout_s": 20.0, "grace_s": 1.0},
)


class DeadHosts(Scenario):
    """After the usual faults, one host loses power for good, another host is isolated or frozen, and the leader is killed."""

    def _submit(self, number: int) -> None:
        self._submit_job(f"job-{number}", self.random.choice(RECIPES), self.random.choice((0.5, 3.0, LONG_JOB_S)))

    def _submit_job(self, name: str, options: dict[str, Any], seconds: float) -> None:
        request = self.checks.requests[name] = Request(name, name, options.get("supervise", False))
        request.has_disconnect_timeout = "disconnect_timeout_s" in options
        fields = options | self._choose_writes(seconds)
        self._ask(request, DriverDescription("command", name, ("job", str(seconds), "0"), memory_mb=128, **fields))

    def _kill_driver(self) -> None:
        """Do nothing, because no operator may resolve a lost attempt."""

    def _recover(self) -> None:
        super()._recover()
        self.runtime.after(6 * self.random.random(), self._lose_hosts)
        self.runtime.after(25 * self.random.random(), self._kill_leader)
        self.runtime.run(self.runtime.time + LATER_SUBMISSIONS_S)
        for options in RECIPES:
            if options.get("replace"):
                self._submit_job(f"next {options['exclusive']}", options, 0.5)

    def _lose_hosts(self) -> None:
        dead, unreachable, _ = self.random.sample(self.sim.hosts, 3)
        self.runtime.note(f"{dead.name} never returns")
        dead.fall()
        dead.gone = True
        seconds = 5 + 25 * self.random.random()
        if self.random.random() < 0.5:
            unreachable.pause(seconds)
            return
        for master in self.sim.masters:
            self._part(master.name, unreachable.name, seconds)

    def _kill_leader(self) -> None:
        for master in self.sim.alive():
            self._down(master, master.kill)
