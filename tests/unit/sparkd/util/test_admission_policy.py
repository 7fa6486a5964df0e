"""The admission policy evicts the oldest unauthenticated connection, and protects other addresses from one that fills the listener."""

from __future__ import annotations

import asyncio
import resource

import pytest

from sparkd.util.admission import AdmissionPolicy
from sparkd.util.log_limit import LINE_LIMIT


def evicted_by(policy: AdmissionPolicy, hosts: str) -> list[int]:
    """Add a connection from each host, which is one letter, and return the positions of the evicted connections."""
    evicted: list[int] = []
    for number, host in enumerate(hosts):
        transport = asyncio.BaseTransport({"peername": (host, number), "sockname": ("master", 7077)})
        policy.track_connection(number, transport, lambda number=number: evicted.append(number))
    return evicted


@pytest.mark.parametrize(
    ("hosts", "evicted"),
    [("aaaa", []), ("aaaaaa", [0, 1]), ("abcdef", [0, 1]), ("baaaaaaa", [1, 2, 3, 4]), ("baaacd", [1, 0]), ("bcaaaaa", [0, 2, 3])],
)
def test_order_of_evictions(hosts: str, evicted: list[int]) -> None:
    assert evicted_by(AdmissionPolicy(4), hosts) == evicted


def test_a_listener_uses_at_most_a_quarter_of_the_file_descriptors(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(resource, "getrlimit", lambda _: (1024, 4096))
    assert (AdmissionPolicy(4096).limit, AdmissionPolicy(512, descriptors=2).limit) == (256, 128)


def test_evictions_are_logged_with_a_limit(caplog: pytest.LogCaptureFixture) -> None:
    evicted_by(AdmissionPolicy(1), "a" * 100)
    assert caplog.text.count("event=connection_evicted source=a port=7077") == LINE_LIMIT
