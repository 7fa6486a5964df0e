"""Upgrade a cluster that PREVIOUS_RELEASE deployed from its own example inventory, and adopt the changelog's new settings.

The tests run in order on one lab. Users keep the previous release's sparkd and client bundle throughout.
"""

import json
import os
import re
from concurrent.futures import ThreadPoolExecutor

import pytest
from example_lab import ROOT, bundle_client, bundle_shell, committed_rows, copy_example, run, until

pytestmark = pytest.mark.timeout(3600)
PROJECT = ROOT / "tests/dead_host/project"
#: Only this host can run the job that is retried, so the retry stays queued while the host is drained.
LARGE_HOST = "spark-c"
LARGE_HOST_CORES = 6
VARIABLES = {
    "spark_separate_users": True,
    "spark_web_users": {"ada": {"role": "submitter"}},
    "spark_worker_cores": f"{{{{ {LARGE_HOST_CORES} if inventory_hostname == '{LARGE_HOST}' else 4 }}}}",
    # All hosts share this machine's memory and CPUs.
    "spark_worker_memory": "6g",
    "spark_class_archive": False,
}
FAILS_ONCE = 'until test -e /srv/shared/jobs/fail; do sleep 1; done; test "$SPARKD_ATTEMPT" = 2'


class Lab:
    """The previous release's cluster, with a running stream and a queued retry."""

    def __init__(self, directory, inventory, previous):
        self.inventory = inventory
        self.previous = previous
        self.backup = directory / "backup.json"
        self.bundle = directory / "ada"
        self.jobs = directory / ".lab/upgrade/shared/jobs"
        self.jobs.mkdir()
        self.jobs.chmod(0o777)
        self.play("site.yml", checkout=previous)
        self.play("playbooks/client.yml", "-e", f"client_name=ada client_dir={self.bundle}", checkout=previous)
        self.client = bundle_client(self.bundle / "env.sh")
        self.finished = self.submit("--wait", "--", "true")
        self.retried = self.queue_retry()
        options = ["--supervise", "--exclusive", "orders", "--executor-cores", "1", "--total-executor-cores", "1"]
        self.stream = self.submit(*options, "--working-dir", ".", "--py", "stream.py", "--", "/srv/shared/jobs", "1")
        self.expect_that_the_stream_continues()
        self.play("playbooks/backup.yml", "-e", f"backup_file={self.backup}", checkout=previous)

    def play(self, *arguments, checkout=ROOT):
        environment = ["env", f"ANSIBLE_COLLECTIONS_PATH={checkout}/collections"]
        output = run(*environment, checkout / ".venv/bin/ansible-playbook", "-i", self.inventory, *arguments, cwd=checkout)
        print(output)
        return output

    def submit(self, *arguments):
        return run(*bundle_shell(self.bundle / "env.sh"), self.previous / ".venv/bin/sparkd", "submit", *arguments, cwd=PROJECT).strip()

    def state(self, driver_id):
        return self.client.driver(driver_id)["state"]

    def queue_retry(self):
        driver_id = self.submit("--retries", "1", "--cores", LARGE_HOST_CORES, "--", "sh", "-c", FAILS_ONCE)
        until(lambda: self.state(driver_id) == "RUNNING", "the first attempt")
        # The playbook returns when the host is idle.
        with ThreadPoolExecutor() as threads:
            drain = threads.submit(self.play, "playbooks/drain.yml", "-e", f"drain={LARGE_HOST}", checkout=self.previous)
            until(lambda: drain.done() or any(worker["state"] == "DECOMMISSIONED" for worker in self.client.workers()), "the drain")
            (self.jobs / "fail").touch()
            drain.result()
        return driver_id

    def expect_that_the_stream_continues(self):
        rows_before = len(committed_rows(self.jobs / "rows"))
        until(lambda: len(committed_rows(self.jobs / "rows")) > rows_before, "new rows of the stream")
        values = sorted(row["value"] for row in committed_rows(self.jobs / "rows"))
        assert values == list(range(len(values)))
        assert (self.state(self.stream), self.client.driver(self.stream)["attempt"]) == ("RUNNING", 1)
        print(f"The stream has committed {len(values)} rows, each once.")

    def expect_that_a_batch_runs(self, name):
        directory = self.jobs / name
        directory.mkdir()
        directory.chmod(0o777)
        self.submit("--wait", "--working-dir", ".", "--py", "load.py", "--", f"/srv/shared/jobs/{name}")
        lines = [line for path in directory.glob("rows/part-*") for line in path.read_text().splitlines()]
        assert sorted(json.loads(line)["value"] for line in lines) == list(range(100_000))


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    directory = tmp_path_factory.mktemp("upgrade")
    previous = directory / "previous"
    run("git", "clone", "--shared", "--no-checkout", ROOT, previous)
    run("git", "checkout", os.environ["PREVIOUS_RELEASE"], cwd=previous)
    run(previous / "scripts/bootstrap")
    inventory = copy_example(directory, "upgrade", "192.168.95", VARIABLES, checkout=previous)
    try:
        run("scripts/lab", "up", "-i", inventory)
        yield Lab(directory, inventory, previous)
    finally:
        run("scripts/lab", "down", "-i", inventory)


def test_work_continues_through_an_upgrade_with_an_unchanged_inventory(lab):
    queued = lab.state(lab.retried)
    assert queued in ("SUBMITTED", "RELAUNCHING")
    lab.play("site.yml")
    lab.expect_that_the_stream_continues()
    assert lab.state(lab.retried) == queued

    lab.play("playbooks/drain.yml", "-e", f"drain={LARGE_HOST} drain_undo=true")
    until(lambda: lab.state(lab.retried) == "FINISHED", "the retry")
    assert lab.client.driver(lab.retried)["attempt"] == 2
    lab.expect_that_a_batch_runs("upgraded")


def test_the_cluster_adopts_the_settings_in_the_changelog(lab):
    settings = re.search(r"(?s)```yaml\n(.*?)```", (ROOT / "CHANGELOG.md").read_text())[1]
    (lab.inventory / "group_vars/all/new-settings.yml").write_text(settings)
    lab.play("site.yml")
    lab.expect_that_the_stream_continues()
    lab.expect_that_a_batch_runs("adopted")

    properties = run(*bundle_shell(lab.bundle / "env.sh"), ROOT / ".venv/bin/sparkd", "submit", "--dry-run", "--py", PROJECT / "load.py")
    assert re.search(r"spark\.dynamicAllocation\.enabled\W+true", properties), properties
    assert not re.search(r"changed=[1-9]", lab.play("site.yml"))


def test_the_previous_backup_rebuilds_the_cluster(lab):
    lab.client.kill(lab.stream)
    until(lambda: lab.state(lab.stream) == "KILLED", "the stream to stop")
    lab.play("playbooks/destroy.yml", "-e", "destroy_confirm=example destroy_data=true")
    lab.play("site.yml", "-e", f"@{lab.backup}")
    lab.play("playbooks/restore.yml", "-e", f"restore_from={lab.backup}")
    assert {driver["id"] for driver in lab.client.drivers()} == {lab.finished, lab.retried, lab.stream}
    assert lab.state(lab.finished) == "FINISHED"
    lab.expect_that_a_batch_runs("restored")
