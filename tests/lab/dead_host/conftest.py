"""The example's cluster with separate users and the queues of docs/streams.md. The last test cuts the power of a host."""

import pytest
from labs import Scenario

VARIABLES = {
    # With separate users, the launcher's units must enforce the disconnect timeout.
    "spark_separate_users": True,
    # The recipe for streams uses a queue of its own.
    "spark_web_users": {"ada": {"role": "submitter", "queues": ["default", "streams"]}},
    "spark_queues": {"streams": {"guarantee": 60}, "default": {"guarantee": 40, "preemptible": True}},
    # One host must hold both jobs, whatever the size of this machine.
    "spark_worker_cores": 4,
    "spark_worker_memory": "8g",
}


@pytest.fixture(scope="package")
def scenario():
    return Scenario("dead-host", VARIABLES)


@pytest.fixture(scope="package", autouse=True)
def deployment(lab):
    lab.deploy()
