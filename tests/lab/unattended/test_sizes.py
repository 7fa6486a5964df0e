"""Jobs without size options are neither blocked nor broken by the computed sizes."""

import json
import time
from pathlib import Path

from client_runtimes import start_client_driver
from labs import until

PROGRAMS = Path(__file__).with_name("programs")


def used_cores(lab):
    return sum(worker["coresused"] for worker in lab.client.workers() if worker["state"] == "ALIVE")


def test_the_nightly_job_runs_beside_an_idle_session(lab):
    with (lab.directory / "notebook.log").open("w") as log, start_client_driver(lab, PROGRAMS / "notebook.py", "", log) as notebook:
        try:
            executors = json.loads(notebook.stdout.readline())
            assert all(executor["blocks"] for executor in executors), executors
            assert sum(executor["cores"] for executor in executors) == used_cores(lab) == 6

            start = time.monotonic()
            options = ["--follow", "--exclusive", "nightly", "--retries", "2", "--timeout", "10m", "--disconnect-timeout", "2m"]
            assert "100000 rows" in lab.submit(*options, "--working-dir", ".", "--py", "nightly.py", cwd=PROGRAMS)
            print(f"\nThe nightly job finished after {time.monotonic() - start:.0f} s beside {executors}.")

            until(lambda: used_cores(lab) == executors[0]["cores"], "the session to keep only one executor")
            print(file=notebook.stdin, flush=True)
            assert json.loads(notebook.stdout.readline()) == {"executors": 1, "cached": 1000, "checkpointed": 2000}
        finally:
            notebook.terminate()


def test_an_rdd_shuffle_keeps_its_partitions(lab):
    assert "10000 documents in 40 partitions" in lab.submit("--follow", "--upload", "--py", "documents.py", cwd=PROGRAMS)
