"""Two workers with the same id, for example from a copied work directory, never both receive commands."""

from __future__ import annotations

import dataclasses

import pytest
from support.daemons.master_harness import MasterHarness, Worker, until

from sparkd import __version__
from sparkd.rpc import messages as msg


@pytest.mark.parametrize("moved", [False, True])
async def test_duplicate_worker_id_is_rejected_while_the_first_is_connected(moved: bool) -> None:
    harness = MasterHarness()
    master = await harness.leading()
    first = await harness.worker(master)
    await first.register()
    second: Worker = await harness.worker(master)
    if moved:
        second.info = dataclasses.replace(first.info, host="127.0.0.2")
    await second.next(msg.Leading)
    second.links[0].send(msg.Register(second.info, release=__version__))
    if not moved:  # The same worker reconnected before its old connection timed out.
        await second.next(msg.Accepted)
    else:
        refused = await second.next(msg.Refused)
        assert "127.0.0.1" in refused.why and await first.quiet()
        first.links[0].close()
        await until(lambda: not master._sessions.count_registered_workers(), "the first is gone")
        second.links[0].send(msg.Register(second.info, release=__version__))
        await second.next(msg.Accepted)
    for worker in harness.workers:
        for link in worker.links:
            link.abort()
    for master in harness.masters:
        await master.stop()
