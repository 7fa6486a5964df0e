"""Upgrade a cluster that PREVIOUS_RELEASE deployed from its own example inventory, and adopt the changelog's new settings.

The tests run in order on one lab. Users keep the previous release's sparkd and client bundle throughout.
"""

import re

import pytest
from labs import ROOT, until

from .workload import LARGE_HOST, PROJECT


@pytest.mark.lab_first
def test_work_continues_through_an_upgrade_with_an_unchanged_inventory(lab, workload):
    queued = workload.state(workload.retried)
    assert queued in ("SUBMITTED", "RELAUNCHING")
    lab.play("site.yml")
    workload.expect_that_the_stream_continues()
    assert workload.state(workload.retried) == queued

    lab.play("playbooks/drain.yml", "-e", f"drain={LARGE_HOST} drain_undo=true")
    until(lambda: workload.state(workload.retried) == "FINISHED", "the retry")
    assert lab.client.driver(workload.retried)["attempt"] == 2
    workload.expect_that_a_batch_runs("upgraded")


@pytest.mark.lab_first
def test_the_cluster_adopts_the_settings_in_the_changelog(lab, workload):
    settings = re.search(r"(?s)```yaml\n(.*?)```", (ROOT / "CHANGELOG.md").read_text())[1]
    (lab.inventory / "group_vars/all/new-settings.yml").write_text(settings)
    lab.play("site.yml")
    workload.expect_that_the_stream_continues()
    workload.expect_that_a_batch_runs("adopted")

    properties = lab.submit("--dry-run", "--py", PROJECT / "load.py")
    assert re.search(r"spark\.dynamicAllocation\.enabled\W+true", properties), properties
    assert not re.search(r"changed=[1-9]", lab.play("site.yml"))


@pytest.mark.lab_last
def test_the_previous_backup_rebuilds_the_cluster(lab, workload):
    lab.client.kill(workload.stream)
    until(lambda: workload.state(workload.stream) == "KILLED", "the stream to stop")
    lab.play("playbooks/destroy.yml", "-e", "destroy_confirm=example destroy_data=true")
    lab.play("site.yml", "-e", f"@{workload.backup}")
    lab.play("playbooks/restore.yml", "-e", f"restore_from={workload.backup}")
    assert {driver["id"] for driver in lab.client.drivers()} == {workload.finished, workload.retried, workload.stream}
    assert workload.state(workload.finished) == "FINISHED"
    workload.expect_that_a_batch_runs("restored")
