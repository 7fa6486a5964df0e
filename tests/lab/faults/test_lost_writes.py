"""A job with the README's options has each row once if its driver's host loses power before or after its append."""

import pytest
from host_loss import faults
from labs import run, until

from .test_dead_host import PROJECT, SURVIVORS, VARIABLES, VICTIM, submit_command, worker_state

pytestmark = pytest.mark.slow
FORMATS = ("parquet", "delta")
OPTIONS = ["--timeout", "1h", "--retries", "2", "--disconnect-timeout", "2m"]
# One host must hold both drivers and their executors, which the guarantee of the preemptible default queue would not allow.
OPTIONS += ["--queue", "streams", "--memory", "700m", "--executor-memory", "600m"]


@pytest.fixture(scope="module", autouse=True)
def deployment(lab):
    # The class data archives would take half of the deployment's time, and these tests measure no time.
    lab.set_variables(VARIABLES | {"spark_connectors": ["delta"], "spark_class_archive": False})
    lab.deploy()


def wait_for_pause(lab, name, driver_id):
    until(lambda: (lab.shared / name / "paused").exists() or lab.client.driver(driver_id)["ended_ms"], f"the job {name} to pause")
    driver = lab.client.driver(driver_id)
    assert (driver["state"], driver["attempt"], lab.driver_host(driver_id)) == ("RUNNING", 1, VICTIM), driver["message"]


def start_paused_jobs(lab, moment):
    """Start a job for each format on the victim, and return the driver ids by the name of their directory."""
    until(lambda: worker_state(lab, VICTIM) == "ALIVE", "the victim's worker")
    for host in SURVIVORS:
        lab.on_host(host, "systemctl stop spark-worker")
    drivers = {}
    for file_format in FORMATS:
        name = f"{file_format}-{moment}"
        drivers[name] = run(*submit_command(lab, OPTIONS, "append.py", name, file_format, moment), cwd=PROJECT).strip()
        wait_for_pause(lab, name, drivers[name])
    for host in SURVIVORS:
        lab.on_host(host, "systemctl start spark-worker")
    until(lambda: all(worker_state(lab, host) == "ALIVE" for host in SURVIVORS), "the other workers")
    return drivers


def stored_values(table):
    from pyarrow.dataset import dataset

    return sorted(dataset(table).to_table()["value"].to_pylist())


@pytest.mark.parametrize(("moment", "state", "attempts"), [("before", "FINISHED", 2), ("after", "FAILED", 1)])
def test_a_job_runs_again_only_if_it_had_not_begun_to_append(lab, moment, state, attempts):
    drivers = start_paused_jobs(lab, moment)
    with faults.power_cut(lab, VICTIM):
        until(lambda: all(lab.client.driver(driver_id)["ended_ms"] for driver_id in drivers.values()), "the jobs to end")
        for name, driver_id in drivers.items():
            driver = lab.client.driver(driver_id)
            print(f"\n{name}: {driver['state']} after {driver['attempt']} attempts. {driver['message']}")
            assert (driver["state"], driver["attempt"]) == (state, attempts)
            assert (f"it has begun to write to /srv/shared/{name}/rows" in driver["message"]) == (state == "FAILED")
            assert stored_values(lab.shared / name / "rows") == list(range(1000))
