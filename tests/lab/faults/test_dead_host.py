"""The recipes of docs/streams.md on the example inventory, when the host of the leader and of both drivers loses power for good."""

import contextlib
import json
import time
from pathlib import Path

import pytest
from host_loss import faults
from labs import committed_rows, run, until

PROJECT = Path(__file__).with_name("project")
VICTIM, SURVIVORS = "spark-a", ("spark-b", "spark-c")
DISCONNECT_TIMEOUT_S = 120
SMALL = ["--executor-cores", "1", "--total-executor-cores", "1", "--working-dir", "."]
NIGHTLY = [
    "--schedule",
    "* * * * *",
    "--name",
    "nightly",
    "--retries",
    "2",
    "--timeout",
    "3h",
    "--disconnect-timeout",
    f"{DISCONNECT_TIMEOUT_S}s",
]
STREAM = ["--supervise", "--exclusive", "orders", "--replace", "--grace-period", "60s", "--queue", "streams"]
STREAM += ["--conf", "spark.dynamicAllocation.enabled=false"]
VARIABLES = {
    # With separate users, the launcher's units must enforce the disconnect timeout.
    "spark_separate_users": True,
    # The recipe for streams uses a queue of its own.
    "spark_web_users": {"ada": {"role": "submitter", "queues": ["default", "streams"]}},
    "spark_queues": {"streams": {"guarantee": 60}, "default": {"guarantee": 40, "preemptible": True}},
    # One host must hold both jobs.
    "spark_worker_cores": 4,
    "spark_worker_memory": "8g",
}


@pytest.fixture(scope="module", autouse=True)
def deployment(lab):
    lab.set_variables(VARIABLES)
    lab.deploy()


@pytest.fixture
def faults_in_effect():
    with contextlib.ExitStack() as stack:
        yield stack


def submit_command(lab, options, program, name, *arguments):
    """Create a job's shared directory, and return the command that submits the job."""
    lab.shared_directory(name)
    return lab.bundle_command("sparkd", "submit", *options, *SMALL, "--py", program, "--", f"/srv/shared/{name}", *arguments)


def deploy_stream(lab, version):
    return run(*submit_command(lab, STREAM, "stream.py", "orders", version), cwd=PROJECT).strip()


def worker_state(lab, host):
    return next(worker["state"] for worker in lab.client.workers() if worker["host"] == lab.hosts[host])


def batch_rows(lab, name):
    paths = (lab.shared / name / "rows").glob("part-*")
    return sorted(json.loads(line)["value"] for path in paths for line in path.read_text().splitlines())


def stream_rows(lab):
    return committed_rows(lab.shared / "orders/rows")


def print_pause(lab, title, began, driver_id, name, last_steps):
    """Print the seconds of each step from an event until a job has recovered."""
    steps = {
        "the next attempt was launched": lab.client.driver(driver_id)["launched_ms"] / 1000,
        "its Spark session was ready": (lab.shared / name / "session").stat().st_mtime,
        **last_steps,
    }
    print(f"\n{title}")
    previous = began
    for step, moment in sorted(steps.items(), key=lambda item: item[1]):
        print(f"{moment - began:7.1f} s  (+{moment - previous:5.1f} s)  {step}")
        previous = moment


def count_executors(lab, host):
    return len(lab.on_host(host, "pgrep --full '[C]oarseGrainedExecutorBackend' || true").split())


def start_both_drivers_on_one_host(lab):
    """Return the ids of the stream and of the scheduled batch.

    The stream's executor runs on another host, because the next attempt then also waits for that executor's exit.
    """
    for host in SURVIVORS:
        lab.on_host(host, "systemctl stop spark-worker")
    while until(lambda: faults.zookeeper_leader(lab), "the ensemble") == VICTIM:
        lab.on_host(VICTIM, "systemctl restart zookeeper")
    while (leader := lab.leader()) != VICTIM:
        lab.on_host(leader, "systemctl restart spark-master")
    hold_file = lab.shared_directory("orders") / "hold"
    hold_file.touch()
    stream = deploy_stream(lab, 1)
    run(*submit_command(lab, NIGHTLY, "load.py", "night-1", "stall"), cwd=PROJECT)
    batch = until(lambda: lab.client.schedule("nightly")["last_run"], "the first occurrence")["driver_id"]
    lab.client.pause_schedule("nightly")
    until((lab.shared / "night-1/stalled").exists, "the batch to write")
    for host in SURVIVORS:
        lab.on_host(host, "systemctl start spark-worker")
    until(lambda: all(worker_state(lab, host) == "ALIVE" for host in SURVIVORS), "the other workers")
    hold_file.unlink()
    until(lambda: stream_rows(lab), "the stream to write")
    assert any(count_executors(lab, host) for host in SURVIVORS)
    return stream, batch


@pytest.mark.lab_last
def test_both_recipes_recover_without_a_manual_step(lab, faults_in_effect):
    stream, batch = start_both_drivers_on_one_host(lab)
    # A restart replaces the directory below /run through which the worker postpones the disconnect timeout.
    lab.on_host(VICTIM, "systemctl restart spark-worker")
    time.sleep(DISCONNECT_TIMEOUT_S + 10)
    for driver in map(lab.client.driver, (stream, batch)):
        assert (driver["state"], driver["attempt"], lab.host_at(driver["worker_address"])) == ("RUNNING", 1, VICTIM)
    assert lab.leader() == VICTIM

    cut = faults_in_effect.enter_context(faults.power_cut(lab, VICTIM))
    until(lambda: lab.leader() != VICTIM, "a new leader")
    detection = {"a client reached the new leader": time.time()}
    until(lambda: worker_state(lab, VICTIM) == "DEAD", "the loss of the worker")
    detection["the worker was DEAD"] = time.time()
    rows_before = len(stream_rows(lab))
    until(lambda: len(stream_rows(lab)) > rows_before, "the stream to continue")
    print_pause(lab, "The stream after the power cut:", cut, stream, "orders", detection | {"new rows were committed": time.time()})

    until(lambda: lab.client.schedule("nightly")["last_run"]["ended_ms"], "the scheduled run")
    assert [(one["driver_id"], one["state"]) for one in lab.client.schedule("nightly")["runs"]] == [(batch, "FINISHED")]
    print_pause(lab, "The batch after the power cut:", cut, batch, "night-1", detection | {"the run had finished": time.time()})
    assert batch_rows(lab, "night-1") == list(range(100_000))
    assert lab.client.driver(batch)["attempt"] == 2 and lab.client.driver(batch)["launched_ms"] / 1000 > cut + DISCONNECT_TIMEOUT_S

    run(*submit_command(lab, NIGHTLY, "load.py", "night-2"), cwd=PROJECT)
    run(*lab.bundle_command("sparkd", "schedule", "run", "nightly", "--follow"))
    assert batch_rows(lab, "night-2") == list(range(100_000))

    began = time.time()
    replacement = deploy_stream(lab, 2)
    until(lambda: stream_rows(lab)[-1]["version"] == 2, "the new version's rows")
    steps = {"the old version had stopped": lab.client.driver(stream)["ended_ms"] / 1000, "new rows were committed": time.time()}
    print_pause(lab, "The stream after --replace:", began, replacement, "orders", steps)
    assert lab.client.driver(stream)["state"] == "KILLED"
    values = sorted(row["value"] for row in stream_rows(lab))
    assert values == list(range(len(values)))
    print(f"\nThe stream has committed {len(values)} rows, each once.")
