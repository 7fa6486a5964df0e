"""The drill's test application holds a job at the requested stage, and records the tasks that the loss of an executor affects."""

import os
import signal
import subprocess
import time
from pathlib import Path

import pytest
from drill_harness import Plantable, Recorder
from pyspark_apps import spark_home
from support.polling import until

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.scene import Scene
from ansible_collections.spark_ha.standalone.plugins.module_utils.observations import Job, Load, parse_test_application_log
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.steps.hold import FETCH, MAP, hold_job_until_fault_step

pytestmark = pytest.mark.slow

TARGET_WORKER = "worker-2"
TARGET_ADDRESS = "127.0.0.2"
TIMEOUT_S = 180


class TwoHosts(Plantable):
    """A local cluster in which the target worker has its own address."""

    def _add_child(self, name, command, directory, environ, fenced=False):
        if name == TARGET_WORKER:
            command[command.index("-h") + 1] = TARGET_ADDRESS
        super()._add_child(name, command, directory, environ, fenced)


@pytest.fixture(scope="module")
def recorder(tmp_path_factory):
    directory = tmp_path_factory.mktemp("hold")
    home = spark_home(directory / "spark")
    environ = {**os.environ, "SPARK_HOME": str(home)}
    cluster = TwoHosts(directory / "cluster", masters=1, workers=2, cores=1, memory_mb=600, recovery="filesystem", environ=environ)
    with cluster, Recorder(cluster, directory / "observer") as recorder:
        recorder.compute(home, 2)
        yield recorder


def load(recorder: Recorder) -> Load:
    return parse_test_application_log(recorder.files()["load.jsonl"])


def hold(recorder: Recorder, stage: str, address: str = TARGET_ADDRESS) -> subprocess.CompletedProcess:
    """Run the drill's step as soon as the application has both executors."""
    recorder.jobs(1)
    until(lambda: len(load(recorder).jobs[-1].executors or {}) == 2, TIMEOUT_S)
    scene = Scene("sparkd", "FILESYSTEM", True, "", "", (), (), (), settings={"drill_dir": recorder.directory})
    return subprocess.run(hold_job_until_fault_step(scene, stage, address).argv, capture_output=True, text=True, timeout=TIMEOUT_S)


def kill_target_executor(recorder: Recorder) -> None:
    work_dir = recorder.cluster.work_dir(TARGET_WORKER)
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if (process / "cwd").readlink().is_relative_to(work_dir) and (process / "comm").read_text() == "java\n":
                os.kill(int(process.name), signal.SIGKILL)
        except OSError:
            continue  # The process has exited, or belongs to another user.


def interrupt_job(recorder: Recorder, stage: str) -> tuple[Job, float]:
    """Hold a job and kill the target's executor. Return the job and the time of the kill."""
    assert hold(recorder, stage).returncode == 0
    finished = len(load(recorder).jobs)
    time.sleep(3)  # A job that is not held would finish in this time.
    killed_at = time.monotonic()
    kill_target_executor(recorder)
    until(lambda: len(load(recorder).jobs) > finished, TIMEOUT_S)
    job = load(recorder).jobs[finished]
    assert job.ok and job.begin < killed_at < job.end
    return job, killed_at


def test_a_host_without_an_executor_is_rejected(recorder):
    step = hold(recorder, MAP, "127.0.0.3")
    assert step.returncode == 1 and "needs executors on 127.0.0.3" in step.stdout


def test_a_held_map_task_runs_again_after_the_fault(recorder):
    job, killed_at = interrupt_job(recorder, MAP)
    ((host, restarted_at),) = job.begun_again
    assert host == TARGET_ADDRESS and killed_at < restarted_at < job.end


def test_a_job_is_held_before_its_fetch_until_the_fault(recorder):
    # On loopback, the driver detects the loss at once, so a fetch blocks only in the lab.
    job, killed_at = interrupt_job(recorder, FETCH)
    assert all(end > killed_at for end in job.failed_fetches)


def test_the_fetch_timeout_follows_from_sparks_defaults(recorder):
    assert load(recorder).fetch_timeout_s == 120 + 3 * (5 + 120)
