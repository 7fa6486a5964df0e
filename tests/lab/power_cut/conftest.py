"""The example's cluster on one host, which is deployed in a container and then booted in QEMU."""

import tempfile
from pathlib import Path

import pytest
from labs import Scenario

from .virtual_host import ADDRESS, HOST, MEMORY, VirtualHost, fallback_route, show_progress

GROUPS = {
    "all": {HOST: {"ansible_host": ADDRESS}},
    "zookeeper": {HOST: {}},
    "spark_masters": {HOST: {}},
    "spark_workers": {HOST: {}},
}
# The computed sizes must fit the guest, whatever the size of this machine.
VARIABLES = {"lab_cpus": 2, "lab_memory": MEMORY}


@pytest.fixture(scope="package")
def scenario():
    return Scenario("power-cut", VARIABLES, GROUPS)


@pytest.fixture(scope="package")
def guest(lab):
    show_progress("Deploying the cluster in a container")
    lab.deploy()
    # pytest would keep the large disk image in its own temporary directory after a failure.
    with tempfile.TemporaryDirectory(dir=lab.directory) as directory, fallback_route():
        guest = VirtualHost(lab, Path(directory))
        guest.copy_container()
        try:
            guest.boot()
            yield guest
        finally:
            guest.cut_power()
