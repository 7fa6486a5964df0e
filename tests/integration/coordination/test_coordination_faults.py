"""If an operator deletes the cluster's ZooKeeper nodes while masters run, the masters recreate the nodes and continue."""

from __future__ import annotations

import asyncio
from contextlib import suppress

import pytest
from ensemble import Ensemble
from kazoo.exceptions import NotEmptyError
from support.daemons.async_polling import until
from support.daemons.coordination_suite import contents
from zookeeper_harness import ZookeeperHarness

from sparkd.coordination.api import Interrupted, NotLeader, StoreUnavailable

pytestmark = pytest.mark.lease


@pytest.mark.parametrize("what", ["", "election", "commit", "records"])
async def test_deleted_zookeeper_nodes_are_recreated(shared_ensemble: Ensemble, what: str) -> None:
    async with ZookeeperHarness(shared_ensemble) as store:
        a = await store.leader("a")
        await a.store("r1", ("driver", "d", {"n": 1}))
        engine = store.engine(a)
        before = engine.describe()["epoch"]
        for name in [what] if what else ["records", "set-aside", "commit", "cluster", "election"]:
            with suppress(NotEmptyError):  # The master is already recreating the node.
                await asyncio.to_thread(store.admin.delete, f"{engine.place.base}/{name}", recursive=True)
        if what in ("", "election"):
            await until(lambda: engine.describe()["elections"] == 2, "a new term")
        else:  # The master remains the leader and detects the deletion at its next write.
            with pytest.raises(StoreUnavailable):
                await a.store("r2", ("driver", "lost", {"n": 2}))

        async def served() -> bool:
            try:
                await a.engine.load()
                await a.store("r3", ("driver", "e", {"n": 3}))
            except (StoreUnavailable, NotLeader, Interrupted):
                return False
            return True

        for _ in range(100):
            if await served():
                break
            await asyncio.sleep(0.1)
        kept = [("driver", "d", {"n": 1})] if what in ("", "election", "commit") else []  # A fully deleted store is restored from memory.
        assert contents(await a.engine.load()) == [*kept, ("driver", "e", {"n": 3})]
        assert engine.describe()["epoch"] >= before and engine.lease_left_s() > 0  # type: ignore[operator]
