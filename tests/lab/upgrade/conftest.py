"""The cluster that PREVIOUS_RELEASE deploys from its own example inventory. The first tests upgrade the cluster."""

import os

import pytest
from labs import Scenario
from release_checkouts import check_out_release

from .workload import LARGE_HOST, LARGE_HOST_CORES, Workload

VARIABLES = {
    # The users' accounts, secrets and client bundles must survive the upgrade.
    "spark_separate_users": True,
    "spark_web_users": {"ada": {"role": "submitter"}, "bob": {"role": "submitter"}},
    # Only the large host can run the retry and the queued project, so both stay queued while that host is drained.
    "spark_worker_cores": f"{{{{ {LARGE_HOST_CORES} if inventory_hostname == '{LARGE_HOST}' else 4 }}}}",
    # Each worker would otherwise offer this machine's memory.
    "spark_worker_memory": "6g",
}


@pytest.fixture(scope="package")
def previous(tmp_path_factory):
    """A checkout of PREVIOUS_RELEASE with its own .venv."""
    if not os.environ.get("PREVIOUS_RELEASE"):
        pytest.fail("PREVIOUS_RELEASE is not set. Set it to a commit, or run make lab-test SCENARIO=example-upgrade.", pytrace=False)
    return check_out_release(os.environ["PREVIOUS_RELEASE"], tmp_path_factory.mktemp("previous"))


@pytest.fixture(scope="package")
def scenario(previous):
    return Scenario("upgrade", VARIABLES, example=previous / "inventory/example")


@pytest.fixture(scope="package", autouse=True)
def workload(lab, previous):
    lab.deploy(checkout=previous)
    return Workload(lab, previous)
