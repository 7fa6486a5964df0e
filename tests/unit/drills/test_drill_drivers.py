"""Tests of driver submission to the Apache masters and to sparkd."""

import argparse
import base64
import hashlib
import hmac
import json
import os
import subprocess
from pathlib import Path
from typing import Any

import drill_drivers
import pytest
from drill_drivers import DriverRequest, Rest, Rpc, Sparkd
from support.drills.drill_servers import FILES, Clock, Cluster, http, spark_home, sparkd_leader

ORDER = DriverRequest("k-1", 1.5)


def options(directory: Path, *given: str) -> argparse.Namespace:
    parser = argparse.ArgumentParser()
    drill_drivers.add_cluster_options(parser)
    return drill_drivers.fill_default_options(parser.parse_args(["--run=/d/run.sh", f"--ran={directory}/ran", *given]))


def at_rest(directory: Path, **ports: int) -> Rest:
    """Return a REST client for masters that serve their web UI and REST API on one port."""
    named = [f"--{what}={name}=127.0.0.1:{port}" for name, port in ports.items() for what in ("page", "rest")]
    return Rest(options(directory, "--daemons=apache", "--via=rest", f"--spark-home={spark_home(directory / 'spark')}", *named))


def test_leader_receives_a_jvm_driver_for_run_sh(tmp_path: Path) -> None:
    standby, leader = Cluster(1), Cluster(1)
    standby.status = "STANDBY"
    with http(standby.reply) as a, http(leader.reply) as b:
        outcome = at_rest(tmp_path, a=a, b=b).submit(DriverRequest("k-1", 1.5, cores=2, supervise=True, failures=1), 0)
    assert (outcome.driver, outcome.master, outcome.unknown, outcome.refusals) == ("driver-0001", "b", False, 0)
    body = leader.bodies[0]
    assert body["mainClass"] == "org.apache.spark.deploy.PythonRunner"
    assert body["appResource"] == f"file:{tmp_path}/spark/jars/small.jar"
    assert body["appArgs"] == ["/d/run.sh", "", f"{tmp_path}/ran", "k-1", "1.5", "1"]
    wanted = {"spark.pyspark.driver.python": "/bin/sh", "spark.driver.cores": "2", "spark.driver.supervise": "true"}
    assert wanted.items() <= body["sparkProperties"].items()


def test_rejection_is_recorded_and_retried_until_the_timeout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(drill_drivers, "time", Clock())
    masters = Cluster(1), Cluster(1)
    masters[0].status, masters[1].status = "STANDBY", "RECOVERING"
    with http(masters[0].reply) as a, http(masters[1].reply) as b:
        client = at_rest(tmp_path, a=a, b=b)
        outcome = client.submit(ORDER, 2.5 * drill_drivers.PAUSE_S)
        assert outcome.driver is None and outcome.unknown is False
        assert outcome.refusals == 6, "both, three times"
        assert "STANDBY" in outcome.said["a"] and "RECOVERING" in outcome.said["b"]
        masters[1].status = "ALIVE"
        assert client.submit(ORDER, 0).driver == "driver-0001"


def test_lost_response_is_unknown_and_not_retried(tmp_path: Path) -> None:
    master, other = Cluster(1), Cluster(1)
    master.instead = [None]
    with http(master.reply) as a, http(other.reply) as b:
        outcome = at_rest(tmp_path, a=a, b=b).submit(ORDER, 5)
    assert (outcome.driver, outcome.unknown, outcome.master) == (None, True, "a")
    assert not other.bodies and not master.bodies


@pytest.mark.parametrize(
    ("reply", "unknown"),
    [((500, b"<html>"), True), ((200, b"<html>"), True), ((200, b"[]"), True), ((403, b"{}"), False), ((400, b'{"message": "m"}'), False)],
)
def test_rest_responses_are_classified(tmp_path: Path, reply: tuple[int, bytes], unknown: bool) -> None:
    master = Cluster(1)
    master.instead = [reply]
    with http(master.reply) as a:
        outcome = at_rest(tmp_path, a=a).submit(ORDER, 0)
    assert (outcome.driver, outcome.unknown) == (None, unknown)
    assert bool(outcome.error)


def test_unresponsive_master_is_skipped(tmp_path: Path) -> None:
    sent: list[str] = []

    def paused(method: str, *_: object) -> None:
        sent.append(method)

    with http(paused) as a:
        outcome = at_rest(tmp_path, a=a, b=9).submit(ORDER, 0)
    assert (outcome.driver, outcome.unknown, outcome.refusals) == (None, False, 0)
    assert set(sent) == {"GET"}
    assert outcome.said.keys() == {"a", "b"}


def test_token_is_signed_with_a_key(tmp_path: Path) -> None:
    key = b"k" * 32
    head, claims, signature = drill_drivers.make_bearer_token(base64.urlsafe_b64encode(key).decode().rstrip("=")).split(".")

    def decoded(part: str) -> bytes:
        return base64.urlsafe_b64decode(part + "=" * (-len(part) % 4))

    assert decoded(signature) == hmac.new(key, f"{head}.{claims}".encode(), hashlib.sha256).digest()
    assert json.loads(decoded(head))["alg"] == "HS256"
    assert drill_drivers.make_bearer_token("a.b.c") == "a.b.c"


# --- spark-submit --------------------------------------------------------------------------------------------------------


def by_rpc(directory: Path, submit: str, **ports: int) -> Rpc:
    named = [f"--{what}={name}=127.0.0.1:{port}" for name, port in ports.items() for what in ("page", "rpc")]
    return Rpc(options(directory, "--daemons=apache", "--via=rpc", f"--spark-home={spark_home(directory / 'spark', submit)}", *named))


def test_spark_submit_is_given_the_leader_alone_and_not_waited_for(tmp_path: Path) -> None:
    standby, leader = Cluster(1), Cluster(1)
    standby.status = "STANDBY"
    output = "26/11/21 INFO ClientEndpoint: Driver successfully submitted as driver-20261121194629-0001"
    submit = (
        f'cat "${{SPARK_SUBMIT_OPTS##*=}}" > {tmp_path}/log4j2; printf "%s\\n" "$@" > {tmp_path}/argv; echo "{output}" >&2; exec sleep 60'
    )
    with http(standby.reply) as a, http(leader.reply) as b:
        outcome = by_rpc(tmp_path, submit, a=a, b=b).submit(DriverRequest("k-1", 1.5, supervise=True), 0)
    assert (outcome.driver, outcome.master, outcome.unknown) == ("driver-20261121194629-0001", "b", False)
    argv = (tmp_path / "argv").read_text().splitlines()
    assert argv[argv.index("--master") + 1] == f"spark://127.0.0.1:{b}"
    assert argv[-6:] == [f"file:{tmp_path}/spark/jars/small.jar", "/d/run.sh", "", f"{tmp_path}/ran", "k-1", "1.5"]
    assert (tmp_path / "log4j2").read_text().startswith("rootLogger.level = info\n")
    assert "--supervise" in argv and "spark.pyspark.driver.python=/bin/sh" in argv


@pytest.mark.parametrize(
    ("submit", "unknown", "refusals"),
    [
        ("echo 'INFO ClientEndpoint: Current state is not alive: STANDBY. Can only' >&2; exec sleep 60", False, 1),
        ("echo 'WARN ClientEndpoint: Error sending messages to master' >&2; exec sleep 60", True, 0),
        ("exec sleep 60", True, 0),
        ("echo 'java.io.IOException: x'; echo '  at org.apache.spark.rpc.RpcEnv.setupEndpointRef(RpcEnv.scala:110)' >&2; exit 1", False, 0),
        ("echo 'ERROR ClientEndpoint: gone' >&2; exit 255", True, 0),
    ],
)
def test_spark_submit_without_a_result_has_an_unknown_outcome(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, submit: str, unknown: bool, refusals: int
) -> None:
    if unknown and submit.endswith("sleep 60"):
        # Only these cases wait for the full timeout.
        monkeypatch.setattr(drill_drivers.run_spark_submit, "__defaults__", (0.5,))
    leader = Cluster(1)
    with http(leader.reply) as a:
        outcome = by_rpc(tmp_path, submit, a=a).submit(ORDER, 0)
    assert (outcome.driver, outcome.unknown, outcome.refusals) == (None, unknown, refusals)


@pytest.mark.parametrize(
    "first", ["at org.apache.spark.rpc.RpcEnv.setupEndpointRef(RpcEnv.scala:110)", "Current state is not alive: STANDBY."]
)
def test_certainly_unaccepted_submission_is_retried(tmp_path: Path, first: str) -> None:
    """The master reported ALIVE, but then died or stepped down."""
    once = f"[ -e {tmp_path}/once ] || {{ touch {tmp_path}/once; echo '{first}' >&2; exit 1; }}"
    leader = Cluster(1)
    with http(leader.reply) as a:
        outcome = by_rpc(
            tmp_path, f"{once}; echo 'Driver successfully submitted as driver-20261121194629-0002' >&2; exec sleep 60", a=a
        ).submit(ORDER, 20)
    assert (outcome.driver, outcome.refusals) == ("driver-20261121194629-0002", int("STANDBY" in first))


def test_a_driver_is_killed_by_sparks_own_client_at_the_leader(tmp_path: Path) -> None:
    leader = Cluster(1)
    with http(leader.reply) as a:
        client = by_rpc(tmp_path, "exit 1", a=a)
        program = tmp_path / "spark" / "bin" / "spark-class"
        program.write_text(f'#!/bin/sh\necho "$@" > {tmp_path}/argv\n')
        program.chmod(0o755)
        assert client.kill("driver-1") == ""
        assert (tmp_path / "argv").read_text() == f"org.apache.spark.deploy.Client kill spark://127.0.0.1:{a} driver-1\n"
        program.write_text("#!/bin/sh\necho no such driver >&2; exit 255\n")
        assert "no such driver" in client.kill("driver-1")
        leader.status = "STANDBY"
        assert client.kill("driver-1") == "there is no leader"


def test_standby_rejection_is_recorded_after_the_timeout(tmp_path: Path) -> None:
    standby = Cluster(1)
    standby.status = "STANDBY"
    with http(standby.reply) as a:
        client = by_rpc(tmp_path, "echo 'Current state is not alive: STANDBY' >&2; exec sleep 60", a=a, b=9)
        assert client.submit(ORDER, 0.3).refusals == 1
    outcome = client.submit(ORDER, 0)
    assert (outcome.driver, outcome.unknown, outcome.refusals, set(outcome.said)) == (None, False, 0, {"a", "b"})


# --- sparkd ---------------------------------------------------------------------------------------------------------------


def test_sparkd_is_given_the_key_as_request_id(tmp_path: Path) -> None:
    requests = []

    def accept(path: str, body: Any) -> dict[str, str]:
        requests.append((path, body))
        return {"id": "driver-1", "message": "killed"}

    with http(lambda *_: None) as silent_port, sparkd_leader(accept) as leader:
        client = Sparkd(options(tmp_path, f"--rest=b=127.0.0.1:{silent_port}", f"--rest={leader}"))
        assert client.submit(DriverRequest("k-7", 2), 9).driver == "driver-1"
        assert client.kill("driver-1") == ""
    description = {
        "kind": "command",
        "name": "drill-7",
        "argv": ["/bin/sh", "/d/run.sh", f"{tmp_path}/ran", "k-7", "2"],
        "cores": 1,
        "memory_mb": 64,
        "supervise": False,
    }
    assert requests == [
        ("/sparkd/v1/drivers", {"description": description, "request_id": "k-7"}),
        ("/sparkd/v1/drivers/driver-1/kill", {"give_up": False}),
    ]


def test_sparkd_rejections_are_reported(tmp_path: Path) -> None:
    with http(lambda *_: (400, b'{"error": "the request is invalid"}')) as port:
        client = Sparkd(options(tmp_path, f"--rest=a=127.0.0.1:{port}"))
        outcome = client.submit(ORDER, 9)
        assert (outcome.driver, outcome.unknown) == (None, False)
        assert "the request is invalid" in outcome.error
        assert "the request is invalid" in client.kill("driver-1")
        with pytest.raises(ValueError, match="the request is invalid"):
            client.list_drivers()
        assert client.list_drivers_or_empty() == []


# --- options --------------------------------------------------------------------------------------------------------------


def test_options_override_the_cluster_file(tmp_path: Path) -> None:
    file = tmp_path / "cluster.json"
    file.write_text(json.dumps({"daemons": "apache", "page": ["a=h:1"], "memory": "1g", "token_file": ""}))
    given = options(tmp_path, f"--cluster={file}", "--memory=2g")
    assert (given.daemons, given.page, given.memory, given.via, given.token_file) == ("apache", ["a=h:1"], "2g", "rpc", None)
    assert options(tmp_path, "--daemons=apache").memory == "256m"
    with pytest.raises(ValueError, match="--page is missing"):
        drill_drivers.make_submission_client(options(tmp_path, "--daemons=apache"))
    file.write_text("{}\\n")
    with pytest.raises(ValueError, match="is not JSON"):
        options(tmp_path, f"--cluster={file}")
    with pytest.raises(ValueError, match="no jars"):
        drill_drivers.smallest_jar(str(tmp_path))


# --- run.sh ---------------------------------------------------------------------------------------------------------------


def run_sh(*arguments: str, **environment: str) -> subprocess.Popen[bytes]:
    return subprocess.Popen(["/bin/sh", str(FILES / "run.sh"), *arguments], env={**os.environ, **environment})


def noted(file: Path) -> list[tuple[str, str]]:
    return [(entry["event"], entry["id"]) for entry in map(json.loads, file.read_text().splitlines())]


def test_run_sh_records_its_start_and_end(tmp_path: Path) -> None:
    file = tmp_path / "ran"
    assert run_sh(str(file), "k-1", "0").wait() == 0
    assert run_sh(str(file), "k-2", "0.1", PYSPARK_GATEWAY_PORT="1").wait() == 0
    assert noted(file) == [("start", "k-1"), ("end", "k-1"), ("start", "k-2"), ("end", "k-2")]


def test_run_sh_fails_its_first_attempts_on_request(tmp_path: Path) -> None:
    file = tmp_path / "ran"
    assert run_sh(str(file), "k-11", "0", "1").wait() == 1
    assert run_sh(str(file), "k-1", "0", "1").wait() == 1
    assert run_sh(str(file), "k-1", "0", "1").wait() == 0
    assert noted(file)[2:] == [("start", "k-1"), ("fail", "k-1"), ("start", "k-1"), ("end", "k-1")]


def test_orphaned_run_sh_records_no_end(tmp_path: Path) -> None:
    file = tmp_path / "ran"
    command: list[Any] = ["/bin/sh", "-c", f"/bin/sh {FILES}/run.sh {file} k-1 1 & while ! test -s {file}; do sleep 0.05; done; exit"]
    subprocess.run(command, env={**os.environ, "PYSPARK_GATEWAY_PORT": "1"}, check=True)
    subprocess.run(["sleep", "1.6"], check=True)
    assert noted(file) == [("start", "k-1")]
