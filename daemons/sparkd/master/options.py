"""Checks a submission's job options against the releases of the masters and workers, and against the cluster's timeouts. No I/O."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from ..coordination.api import MasterAddress
from ..core import job_options
from ..core.entities import Worker
from ..core.values import DriverDescription
from ..settings import MasterSettings


class UnsupportedOption(Exception):
    """The cluster cannot enforce an option of a submission."""


def admit_options(
    description: DriverDescription, settings: MasterSettings, masters: Sequence[MasterAddress], workers: Collection[Worker]
) -> DriverDescription:
    """Return a submission with the disconnect timeout that its options imply, if all daemons support that. Raises UnsupportedOption."""
    options = job_options.chosen(description)
    if not options:
        return description
    without_options = [master.url for master in masters if master.older]
    without_disconnect = [master.url for master in masters if master.lacks_disconnect_timeouts]
    for worker in workers:  # In mode FILESYSTEM, only the workers have contact with the standbys.
        if worker.connected:
            without_options += worker.info.older_masters
            without_disconnect += worker.info.masters_without_disconnect_timeouts
    if without_options:
        raise _older_master(without_options[0], ", ".join(options))
    policy = settings.policy
    minimum_s = job_options.min_disconnect_timeout_s(settings.recovery.session_timeout_s, policy.worker_timeout_s)
    if why := job_options.disconnect_problem(description, minimum_s):
        raise UnsupportedOption(why)
    if not without_disconnect:
        return job_options.with_implied_disconnect_timeout(description, workers, policy.max_grace_s, minimum_s)
    if description.disconnect_timeout_s is not None:
        raise _older_master(without_disconnect[0], "disconnect_timeout_s")
    return description


def _older_master(master: str, options: str) -> UnsupportedOption:
    return UnsupportedOption(f"The master {master} runs an older sparkd, which would ignore {options} after a failover. Upgrade it first.")
