"""The part of a cluster that a client may see. No I/O."""

from __future__ import annotations

import copy
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from operator import attrgetter
from typing import TypeVar

from . import ownership
from .cluster import Cluster
from .entities import Application, Driver, Worker
from .explain import waiting
from .schedule_records import Schedule

E = TypeVar("E", Driver, Application)

#: Replaces the reason for a worker's exclusion, which quotes the error of any user's process.
EXCLUDED = "processes failed to start on it"
#: A word without leading and trailing periods. If a match could start at a period, a name of many periods would take quadratic time.
_WORD = re.compile(r"[^\s,;:()`.](?:[^\s,;:()`]*[^\s,;:()`.])?")


def cluster_view_for_client(cluster: Cluster, client: ownership.Client) -> Cluster:
    """Return the cluster itself if the client may read all work, and otherwise a view with its own and its managed users' work."""
    return cluster if ownership.may_read_all_work(client) else _OwnWork(cluster, client)


class _OwnWork(Cluster):
    """A read-only view for one request. It has no state of its own, so a method of Cluster that is not overridden fails."""

    def __init__(self, cluster: Cluster, client: ownership.Client) -> None:
        self.policy, self._all, self._client = cluster.policy, cluster, client

    def _entity_if_visible(self, entity: E | None) -> E | None:
        return entity if entity is not None and ownership.may_read_work(self._client, entity.description.owner) else None

    def _select_visible_entities(self, entities: Mapping[str, E]) -> dict[str, E]:
        return {key: entity for key, entity in entities.items() if self._entity_if_visible(entity)}

    def find_driver(self, driver_id: str) -> Driver | None:
        return self._entity_if_visible(self._all.find_driver(driver_id))

    def find_application(self, app_id: str) -> Application | None:
        return self._entity_if_visible(self._all.find_application(app_id))

    def is_entity_visible(self, entity_id: str) -> bool:
        return bool(self.find_driver(entity_id) or self.find_application(entity_id))

    @property
    def drivers(self) -> Mapping[str, Driver]:
        owners = {name for name in (self._client.name, *self._client.manages) if ownership.may_read_work(self._client, name)}
        if len(owners) == 1:
            return self._all.active_drivers_of_owner(*owners)
        drivers = [driver for owner in owners for driver in self._all.active_drivers_of_owner(owner).values()]
        return {driver.id: driver for driver in sorted(drivers, key=attrgetter("number"))}  # Paging relies on the submission order.

    @property
    def completed_drivers(self) -> Mapping[str, Driver]:
        return self._select_visible_entities(self._all.completed_drivers)

    @property
    def applications(self) -> Mapping[str, Application]:
        return self._select_visible_entities(self._all.applications)

    @property
    def completed_applications(self) -> Mapping[str, Application]:
        return self._select_visible_entities(self._all.completed_applications)

    @property
    def schedules(self) -> Mapping[str, Schedule]:
        return {name: schedule for name, schedule in self._all.schedules.items() if ownership.may_read_work(self._client, schedule.owner)}

    @cached_property
    def workers(self) -> Mapping[str, Worker]:
        workers = dict(self._all.workers)
        for worker in self._all.workers.values():
            if worker.aside is not None:
                workers[worker.id] = copy.copy(worker)
                workers[worker.id].aside = replace(worker.aside, why=EXCLUDED)
        return workers

    @property
    def queued_driver_count(self) -> int:
        return self._all.queued_driver_count

    @property
    def last_event_ms(self) -> int:
        return self._all.last_event_ms

    def applications_of_driver(self, driver_id: str) -> tuple[Application, ...]:
        return tuple(filter(self._entity_if_visible, self._all.applications_of_driver(driver_id)))

    def reservation_statuses(self) -> tuple[waiting.ReservationStatus, ...]:
        return tuple(one for one in self._all.reservation_statuses() if self.is_entity_visible(one.owner))

    def queue_statuses(self) -> tuple[waiting.QueueStatus, ...]:
        return self._all.queue_statuses()

    def effective_queue_name(self, entity: Driver | Application) -> str:
        return self._all.effective_queue_name(entity)

    def waiting_reason(self, entity_id: str) -> str:
        return self._all.waiting_reason(entity_id) if self.is_entity_visible(entity_id) else ""

    def describe_executor_shortage(self, application: Application) -> str:
        return self._all.describe_executor_shortage(application)

    def driver_no_executors_warning(
        self, driver_id: str, started: Sequence[Application], shows: Callable[[str], bool] | None = None
    ) -> str:
        return (
            self._all.driver_no_executors_warning(driver_id, started, shows or self.is_entity_visible)
            if self.is_entity_visible(driver_id)
            else ""
        )

    def application_no_executors_warning(self, application: Application, shows: Callable[[str], bool] | None = None) -> str:
        return self._all.application_no_executors_warning(application, shows or self.is_entity_visible)

    def job_cannot_run_warning(self, entity: Driver | Application, started: Sequence[Application]) -> str:
        return self._all.job_cannot_run_warning(entity, started)

    def job_heap_sizes_mb(self, driver: Driver, started: Sequence[Application]) -> dict[str, int]:
        return self._all.job_heap_sizes_mb(driver, started)

    def explain_entity_state(self, entity_id: str, ahead: int | None = None) -> tuple[str, ...]:
        if self.is_entity_visible(entity_id):
            return tuple(map(self._redact_other_users_work, self._all.explain_entity_state(entity_id, ahead)))
        return self._all.explain_entity_state(entity_id)[:1] if entity_id in self.workers else ()

    def _redact_other_users_work(self, sentence: str) -> str:
        """Cut a sentence at the colon that introduces the id of another user's work. Names always follow an id."""
        for word in _WORD.finditer(sentence):
            if (self._all.find_driver(word[0]) or self._all.find_application(word[0])) and not self.is_entity_visible(word[0]):
                head = sentence[: word.start()].rpartition(": ")[0]
                return f"{head}." if head and head.count("(") == head.count(")") else "Work of other users holds capacity."
            if (worker := self._all.workers.get(word[0])) and worker.aside is not None and worker.aside.why in sentence:
                return f"Worker {worker.id} is excluded: {EXCLUDED}."
        return sentence
