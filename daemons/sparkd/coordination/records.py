"""The stored format of a record. No I/O.

A record is two lines of JSON, a header and a body:

    {"format": 1, "kind": "driver", "id": "driver-20260101-0001", "order": 7, "sha256": "..."}
    {"state": "RUNNING", ...}

The checksum covers both lines. `order` is a sequence number, so that records are loaded in the order in which they were first stored.
"""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Container
from dataclasses import dataclass, field
from json.encoder import encode_basestring_ascii as _quoted
from urllib.parse import quote, unquote

from ..core.values import Record
from .api import RECORD_LIMIT, RecordTooLarge, StoredRecord

FORMAT = 1
HEAD_LIMIT = 4096
NAME_LIMIT = 200  # File names are limited to 255 bytes.
_PLAIN = re.compile(r"[A-Za-z0-9_-][A-Za-z0-9._-]*")  # Ids that match can be used as names without escaping.


class Unreadable(ValueError):
    """A record cannot be decoded, for the reason in the message. Such a record is quarantined, never deleted."""


@dataclass(frozen=True, slots=True)
class Decoded:
    """A decoded record and its header fields."""

    kind: str
    id: str
    order: int
    record: Record
    size: int = field(default=0, compare=False)  # Size of the JSON body in bytes.

    def to_stored_record(self) -> StoredRecord:
        """Return the record as a StoredRecord, the type from which the leader rebuilds the cluster state."""
        return StoredRecord(self.kind, self.id, self.record, self.size)


def _compute_checksum(kind: str, record_id: str, order: int, body: bytes) -> str:
    # The checksum input starts with a hand-formatted JSON list. Keep that text identical to json.dumps([FORMAT, kind, record_id, order]).
    # Any difference would invalidate the checksums of records that are already stored.
    return hashlib.sha256(f"[{FORMAT}, {_quoted(kind)}, {_quoted(record_id)}, {order}]\n".encode() + body).hexdigest()


def encode(kind: str, record_id: str, order: int, record: Record | bytes) -> bytes:
    """Encode a record, given as a dict or as JSON bytes.

    Raises RecordTooLarge, or ValueError or TypeError if the record cannot be serialized as JSON.
    """
    body = record if isinstance(record, bytes) else json.dumps(record, separators=(",", ":"), allow_nan=False).encode()
    checksum = _compute_checksum(kind, record_id, order, body)
    head = f'{{"format":{FORMAT},"kind":{_quoted(kind)},"id":{_quoted(record_id)},"order":{order},"sha256":"{checksum}"}}'
    raw = b"%b\n%b\n" % (head.encode(), body)
    if len(raw) - len(body) > HEAD_LIMIT:
        raise RecordTooLarge(f"the record id is too long ({len(record_id)} characters)")
    if len(raw) > RECORD_LIMIT:
        raise RecordTooLarge(f"the record of {kind} {record_id} has {len(raw)} bytes, which exceeds the limit of {RECORD_LIMIT}")
    return raw


def decode(raw: bytes, kind: str, name: str) -> Decoded:
    """Decode a record and verify that it matches the kind and the node or file name that it is stored under. Raises Unreadable."""
    if not raw:
        raise Unreadable("the record is empty")
    if len(raw) > RECORD_LIMIT:
        raise Unreadable(f"the record has {len(raw)} bytes, which exceeds the limit of {RECORD_LIMIT}")
    first, newline, rest = raw.partition(b"\n")
    if len(first) > HEAD_LIMIT or not newline:
        raise Unreadable("the record has no valid header")
    head = _parse_json_object(first, "the record has no valid header")
    version = head.get("format")
    if version != FORMAT:
        newer = isinstance(version, int) and not isinstance(version, bool) and version > FORMAT
        raise Unreadable(
            f"written by a newer version of sparkd (format {version}; this version reads format {FORMAT})"
            if newer
            else "the header has no valid format field"
        )
    record_id, order = head.get("id"), head.get("order")
    if head.get("kind") != kind or not isinstance(record_id, str) or isinstance(order, bool) or not isinstance(order, int):
        raise Unreadable("the header has the wrong kind, or an invalid id or order")
    body = rest.removesuffix(b"\n")
    if head.get("sha256") != _compute_checksum(kind, record_id, order, body):
        raise Unreadable("wrong checksum: the record is truncated or was modified")
    if record_id_to_node_name(record_id) != name:
        raise Unreadable("the id in the header does not match the node or file name")
    return Decoded(kind, record_id, order, _parse_json_object(body, "the body is not a JSON object"), len(body))


class Parser:
    """A caching decoder that parses a record again only if its bytes have changed."""

    def __init__(self) -> None:
        self._parsed: dict[tuple[str, str], tuple[bytes, Decoded]] = {}

    def decode_with_cache(self, raw: bytes, kind: str, name: str) -> Decoded:
        """Decode a record. If its bytes have not changed, return the cached object."""
        before = self._parsed.pop((kind, name), None)
        parsed = before[1] if before is not None and before[0] == raw else decode(raw, kind, name)
        self._parsed[kind, name] = raw, parsed
        return parsed

    def cached_raw_records(self) -> dict[tuple[str, str], bytes]:
        """Return the cached bytes, by kind and name."""
        return {key: raw for key, (raw, _) in self._parsed.items()}

    def prune_and_list_records(self, keys: Container[tuple[str, str]]) -> tuple[StoredRecord, ...]:
        """Evict all records whose (kind, name) is not in `keys`, and return the remaining records."""
        self._parsed = {key: one for key, one in self._parsed.items() if key in keys}
        return tuple(one.to_stored_record() for _, one in self._parsed.values())


def _parse_json_object(raw: bytes, message: str) -> Record:
    try:
        value = json.loads(str(raw, "utf-8"))
    except (ValueError, RecursionError):
        raise Unreadable(message) from None
    if not isinstance(value, dict):
        raise Unreadable(message)
    return value


def record_id_to_node_name(record_id: str) -> str:
    """Return a safe node or file name for a record id. The id is escaped or hashed if it is too long or has special characters."""
    if len(record_id) <= NAME_LIMIT and _PLAIN.fullmatch(record_id):
        return record_id
    name = quote(record_id, safe="-_:+@ ,()")
    if name.startswith("."):
        name = "%2E" + name[1:]
    if not name or len(name) > NAME_LIMIT:
        return "=" + hashlib.sha256(record_id.encode()).hexdigest()
    return name


def node_name_to_record_id(name: str) -> str:
    """Return the record id for a node or file name. A hashed name cannot be reversed and is returned unchanged."""
    return unquote(name)
