"""The tests that every coordination engine must pass. They run against memory, a directory, and real ZooKeeper (tests/integration).

The `harness` fixture creates engines, injects faults, and closes all engines after the test.
"""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Sequence
from typing import Any, Self

import pytest

from sparkd.coordination.api import (
    RECORD_LIMIT,
    Engine,
    Interrupted,
    Loaded,
    MasterAddress,
    Misconfigured,
    NotLeader,
    RecordTooLarge,
    StoreUnavailable,
)
from sparkd.core.effects import Write
from sparkd.core.values import Epoch, Record
from sparkd.util.clock import seconds_since_boot
from support.daemons.async_polling import until
from support.polling import DEADLINE_S


class Master:
    """A master's engine, with a listener that records all callbacks."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.address = MasterAddress(name, 7077, f"http://{name}:8080", f"http://{name}:6066")
        self.engine: Engine
        self.events: list[tuple[str, Any]] = []
        self.shift_s = 0.0

    def clock(self) -> float:
        return seconds_since_boot() + self.shift_s

    def on_elected(self, epoch: Epoch) -> None:
        self.events.append(("elected", epoch))

    def on_suspended(self, why: str) -> None:
        self.events.append(("suspended", why))

    def on_resumed(self) -> None:
        self.events.append(("resumed", None))

    def on_deposed(self, why: str) -> None:
        assert self.engine.lease_left_s() <= 0, "the lease must end before on_deposed is called"
        self.events.append(("deposed", why))

    def on_leader(self, leader: MasterAddress | None) -> None:
        self.events.append(("leader", leader))

    def on_misconfigured(self, error: Misconfigured) -> None:
        self.events.append(("misconfigured", error))

    def names(self) -> list[str]:
        """Return the names of the recorded callbacks, except on_leader."""
        return [what for what, _ in self.events if what != "leader"]

    def count(self, what: str) -> int:
        return self.names().count(what)

    def last(self, what: str) -> Any:
        return [value for name, value in self.events if name == what][-1]

    async def wait_for(self, what: str, times: int = 1) -> Any:
        """Wait until the callback has been called `times` times, and return its last argument."""
        await until(
            lambda: [name for name, _ in self.events].count(what) >= times, f"{self.name} receives {what} {times} times: {self.events}"
        )
        return self.last(what)

    async def follows(self, leader: MasterAddress | None) -> None:
        await until(
            lambda: any(what == "leader" for what, _ in self.events) and self.last("leader") == leader, f"{self.name} sees leader {leader}"
        )

    async def store(self, request_id: str, *writes: tuple[str, str, Record | None]) -> None:
        await self.engine.commit([Write(*write) for write in writes], request_id)


class EngineHarness(ABC):
    """Creates engines on one store and injects faults into them."""

    sessions = True  # Whether the engine has sessions, connections and responses that can be lost.
    durable = True
    session_s = 4.0

    def __init__(self) -> None:
        self.masters: list[Master] = []

    @abstractmethod
    def make(self, master: Master) -> Engine: ...

    async def opened(self) -> None:
        self.masters.clear()

    async def closed(self) -> None:
        self.masters.clear()

    async def expire(self, master: Master) -> None:
        raise NotImplementedError

    async def drop_connection(self, master: Master) -> None:
        raise NotImplementedError

    async def cut(self, master: Master) -> None:
        raise NotImplementedError

    async def reconnect(self, master: Master) -> None:
        raise NotImplementedError

    async def delete_latch(self, master: Master) -> None:
        raise NotImplementedError

    def lose_reply(self, master: Master) -> None:
        raise NotImplementedError

    def lose_request(self, master: Master) -> None:
        raise NotImplementedError

    @abstractmethod
    async def raw(self, kind: str, name: str) -> bytes | None: ...

    @abstractmethod
    async def corrupt(self, kind: str, name: str, raw: bytes) -> None: ...

    @abstractmethod
    async def set_aside(self) -> list[bytes]: ...

    async def join(self, name: str) -> Master:
        master = Master(name)
        master.engine = self.make(master)
        self.masters.append(master)
        await master.engine.start(master.address, master)
        return master

    async def leader(self, name: str = "a") -> Master:
        """Start the first master, and wait until it is elected and has loaded the records."""
        master = await self.join(name)
        await master.wait_for("elected")
        await master.engine.load()
        return master

    async def standby(self, name: str, leader: Master) -> Master:
        master = await self.join(name)
        await master.follows(leader.address)
        return master

    async def __aenter__(self) -> Self:
        await self.opened()
        return self

    async def __aexit__(self, *error: object) -> None:
        await asyncio.gather(*(master.engine.close() for master in self.masters))
        await self.closed()


def needs(harness: EngineHarness, what: str) -> None:
    if not getattr(harness, what):
        pytest.skip(f"not applicable: this engine has no {what}")


def contents(loaded: Loaded) -> list[tuple[str, str, Record]]:
    return [(record.kind, record.id, record.record) for record in loaded.records]


async def refuses(call: Awaitable[object], *errors: type[Exception]) -> str:
    with pytest.raises(errors) as caught:
        await call
    return str(caught.value)


# --- election ---------------------------------------------------------------------------------------------------------


async def test_the_first_master_leads_and_hands_over_on_step_down(harness: EngineHarness) -> None:
    needs(harness, "durable")
    a = await harness.leader("a")
    b = await harness.standby("b", a)
    first = a.last("elected")
    assert a.engine.lease_left_s() > 0
    assert b.engine.lease_left_s() <= 0
    assert b.names() == []
    await refuses(b.engine.commit([Write("driver", "d", {})], "r"), NotLeader)
    await refuses(b.engine.load(), NotLeader)
    await a.engine.step_down()
    assert a.names() == ["elected", "deposed"]
    assert a.engine.lease_left_s() <= 0
    await refuses(a.engine.commit([Write("driver", "d", {})], "r"), NotLeader)
    second = await b.wait_for("elected")
    assert second.cluster_id == first.cluster_id
    assert second.number > first.number
    await b.follows(b.address)
    await asyncio.sleep(0.3)
    assert a.names() == ["elected", "deposed"], "a master that stepped down must not rejoin"
    assert b.address in b.engine.masters()


async def test_prefetched_records_are_not_parsed_again(harness: EngineHarness) -> None:
    needs(harness, "sessions")
    a = await harness.leader("a")
    b = await harness.standby("b", a)
    await a.store("r1", ("driver", "same", {"n": 1}), ("driver", "changed", {"n": 1}), ("driver", "gone", {"n": 1}))
    seen: dict[str, Record] = {}
    async with asyncio.timeout(DEADLINE_S):  # The standby's server may lag slightly.
        while len(seen) < 3:
            await asyncio.sleep(0.01)
            seen = {record.id: record.record for record in await b.engine.peek()}
    assert {id(record.record) for record in await b.engine.peek()} == set(map(id, seen.values())), "the same objects"
    assert await a.engine.peek() == (), "a leader does not prefetch"
    await a.store("r2", ("driver", "changed", {"n": 2}), ("driver", "new", {"n": 2}), ("driver", "gone", None))
    await a.engine.close()
    await b.wait_for("elected")
    loaded = {record.id: record.record for record in (await b.engine.load()).records}
    assert loaded == {"same": {"n": 1}, "changed": {"n": 2}, "new": {"n": 2}}
    assert loaded["same"] is seen["same"]


async def test_a_departing_standby_does_not_promote_its_successor(harness: EngineHarness) -> None:
    needs(harness, "sessions")
    a = await harness.leader("a")
    b = await harness.standby("b", a)
    c = await harness.standby("c", a)
    await b.engine.close()
    await asyncio.sleep(0.2)
    assert c.names() == []
    await a.engine.close()
    await c.wait_for("elected")
    assert b.names() == []


async def test_a_restarted_master_rejoins_as_a_standby(harness: EngineHarness) -> None:
    needs(harness, "durable")
    a = await harness.leader("a")
    b = await harness.standby("b", a)
    await a.engine.close()
    await b.wait_for("elected")
    a2 = await harness.standby("a2", b)
    assert a2.names() == []
    await b.engine.close()
    assert (await a2.wait_for("elected")).number > b.last("elected").number


async def test_closing_deposes_the_leader_and_may_be_repeated(harness: EngineHarness) -> None:
    a = await harness.leader("a")
    await asyncio.wait_for(a.engine.close(), DEADLINE_S)
    assert a.names() == ["elected", "deposed"]
    await a.engine.close()
    assert a.names() == ["elected", "deposed"]
    assert a.engine.lease_left_s() <= 0


async def test_describe_has_the_common_fields(harness: EngineHarness) -> None:
    a = await harness.leader("a")
    described = a.engine.describe()
    names = {"engine", "connected", "latch", "session", "cluster_id", "epoch", "lease_left_s", "elections", "last_commit_ms"}
    assert names <= set(described)
    assert described["epoch"] == a.last("elected").number
    assert described["cluster_id"] == a.last("elected").cluster_id


# --- the store --------------------------------------------------------------------------------------------------------


async def test_the_next_leader_loads_the_records_in_order(harness: EngineHarness) -> None:
    needs(harness, "durable")
    a = await harness.leader("a")
    b = await harness.standby("b", a)
    await a.store("r1", ("driver", "z", {"n": 1}), ("driver", "m", {"n": 2}), ("worker", "w", {"text": 'ä\n"\x00'}))
    await a.store("r2", ("driver", "a", {"n": 3}), ("driver", "gone", {"n": 0}))
    await a.store("r3", ("driver", "z", {"n": 4}), ("driver", "gone", None), ("driver", "never", None))
    await a.store("r4", ("driver", "twice", {"n": 1}), ("driver", "twice", {"n": 2}))
    await a.store("r5")
    await a.engine.close()
    await b.wait_for("elected")
    loaded = await b.engine.load()
    assert contents(loaded) == [
        ("driver", "z", {"n": 4}),
        ("driver", "m", {"n": 2}),
        ("worker", "w", {"text": 'ä\n"\x00'}),
        ("driver", "a", {"n": 3}),
        ("driver", "twice", {"n": 2}),
    ]
    assert loaded.set_aside == ()
    await b.store("r6", ("driver", "m", None), ("driver", "a", {"n": 5}), ("driver", "new", {}))
    assert [record.id for record in (await b.engine.load()).records] == ["z", "w", "a", "twice", "new"]


async def test_a_leader_can_reload_and_continue(harness: EngineHarness) -> None:
    needs(harness, "durable")
    a = await harness.leader("a")
    b = await harness.standby("b", a)
    for number in range(3):
        await a.store(f"r{number}", ("driver", f"d{number}", {"n": number}), ("driver", "same", {"n": number}))
        assert len((await a.engine.load()).records) == number + 2
    abandoned = asyncio.create_task(a.store("r3", ("driver", "same", {"n": 3})))
    await asyncio.sleep(0)
    abandoned.cancel()
    seen = contents(await a.engine.load())
    await asyncio.sleep(0.1)
    assert contents(await a.engine.load()) == seen, "an abandoned commit must not be applied after a load"
    await a.store("r4", ("driver", "d0", None))
    await a.engine.close()
    await b.wait_for("elected")
    assert contents(await b.engine.load()) == [item for item in seen if item[1] != "d0"]
    assert a.names() == ["elected", "deposed"]


async def test_any_string_is_a_valid_record_id(harness: EngineHarness) -> None:
    needs(harness, "durable")
    ids = ["", ".", "..", "../../etc/passwd", "a/b", "ä ö", ".hidden", "%2E", "x" * 400, "=y", "worker-1-h:7078", "a\nb\x00c"]
    a = await harness.leader("a")
    await a.store("r", *(("meta", record_id, {"id": record_id}) for record_id in ids))
    await a.store("s", *(("meta", record_id, {"id": record_id, "again": True}) for record_id in ids))
    assert contents(await a.engine.load()) == [("meta", record_id, {"id": record_id, "again": True}) for record_id in ids]


async def test_an_oversized_record_fails_its_whole_batch(harness: EngineHarness) -> None:
    a = await harness.leader("a")
    batch = [Write("driver", "small", {}), Write("driver", "large", {"text": "x" * RECORD_LIMIT})]
    assert "large" in await refuses(a.engine.commit(batch, "r"), RecordTooLarge)
    assert contents(await a.engine.load()) == []
    await refuses(a.engine.commit([Write("driver", "odd", {"x": object()})], "r"), StoreUnavailable)
    await refuses(a.engine.commit([Write("driver", "odd", {"x": float("nan")})], "r"), StoreUnavailable)
    await a.store("s", ("driver", "small", {}))
    assert a.names() == ["elected"]


async def test_batches_larger_than_one_transaction_are_stored(harness: EngineHarness) -> None:
    needs(harness, "durable")
    a = await harness.leader("a")
    await a.store("r", *(("driver", f"d{number}", {"text": "x" * 400_000}) for number in range(5)))
    await a.store("s", *(("driver", f"s{number}", {"n": number}) for number in range(1000)))
    assert [record.id for record in (await a.engine.load()).records] == [f"d{n}" for n in range(5)] + [f"s{n}" for n in range(1000)]
    assert a.names() == ["elected"]


async def test_unreadable_records_are_quarantined_and_kept(harness: EngineHarness) -> None:
    needs(harness, "durable")
    a = await harness.leader("a")
    names = ("good", "empty", "cut", "flipped", "future", "noise", "list")
    await a.store("r", *(("driver", name, {"n": 1, "text": "some text"}) for name in names))
    await a.engine.close()
    good = await harness.raw("driver", "cut")
    assert good is not None
    corrupted = {
        "empty": b"",
        "cut": good[: len(good) // 2],
        "flipped": (await harness.raw("driver", "flipped") or b"").replace(b"some text", b"same text"),
        "future": (await harness.raw("driver", "future") or b"").replace(b'"format":1', b'"format":2'),
        "noise": bytes(range(256)) * 20,
        "list": b"[" * 3000,
    }
    for name, raw in corrupted.items():
        await harness.corrupt("driver", name, raw)
    b = await harness.join("b")
    await b.wait_for("elected")
    loaded = await b.engine.load()
    assert [record.id for record in loaded.records] == ["good"]
    assert sorted(aside.id for aside in loaded.set_aside) == sorted(corrupted)
    why = {aside.id: aside.why for aside in loaded.set_aside}
    assert "newer version of sparkd (format 2" in why["future"]
    assert "checksum" in why["flipped"]
    assert all(aside.where for aside in loaded.set_aside)
    assert sorted(await harness.set_aside()) == sorted(corrupted.values()), "quarantined bytes must be unchanged"
    again = await b.engine.load()
    assert [record.id for record in again.records] == ["good"]
    assert set(again.set_aside) == set(loaded.set_aside), "quarantined records are reported until they are deleted"
    await b.store("s", ("driver", "future", {"n": 2}))
    assert [record.id for record in (await b.engine.load()).records] == ["good", "future"]
    await b.engine.close()
    c = await harness.join("c")
    await c.wait_for("elected")
    assert set((await c.engine.load()).set_aside) == set(loaded.set_aside)


# --- faults -----------------------------------------------------------------------------------------------------------


async def test_a_leader_whose_latch_was_deleted_cannot_write(harness: EngineHarness) -> None:
    needs(harness, "sessions")
    a = await harness.leader("a")
    b = await harness.standby("b", a)
    await a.store("r1", ("driver", "d", {"n": 1}))
    await harness.delete_latch(a)
    await refuses(a.engine.commit([Write("driver", "d", {"n": 2})], "r2"), NotLeader)
    await a.wait_for("deposed")
    second = await b.wait_for("elected")
    assert second.number > a.last("elected").number
    assert contents(await b.engine.load()) == [("driver", "d", {"n": 1})]
    await b.engine.close()
    third = await a.wait_for("elected", 2)
    assert third.number > second.number


async def test_an_expired_session_deposes_the_leader(harness: EngineHarness) -> None:
    needs(harness, "sessions")
    a = await harness.leader("a")
    b = await harness.standby("b", a)
    await harness.expire(a)
    await a.wait_for("deposed")
    assert a.engine.lease_left_s() <= 0
    await b.wait_for("elected")
    await a.follows(b.address)
    await harness.expire(b)
    await b.wait_for("deposed")
    await a.wait_for("elected", 2)
    assert [a.names(), b.names()] == [["elected", "deposed", "elected"], ["elected", "deposed"]]


async def test_a_brief_connection_loss_keeps_the_leader(harness: EngineHarness) -> None:
    needs(harness, "sessions")
    a = await harness.leader("a")
    b = await harness.standby("b", a)
    for number in range(5):
        await harness.drop_connection(a)
        await a.store(f"r{number}", ("driver", "d", {"n": number}))
        assert a.engine.lease_left_s() > 0
    await harness.drop_connection(b)
    await asyncio.sleep(0.3)
    assert [a.names(), b.names()] == [["elected"], []]
    assert contents(await a.engine.load()) == [("driver", "d", {"n": 4})]


async def test_commits_survive_lost_requests_and_responses(harness: EngineHarness) -> None:
    needs(harness, "sessions")
    a = await harness.leader("a")
    b = await harness.standby("b", a)
    harness.lose_reply(a)
    await a.store("r1", ("driver", "kept", {"n": 1}))
    await a.store("r2", ("driver", "kept", {"n": 2}), ("driver", "other", {}))
    harness.lose_request(a)
    await a.store("r3", ("driver", "kept", {"n": 3}), ("driver", "other", None))
    harness.lose_request(a)
    harness.lose_reply(a)
    await a.store("r4", ("driver", "last", {}))
    await a.engine.close()
    await b.wait_for("elected")
    assert contents(await b.engine.load()) == [("driver", "kept", {"n": 3}), ("driver", "last", {})]
    assert a.names() == ["elected", "deposed"]


async def test_an_expired_lease_with_a_live_session_suspends_and_resumes(harness: EngineHarness) -> None:
    needs(harness, "sessions")
    a = await harness.leader("a")
    b = await harness.standby("b", a)
    epoch = a.last("elected")
    await a.store("r1", ("driver", "d", {"n": 1}))
    a.shift_s += 10 * harness.session_s  # Simulate a pause. The clock alone must expire the lease.
    assert a.engine.lease_left_s() <= 0
    await refuses(a.engine.commit([Write("driver", "d", {"n": 2})], "r2"), Interrupted)
    await a.wait_for("resumed")
    assert a.engine.lease_left_s() > 0
    await a.store("r3", ("driver", "d", {"n": 3}))
    assert a.names() == ["elected", "suspended", "resumed"]
    assert a.last("elected") == epoch
    assert b.names() == []


async def test_a_partitioned_leader_is_replaced_without_overlap(harness: EngineHarness) -> None:
    needs(harness, "sessions")
    a = await harness.leader("a")
    b = await harness.standby("b", a)
    both: list[tuple[float, float]] = []

    async def watch() -> None:
        while True:
            left = a.engine.lease_left_s(), b.engine.lease_left_s()
            if min(left) > 0:
                both.append(left)
            await asyncio.sleep(0.002)

    watching = asyncio.create_task(watch())
    await a.store("r1", ("driver", "d", {"n": 1}))
    await harness.cut(a)
    await a.wait_for("suspended")
    await refuses(a.engine.commit([Write("driver", "d", {"n": 2})], "r2"), Interrupted)
    await b.wait_for("elected")
    assert contents(await b.engine.load()) == [("driver", "d", {"n": 1})]
    await b.store("r3", ("driver", "d", {"n": 3}))
    await harness.reconnect(a)
    await a.wait_for("deposed")
    await a.follows(b.address)
    await refuses(a.engine.commit([Write("driver", "d", {"n": 4})], "r4"), NotLeader)
    assert contents(await b.engine.load()) == [("driver", "d", {"n": 3})]
    watching.cancel()
    assert both == [], "never two leaders"
    assert [a.names(), b.names()] == [["elected", "suspended", "deposed"], ["elected"]]


async def test_a_write_during_a_partition_is_not_acknowledged(harness: EngineHarness) -> None:
    needs(harness, "sessions")
    a = await harness.leader("a")
    b = await harness.standby("b", a)
    await harness.cut(a)
    writing = asyncio.create_task(a.store("r1", ("driver", "d", {"n": 1})))
    await b.wait_for("elected")
    await harness.reconnect(a)
    await refuses(writing, NotLeader, Interrupted)
    await a.wait_for("deposed")


async def test_closing_does_not_wait_for_the_end_of_a_partition(harness: EngineHarness) -> None:
    needs(harness, "sessions")
    a = await harness.leader("a")
    await harness.cut(a)
    await asyncio.wait_for(a.engine.close(), DEADLINE_S)
    assert a.names() == ["elected", "deposed"]


ALL: Sequence[str] = tuple(name for name in list(globals()) if name.startswith("test_"))
