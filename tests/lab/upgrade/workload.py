"""The jobs that run through the upgrade."""

import json
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from labs import ROOT, Lab, committed_rows, until

PROJECT = ROOT / "tests/lab/faults/project"
LARGE_HOST = "spark-c"
LARGE_HOST_CORES = 6
FAILS_ONCE = 'until test -e /srv/shared/jobs/fail; do sleep 1; done; test "$SPARKD_ATTEMPT" = 2'


def installed_sparkd(lab):
    """Return each host's sparkd directory. Its name has a checksum, which distinguishes two commits with the same version."""
    return {host: lab.on_host(host, "readlink /opt/sparkd/current") for host in lab.hosts}


class Workload:
    """A finished job, a queued retry, a running stream and their backup, all created with the checkout `previous`."""

    def __init__(self, lab: Lab, previous: Path):
        self.lab = lab
        self.previous = previous
        self.previous_sparkd = installed_sparkd(lab)
        self.backup = lab.directory / "backup.json"
        self.directory = lab.shared_directory("jobs")
        self.finished = self.submit("--wait", "--", "true")
        self.retried = self.queue_retry()
        options = ["--supervise", "--exclusive", "orders", "--executor-cores", "1", "--total-executor-cores", "1"]
        self.stream = self.submit(*options, "--working-dir", ".", "--py", "stream.py", "--", "/srv/shared/jobs", "1")
        self.expect_that_the_stream_continues()
        lab.play("playbooks/backup.yml", "-e", f"backup_file={self.backup}", checkout=previous)

    def submit(self, *arguments):
        return self.lab.submit(*arguments, cwd=PROJECT, checkout=self.previous)

    def state(self, driver_id):
        return self.lab.client.driver(driver_id)["state"]

    def queue_retry(self):
        driver_id = self.submit("--retries", "1", "--cores", LARGE_HOST_CORES, "--", "sh", "-c", FAILS_ONCE)
        until(lambda: self.state(driver_id) == "RUNNING", "the first attempt")
        # The playbook returns when the host is idle.
        with ThreadPoolExecutor() as threads:
            drain = threads.submit(self.lab.play, "playbooks/drain.yml", "-e", f"drain={LARGE_HOST}", checkout=self.previous)
            until(lambda: drain.done() or any(worker["state"] == "DECOMMISSIONED" for worker in self.lab.client.workers()), "the drain")
            (self.directory / "fail").touch()
            drain.result()
        return driver_id

    def expect_that_the_stream_continues(self):
        rows_before = len(committed_rows(self.directory / "rows"))
        until(lambda: len(committed_rows(self.directory / "rows")) > rows_before, "new rows of the stream")
        values = sorted(row["value"] for row in committed_rows(self.directory / "rows"))
        assert values == list(range(len(values)))
        assert (self.state(self.stream), self.lab.client.driver(self.stream)["attempt"]) == ("RUNNING", 1)
        print(f"The stream has committed {len(values)} rows, each once.")

    def expect_that_a_batch_runs(self, name):
        directory = self.lab.shared_directory(f"jobs/{name}")
        # --follow puts the log of a failed driver into the test report, which outlives the hosts.
        self.submit("--follow", "--working-dir", ".", "--py", "load.py", "--", f"/srv/shared/jobs/{name}")
        lines = [line for path in directory.glob("rows/part-*") for line in path.read_text().splitlines()]
        assert sorted(json.loads(line)["value"] for line in lines) == list(range(100_000))
