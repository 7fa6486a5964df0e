"""Upgrade a cluster that PREVIOUS_RELEASE deployed from its own example inventory, go back, and upgrade again.

The tests run in order on one lab. Users keep the previous release's sparkd and client bundle throughout.
"""

import json
import re
import shlex
import time

import pytest
from labs import PROGRAMS, ROOT, run, until

from sparkd import __version__

from .workload import LARGE_HOST, ONE_CORE, PROJECT, installed_sparkd

UPLOADS = "/var/lib/spark-master/sparkd/uploads"
SETTINGS = "group_vars/all/main.yml"
#: Prints the settings in the files of applications, ZooKeeper and systemd, without comments.
CONFIGURATION = """
grep -rv '^#' /etc/spark/spark-defaults.conf /etc/spark/portable-defaults.conf /etc/zookeeper/zoo.cfg /etc/systemd/system/spark-*.* \
  /etc/systemd/system/zookeeper.service
"""
#: Release 0.8.0 lacks this line, which keeps its behavior on a newer ZooKeeper.
ZOOKEEPER_PEER_SETTING = "/etc/zookeeper/zoo.cfg:ssl.quorum.clientHostnameVerification=false"
#: Prints a daemon's settings, including those that its unit sets.
DAEMON_SETTINGS = """
cd /
eval export $(systemctl show --property=Environment --value spark-{daemon})
runuser -u {user} -- bash -lc 'sparkd config {daemon} --given --json'
"""
#: Fails if a daemon started before sparkd was installed.
DAEMONS_ARE_CURRENT = """
for unit in spark-master spark-worker; do test $(stat -c %Y /run/$unit/started-with) -ge $(stat -c %Y /opt/sparkd/current); done
"""


def deployed_settings(lab):
    """Return each host's configuration files and units, and the effective settings of its daemons."""
    settings = {}
    for host in lab.hosts:
        settings[host] = lab.on_host(host, CONFIGURATION).splitlines()
        for daemon, user in (("master", "spark-master"), ("worker", "spark")):
            keys = json.loads(lab.on_host(host, DAEMON_SETTINGS.format(daemon=daemon, user=user)))["keys"]
            settings[host, daemon] = {key["key"]: key["value"] for key in keys}
    return settings


def python_environments(lab):
    """Return a pair of host and directory for each installed environment of spark_python_packages."""
    return {(host, path) for host in lab.hosts for path in lab.on_host(host, "ls -d /opt/spark-ha/packages/env-*").split()}


def deployment_warnings(lab):
    return [warning for warning in lab.healthy_status()["warnings"] if re.search("missed a change|is stale|restarts are pending", warning)]


def upgrade(lab):
    before = installed_sparkd(lab)
    output = lab.play("site.yml")
    assert (f"sparkd {__version__} was installed" in output) == (installed_sparkd(lab) != before)
    assert f"Release: spark-ha {__version__}" in output
    assert deployment_warnings(lab) == []
    for host in lab.hosts:
        lab.on_host(host, DAEMONS_ARE_CURRENT)


def kill_the_leader(lab):
    """Kill the leader's process, and wait until its fence has removed the latch and another master leads."""
    host = lab.leader()
    since = time.time()
    lab.on_host(host, "systemctl kill --signal=KILL --kill-who=main spark-master")
    until(lambda: "event=fence result='fenced'" in lab.on_host(host, f"journalctl -t spark-master -S @{since:.3f}"), "the fence")
    assert lab.leader() != host
    until(lambda: all(worker["connected"] for worker in lab.client.workers()), "the workers to reconnect")


def create_schedules(lab):
    """Create a paused schedule with files, and a schedule that keeps running."""
    lab.shared_directory("jobs/scheduled")
    # The other jobs upload the same project, so only this file shows whether the masters keep a schedule's files.
    own_file = lab.directory / "nightly.txt"
    own_file.write_text("Only the schedule uploads this file.\n")
    program = ["--upload", "--files", own_file, "--working-dir", ".", "--py", "load.py", "--", "/srv/shared/jobs/scheduled"]
    lab.submit("--schedule", "0 2 * * *", "--name", "nightly", "--timeout", "1h", *ONE_CORE, *program, cwd=PROJECT)
    lab.client.pause_schedule("nightly")
    lab.submit("--schedule", "* * * * *", "--name", "minutely", "--timeout", "1m", "--memory", "64m", "--", "true")


def unscheduled_drivers(lab):
    return {driver["id"] for driver in lab.client.drivers() if driver["name"] != "minutely"}


def wait_for_a_new_run(lab):
    known = {one["driver_id"] for one in lab.client.schedule("minutely")["runs"]}

    def has_finished():
        return any(one["state"] == "FINISHED" and one["driver_id"] not in known for one in lab.client.schedule("minutely")["runs"])

    until(has_finished, "the next scheduled run")


def readable_by(lab, host, account, paths):
    script = 'for path; do if test -r "$path"; then echo "$path"; fi; done'
    return lab.on_host(host, shlex.join(["runuser", "-u", account, "--", "sh", "-c", script, "sh", *paths])).split()


@pytest.mark.lab_first
def test_work_continues_through_an_upgrade_with_an_unchanged_inventory(lab, workload):
    assert {workload.state(workload.retried), workload.state(workload.project)} <= {"SUBMITTED", "RELAUNCHING"}
    records = workload.records()
    jvms = workload.jvms()
    settings = deployed_settings(lab)
    environments = python_environments(lab)
    upgrade(lab)
    upgraded_settings = deployed_settings(lab)
    for host in lab.hosts:
        if ZOOKEEPER_PEER_SETTING not in settings[host]:
            upgraded_settings[host].remove(ZOOKEEPER_PEER_SETTING)
    assert upgraded_settings == settings
    # A release with other default packages builds a new environment, but the running streams still need the old one.
    assert python_environments(lab) >= environments
    kill_the_leader(lab)
    workload.expect_that_the_stream_continues()
    workload.expect_new_rows("client-mode")
    assert workload.records() == records
    assert workload.jvms() == jvms and any(jvms.values())
    workload.stop_client_mode_stream()
    assert "the job is not repeated" in workload.expect_that_an_append_is_not_repeated(workload.appending, "old-append")
    message = workload.expect_that_an_append_is_not_repeated(workload.start_append("new-append"), "new-append")
    assert "it has begun to write to /srv/shared/jobs/new-append/rows" in message

    lab.play("playbooks/drain.yml", "-e", f"drain={LARGE_HOST} drain_undo=true")
    until(lambda: workload.state(workload.retried) == workload.state(workload.project) == "FINISHED", "the queued jobs")
    assert lab.client.driver(workload.retried)["attempt"] == 2
    workload.expect_batch_rows("queued")
    workload.expect_that_a_batch_runs("upgraded")


@pytest.mark.lab_first
def test_the_files_of_old_and_new_jobs_are_private(lab, workload):
    new_job = workload.submit("--wait", "--", "sh", "-c", "echo secret | tee result")
    for job in (workload.stream, new_job):
        host = lab.driver_host(job)
        work = lab.on_host(host, f"find /var/lib/spark/work/{job} -type f").split()
        credentials = ["/etc/spark/users/spark-ada/token", "/var/lib/spark/secrets/cluster.secret", "/etc/spark-master/rest.key"]
        assert work and readable_by(lab, host, "root", credentials) == credentials
        assert readable_by(lab, host, "spark-bob", work + credentials) == []


@pytest.mark.lab_first
def test_the_current_example_inventory_changes_nothing(lab):
    (lab.inventory / SETTINGS).write_text((ROOT / "inventory/example" / SETTINGS).read_text())
    properties = lab.submit("--dry-run", "--py", PROJECT / "load.py")
    assert re.search(r"spark\.dynamicAllocation\.enabled\W+true", properties), properties
    record = lab.on_host(LARGE_HOST, "cat /opt/spark-ha/deployment.json")
    assert not re.search(r"changed=[1-9]", lab.play("site.yml"))
    assert lab.on_host(LARGE_HOST, "cat /opt/spark-ha/deployment.json") == record


@pytest.mark.lab_first
def test_work_continues_while_the_cluster_goes_back_one_release(lab, workload, previous):
    """Follow "Go back to the previous release" in docs/upgrades.md."""
    # The previous release must also read and adopt a job that the new daemons have stored and started.
    job = lab.submit("--", "sh", "-c", "until test -e /srv/shared/jobs/went-back; do sleep 1; done")
    until(lambda: workload.state(job) == "RUNNING", "the job to start")
    create_schedules(lab)
    drivers = unscheduled_drivers(lab)

    (lab.inventory / SETTINGS).write_text((previous / "inventory/example" / SETTINGS).read_text())
    lab.play("site.yml", "-e", "preflight_allow_downgrade=true", checkout=previous)

    assert installed_sparkd(lab) == workload.previous_sparkd
    assert unscheduled_drivers(lab) == drivers
    workload.expect_that_the_stream_continues()
    (workload.directory / "went-back").touch()
    until(lambda: workload.state(job) == "FINISHED", "the job to finish")
    workload.expect_that_a_batch_runs("previous")
    assert deployment_warnings(lab) == []


@pytest.mark.lab_first
def test_the_previous_release_backs_up_the_schedules(lab, workload, previous):
    lab.play("playbooks/backup.yml", "-e", f"backup_file={workload.backup_with_schedules}", checkout=previous)
    for host in lab.hosts:
        daily = lab.on_host(host, "systemctl restart spark-backup.service; cat $(ls /var/lib/spark-master/record-backups/*.json | tail -1)")
        assert "schedule-nightly" in daily and "schedule-minutely" in daily


@pytest.mark.lab_first
def test_work_and_schedules_continue_through_a_second_upgrade(lab, workload):
    upgrade(lab)
    workload.expect_that_the_stream_continues()
    workload.expect_that_a_batch_runs("upgraded-again")
    wait_for_a_new_run(lab)
    assert lab.client.schedule("nightly")["state"] == "PAUSED"
    run(*lab.bundle_command(PROGRAMS / "sparkd", "schedule", "run", "nightly", "--follow"))
    workload.expect_batch_rows("scheduled")


def test_a_move_of_the_state_store_does_not_drop_the_schedules(lab, workload):
    lab.client.kill(workload.stream)
    lab.client.pause_schedule("minutely")
    until(lambda: all(driver["ended_ms"] for driver in lab.client.drivers()), "all drivers to end")
    output = lab.play("site.yml", "--check", "-e", "spark_zookeeper_dir=/moved", succeeds=False)
    assert "would lose the schedules minutely, nightly" in output


@pytest.mark.lab_last
def test_the_previous_backup_rebuilds_the_cluster(lab, workload):
    if workload.state(workload.stream) != "KILLED":
        lab.client.kill(workload.stream)
    until(lambda: workload.state(workload.stream) == "KILLED", "the stream to stop")
    lab.play("playbooks/destroy.yml", "-e", "destroy_confirm=example destroy_data=true")
    # The first deployment has already built the class data archives, which take almost half of a deployment's time.
    lab.set_variables({"spark_class_archive": False})
    lab.play("site.yml", "-e", f"@{workload.backup}")
    lab.play("playbooks/restore.yml", "-e", f"restore_from={workload.backup}")
    unfinished = dict.fromkeys((workload.retried, workload.project, workload.stream), ("UNKNOWN", "ada"))
    restored = {driver["id"]: (driver["state"], driver["owner"]) for driver in lab.client.drivers()}
    assert restored == {workload.finished: ("FINISHED", "ada")} | unfinished
    workload.expect_that_a_batch_runs("restored")


@pytest.mark.lab_last
def test_a_restored_schedule_starts_nothing_until_it_is_resumed(lab, workload):
    cluster_id = lab.client.call("GET", "/leader")["epoch"]["cluster_id"]
    for command in (
        "systemctl stop spark-master",
        f"runuser -u spark-master -- bash -lc 'sparkd reset-master --cluster-id {cluster_id}'",
        "systemctl start spark-master",
    ):
        for host in lab.hosts:
            lab.on_host(host, command)
    output = lab.play("playbooks/restore.yml", "-e", f"restore_from={workload.backup_with_schedules}")
    assert "Schedules whose uploaded files are missing on this master: nightly" in output

    # The backup is several minutes old, so a schedule that is not blocked would start a run within a second.
    drivers = {driver["id"] for driver in lab.client.drivers()}
    assert max(driver["submitted_ms"] for driver in lab.client.drivers()) < 1000 * workload.backup_with_schedules.stat().st_mtime
    time.sleep(5)
    assert {driver["id"] for driver in lab.client.drivers()} == drivers
    assert lab.client.schedule("minutely")["state"] == "BLOCKED"
    lab.client.resume_schedule("minutely")
    wait_for_a_new_run(lab)
