"""In check mode, a pending change to a file is reported as a restart of the services that read the file."""

import json
import os
import subprocess
import sys
from pathlib import Path

from playing import run

SYSTEMCTL = """#!/bin/sh
printf 'LoadState=loaded\\nActiveState=active\\nUnitFileState=enabled\\nMainPID=1\\nFragmentPath=%s\\n' "$0.unit"
"""


def test_check_mode_reports_which_service_would_restart_and_why(tmp_path: Path) -> None:
    settings, stamp = tmp_path / "settings", tmp_path / "stamp"
    settings.write_text("old\n")
    stamp.write_text(subprocess.run(["sha256sum", str(settings)], capture_output=True, text=True, check=True).stdout)
    (tmp_path / "systemctl").write_text(SYSTEMCTL)
    (tmp_path / "systemctl.unit").write_text(f"ExecStartPre=sha256sum {settings} > {stamp}\n")
    (tmp_path / "systemctl").chmod(0o755)
    entry = {"path": str(settings), "owner": str(os.getuid()), "group": str(os.getgid())}
    tasks = [
        {"host_files": {"files": [{**entry, "path": f"{tmp_path}/other", "content": "x\n"}]}},
        {"service_turn": {"unit": "a.service", "watch": str(stamp)}},
        {"host_files": {"files": [{**entry, "content": "new\n"}]}, "no_log": True},
        {"host_files": {"files": [{**entry, "path": f"{tmp_path}/third", "content": "x\n"}]}},
        {"service_turn": {"unit": "b.service", "watch": str(stamp)}},
    ]
    play = [{"hosts": "all", "gather_facts": False, "environment": {"PATH": f"{tmp_path}:{os.environ['PATH']}"}, "tasks": tasks}]
    (tmp_path / "play.json").write_text(json.dumps(play))
    here = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
    (tmp_path / "hosts.json").write_text(json.dumps({"all": {"hosts": {"h": here}}}))
    code, output = run(tmp_path / "hosts.json", tmp_path / "play.json", "--check", "--diff")
    assert code == 0, output
    assert f"b.service: restart, going to change: {settings}" in output and "a.service: restart" not in output
    assert settings.read_text() == "old\n"
