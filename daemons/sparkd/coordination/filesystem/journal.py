"""The journal format of a recovery directory: a sequence of atomic batches. No I/O.

A batch is a JSON header line, the encoded records that the header lists, and a newline. After a crash, the last batch may be truncated or
fail its checksum. Such a batch was never reported as stored, so readers ignore it.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from ..batch import Put

FORMAT = 1
HEAD_LIMIT = 4 * 1024 * 1024


@dataclass(frozen=True, slots=True)
class Batch:
    """One committed batch of writes in a journal."""

    request_id: str
    puts: tuple[Put, ...]


def encode_batch(puts: Sequence[Put], request_id: str) -> bytes:
    """Serialize a batch for appending to a journal."""
    body = b"".join(put.raw or b"" for put in puts)
    entries = [[*put.key, put.order, -1 if put.raw is None else len(put.raw)] for put in puts]
    head: dict[str, Any] = {"format": FORMAT, "request": request_id, "entries": entries}
    head["sha256"] = _compute_checksum(head, body)
    return json.dumps(head, separators=(",", ":")).encode() + b"\n" + body + b"\n"


def _compute_checksum(head: dict[str, Any], body: bytes) -> str:
    return hashlib.sha256(json.dumps([head["format"], head["request"], head["entries"]]).encode() + b"\n" + body).hexdigest()


def decode_batches(raw: bytes) -> tuple[list[Batch], str]:
    """Parse a journal. Return its readable batches, and an error message if the rest is unreadable (otherwise "")."""
    batches: list[Batch] = []
    at = 0
    while at < len(raw):
        end = raw.find(b"\n", at, at + HEAD_LIMIT)
        try:
            head: Any = json.loads(raw[at:end]) if end >= 0 else None
            if isinstance(head, dict) and isinstance(head.get("format"), int) and head["format"] > FORMAT:
                return batches, f"written by a newer version of sparkd (format {head['format']}; this version reads format {FORMAT})"
            puts, after = _parse_batch_writes(head, raw, end + 1)
        except (ValueError, TypeError, KeyError, RecursionError):
            return batches, f"truncated or corrupt at byte {at}"
        batches.append(Batch(str(head["request"]), puts))
        at = after
    return batches, ""


def _parse_batch_writes(head: Any, raw: bytes, at: int) -> tuple[tuple[Put, ...], int]:
    puts, begin = [], at
    for kind, record_id, order, length in head["entries"]:
        if not isinstance(kind, str) or not isinstance(record_id, str) or not isinstance(order, int) or not isinstance(length, int):
            raise ValueError("malformed entry")
        if length < 0:
            puts.append(Put((kind, record_id), None))
        else:
            puts.append(Put((kind, record_id), raw[at : at + length], order))
            at += length
    if raw[at : at + 1] != b"\n" or head["sha256"] != _compute_checksum(head, raw[begin:at]):
        raise ValueError("wrong checksum")
    return tuple(puts), at + 1
