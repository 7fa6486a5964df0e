"""The filters of the leader's status page, which select jobs by name, user, queue and state. No I/O."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from ...core.cluster import Cluster
from ...core.states import ApplicationState, DriverState
from ..jobs import JobFilter, JobList
from ..steps import Steps

STATES = tuple(sorted({str(state) for kind in (DriverState, ApplicationState) for state in kind}))


@dataclass(frozen=True, slots=True)
class Filters:
    """The query parameters of the same names. An empty filter matches everything. The parameter `queue` is a page number."""

    name: str = ""
    user: str = ""
    in_queue: str = ""
    state: str = ""

    @classmethod
    def from_query(cls, query: Mapping[str, str]) -> Filters:
        """Return the filters of a request."""
        name, user, in_queue, state = (query.get(key, "")[:200].strip() for key in ("name", "user", "in_queue", "state"))
        return cls(name, user, in_queue, state.upper())

    def __bool__(self) -> bool:
        """Return whether any filter is set."""
        return bool(self.name or self.user or self.in_queue or self.state)

    def select_matching_jobs(self, cluster: Cluster, jobs: JobList) -> Steps[JobList]:
        """Return the matching jobs."""
        return JobFilter(self.name, self.user, self.in_queue, self.state).select_matching_jobs(cluster, jobs)
