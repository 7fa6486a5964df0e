"""The example's cluster with separate users, a Connect server, and the recipes for S3 and the catalog."""

import pytest
from labs import Scenario

from ..data_services import GROUPS, VARIABLES, deploy_with_recipes


@pytest.fixture(scope="package")
def scenario():
    variables = {
        # The default sizes must work with the offer of the smallest host in docs/hosts.md, which has 2 cores and 6 GiB.
        "spark_worker_cores": 2,
        "spark_worker_memory": "4352m",
        # The Connect server could otherwise take all cores.
        "spark_connect_cores": 1,
    }
    # Connect sessions must use the same catalog as jobs.
    groups = {"spark_connect": {"spark-a": {}}}
    return Scenario("catalog", VARIABLES | variables, GROUPS | groups)


@pytest.fixture(scope="package", autouse=True)
def servers(lab, tmp_path_factory):
    with deploy_with_recipes(lab, tmp_path_factory.mktemp("servers"), ["S3", "One catalog"]) as servers:
        yield servers
