"""The Apache side of the differential test: a real Master that receives the events from fake Workers and drivers."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

import aiohttp
from apache_master import ApacheMaster
from differential_core import Placement, Size
from support.daemons.spark_peers import HOST, FakeApp, FakePeer, FakeWorker

from sparkd.core.values import WorkerInfo
from sparkd.rpc.spark import messages as m

WAIT_S = 20.0


class PooledWorker(FakeWorker):
    """A fake Worker with a given id. Its methods return once the Master has processed the change."""

    async def named(self, worker_id: str) -> WorkerInfo:
        """Register under `worker_id`, and return the equivalent WorkerInfo for sparkd's core."""
        await self.listen()
        self.id = worker_id
        self.spawn(self._register())
        await self.registered(WAIT_S)
        own = (worker_id, self.env.me.host, self.env.me.port, self.cores, self.memory, f"http://{HOST}:8081")
        return WorkerInfo(*own, resources=self.resources)

    async def ends(self, app_id: str, exec_id: int, code: int) -> None:
        """Report that an executor has exited, and wait until the Master has rescheduled."""
        del self.executors[app_id, exec_id]
        change = m.ExecutorStateChanged(app_id, exec_id, "EXITED", f"Command exited with code {code}", code)
        assert await self.ask_master(change, WAIT_S) is True


class ApacheSide:
    """One Master that is reused for many event sequences. Only DEAD workers and completed applications remain between sequences."""

    def __init__(self, master: ApacheMaster, line: str, http: aiohttp.ClientSession) -> None:
        self.master, self.line = master, line
        self.workers: dict[str, PooledWorker] = {}
        self.apps: dict[str, FakeApp] = {}
        self._http = http
        found = re.search(r"MasterWebUI to .* started at (http://\S+)", master.text())
        assert found, master.text()[-4000:]
        self._page = f"{found[1]}/json/"

    async def worker(self, worker_id: str, cores: int, memory: int, resources: Mapping[str, tuple[str, ...]]) -> WorkerInfo:
        """Register a worker."""
        size = {"cores": cores, "memory": memory, "resources": resources}
        worker = self.workers[worker_id] = PooledWorker([self.master.url], line=self.line, retry_s=0.5, **size)  # type: ignore[arg-type]
        info = await worker.named(worker_id)
        await settled(worker)
        return info

    async def register(self, name: str, asked: dict[str, Any]) -> None:
        """Register an application."""
        app = self.apps[name] = FakeApp([self.master.url], name=name, line=self.line, **asked)
        await (await app.start()).registered(WAIT_S)
        await settled(app)

    async def finish(self, name: str) -> None:
        """Unregister an application."""
        app = self.apps.pop(name)
        assert app.master is not None
        app.master.send("Master", m.UnregisterApplication(app.app_id))
        await settled(app)
        await app.stop()

    async def target(self, name: str, total: int, profile: m.Profile | None = None) -> None:
        """Set the executor target for a resource profile (default: the default profile), as dynamic allocation does."""
        assert await self.apps[name].request_executors(total, profile)

    async def give_back(self, name: str, executors: tuple[int, ...]) -> None:
        """Release executors, as dynamic allocation does."""
        assert await self.apps[name].kill_executors(*executors)

    async def exit(self, name: str, executor: int, code: int) -> None:
        """Let an executor exit with `code`."""
        app_id = self.apps[name].app_id
        await next(worker for worker in self.workers.values() if (app_id, executor) in worker.executors).ends(app_id, executor, code)

    async def reaches(self, expected: Placement) -> Placement:
        """Wait until the workers have the expected executors, or until the timeout. Return the actual placement."""
        try:
            for worker_id, worker in self.workers.items():
                await worker.until(lambda worker=worker, id=worker_id: self._at(worker) == expected[id], WAIT_S)  # type: ignore[misc]
        except TimeoutError:
            pass  # The caller reports the difference.
        return {worker_id: self._at(worker) for worker_id, worker in self.workers.items()}

    def _at(self, worker: FakeWorker) -> dict[tuple[str, int], Size]:
        names = {app.app_id: name for name, app in self.apps.items()}
        return {
            (names.get(one.app_id, one.app_id), one.exec_id): (one.cores, one.memory_mb, dict(worker.held[key]))
            for key, one in worker.executors.items()
        }

    async def document(self) -> dict[str, Any]:
        """Return the Master's /json/ document."""
        async with self._http.get(self._page) as answer:
            found: dict[str, Any] = await answer.json(content_type=None)
            return found

    async def clear(self) -> None:
        """Remove all applications and workers, and wait until the Master lists no ALIVE worker."""
        for name in list(self.apps):
            await self.finish(name)
        peers: list[FakePeer] = [*self.workers.values()]
        self.workers.clear()
        for peer in peers:
            await peer.stop()
        while any(worker["state"] == "ALIVE" for worker in (await self.document())["workers"]):
            pass


async def settled(peer: FakePeer) -> None:
    """Wait until the Master has processed all of this peer's messages. It handles messages sequentially."""
    assert await peer.ask_master(m.RequestReadyz(), WAIT_S) is True
