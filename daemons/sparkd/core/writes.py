"""The rule that an attempt that has begun an unrepeatable write is not repeated. No I/O.

A driver records such a write in a file before the write begins, and its worker reports that file (see processes/write_records.py). When the
leader gets the record depends on the job:

- If the job runs again after its disconnect timeout, its first write waits until the leader has stored the record. The leader's record is
  therefore complete even if the worker never reports again.
- Any other job does not wait. Its writes are `unreported` from its launch until the report of its exit.

`drivers.relaunch` enforces the rule.
"""

from __future__ import annotations

from dataclasses import replace

from .effects import AckJournal
from .entities import Driver, Worker
from .features import WRITE_RECORDS
from .state import ClusterState
from .states import WorkerState
from .values import REPEAT_WRITES_PROPERTY, ProcessReport, StoredWrites, Writes

_WAYS_OUT = (
    'To allow a repetition, make the write idempotent, for example with INSERT OVERWRITE ... BY NAME (see "Write each row once" in the '
    "manual). If the program handles its own restart, submit it with `sparkd submit --repeat-writes`"
)


def has_unrecorded_spark_attempt(driver: Driver) -> bool:
    """Return whether a driver has run Spark without a record of its writes, as every driver of 0.8.0 has.

    The leader cannot determine whether a plain command has started Spark.
    """
    has_started = bool(driver.launched_ms or driver.runs or driver.past)
    return driver.writes is None and has_started and driver.description.kind != "command"


def start_record(driver: Driver, worker: Worker) -> None:
    """Prepare a driver's record for the attempt that is being launched on `worker`.

    The record is None if any attempt runs without one: on an older worker, after an unrecorded attempt, or in a job outside the rule.
    """
    description = driver.description
    # A plain command with an unrecorded attempt may have started Spark. It keeps no record, so that its Spark writes are rejected.
    can_record = WRITE_RECORDS in worker.info.features and not _has_unrecorded_past_attempt(driver)
    if description.records_writes and can_record:
        unreported = None if description.waits_for_stored_writes else True
        driver.writes = replace(driver.writes or Writes(), unreported=unreported)
    elif description.records_writes or driver.writes is None:
        driver.writes = None
    else:  # An operator has allowed the repetition, so this attempt records nothing.
        driver.writes = replace(driver.writes, unreported=True)


def record_unstarted_attempt(driver: Driver) -> None:
    """Record that the current attempt has no writes, because it never started."""
    if driver.writes is not None and driver.description.records_writes:
        driver.writes = replace(driver.writes, unreported=None)


def mark_restored_record_incomplete(driver: Driver) -> None:
    """Record that a driver may have begun writes after the restored snapshot was taken."""
    if driver.description.records_writes and not _has_unrecorded_past_attempt(driver):
        driver.writes = replace(driver.writes or Writes(), unreported=True)


def _has_unrecorded_past_attempt(driver: Driver) -> bool:
    return driver.writes is None and bool(driver.past)


def record_reported_writes(cluster: ClusterState, driver: Driver, process: ProcessReport) -> None:
    """Store the writes in a report of the current attempt. A running attempt gets a confirmation once they are stored."""
    reported = process.writes
    if reported is None:
        return
    is_running = process.state == "RUNNING"
    if is_running:
        cluster.queue_outgoing_message(AckJournal(driver.worker_id, 0, stored_writes=StoredWrites(process.ref, reported)))
    # A report without targets must not replace a record that says that other writes are unknown.
    if not reported.targets and (_has_unrecorded_past_attempt(driver) or not driver.description.records_writes):
        return
    merged = (driver.writes or Writes(unreported=True)).merged_with(reported)
    if not is_running:
        merged = replace(merged, unreported=None)
    if merged != driver.writes:
        driver.writes = merged
        cluster.mark_record_changed("driver", driver.id)


def allow_repetition(driver: Driver) -> None:
    """Declare that a driver handles its own restart, as `sparkd submit --repeat-writes` does."""
    properties = {**driver.description.properties, REPEAT_WRITES_PROPERTY: "false"}
    driver.description = replace(driver.description, properties=properties)


def find_repetition_blocker(driver: Driver) -> str:
    """Return the clause that says why an active driver's writes forbid another attempt, or ""."""
    if not driver.description.records_writes:
        return ""
    if has_unrecorded_spark_attempt(driver):
        return "it may have begun to write, and an older sparkd started it without a record of its writes"
    if driver.writes is None:
        return ""
    if driver.writes.targets:
        return f"it has begun to write to {', '.join(driver.writes.targets)}"
    if driver.writes.unreported:
        return "it may have begun to write, and its worker has not reported a readable record of its writes"
    return ""


def format_blocked_message(driver: Driver, cause: str) -> str:
    """Return the message of a job that fails because it must not be repeated. `cause` says why its last attempt ended."""
    if driver.writes is not None and driver.writes.targets:
        result = "Each of these targets" if len(driver.writes.targets) > 1 else "That target"
    else:
        result = "Each target of the job"
    message = (
        f"{cause}; the job is not repeated, because {find_repetition_blocker(driver)}. "
        f"{result} may have none, some or all of the rows. {_WAYS_OUT}"
    )
    if driver.description.is_started_by_schedule:
        return f"{message}. To repeat only this run, remove its rows, and pass --repeat-writes to `sparkd schedule run`"
    return message


def format_give_up_choices(driver: Driver) -> str:
    """Return the sentences that list what an operator can do about a lost attempt that must not be repeated."""
    return (
        f"The job cannot run again safely, because {find_repetition_blocker(driver)}. Wait until its worker reconnects. "
        f"If you are sure that the attempt has ended, end the job with `sparkd kill {driver.id}` and then "
        f"`sparkd kill --give-up {driver.id}`, or retry it with `sparkd kill --give-up --repeat-writes {driver.id}`, "
        "which can write its rows twice."
    )


def find_other_host(cluster: ClusterState, worker_id: str) -> str:
    """Return the host of a worker to which a driver could move, or "" if there is only one worker.

    A worker that is not DEAD is preferred, and then a worker on another host.
    """
    own_host = cluster.workers[worker_id].info.host
    best_host = ""
    best_rank = (False, False)
    for other in cluster.workers.values():
        if other.id == worker_id:
            continue
        rank = (other.state is not WorkerState.DEAD, other.info.host != own_host)
        if all(rank):
            return other.info.host
        if not best_host or rank > best_rank:
            best_host = other.info.host
            best_rank = rank
    return best_host
