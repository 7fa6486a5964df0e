"""The backup file format that `sparkd records` writes and reads. No I/O.

A backup is one JSON object with the cluster id, the time of the backup, each record exactly as stored, and a checksum over all of these.
"""

from __future__ import annotations

import hashlib
import json
import time
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ..core import schedule_records
from ..core.uploads import RESUBMISSION
from ..core.values import Record
from . import epoch as epochs
from . import records
from .api import CoordinationError
from .zookeeper import layout

FORMAT = 1
WHAT = "records of sparkd"
#: Maximum size of a backup in bytes. A cluster with 10,000 drivers needs about 20 MB.
LIMIT = 256 * 1024 * 1024
#: Assumed maximum growth per second of the epoch number, which identifies each new leader. Epoch numbers derive from ZooKeeper's
#: transaction id (zxid). The zxid grows by 2**32 with each election among the ZooKeeper servers. This value assumes one election a second.
EPOCH_GROWTH_PER_S = 1 << 32
MAX_EPOCH_NUMBER = 1 << 62
#: Kind and name of the record that holds the id counters and the time of the last restored backup.
COUNTERS = ("meta", "counters")


class BadBackup(CoordinationError):
    """The data is not a valid backup. The message gives the reason."""


@dataclass(frozen=True, slots=True)
class Backup:
    """A store's records at one point in time.

    `number` is the epoch number (term number) of the last leader. `led` is true if a leader was running during the backup. That leader
    may have changed the store after the backup was taken.
    """

    cluster_id: str
    number: int
    made_ms: int
    led: bool
    mode: str
    raws: Mapping[tuple[str, str], bytes]  # Encoded records by (kind, node name).
    version: int = 0  # Version of the znode that every commit updates. Only a master's snapshot file sets this field; 0 means unknown.

    def decoded_records(self) -> list[records.Decoded]:
        """Return the decoded records, sorted by kind and then in the order in which they were first stored."""
        found = [records.decode(raw, kind, name) for (kind, name), raw in self.raws.items()]
        return sorted(found, key=lambda one: (one.kind, one.order, one.id))


def encode(backup: Backup) -> bytes:
    """Serialize a backup as JSON. Raises BadBackup if the result exceeds LIMIT."""
    rows = [[kind, name, raw.decode("utf-8")] for (kind, name), raw in sorted(backup.raws.items())]
    head: dict[str, Any] = {"format": FORMAT, "what": WHAT, "cluster_id": backup.cluster_id, "number": backup.number}
    head |= {"made_ms": backup.made_ms, "led": backup.led, "mode": backup.mode}
    if backup.version:
        head["version"] = backup.version
    raw = json.dumps({**head, "sha256": _compute_checksum(head, rows), "records": rows}, indent=0, ensure_ascii=True).encode() + b"\n"
    if len(raw) > LIMIT:
        raise BadBackup(f"the backup would have {len(raw)} bytes, which exceeds the limit of {LIMIT}")
    return raw


def decode(raw: bytes) -> Backup:
    """Parse a backup and validate every record in it. Raises BadBackup."""
    if len(raw) > LIMIT:
        raise BadBackup(f"the file is larger than the backup size limit of {LIMIT} bytes")
    try:
        value = json.loads(raw.decode("utf-8"))
    except (ValueError, RecursionError):
        raise BadBackup("the file is not valid JSON: it is truncated, corrupt or not a backup") from None
    if not isinstance(value, dict) or value.get("what") != WHAT:
        raise BadBackup("the file is not a backup of sparkd records")
    if value.get("format") != FORMAT:
        raise BadBackup(f"the backup has format {value.get('format')!r}, but this version of sparkd reads only format {FORMAT}")
    rows, sha256 = value.pop("records", None), value.pop("sha256", None)
    if not isinstance(rows, list) or not all(
        isinstance(row, list) and len(row) == 3 and all(isinstance(one, str) for one in row) for row in rows
    ):
        raise BadBackup("the backup's record list is malformed")
    if sha256 != _compute_checksum(value, rows):
        raise BadBackup("the backup's checksum does not match: the file is truncated or was modified")
    try:
        backup = Backup(
            value["cluster_id"],
            value["number"],
            value["made_ms"],
            value["led"],
            value["mode"],
            {(kind, name): text.encode() for kind, name, text in rows},
            value.get("version", 0),
        )
    except KeyError as error:
        raise BadBackup(f"the backup lacks the field {error}") from None
    numbers = (backup.number, backup.made_ms, backup.version)
    if (
        not isinstance(backup.cluster_id, str)
        or not epochs.is_valid_cluster_id(backup.cluster_id)
        or not all(type(one) is int and one >= 0 for one in numbers)
    ):
        raise BadBackup("the backup has an invalid cluster id, epoch number, timestamp or version")
    for (kind, name), text in backup.raws.items():
        if kind not in layout.KINDS:
            raise BadBackup(f"the backup contains a record of kind {kind!r}, which this version of sparkd does not support")
        try:
            records.decode(text, kind, name)
        except records.Unreadable as error:
            raise BadBackup(f"{kind} {records.node_name_to_record_id(name)}: {error}") from None
    return backup


def _compute_checksum(head: Mapping[str, Any], rows: Sequence[Sequence[str]]) -> str:
    return hashlib.sha256(json.dumps([sorted(head.items()), rows], ensure_ascii=True).encode()).hexdigest()


def min_epoch_after_restore(backup: Backup, now_ms: int) -> int:
    """Return a minimum epoch number for the restored cluster, higher than the epoch of any leader elected since the backup.

    Each new leader has a higher epoch number. Workers keep the highest number that they have seen, and reject a leader with a lower number.
    Raises BadBackup if the backup's age is implausible.
    """
    passed_s = max(0, now_ms - backup.made_ms) // 1000 + 1
    number = backup.number + passed_s * EPOCH_GROWTH_PER_S
    if number > MAX_EPOCH_NUMBER:
        raise BadBackup(f"the backup is {passed_s // 86_400} days old according to this host's clock; check that the clock is correct")
    return number


def is_inactive_record(kind: str, record: Record) -> bool:
    """Return whether a record is inactive: a finished driver or application, a dead worker, or internal bookkeeping (kind "meta")."""
    if kind == "driver":
        return record.get("state") in ("FINISHED", "FAILED", "KILLED", "ERROR")
    if kind == "application":
        return record.get("state") in ("FINISHED", "FAILED", "KILLED")
    return kind == "meta" or (kind == "worker" and record.get("state") == "DEAD")


def active_record_ids(found: Iterable[records.Decoded]) -> list[str]:
    """Return the ids of schedules, and of active drivers, applications and workers. Executors belong to an application, and are omitted."""
    return [one.id for one in found if _is_schedule(one) or (one.kind != "executor" and not is_inactive_record(one.kind, one.record))]


def _is_schedule(record: records.Decoded) -> bool:
    return schedule_records.effective_record_kind(record.kind, record.id) == schedule_records.KIND


def find_restore_blockers(store: Backup, cluster_id: str, ignored: Collection[str] = ()) -> list[str]:
    """Return the ids of the records that prevent restoring cluster `cluster_id` into the store.

    Schedules, and unfinished drivers and applications, block a restore. Applications whose name is in `ignored` never count, in any state.

    Live workers alone do not block a restore, because workers also register with a new, empty cluster. There is one exception: the store
    already belongs to `cluster_id` and holds finished drivers or applications. That cluster is in use, and a restore would roll it back.
    """
    found = store.decoded_records()
    if not store.cluster_id:  # An import writes the cluster id last, so any records here were left by an interrupted import.
        return active_record_ids(found)
    work = [record for record in found if record.kind in ("driver", "application")]
    work = [one for one in work if one.kind == "driver" or one.record.get("description", {}).get("name") not in ignored]
    work += filter(_is_schedule, found)
    in_service = bool(work) and store.cluster_id == cluster_id
    return active_record_ids(work) or (active_record_ids(found) if in_service else [])


def is_restored_from_backup(store: Backup, backup: Backup) -> bool:
    """Return whether the store's cluster was last restored from this backup."""
    raw = store.raws.get(COUNTERS)
    return store.cluster_id == backup.cluster_id and raw is not None and _decode_counters(raw).record.get("copied_ms") == backup.made_ms


def records_with_backup_time(backup: Backup) -> dict[tuple[str, str], bytes]:
    """Return the backup's records, with the backup's time added to the COUNTERS record.

    `is_restored_from_backup` later reads that time to recognize which backup was restored.
    """
    raws = dict(backup.raws)
    if COUNTERS in raws:
        counters = _decode_counters(raws[COUNTERS])
        raws[COUNTERS] = records.encode(*COUNTERS, counters.order, {**counters.record, "copied_ms": backup.made_ms})
    return raws


def _decode_counters(raw: bytes) -> records.Decoded:
    return records.decode(raw, *COUNTERS)


def describe_missing_uploads(backup: Backup, stored: Collection[str], most: int = 50) -> list[str]:
    """Return the report on the unfinished drivers and schedules that have an upload whose hash is not in `stored`.

    The report names up to `most` drivers.
    """
    found = backup.decoded_records()
    active = [one for one in found if one.kind == "driver" and not is_inactive_record(one.kind, one.record)]
    ids = [one.id for one in active if _lacks_uploads(one.record.get("description", {}), stored)]
    names = [one.id.removeprefix(schedule_records.PREFIX) for one in found if _is_schedule(one) and _lacks_uploads(one.record, stored)]
    report = _describe_missing_driver_files(ids, most)
    if names:
        report.append(f"Schedules whose uploaded files are missing on this master: {', '.join(names)}. Submit these schedules again.")
    return report


def _lacks_uploads(record: Record, stored: Collection[str]) -> bool:
    return any(upload["sha256"] not in stored for upload in record.get("uploads", ()))


def _describe_missing_driver_files(ids: Sequence[str], most: int) -> list[str]:
    if not ids:
        return []
    return [
        f"Drivers whose uploaded files are missing on this master: {len(ids)} ({', '.join(ids[:most])}{', ...' * (len(ids) > most)}).",
        "A backup contains no uploads. If such a driver starts and no master has its files, it waits for 10 minutes and then fails.",
        f"{RESUBMISSION}.",
    ]


def format_summary(backup: Backup) -> list[str]:
    """Return a human-readable summary of the backup as a list of lines."""
    counts: dict[str, Counter[str]] = {}
    for one in backup.decoded_records():
        if one.kind != "meta":
            counts.setdefault(one.kind, Counter())[str(one.record.get("state"))] += 1
    when = time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(backup.made_ms / 1000))
    led = "while a master was leader" if backup.led else "while there was no leader"
    lines = [f"cluster {backup.cluster_id}, last epoch {backup.number}, {backup.mode}, read {when} {led}"]
    lines += [
        f"{kind}s: {', '.join(f'{count} {state}' for state, count in sorted(states.items()))}" for kind, states in sorted(counts.items())
    ]
    if names := [one.id.removeprefix(schedule_records.PREFIX) for one in backup.decoded_records() if _is_schedule(one)]:
        lines.append(f"schedules: {', '.join(sorted(names))}")
    return lines if counts or names else [*lines, "no records"]
