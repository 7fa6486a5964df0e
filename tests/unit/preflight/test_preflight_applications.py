"""Which applications a Spark version change affects, and which fix preflight suggests."""

from typing import Any

import jinja2
import pytest
import yaml
from support.preflight_samples import sample_facts, sample_need
from support.project import ROOT
from support.status_samples import APP

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.applications import (
    check_version_change_impact,
    check_worker_restart_impact,
    hosts_unsafe_to_restart,
)

OTHER = {"id": "app-2", "name": "shell", "user": "bob"}


def executor(app: str, version: str = "4.2.0", **more: Any) -> dict[str, Any]:
    user = {"version": f"spark-{version}", "pid": 7, "program": "CoarseGrainedExecutorBackend", "user": "spark", "application": app}
    return {**user, "linked": False, **more}


def found(
    wanted: str,
    apps: list[dict[str, str]],
    users: list[dict[str, Any]],
    kind: str = "sparkd",
    extra: list[str] | None = None,
    accepted: bool = False,
    status: str = "ALIVE",
) -> list[Any]:
    """Evaluate a cluster with the master m and the worker w on Spark 4.2.0."""
    need = sample_need(spark_version=wanted, extra_versions=extra or [], daemons=kind)
    master = sample_facts(spark_installed="4.2.0", daemons={"spark-master.service": kind}, master={"status": status, "apps": apps})
    worker = sample_facts(spark_installed="4.2.0", daemons={"spark-worker.service": kind}, master={}, spark_users=users)
    return check_version_change_impact(
        {"m": need, "w": need}, {"m": {"facts": master}, "w": {"facts": worker}, "x": {"trouble": "off"}}, accepted
    )


@pytest.mark.parametrize("wanted", ["4.2.0", "4.2.1"])
def test_a_patch_upgrade_affects_no_application_with_sparkd(wanted: str) -> None:
    assert found(wanted, [APP], [executor("app-1")]) == []


def test_a_minor_upgrade_names_the_applications_and_suggests_an_extra_version() -> None:
    (problem,) = found(
        "4.3.0", [APP, OTHER], [executor("app-1"), executor("app-2", "3.5.9"), executor("", "3.5.9", program="sparkd")], extra=["3.5.9"]
    )
    assert (problem.hosts, problem.variable, problem.value, problem.warning) == (("w",), "spark_version", "4.3.0", False)
    assert "app-1 (etl, user ann)" in problem.problem and "app-2" not in problem.problem
    assert 'spark_extra_versions: ["3.5.9", "4.2.0"]' in problem.fix and "accept_application_loss=true" in problem.fix


@pytest.mark.parametrize(
    ("apps", "extra"),
    [([APP], ["4.2.0"]), ([APP], ["4.2.1"]), ([], [])],
    ids=["the old version stays", "a later patch release is added", "no application runs"],
)
def test_a_minor_upgrade_is_allowed_if_no_application_loses_its_version(apps: list[dict[str, str]], extra: list[str]) -> None:
    assert found("4.3.0", apps, [], extra=extra) == []


def test_an_application_without_executors_uses_the_only_minor_version() -> None:
    assert "app-1" in found("4.3.0", [APP], [])[0].problem
    assert found("4.3.0", [APP], [executor("", "3.5.9", program="sparkd")], extra=["3.5.9"]) == []


def test_removing_an_extra_version_affects_its_applications() -> None:
    (problem,) = found("4.2.0", [APP], [executor("app-1", "3.5.9"), executor("", "3.5.9", program="sparkd")])
    assert "removes Spark 3.5" in problem.problem and 'spark_extra_versions: ["3.5.9"]' in problem.fix


def test_restarting_apache_workers_kills_their_executors() -> None:
    (patch,) = found("4.2.1", [APP, OTHER], [executor("app-1")], kind="apache")
    assert "app-1 (etl, user ann)" in patch.problem and "app-2" not in patch.problem and "will get new executors" in patch.problem
    (line,) = found("4.3.0", [APP], [executor("app-1")], kind="apache")
    assert "will not get new executors" in line.problem
    assert found("4.2.0", [APP], [executor("app-1")], kind="apache") == []


def test_programs_that_use_the_spark_home_link_are_reported() -> None:
    users = [executor("app-1", linked=True), executor("", linked=True, program="SparkSubmit", user="ann")]
    (problem,) = found("4.2.1", [APP], users)
    assert "app-1 (etl, user ann), SparkSubmit of ann (pid 7)" in problem.problem and "spark_version: 4.2.0" in problem.fix
    assert found("4.2.0", [APP], users) == []
    (warning,) = found("4.2.1", [], [executor("", linked=True, program="python3", user="ann")])
    assert warning.warning and "python3 of ann (pid 7)" in warning.problem and "readlink" in warning.fix
    assert len(found("4.2.1", [APP], users[:1], kind="apache")) == 1, "the application must be reported only once"


def test_an_accepted_loss_is_still_a_warning() -> None:
    assert [problem.warning for problem in found("4.3.0", [APP], [], accepted=True)] == [True]


def test_without_a_leader_applications_are_derived_from_executors() -> None:
    assert "app-1." in found("4.3.0", [APP], [executor("app-1")], status="STANDBY")[0].problem


def test_a_configuration_change_affects_the_applications_on_restarted_apache_workers() -> None:
    need = sample_need(spark_version="4.2.0", daemons="apache")
    facts = sample_facts(spark_installed="4.2.0", daemons={"spark-worker.service": "apache"})
    measured = {
        "a": {"facts": sample_facts(**{**facts, "spark_users": [executor("app-1")], "master": {"status": "ALIVE", "apps": [APP, OTHER]}})},
        "b": {"facts": sample_facts(**{**facts, "spark_users": [executor("app-2")]})},
        "c": {"facts": facts},
    }
    assert hosts_unsafe_to_restart({"a": need, "b": need, "c": need}, measured) == ["a", "b"]
    assert hosts_unsafe_to_restart({"a": {**need, "daemons": "sparkd"}}, measured) == []
    (problem,) = check_worker_restart_impact({"a": "going to change: /etc/spark/spark-env.sh"}, measured, accepted=False)
    assert (problem.hosts, problem.warning) == (("a",), False)
    assert "spark-env.sh" in problem.problem and "app-1 (etl, user ann);" in problem.problem and "app-2" not in problem.problem
    assert check_worker_restart_impact({}, measured, accepted=False) == []


@pytest.mark.parametrize(
    ("run", "skip", "evaluated"),
    [
        (["all"], [], True),
        (["names_configure"], [], False),
        (["spark_configure", "spark_worker_run"], [], True),
        (["all"], ["spark_worker_run"], False),
    ],
)
def test_restarts_are_checked_only_if_the_run_can_restart_workers(run: list[str], skip: list[str], evaluated: bool) -> None:
    tasks = yaml.safe_load((ROOT / "roles/preflight/tasks/further_checks.yml").read_text())
    (conditions,) = [task["when"] for task in tasks if "restarts.yml" in str(task)]
    known = {"__preflight_verdict": {"fragile": ["w"]}, "ansible_run_tags": run, "ansible_skip_tags": skip}
    assert all(jinja2.Environment().compile_expression(condition)(**known) for condition in conditions) is evaluated  # noqa: S701


def test_control_characters_in_names_are_escaped() -> None:
    (problem,) = found("4.3.0", [{"id": "app-1", "name": "a\n\x1b[2Jb", "user": "ann\r\x1b[8m"}], [executor("app-1")])
    assert problem.problem.isprintable() and "app-1 (a " in problem.problem
