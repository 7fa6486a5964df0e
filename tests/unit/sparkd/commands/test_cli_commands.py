"""Tests the CLI against real HTTP servers: its output, its exit codes, and that errors print no traceback."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from functools import partial
from pathlib import Path

import pytest
from support.daemons.cli_masters import Masters
from support.daemons.http_fakes import WORKER, report
from support.fake_time import FakeTime

from sparkd import cli
from sparkd.client import access as client_access
from sparkd.client import rest as client
from sparkd.client.rest import wait_until_ended
from sparkd.commands.common import print_json
from sparkd.config.files import FileProblem
from sparkd.core.events import RegisterApplication, UnregisterApplication, WorkerRegistered
from sparkd.core.values import ApplicationDescription
from sparkd.localcluster.spec import free_ports

Captured = pytest.CaptureFixture[str]


def test_submit_prints_only_the_driver_id(capsys: Captured) -> None:
    with Masters(2) as masters:
        masters.lead(1)
        argv = ["submit", "--masters", masters.text, "--name", "n", "--cores", "2", "--memory", "1g", "--supervise"]
        assert cli.run([*argv, "--env", "A=1", "--conf", "spark.x=y=z", "--request-id", "r", "--", "sh", "-c", "exit 0", "--wait"]) == 0
        out = capsys.readouterr().out
        assert re.fullmatch(r"driver-\d{14}-\d{4}\n", out)
        description, request_id = masters[1].submitted[0]
    assert request_id == "r"
    assert description.argv == ("sh", "-c", "exit 0", "--wait")
    assert (description.kind, description.name, description.cores, description.memory_mb) == ("command", "n", 2, 1024)
    assert (description.supervise, description.environment, description.properties["spark.x"]) == (True, {"A": "1"}, "y=z")


def test_jars_and_programs(capsys: Captured, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "job.py").write_text("")
    with Masters(1) as masters:
        base = ["submit", "--masters", masters.text, "--json"]
        assert cli.run([*base, "--py", "job.py", "--", "--year", "2024"]) == 0
        assert cli.run([*base, "--jar", "hdfs:///a.jar", "--class", "org.example.Main"]) == 0
        program, jar = (description for description, _ in masters[0].submitted)
    assert (program.kind, program.resource, program.name, program.arguments) == (
        *("python", str(tmp_path / "job.py"), "job.py"),
        ("--year", "2024"),
    )
    assert (jar.kind, jar.resource, jar.main_class, jar.name) == ("jvm", "hdfs:///a.jar", "org.example.Main", "org.example.Main")
    assert (program.properties["spark.app.name"], jar.properties["spark.app.name"]) == ("job.py", "org.example.Main")
    first = json.loads(capsys.readouterr().out.split("}")[0] + "}")
    assert set(first) == {"id", "request_id"}


@pytest.mark.parametrize(
    ("argv", "message"),
    [
        ([], "nothing to run"),
        (["--supervise", "/bin/sh", "-c", "sleep 5"], "put the command after --, as in: sparkd submit ... -- /bin/sh -c 'sleep 5'"),
        (["--py", "x.py", "a", "b"], "put the program's arguments after --, as in: sparkd submit ... -- a b"),
        (["job.py", "a"], "as in: sparkd submit --py job.py -- a"),
        (["a.jar"], "as in: sparkd submit --jar a.jar --class CLASS"),
        (["--superwise", "--", "x"], "unrecognized arguments: --superwise"),
        (["--jar", "a.jar"], "--jar requires --class"),
        (["--class", "X", "--", "x"], "--class requires --jar"),
        (["--jar", "a", "--class", "X", "--py", "b"], "cannot be used together"),
        (["--memory", "1", "--", "x"], "--memory '1': at least 1m"),
        (["--memory", "much", "--", "x"], "--memory 'much'"),
        (["--cores", "0", "--", "x"], "--cores"),
        (["--env", "=x", "--", "x"], "NAME=VALUE"),
        (["--env", "NOT_SET_HERE", "--", "x"], "pass NOT_SET_HERE=VALUE"),
        (["--conf", "a", "--", "x"], "--conf a"),
        (["--nonsense", "--", "x"], "--nonsense"),
        (["stray", "--", "x"], "stray"),
        (["--masters", "h1:x", "--", "x"], "'h1:x' is not a valid host:port"),
        (["--token-file", "/nonexistent", "--", "x"], "--token-file: /nonexistent cannot be read"),
        (["--patience", "soon", "--", "x"], "--patience"),
    ],
)
def test_usage_error_prints_one_line_and_exits_with_2(argv: list[str], message: str, capsys: Captured) -> None:
    assert cli.run(["submit", *argv]) == 2
    out, err = capsys.readouterr()
    assert not out
    assert err.startswith("sparkd submit: ")
    assert err.count("\n") == 1
    assert message in err


def test_failure_prints_one_line_and_exits_with_1(capsys: Captured) -> None:
    with Masters(1) as masters:
        for argv in (["status", "driver-1"], ["kill", "driver-1"], ["explain", "driver-1"]):
            assert cli.run([*argv, "--masters", masters.text]) == 1
            captured = capsys.readouterr()
            assert "driver-1" in captured.out + captured.err
            assert (captured.out + captured.err).count("\n") == 1
        masters.lead(None)
        assert cli.run(["list", "--masters", masters.text, "--patience", "0s"]) == 1
        assert "no leader" in capsys.readouterr().err


def test_wait_exit_code_follows_the_final_driver_state(capsys: Captured, monkeypatch: pytest.MonkeyPatch) -> None:
    with Masters(1) as masters:
        masters[0].handle(WorkerRegistered(WORKER))
        for state, code, seq in (("FINISHED", 0, 1), ("FAILED", 1, 2)):

            def end(_: float, state: str = state, seq: int = seq) -> None:
                driver = next(iter(masters[0].core.state_as_spark_json()["activedrivers"]))["id"]  # type: ignore[call-overload]
                masters[0].handle(report(driver, state, seq, exit_code=seq - 1))

            monkeypatch.setattr(
                "sparkd.commands.follow.wait_until_ended", partial(wait_until_ended, sleep=end)
            )  # `end` runs after the first poll.
            assert cli.run(["submit", "--masters", masters.text, "--memory", "64m", "--wait", "--", "true"]) == code
            out, err = capsys.readouterr()
            assert err.splitlines()[0] == f"{out.strip()} RUNNING"
            assert f"{out.strip()} {state}" in err


def test_tables(capsys: Captured) -> None:
    with Masters(1) as masters:
        argv = ["--masters", masters.text]
        assert cli.run(["list", *argv]) == 0
        assert capsys.readouterr().out == "no workers\n\nno drivers\n\nno applications\n"
        masters[0].handle(WorkerRegistered(WORKER))
        assert cli.run(["submit", *argv, "--memory", "64m", "--name", "evil\x1b[2J\nname", "--", "true"]) == 0
        driver = capsys.readouterr().out.strip()
        assert cli.run(["list", *argv]) == 0
        out = capsys.readouterr().out
        assert "\x1b" not in out
        assert re.search(rf"^{WORKER.id}\s+ALIVE\s+3\s+1\s+3072\s+64\s+http://127\.0\.0\.1:1$", out, re.MULTILINE)
        assert re.search(rf"^{driver}\s+evil\?\[2J\?name\s+RUNNING\s+{WORKER.id}", out, re.MULTILINE)
        assert cli.run(["list", "drivers", "--json", "--state", "running", *argv]) == 0
        assert [row["id"] for row in json.loads(capsys.readouterr().out)] == [driver]
        assert cli.run(["list", "drivers", "--json", "--state", "FINISHED", *argv]) == 0
        assert json.loads(capsys.readouterr().out) == []
        assert cli.run(["status", driver, "--json", *argv]) == 0
        assert json.loads(capsys.readouterr().out)["state"] == "RUNNING"
        assert cli.run(["status", driver, *argv]) == 0
        assert re.search(r"^state\s+RUNNING$", capsys.readouterr().out, re.MULTILINE)
        assert cli.run(["explain", driver, *argv]) == 0
        assert capsys.readouterr().out
        assert cli.run(["kill", driver, "driver-none", *argv]) == 1
        assert [line.split(":")[0] for line in capsys.readouterr().out.splitlines()] == [driver, "driver-none"]


@pytest.mark.parametrize("character", ["\x1b", "\x7f", "\x9b", "\u202e", "\u2028", "\U000e0041", "\udc80"], ids=ascii)
def test_json_escapes_only_unprintable_characters(capsys: Captured, character: str) -> None:
    value = {f"key{character}": f"größe\\{character}日本"}
    print_json(value)
    out = capsys.readouterr().out
    assert json.loads(out) == value
    assert character not in out and "größe" in out and "日本" in out


def test_long_name_widens_only_its_own_row(capsys: Captured) -> None:
    with Masters(1) as masters:
        argv = ["--masters", masters.text]
        for name in ("n" * 1000, "short"):
            assert cli.run(["submit", *argv, "--name", name, "--", "true"]) == 0
        capsys.readouterr()
        assert cli.run(["list", "drivers", *argv]) == 0
        lengths = sorted(len(line) for line in capsys.readouterr().out.splitlines())
    assert lengths[-1] > 1000
    assert lengths[-2] < 200


@pytest.mark.parametrize("argv", [["--given", "master"], ["master", "--given"], ["--json", "--given", "worker", "-c", "4"]])
def test_config_takes_its_options_anywhere(argv: list[str], capsys: Captured) -> None:
    assert cli.run(["config", *argv]) == 0
    assert "flags only" not in capsys.readouterr().err


def test_unconfigured_user_gets_a_hint_without_waiting(tmp_path: Path, capsys: Captured, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "profile").touch()
    monkeypatch.setattr(client_access, "PROFILE", tmp_path / "profile")
    monkeypatch.setattr(client, "REST_PORT", free_ports(1)[0])
    clock = FakeTime()
    monkeypatch.setattr(client, "time", clock)
    assert cli.run(["list"]) == 1
    assert clock.slept_s == 0
    assert re.search(r"no master is listening on 127\.0\.0\.1:\d+: run the command .*in a login shell.*--masters", capsys.readouterr().err)
    monkeypatch.setattr(client_access, "PROFILE", tmp_path / "none")
    assert cli.run(["list", "--patience", "1s"]) == 1
    assert "no leader responded within 1 s" in capsys.readouterr().err, "without a deployment, a local master may still be starting"
    key = tmp_path / "rest.key"
    key.write_text("x" * 43)
    key.chmod(0o640)

    def closed(path: Path) -> bytes:
        raise FileProblem(f"{path} cannot be read: Permission denied")

    monkeypatch.setattr(client, "read_private_text", closed)
    monkeypatch.setattr(os, "access", lambda *_: False)
    assert cli.run(["list", "--token-file", str(key)]) == 2
    assert "Permission denied; " in (message := capsys.readouterr().err)
    assert f"the group {key.group()}" in message
    key.chmod(0o600)
    assert ("your own token" in client_access.unreadable_file_hint(key)) == (key.stat().st_gid == 0)


def test_kill_accepts_application_ids(capsys: Captured) -> None:
    with Masters(1) as masters:
        argv = ["--masters", masters.text]
        app = masters[0].handle(RegisterApplication(1, ApplicationDescription("shell", address="h:1"))).id
        assert cli.run(["kill", app, *argv]) == 0
        assert capsys.readouterr().out == f"{app}: Kill request for {app} submitted\n"
        assert masters[0].core.completed_applications[app].state == "KILLED"
        assert cli.run(["kill", app, *argv]) == 0  # A client repeats the request if a failover loses the response.
        assert capsys.readouterr().out == f"{app}: Application {app} was killed.\n"
        done = masters[0].handle(RegisterApplication(2, ApplicationDescription("shell", address="h:2"))).id
        masters[0].handle(UnregisterApplication(done))
        assert cli.run(["kill", done, *argv]) == 1
        assert capsys.readouterr().out == f"{done}: Application {done} is not active.\n"


def test_state_needs_no_leader(capsys: Captured) -> None:
    with Masters(2) as masters:
        masters[0].handle(WorkerRegistered(WORKER))
        assert cli.run(["state", "--masters", masters.text]) == 0
        out = capsys.readouterr().out
        assert re.search(rf"^cores +0 of {WORKER.cores} used$", out, re.MULTILINE)
        assert re.search(rf"^memory +0 of {WORKER.memory_mb} MiB used$", out, re.MULTILINE)
        assert re.search(rf"^{masters.text.split(',')[0]}\s+ALIVE\s+7", out, re.MULTILINE)
        assert re.search(rf"^{masters.text.split(',')[1]}\s+STANDBY", out, re.MULTILINE)
        masters.lead(None)
        assert cli.run(["state", "--masters", masters.text + f",127.0.0.1:{free_ports(1)[0]}"]) == 0
        assert "no master is ALIVE" in capsys.readouterr().out
        assert cli.run(["state", "--masters", masters.text, "--json"]) == 0
        assert len(json.loads(capsys.readouterr().out)) == 2
    assert cli.run(["state", "--masters", f"127.0.0.1:{free_ports(1)[0]}"]) == 1


def test_top_level_usage_and_version(capsys: Captured) -> None:
    assert cli.run([]) == 2
    assert cli.run(["--help"]) == 0
    assert "sparkd COMMAND --help" in capsys.readouterr().out
    assert cli.run(["frobnicate"]) == 2
    assert "unknown command 'frobnicate'; available commands: submit, list" in capsys.readouterr().err
    assert cli.run(["--version"]) == 0


@pytest.mark.parametrize("name", cli.COMMANDS)
def test_every_command_has_help(name: str, capsys: Captured) -> None:
    try:
        code: object = cli.run([name, "--help"])
    except SystemExit as end:
        code = end.code
    assert code == 0
    assert capsys.readouterr().out.startswith(f"usage: sparkd {name}")


@pytest.mark.parametrize("name", ["master", "worker"])
def test_daemons_do_not_start_misconfigured(name: str, capsys: Captured) -> None:
    assert cli.run([name, "-p", "seven", "--webui-port", "x"]) == 2
    err = capsys.readouterr().err.splitlines()
    assert err[0].startswith(f"sparkd {name}: SPARK_{name.upper()}_PORT = 'seven' (from flag -p)")
    assert all(line.startswith(f"sparkd {name}: ") for line in err)
    assert len(err) >= 2


def test_unexpected_error_prints_one_line(capsys: Captured, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(cli.COMMANDS, "broken", ("no_such_module", "run", ""))
    assert cli.run(["broken"]) == 1
    err = capsys.readouterr().err
    assert err.count("\n") == 1
    assert "Traceback" not in err


def test_client_commands_do_not_import_server_libraries() -> None:
    """These imports would noticeably slow down every command."""
    argv = ["list", "--masters", f"127.0.0.1:{free_ports(1)[0]}", "--patience", "0s"]
    code = f"import sys; from sparkd import cli; assert cli.run({argv!r}) == 1; "
    code += "print([name for name in ('asyncio', 'aiohttp', 'kazoo', 'jinja2') if name in sys.modules])"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True, timeout=60)
    assert done.stdout.strip() == "[]"


def test_reading_configuration_imports_no_server() -> None:
    code = "import sys; from sparkd.config import loader; loader.load_master_settings(['-h', '127.0.0.1'], {}); "
    code += "print([name for name in ('asyncio', 'aiohttp', 'kazoo', 'jinja2', 'http.client') if name in sys.modules])"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True, timeout=60)
    assert done.stdout.strip() == "[]"


def test_list_rejects_an_unknown_state(capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.run(["list", "--state", "RUNING"]) == 2
    error = capsys.readouterr().err
    assert "RUNING is not a known state" in error
    assert "RUNNING" in error


def test_status_of_an_id_that_is_not_a_driver(capsys: Captured) -> None:
    with Masters(1) as masters:
        masters[0].handle(RegisterApplication(0, ApplicationDescription("app", address="127.0.0.1:2")))
        (app_id,) = masters[0].core.applications
        for arguments, message in ((["--wait", "nope"], "Driver nope was not found."), ([app_id], f"`sparkd explain {app_id}`")):
            assert cli.run(["status", "--masters", masters.text, *arguments]) == 1
            assert message in capsys.readouterr().err


def test_config_does_not_list_an_unknown_queue_key(capsys: Captured, tmp_path: Path) -> None:
    (tmp_path / "conf").write_text("spark.sparkd.queue.a.max 5\nspark.sparkd.queue.a.maximum 5\n")
    assert cli.run(["config", "master", "--given", "--properties-file", str(tmp_path / "conf")]) == 2
    out, err = capsys.readouterr()
    assert re.findall(r"queue\.a\.(\w+)", out) == ["maximum"]
    assert "no such key" in err
