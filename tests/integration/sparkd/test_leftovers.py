"""Real daemons keep only the logs and outputs of terminated jobs."""

import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import zipfile

import pytest
from helper_files import HELPERS
from pyspark_apps import spark_home
from spark_programs import MARGIN_S
from support import live_files
from support.daemons.project_jobs import run, tree
from support.daemons.wheels import wheel
from support.deployed_worker import scratch_dir
from support.polling import is_running, until
from unshared_cluster import UNSHARE

from sparkd.processes.disk import staged_files, staged_files_sweep, trees
from sparkd.processes.files import read_json
from sparkd.processes.runs import Started, find_session_pids
from sparkd.up import LocalCluster, Shape

LIMIT = 1 << 20
#: Each dependency contains this text, so any copy that remains exceeds the limit.
LARGE = "#" * LIMIT
PROGRAM = """\
import os, pathlib, sys, time, rates
from pyspark import SparkConf, SparkContext
def task(_):
    import helper, rates
    pathlib.Path("data/from-task").write_text(rates.VERSION)
    pathlib.Path("env/from-task").write_text(rates.VERSION)
shared = pathlib.Path(sys.argv[1])
context = SparkContext(conf=SparkConf())
context.addFile(str(shared / "late file.txt"))
context.addArchive(f"{shared}/late.zip#late")
context.range(1, numSlices=1).foreach(task)
pathlib.Path("data/from-driver").write_text(rates.VERSION)
(shared / "ready").touch()
while not (shared / "exit").is_symlink():
    time.sleep(0.1)
sys.exit(int(os.readlink(shared / "exit")))
"""


@pytest.mark.gate
def test_jobs_unpack_ten_times_the_size_of_a_shared_disk(tmp_path):
    if subprocess.run([*UNSHARE, "true"], capture_output=True).returncode:
        pytest.skip("needs root or user namespaces")
    disk, project = tmp_path / "disk", tmp_path / "project"
    disk.mkdir()
    project.mkdir()
    mount = [*UNSHARE, "sh", "-c", 'mount -t tmpfs -o size=192m none "$0" && exec "$@"', disk]
    environ = {**os.environ, "XDG_CACHE_HOME": str(tmp_path / "cache")}
    run(*mount, sys.executable, HELPERS / "small_disk_jobs.py", disk, project, env=environ)


@pytest.fixture
def cluster(tmp_path, tmp_path_factory):
    environ = {**os.environ, "SPARK_HOME": str(spark_home(tmp_path_factory.mktemp("spark"))), "PYSPARK_PYTHON": sys.executable}
    with LocalCluster(tmp_path / "up", Shape(masters=1, workers=1, cores=2, recovery="filesystem"), environ=environ) as running:
        yield running


def submit_job(cluster, directory, program):
    """Submit a project with every kind of dependency, and return the driver's id."""
    project = tree(directory / "project", {"main.py": program, "requirements.txt": "rates", "data/input.txt": LARGE})
    tree(directory, {"table.txt": LARGE, "late file.txt": LARGE, "helper.py": LARGE})
    wheel(directory / "wheels", "rates", code=LARGE)
    for name in ("env.zip", "late.zip", "library.jar"):
        with zipfile.ZipFile(directory / name, "w") as archive:
            archive.writestr("lib/large", LARGE)
    dependencies = {"files": "table.txt", "archives": "env.zip#env", "jars": "library.jar", "py-files": "helper.py"}
    options = [f"--{option}={directory}/{name}" for option, name in dependencies.items()]
    options += ["--masters={}:{}".format(*cluster.rest[0]), "--memory=512m", "--executor-memory=512m", "--conf=spark.ui.enabled=false"]
    environ = {**os.environ, "PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(directory / "wheels"), "XDG_CACHE_HOME": str(directory / "cache")}
    submit = [sys.executable, "-m", "sparkd.cli", "submit", "--project", project]
    output = run(*submit, *options, "--py", "main.py", "--", directory, env=environ)
    return re.search(r"driver-[\d-]+", output)[0]


def start_job(cluster, directory, program=PROGRAM):
    """Submit the project, wait until its task has run, and return the driver's id."""
    driver_id = submit_job(cluster, directory, program)
    stderr = cluster.work_dir("worker-1") / driver_id / "1/stderr"
    until((directory / "ready").exists, MARGIN_S, stderr.read_text)
    return driver_id


def kill_runs(cluster, pattern):
    """Send SIGKILL to the shims and programs of the matching processes, so that no shutdown hook runs."""
    pids = []
    for path in cluster.work_dir("worker-1").glob(f".sparkd/run/{pattern}/*/started.json"):
        started = Started(**read_json(path))
        pids += [started.keeper_pid, *find_session_pids(started)]
    assert pids
    for number in (signal.SIGSTOP, signal.SIGKILL):
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)
    until(lambda: not any(map(is_running, pids)))


def sizes_without_logs(cluster):
    sizes = {}
    for root in (cluster.work_dir("worker-1"), scratch_dir(cluster.directory / "worker-1")):
        sizes |= {str(path): found.st_size for path, found in trees.walk_tree(root) if path.name not in ("stdout", "stderr")}
    return sizes


@pytest.mark.parametrize("end", [*(pytest.param(end, marks=pytest.mark.interop) for end in ("success", "failure", "kill")), "power cut"])
def test_a_project_job_leaves_only_its_logs_and_the_files_that_it_wrote(cluster, tmp_path, end, orphans):
    driver_id = start_job(cluster, tmp_path)
    if end == "kill":
        run(sys.executable, "-m", "sparkd.cli", "kill", "--masters={}:{}".format(*cluster.rest[0]), driver_id)
    elif end == "power cut":
        cluster.kill("worker-1", restart=False)
        kill_runs(cluster, "*/*")
        cluster.start_one("worker-1")
    else:
        (tmp_path / "exit").symlink_to("0" if end == "success" else "1")
    cluster.wait_driver(driver_id, {"success": "FINISHED", "kill": "KILLED"}.get(end, "FAILED"), timeout_s=MARGIN_S)
    until(lambda: sum(sizes_without_logs(cluster).values()) < LIMIT, MARGIN_S, lambda: str(sizes_without_logs(cluster)))
    until(lambda: not any(scratch_dir(cluster.directory / "worker-1").iterdir()), MARGIN_S)
    for pattern in ("driver-*/1/job/data/from-driver", "app-*/0/job/data/from-task", "app-*/0/job/env/from-task"):
        assert [path.read_text() for path in cluster.work_dir("worker-1").glob(pattern)] == ["1.0"]
    assert "Cannot record" not in next(cluster.work_dir("worker-1").glob("app-*/0/stderr")).read_text()


@pytest.mark.interop
def test_a_killed_executor_of_a_running_application_leaves_no_fetch_cache(cluster, tmp_path, orphans):
    driver_id = start_job(cluster, tmp_path)
    caches = live_files.find(scratch_dir(cluster.directory / "worker-1"), "spark-*/*_cache")
    assert caches
    kill_runs(cluster, "app-*/e0")
    until(lambda: not any(path.exists() for path in caches), MARGIN_S)
    assert cluster.client().driver(driver_id)["state"] == "RUNNING"


def kill_and_await_cleanup(cluster):
    """Kill the first executor, and return its working directory after the cleanup."""
    work = cluster.work_dir("worker-1")
    kill_runs(cluster, "app-*/e0")
    until(lambda: any(work.glob(f".sparkd/run/app-*/e0/{staged_files_sweep.DONE}")), MARGIN_S)
    return next(work.glob("app-*/0/job"))


@pytest.mark.interop
def test_an_executor_that_is_killed_while_fetching_leaves_no_downloads(cluster, tmp_path, orphans):
    work = cluster.work_dir("worker-1")
    with socket.create_server(("127.0.0.1", 0)) as silent:
        # Spark fetches jars last. The driver does not download a jar that its program configures after the JVM's start.
        setting = f"SparkContext.setSystemProperty('spark.jars', 'http://127.0.0.1:{silent.getsockname()[1]}/slow.jar')"
        submit_job(cluster, tmp_path, PROGRAM.replace("context = ", f"{setting}\ncontext = "))
        silent.settimeout(MARGIN_S)
        with silent.accept()[0]:
            until(
                lambda: any(staged_files.PROJECT in path.read_text() for path in work.glob(f"app-*/0/job/{staged_files.FETCHING}")),
                MARGIN_S,
            )
            assert any(work.glob("app-*/0/job/env/lib/large"))
            caches = live_files.find(scratch_dir(cluster.directory / "worker-1"), "executor-*/spark-*/*_cache")
            assert caches
            assert {path.name for path in kill_and_await_cleanup(cluster).iterdir()} == {staged_files.FETCHING, staged_files.SCRATCH}
            assert not any(path.exists() for path in caches)


@pytest.mark.interop
def test_an_application_without_the_plugins_keeps_the_files_of_its_tasks(cluster, tmp_path, orphans):
    program = PROGRAM.replace("SparkConf()", "SparkConf().set('spark.plugins.defaultList', '')")
    start_job(cluster, tmp_path, program.replace("data/from-task", "__project__/from-task"))
    assert {path.parent.name for path in kill_and_await_cleanup(cluster).glob("*/from-task")} == {"env", "__project__"}
