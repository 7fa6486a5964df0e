"""Installs and removes a master's timers in a temporary directory, with a stub for systemctl, and runs the units' commands."""

import json
import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from ansible.parsing.vault import VaultLib, VaultSecret
from playing import ROOT, run
from support.inventories import SMALL_CLUSTER

from sparkd.config.files import read_secret
from sparkd.config.named_urls import read_named_urls
from sparkd.config.values import parse_token_key
from sparkd.coordination import backup_directory
from sparkd.coordination.counter import Counter
from sparkd.http.security import auth

URL = "https://monitor.invalid/hidden-ping?a=%20&b=$c"
KEY = "A" * 43
UNITS = ["spark-backup.service", "spark-backup.timer", "spark-heartbeat.service", "spark-heartbeat.timer"]
#: The stub keeps each unit's properties in a file with the unit's name.
SYSTEMCTL = """#!/bin/sh
cd "$(dirname "$0")"
for unit; do :; done
case $1 in
  show) cat "$unit"; exit;;
  enable) echo UnitFileState=enabled >> "$unit";;
  start) case $unit in *.timer) echo ActiveState=active >> "$unit";; esac;;
esac
echo "$@" >> calls
"""


class Master:
    """A running master whose files are below `root`."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.units = root / "units"
        self.url_file = root / "etc/heartbeat/url"
        for name in ("bin", "units", "run", "conf"):
            (root / name).mkdir()
        (root / "action_plugins").symlink_to(ROOT / "tests/plays/action_plugins")
        self.write("bin/systemctl", SYSTEMCTL, 0o700)
        self.write("bin/sparkd", f'#!/bin/sh\nexec {sys.executable} -m sparkd.cli "$@"\n', 0o700)
        self.write("bin/spark-master.service", "ActiveState=active\n")
        self.write("conf/spark-defaults.conf", f"spark.deploy.recoveryMode FILESYSTEM\nspark.deploy.recoveryDirectory {root}/store\n")
        self.write("password", "opens it\n")
        self.write("hosts.json", json.dumps({"spark_masters": {"hosts": {"a": {}, "b": {}}}}))
        unit = "{{ lookup('spark_ha.standalone.template', 'systemd/spark-master.sparkd.service.j2') }}"
        tasks = [
            {"import_role": {"name": "spark_master", "tasks_from": "start", "rolespec_validate": False}, "tags": ["never"]},
            {"local_timers": {"units": str(self.units)}},
            {"copy": {"content": unit, "dest": f"{root}/master.service", "mode": "0600"}},
        ]
        self.write("play.yml", json.dumps([{"hosts": "a", "gather_facts": False, "tasks": tasks}]))

    def write(self, name: str, text: str, mode: int = 0o600) -> None:
        (self.root / name).touch(mode)
        (self.root / name).write_text(text)

    def deploy(self, variables: dict[str, object], *options: str) -> list[str]:
        """Run the play, and return the systemctl commands that changed something."""
        paths = {
            "ansible_connection": "local",
            "ansible_python_interpreter": sys.executable,
            "cluster_templates": f"{ROOT}/templates",
            "cluster_heartbeat_url_file": str(self.url_file),
            "cluster_viewer_token_file": f"{self.root}/viewer.token",
            "cluster_master_state_dir": str(self.root),
            "spark_conf_dir": f"{self.root}/conf",
            "sparkd_home": str(self.root),
            "sparkd_secrets_dir": str(self.root),
        }
        self.write("values.json", json.dumps(SMALL_CLUSTER | paths | variables))
        self.write("bin/calls", "")
        arguments = ["-e", f"@{self.root}/values.json", "--vault-password-file", f"{self.root}/password", "--diff", "-vvv", *options]
        code, output = run(self.root / "hosts.json", self.root / "play.yml", *arguments)
        assert code == 0, output[-3000:]
        assert "hidden-ping" not in output
        return (self.root / "bin/calls").read_text().splitlines()

    def settings(self, unit: str, name: str) -> list[list[str]]:
        """Return the words of each line that sets `name`."""
        lines = (self.units / unit).read_text().replace("/run/spark-heartbeat", f"{self.root}/run").splitlines()
        return [shlex.split(line.partition("=")[2].removeprefix("+")) for line in lines if line.startswith(f"{name}=")]

    def environment(self, unit: str) -> dict[str, str]:
        return dict(word.split("=", 1) for words in self.settings(unit, "Environment") for word in words)

    def execute(self, unit: str, name: str) -> None:
        ((umask,),) = self.settings(unit, "UMask")
        for command in self.settings(unit, name):
            subprocess.run(command, env={"PATH": os.defpath, **self.environment(unit)}, umask=int(umask, 8), check=True)


@pytest.fixture
def master(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Master:
    monkeypatch.setenv("PATH", f"{tmp_path}/bin:{os.environ['PATH']}")
    return Master(tmp_path)


@pytest.mark.gate
def test_the_timers_of_a_secure_master_are_installed_once_and_removed(master: Master) -> None:
    encrypted = {"__ansible_vault": VaultLib().encrypt(f"{URL}\n", VaultSecret(b"opens it")).decode()}
    variables: dict[str, object] = {"cluster_secure": True, "spark_backup_timer": True, "monitoring_heartbeat_url": encrypted}
    assert master.deploy(variables, "--check") == []
    assert not list(master.units.iterdir())

    assert master.deploy(variables) == [
        "daemon-reload",
        "enable spark-backup.timer",
        "enable spark-heartbeat.timer",
        "start spark-backup.timer",
        "start spark-heartbeat.timer",
        "start --no-block spark-backup.service",
    ]
    assert master.url_file.stat().st_mode & 0o777 == 0o600
    assert master.settings("spark-backup.service", "User") == [["spark-master"]]
    assert master.environment("spark-heartbeat.service")["SPARKD_MASTERS"] == "https://a:6066,https://b:6066"

    master.write("viewer.token", "the token after a rotation")
    master.execute("spark-heartbeat.service", "ExecStartPre")
    assert read_secret(master.root / "run/token") == b"the token after a rotation"
    assert read_secret(master.root / "run/url") == URL.encode()

    store = Counter(master.root / "store")
    store.create_directory()
    cluster_id = store.increment_epoch().cluster_id
    master.execute("spark-backup.service", "ExecStart")
    (backup,) = backup_directory.list_backup_files(Path(master.environment("../master.service")[backup_directory.ENVIRONMENT_VARIABLE]))
    assert backup.cluster_id == cluster_id
    assert master.deploy(variables) == []

    assert master.deploy({}) == [
        "disable --now spark-backup.timer spark-backup.service spark-heartbeat.timer spark-heartbeat.service",
        "daemon-reload",
    ]
    assert not list(master.units.iterdir())
    assert not master.url_file.parent.exists()
    assert backup_directory.ENVIRONMENT_VARIABLE not in master.environment("../master.service")
    assert backup.path.exists()


def test_the_check_of_an_open_cluster_gets_a_viewers_token(master: Master) -> None:
    master.deploy({"monitoring_heartbeat_url": URL, "spark_backup_timer": "true", "certificates_renew_days": 7})
    master.write("rest.key", KEY)
    master.execute("spark-heartbeat.service", "ExecStartPre")
    token = read_secret(Path(master.environment("spark-heartbeat.service")["SPARKD_TOKEN_FILE"]))
    assert auth.verify_and_decode_token(token.decode(), parse_token_key(KEY)).identity.role == "viewer"
    (command,) = master.settings("spark-heartbeat.service", "ExecStart")
    assert command[1:] == ["check", "--heartbeat-url-file", f"{master.root}/run/url", "--expiry-warning", "7d"]

    if not shutil.which("systemd-analyze"):
        pytest.skip("systemd-analyze is not installed")
    verify = ["systemd-analyze", "verify", "--man=no", *(str(master.units / unit) for unit in UNITS)]
    problems = subprocess.run(verify, capture_output=True, text=True, check=False).stderr
    assert not [unit for unit in UNITS if unit in problems], problems


def test_an_administrators_timer_of_the_same_name_is_kept(master: Master) -> None:
    master.write("units/spark-backup.timer", "[Timer]\n")
    assert master.deploy({}) == []
    assert (master.units / "spark-backup.timer").exists()


def test_the_heartbeats_of_schedules_need_no_url_for_the_cluster(master: Master) -> None:
    encrypted = {"__ansible_vault": VaultLib().encrypt(f"{URL}\n", VaultSecret(b"opens it")).decode()}
    master.deploy({"monitoring_schedule_heartbeats": {"nightly": encrypted}})
    master.write("rest.key", KEY)
    master.execute("spark-heartbeat.service", "ExecStartPre")
    (command,) = master.settings("spark-heartbeat.service", "ExecStart")
    assert command[1:] == ["check", "--schedule-heartbeats-file", f"{master.root}/run/schedules"]
    assert read_named_urls(master.root / "run/schedules") == {"nightly": URL}
