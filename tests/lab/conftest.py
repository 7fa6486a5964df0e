"""The fixture `lab`, and the order of a scenario's tests. See "Lab scenarios" in docs/contributing/testing.md."""

import contextlib
import fcntl
import os
import shutil

import pytest
from labs import ROOT, Lab
from support.data_servers import CACHE

STATE_DIRECTORY = ROOT / ".cache/lab"
#: The timeout of a scenario's first test includes the deployment.
TEST_TIMEOUT_S = 3600


@pytest.fixture(scope="package")
def lab(scenario):
    """The running hosts of the package that defines the fixture `scenario`. pytest tears both fixtures down when that package ends."""
    keep = os.environ.get("KEEP_LAB", "") not in ("", "0")
    lab = Lab(scenario, STATE_DIRECTORY / scenario.name)
    with machine_lock():
        if keep and lab.directory.exists():
            lab.write_inventory()
        else:
            shutil.rmtree(STATE_DIRECTORY, ignore_errors=True)
            lab.write_inventory()
            lab.remove_hosts()  # An earlier run may have kept its hosts, or may have been killed.
        try:
            lab.start_hosts()
            yield lab
        finally:
            if keep:
                lab.stop_hosts()
            else:
                lab.remove_hosts()
                shutil.rmtree(STATE_DIRECTORY)


@contextlib.contextmanager
def machine_lock():
    """Fail if another scenario is running on this machine, because all scenarios use the same host names and addresses."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / "lab-scenarios.lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            pytest.fail(f"Another lab scenario holds {lock.name}. Wait until it ends, and run pytest without -n.", pytrace=False)
        yield


def pytest_collection_modifyitems(items):
    """Give the lab tests their timeout, and apply the markers lab_first and lab_last within each scenario."""
    indexes_by_scenario = {}
    for index, item in enumerate(items):
        if "lab" in item.fixturenames and item.path.is_relative_to(ROOT / "tests/lab"):
            item.add_marker(pytest.mark.timeout(TEST_TIMEOUT_S))
            indexes_by_scenario.setdefault(item.path.parent, []).append(index)
    for indexes in indexes_by_scenario.values():
        ordered = sorted((items[index] for index in indexes), key=position_in_scenario)
        for index, item in zip(indexes, ordered, strict=True):
            items[index] = item


def position_in_scenario(item):
    if item.get_closest_marker("lab_first"):
        return -1
    return 1 if item.get_closest_marker("lab_last") else 0
