"""Tests the short lease on a real ensemble, also together with masters of release 0.5.0. Run `pytest -s` to see the measurements."""

import asyncio
import contextlib
import os
import socket
import subprocess
import sys

import pytest
from async_polling import until
from ensemble import Ensemble
from helper_files import HELPERS
from zookeeper_harness import Proxy

from sparkd.coordination import lease
from sparkd.util.clock import boot_s

pytestmark = pytest.mark.lease

ROOT = HELPERS.parents[2]
OLD_RELEASE = "96581d25"
#: These values exceed the recommended values, so that a busy machine does not make renewals late.
SESSION_S = 20.0
SHORT_S = 5.0


@pytest.fixture(scope="module")
def servers(zookeeper_jars, tmp_path_factory):
    settings = {"maxSessionTimeout": f"{SESSION_S * 1000:.0f}"}
    with Ensemble(zookeeper_jars, tmp_path_factory.mktemp("short-lease"), settings=settings) as ensemble:
        yield ensemble


@pytest.fixture(scope="module")
def old_checkout(tmp_path_factory):
    archive = subprocess.run(["git", "archive", OLD_RELEASE, "daemons"], cwd=ROOT, capture_output=True)
    if archive.returncode:
        pytest.skip("the clone lacks release 0.5.0: run git fetch --unshallow")
    directory = tmp_path_factory.mktemp("old-release")
    subprocess.run(["tar", "-x", "-C", directory], input=archive.stdout, check=True)
    return directory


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
async def running_engine(checkout, servers, directory):
    """Run the engine of a checkout. Its port rejects connections, so only the lease delays a takeover."""
    engine = EngineProcess([Proxy(target) for target in servers.hosts])
    connect = ",".join([await proxy.open() for proxy in engine.proxies])
    with socket.socket() as closed_port:
        closed_port.bind(("127.0.0.1", 0))
        port = closed_port.getsockname()[1]
        arguments = [connect, f"/{directory.name}", SESSION_S, directory / f"{port}.json", port, SHORT_S if checkout == ROOT else ""]
        command = map(str, [sys.executable, HELPERS / "coordination_child.py", *arguments])
        environment = os.environ | {"PYTHONPATH": str(checkout / "daemons")}
        process = await asyncio.create_subprocess_exec(*command, env=environment, stdout=subprocess.PIPE)
        reading = asyncio.create_task(engine.read(process.stdout))
        try:
            await engine.wait_for("leader")
            yield engine
        finally:
            process.kill()
            await asyncio.gather(process.wait(), reading, *(proxy.close() for proxy in engine.proxies))


@pytest.mark.parametrize(("leader_release", "standby_release"), [("new", "old"), ("old", "new"), ("new", "new")])
async def test_a_standby_waits_for_the_lease_of_a_partitioned_leader(servers, old_checkout, tmp_path, leader_release, standby_release):
    checkouts = {"old": old_checkout, "new": ROOT}
    async with (
        running_engine(checkouts[leader_release], servers, tmp_path) as leader,
        running_engine(checkouts[standby_release], servers, tmp_path) as standby,
    ):
        if leader_release == "new":
            await leader.wait_for_short_lease()
        partitioned_at = boot_s()
        for proxy in leader.proxies:
            proxy.flowing.clear()
        await standby.wait_for("elected")
        await leader.wait_for("suspended")

    takeover_s = standby.events["elected"] - partitioned_at
    print(f"{leader_release} to {standby_release}: lease {leader.expiry() - partitioned_at:.2f} s, takeover {takeover_s:.2f} s")
    assert leader.expiry() < standby.events["elected"]
    if leader_release == "new":
        assert takeover_s < lease.length(SESSION_S) - 1


async def test_the_leader_leaves_a_silent_server_without_a_suspension(servers, tmp_path):
    async with running_engine(ROOT, servers, tmp_path) as leader:
        await leader.wait_for_short_lease()
        (in_use,) = [proxy for proxy in leader.proxies if proxy.tasks]
        in_use.flowing.clear()
        silent_at = boot_s()
        await until(lambda: leader.expiry() > silent_at + SHORT_S + 1, "a renewal on another server")
        print(f"renewed after {boot_s() - silent_at:.2f} s")
        assert "suspended" not in leader.events
