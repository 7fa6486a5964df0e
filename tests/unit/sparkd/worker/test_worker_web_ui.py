"""A real worker's web UI follows the leader's logins, and outlasts a stop until the leader has copied the logs."""

from __future__ import annotations

import asyncio
from pathlib import Path

import aiohttp
from support.daemons.worker_harness import Master, settings, shell, until, working
from support.polling import DEADLINE_S

from sparkd.core.values import Epoch
from sparkd.http.saved_logs import TAIL_BYTES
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


async def test_a_stopping_worker_waits_until_the_leader_has_copied_the_logs(tmp_path: Path) -> None:
    async def copy_logs(worker: Worker) -> list[tuple[int, bytes]]:
        await until(worker.finished_processes)
        await asyncio.sleep(0.5)  # A worker that does not wait closes its port meanwhile.
        return [await get(worker, f"/output?owner=driver-1&number=1&stream={name}&length={TAIL_BYTES}") for name in ("stdout", "stderr")]

    master = await Master().start()
    async with working(settings(tmp_path, master.port), log_copy_timeout_s=DEADLINE_S) as worker:
        assert (await master.registered()).worker.master_url == f"spark://127.0.0.1:{master.port}"
        master.launch(shell(f"echo started; touch {tmp_path}/started; exec sleep 600"))
        await master.report("RUNNING")
        await until((tmp_path / "started").exists)
        copy = asyncio.create_task(copy_logs(worker))
    assert await copy == [(200, b"started\n"), (200, b"")]
    await master.stop()
