"""The decisions and the preflight checks that deploy the launcher."""

from pathlib import Path
from unittest.mock import Mock

import pytest
from support.inventories import inventory

from ansible_collections.spark_ha.standalone.plugins.action import job_launcher
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes import launcher_probe
from ansible_collections.spark_ha.standalone.plugins.module_utils.service_definitions import LAUNCHER_UNITS
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install import launcher
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import launcher as rules

LIMITED = {"spark_daemons": "sparkd", "spark_job_limits": True}
JOB = "spark-launcher@1-2-999.service loaded active running Spark driver or executor (PID 2/UID 999)\r\n"


def write(root: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def test_the_unit_files_of_running_jobs_are_removed_later():
    idle = "spark-jobs:x:996:alice,spark\r\nActiveState=active\r\nUnitFileState=enabled\r\n"
    assert launcher.parse_state(idle) == launcher.State(["alice", "spark"], True, True, False)
    assert launcher.desired_unit_files(launcher.parse_state(idle), False) == dict.fromkeys(LAUNCHER_UNITS, False)
    assert launcher.desired_unit_files(launcher.parse_state(idle + JOB), False) == {"spark-launcher.socket": False}
    assert launcher.desired_unit_files(launcher.parse_state(idle + JOB), True) == dict.fromkeys(LAUNCHER_UNITS, True)


@pytest.mark.parametrize(
    ("group", "member", "option"), [("", True, ["--add"]), ("", False, []), ("g:x:1:spark", True, []), ("g:x:1:spark", False, ["--delete"])]
)
def test_membership_changes_only_if_it_differs(group, member, option):
    assert launcher.group_membership_command(launcher.parse_state(group), "spark", "g", member)[1:2] == option


@pytest.mark.parametrize(("users", "members", "option"), [(False, "", "--add"), (True, "spark", "--delete")])
def test_the_action_starts_the_socket_and_lets_spark_run_jobs_only_without_separate_users(users, members, option):
    variables = {"cluster_has_launcher": True, "spark_separate_users": users, "spark_user": "spark", "spark_jobs_group": "jobs"}
    action = Mock(variables=variables, result={"paths": ["changed"]}, run_read_only_command=lambda _: (0, f"jobs:x:1:{members}"))
    job_launcher.ActionModule.run_steps(action)
    assert [" ".join(call.args) for call in action._run_unless_check_mode.call_args_list] == [
        f"gpasswd {option} spark jobs",
        "systemctl daemon-reload",
        "systemctl enable spark-launcher.socket",
        "systemctl restart spark-launcher.socket",
    ]


def test_limits_require_sparkd_on_all_masters_and_workers():
    assert list(rules.check_job_limits_setting(inventory(everyone=LIMITED))) == []
    (apache,) = rules.check_job_limits_setting(inventory(everyone={"spark_job_limits": True}))
    (partial,) = rules.check_job_limits_setting(inventory(everyone=LIMITED, hosts={"spark84": {"spark_job_limits": False}}))
    assert "spark_daemons: sparkd" in apache.fix and partial.hosts == ("spark84",)


@pytest.mark.parametrize(
    ("host", "found", "expected"),
    [
        ("spark84", {}, ""),
        ("spark84", {"controllers": ["cpu"]}, "missing or read-only: memory."),
        ("spark82", {"controllers": []}, ""),
        ("spark84", {"untrusted": {"sparkd_install_root": "/opt"}}, "other than root can change /opt"),
    ],
)
def test_hosts_that_cannot_enforce_limits_are_rejected(host, found, expected):
    needs = {host: {"launcher": rules.build_probe_request(inventory(everyone=LIMITED), host)}}
    facts = {"launcher": {"controllers": ["cpu", "memory"], "untrusted": {}, **found}}
    problems = [problem.problem for problem in rules.check_host_prerequisites(needs, {host: {"facts": facts}})]
    assert [expected in problem for problem in problems] == ([True] if expected else [])


@pytest.mark.parametrize(
    ("host", "has_users", "systemd", "is_rejected"),
    [("spark84", True, "246", True), ("spark84", True, "247", False), ("spark84", False, "239", False), ("spark82", True, "239", False)],
)
def test_separate_users_need_systemd_247_on_the_workers(host, has_users, systemd, is_rejected):
    needs = {host: {"launcher": rules.build_probe_request(inventory(everyone=LIMITED | {"spark_separate_users": has_users}), host)}}
    probe = {"facts": {"launcher": {"controllers": ["cpu", "memory"], "untrusted": {}}}, "survey": {"systemd": systemd}}
    problems = [(problem.variable, problem.warning) for problem in rules.check_host_prerequisites(needs, {host: probe})]
    assert problems == ([("spark_separate_users", False)] if is_rejected else [])


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"sys/fs/cgroup/cgroup.controllers": "cpu io\n"}, ["cpu", "io"]),
        ({"proc/1/cgroup": "1:name=systemd:/init.scope\n", "sys/fs/cgroup/memory/tasks": ""}, ["memory"]),
        ({"proc/1/cgroup": "1:name=systemd:/pod/init.scope\n", "sys/fs/cgroup/memory/tasks": "", "sys/fs/cgroup/cpu/pod/t": ""}, ["cpu"]),
    ],
)
def test_the_probe_finds_the_controllers_that_systemd_can_use(tmp_path, files, expected):
    write(tmp_path, files)
    assert launcher_probe.probe_launcher_prerequisites({"limits": True, "code": {}}, tmp_path)["controllers"] == expected


def test_the_probe_finds_code_that_other_accounts_can_change(tmp_path):
    tmp_path.chmod(0o777)
    found = launcher_probe.probe_launcher_prerequisites(
        {"limits": False, "code": {"good": "/bin/sh", "bad": str(tmp_path / "python")}}, tmp_path
    )
    assert found["untrusted"] == {"bad": str(tmp_path)}
