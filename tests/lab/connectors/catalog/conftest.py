"""The example's cluster with separate users, a Connect server, and the recipes for S3, Delta Lake and the catalog."""

import re

import pytest
from client_runtimes import create_virtualenv
from labs import Scenario, run
from support.data_servers import block, spark_home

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
    # The first test adds the catalog to a warehouse that already has a table.
    without_catalog = {"spark_catalog_url": "none"}
    with deploy_with_recipes(lab, tmp_path_factory.mktemp("servers"), ["S3", "Delta Lake", "One catalog"], without_catalog) as servers:
        yield servers


@pytest.fixture(scope="package")
def home(lab):
    """An installation of the cluster's Spark version on this machine."""
    return spark_home(re.search(r"spark-(\d+\.\d+\.\d+)", lab.on_host("spark-a", "ls /opt/spark"))[1])


@pytest.fixture(scope="package")
def client_programs(lab, servers, tmp_path_factory):
    """The directory bin of a virtual environment with only the packages that the bundle's README and the manual's dbt recipe name."""
    directory = create_virtualenv(tmp_path_factory.mktemp("client"))
    bundle = lab.bundles / "ada"
    install_client = re.search(r"`(pip install pyspark-client.*?)`", (bundle / "README.md").read_text())[1].replace("PATH", str(bundle))
    install_dbt = block("Run dbt", "sh", page="spark-connect.md")
    run("bash", "-ec", f". {directory}/bin/activate; export PIP_QUIET=1; {install_client}; {install_dbt}")
    return directory / "bin"
