"""The sparkd side of the differential test: the core runs in this process, and simulated workers execute its commands immediately."""

from __future__ import annotations

from collections import deque
from typing import Any

from sparkd.core import events
from sparkd.core.cluster import Cluster
from sparkd.core.effects import Answer, EndProcess, LaunchExecutor, Outcome
from sparkd.core.entities import Application
from sparkd.core.values import ApplicationDescription, Now, Policy, ProcessRef, ProcessReport, ResourceProfile, WorkerInfo
from sparkd.rpc.spark.messages import Profile
from sparkd.spark_peers.descriptions import to_resource_profile

#: Seconds between events. Executors run long enough that an exit does not count as a startup failure, which Apache does not track.
STEP_S = 20.0
#: (cores, memory in MiB, addresses by custom resource)
Size = tuple[int, int, dict[str, tuple[str, ...]]]
#: worker id -> (application name, executor id) -> executor size
Placement = dict[str, dict[tuple[str, int], Size]]


class CoreSide:
    """A new cluster for one event sequence."""

    def __init__(self, policy: Policy) -> None:
        self.cluster = Cluster(policy)
        self.time = 1000.0
        self.ids: dict[str, str] = {}  # application's name -> id
        self._token = 0
        self._answer = Answer(0, True, "")

    @property
    def now(self) -> Now:
        return Now(1_700_000_000_000 + int(self.time * 1000), self.time)

    def worker(self, info: WorkerInfo) -> None:
        """Register a worker."""
        self._event(events.WorkerRegistered(info))

    def register(self, name: str, asked: dict[str, Any]) -> None:
        """Register an application. `asked` holds the arguments for spark_peers.FakeApp."""
        profile = ResourceProfile(0, asked["executor_cores"], asked["executor_memory"], asked["resources"])
        description = ApplicationDescription(name, "fake", f"h:{len(self.ids)}", asked["cores_max"], asked["executors"], profile)
        self._token += 1
        self._event(events.RegisterApplication(self._token, description))
        assert self._answer.ok, self._answer
        self.ids[name] = self._answer.id

    def finish(self, name: str) -> None:
        """Unregister an application."""
        self._event(events.UnregisterApplication(self.ids[name]))

    def target(self, name: str, total: int, asked: Profile | None = None) -> None:
        """Set the executor target for a resource profile (default: the default profile), as dynamic allocation does."""
        if asked is None:
            self._event(events.RequestExecutors(1, self.ids[name], ((0, total),)))
            return
        default = self.application(name).description.profile
        self._event(events.RequestExecutors(1, self.ids[name], ((asked.id, total),), (to_resource_profile(asked, default),)))

    def give_back(self, name: str, executors: tuple[int, ...]) -> None:
        """Release executors, as dynamic allocation does."""
        self._event(events.KillExecutors(1, self.ids[name], executors))

    def exit(self, name: str, executor: int, code: int) -> None:
        """Let an executor exit with `code`."""
        found = self.application(name).executors[executor]
        self._event(
            events.ProcessChanged(found.worker_id, ProcessReport(found.process_ref, "EXITED", found.cores, found.memory_mb, 0, 0, 0, code))
        )

    def application(self, name: str) -> Application:
        """Return an active application by name."""
        return self.cluster.applications[self.ids[name]]

    def placement(self) -> Placement:
        """Return the executors on each worker."""
        found: Placement = {worker_id: {} for worker_id in self.cluster.workers}
        for application in self.cluster.applications.values():
            for one in application.executors.values():
                found[one.worker_id][application.description.name, one.id] = (one.cores, one.memory_mb, dict(one.resources))
        return found

    def document(self) -> dict[str, Any]:
        """Return the equivalent of the /json/ document."""
        return {"url": "spark://here", **self.cluster.state_as_spark_json(self.now.wall_ms), "status": "ALIVE"}

    def _event(self, event: events.Event) -> None:
        self.time += STEP_S
        for worker_id in self.cluster.workers:
            self.cluster.handle_event(events.WorkerHeartbeat(worker_id), self.now)
        todo = deque(self._carried_out(self.cluster.handle_event(event, self.now)))
        while True:
            while todo:
                todo += self._carried_out(self.cluster.handle_event(todo.popleft(), self.now))
            due = self.cluster.next_deadline()
            if due is None or due > self.time:
                return
            todo.append(events.Tick())

    def _carried_out(self, outcome: Outcome) -> list[events.Event]:
        """Return the reports that workers would send after executing the outcome's launch and kill commands."""
        output: list[events.Event] = []

        def reported_status(worker_id: str, ref: ProcessRef, state: str, size: tuple[int, int], code: int | None = None) -> None:
            output.append(events.ProcessChanged(worker_id, ProcessReport(ref, state, *size, exit_code=code)))

        for effect in outcome.effects:
            match effect:
                case Answer():
                    self._answer = effect
                case LaunchExecutor():
                    reported_status(effect.worker_id, effect.ref, "RUNNING", (effect.cores, effect.memory_mb))
                case EndProcess():
                    reported_status(effect.worker_id, effect.ref, "KILLED", (0, 0), 143)
        return output
