"""One host that release 0.6.0 deploys from its own example inventory. That release is too old for a rolling upgrade."""

import pytest
from labs import NETWORK, Scenario
from release_checkouts import check_out_release

OLDER_RELEASE = "a0cfde24"
HOST = "spark-a"
VARIABLES = {
    # The users' secrets and client bundles must survive the upgrade.
    "spark_separate_users": True,
    "spark_web_users": {"ada": {"role": "submitter"}},
    # The worker would otherwise offer this machine's memory.
    "spark_worker_memory": "4g",
    # The test starts no JVM job, and the archive takes almost half of a deployment's time.
    "spark_class_archive": False,
}


@pytest.fixture(scope="package")
def older(tmp_path_factory):
    """A checkout of OLDER_RELEASE with its own .venv."""
    return check_out_release(OLDER_RELEASE, tmp_path_factory.mktemp("older"))


@pytest.fixture(scope="package")
def scenario(older):
    groups = {name: {HOST: {}} for name in ("zookeeper", "spark_masters", "spark_workers")}
    groups["all"] = {HOST: {"ansible_host": f"{NETWORK}.11"}}
    return Scenario("older-release", VARIABLES, groups, example=older / "inventory/example")
