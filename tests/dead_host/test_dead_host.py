"""The recipes of docs/streams.md on the example inventory, when the host of the leader and of both drivers loses power for good."""

import json
import re
import subprocess
import time
from pathlib import Path

import pytest
from example_lab import bundle_client, bundle_shell, committed_rows, copy_example, run, until

pytestmark = pytest.mark.timeout(3600)
PROJECT = Path(__file__).with_name("project")
NETWORK = "192.168.91"
HOSTS = {"spark-a": f"{NETWORK}.11", "spark-b": f"{NETWORK}.12", "spark-c": f"{NETWORK}.13"}
VICTIM, SURVIVORS = "spark-a", ("spark-b", "spark-c")
DISCONNECT_TIMEOUT_S = 120
SMALL = ["--executor-cores", "1", "--total-executor-cores", "1", "--working-dir", "."]
NIGHTLY = ["--follow", "--exclusive", "nightly", "--retries", "2", "--timeout", "3h", "--disconnect-timeout", f"{DISCONNECT_TIMEOUT_S}s"]
STREAM = ["--supervise", "--exclusive", "orders", "--replace", "--grace-period", "60s", "--queue", "streams"]
STREAM += ["--conf", "spark.dynamicAllocation.enabled=false"]


def write_inventory(directory):
    """Copy the example, and change only what the lab and the recipes need."""
    variables = {
        "spark_separate_users": True,
        "spark_web_users": {"ada": {"role": "submitter", "queues": ["default", "streams"]}},
        "spark_queues": {"streams": {"guarantee": 60}, "default": {"guarantee": 40, "preemptible": True}},
        # One host must hold both jobs, and all hosts share this machine.
        "spark_worker_cores": 4,
        "spark_worker_memory": "8g",
        "spark_class_archive": False,
        "spark_python_packages": [],
    }
    return copy_example(directory, "dead-host", NETWORK, variables)


class Lab:
    def __init__(self, directory, inventory):
        run("ansible-playbook", "-i", inventory, "site.yml")
        run("ansible-playbook", "-i", inventory, "playbooks/client.yml", "-e", f"client_name=ada client_dir={directory}/ada")
        self.shared = directory / ".lab/dead-host/shared"
        self.shell = bundle_shell(directory / "ada/env.sh")
        self.client = bundle_client(directory / "ada/env.sh")

    def submit_command(self, options, program, name, *arguments):
        """Create a job's shared directory, and return the command that submits the job."""
        (self.shared / name).mkdir(exist_ok=True)
        (self.shared / name).chmod(0o777)
        return [*self.shell, "sparkd", "submit", *options, *SMALL, "--py", program, "--", f"/srv/shared/{name}", *arguments]

    def deploy_stream(self, version):
        return run(*self.submit_command(STREAM, "stream.py", "orders", version), cwd=PROJECT).strip()

    def leader(self):
        self.client.workers()
        return next(name for name, address in HOSTS.items() if address == self.client.leader[0])

    def worker_state(self, host):
        return next(worker["state"] for worker in self.client.workers() if worker["host"] == HOSTS[host])

    def batch_rows(self, name):
        paths = (self.shared / name / "rows").glob("part-*")
        return sorted(json.loads(line)["value"] for path in paths for line in path.read_text().splitlines())

    def stream_rows(self):
        return committed_rows(self.shared / "orders/rows")

    def print_pause(self, title, began, driver_id, name, last_steps):
        """Print the seconds of each step from an event until a job has recovered."""
        steps = {
            "the next attempt was launched": self.client.driver(driver_id)["launched_ms"] / 1000,
            "its Spark session was ready": (self.shared / name / "session").stat().st_mtime,
            **last_steps,
        }
        print(f"\n{title}")
        previous = began
        for step, moment in sorted(steps.items(), key=lambda item: item[1]):
            print(f"{moment - began:7.1f} s  (+{moment - previous:5.1f} s)  {step}")
            previous = moment


def systemctl(host, *arguments):
    run("podman", "exec", host, "systemctl", *arguments)


@pytest.fixture
def lab(tmp_path):
    inventory = write_inventory(tmp_path)
    try:
        run("scripts/lab", "up", "-i", inventory)
        yield Lab(tmp_path, inventory)
    finally:
        run("scripts/lab", "down", "-i", inventory)


def start_everything_on_one_host(lab):
    """Return the ids of the stream and the batch, and the process that follows the batch."""
    for host in SURVIVORS:
        systemctl(host, "stop", "spark-worker")
    while (leader := lab.leader()) != VICTIM:
        systemctl(leader, "restart", "spark-master")
    stream = lab.deploy_stream(1)
    command = lab.submit_command([*NIGHTLY, "--request-id", "night-1"], "load.py", "night-1", "stall")
    follower = subprocess.Popen(command, cwd=PROJECT, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
    batch = next(match[0] for line in follower.stderr if (match := re.search(r"driver-[\d-]+", line)))
    until(lambda: (lab.shared / "night-1/stalled").exists() and lab.stream_rows(), "both jobs to write")
    for host in SURVIVORS:
        systemctl(host, "start", "spark-worker")
    return stream, batch, follower


def test_both_recipes_recover_without_a_manual_step(lab):
    stream, batch, follower = start_everything_on_one_host(lab)
    with follower:
        try:
            # A restart replaces the directory below /run through which the worker postpones the disconnect timeout.
            systemctl(VICTIM, "restart", "spark-worker")
            time.sleep(DISCONNECT_TIMEOUT_S + 10)
            for driver in map(lab.client.driver, (stream, batch)):
                assert (driver["state"], driver["attempt"], driver["worker_address"].partition(":")[0]) == ("RUNNING", 1, HOSTS[VICTIM])
            assert lab.leader() == VICTIM

            run("podman", "kill", VICTIM)
            cut = time.time()
            until(lambda: lab.leader() != VICTIM, "a new leader")
            detection = {"a client reached the new leader": time.time()}
            until(lambda: lab.worker_state(VICTIM) == "DEAD", "the worker timeout")
            detection["the worker was DEAD"] = time.time()
            rows_before = len(lab.stream_rows())
            until(lambda: len(lab.stream_rows()) > rows_before, "the stream to continue")
            lab.print_pause("The stream after the power cut:", cut, stream, "orders", detection | {"new rows were committed": time.time()})

            errors = follower.communicate(timeout=900)[1]
        finally:
            follower.kill()
    assert follower.returncode == 0, errors[-6000:]
    lab.print_pause("The batch after the power cut:", cut, batch, "night-1", detection | {"--follow exited with 0": time.time()})
    assert lab.batch_rows("night-1") == list(range(100_000))
    assert lab.client.driver(batch)["attempt"] == 2 and lab.client.driver(batch)["launched_ms"] / 1000 > cut + DISCONNECT_TIMEOUT_S

    run(*lab.submit_command([*NIGHTLY, "--request-id", "night-2"], "load.py", "night-2"), cwd=PROJECT)
    assert lab.batch_rows("night-2") == list(range(100_000))

    began = time.time()
    replacement = lab.deploy_stream(2)
    until(lambda: lab.stream_rows()[-1]["version"] == 2, "the new version's rows")
    steps = {"the old version had stopped": lab.client.driver(stream)["ended_ms"] / 1000, "new rows were committed": time.time()}
    lab.print_pause("The stream after --replace:", began, replacement, "orders", steps)
    assert lab.client.driver(stream)["state"] == "KILLED"
    values = sorted(row["value"] for row in lab.stream_rows())
    assert values == list(range(len(values)))
    print(f"\nThe stream has committed {len(values)} rows, each once.")
