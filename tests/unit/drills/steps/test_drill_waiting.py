import json
import math
import subprocess
import sys
import threading
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pytest
from support.project import as_ansible

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps import wait_conditions
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.steps.wait_conditions import Seen
from ansible_collections.spark_ha.standalone.plugins.modules import drill_wait

ROOT = Path(__file__).resolve().parents[4]
BEGIN = 100.0


def answer(name: str, status: str | None, begin: float = BEGIN + 1, workers: int = 2, apps: tuple[str, ...] = ()) -> str:
    line = {"kind": "master", "name": name, "begin": begin, "end": begin + 0.01, "status": status}
    return json.dumps(line | ({"alive_workers": workers, "apps": list(apps)} if status else {"error": "refused"}))


def server(name: str, mode: str | None, begin: float = BEGIN + 1) -> str:
    return json.dumps({"kind": "server", "name": name, "begin": begin, "end": begin + 0.01, "mode": mode, "zxid": None})


def seen(*lines: str) -> Seen:
    made = Seen(BEGIN)
    made.record_latest_polls(lines)
    return made


def test_samples_from_before_the_wait_are_ignored() -> None:
    """Such samples may predate the fault and wrongly show a healthy cluster."""
    old = seen(answer("a", "ALIVE", BEGIN - 0.001), answer("b", "STANDBY", BEGIN - 1))
    assert (old.sole_leader, old.standby_masters, old.known) == ("", [], {"a", "b"})
    assert wait_conditions.check_single_leader(old, BEGIN) == "there is no leader: a not polled yet, b not polled yet"
    assert wait_conditions.check_cluster_recovered(old, ["a", "b"], "x", 0) != ""
    old.record_latest_polls([answer("b", "ALIVE", BEGIN)])
    assert old.sole_leader == "b"


def test_latest_sample_counts() -> None:
    now = seen(answer("a", "ALIVE"), answer("b", "STANDBY"), answer("a", None, BEGIN + 2), answer("b", "ALIVE", BEGIN + 3))
    assert (now.sole_leader, now.standby_masters) == ("b", [])
    now.record_latest_polls([answer("a", "STANDBY", BEGIN + 4), answer("c", "STANDBY", BEGIN + 4)])
    assert (now.sole_leader, now.standby_masters) == ("b", ["a", "c"])
    now.record_latest_polls([answer("a", "ALIVE", BEGIN + 5)])
    assert now.sole_leader == ""


@pytest.mark.parametrize("line", ["", "{", "[]", "1", '{"kind":"master"}', '{"kind":"master","name":1,"begin":1,"end":2}', '{"begin":"x"}'])
def test_lines_that_are_not_samples_are_ignored(line: str) -> None:
    assert seen(line, answer("a", "ALIVE"), line).sole_leader == "a"


def test_malformed_sample_is_not_a_leader() -> None:
    odd = json.dumps({"kind": "master", "name": "a", "begin": BEGIN, "end": BEGIN, "status": ["ALIVE"], "apps": 3, "alive_workers": "2"})
    now = seen(odd, answer("b", "ALIVE"))
    assert now.sole_leader == "b"
    assert wait_conditions.check_master_status(now, "a", "down") == ""


def test_leads_condition() -> None:
    now = seen(answer("a", "ALIVE"), answer("b", "STANDBY"))
    for arguments, missing in (({}, ""), ({"host": "a"}, ""), ({"host": "b"}, "a leads, not b"), ({"not_host": "a"}, "a leads")):
        assert wait_conditions.check_single_leader(now, BEGIN + 1, **arguments) == missing
    assert wait_conditions.check_single_leader(seen(answer("a", "ALIVE"), answer("b", "ALIVE")), BEGIN + 1) == "a and b lead"
    assert (
        wait_conditions.check_single_leader(seen(answer("a", "RECOVERING"), answer("b", None)), BEGIN + 1)
        == "there is no leader: a RECOVERING, b no response"
    )


def test_wait_for_a_hung_master_is_limited() -> None:
    """The hung master may also be ALIVE. The result includes the standbys, so every master should have a sample."""
    now = seen(answer("a", "STANDBY", BEGIN - 1), answer("b", "ALIVE"))
    assert wait_conditions.check_single_leader(now, BEGIN + 1) == "not polled yet: a"
    assert wait_conditions.check_single_leader(now, BEGIN + 2.6) == ""


RECOVERED: list[tuple[dict[str, Any], list[str], str]] = [
    ({}, [answer("a", "STANDBY"), answer("b", "ALIVE")], ""),
    ({}, [answer("a", "ALIVE"), answer("b", "STANDBY")], "a leads"),
    ({}, [answer("a", None), answer("b", "ALIVE")], "not STANDBY: a"),
    ({}, [answer("b", "ALIVE")], "not STANDBY: a"),
    ({}, [answer("a", "ALIVE"), answer("b", "ALIVE")], "not exactly one leader: a ALIVE, b ALIVE"),
    ({}, [answer("a", "STANDBY"), answer("b", "ALIVE", workers=1)], "1 of 2 workers at b"),
    ({"down": ["a"]}, [answer("a", None), answer("b", "ALIVE")], ""),
    ({"down": ["a"]}, [answer("a", "ALIVE"), answer("b", "ALIVE")], ""),
    ({"down": ["b"]}, [answer("a", None), answer("b", "ALIVE")], "not exactly one leader: a no response, b ALIVE"),
    ({"ends": "same"}, [answer("a", "ALIVE"), answer("b", "STANDBY")], ""),
    ({"ends": "same"}, [answer("a", "STANDBY"), answer("b", "ALIVE")], "b leads, not a"),
    ({"ends": "anybody"}, [answer("a", "ALIVE"), answer("b", "STANDBY")], ""),
    ({"ends": "anybody"}, [answer("a", "STANDBY"), answer("b", "ALIVE")], ""),
    ({"ends": "nobody"}, [answer("a", "STANDBY"), answer("b", "ALIVE")], "b leads"),
    ({"ends": "nobody"}, [answer("a", None)], "not polled yet: b"),
    ({"ends": "nobody"}, [answer("a", None), answer("b", "STANDBY")], ""),
]


@pytest.mark.parametrize(("arguments", "lines", "missing"), RECOVERED)
def test_recovered(arguments: Mapping[str, Any], lines: list[str], missing: str) -> None:
    assert wait_conditions.check_cluster_recovered(seen(*lines), ["a", "b"], "a", 2, **arguments) == missing


def test_status_condition() -> None:
    now = seen(answer("a", "STANDBY"), answer("b", None))
    assert [wait_conditions.check_master_status(now, *one) for one in (("a", "STANDBY"), ("b", "down"))] == ["", ""]
    assert wait_conditions.check_master_status(now, "a", "down") == "a reports STANDBY"
    assert wait_conditions.check_master_status(now, "b", "STANDBY") == "b reports nothing"
    assert wait_conditions.check_master_status(now, "c", "down") == "c was not polled yet"


def test_workers_at_the_leader() -> None:
    now = seen(answer("a", "STANDBY", workers=0), answer("b", "ALIVE", workers=2))
    assert wait_conditions.check_worker_count(now, 2) == ""
    assert wait_conditions.check_worker_count(now, 1) == "b lists 2 workers, not 1"
    assert "not exactly one" in wait_conditions.check_worker_count(seen(answer("a", "STANDBY")), 0)


def test_servers_of_the_ensemble() -> None:
    now = seen(server("a", "leader"), server("b", "follower"), server("c", None))
    assert wait_conditions.check_zookeeper_serving(now, 2) == ""
    assert wait_conditions.check_zookeeper_serving(now, 3) == "2 servers are serving, not 3: a leader, b follower, c not serving"
    assert "not exactly one" in wait_conditions.check_zookeeper_serving(seen(server("a", "follower"), server("b", "follower")), 2)
    assert wait_conditions.check_zookeeper_serving(seen(server("a", None)), 0) == ""
    assert wait_conditions.check_zookeeper_serving(seen(server("a", "leader", BEGIN - 1)), 0) == "no samples of any ZooKeeper server"
    # The caller also needs the Spark leader.
    early = seen(answer("b", "ALIVE", begin=BEGIN - 1), server("a", "leader"))
    assert wait_conditions.check_zookeeper_serving(early, 1) == "not polled yet: b"
    # Servers are polled only once per second over TLS, so a server without a recent poll must not count as down.
    assert (
        wait_conditions.check_zookeeper_serving(seen(server("a", "leader"), server("b", "follower", BEGIN - 1)), 1) == "not polled yet: b"
    )


def test_leaderless_time_counts_only_while_all_masters_are_polled() -> None:
    now = seen(answer("a", "ALIVE"), answer("b", "STANDBY"))
    assert wait_conditions.check_no_leader(now, 1) == "a leads"
    now.record_latest_polls([answer("a", None, BEGIN + 2), answer("b", "STANDBY", BEGIN + 2.9)])
    assert wait_conditions.check_no_leader(now, 1.5) == "no leader for 1.0 of 1.5 s"
    now.record_latest_polls([answer("a", None, BEGIN + 3)])
    assert wait_conditions.check_no_leader(now, 1.5) == ""
    now.record_latest_polls([answer("b", "ALIVE", BEGIN + 4), answer("b", "STANDBY", BEGIN + 4.1), answer("a", None, BEGIN + 5)])
    assert wait_conditions.check_no_leader(now, 1.5) == "no leader for 0.1 of 1.5 s"


def test_no_leader_condition_needs_samples_of_all_masters() -> None:
    assert wait_conditions.check_no_leader(Seen(BEGIN), 0) == "not polled yet: any master"
    assert wait_conditions.check_no_leader(seen(answer("a", None, BEGIN - 1), answer("b", None, BEGIN + 9)), 5) == "not polled yet: a"


def test_idle_condition_lists_remaining_applications() -> None:
    now = seen(answer("a", "ALIVE", apps=("app-1", "app-2")))
    assert wait_conditions.check_no_other_applications(now, ["app-1"]) == "still listed: app-2"
    assert wait_conditions.check_no_other_applications(now, ["app-1", "app-2"]) == ""
    assert wait_conditions.check_no_other_applications(seen(answer("a", None)), []) == "there is no leader"


def test_jobs_that_began_since_and_submissions_that_were_acknowledged_since() -> None:
    jobs = [{"kind": "job", "begin": 99, "ok": True}, {"kind": "job", "begin": 100, "ok": True}, {"kind": "job", "begin": 101, "ok": False}]
    assert wait_conditions.count_successful_jobs([json.dumps(job) for job in jobs], BEGIN) == 1
    made: list[dict[str, Any]] = [
        {"end": 99.9, "driver": "d"},
        {"end": 100.1, "driver": "d", "begin": 80},
        {"end": 101, "driver": None},
        {"driver": "d"},
    ]
    assert wait_conditions.count_acknowledged_submissions([json.dumps({"kind": "submission", **one}) for one in made], BEGIN) == 1


def test_stalled_observer_is_reported() -> None:
    now = seen(answer("a", "ALIVE"))
    assert wait_conditions.describe_unmet_condition(now, BEGIN + 1.5, {"until": "leads", "host": "", "not_host": ""}) == ""
    assert wait_conditions.describe_unmet_condition(now, BEGIN + 7, {"until": "leads"}) == "the observer has written nothing for 6 s"


# --- files ---


def test_the_end_of_a_long_file_is_read_in_whole_lines(tmp_path: Path) -> None:
    path = tmp_path / "x"
    path.write_text("".join(f"{number}\n" for number in range(1000)))
    assert drill_wait.read_last_lines(path, 12) == ["998", "999"]
    assert drill_wait.read_last_lines(tmp_path / "none", 12) == []
    assert drill_wait.read_first_and_last_lines(path, 12) == ["0", "1", "2", "3", "4", "998", "999"]
    assert drill_wait.read_first_and_last_lines(tmp_path / "none", 12) == []
    path.write_text("a\nb\nc")
    assert drill_wait.read_first_and_last_lines(path, 12) == ["a", "b", "c"]


def test_follower_returns_only_new_complete_lines(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = tmp_path / "x"
    follower = drill_wait.Follower(path)
    assert follower.read_new_lines() == []
    path.write_text("a\nb")
    assert follower.read_new_lines() == ["a"]
    with path.open("a") as file:
        file.write("b\nc\n")
    assert follower.read_new_lines() == ["bb", "c"]
    assert follower.read_new_lines() == []
    path.write_text("d\n")
    assert follower.read_new_lines() == ["d"]
    path.unlink()
    assert follower.read_new_lines() == []
    path.write_text("e\nf\n")
    assert drill_wait.Follower(path).read_new_lines() == []
    monkeypatch.setattr(drill_wait, "NEW", 10)
    with path.open("a") as file:
        file.write("".join(f"{number}\n" for number in range(100)))
    assert follower.read_new_lines() == ["97", "98", "99"]


def test_ready_condition_explains_what_is_missing(tmp_path: Path) -> None:
    assert "not registered" in drill_wait.check_test_application_ready(tmp_path, 0.0)
    (tmp_path / "load.jsonl").write_text('{"kind": "registered", "app": "a", "seconds": 1}\n')
    assert "0 jobs" in drill_wait.check_test_application_ready(tmp_path, 0.0)
    job = '{"kind": "job", "begin": 5.0, "end": 6.0, "ok": true, "error": null, "executors": null}\n'
    (tmp_path / "load.jsonl").write_text('{"kind": "registered", "app": "a", "seconds": 1}\n{"kind": "ready"}\n' + job)
    assert drill_wait.check_test_application_ready(tmp_path, 5.0) == ""
    # A shared load is only ready if it shows new activity.
    assert "no new job" in drill_wait.check_test_application_ready(tmp_path, 5.1)
    assert drill_wait.check_test_load_ready(tmp_path, ["jobs", "submissions"], 1, 0.0) == "0 of 1 submissions are acknowledged"
    made: dict[str, Any] = {"kind": "submission", "number": 1, "key": "k", "begin": 1, "end": 2, "wall": 3}
    (tmp_path / "submissions.jsonl").write_text(json.dumps({**made, "driver": None, "error": "refused"}) + "\n")
    assert drill_wait.check_submissions_acknowledged(tmp_path, 1) == "0 of 1 submissions are acknowledged, last error: refused"
    (tmp_path / "submissions.jsonl").write_text(json.dumps({**made, "driver": "d", "error": None}) + "\n")
    assert drill_wait.check_test_load_ready(tmp_path, ["jobs", "submissions"], 1, 0.0) == ""
    assert drill_wait.check_test_load_ready(tmp_path, ["jobs", "shell-option"], 1, 0.0) == "shell-option has no prompt yet"
    answer = {"kind": "answer", "number": 1, "begin": 5.0, "end": 6.0, "ok": True, "error": None, "session": "s", "app": "a"}
    lines = [{"kind": "prompt", "seconds": 1}, {**answer, "executors": []}, {"kind": "ready"}]
    (tmp_path / "shell-option.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    assert drill_wait.check_test_load_ready(tmp_path, ["jobs", "shell-option"], 1, 4.0) == ""
    assert drill_wait.check_shell_ready(tmp_path, "shell-option", 5.5) == "shell-option has run no new command"


def test_work_has_moved_when_all_executors_are_elsewhere() -> None:
    def job(begin: float, *places: str) -> str:
        return json.dumps({"kind": "job", "begin": begin, "end": begin + 1, "executors": dict(enumerate(places))})

    before, there = job(1, "b:1", "[fd00::3]:2"), ["c", "fd00::3"]
    assert wait_conditions.check_executors_moved([before, job(5, "b:1", "b:3")], there, 4) == ""
    assert "no new job" in wait_conditions.check_executors_moved([before, job(5, "b:1", "b:3")], there, 6)
    assert (
        wait_conditions.check_executors_moved([before, job(5, "b:1")], there, 4) == "1 of 2 executors have moved, 0 are still on the host"
    )
    assert (
        wait_conditions.check_executors_moved([before, job(5, "b:1", "b:3", "[fd00::3]:2")], there, 4)
        == "2 of 3 executors have moved, 1 are still on the host"
    )
    assert "no new job" in wait_conditions.check_executors_moved([], there, 0)


# --- the module, as Ansible runs it ---

MODULE = as_ansible("drill_wait")


def run(**arguments: Any) -> dict[str, Any]:
    given = json.dumps({"ANSIBLE_MODULE_ARGS": arguments})
    done = subprocess.run([sys.executable, "-c", MODULE], input=given, capture_output=True, text=True, timeout=60, check=False)
    assert done.stdout, done.stderr
    result: dict[str, Any] = json.loads(done.stdout)
    return result


def observe(path: Path, stop: threading.Event, looked: threading.Event, changed: list[float]) -> None:
    """Simulate an observer whose file appears late. Master a leads first, and b leads one second after the first read."""
    stop.wait(0.2)
    due = math.inf
    with path.open("w") as file:
        while not stop.is_set():
            now = time.monotonic()
            if looked.is_set():
                due = min(due, now + 1)
            if now >= due and not changed:
                changed.append(now)
            for name, status in (("a", None if changed else "ALIVE"), ("b", "ALIVE" if changed else "STANDBY"), ("c", "STANDBY")):
                file.write(answer(name, status, now) + "\n")
            file.flush()
            stop.wait(0.05)


def test_module_waits_for_and_returns_the_new_leader(tmp_path: Path) -> None:
    stop, looked, changed = threading.Event(), threading.Event(), list[float]()
    thread = threading.Thread(target=observe, args=(tmp_path / "observer.jsonl", stop, looked, changed))
    thread.start()
    try:
        look = run(until="leads", directory=str(tmp_path), must=False)
        before = time.time()
        looked.set()
        result = run(until="leads", not_host="a", directory=str(tmp_path))
    finally:
        stop.set()
        thread.join()
    assert (look["reached"], look["leader"], look["standbys"]) == (True, "a", ["b", "c"])
    assert (result["reached"], result["leader"], result["standbys"], result["missing"]) == (True, "b", ["c"], "")
    assert changed[0] <= result["monotonic"] <= time.monotonic()
    assert before <= result["wall"] <= time.time()


def test_timeout_is_reported_or_fails(tmp_path: Path) -> None:
    (tmp_path / "load.log").write_text("INFO fine\nERROR no space left\n")
    result = run(until="leads", directory=str(tmp_path), timeout_s=0.3, must=False)
    assert (result["reached"], result["missing"], result.get("failed")) == (False, "there is no leader: no samples of any master", None)
    result = run(until="ready", directory=str(tmp_path), timeout_s=0.3)
    assert result["failed"] is True
    assert (
        result["msg"]
        == "not ready after 0.3 s: the test application is not registered with a master. Last error in load.log: ERROR no space left"
    )


@pytest.mark.parametrize(("until", "needs"), [("recovered", "masters"), ("status", "host and status")])
def test_missing_required_option_fails(tmp_path: Path, until: str, needs: str) -> None:
    assert run(until=until, directory=str(tmp_path))["msg"] == f"until {until} needs {needs}"


def test_more_jobs(tmp_path: Path) -> None:
    path = tmp_path / "load.jsonl"
    path.write_text(json.dumps({"kind": "job", "begin": time.monotonic() + 5, "ok": True}) + "\n")
    result = run(until="jobs", more=1, directory=str(tmp_path), timeout_s=0.3, must=False)
    assert result["missing"] == "0 of 1 more jobs"
