"""The example's cluster on small hosts. Each host runs ZooKeeper, a master and a worker. Each test file deploys its own variables."""

import pytest
from labs import Scenario

# The drills must fit on hosts with 2 cores and 6 GiB, whatever the size of this machine.
VARIABLES = {"lab_cpus": 2, "lab_memory": "6g"}


@pytest.fixture(scope="package")
def scenario():
    return Scenario("faults", VARIABLES)
