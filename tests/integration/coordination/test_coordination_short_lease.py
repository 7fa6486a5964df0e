"""Tests the short lease on a real ensemble. Run `pytest -s` to see the measurements."""

import asyncio
import contextlib
import socket
import subprocess
import sys

import pytest
from ensemble import Ensemble
from helper_files import HELPERS
from support.daemons.async_polling import until
from zookeeper_harness import Proxy

from sparkd.coordination import lease
from sparkd.util.clock import seconds_since_boot

pytestmark = pytest.mark.lease

#: These values exceed the recommended values, so that a busy machine does not make renewals late.
SESSION_S = 20.0
SHORT_S = 5.0


@pytest.fixture(scope="module")
def servers(zookeeper_jars, tmp_path_factory):
    settings = {"maxSessionTimeout": f"{SESSION_S * 1000:.0f}"}
    with Ensemble(zookeeper_jars, tmp_path_factory.mktemp("short-lease"), settings=settings) as ensemble:
        yield ensemble


class EngineProcess:
    """The output of coordination_child.py, and the proxies through which that process reaches ZooKeeper."""

    def __init__(self, proxies):
        self.proxies = proxies
        self.events = {}  # The time at which each callback first ran.
        self.left_s = 0.0
        self.expiry_samples = []

    async def read(self, output):
        async for line in output:
            if not line.endswith(b"\n"):  # The process was killed while it wrote this line.
                return
            time, event, *values = line.decode().split()
            self.events.setdefault(event, float(time))
            if event == "lease":
                self.left_s = float(values[0])
                if self.left_s:
                    self.expiry_samples.append(float(time) + self.left_s)

    def expiry(self):
        # A sample is too high if the process was preempted between reading the lease and reading the clock.
        return min(self.expiry_samples[-3:])

    async def wait_for(self, event):
        await until(lambda: event in self.events, f"the callback {event}")

    async def wait_for_short_lease(self):
        await until(lambda: 0 < self.left_s <= SHORT_S, "the short lease")


@contextlib.asynccontextmanager
async def running_engine(servers, directory, short_lease=True):
    """Run an engine. Its port rejects connections, so only the lease delays a takeover."""
    engine = EngineProcess([Proxy(target) for target in servers.hosts])
    connect = ",".join([await proxy.open() for proxy in engine.proxies])
    with socket.socket() as closed_port:
        closed_port.bind(("127.0.0.1", 0))
        port = closed_port.getsockname()[1]
        arguments = [connect, f"/{directory.name}", SESSION_S, directory / f"{port}.json", port, SHORT_S if short_lease else ""]
        command = map(str, [sys.executable, HELPERS / "coordination_child.py", *arguments])
        process = await asyncio.create_subprocess_exec(*command, stdout=subprocess.PIPE)
        reading = asyncio.create_task(engine.read(process.stdout))
        try:
            await engine.wait_for("leader")
            yield engine
        finally:
            process.kill()
            await asyncio.gather(process.wait(), reading, *(proxy.close() for proxy in engine.proxies))


@pytest.mark.parametrize(("short_on_leader", "short_on_standby"), [(True, False), (False, True), (True, True)])
async def test_a_standby_waits_for_the_lease_of_a_partitioned_leader(servers, tmp_path, short_on_leader, short_on_standby):
    async with (
        running_engine(servers, tmp_path, short_on_leader) as leader,
        running_engine(servers, tmp_path, short_on_standby) as standby,
    ):
        if short_on_leader:
            await leader.wait_for_short_lease()
        partitioned_at = seconds_since_boot()
        for proxy in leader.proxies:
            proxy.flowing.clear()
        await standby.wait_for("elected")
        await leader.wait_for("suspended")

    takeover_s = standby.events["elected"] - partitioned_at
    print(f"lease {leader.expiry() - partitioned_at:.2f} s, takeover {takeover_s:.2f} s")
    assert leader.expiry() < standby.events["elected"]
    if short_on_leader:
        assert takeover_s < lease.lease_length_s(SESSION_S) - 1


async def test_the_leader_leaves_a_silent_server_without_a_suspension(servers, tmp_path):
    async with running_engine(servers, tmp_path) as leader:
        await leader.wait_for_short_lease()
        (in_use,) = [proxy for proxy in leader.proxies if proxy.tasks]
        in_use.flowing.clear()
        silent_at = seconds_since_boot()
        await until(lambda: leader.expiry() > silent_at + SHORT_S + 1, "a renewal on another server")
        print(f"renewed after {seconds_since_boot() - silent_at:.2f} s")
        assert "suspended" not in leader.events
