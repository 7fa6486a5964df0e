"""The example's cluster with host names, one master without a ZooKeeper server, and one host that runs only ZooKeeper."""

import pytest
from labs import NETWORK, Scenario

HOSTS = {"spark-a": 11, "spark-b": 12, "spark-c": 13, "keeper": 14}
VARIABLES = {
    # The tests damage the resolution of these names.
    "cluster_address": "{{ inventory_hostname }}",
    # The jobs are shell commands, which need neither of these.
    "spark_class_archive": False,
    "spark_python_packages": [],
}


@pytest.fixture(scope="package")
def scenario():
    groups = {
        "all": {name: {"ansible_host": f"{NETWORK}.{number}"} for name, number in HOSTS.items()},
        "zookeeper": {"spark-b": {}, "spark-c": {}, "keeper": {}},
    }
    return Scenario("damaged-hosts", VARIABLES, groups)


@pytest.fixture(scope="package", autouse=True)
def deployment(lab):
    lab.play("site.yml")
