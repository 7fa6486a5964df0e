"""Monitoring tools for Apache's Master must get the same data from sparkd's master. Each master has one worker and one application."""

from __future__ import annotations

import asyncio
import json
import re
import urllib.request
from collections.abc import Iterator
from typing import Any

import pytest
from apache_master import ApacheMaster
from spark_programs import python_home
from support.daemons.spark_peers import FakeApp, FakePeer, FakeWorker

from sparkd.up import LocalCluster

pytestmark = pytest.mark.slow

WAIT_S = 120.0  # on a busy machine


@pytest.fixture(scope="module")
def masters(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, tuple[str, str]]]:
    """The master URL and web UI URL of each daemon implementation."""
    home = python_home("4.3", tmp_path_factory.mktemp("spark"))
    with (
        ApacheMaster(home, tmp_path_factory.mktemp("apache")) as apache,
        LocalCluster(tmp_path_factory.mktemp("ours"), masters=1, workers=0, recovery="none") as ours,
    ):
        found = re.search(r"MasterWebUI to \S+ and started at (http://\S+?)[\s.]*$", apache.text(), re.MULTILINE)
        assert found, apache.text()[-4000:]
        port = found[1].rpartition(":")[2]
        yield {
            "apache": (apache.url, f"http://127.0.0.1:{port}"),
            "sparkd": (ours.master_url, f"http://127.0.0.1:{ours.ports.masters[0].web}"),
        }


def get(url: str) -> str:
    with urllib.request.urlopen(url, timeout=WAIT_S) as answer:  # noqa: S310 of this test's own daemons
        return str(answer.read().decode())


def seen(web: str, app_id: str) -> dict[str, Any]:
    """Return the data that a monitoring agent reads, without the values that differ between any two clusters."""
    whole = json.loads(get(f"{web}/json/"))
    fields = {name: json.loads(get(f"{web}/json/{name}/")) for name in (*whole, "nosuch")}
    still = set(whole) - {"activeapps", "workers"}  # These contain durations and timestamps.
    assert {name: fields[name] for name in still} == {name: {name: whole[name]} for name in still}
    gauges = {kind: json.loads(get(f"{web}/metrics/{kind}/json/"))["gauges"] for kind in ("master", "applications")}
    return {
        "fields": {name: (list(found), type(found[name])) for name, found in fields.items()},
        "nosuch": fields["nosuch"],
        "numbers": {name: whole[name] for name in ("aliveworkers", "cores", "coresused", "memory", "memoryused", "status")},
        "master": gauges["master"],
        "applications": {re.sub(r"\d{13}", "T", name): value for name, value in gauges["applications"].items() if "runtime" not in name},
        "page": re.findall(r'<a href="([^"]*)">\s*Application Detail UI\s*</a>', get(f"{web}/app/?appId={app_id}")),
    }


def test_monitoring_endpoints_match_apaches(masters: dict[str, tuple[str, str]]) -> None:
    async def look(url: str, web: str) -> dict[str, Any]:
        peers: list[FakePeer] = []
        try:
            worker = FakeWorker([url], cores=4, line="4.3", retry_s=0.5)
            peers.append(worker)
            await (await worker.start()).registered(WAIT_S)
            app = FakeApp([url], line="4.3", cores_max=3, executor_cores=3)
            peers.append(app)
            await (await app.start()).registered(WAIT_S)
            assert await app.have(1, WAIT_S) == [0]
            return await asyncio.to_thread(seen, web, app.app_id)
        finally:
            for peer in peers:
                await peer.stop()

    found = {name: asyncio.run(look(*where)) for name, where in masters.items()}
    assert found["sparkd"] == found["apache"]
    assert found["apache"]["page"]
    assert set(found["apache"]["master"]) == {"master.aliveWorkers", "master.apps", "master.waitingApps", "master.workers"}
