"""The example's cluster with separate users, a Connect server, Spark 3.5, and two additional Pythons from conda-forge."""

import pytest
from labs import Scenario

from .pythons import inventory_entry

VARIABLES = {
    # The interpreters must work for every account, and a job's progress must be private.
    "spark_separate_users": True,
    "spark_web_users": {"ada": {"role": "submitter", "grants": ["connect"]}, "bob": {"role": "submitter"}},
    "spark_extra_versions": ["3.5.9"],
    # The sizes must not depend on this machine.
    "spark_connect_cores": 1,
    "spark_worker_cores": 2,
    "spark_worker_memory": "6g",
}
GROUPS = {"spark_connect": {"spark-b": {}}}


@pytest.fixture(scope="package")
def scenario():
    pythons = {"python_extra_versions": [inventory_entry("3.12"), inventory_entry("3.15")]}
    return Scenario("versions", VARIABLES | pythons, GROUPS)


@pytest.fixture(scope="package", autouse=True)
def deployment(lab):
    lab.deploy()
    lab.write_bundle("bob")
