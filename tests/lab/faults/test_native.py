"""A native job of a separate user spills, and survives the loss of a host as quickly as an ordinary job does."""

import json

import pytest
from helper_files import HELPERS
from host_loss import faults
from labs import until

#: `make lab-test SCENARIO=faults` omits this file, because it deploys another Spark version.
pytestmark = pytest.mark.slow
VARIABLES = {
    "spark_version": "4.1.4",
    "spark_connectors": ["comet"],
    # The shuffle service must read the files that the engine writes in a user's account.
    "spark_separate_users": True,
    "spark_web_users": {"ada": {"role": "submitter"}},
    # One host must hold both drivers, and an executor of each job.
    "spark_worker_cores": 4,
    "spark_worker_memory": "8g",
}
#: Each job has one executor on each host.
SIZES = ["--memory", "600m", "--executor-memory", "600m", "--executor-cores", "1", "--total-executor-cores", "3"]
SIZES += ["--conf", "spark.dynamicAllocation.enabled=false", "--conf", "spark.scheduler.minRegisteredResourcesRatio=1"]
SIZES += ["--conf", "spark.scheduler.maxRegisteredResourcesWaitingTime=300s"]
JOBS = {"ordinary": [], "native": ["--native", "--conf", "spark.memory.offHeap.size=64m"]}
#: Both jobs recompute their lost tasks on this machine's cores at the same time. Spark's own timeouts would take minutes.
TOLERANCE_S = 5


@pytest.fixture(scope="module", autouse=True)
def deployment(lab):
    lab.set_variables(VARIABLES)
    lab.deploy()


def wait_for_file(lab, driver_id, path):
    def exists():
        driver = lab.client.driver(driver_id)
        assert path.exists() or not driver["ended_ms"], driver
        return path.exists() and (path.suffix != ".json" or path.stat().st_size)

    until(exists, str(path))


def test_a_native_job_spills_and_survives_the_loss_of_a_host_with_its_shuffle_data(lab):
    directories = {name: lab.shared_directory(name) for name in JOBS}
    drivers = {}
    for name, options in JOBS.items():
        program = ["--upload", "--py", HELPERS / "native_shuffle_job.py", "--", f"/srv/shared/{name}", "wait"]
        drivers[name] = lab.submit(*options, *SIZES, *program)
        wait_for_file(lab, drivers[name], directories[name] / "ready")
    victim = min(lab.hosts.keys() - set(map(lab.driver_host, drivers.values())))

    with faults.power_cut(lab, victim):  # One power cut makes the two waits comparable.
        for directory in directories.values():
            (directory / "release").touch()
        for name, directory in directories.items():
            wait_for_file(lab, drivers[name], directory / "report.json")

    ordinary, native = (json.loads((directory / "report.json").read_text()) for directory in directories.values())
    print(f"\nFIGURE power cut: the native job waits {native['wait_s']:.1f} s, and the ordinary job {ordinary['wait_s']:.1f} s")
    for report in (ordinary, native):
        assert report["is_sorted"] and report["has_each_row_once"]
        assert "the driver has discarded its copy of shuffle_" in report["failures"], report["failures"]
    assert (ordinary["has_native_shuffle"], native["has_native_shuffle"]) == (False, True)
    assert native["native_spills"] > 0
    assert native["wait_s"] <= ordinary["wait_s"] + TOLERANCE_S
