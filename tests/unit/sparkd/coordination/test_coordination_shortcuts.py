"""Optimized code paths must behave like the straightforward implementations that they replace."""

from __future__ import annotations

import hashlib
import json
import socket
import time

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.polling import DEADLINE_S

from sparkd.coordination import records
from sparkd.coordination.zookeeper.kazoo_patches import _Handler
from sparkd.core.effects import Write


def test_select_reports_readable_and_writable_sockets() -> None:
    """Like select.select, it accepts both sockets and file descriptors."""
    one, other = socket.socketpair()
    with one, other:
        handler = _Handler()
        assert handler.select([one], [], [], 0) == ([], [], [])
        assert handler.select([], [one], [], DEADLINE_S) == ([], [one], [])
        other.send(b"x")
        assert handler.select([one, other.fileno()], [], [], DEADLINE_S) == ([one], [], [])
        assert handler.select([one], [one], [], DEADLINE_S) == ([one], [one], [])


def test_select_reports_a_socket_with_a_closed_peer_as_readable() -> None:
    """kazoo then reads end-of-file and switches to another server."""
    one, other = socket.socketpair()
    with one:
        other.close()
        assert _Handler().select([one], [], [], DEADLINE_S)[0] == [one]


def test_select_honours_the_timeout_and_rejects_closed_sockets() -> None:
    """The timeout is in seconds. A closed socket raises ValueError, as in stock kazoo."""
    one, other = socket.socketpair()
    with one, other:
        began = time.monotonic()
        assert _Handler().select([one], [], [], 0.02) == ([], [], [])
        assert time.monotonic() - began >= 0.02
    with pytest.raises(ValueError, match="Invalid file descriptor"):
        _Handler().select([one], [], [], 0)


@given(st.text(min_size=1, max_size=50), st.integers(1, 2**60), st.dictionaries(st.text(max_size=5), st.text(max_size=20)))
def test_a_pre_serialized_record_is_encoded_identically(record_id: str, order: int, record: dict[str, str]) -> None:
    """The hand-built checksum prefix must also equal the output of json.dumps."""
    body = Write("driver", record_id, record).body()
    raw = records.encode("driver", record_id, order, body)
    assert raw == records.encode("driver", record_id, order, record)
    assert records.decode(raw, "driver", records.record_id_to_node_name(record_id)).record == record
    head = json.loads(raw.partition(b"\n")[0])
    assert head["sha256"] == hashlib.sha256(json.dumps([1, "driver", record_id, order]).encode() + b"\n" + body).hexdigest()


@given(st.text(max_size=12))
def test_plain_ids_are_not_escaped(record_id: str) -> None:
    name = records.record_id_to_node_name(record_id)
    assert name and "/" not in name and not name.startswith(".")
    if record_id and record_id.isascii() and record_id.replace("-", "a").isalnum():
        assert name == record_id


def test_a_delete_has_an_empty_body_and_nan_is_rejected() -> None:
    assert Write("driver", "a", None).body() == b""
    with pytest.raises(ValueError, match="not JSON compliant"):
        Write("driver", "a", {"x": float("nan")}).body()
