"""The jobs that run through the upgrade."""

import json
import shlex
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from labs import ROOT, Lab, committed_rows, until

PROJECT = ROOT / "tests/lab/faults/project"
LARGE_HOST = "spark-c"
LARGE_HOST_CORES = 6
CLIENT_HOST = "spark-b"
ONE_CORE = ["--executor-cores", "1", "--total-executor-cores", "1"]
#: An upgrade must keep these fields of each driver, application and worker.
KEPT_FIELDS = ("state", "owner", "submitted_ms", "worker", "attempt", "name", "cores", "memory")
FAILS_ONCE = 'until test -e /srv/shared/jobs/fail; do sleep 1; done; test "$SPARKD_ATTEMPT" = 2'


def installed_sparkd(lab):
    """Return each host's sparkd directory. Its name has a checksum, which distinguishes two commits with the same version."""
    return {host: lab.on_host(host, "readlink /opt/sparkd/current") for host in lab.hosts}


class Workload:
    """A finished job, a queued retry, a queued project, two streams, a backup and a job that has appended, all from `previous`.

    One stream runs in cluster mode from ada's client bundle. The other runs in client mode from bob's shell on a host.
    """

    def __init__(self, lab: Lab, previous: Path):
        self.lab = lab
        self.previous = previous
        self.previous_sparkd = installed_sparkd(lab)
        self.backup = lab.directory / "backup.json"
        self.backup_with_schedules = lab.directory / "backup-with-schedules.json"
        self.directory = lab.shared_directory("jobs")
        self.finished = self.submit("--wait", "--", "true")
        self.retried = self.queue_retry()
        self.project = self.submit_batch("queued", "--cores", LARGE_HOST_CORES)
        options = ["--supervise", "--exclusive", "orders", *ONE_CORE]
        self.stream = self.submit(*options, "--working-dir", ".", "--py", "stream.py", "--", "/srv/shared/jobs", "1")
        self.start_client_mode_stream()
        self.expect_that_the_stream_continues()
        self.expect_new_rows("client-mode")
        lab.play("playbooks/backup.yml", "-e", f"backup_file={self.backup}", checkout=previous)
        self.appending = self.start_append("old-append")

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

    def start_append(self, name):
        """Start a job with a retry, and wait until it has appended its rows."""
        directory = self.lab.shared_directory(f"jobs/{name}")
        program = ["--working-dir", ".", "--py", "append.py", "--", f"/srv/shared/jobs/{name}", "json", "after"]
        driver_id = self.submit("--retries", "1", *ONE_CORE, *program)
        until((directory / "paused").exists, "the append")
        return driver_id

    def expect_that_an_append_is_not_repeated(self, driver_id, name):
        """Let a job of `start_append` fail, and return its message."""
        (self.directory / name / "fail").touch()
        until(lambda: self.lab.client.driver(driver_id)["ended_ms"], "the job to end")
        driver = self.lab.client.driver(driver_id)
        assert (driver["state"], driver["attempt"]) == ("FAILED", 1)
        self.expect_batch_rows(name, 1000)
        print(driver["message"])
        return driver["message"]

    def start_client_mode_stream(self):
        directory = self.lab.shared_directory("client-mode")
        shutil.copy(PROJECT / "stream.py", directory)
        (directory / "start").write_text(f"echo $$ >pid\nexec spark-submit {' '.join(ONE_CORE)} stream.py /srv/shared/client-mode 1\n")
        script = "cd /srv/shared/client-mode; setsid -f sh start >log 2>&1 </dev/null"
        self.lab.on_host(CLIENT_HOST, shlex.join(["runuser", "-l", "spark-bob", "-c", script]))

    def stop_client_mode_stream(self):
        pid = int((self.lab.shared / "client-mode/pid").read_text())
        self.lab.on_host(CLIENT_HOST, f"kill {pid}")
        until(lambda: str(pid) not in self.jvms()[CLIENT_HOST], "bob's driver to exit")

    def records(self):
        """Return the fields that an upgrade must keep, by id."""
        entries = [*self.lab.client.drivers(), *self.lab.client.applications(), *self.lab.client.workers()]
        return {entry["id"]: {name: entry[name] for name in KEPT_FIELDS if name in entry} for entry in entries}

    def jvms(self):
        """Return the process ids of the users' drivers and executors on each host."""
        return {host: self.lab.on_host(host, "pgrep -u spark-ada,spark-bob -x java || true").split() for host in self.lab.hosts}

    def expect_new_rows(self, name):
        """Wait until the stream that writes to /srv/shared/NAME commits more rows, and check that it has written each row once."""
        output = self.lab.shared / name / "rows"
        rows_before = len(committed_rows(output))
        until(lambda: len(committed_rows(output)) > rows_before, f"new rows in {name}")
        values = sorted(row["value"] for row in committed_rows(output))
        assert values == list(range(len(values)))
        print(f"The stream in {name} has committed {len(values)} rows, each once.")

    def expect_that_the_stream_continues(self):
        self.expect_new_rows("jobs")
        assert (self.state(self.stream), self.lab.client.driver(self.stream)["attempt"]) == ("RUNNING", 1)

    def submit_batch(self, name, *options):
        self.lab.shared_directory(f"jobs/{name}")
        return self.submit(*options, "--working-dir", ".", "--py", "load.py", "--", f"/srv/shared/jobs/{name}")

    def expect_batch_rows(self, name, count=100_000):
        lines = [line for path in self.directory.glob(f"{name}/rows/part-*") for line in path.read_text().splitlines()]
        assert sorted(json.loads(line)["value"] for line in lines) == list(range(count))

    def expect_that_a_batch_runs(self, name):
        # --follow puts the log of a failed driver into the test report, which outlives the hosts.
        self.submit_batch(name, "--follow")
        self.expect_batch_rows(name)
