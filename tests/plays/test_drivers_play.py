"""If restarting ZooKeeper could lose drivers, a real run fails, and check mode warns and continues."""

import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from playing import run

SYSTEMCTL = """#!/bin/sh
printf 'LoadState=loaded\\nActiveState=active\\nUnitFileState=enabled\\nMainPID=1\\n'
"""
PLAY = """
- hosts: all
  gather_facts: false
  environment: {PATH: "{{ stand_ins }}:{{ lookup('ansible.builtin.env', 'PATH') }}"}
  tasks:
    - ansible.builtin.include_role: {name: zookeeper, tasks_from: drivers}
    - ansible.builtin.debug: {msg: it goes on}
"""
PAGE = {
    "url": "spark://h:7077",
    "status": "ALIVE",
    "workers": [],
    "activeapps": [],
    "activedrivers": [{"id": "driver-1", "state": "RUNNING"}],
}


class Page(BaseHTTPRequestHandler):
    """A leading master."""

    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(PAGE).encode())


@pytest.mark.parametrize("check", [True, False])
def test_possible_driver_loss_fails_a_run_but_only_warns_in_check_mode(tmp_path: Path, check: bool) -> None:
    (tmp_path / "systemctl").write_text(SYSTEMCTL)
    (tmp_path / "systemctl").chmod(0o755)
    (tmp_path / "play.yml").write_text(PLAY)
    server = ThreadingHTTPServer(("127.0.0.1", 0), Page)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    everyone = {
        **{"ansible_connection": "local", "ansible_become": False, "ansible_python_interpreter": sys.executable},
        **{"spark_daemons": "apache", "cluster_address": "127.0.0.1", "spark_master_webui_port": server.server_port},
        "stand_ins": str(tmp_path),
    }
    groups = {name: {"hosts": {"h": {}}} for name in ("zookeeper", "spark_masters")}
    (tmp_path / "hosts.json").write_text(json.dumps({"all": {"vars": everyone, "children": groups}}))
    code, output = run(tmp_path / "hosts.json", tmp_path / "play.yml", *(["--check"] if check else []))
    server.shutdown()
    assert "driver-1" in output and "accept_driver_loss=true" in " ".join(output.split()), output
    assert (code == 0, "it goes on" in output) == (check, check), output
