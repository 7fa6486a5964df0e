"""Decide which unreachable hosts a run may skip. No I/O."""

import re
from collections.abc import Collection, Sequence

from ...module_utils.formatting import format_name_list
from ...module_utils.service_definitions import NON_WORKER_GROUPS
from .model import Problem, format_value
from .schema.results import ProbesByHost

VARIABLE = "preflight_max_unreachable_workers"
INVALID_LIMIT = (
    "The value must be a number of workers or a percentage of at most 100%.",
    f"set {VARIABLE} to a value such as 0, 3 or 10%.",
)

_LIMIT = re.compile(r"(?P<count>[0-9]{1,9})|(?P<percent>[0-9]{1,3}(?:\.[0-9]+)?) ?%")


def is_worker_only_host(group_names: Collection[str]) -> bool:
    """Return whether a host is in the group spark_workers and in no other service's group."""
    return "spark_workers" in group_names and not any(group in group_names for group in NON_WORKER_GROUPS)


def max_unreachable_workers(limit: object, workers: int) -> int | None:
    """Return how many of ``workers`` may be unreachable, or None if ``limit`` is neither a count nor a percentage.

    A percentage is rounded down, but any percentage above 0 allows at least one worker.
    """
    match = _LIMIT.fullmatch(str(limit).strip())
    if not match:
        return None
    if match["count"]:
        return int(match["count"])
    percent = float(match["percent"])
    if percent > 100:
        return None
    return max(1, int(workers * percent / 100)) if percent else 0


def skipped_unreachable_workers(probes: ProbesByHost) -> list[str]:
    """Return the worker-only hosts that were excluded from the run because the preflight probe could not connect to them."""
    return [host for host, probe in probes.items() if probe.get("dropped")]


def check_unreachable_worker_limit(dropped: Sequence[str], workers: int, limit: object, *, switching: bool = False) -> list[Problem]:
    """Return the reason why the run cannot continue without the ``dropped`` workers, if there is one.

    ``workers`` is the size of the group spark_workers. ``switching`` is true if the run changes the daemon implementation.
    """
    allowed = max_unreachable_workers(limit, workers)
    if allowed is None:
        return [Problem((), VARIABLE, format_value(VARIABLE, limit), *INVALID_LIMIT)]
    if dropped and switching:
        problem = f"Switching the daemon implementation needs every worker. Unreachable: {format_name_list(dropped)}."
        return [Problem(tuple(dropped), "spark_daemons", "", problem, "repair these hosts, or remove them from the group spark_workers.")]
    if len(dropped) > allowed:
        problem = f"Unreachable workers: {len(dropped)} of {workers}. A run may skip at most {allowed}."
        fix = f"repair these hosts, exclude them with --limit, or pass -e {VARIABLE}={len(dropped)}."
        return [Problem(tuple(dropped), VARIABLE, format_value(VARIABLE, limit), problem, fix)]
    return []


def describe_skipped_workers(dropped: Sequence[str]) -> str:
    """Return the message that names every skipped worker."""
    count = "1 unreachable worker" if len(dropped) == 1 else f"{len(dropped)} unreachable workers"
    return f"This run skips {count}: {', '.join(dropped)}. Run the playbook again after the repair."


def describe_hosts_outside_limit(excluded: Sequence[str]) -> str:
    """Return the message about the hosts that --limit excludes from a deployment."""
    return (
        f"--limit excludes {format_name_list(excluded)}. An excluded host needs another run of site.yml, "
        "unless it already has the changes of this run."
    )
