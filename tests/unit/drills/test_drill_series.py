import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from support.drills.drill_observations import acted
from support.drills.made_report import check, made

from ansible_collections.spark_ha.standalone.plugins.action import drill_summary
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills import controller
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports import text as report_text
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports.summaries import (
    cleanup_records,
    cleanup_summary_message,
    describe_exceeded_medians,
    describe_leftover_faults,
    drill_failure_message,
    drill_series_failure_message,
    exclude_test_load_from_usage,
    failed_rollbacks_by_host,
    parse_run_results,
)

PASSED = {"drill": "leader_kill", "verdict": "passed", "why": "", "file": "r/report.json"}
FAILED = {"drill": "leader_kill", "verdict": "failed", "why": "3 s", "file": "r2/report.json"}


def test_drill_without_runs_fails() -> None:
    assert drill_failure_message("leader_kill", []) == "leader_kill: nothing was run"


def test_one_bad_run_fails_them_all() -> None:
    assert drill_failure_message("leader_kill", parse_run_results([PASSED])) == ""
    assert drill_failure_message("leader_kill", parse_run_results([FAILED])) == "leader_kill: FAILED: 3 s (report: r2/report.json)"
    assert "1 of 2 runs did not pass, the first: FAILED: 3 s" in drill_failure_message("leader_kill", parse_run_results([PASSED, FAILED]))
    assert drill_failure_message("handover", parse_run_results([{"drill": "handover", "verdict": "skipped", "why": "one master"}])) == ""


def test_run_without_a_verdict_counts_as_aborted() -> None:
    (one,) = parse_run_results([{}])
    assert (one.verdict, one.is_passed_or_skipped) == ("aborted", False)


def test_shared_load_counts_as_free_capacity() -> None:
    report = {"cores_used": 5, "memory_used_mb": 2600, "healthy": True}
    assert exclude_test_load_from_usage(report, {"executors": 4}, 512) == {"cores_used": 1, "memory_used_mb": 552, "healthy": True}
    assert exclude_test_load_from_usage(report, {}, 512) == report
    # If the load has died, the usage must not become negative.
    assert exclude_test_load_from_usage({**report, "cores_used": 0, "memory_used_mb": 0}, {"executors": 4}, 512)["cores_used"] == 0


DIR = "/var/lib/spark-ha-drill"


def test_failed_cleanup_names_the_host_and_the_remedy() -> None:
    answers: dict[str, dict[str, Any]] = {
        "a": {"healed": ["kill"], "interrupted": ["leader_kill: undone by the host"], "not_healed": []},
        "b": {"unreachable": True, "msg": "timed\nout"},
        "c": {"failed": True, "msg": "healing failed: x", "not_healed": ["sh /undo-x.sh"], "healed": []},
        "d": {"failed": True, "module_stderr": "no python3"},
        # failed_when: false produces a result like this.
        "e": {"failed": False, "msg": "killed"},
    }
    assert describe_leftover_faults(answers) == ["a: leader_kill: undone by the host"]
    left = failed_rollbacks_by_host(answers, DIR)
    assert set(left) == {"b", "c", "d", "e"}
    assert "b cannot be reached (timed out)" in left["b"][0]
    assert "as root" in left["b"][0]
    assert (left["c"], left["d"]) == (["sh /undo-x.sh"], ["no python3"])
    assert set(failed_rollbacks_by_host(answers, DIR, lost=False)) == {"c", "d", "e"}
    reported = {line["host"]: line for line in cleanup_records(answers, DIR)}
    assert (reported["a"]["left"], reported["a"]["healed"], reported["c"]["left"]) == ([], ["kill"], ["sh /undo-x.sh"])


def test_manual_instructions_use_the_drill_directory() -> None:
    gone: dict[str, dict[str, Any]] = {"b": {"unreachable": True, "msg": "timed out"}}
    for folder, path in {"/srv/drill/": "/srv/drill.faults/undo-*.sh", "/srv/a b": "'/srv/a b.faults'/undo-*.sh"}.items():
        assert f'for f in {path}; do sh "$f"; done' in failed_rollbacks_by_host(gone, folder)["b"][0]
        assert path in cleanup_records(gone, folder)[0]["left"][0]
    assert "/var/lib/spark-ha-drill.faults/undo-*.sh" in failed_rollbacks_by_host(gone, DIR)["b"][0]


def test_cleanup_messages_are_single_printable_lines() -> None:
    bad = "x\x1b]0;y\x07\nPASSED"
    answers: dict[str, dict[str, Any]] = {
        "a": {"interrupted": [bad], "not_healed": [bad]},
        "b": {"unreachable": True, "msg": bad},
        "c": {"failed": True, "msg": bad},
    }
    output = [*describe_leftover_faults(answers), *(line for lines in failed_rollbacks_by_host(answers, DIR).values() for line in lines)]
    output.append(drill_failure_message("leader_kill", parse_run_results([{"drill": "leader_kill", "verdict": "failed", "why": bad}])))
    assert len(output) == 5 and all("\N{REPLACEMENT CHARACTER}]0;y" in line for line in output)
    assert not [line for line in output if {"\x1b", "\x07", "\n"} & set(line)]


def test_medians_are_grouped_by_drill_and_implementation() -> None:
    def three(drill: str, daemons: str, *values: float) -> list[dict[str, Any]]:
        bounds = {"max_failover_s": 2.0, "max_median_failover_s": 0.8}
        return [made(drill, [check(value=value)], daemons, run=(n, 3), bounds=bounds) for n, value in enumerate(values, 1)]

    good = [*three("leader_kill", "sparkd", 0.5, 0.6, 1.9), *three("leader_kill", "apache", 0.7, 0.7, 0.7)]
    assert describe_exceeded_medians(good) == [] and describe_exceeded_medians([]) == []
    reported = describe_exceeded_medians([*good, *three("handover", "sparkd", 0.9, 1.1, 0.5)])
    assert reported == ["handover: without a leader, median of 3 runs: 0.9, at most 0.8 allowed"]
    assert drill_series_failure_message(parse_run_results([PASSED]), reported) == reported[0]
    assert (
        drill_series_failure_message(parse_run_results([PASSED, FAILED]), reported)
        == f"1 of 2 drills did not pass: leader_kill; {reported[0]}"
    )
    assert drill_series_failure_message(parse_run_results([PASSED])) == "" and drill_series_failure_message([]).startswith(
        "no drill was run"
    )
    assert "supports none of them" in drill_series_failure_message(parse_run_results([{"drill": "leader_kill", "verdict": "skipped"}]))
    broken = three("handover", "sparkd", 0.9, 1.1, 0.5)
    broken[0]["bounds"]["max_median_failover_s"] = "soon"
    assert describe_exceeded_medians(broken)[0].startswith("handover: the medians of its runs cannot be evaluated: ")


def test_a_missed_median_fails_a_series_and_is_named(tmp_path: Path) -> None:
    listed = []
    for number, value in enumerate((0.9, 1.1, 0.5), 1):
        bounds = {"max_failover_s": 2.0, "max_median_failover_s": 0.8}
        (tmp_path / f"run-{number}").mkdir()
        file = tmp_path / f"run-{number}" / "report.json"
        file.write_text(json.dumps(made(checks=[check(value=value)], run=(number, 3), bounds=bounds)))
        listed.append({**PASSED, "file": str(file)})
    missed = "leader_kill: without a leader, median of 3 runs: 0.9, at most 0.8 allowed"
    wanted = {"of": "series", "reports": str(tmp_path), "results": listed, "drill_dir": DIR}
    reported = acted(drill_summary.ActionModule, wanted)
    assert reported["failed"] and reported["msg"] == f"{missed} (index: {tmp_path / 'index.html'})"
    summed = {"drill": "leader_kill", "results": listed, "keep_going": False}
    assert acted(drill_summary.ActionModule, summed)["msg"] == missed
    assert acted(drill_summary.ActionModule, {**summed, "keep_going": True})["passed"] is False
    good = {**wanted, "results": listed[:2]}
    assert "failed" not in acted(drill_summary.ActionModule, good)


def test_leftover_problems_fail_a_series(tmp_path: Path) -> None:
    """A load that cannot be stopped holds its cores for hours, and a master may be down although all checks passed."""
    (tmp_path / "run").mkdir()
    file = tmp_path / "run" / "report.json"
    file.write_text(json.dumps(made()))
    wanted = {"of": "series", "reports": str(tmp_path), "results": [{**PASSED, "file": str(file)}], "drill_dir": DIR}
    assert "failed" not in acted(drill_summary.ActionModule, wanted, healed({"a": {"not_healed": []}}))
    lost = acted(drill_summary.ActionModule, wanted, healed({"a": {"unreachable": True, "msg": "no route"}}))
    assert lost["failed"] and lost["msg"].startswith("ROLLBACK FAILED: a cannot be reached (no route)")
    down = acted(drill_summary.ActionModule, {**wanted, "cluster": "there is no leader"})
    output = "the cluster is not healthy now: there is no leader. See playbooks/status.yml"
    assert down["msg"] == f"{output} (index: {tmp_path / 'index.html'})"
    summed: dict[str, Any] = {"drill": "leader_kill", "results": [PASSED], "cluster": "there is no leader"}
    assert acted(drill_summary.ActionModule, summed)["msg"] == output
    assert acted(drill_summary.ActionModule, {**summed, "cluster": ""})["passed"]
    assert report_text.format_drill_series_table([made()], {}, "Index: x", left=[output]).endswith(
        f"All 1 drills passed. But {output}. Index: x"
    )


def test_cluster_outside_the_lab_is_its_own_deployment() -> None:
    given = {"cluster": "production", "daemons": "sparkd", "spark": "4.3.0"}
    assert controller.build_report_metadata({**given, "lab": True}, {}, "lab3").deployment == "lab3"
    assert controller.build_report_metadata({**given, "lab": False}, {}, "lab").deployment == "production"


def test_versions_name_sparkd_where_it_runs(tmp_path: Path) -> None:
    from sparkd import __version__

    given = {"cluster": "lab", "daemons": "sparkd", "spark": "4.3.0", "lab": True}
    assert controller.build_report_metadata(given, {}, "lab").versions["sparkd"] == __version__
    assert set(controller.build_report_metadata({**given, "daemons": "apache"}, {}, "lab").versions) == {"spark", "ansible"}
    assert controller.sparkd_version(tmp_path / "none") == ""


def test_check_mode_fails_for_a_refused_drill() -> None:
    """No drill runs in check mode, so a refusal is the only possible failure."""
    refused = {"drill": "leader_kill", "verdict": "refused", "why": "one master"}
    summed: dict[str, Any] = {"drill": "leader_kill", "results": [refused]}
    assert acted(drill_summary.ActionModule, summed, check=True)["msg"] == "leader_kill: REFUSED: one master"
    assert not acted(drill_summary.ActionModule, {**summed, "results": [{"verdict": "aborted"}]}, check=True).get("failed")


def healed(left: Mapping[str, Mapping[str, Any]], name: str = "__drill_healed") -> dict[str, Any]:
    """Return the play variables for the given cleanup results."""
    return {"ansible_play_hosts_all": list(left), "hostvars": {host: {name: answer} for host, answer in left.items()}}


def test_cleanup_lists_leftover_faults() -> None:
    clean: dict[str, Any] = {"healed": [], "interrupted": [], "not_healed": []}
    asked = {"of": "healing", "drill_dir": DIR}
    assert acted(drill_summary.ActionModule, asked, healed({"a": clean, "b": clean}))["passed"]
    left = healed({"a": clean, "b": {**clean, "healed": ["leader_hang"]}})
    assert acted(drill_summary.ActionModule, asked, left)["passed"]
    broken = acted(drill_summary.ActionModule, asked, healed({"a": {**clean, "failed": True, "not_healed": ["b.sh failed: run it"]}}))
    assert broken["failed"] and broken["msg"] == "Rollback failed: b.sh failed: run it"
    lost = acted(drill_summary.ActionModule, asked, healed({"a": clean, "b": {"unreachable": True, "msg": "no route"}}))
    assert lost["failed"] and "b cannot be reached (no route)" in lost["msg"]


def test_cleanup_summary_ends_with_the_next_step() -> None:
    assert cleanup_summary_message({}, 3, undone=True) == "No drill faults remain on 3 hosts."
    assert cleanup_summary_message({"b": ["leader_hang"]}, 3, undone=True) == "Rolled back: b: leader_hang. Next: playbooks/status.yml"
    assert (
        cleanup_summary_message({"b": ["leader_hang"]}, 3, undone=False)
        == "Still active: b: leader_hang. Run without --check to roll back."
    )


def test_reports_of_an_unchanged_inventory_have_one_digest() -> None:
    """The digest must match reports from before the group spark_history existed."""
    groups = {"zookeeper": ["a"], "spark_masters": ["a"], "spark_workers": ["b"], "all": ["a", "b"]}
    assert controller.inventory_groups_hash(groups) == "66ca333b5a3c04775160cfa9d80d89fd8b5567f79d7ea59510c718975f8ba9a4"
    assert controller.inventory_groups_hash({**groups, "spark_history": ["a"]}) != controller.inventory_groups_hash(groups)


def test_failure_to_move_the_master_back_is_reported() -> None:
    variables = healed({"a": {"healed": [], "not_healed": []}, "b": {"unreachable": True, "msg": "no route"}})
    assert len(controller.cleanup_records_and_errors(variables, DIR)[1]) == 1
    variables["inventory_dir"] = "/inventory/shared"
    variables["hostvars"]["a"]["__drill_moved_back"] = {"skipped": True, "msg": "x"}
    assert len(controller.cleanup_records_and_errors(variables, DIR)[1]) == 1
    variables["hostvars"]["a"]["__drill_moved_back"] = {"note": {"error": "site.yml ended with 2"}, "failed": False}
    records, lines = controller.cleanup_records_and_errors(variables, DIR)
    output = "site.yml ended with 2. To move it manually, run: ansible-playbook -i /inventory/shared/hosts.yml site.yml"
    assert lines[0].startswith("ROLLBACK FAILED: The master could not be moved back") and lines[0].endswith(output)
    assert [record["left"] != [] for record in records] == [True, True]
