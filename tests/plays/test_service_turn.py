"""Tests the service_turn module with a stub systemctl that records its calls, and a stub of the master's web UI."""

import json
import os
import socket
import subprocess
import sys
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import pytest
from fake_services import Cluster
from support.project import as_ansible

MODULE = as_ansible("service_turn")
SYSTEMCTL = """#!/bin/sh
cd "$(dirname "$0")" || exit 1
[ "$1" = show ] || echo "$*" >> calls
case "$1" in
  show)
    [ -e crashes ] && { n=$(cat count); echo $((n + 1)) > count; sed -i "s/^NRestarts=.*/NRestarts=$n/" unit; }
    cat unit ;;
  start|restart)
    [ -e hangs ] && exec sleep 60
    [ -e fails ] && { echo "Job for x failed." >&2; exit 1; }
    sha256sum "$PWD/settings" > stamp
    sed -i "s/^ActiveState=.*/ActiveState=active/" unit ;;
  stop) sed -i "s/^ActiveState=.*/ActiveState=inactive/" unit ;;
esac
exit 0
"""


class Host:
    """A host with one unit and a configurable master web UI."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.page: dict[str, Any] = {"url": "spark://h:7077", "status": "ALIVE", "workers": [], "activeapps": [], "activedrivers": []}
        host = self

        class Page(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                self.send_response(200)
                self.end_headers()
                self.wfile.write(json.dumps(host.page).encode())

            def log_message(self, *_arguments: object) -> None:
                return

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Page)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.health = {"kind": "master", "port": self.server.server_port, "masters": [f"127.0.0.1:{self.server.server_port}"]}
        (directory / "systemctl").write_text(SYSTEMCTL)
        (directory / "systemctl").chmod(0o755)
        (directory / "settings").write_text("a\n")
        self.unit("active")

    def unit(self, state: str) -> None:
        """Set the unit's state, and record that it was started with the current settings."""
        text = f"LoadState=loaded\nActiveState={state}\nSubState=x\nUnitFileState=enabled\nNeedDaemonReload=no\nMainPID={os.getpid()}\n"
        (self.directory / "unit").write_text(text + f"NRestarts=0\nResult=success\nFragmentPath={self.directory}/x.service\n")
        (self.directory / "x.service").write_text(f"ExecStartPre=sha256sum {self.directory}/settings > {self.directory}/stamp\n")
        stamp = subprocess.run(["sha256sum", str(self.directory / "settings")], capture_output=True, text=True, check=True).stdout
        (self.directory / "stamp").write_text(stamp)

    def turn(self, check: bool = False, **arguments: Any) -> dict[str, Any]:
        """Run the module. The timeout also applies to systemctl, which can be slow to start, so tests use at least 5 s."""
        given = {"unit": "x.service", "watch": str(self.directory / "stamp"), "health": self.health, "timeout": 30, **arguments}
        done = subprocess.run(
            [sys.executable, "-c", MODULE],
            input=json.dumps({"ANSIBLE_MODULE_ARGS": {**given, "_ansible_check_mode": check, "_ansible_diff": True}}),
            env=os.environ | {"PATH": f"{self.directory}:{os.environ['PATH']}"},
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        assert done.stdout, done.stderr
        result: dict[str, Any] = json.loads(done.stdout)
        return result

    @property
    def calls(self) -> list[str]:
        """The systemctl commands that were run, except `show`."""
        file = self.directory / "calls"
        return file.read_text().splitlines() if file.exists() else []


@pytest.fixture
def host(tmp_path: Path) -> Iterator[Host]:
    subject = Host(tmp_path)
    yield subject
    subject.server.shutdown()


def test_an_up_to_date_unit_is_not_restarted(host: Host) -> None:
    result = host.turn()
    assert (result["changed"], result["action"], result["restarted"], host.calls) == (False, "none", False, [])


def test_a_unit_of_other_software_is_not_stopped(host: Host) -> None:
    definition, state = host.directory / "x.service", host.directory / "unit"
    definition.write_text("[Service]\nExecStart=/opt/kafka/bin/zookeeper-server-start.sh\n")
    state.write_text(f"{state.read_text()}FragmentPath={definition}\n")
    (host.directory / "stamp").unlink()
    assert f"did not install {definition}" in host.turn(state="stopped")["msg"]
    assert host.calls == []
    definition.write_text(f"[Service]\nExecStartPre=/bin/sh -c 'sha256sum settings > {host.directory}/stamp'\n")
    assert host.turn(state="stopped")["action"] == "stop"


def test_a_crash_looping_unit_gets_a_new_start(host: Host) -> None:
    host.unit("activating")
    state = host.directory / "unit"
    state.write_text(state.read_text().replace("NRestarts=0", "NRestarts=15"))
    assert (host.turn()["action"], host.calls) == ("start", ["restart x.service"])


def test_changed_settings_restart_once(host: Host) -> None:
    (host.directory / "settings").write_text("b\n")
    assert host.turn(check=True)["action"] == "restart"
    assert host.calls == []
    result = host.turn()
    assert (result["changed"], result["restarted"], result["was_leader"]) == (True, True, True)
    assert str(host.directory / "settings") in result["reason"]
    assert host.turn()["changed"] is False
    assert host.calls == ["restart x.service"]


def test_only_if_stopped_starts_a_stopped_unit_and_keeps_a_running_unit(host: Host) -> None:
    (host.directory / "settings").write_text("b\n")
    assert host.turn(only_if_stopped=True)["changed"] is False
    host.unit("inactive")
    assert host.turn(check=True, only_if_stopped=True)["action"] == "start"
    assert host.turn(only_if_stopped=True)["action"] == "start"
    assert host.turn(state="stopped")["action"] == "stop"
    assert host.turn(state="stopped")["changed"] is False
    assert host.calls == ["start x.service", "stop x.service"]


@pytest.mark.parametrize("wish", [{"state": "restarted"}, {"state": "stopped"}])
def test_a_leader_with_drivers_is_neither_restarted_nor_stopped(host: Host, wish: dict[str, Any]) -> None:
    host.page["activedrivers"] = [{"id": "driver-1", "state": "SUBMITTED"}]
    for check in (True, False):
        result = host.turn(check=check, **wish)
        assert result["failed"] is True
        assert "driver-1 (SUBMITTED)" in result["msg"]
    assert host.calls == []
    probe = host.turn(state="probe", refuse_drivers=True)
    assert (probe["is_leader"], probe["needs_restart"], probe["drivers"]) == (True, False, {"driver-1": "SUBMITTED"})
    assert host.turn(state="probe", refuse_drivers=True, planned=True)["failed"] is True
    assert host.turn(accept_driver_loss=True, **wish)["changed"] is True


def test_check_mode_reports_what_would_restart_and_why(host: Host) -> None:
    host.page["activedrivers"] = [{"id": "driver-1", "state": "SUBMITTED"}]
    settings = str(host.directory / "settings")
    assert host.turn(check=True, forecast=["/elsewhere"])["action"] == "none"
    result = host.turn(check=True, forecast=[settings])
    assert (result["action"], result["reason"]) == ("restart", f"going to change: {settings}")
    assert result["diff"]["prepared"] == f"x.service: restart, going to change: {settings}\n"
    assert any("driver-1" in str(warning) for warning in result["warnings"]), "check mode must warn where a run would fail"
    assert host.turn(check=True, state="probe", forecast=[settings])["needs_restart"] is True


@pytest.fixture
def sparkd(host: Host) -> Iterator[Host]:
    """A host whose unit's main process has the command line of sparkd."""
    command = host.directory / "bin" / "sparkd"
    command.parent.mkdir()
    command.write_text("import time\ntime.sleep(60)\n")
    with subprocess.Popen([sys.executable, str(command), "master"]) as process:
        text = (host.directory / "unit").read_text().replace(f"MainPID={os.getpid()}", f"MainPID={process.pid}")
        (host.directory / "unit").write_text(text)
        yield host
        process.kill()


def test_a_sparkd_leader_loses_drivers_only_in_a_migration_to_apache(sparkd: Host) -> None:
    sparkd.page["activedrivers"] = [{"id": "driver-1", "state": "SUBMITTED"}]
    assert sparkd.turn(state="restarted", daemons="sparkd")["restarted"] is True
    assert "driver-1 (SUBMITTED)" in sparkd.turn(state="stopped", daemons="apache")["msg"]
    assert sparkd.turn(state="stopped", daemons="apache", accept_driver_loss=True)["action"] == "stop"


def test_probe_reports_the_running_daemon_implementation_and_recovery_mode(sparkd: Host) -> None:
    mode = sparkd.directory / "recovery-mode"
    probe = sparkd.turn(state="probe", daemons="sparkd", mode_file=str(mode))
    assert (probe["daemons"], probe["recovery_mode"]) == ("sparkd", "NONE")
    mode.write_text("ZOOKEEPER\n")
    assert sparkd.turn(state="probe", daemons="sparkd", mode_file=str(mode))["recovery_mode"] == "ZOOKEEPER"


def test_a_health_timeout_reports_the_last_observed_state(host: Host) -> None:
    host.page["status"] = "RECOVERING"
    result = host.turn(state="restarted", timeout=5)
    assert result["failed"] is True
    for part in ("waited 5 s for a healthy master", "status RECOVERING", "the unit is active", "journalctl -u x.service"):
        assert part in result["msg"]
    host.page["status"] = "STANDBY"
    assert "no master is ALIVE" in host.turn(state="restarted", timeout=5)["msg"]


def test_a_service_without_a_web_ui_is_healthy_when_it_listens(host: Host) -> None:
    assert host.turn(state="restarted", health={"kind": "port", "port": host.server.server_port})["seen"].endswith("accepts connections")
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        result = host.turn(state="restarted", health={"kind": "port", "port": unused.getsockname()[1]}, timeout=5)
    assert "nothing listens on port" in result["msg"]


@pytest.mark.parametrize("other", ["", "[]", '{"pid": 1}'])
def test_the_latch_record_must_belong_to_the_running_process(host: Host, other: str) -> None:
    record = host.directory / "master.json"
    health = {**host.health, "record": str(record)}
    record.write_text(other)
    assert "does not hold the latch session" in host.turn(state="restarted", health=health, timeout=5)["msg"]
    record.write_text(json.dumps({"pid": os.getpid()}))
    assert host.turn(state="restarted", health=health)["changed"] is True


def test_a_crash_loop_fails_before_the_timeout(host: Host) -> None:
    host.page["status"] = "RECOVERING"
    (host.directory / "crashes").touch()
    (host.directory / "count").write_text("0\n")
    result = host.turn(state="restarted", timeout=60)
    assert "has exited 5 times since its start" in result["msg"]


@pytest.mark.parametrize(("trouble", "output"), [("hangs", "did not return within 5 s"), ("fails", "Job for x failed.")])
def test_a_systemctl_hang_or_failure_is_reported(host: Host, trouble: str, output: str) -> None:
    (host.directory / trouble).touch()
    result = host.turn(state="restarted", timeout=5)
    assert result["failed"] is True
    assert output in result["msg"]


def test_a_masked_unit_is_named(host: Host) -> None:
    text = (host.directory / "unit").read_text()
    (host.directory / "unit").write_text(text.replace("LoadState=loaded", "LoadState=masked").replace("=active", "=inactive"))
    assert "systemctl unmask x.service" in host.turn()["msg"]
    assert host.calls == []


def test_the_last_working_master_is_not_restarted_unless_the_outage_is_accepted(host: Host) -> None:
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        safety = {"host": "a", "members": {"a": host.health["masters"], "b": [f"127.0.0.1:{unused.getsockname()[1]}"]}, "timeout": 0}
        assert "would leave no working master. Repair b (" in host.turn(state="restarted", safety=safety)["msg"]
        assert "no working master" in str(host.turn(check=True, state="restarted", safety=safety)["warnings"])
        assert host.calls == []
        assert host.turn(state="restarted", safety={**safety, "accept_outage": True})["restarted"] is True


def test_the_role_does_not_restart_the_leader_without_a_zookeeper_quorum(host, tmp_path_factory, request):
    standby, cluster = Host(tmp_path_factory.mktemp("standby")), Cluster(tmp_path_factory.mktemp("cluster"))
    standby.page["status"] = "STANDBY"
    cluster.add("z", "zookeeper", "stopped")
    for server in (standby.server, *cluster.servers):
        request.addfinalizer(server.shutdown)
    masters = {name: {"spark_master_webui_port": master.server.server_port} for name, master in (("a", host), ("b", standby))}
    cluster.groups |= {"spark_masters": {"hosts": masters}, "spark_master": {}}
    # The role reads the running master's recovery mode from the command line of the unit's main process.
    with subprocess.Popen(["sh", "-c", "read line", "-Dspark.deploy.recoveryMode=ZOOKEEPER"], stdin=subprocess.PIPE) as process:
        systemctl = cluster.directory / "systemctl"
        systemctl.write_text(systemctl.read_text().replace("LoadState=", f"MainPID={process.pid}\\nLoadState="))
        _, output, changes = cluster.restart("spark_master", "spark-master.service", "--limit", "a")
    assert changes == [], output
    assert "no ZooKeeper server reports a quorum" in output


def test_removal_stops_the_unit_and_deletes_its_files_once(host: Host) -> None:
    files = [str(host.directory / "settings"), str(host.directory / "missing")]
    assert f"remove {files[0]}" in host.turn(check=True, state="absent", files=files)["diff"]["prepared"]
    assert host.calls == []
    assert host.turn(state="absent", files=files)["changed"] is True
    assert host.calls == ["disable x.service", "stop x.service", "reset-failed x.service", "daemon-reload"]
    assert not (host.directory / "settings").exists()
    (host.directory / "unit").write_text("LoadState=not-found\nActiveState=inactive\n")
    assert host.turn(state="absent", files=files)["changed"] is False


def test_a_failed_start_quotes_the_journal(host: Host) -> None:
    entry = '{"__REALTIME_TIMESTAMP": "%s", "MESSAGE": "%s"}\\n'
    journalctl = host.directory / "journalctl"
    journalctl.write_text(f"#!/bin/sh\nprintf '{entry}' 1 'an earlier failure' $(date +%s%6N) 'cannot parse hunter2'\n")
    journalctl.chmod(0o755)
    (host.directory / "cluster.secret").write_text("hunter2\n")
    (host.directory / "fails").touch()
    host.unit("inactive")
    assert host.turn(masked_directories=[str(host.directory)])["msg"].endswith("\nJournal of this start:\n  cannot parse ***")
