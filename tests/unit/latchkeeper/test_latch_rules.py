"""Tests for the latchkeeper's rules: which latch the fence deletes and when, and when a handover is allowed."""

from __future__ import annotations

from dataclasses import dataclass, replace

import pytest
from latch_records import LEADER, RECORD

from latchkeeper.record import Record
from latchkeeper.rules import (
    LATE,
    Latch,
    classify_master_liveness,
    driver_loss_error,
    election_order,
    find_latch_owned_by_sessions,
    plan_handover,
    plan_latch_deletion,
    session_ids_for_addresses,
)
from probes.fourletter import parse_cons

STANDBY = Latch("_c_99999999-latch-0000000004", owner=-222, czxid=31, version=0)
THIRD = Latch("_c_00000000-latch-0000000010", owner=333, czxid=40, version=0)


def test_latches_are_ordered_by_sequence_number_not_uuid() -> None:
    assert election_order([THIRD, STANDBY, LEADER]) == [LEADER, STANDBY, THIRD]
    assert election_order([Latch("something-else", 1, 1, 0), Latch("x" * 5000 + "latch-0000000001", 1, 1, 0)]) == []


def test_a_dead_leader_is_fenced_after_the_delay() -> None:
    plan = plan_latch_deletion([STANDBY, LEADER], session=111, delay_s=2.0)
    assert (plan.nodes, plan.delay_s, plan.led) == ((LEADER,), 2.0, True)


def test_a_dead_standby_is_fenced_immediately_without_affecting_the_leader() -> None:
    plan = plan_latch_deletion([STANDBY, LEADER], session=-222, delay_s=2.0)
    assert (plan.nodes, plan.delay_s, plan.led) == ((STANDBY,), 0.0, False)


def test_latches_of_other_sessions_are_never_deleted() -> None:
    assert plan_latch_deletion([STANDBY, LEADER], session=999, delay_s=2.0).nodes == ()
    assert plan_latch_deletion([], session=111, delay_s=2.0).nodes == ()


@dataclass
class Client:
    ip: str
    port: int
    sid: int | None


def test_sessions_by_address_and_port() -> None:
    clients = [Client("10.0.0.1", 4000, 111), Client("10.0.0.2", 4000, 5), Client("10.0.0.1", 4001, None), Client("10.0.0.1", 4002, 6)]
    assert session_ids_for_addresses([("10.0.0.1", 4000), ("10.0.0.1", 4001)], clients) == {111}
    line = (
        " /127.0.0.1:4000[1](queued=0,recved=3,sent=3,sid=0xffffffffffffff22,lop=PING,est=1,to=6000,lcxid=0x1,lzxid=0x2,lresp=1,llat=0)\n"
    )
    assert session_ids_for_addresses([("127.0.0.1", 4000)], parse_cons(line)) == {-222}


def test_own_latch() -> None:
    assert find_latch_owned_by_sessions([LEADER, STANDBY], {111, 112}) == LEADER
    assert find_latch_owned_by_sessions([LEADER, STANDBY], {112}) is None
    newer = Latch("_c_1-latch-0000000012", owner=111, czxid=50, version=0)
    assert find_latch_owned_by_sessions([newer, LEADER], {111}) == newer


@pytest.mark.parametrize(
    ("record", "boot", "start", "result"),
    [
        (None, "b", None, "nothing recorded"),
        (RECORD, "other", None, "another boot"),
        (RECORD, "b", 777, "process alive"),
        (RECORD, "b", None, "dead"),
        (RECORD, "b", 778, "dead"),  # The PID has been reused.
    ],
)
def test_verdict(record: Record | None, boot: str, start: int | None, result: str) -> None:
    assert classify_master_liveness(record, boot, start) == result


PAGES = {"h2:8080": "STANDBY"}


def test_handover() -> None:
    assert plan_handover(RECORD, "b", 50, 777, [STANDBY, LEADER], {111, -222}, PAGES).nodes == (LEADER,)


@pytest.mark.parametrize(
    ("change", "latches", "live", "pages", "reason", "transient"),
    [
        ({"boot": "x"}, [LEADER, STANDBY], {111, -222}, PAGES, "belongs to another process", False),
        ({"pid": 51}, [LEADER, STANDBY], {111, -222}, PAGES, "belongs to another process", False),
        ({"start": 1}, [LEADER, STANDBY], {111, -222}, PAGES, "belongs to another process", False),
        ({"session": -222}, [LEADER, STANDBY], {111, -222}, PAGES, "is not the leader", False),
        ({}, [], {111, -222}, PAGES, "is not the leader", False),
        ({}, [LEADER], {111, -222}, PAGES, "no other master owns", True),
        ({}, [LEADER], {111, -222}, {"h2:8080": "refused"}, "no other master owns", False),
        ({}, [LEADER, STANDBY, THIRD], {111, 333}, PAGES, "without a connection", True),
        ({}, [LEADER, STANDBY], {111, -222}, {"h2:8080": "connection refused"}, "reports STANDBY", False),
        ({}, [LEADER, STANDBY], {111, -222}, {"h2:8080": "ALIVE"}, "reports STANDBY", False),
        ({}, [LEADER, STANDBY], {111, -222}, {"h2:8080": LATE}, "reports STANDBY", True),
        ({}, [LEADER, STANDBY], {111, -222}, {}, "there are no other masters", False),
    ],
)
def test_no_handover(
    change: dict[str, object], latches: list[Latch], live: set[int], pages: dict[str, str], reason: str, transient: bool
) -> None:
    plan = plan_handover(replace(RECORD, **change), "b", 50, 777, latches, live, pages)  # type: ignore[arg-type]
    assert plan.nodes == ()
    assert reason in plan.refused
    assert plan.transient == transient


def test_no_handover_without_a_record() -> None:
    assert plan_handover(None, "b", 50, 777, [LEADER, STANDBY], {111, -222}, PAGES).refused == "no latch session is recorded"


def test_driver_refusal() -> None:
    drivers = {f"driver-{n}": "SUBMITTED" for n in range(12)}
    text = driver_loss_error("ALIVE", drivers, accepted=False)
    assert "driver-0 (SUBMITTED)" in text
    assert "and 2 more" in text
    assert "accept_driver_loss=true" in text
    assert driver_loss_error("ALIVE", drivers, accepted=True) == ""
    assert driver_loss_error("STANDBY", drivers, accepted=False) == ""
    assert driver_loss_error("", {}, accepted=False) == ""
    assert driver_loss_error("RECOVERING", {"d": "RUNNING"}, accepted=False)
