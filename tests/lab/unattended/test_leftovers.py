"""A project leaves only its logs and outputs, however it ends."""

import time
import uuid
from pathlib import Path

import pytest
from host_loss.faults import power_cut
from labs import run, until

PROJECT = Path(__file__).with_name("project")
MIB = 2**20
#: The search covers every file of the jobs' account, so that it also finds files in unexpected directories.
#: It omits the library that the shuffle service unpacks under a new name at each start.
LIST_FILES = r"find / /tmp /dev/shm /run -xdev -user spark -type f ! -path '/tmp/librocksdbjni*' -printf '%s %p\n' 2>/dev/null || true"
LOGS_AND_OUTPUTS = ("stdout", "stderr", ".stdout.errno", ".stderr.errno", "rows.txt")


def file_sizes(lab):
    """Return the bytes of each file except logs and outputs, by host and path."""
    sizes = {}
    for host in lab.hosts:
        for line in lab.on_host(host, LIST_FILES).splitlines():
            size, _, path = line.partition(" ")
            if Path(path).name not in LOGS_AND_OUTPUTS:
                sizes[host, path] = int(size)
    return sizes


class Job:
    """Runs the project until the program waits for its ending."""

    def __init__(self, lab, executors=1):
        self._lab = lab
        self._earlier_files = file_sizes(lab)
        self._shared = lab.shared_directory(uuid.uuid4().hex)
        options = ["--conf", "spark.dynamicAllocation.enabled=false", "--executor-cores", "1", "--total-executor-cores", executors]
        self.id = lab.submit(*options, "--project", ".", "--py", "job.py", "--", f"/srv/shared/{self._shared.name}", cwd=PROJECT)
        until(lambda: (self._shared / "ready").exists() or self.final_state(), "the job to write its output")
        assert not self.final_state(), lab.client.driver(self.id)
        assert sum(self.files().values()) > 500 * MIB

    def files(self):
        return {key: size for key, size in file_sizes(self._lab).items() if key not in self._earlier_files}

    def final_state(self):
        state = self._lab.client.driver(self.id)["state"]
        return state if state in ("FINISHED", "FAILED", "KILLED", "ERROR") else None

    def end(self, ending):
        (self._shared / "new").write_text(ending)
        (self._shared / "new").rename(self._shared / "ending")

    def expect_cleanup(self):
        start = time.monotonic()
        try:
            until(lambda: sum(self.files().values()) < MIB, "the workers to remove the job's files")
        finally:
            files = self.files()
            print(f"\n{sum(files.values())} bytes remain after {time.monotonic() - start:.0f} s. The largest files:")
            for key in sorted(files, key=files.get, reverse=True)[:3]:
                print(files[key], *key)

    def fetch_rows(self, directory):
        run(*self._lab.bundle_command("sparkd", "fetch", self.id, "rows.txt"), cwd=directory)
        return int((directory / "rows.txt").read_text())


@pytest.mark.parametrize(("ending", "state"), [("success", "FINISHED"), ("failure", "FAILED"), ("kill", "KILLED"), ("memory", "FAILED")])
def test_a_terminated_job_leaves_only_logs_and_outputs(lab, tmp_path, ending, state):
    job = Job(lab)
    if ending == "kill":
        lab.client.kill(job.id)
    else:
        job.end(ending)
    assert until(job.final_state, "the job to end") == state
    assert ("memory limit" in str(lab.client.driver(job.id))) == (ending == "memory")
    job.expect_cleanup()
    assert job.fetch_rows(tmp_path) == 1_000_000


def test_a_power_cut_leaves_only_logs_and_outputs(lab):
    job = Job(lab, executors=len(lab.hosts))
    host = lab.driver_host(job.id)
    assert lab.on_host(host, "pgrep -f '[C]oarseGrainedExecutorBackend'")
    with power_cut(lab, host):
        until(lambda: lab.client.driver(job.id)["state"] == "UNKNOWN", "the leader to lose the driver's worker")
    assert until(job.final_state, "the rebooted worker to report the driver") != "FINISHED"
    job.expect_cleanup()
    assert lab.on_host(host, f"find /var/lib/spark/work/{job.id} -name rows.txt -exec cat {{}} +") == "1000000"
