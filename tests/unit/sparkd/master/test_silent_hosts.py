"""The leader's probes of a silent host."""

import asyncio
import socket
from types import SimpleNamespace
from unittest import mock

import pytest

from sparkd.core.events import WorkerDisconnected
from sparkd.core.states import WorkerState
from sparkd.master.silent_hosts import SilentHosts
from sparkd.rpc.control import is_unreachable


class Leader:
    """A leader with the silent worker w1."""

    def __init__(self):
        info = SimpleNamespace(web_ui="https://public.example:8081", port=7078)
        self.cluster = SimpleNamespace(workers={"w1": SimpleNamespace(state=WorkerState.UNKNOWN, info=info)})
        self.silent = {"w1": "127.0.0.9"}
        self.events = []
        self.probe = mock.AsyncMock(return_value=True)
        self.engine = mock.AsyncMock()

    async def check(self):
        with mock.patch("sparkd.master.silent_hosts.is_unreachable", self.probe):
            await SilentHosts(self.silent, self.engine, lambda: self.cluster, self.events.append).probe_silent_hosts()


async def test_an_unreachable_host_is_reported_once():
    leader = Leader()
    await leader.check()
    await leader.check()
    assert leader.events == [WorkerDisconnected("w1", host_silent=True)]
    assert leader.probe.await_args_list == [mock.call("127.0.0.9", 8081, 0.5)] * 3


async def test_a_host_that_answers_only_the_last_probe_keeps_its_executors():
    leader = Leader()
    leader.probe.side_effect = [True, True, False]
    await leader.check()
    assert (leader.events, leader.silent) == ([], {})


@pytest.mark.parametrize("first_isolated_probe", [1, 2])
async def test_a_leader_whose_network_fails_during_the_probes_reports_no_healthy_host(first_isolated_probe):
    leader = Leader()
    network = SimpleNamespace(works=True)

    def probe(*_):
        if leader.probe.await_count == first_isolated_probe:
            network.works = False
        # An earlier probe is lost by chance.
        return leader.probe.await_count < first_isolated_probe or not network.works

    def wait_until_the_network_returns():
        network.works = True

    leader.probe.side_effect = probe
    leader.engine.wait_for_confirmed_write.side_effect = wait_until_the_network_returns
    await leader.check()
    assert leader.events == []


@pytest.mark.parametrize("still_unreachable", [False, True])
async def test_a_leader_that_was_paused_during_the_last_probe_repeats_it(monkeypatch, still_unreachable):
    leader = Leader()
    loop = asyncio.get_running_loop()
    real_time = loop.time
    leader.probe.side_effect = [True, True, True, still_unreachable]
    monkeypatch.setattr(loop, "time", lambda: real_time() + (2 if leader.probe.await_count >= 3 else 0))
    await leader.check()
    assert leader.probe.await_count == 4
    assert bool(leader.events) == still_unreachable


async def test_a_worker_that_connects_during_the_probes_keeps_its_executors():
    leader = Leader()

    def reconnect(*_):
        leader.silent.clear()
        return True

    leader.probe.side_effect = reconnect
    await leader.check()
    assert leader.events == []


async def test_a_leader_that_is_suspended_during_the_probes_keeps_the_worker_for_the_next_check():
    leader = Leader()

    def suspend(*_):
        leader.cluster = None
        return True

    leader.probe.side_effect = suspend
    await leader.check()
    assert (leader.events, list(leader.silent)) == ([], ["w1"])


@pytest.mark.parametrize("listening", [True, False], ids=["a hung worker", "a stopped worker"])
async def test_a_host_whose_kernel_responds_is_reachable(listening):
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        if listening:
            server.listen()
        assert not await is_unreachable(*server.getsockname(), 0.2)


async def test_a_host_that_drops_the_request_is_unreachable():
    # Linux drops connection requests while a listener's queue is full.
    with socket.create_server(("127.0.0.1", 0), backlog=0) as server, socket.create_connection(server.getsockname()):
        await asyncio.sleep(0.1)
        assert await is_unreachable(*server.getsockname(), 0.2)
