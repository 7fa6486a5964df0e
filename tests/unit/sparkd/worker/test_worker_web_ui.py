"""A real worker's web UI follows the leader's logins, and outlasts a stop until the leader has copied the logs."""

from __future__ import annotations

from pathlib import Path

import aiohttp
from worker_harness import Master, settings, until, working

from sparkd.core.values import Epoch
from sparkd.rpc import messages as wire
from sparkd.worker.daemon import Worker


async def get(worker: Worker, path: str) -> tuple[int, bytes]:
    async with aiohttp.request("GET", worker.build_worker_info().web_ui + path) as response:
        return response.status, await response.read()


async def test_the_last_leader_decides_whether_credentials_are_required(tmp_path: Path) -> None:
    master = await Master().start()
    async with working(settings(tmp_path, master.port)) as worker:
        await master.registered()
        assert (await get(worker, "/json/"))[0] == 200
        master.send(wire.Leading(Epoch("c1", 2), requires_login=True))
        await master.registered(2)
        assert (await get(worker, "/json/"))[0] == 403
    master.leads = False
    await until(lambda: not master.connections)
    async with working(settings(tmp_path, master.port)) as worker:
        await until(lambda: master.connections)
        assert (await get(worker, "/json/"))[0] == 403
        master.send(wire.Leading(Epoch("c1", 3)))  # A leader of 0.8.0 reads logs without credentials.
        await master.registered(3)
        assert (await get(worker, "/json/"))[0] == 200
    await master.stop()
