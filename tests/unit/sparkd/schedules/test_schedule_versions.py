"""A schedule shows what it runs and what a deployment changes, and never a secret."""

import json
import subprocess

import pytest
from support.daemons.schedule_world import ADA, NIGHTLY, OLGA, VERA

from sparkd.core import events
from sparkd.core.values import ProcessReport, Usage

SECRETS = ("first-value", "second-value", "hunter2", "swordfish")


@pytest.fixture
def project(tmp_path):
    """A git checkout, with an environment file beside it."""
    directory = tmp_path / "checkout"
    directory.mkdir()
    (tmp_path / "job.env").write_text("WAREHOUSE=first-value\n")
    git(directory, "init")
    commit(directory, "print(1)")
    return directory


def git(directory, *arguments):
    command = ["git", "-c", "user.name=CI", "-c", "user.email=ci@example.com", *arguments]
    return subprocess.run(command, cwd=directory, check=True, capture_output=True, text=True).stdout.strip()


def commit(directory, program):
    (directory / "main.py").write_text(program)
    git(directory, "add", ".")
    git(directory, "commit", "-m", "Change the program")
    return git(directory, "rev-parse", "HEAD")


def deploy(world, project, capsys, *options):
    """Deploy the project, and return the command's output."""
    capsys.readouterr()
    job = ["--working-dir", project, "--py", "main.py", *options, "--", "--password", "hunter2", "--day", "{scheduled_date}"]
    assert world.sparkd("submit", "--schedule", NIGHTLY, "--name", "nightly", "--timeout", "3h", *job) == 0
    output = "".join(capsys.readouterr())
    assert [secret for secret in SECRETS if secret in output] == []
    return output


@pytest.mark.parametrize("dry_run", [[], ["--dry-run"]])
def test_an_update_prints_what_changes_without_the_secrets(world, project, capsys, dry_run):
    environment = project.parent / "job.env"
    options = ["--env-file", environment, "--conf", "spark.sql.shuffle.partitions=8"]
    deploy(world, project, capsys, *options)
    assert "no changes" in deploy(world, project, capsys, *options, *dry_run)
    before = world.status()

    environment.write_text("WAREHOUSE=second-value\n")
    new_commit = commit(project, "print(2)")
    output = deploy(world, project, capsys, "--env-file", environment, "--memory", "2g", "--conf", "spark.db.password=swordfish", *dry_run)
    for line in (
        "changed --env WAREHOUSE: a hidden value differs",
        f"changed git commit: {before['commit']} -> {new_commit}",
        f"changed project files: {before['digest'][:12]}",
        "changed --memory: 1024m -> 2048m",
        "added --conf spark.db.password: (redacted)",
        "removed --conf spark.sql.shuffle.partitions: 8",
    ):
        assert line in output
    assert (world.status() == before) == bool(dry_run)
    output = deploy(world, project, capsys, *dry_run)
    assert "removed --env WAREHOUSE" in output and "spark.redaction.regex" not in output


def test_a_dry_run_uploads_nothing(world, project, capsys):
    assert "would be created" in deploy(world, project, capsys, "--dry-run")
    assert not world.exists() and not [path for path in (world.directory / "m0").rglob("*") if len(path.name) >= 64]


def test_a_dry_run_fails_if_the_leader_would_reject_the_schedule(world, capsys):
    options = ["--schedule", NIGHTLY, "--name", "nightly", "--timeout", "3h", "--notify", "unknown"]
    assert world.sparkd("submit", *options, "--dry-run", "--", "true") == 1
    assert "would reject the schedule" in capsys.readouterr().err


def test_a_run_that_ended_before_any_leader_recorded_it_keeps_its_commit(world, project, capsys):
    deploy(world, project, capsys)
    with world.losing_schedule_writes():
        world.at("02:00")
        world.finish()
    (run,) = world.status()["runs"]
    assert run["version"].startswith(f"git {git(project, 'rev-parse', 'HEAD')[:12]}")


def test_each_run_keeps_its_version_its_duration_and_its_peak_memory(world, project, capsys):
    first = git(project, "rev-parse", "HEAD")
    deploy(world, project, capsys)
    world.at("02:00")
    (project / "new.py").touch()
    deploy(world, project, capsys)
    (driver,) = world.drivers()
    report = ProcessReport(driver.process_ref, "FINISHED", 1, 1024, seq=1, exit_code=0, usage=Usage(peak_memory_mb=345))
    world.post_event(events.ProcessChanged(world.worker.id, report))
    world.at("02:00", day=2)
    world.fail_over()

    status = world.status()
    active, ended = status["runs"]
    assert status["commit"] == f"{first}-dirty"
    assert active["version"] == status["version"] == f"git {first[:12]}-dirty, files {status['digest'][:12]}"
    assert ended["version"].startswith(f"git {first[:12]}, files ") and status["digest"][:12] not in ended["version"]
    assert ended["duration_ms"] == world.drivers()[0].ended_ms - driver.submitted_ms
    assert world.sparkd("schedule", "show", "nightly") == 0
    output = capsys.readouterr().out
    assert "driver 345 of 1024 MiB" in output and "command: main.py --password '(redacted)' --day '{scheduled_date}'" in output


def test_only_users_who_may_change_a_schedule_see_its_settings(stopped_world):
    world = stopped_world
    world.set_users(ADA, OLGA, VERA)
    world.start()
    world.deploy(user=ADA, argv=["load", "--customer", "acme"], environment={"WAREHOUSE": "first-value", "SPARKD_GIT_COMMIT": "hunter2"})
    world.client(ADA).run_schedule("nightly", "id", "2026-12-01..2026-12-02", queue=True, arguments=["acme"])
    for user in (ADA, OLGA, VERA):
        client = world.client(user)
        responses = json.dumps([client.schedule("nightly"), client.schedules()])
        assert ("acme" in responses) == (user is not VERA)
        assert [secret for secret in SECRETS if secret in responses] == []


def test_the_page_shows_the_submission_as_text(world):
    world.deploy(argv=["load", "<script>"], environment={"WAREHOUSE": "first-value"})
    page = world.read_page("/schedule/?name=nightly")
    assert "load &#39;&lt;script&gt;&#39;" in page and "--env WAREHOUSE: (redacted)" in page and "first-value" not in page
