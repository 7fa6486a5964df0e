"""The cluster id record, which is stored next to a cluster's other records. No I/O.

An epoch identifies one elected leader, and is a pair (cluster id, number). Numbers are comparable only within one cluster id.

The record also has a field `floor`. Every epoch number that this store issues is greater than `floor`. When a cluster moves to another
store, `floor` is set there so that the epoch numbers keep increasing.
"""

from __future__ import annotations

import json
import re
import uuid
from dataclasses import dataclass

FORMAT = 1
LIMIT = 4096
_ID = re.compile(r"[0-9A-Za-z_.-]{1,64}")


class BadCluster(ValueError):
    """The stored bytes are not a valid cluster id record. The message gives the reason."""


@dataclass(frozen=True, slots=True)
class ClusterIdRecord:
    """The id of the cluster that owns a store's records, and the lower bound for its epoch numbers."""

    cluster_id: str
    floor: int = 0


def new_cluster_record() -> ClusterIdRecord:
    """Return a record with a new random cluster id."""
    return ClusterIdRecord(uuid.uuid4().hex)


def is_valid_cluster_id(cluster_id: str) -> bool:
    """Return whether a string is a valid cluster id: 1 to 64 letters, digits, underscores, dots and hyphens."""
    return _ID.fullmatch(cluster_id) is not None


def encode_cluster_record(mark: ClusterIdRecord) -> bytes:
    """Serialize a cluster id record."""
    return json.dumps({"format": FORMAT, "cluster_id": mark.cluster_id, "floor": mark.floor}).encode() + b"\n"


def decode_cluster_record(raw: bytes) -> ClusterIdRecord:
    """Parse a cluster id record. Raises BadCluster."""
    try:
        value = json.loads(raw[: LIMIT + 1]) if len(raw) <= LIMIT else None
    except (ValueError, RecursionError):
        value = None
    if not isinstance(value, dict):
        raise BadCluster("not a valid cluster id record")
    if value.get("format") != FORMAT:
        raise BadCluster(f"the cluster id record has format {value.get('format')!r}, but this version of sparkd reads only format {FORMAT}")
    cluster_id, floor = value.get("cluster_id"), value.get("floor")
    if not isinstance(cluster_id, str) or not is_valid_cluster_id(cluster_id):
        raise BadCluster("the cluster id record has no valid cluster_id field")
    if isinstance(floor, bool) or not isinstance(floor, int) or floor < 0:
        raise BadCluster("the cluster id record has no valid floor field")
    return ClusterIdRecord(cluster_id, floor)
