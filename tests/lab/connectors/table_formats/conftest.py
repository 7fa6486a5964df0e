"""The example's cluster with separate users, and the recipes for S3, both table formats, PostgreSQL and Kafka."""

import pytest
from labs import Scenario

from ..data_services import GROUPS, VARIABLES, deploy_with_recipes


@pytest.fixture(scope="package")
def scenario():
    variables = {
        # This version must get S3, although it has no Iceberg release.
        "spark_extra_versions": ["4.3.0"],
        # After a power cut, one worker must hold a driver and two executors, whatever the size of this machine.
        "spark_worker_cores": 4,
        "spark_worker_memory": "6g",
    }
    return Scenario("table-formats", VARIABLES | variables, GROUPS)


@pytest.fixture(scope="package", autouse=True)
def servers(lab, tmp_path_factory):
    headings = ["S3", "Iceberg", "Delta Lake", "PostgreSQL and Kafka"]
    # The tests use Delta Lake's tables only by their paths.
    with deploy_with_recipes(lab, tmp_path_factory.mktemp("servers"), headings, {"spark_catalog_url": "none"}) as servers:
        yield servers
