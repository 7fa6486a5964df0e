"""The body of GET /sparkd/v1/jobs. No I/O."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import asdict, fields

from ..core.cluster import Cluster
from .jobs import JobFilter, JobRow, estimate_row_cost, job_list, job_row
from .json_body import JsonBody, encode_object
from .responses import BadBody
from .steps import Budget, Steps, map_in_steps

#: Tens of thousands of drivers can be queued, and this listing has no pages.
MAX_QUEUED = 1000

_FIELDS = tuple(field.name for field in fields(JobRow))


def encode_jobs(cluster: Cluster, query: Mapping[str, str], now_ms: int, max_bytes: int | None) -> Steps[JsonBody]:
    """Encode the running, queued and completed jobs that a query selects. Raises BadBody."""
    last = _parse_completed_job_limit(query.get("last"))
    selection = JobFilter(query.get("name", ""), query.get("user", ""), query.get("queue", ""), query.get("state", "").upper())
    jobs = yield from job_list(cluster)
    matching = yield from selection.select_matching_jobs(cluster, jobs)
    queued = matching.queued[:MAX_QUEUED]
    completed = matching.completed[:last]
    rows = yield from map_in_steps(
        [*matching.running, *queued, *completed], lambda job: job_row(cluster, job, now_ms), estimate_row_cost, Budget()
    )
    body = {
        "jobs": map(_job_row_to_json, rows),
        "omitted_queued": len(matching.queued) - len(queued),
        "omitted_completed": len(matching.completed) - len(completed),
    }
    return (yield from encode_object(body, max_bytes))


def _parse_completed_job_limit(text: str | None) -> int | None:
    if text is None:
        return None
    if not re.fullmatch(r"[0-9]{1,9}", text):
        raise BadBody(400, f"last is {text[:64]!r}. Use a whole number from 0 to 999999999, or omit last to get all completed jobs.")
    return int(text)


def _job_row_to_json(row: JobRow) -> dict[str, object]:
    # asdict(row) would copy every value, which costs more than building the row.
    values = {name: getattr(row, name) for name in _FIELDS}
    return values | {"warnings": [asdict(warning) for warning in row.warnings]}
