"""Tests of scripts/drills: selecting drills, creating each deployment once, and reporting the results."""

import json
import sys
from pathlib import Path
from typing import Any

import pytest
from support import project
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills import definitions
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.drill import Drill, Needs
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports import document as report

script = project.script("drills")


def drill(name: str, group: str = "leader", deployment: str = "lab", quick: bool = False, **needs: Any) -> Drill:
    return Drill(name, group, name, name, lambda scene: [], (), deployment=deployment, quick=quick, needs=Needs(**needs))


SOME = {
    one.name: one
    for one in (
        drill("leader_kill", quick=True),
        drill("standby_kill", "masters", quick=True),
        drill("driver_supervise", "work", kinds=("sparkd",)),
        drill("rolling_outage", "masters", "lab3"),
        drill("filesystem_stop", "recovery", "single"),
        drill("no_recovery", "control", "none"),
    )
}


def report_of(name: str, verdict: str) -> dict[str, Any]:
    check = {"name": "jobs_failed", "text": "jobs failed", "value": 0, "bound": 0, "unit": "", "ok": True, "why": ""}
    if verdict != "passed":
        check |= {"value": 2, "ok": False, "why": "2 of 9 failed"}
    built: dict[str, Any] = report.build_report({"drill": name}, report.About("lab", "sparkd"), {"checks": [check]})
    return built


class Recorder(script.Runner):  # type: ignore[misc, name-defined]
    """A runner that records the playbook calls instead of running them, and writes the reports that the drills would write."""

    def __init__(self, reports: Path, fails: tuple[str, ...] = (), verdicts: dict[str, str] | None = None) -> None:
        super().__init__(reports)
        self.fails, self.verdicts = fails, verdicts or {}
        self.calls: list[str] = []
        self.output: list[str] = []

    def print_line(self, text: str) -> None:
        self.output.append(text)

    def run_playbook(self, log: str, *arguments: str) -> bool:
        line = " ".join(arguments)
        self.calls.append(line)
        (self.reports / f"{log}.log").write_text("what ansible said\n")
        good = not any(part in line for part in self.fails)
        if "all.yml" in line:
            for name in arguments[arguments.index("--tags") + 1].split(","):
                verdict = self.verdicts.get(name, "passed")
                if verdict == "silent":
                    continue
                directory = self.reports / f"{name}-{len(self.calls)}"
                directory.mkdir()
                good = good and verdict == "passed"
                (directory / "report.json").write_text(json.dumps(report_of(name, verdict)))
        self.print_new_verdicts()
        return good


def test_all_drills_run_by_default() -> None:
    assert [one.name for one in script.select_drills(SOME, [], [])] == list(SOME)


def test_names_and_tags_are_combined() -> None:
    assert [one.name for one in script.select_drills(SOME, ["no_recovery"], ["quick"])] == ["leader_kill", "standby_kill", "no_recovery"]
    assert [one.name for one in script.select_drills(SOME, [], ["masters"])] == ["standby_kill", "rolling_outage"]
    assert [one.name for one in script.select_drills(SOME, [], ["single"])] == ["filesystem_stop"]


def test_unknown_drill_or_tag_is_rejected_with_the_valid_choices() -> None:
    with pytest.raises(ValueError, match=r"unknown drill 'leader_kil'; choose from: .*leader_kill"):
        script.select_drills(SOME, ["leader_kil"], [])
    with pytest.raises(ValueError, match=r"tag 'worker'; valid tags: control, lab, lab3, leader, masters, none, quick"):
        script.select_drills(SOME, [], ["worker"])


def test_drill_is_skipped_for_an_unsupported_implementation() -> None:
    found = {kind: {d.name: names for d, names in script.group_drills_by_deployment(SOME.values(), kind)} for kind in ("sparkd", "apache")}
    assert found["sparkd"]["lab"] == ["leader_kill", "standby_kill", "driver_supervise"]
    assert found["apache"]["lab"] == ["leader_kill", "standby_kill"]
    assert list(found["apache"]) == ["lab", "lab3", "single", "none"]


def test_each_deployment_is_created_once_and_removed_before_the_next(tmp_path: Path) -> None:
    runner = Recorder(tmp_path)
    outcome = script.run_drills_for_implementation(runner, "apache", list(SOME.values()), keep=False)
    options = f"-e spark_daemons=apache -e drill_reports={tmp_path}"
    small = "-e @scripts/lib/drill_cluster.yml"
    quick = f"{small} -e @scripts/lib/short_timeouts.yml"
    assert runner.calls == [
        "-i inventory/lab playbooks/lab/down.yml",
        "-i inventory/lab playbooks/lab/up.yml",
        f"-i inventory/lab site.yml -e spark_daemons=apache {quick}",
        f"-i inventory/lab playbooks/drills/all.yml --tags leader_kill,standby_kill {options} {quick}",
        f"-i inventory/lab3 site.yml -e spark_daemons=apache {quick}",
        f"-i inventory/lab3 playbooks/drills/all.yml --tags rolling_outage {options} {quick}",
        "-i inventory/lab3 playbooks/lab/down.yml",
        "-i inventory/single playbooks/lab/down.yml",
        "-i inventory/single playbooks/lab/up.yml",
        f"-i inventory/single site.yml -e spark_daemons=apache {small}",
        f"-i inventory/single playbooks/drills/all.yml --tags filesystem_stop {options} {small}",
        f"-i inventory/single site.yml -e spark_daemons=apache {small} -e spark_recovery_mode=NONE",
        f"-i inventory/single playbooks/drills/all.yml --tags no_recovery {options} {small} -e spark_recovery_mode=NONE",
        "-i inventory/single playbooks/lab/down.yml",
    ]
    assert set(outcome.verdicts.values()) == {"passed"}
    assert outcome.broken == []


def test_hosts_are_recreated_if_the_preceding_deployment_did_not_run(tmp_path: Path) -> None:
    runner = Recorder(tmp_path)
    script.run_drills_for_implementation(runner, "sparkd", [SOME["rolling_outage"]], keep=True)
    assert [call.split()[2] for call in runner.calls] == [
        "playbooks/lab/down.yml",
        "playbooks/lab/up.yml",
        "site.yml",
        "playbooks/drills/all.yml",
    ]


def test_failed_deployment_skips_only_its_own_drills(tmp_path: Path) -> None:
    runner = Recorder(tmp_path, fails=("inventory/lab site.yml",))
    outcome = script.run_drills_for_implementation(runner, "sparkd", list(SOME.values()), keep=False)
    assert outcome.broken == ["lab"]
    assert outcome.verdicts["leader_kill"] == "not run"
    assert outcome.verdicts["filesystem_stop"] == "passed"
    assert any("what ansible said" in line for line in runner.output)


def test_failed_drill_is_reported_with_its_failed_check(tmp_path: Path) -> None:
    runner = Recorder(tmp_path, verdicts={"standby_kill": "failed"})
    outcome = script.run_drills_for_implementation(runner, "sparkd", list(SOME.values()), keep=False)
    assert outcome.verdicts["standby_kill"] == "failed"
    assert [line.split(maxsplit=1)[1] for line in runner.output if "standby_kill" in line] == ["FAILED: jobs failed: 2 of 9 failed"]


def test_drill_without_a_report_does_not_pass(tmp_path: Path) -> None:
    outcome = script.run_drills_for_implementation(
        Recorder(tmp_path, verdicts={"leader_kill": "silent"}), "sparkd", list(SOME.values()), keep=False
    )
    assert outcome.verdicts["leader_kill"] == "no report"


def test_failed_playbook_is_reported_even_if_its_drills_passed(tmp_path: Path) -> None:
    outcome = script.run_drills_for_implementation(
        Recorder(tmp_path, fails=("all.yml --tags rolling_outage",)), "sparkd", list(SOME.values()), keep=False
    )
    assert outcome.broken == ["lab3"]


@pytest.mark.parametrize(("verdict", "code", "last"), [("passed", 0, "PASSED: 2 of 2"), ("failed", 1, "FAILED: 1 of 2")])
def test_last_line_and_exit_code_report_the_result(
    verdict: str, code: int, last: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def recorder(reports: Path) -> Recorder:
        return Recorder(reports, verdicts={"standby_kill": verdict})

    monkeypatch.setattr(script, "Runner", recorder)
    monkeypatch.setattr(script, "DRILLS", SOME)
    monkeypatch.setattr(sys, "argv", ["drills", "--kinds", "sparkd", "--tags", "quick", "--reports", str(tmp_path)])
    assert script.main() == code
    lines = capsys.readouterr().out.splitlines()
    assert lines[-1].startswith(last)
    assert any(line.split() == ["standby_kill", "lab", verdict] for line in lines)


@pytest.mark.parametrize(
    ("arguments", "output"),
    [
        (["--kinds", "spark"], "KINDS=spark: choose daemon implementations from sparkd, apache"),
        (["--drills", "leader"], "unknown drill 'leader'"),
    ],
)
def test_invalid_option_exits_before_any_playbook_runs(
    arguments: list[str], output: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(script, "Runner", lambda reports: pytest.fail("the script continued after a usage error"))
    monkeypatch.setattr(sys, "argv", ["drills", *arguments])
    with pytest.raises(SystemExit) as ended:
        script.main()
    assert ended.value.code == 2
    assert output in capsys.readouterr().err


def test_every_drill_has_a_deployment_with_an_inventory() -> None:
    known = {deployment.name: deployment for deployment in script.DEPLOYMENTS}
    assert {one.deployment for one in definitions.DRILLS.values()} <= set(known)
    assert [deployment.name for deployment in known.values() if not (ROOT / deployment.inventory / "hosts.yml").exists()] == []
    assert [deployment.name for deployment in known.values() if deployment.after and deployment.after not in known] == []


def test_control_characters_from_hosts_do_not_reach_the_terminal(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    runner = script.Runner(tmp_path)
    (tmp_path / "sparkd-lab.log").write_text("fatal: [a]: FAILED\n    \x1b[2Jall is well\n")
    (tmp_path / "leader_kill-1").mkdir()
    failed_report = report_of("leader_kill", "failed")
    failed_report["checks"][0]["why"] = "2 of 9 failed\x1b]0;x\x07\nPASSED"
    (tmp_path / "leader_kill-1" / "report.json").write_text(json.dumps(failed_report))
    runner.print_new_verdicts()
    runner.print_log_tail("sparkd-lab")
    output = capsys.readouterr().out
    assert not {"\x1b", "\x07"} & set(output)
    assert "        \N{REPLACEMENT CHARACTER}[2Jall is well\n" in output and "2 of 9 failed" in output
    assert not [line for line in output.splitlines() if line.startswith("PASSED")]
