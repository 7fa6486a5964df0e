"""Tests for whether a failed request is reported as not stored or as possibly stored, and for how the proxy handles each case."""

from __future__ import annotations

import asyncio
import json
import time

import pytest
from pipeline_harness import running_pipeline, settle
from support.daemons.master_harness import until

from sparkd.client.proxy import UpstreamResponse
from sparkd.coordination.api import NotLeader, StoreUnavailable
from sparkd.core.effects import Outcome
from sparkd.core.events import Tick
from sparkd.http.interfaces import NotAlive, NotDurable
from sparkd.master import pipeline as module
from sparkd.util.clock import seconds_since_boot


@pytest.mark.parametrize("how", ["closed", "not leader", "suspended"])
async def test_only_requests_in_the_current_transaction_are_uncertain(how: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "SUSPENDED_WAIT_S", 0.01)
    async with running_pipeline() as harness:
        harness.store.gate.clear()
        first = harness.ask()
        await settle()
        second = harness.ask()
        await settle()
        if how == "closed":
            harness.line.close()
        elif how == "suspended":
            harness.line.suspend()
        else:
            harness.store.errors.append(NotLeader("gone"))
            harness.store.gate.set()
        await asyncio.wait([first, second])
        errors = [first.exception(), second.exception()]
        assert [error.uncertain for error in errors if isinstance(error, NotAlive)] == [True, False]
        harness.store.gate.set()


async def test_an_error_in_the_core_during_a_transaction_makes_it_uncertain() -> None:
    async with running_pipeline() as harness:
        harness.store.gate.clear()
        first = harness.ask()
        await settle()
        second = harness.ask()
        await settle()
        harness.post(ValueError("a defect"))
        await asyncio.wait([first, second])
        texts = [str(first.exception()), str(second.exception())]
        assert ["may have been stored" in text for text in texts] == [True, False]
        harness.store.gate.set()


async def test_a_write_that_the_store_rejected_is_not_uncertain() -> None:
    async with running_pipeline() as harness:
        harness.store.errors.append(StoreUnavailable("disk full"))
        asked = harness.ask()
        await asyncio.wait([asked])
        assert isinstance(asked.exception(), NotDurable) and str(asked.exception()) == "disk full"


async def test_an_answered_request_leaks_no_state() -> None:
    async with running_pipeline() as harness:
        harness.post(Outcome())
        await harness.ask()
        assert harness.line._begun == set() and harness.line._waiting == {}


@pytest.mark.parametrize("lease_expires", [False, True])
async def test_a_stopped_process_reports_the_pause_before_the_next_tick(lease_expires: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "PULSE_S", 0.05)
    async with running_pipeline() as harness:
        harness.core.deadline = seconds_since_boot() + 0.19
        harness.line._arm_tick_timer()
        time.sleep(0.2)
        if lease_expires:
            harness.line.suspend()
            harness.line.resume()
        await until(lambda: harness.core.paused or harness.core.events)
        assert harness.core.paused and harness.core.paused[0] >= 0.2
        await until(lambda: Tick() in harness.core.events)
        harness.core.deadline = None


@pytest.mark.parametrize(("gap_s", "extensions_s"), [(0.26, []), (0.45, [0.2]), (0.6, [0.6])])
async def test_a_late_timer_extends_the_timeouts(gap_s: float, extensions_s: list[float], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "seconds_since_boot", lambda: 100.0)
    async with running_pipeline() as harness:
        harness.core.deadline = 100.0
        harness.line._arm_tick_timer()
        monkeypatch.setattr(module, "seconds_since_boot", lambda: 100.0 + gap_s)
        await until(lambda: Tick() in harness.core.events)
        assert harness.core.paused == pytest.approx(extensions_s)


async def test_no_timeout_expires_while_the_lease_has_expired() -> None:
    async with running_pipeline() as harness:
        harness.store.lease = 0.0
        harness.core.deadline = seconds_since_boot()
        harness.line._arm_tick_timer()
        await asyncio.sleep(0.1)
        assert harness.core.events == []
        harness.store.lease = 1.0
        await until(lambda: Tick() in harness.core.events)
        assert harness.core.paused[0] >= 0.1
        harness.core.deadline = None


def test_the_proxy_retries_only_requests_that_certainly_had_no_effect() -> None:
    def passed(status: int, **body: object) -> UpstreamResponse:
        return UpstreamResponse(status, {}, json.dumps(body).encode())

    assert passed(503, error="not alive", leader=None, uncertain=False).is_not_leader_response
    assert not passed(503, error="not alive", leader=None, uncertain=True).is_not_leader_response
    assert passed(200, success=False, message="Current state is not alive: STANDBY.").is_not_leader_response
    assert not passed(500, action="ErrorResponse", message="may have it, or not").is_not_leader_response
