"""The role's tasks for a move of ZooKeeper's transaction logs, in a temporary directory and with a stub for systemctl."""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from playing import run

pytestmark = pytest.mark.skipif(os.getuid() != 0, reason="the tasks set the owners of files")

USER = "daemon"
NEW = "new 100% é"
DROP_IN = "zookeeper.service.d/spark-ha-move-log.conf"
#: The stub records the zoo.cfg that exists at each reload.
SYSTEMCTL = """#!/bin/sh
cd "$(dirname "$0")"
if [ "$1" = daemon-reload ]; then cat zoo.cfg >> reloads; else echo ActiveState=active; fi
"""


@pytest.fixture
def host() -> Iterator[Path]:
    """A server's files. ZooKeeper's user could not enter pytest's temporary directory."""
    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory)
        (root / "data/version-2").mkdir(parents=True)
        (root / "data/version-2/log.1").write_text("transactions")
        for name in ("zoo.cfg", "running.cfg"):
            (root / name).write_text(f"dataDir={root}/data\n")
        (root / "systemctl").write_text(SYSTEMCTL)
        for path in (root, *root.rglob("*")):
            path.chmod(0o755)
        subprocess.run(["chown", "-R", USER, root / "data"], check=True)
        yield root


def run_role(host: Path, *options: str) -> str:
    """Run the role's tasks for a changed zookeeper_data_log_dir, except the installation and the restart."""
    variables = {
        "ansible_connection": "local",
        "ansible_become": False,
        "ansible_python_interpreter": sys.executable,
        "cluster_address": "127.0.0.1",
        "cluster_python": sys.executable,
        "zookeeper_user": USER,
        "zookeeper_conf_dir": str(host),
        "zookeeper_data_dir": f"{host}/data",
        "zookeeper_data_log_dir": f"{host}/{NEW}",
        "_zookeeper_unit_file": f"{host}/zookeeper.service",
        "_zookeeper_move_script": f"{host}/move.py",
        "_zookeeper_files": [{"path": f"{host}/zoo.cfg", "content": "{{ _zookeeper_config }}"}],
    }
    files = ("members", "configure", "finish_log_move")
    play = {
        "hosts": "all",
        "gather_facts": False,
        "environment": {"PATH": f"{host}:{os.defpath}"},
        "module_defaults": {"zookeeper_state": {"running_config": f"{host}/running.cfg"}},
        "tasks": [{"import_role": {"name": "zookeeper", "tasks_from": file, "rolespec_validate": False}, "tags": file} for file in files],
    }
    (host / "hosts.ini").write_text("[zookeeper]\na\n[spark_masters]\na\n")
    (host / "play.yml").write_text(json.dumps([play]))
    code, output = run(host / "hosts.ini", host / "play.yml", "-e", json.dumps(variables), *options)
    assert code == 0, output
    return output


def run_drop_in(host: Path) -> subprocess.CompletedProcess[str]:
    (command,) = re.findall(r"(?m)^ExecStartPre=\+(.*)", (host / DROP_IN).read_text())
    command = command.replace("%%", "%")
    return subprocess.run(shlex.split(command), capture_output=True, text=True, check=False)


@pytest.mark.gate
def test_the_drop_in_is_loaded_before_zoo_cfg_changes_and_stays_until_the_logs_have_moved(host: Path) -> None:
    assert "move the transaction logs" in run_role(host, "--check")
    assert not (host / DROP_IN).exists() and not (host / "reloads").exists()

    run_role(host, "--tags", "members,configure,finish_log_move")
    assert (host / "reloads").read_text() == f"dataDir={host}/data\n"
    new_config = (host / "zoo.cfg").read_text()
    shutil.copy(host / "running.cfg", host / "zoo.cfg")
    early_start = run_drop_in(host)
    assert early_start.returncode == 1 and "Run site.yml again" in early_start.stderr
    assert (host / "data/version-2/log.1").exists()

    for name in ("zoo.cfg", "running.cfg"):
        (host / name).write_text(new_config)
    start = run_drop_in(host)
    assert start.returncode == 0, start.stderr
    assert list(host.rglob("log.1")) == [host / NEW / "version-2/log.1"]

    run_role(host)
    assert not (host / DROP_IN).exists()
