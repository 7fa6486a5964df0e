"""A fake cluster whose systemctl and health checks a test controls."""

import json
import os
import socketserver
import sys
import threading
from pathlib import Path
from typing import Any

from playing import run

#: Each host has a directory with its unit's state. All hosts append their changes to one log.
SYSTEMCTL = """#!/bin/sh
here="$CLUSTER/$STUB_HOST"
case "$1" in
  show)
    [ "$2" = "$STUB_UNIT" ] || exit 0
    [ -e "$here/stopped" ] && state=inactive || state=active
    printf 'LoadState=loaded\\nActiveState=%s\\nUnitFileState=enabled\\n' $state ;;
  start|restart)
    echo "$1 $STUB_HOST" >> "$CLUSTER/log"
    [ -e "$here/broken" ] && { echo "Job failed." >&2; exit 1; }
    rm -f "$here/stopped" ;;
esac
exit 0
"""
SRVR = """Zookeeper version: 3.9.5-x, built on x
Latency min/avg/max: 0/0.0/0
Received: 1
Sent: 1
Connections: 1
Outstanding: 0
Zxid: 0x100000000
Mode: {mode}
Node count: 5
"""


class Cluster:
    """Local hosts. Each has a server that replies like ZooKeeper unless the host's unit is stopped."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.servers: list[socketserver.TCPServer] = []
        self.groups: dict[str, Any] = {}
        (directory / "systemctl").write_text(SYSTEMCTL)
        (directory / "systemctl").chmod(0o755)
        (directory / "log").touch()

    def add(self, host: str, group: str, *flags: str, mode: str = "follower", address: str = "127.0.0.1") -> None:
        """Add a host. flags: "stopped", and "broken" for a unit that cannot start."""
        here = self.directory / host
        here.mkdir()
        for flag in flags:
            (here / flag).touch()

        class Handler(socketserver.BaseRequestHandler):
            def handle(self) -> None:
                if self.request.recv(4) == b"srvr" and not (here / "stopped").exists():
                    self.request.sendall(SRVR.format(mode=mode).encode())

        server = socketserver.TCPServer((address, 0), Handler)
        threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.1}, daemon=True).start()
        self.servers.append(server)
        port = server.server_address[1]
        variables = {"zookeeper_client_port": port, "spark_history_port": port, "zookeeper_client_address": address}
        self.groups.setdefault(group, {"hosts": {}})["hosts"][host] = variables

    def restart(self, role: str, unit: str, *arguments: str, before: tuple[dict[str, Any], ...] = ()) -> tuple[int, str, list[str]]:
        """Run the role's restart on its group. Return the exit code, the output and the changes in their order."""
        environment = {"PATH": f"{self.directory}:{os.environ['PATH']}", "CLUSTER": str(self.directory), "STUB_UNIT": unit}
        task = {"ansible.builtin.import_role": {"name": role, "tasks_from": "restart", "rolespec_validate": False}}
        play = {
            "hosts": f"{role}:spark_masters",
            "gather_facts": False,
            "environment": {**environment, "STUB_HOST": "{{ inventory_hostname }}"},
        }
        (self.directory / "play.json").write_text(json.dumps([*before, {**play, "tasks": [task]}]))
        everyone = {"ansible_connection": "local", "ansible_become": False, "ansible_python_interpreter": sys.executable}
        everyone |= {"cluster_address": "127.0.0.1", "service_check_timeout_s": 0}
        (self.directory / "hosts.json").write_text(json.dumps({"all": {"vars": everyone, "children": self.groups}}))
        code, output = run(self.directory / "hosts.json", self.directory / "play.json", *arguments)
        return code, " ".join(output.split()), (self.directory / "log").read_text().splitlines()
