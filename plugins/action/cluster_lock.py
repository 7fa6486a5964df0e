"""Acquire the cluster lock for the rest of the playbook run.

The lock is a file on each master and ZooKeeper host (the lock hosts). The task loops over these hosts with ``delegate_to``.
Ansible then prepares a connection to every lock host, including hosts that ``--limit`` excludes.

All loop items run in one process, and each item saves its connection. The last item starts the watcher, a background process that uses
the saved connections to acquire and renew the lock.
"""

import getpass
import os
import secrets
import socket
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible import context
from ansible.errors import AnsibleActionFail

from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.ssh_files import strip_connection_closed_notice
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.lock import processes, watcher
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.lock.rules import Holder

MIN_EXPIRY_S = 10

_lock_hosts: dict[str, watcher.LockHost] = {}


class ActionModule(DocumentedAction):
    """The module ``cluster_lock`` documents the arguments and the result."""

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """Save the connection to this loop item's host. On the last item of the task's loop, acquire the lock on all these hosts."""
        self._use_delegate_ssh_address(variables["hostvars"][args["host"]])
        _lock_hosts[str(args["host"])] = watcher.LockHost(str(args["path"]), self._run_shell_command)
        if self._task.check_mode or not args["last"]:
            return {"changed": False}
        if not args["path"].startswith("/"):
            raise AnsibleActionFail(f"lock_cluster_file is '{args['path']}'. Set it to an absolute path.")
        if args["expiry_s"] < MIN_EXPIRY_S:
            raise AnsibleActionFail(f"lock_expiry_s is {args['expiry_s']}. Set it to {MIN_EXPIRY_S} or more.")
        if args["wait_s"] < 0:
            raise AnsibleActionFail(f"lock_wait_s is {args['wait_s']}. Set it to 0 or more.")
        if watcher.confirm_lock_is_held():
            return {"changed": False}
        return dict(watcher.start_watcher(_build_lock_holder_record(int(args["expiry_s"])), _lock_hosts, args["wait_s"], args["force"]))

    def _use_delegate_ssh_address(self, variables: Mapping[str, Any]) -> None:
        """Make the ssh connection use the address of the host that the task is delegated to.

        An inventory may set ``ansible_host: "{{ inventory_hostname }}.example.com"``. For a delegated task, Ansible renders this template
        with the name of the original host. Without the correction, every loop item would write the lock file to the original host.
        """
        address = variables.get("ansible_ssh_host") or variables.get("ansible_host")
        if address and self._connection.transport == "ssh":
            self._connection.set_option("host", str(address))

    def _run_shell_command(self, command: str) -> str:
        result = self._low_level_execute_command(command)
        return f"{result['stdout']}\n{strip_connection_closed_notice(result['stderr'])}"


def _build_lock_holder_record(expiry_s: int) -> Holder:
    """Return the record that identifies this playbook run in the lock file.

    The task runs in a child process of ansible-playbook, so the record contains the parent's pid.
    """
    pid = os.getppid()
    process = processes.read_process_info(pid)
    if process is None:
        raise AnsibleActionFail(f"Could not inspect the ansible-playbook process {pid}. The controller needs /proc or ps.")
    try:
        user = os.environ.get("SUDO_USER") or getpass.getuser()
    except KeyError, OSError:
        user = f"uid {os.getuid()}"
    return Holder(
        token=secrets.token_hex(16),
        user=user,
        controller=socket.gethostname(),
        playbook=" ".join(Path(name).name for name in context.CLIARGS.get("args") or ()),
        controller_id=processes.controller_id(),
        pid=pid,
        pid_started=process.started,
        expiry_s=expiry_s,
    )
