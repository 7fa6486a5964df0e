"""Name and list quarantined records, which are unreadable records that a leader moved out of the store. No I/O.

Every new leader reports these records until an operator deletes them.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from . import records
from .api import SetAside

#: Unreadable records are moved to a quarantine directory. A new leader reads at most this many of them to report why they are unreadable.
#: The remaining records are reported by name only.
READ_LIMIT = 100


def quarantine_entry_name(kind: str, node: str, number: int) -> str:
    """Return the name under which a record is quarantined. `number` is the current leader's epoch number."""
    return f"{kind}~{node}~{number}"


def list_quarantined_records(
    names: Iterable[str], parent: str, contents: Mapping[str, bytes | None], known: Iterable[SetAside]
) -> list[SetAside]:
    """Return the quarantined records under `parent`, except those in `known`. `contents` has the bytes of the records that were read."""
    seen = {item.where for item in known}
    return [
        SetAside(*_parse_kind_and_id(one), _quarantine_reason(one, contents.get(one)), f"{parent}/{one}")
        for one in sorted(names)
        if f"{parent}/{one}" not in seen
    ]


def _parse_kind_and_id(given: str) -> tuple[str, str]:
    kind, _, rest = given.partition("~")
    return kind, records.node_name_to_record_id(rest.rpartition("~")[0] or rest)


def _quarantine_reason(given: str, raw: bytes | None) -> str:
    kind, _, rest = given.partition("~")
    if raw is None or kind == "journal":
        return "quarantined by an earlier leader"
    try:
        records.decode(raw, kind, rest.rpartition("~")[0])
    except records.Unreadable as error:
        return str(error)
    return "the record is readable now: it was quarantined by another version of sparkd, or has been repaired"
