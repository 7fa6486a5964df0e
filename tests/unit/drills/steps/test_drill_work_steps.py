"""Tests of submitter.py, work.py and driver tracking against a fake Apache cluster."""

import json
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import drill_drivers
import drill_pages
import pytest
import submitter
import work
import yaml
from drill_pages import Page, Pages, Watch
from support.drills.drill_servers import Clock, Cluster, http, lines, spark_home, sparkd_leader

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.records.drivers import parse_work_script_output
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.steps import drivers as plan_work


@pytest.fixture
def cluster() -> Cluster:
    return Cluster(4, 2)


@pytest.fixture
def given(cluster: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[list[str]]:
    """Return the command-line options for this fake cluster."""
    monkeypatch.setattr(work, "PAUSE_S", 0.05)
    with http(cluster.reply) as port:
        about = {"daemons": "apache", "via": "rest", "page": [f"a=127.0.0.1:{port}"], "rest": [f"a=127.0.0.1:{port}"]}
        about |= {"run": "/d/run.sh", "ran": "/d/ran", "spark_home": str(spark_home(tmp_path / "spark"))}
        (tmp_path / "cluster.json").write_text(json.dumps(about))
        yield [f"--cluster={tmp_path}/cluster.json", "--key=k", f"--out={tmp_path}/out.jsonl"]


# --- following -----------------------------------------------------------------------------------------------------------


def page(**states: str) -> Page:
    return Page("ALIVE", None, {name: {"id": name, "state": state, "mainclass": "m"} for name, state in states.items()})


def test_a_driver_is_followed_from_state_to_state() -> None:
    watch = Watch(Pages({}), ["d1", "d2"], new_ids=False)
    assert watch.update_driver_states(page(d1="SUBMITTED", d2="RUNNING"), 0) == [("d1", "SUBMITTED"), ("d2", "RUNNING")]
    assert watch.update_driver_states(page(d1="RUNNING", d2="RUNNING"), 1) == [("d1", "RUNNING")]
    assert watch.update_driver_states(page(d1="FINISHED", d2="RELAUNCHING"), 2) == [("d1", "FINISHED"), ("d2", "RELAUNCHING")]
    assert watch.unfinished_drivers() == ["d2"]
    # A final state is kept even if a later list differs.
    assert watch.update_driver_states(page(d2="ERROR"), 3) == [("d2", "ERROR")]
    assert watch.unfinished_drivers() == []


def test_driver_is_marked_unlisted_only_after_a_delay() -> None:
    watch = Watch(Pages({}), ["d1"], new_ids=False)
    assert watch.update_driver_states(page(), 0) == [] and watch.update_driver_states(page(), 9) == []
    assert watch.update_driver_states(page(d1="RUNNING"), 9.5) == [("d1", "RUNNING")]
    assert watch.update_driver_states(page(), 10) == [] and watch.update_driver_states(page(), 19.9) == []
    assert watch.update_driver_states(page(), 20) == [("d1", "not listed")]
    assert watch.unfinished_drivers() == []


def test_a_relaunched_driver_is_followed_under_its_new_id() -> None:
    watch = Watch(Pages({}), ["d1"], new_ids=True)
    watch.update_driver_states(page(d0="RUNNING", d1="RUNNING"), 0)
    watch.update_driver_states(page(d0="RUNNING", d1="RELAUNCHING", d3="SUBMITTED"), 1)
    assert (watch.unfinished_drivers(), watch.original_driver_id("d3")) == (["d3"], "d1")
    watch.update_driver_states(page(d0="RUNNING", d1="RELAUNCHING", d3="FINISHED"), 2)
    assert watch.unfinished_drivers() == []


def test_states_do_not_change_without_a_leader(cluster: Cluster, given: list[str]) -> None:
    about = json.loads(Path(given[0].partition("=")[2]).read_text())
    pages = Pages(dict(map(drill_pages.parse_named_endpoint, about["page"])))
    watch = Watch(pages, ["d1"], new_ids=False)
    cluster.status = "STANDBY"
    assert not watch.wait_until_drivers_end(0.2, lambda *_: pytest.fail("told"), 0.05)
    assert "a: STANDBY" in drill_pages.describe_master_statuses(pages.query_all_masters())
    assert pages.find_leader() is None


def test_invalid_responses_become_errors() -> None:
    for output in ((500, b"{}"), (200, b"[]"), (200, b"{}"), None):
        with http(lambda *_, output=output: output) as port:
            answer = drill_pages.fetch_master_status(("127.0.0.1", port))
            assert answer.status is None and answer.error
    assert drill_pages.read_json_lines("/none") == []


# --- the stream ----------------------------------------------------------------------------------------------------------


def test_jvms_are_submitted_one_at_a_time_and_followed(cluster: Cluster, given: list[str], tmp_path: Path) -> None:
    submitter.main([*given, "--submissions=2", "--interval-s=0.1"], threading.Event())
    first, driver, second, *_ = lines(tmp_path / "out.jsonl", "submission", "driver")
    assert (first["key"], first["driver"], first["unknown"]) == ("k-1", "driver-0001", False)
    assert (driver["key"], driver["state"], driver["ended"]) == ("k-1", "FINISHED", True)
    assert driver["begin"] >= first["end"] and second["begin"] >= driver["end"]
    assert [line["kind"] for line in lines(tmp_path / "out.jsonl")][::5] == ["begin", "end"]


def test_sparkd_submissions_run_concurrently(tmp_path: Path) -> None:
    all_have_arrived = threading.Barrier(3, timeout=30)

    def accept(_path: str, _body: Any) -> dict[str, str]:
        all_have_arrived.wait()
        return {"id": "driver-1"}

    with sparkd_leader(accept) as leader:
        common = ["--key=k", f"--out={tmp_path}/out.jsonl", f"--rest={leader}", "--run=/r", "--ran=/ran"]
        submitter.main([*common, "--submissions=3", "--interval-s=0.1"], threading.Event())
    made = lines(tmp_path / "out.jsonl", "submission")
    assert sorted(line["key"] for line in made) == ["k-1", "k-2", "k-3"]
    assert max(line["begin"] for line in made) < min(line["end"] for line in made)


def test_supervise_every_marks_some_submissions(tmp_path: Path) -> None:
    is_supervised = {}

    def accept(_path: str, body: Any) -> dict[str, str]:
        is_supervised[body["request_id"]] = body["description"]["supervise"]
        return {"id": "driver-1"}

    with sparkd_leader(accept) as leader:
        common = ["--key=k", f"--out={tmp_path}/out.jsonl", f"--rest={leader}", "--run=/r", "--ran=/ran"]
        submitter.main([*common, "--submissions=6", "--interval-s=0.01", "--supervise-every=3"], threading.Event())
    assert is_supervised == {"k-1": False, "k-2": False, "k-3": True, "k-4": False, "k-5": False, "k-6": True}


def test_stopped_stream_finishes_submissions_in_flight(cluster: Cluster, given: list[str], tmp_path: Path) -> None:
    submitter.main([*given, "--interval-s=60"], cluster.taken)
    assert [line["kind"] for line in lines(tmp_path / "out.jsonl")] == ["begin", "submission", "driver", "end"]


def test_stream_makes_a_final_submission_on_request(tmp_path: Path) -> None:
    files = [f"--out={tmp_path}/out.jsonl", f"--new-out={tmp_path}/new.jsonl"]
    command = [sys.executable, submitter.__file__, *files, "--key=k", "--interval-s=60", "--run=/r", "--ran=/ran"]
    with sparkd_leader() as leader, subprocess.Popen([*command, f"--rest={leader}"], stdin=subprocess.DEVNULL) as stream:
        try:
            deadline = time.monotonic() + 30
            while not (tmp_path / "out.jsonl").exists() or not lines(tmp_path / "out.jsonl", "submission"):
                assert time.monotonic() < deadline
                time.sleep(0.05)
            stream.send_signal(signal.SIGUSR1)
            stream.terminate()
            assert stream.wait(30) == 0
        finally:
            stream.kill()
    assert [line["key"] for line in lines(tmp_path / "out.jsonl", "submission")] == ["k-1"]
    assert [line["key"] for line in lines(tmp_path / "new.jsonl", "submission")] == ["k-new-1"]


def test_missing_option_is_reported(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    for program in (lambda given: submitter.main(given), lambda given: work.main(["listing", *given])):
        with pytest.raises(SystemExit):
            program(["--key=k", f"--out={tmp_path}/o", "--daemons=apache"])
        assert "is missing" in capsys.readouterr().err


# --- step by step --------------------------------------------------------------------------------------------------------


def output(tmp_path: Path, *kinds: str) -> list[dict[str, Any]]:
    return lines(tmp_path / "out.jsonl", *kinds)


def test_queued_drivers_run_in_order_after_release(cluster: Cluster, given: list[str], tmp_path: Path) -> None:
    assert work.main(["queue", *given, "--drivers=3"]) == 0
    blockers, queued = ([row for row in cluster.rows.values() if part in row["key"]] for part in ("blocker", "queued"))
    assert [(row["cores"], row["state"]) for row in blockers] == [(4, "RUNNING"), (2, "RUNNING")]
    assert [(row["cores"], row["state"]) for row in queued] == [(4, "SUBMITTED")] * 3
    assert output(tmp_path, "queued")[0]["drivers"] == [row["id"] for row in queued]
    assert work.main(["release", *given]) == 0
    assert cluster.killed == [row["id"] for row in blockers]
    ran = [line["key"] for line in output(tmp_path, "state") if line["state"] == "FINISHED"]
    assert ran == ["k-queued-1", "k-queued-2", "k-queued-3"]
    assert [line["left"] for line in output(tmp_path, "ended")] == [[], []]
    assert [line["kind"] for line in output(tmp_path)].count("begin") == 1


def test_queued_drivers_lost_in_a_failover_are_recorded(cluster: Cluster, given: list[str], tmp_path: Path) -> None:
    assert work.main(["queue", *given, "--drivers=2"]) == 0
    for row in cluster.rows.values():
        row["state"] = "ERROR" if "queued" in row["key"] else row["state"]
    assert work.main(["release", *given]) == 0
    assert list(output(tmp_path, "ended")[0]["states"].values()) == ["ERROR", "ERROR"]


def test_queue_needs_free_capacity(cluster: Cluster, given: list[str], tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    cluster.cores = {"w1": 0}
    assert work.main(["queue", *given]) == 1
    assert "no worker has cores" in capsys.readouterr().err
    assert output(tmp_path, "failure")[0]["command"] == "queue"
    assert work.main(["release", *given]) == 1
    assert "nothing is blocked" in capsys.readouterr().err


def test_more_workers_than_can_be_blocked_are_refused_before_anything_is_submitted(
    cluster: Cluster, given: list[str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    assert work.BLOCKERS_MAX == plan_work.BLOCKERS_MAX
    monkeypatch.setattr(work, "BLOCKERS_MAX", 2)
    cluster.cores = {"w1": 4, "w2": 4, "w3": 4}
    assert work.main(["queue", *given]) == 1
    assert "3 workers have free capacity, at most 2 can be blocked; nothing was submitted" in capsys.readouterr().err
    assert cluster.rows == {}
    cluster.cores.pop("w3")
    assert work.main(["queue", *given]) == 0


def test_free_kills_the_drivers_of_an_aborted_drill(cluster: Cluster, given: list[str], tmp_path: Path) -> None:
    assert work.main(["free", *given]) == 0, "nothing was submitted"
    assert work.main(["queue", *given, "--drivers=2"]) == 0
    blockers, queued = ([row["id"] for row in cluster.rows.values() if part in row["key"]] for part in ("blocker", "queued"))
    # This driver belongs to another drill.
    work.main(["supervise", *(text.replace("--key=k", "--key=other") for text in given), "--work-s=9", "--timeout-s=0"])
    assert work.main(["free", *given, "--timeout-s=20"]) == 0
    assert cluster.killed == [*queued, *blockers], "what waits does not begin"
    (freed,) = output(tmp_path, "freed")
    assert freed["left"] == [] and freed["states"] == dict.fromkeys(cluster.killed, "KILLED")
    assert work.main(["free", *given]) == 0 and len(output(tmp_path, "freed")) == 1, "once"
    assert parse_work_script_output((tmp_path / "out.jsonl").read_text().splitlines()).released is None, "nobody made room for what waited"


def test_free_skips_finished_drivers(cluster: Cluster, given: list[str], tmp_path: Path) -> None:
    assert work.main(["queue", *given, "--drivers=1"]) == 0
    assert work.main(["release", *given]) == 0
    cluster.killed.clear()
    cluster.status = "STANDBY"
    assert work.main(["free", *given]) == 0
    assert cluster.killed == [] and output(tmp_path, "freed") == []


def test_free_times_out_for_an_unkillable_driver(
    cluster: Cluster, given: list[str], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert work.main(["queue", *given, "--drivers=1"]) == 0
    cluster.status = "STANDBY"
    assert work.main(["free", *given, "--timeout-s=0.2"]) == 1
    assert "not ended after 0.2 s" in capsys.readouterr().err
    assert len(output(tmp_path, "freed")[0]["left"]) == 3


def test_blocker_lifetime_equals_the_rollback_delay() -> None:
    defaults = yaml.safe_load((Path(work.__file__).parents[1] / "defaults" / "main.yml").read_text())
    assert defaults["drill_undo_after_s"] >= work.BLOCK_S


def test_queue_fails_if_its_drivers_start(cluster: Cluster, given: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(work.Work, "_occupy_all_cores", lambda _: 1)
    assert work.main(["queue", *given, "--drivers=1"]) == 1


def test_a_supervised_driver_runs_before_the_step_ends(cluster: Cluster, given: list[str], tmp_path: Path) -> None:
    assert work.main(["supervise", *given, "--work-s=9", "--failures=2"]) == 0
    assert cluster.bodies[0]["appArgs"][2:] == ["/d/ran", "k-supervised-1", "9", "2"]
    assert cluster.bodies[0]["sparkProperties"]["spark.driver.supervise"] == "true"
    assert output(tmp_path, "state")[-1]["state"] == "RUNNING"
    assert work.main(["wait", *given]) == 0
    assert output(tmp_path, "ended")[0]["states"] == {"driver-0001": "FINISHED"}


def test_outage_records_rejections_and_tracks_accepted_drivers(
    cluster: Cluster, given: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(work, "time", Clock())
    cluster.status, cluster.heals_after = "RECOVERING", 2
    assert work.main(["outage", *given, "--seconds=5", "--interval-s=1"]) == 0
    made = output(tmp_path, "submission")
    refused, taken = [one for one in made if one["driver"] is None], [one for one in made if one["driver"]]
    assert (len(refused), len(taken)) == (2, 3)
    assert all("RECOVERING" in one["said"]["a"] and not one["unknown"] for one in refused)
    assert output(tmp_path, "ended")[0]["states"] == {one["driver"]: "FINISHED" for one in taken}


def test_outage_loses_nothing_with_retries(cluster: Cluster, given: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(work, "time", Clock())
    cluster.status, cluster.heals_after = "STANDBY", 3
    assert work.main(["outage", *given, "--seconds=3", "--interval-s=1", "--patience-s=60"]) == 0
    assert [bool(one["driver"] and one["refusals"]) for one in output(tmp_path, "submission")] == [True] * 3


def test_unfinished_driver_fails_the_command(
    cluster: Cluster, given: list[str], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster.cores = {"w1": 0}
    assert work.main(["outage", *given, "--seconds=0.1", "--timeout-s=0.3"]) == 1
    assert "not ended after 0.3 s" in capsys.readouterr().err
    assert output(tmp_path, "ended")[0]["left"] == ["driver-0001"]


def test_listing_comes_from_the_leader(cluster: Cluster, given: list[str], tmp_path: Path) -> None:
    assert work.main(["outage", *given, "--seconds=0.1"]) == 0
    assert work.main(["listing", *given, "--label=after"]) == 0
    found = output(tmp_path, "listing")[0]
    assert (found["label"], found["leader"]) == ("after", "a")
    assert [(row["id"], row["state"]) for row in found["drivers"]] == [("driver-0001", "FINISHED")]
    cluster.status = "STANDBY"
    assert work.main(["listing", *given, "--timeout-s=0.1"]) == 1


def test_a_word_count_is_waited_for_until_half_way(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    out = tmp_path / "out.jsonl"
    given = ["halfway", "--key=none", f"--out={out}", "--timeout-s=0.1"]
    assert work.main(given) == 1
    assert "no progress" in capsys.readouterr().err
    assert not out.exists()
    out.write_text('{"kind": "begin"}\n{"kind": "progress", "done": 23, "total": 60}\n')
    assert work.main(given) == 1
    with out.open("a") as file:
        file.write('{"kind": "progress", "done": 24, "total": 60}\n{"kind": "prog')
    assert work.main(given) == 0
    out.write_text('{"kind": "progress", "done": 60, "total": 60}\n{"kind": "wordcount"}\n')
    assert work.main(given) == 1
    assert "already ended" in capsys.readouterr().err


def test_memory_in_mebibytes() -> None:
    assert [drill_drivers.parse_size_mib(text) for text in ("64m", "2g", "512", "2048k", "1GB")] == [64, 2048, 512, 2, 1024]
    with pytest.raises(ValueError):
        drill_drivers.parse_size_mib("x")
