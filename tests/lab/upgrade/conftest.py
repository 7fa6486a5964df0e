"""The cluster that PREVIOUS_RELEASE deploys from its own example inventory. The first tests upgrade the cluster."""

import os

import pytest
from labs import ROOT, Scenario, run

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
    checkout = tmp_path_factory.mktemp("previous")
    run("git", "clone", "--shared", "--no-checkout", ROOT, checkout)
    run("git", "checkout", "--quiet", os.environ["PREVIOUS_RELEASE"], cwd=checkout)
    run(checkout / "scripts/bootstrap")
    return checkout


@pytest.fixture(scope="package")
def scenario(previous):
    return Scenario("upgrade", VARIABLES, example=previous / "inventory/example")


@pytest.fixture(scope="package", autouse=True)
def workload(lab, previous):
    lab.deploy(checkout=previous)
    return Workload(lab, previous)
