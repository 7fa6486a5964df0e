"""The leader queries drivers about the executors of disconnected workers. test_spark_apps.py checks the responses of real drivers."""

import asyncio
from unittest import mock

import pytest

from sparkd.core.events import ExecutorMissing
from sparkd.rpc.spark.messages import MessageError, Unknown
from sparkd.rpc.spark.peer import AskTimeout, RemoteFailure
from sparkd.spark_peers.executor_checks import ExecutorChecks

NONE = Unknown("scala.None$")
SOME = Unknown("scala.Some")


class Driver:
    def __init__(self, alive, block_manager):
        self.responses = {"CoarseGrainedScheduler": alive, "BlockManagerMaster": block_manager}

    async def send_request(self, endpoint, message, timeout_s):
        assert message.executor_id == "7"
        await asyncio.sleep(0)
        response = self.responses[endpoint]
        if isinstance(response, Exception):
            raise response
        return response


async def posted_events(drivers):
    master = mock.Mock()
    master.cluster().executors_needing_liveness_check.return_value = {app_id: [7] for app_id in drivers}
    await ExecutorChecks(master, drivers.get).report_missing_executors()
    return [call.args[0] for call in master.post_event.call_args_list]


@pytest.mark.parametrize(
    "driver",
    [
        pytest.param(Driver(True, SOME), id="healthy"),
        pytest.param(Driver(False, SOME), id="migrating_blocks"),
        pytest.param(Driver(True, NONE), id="after_a_failed_fetch"),
        pytest.param(Driver(AskTimeout("no response"), NONE), id="timeout"),
        pytest.param(Driver(False, RemoteFailure("stopped")), id="error"),
        pytest.param(Driver(MessageError("unknown class"), NONE), id="unsupported_version"),
        pytest.param(Driver(None, None), id="unexpected_responses"),
        pytest.param(None, id="disconnected_driver"),
    ],
)
async def test_an_executor_is_missing_only_if_both_endpoints_have_removed_it(driver):
    drivers = {"app-kept": driver, "app-lost": Driver(False, NONE)}
    assert await posted_events(drivers) == [ExecutorMissing("app-lost", 7)]


async def test_a_standby_queries_no_driver():
    master = mock.Mock()
    master.cluster.return_value = None
    driver_connection = mock.Mock()
    await ExecutorChecks(master, driver_connection).report_missing_executors()
    driver_connection.assert_not_called()
