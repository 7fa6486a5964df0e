"""Decide which deployment records a run writes. No I/O."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from ...module_utils.deployment.records import HostDeployment, Record, has_missed_change, newest_change_record

#: The number of hosts that store the expected digests after a run that includes no master.
COPIES_WITHOUT_MASTERS = 3


@dataclass(frozen=True)
class Run:
    """One run of site.yml or add_workers.yml."""

    release: str
    expected: dict[str, str]  # The digest of each cluster host's settings, including the hosts outside this run.
    hosts: Sequence[str]  # The hosts that this run deploys.
    masters: Collection[str]
    is_partial: bool
    now_s: float


def is_partial_run(tags: Collection[str], skipped_tags: Collection[str]) -> bool:
    """Return whether --tags or --skip-tags omits tasks that write files. The status detects omitted restarts without the records."""
    return "all" not in tags or any(tag == "certificates" or tag.endswith(("_install", "_configure")) for tag in skipped_tags)


def plan_deployment_records(run: Run, deployed: Mapping[str, HostDeployment]) -> dict[str, Record]:
    """Return the record that each host gets at the end of the run. `deployed` also has the probed hosts outside the run."""
    newest = newest_change_record(deployed.values())
    records = {host: deployment["record"] for host, deployment in deployed.items()}
    hosts = [host for host in run.hosts if _will_be_up_to_date(run, host, records[host], newest)]
    highest = max((record["change"] for record in records.values() if record), default=0)
    masters = [host for host in hosts if host in run.masters]
    if newest and newest["expected"] == run.expected and newest["change"] == highest:
        change = highest
        listing_hosts = masters or [host for host, record in records.items() if record and record["expected"]]
    else:
        # The time also orders the changes of two runs that reached no common host.
        change = max(highest + 1, int(run.now_s))
        listing_hosts = masters or hosts[:COPIES_WITHOUT_MASTERS]
    return {
        host: Record(
            release=run.release, settings=run.expected[host], change=change, expected=run.expected if host in listing_hosts else {}
        )
        for host in hosts
    }


def _will_be_up_to_date(run: Run, host: str, record: Record | None, newest: Record | None) -> bool:
    """Return whether the run brings a host up to date. A user selects tags for the present change, so they may omit an earlier change."""
    if not run.is_partial:
        return True
    return record is not None and record["release"] == run.release and not has_missed_change(host, record, newest)
