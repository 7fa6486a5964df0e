"""Query drivers about their executors on disconnected workers. core/unreported_exits.py selects and replaces the executors.

Source: org.apache.spark.scheduler.cluster.CoarseGrainedSchedulerBackend (DriverEndpoint.receiveAndReply, isExecutorActive).
"""

from __future__ import annotations

import asyncio
import json
import logging
from collections.abc import Callable, Sequence

from ..core.events import ExecutorInactive
from ..rpc.spark.messages import IsExecutorAlive, MessageError
from ..rpc.spark.peer import AskFailed, Peer
from ..util.clock import now
from .interface import GatewayMaster

log = logging.getLogger(__name__)

#: The driver's endpoint with which executors register.
SCHEDULER_ENDPOINT = "CoarseGrainedScheduler"
#: Seconds between two rounds of queries.
INTERVAL_S = 1.0
#: The timeout of one query in seconds.
TIMEOUT_S = 2.0


class ExecutorChecks:
    """Reports the executors that their drivers no longer use to the scheduler."""

    def __init__(self, master: GatewayMaster, driver_connection: Callable[[str], Peer | None]) -> None:
        self._master = master
        self._driver_connection = driver_connection

    async def run(self) -> None:
        """Query the drivers whenever this master is ALIVE."""
        while True:
            await asyncio.sleep(INTERVAL_S)
            cluster = self._master.cluster()
            if cluster is not None:
                executors = cluster.executors_to_check(now())
                await asyncio.gather(*(self._query_driver(app_id, executor_ids) for app_id, executor_ids in executors.items()))

    async def _query_driver(self, app_id: str, executor_ids: Sequence[int]) -> None:
        driver = self._driver_connection(app_id)
        if driver is None:
            return
        for executor_id in executor_ids:
            try:
                alive = await driver.ask(SCHEDULER_ENDPOINT, IsExecutorAlive(str(executor_id)), TIMEOUT_S)
            except (AskFailed, MessageError) as error:
                # The next round repeats the query, and the worker timeout still applies.
                log.debug("event=executor_check_failed application=%s why=%s", app_id, json.dumps(str(error)))
                return
            if alive is False:
                self._master.post(ExecutorInactive(app_id, executor_id))
