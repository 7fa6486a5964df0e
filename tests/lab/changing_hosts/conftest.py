"""The example's hosts with a Connect server. The first tests deploy the cluster, because they examine that deployment."""

import pytest
from labs import Scenario

VARIABLES = {
    # Different account ids cause errors only on a shared directory.
    "spark_warehouse_dir": "/srv/shared/warehouse",
    "spark_catalog_url": "none",
    # One worker must hold a job and the Connect server's executor, whatever the size of this machine.
    "spark_connect_cores": 1,
    "spark_worker_cores": 3,
    "spark_worker_memory": "6g",
}
#: A Connect session must survive the package updates.
GROUPS = {"spark_connect": {"spark-b": {}}}


@pytest.fixture(scope="package")
def scenario():
    return Scenario("changing-hosts", VARIABLES, GROUPS)
