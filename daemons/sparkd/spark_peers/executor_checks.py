"""Query drivers about their executors on disconnected workers. core/unreported_exits.py selects and replaces the executors.

Source: org.apache.spark.scheduler.cluster.CoarseGrainedSchedulerBackend (isExecutorActive) and
org.apache.spark.storage.BlockManagerMasterEndpoint (getExecutorEndpointRef).
"""

from __future__ import annotations

import asyncio
import json
import logging
from collections.abc import Callable, Sequence

from ..core.events import ExecutorMissing
from ..rpc.spark import scala
from ..rpc.spark.messages import GetExecutorEndpointRef, IsExecutorAlive, MessageError, Unknown
from ..rpc.spark.peer import AskFailed, Peer
from ..util.clock import now
from .interface import GatewayMaster

log = logging.getLogger(__name__)

#: The driver's endpoints with which executors register.
SCHEDULER_ENDPOINT = "CoarseGrainedScheduler"
STORAGE_ENDPOINT = "BlockManagerMaster"
#: Seconds between two rounds of queries.
INTERVAL_S = 1.0
#: The timeout of one query in seconds.
TIMEOUT_S = 2.0


class ExecutorChecks:
    """Notifies the leader's scheduler of executors that are not registered with their drivers."""

    def __init__(self, master: GatewayMaster, driver_connection: Callable[[str], Peer | None]) -> None:
        self._master = master
        self._driver_connection = driver_connection

    async def check_periodically(self) -> None:
        """Repeat the check until the task is cancelled."""
        while True:
            await asyncio.sleep(INTERVAL_S)
            await self.report_missing_executors()

    async def report_missing_executors(self) -> None:
        """Query the drivers if this master is ALIVE."""
        cluster = self._master.cluster()
        if cluster is not None:
            executors = cluster.executors_needing_liveness_check(now())
            await asyncio.gather(*(self._check_executors_with_driver(app_id, executor_ids) for app_id, executor_ids in executors.items()))

    async def _check_executors_with_driver(self, app_id: str, executor_ids: Sequence[int]) -> None:
        driver = self._driver_connection(app_id)
        if driver is None:
            return
        for executor_id in executor_ids:
            try:
                missing = await _is_executor_missing(driver, str(executor_id))
            except (AskFailed, MessageError) as error:
                # The next round repeats the query, and the worker timeout still applies.
                log.debug("event=executor_check_failed application=%s why=%s", app_id, json.dumps(str(error)))
                return
            if missing:
                self._master.post_event(ExecutorMissing(app_id, executor_id))


async def _is_executor_missing(driver: Peer, executor_id: str) -> bool:
    """Return whether an executor can neither run tasks nor serve blocks for its driver.

    One query is not enough. An executor gets no tasks while it migrates its blocks, and a failed fetch unregisters the block manager of a
    healthy executor until its next heartbeat.
    """
    alive = await driver.send_request(SCHEDULER_ENDPOINT, IsExecutorAlive(executor_id), TIMEOUT_S)
    if alive is not False:
        return False
    block_manager = await driver.send_request(STORAGE_ENDPOINT, GetExecutorEndpointRef(executor_id), TIMEOUT_S)
    # The codec does not decode an Option, and returns only its class name.
    return block_manager == Unknown(scala.NONE)
