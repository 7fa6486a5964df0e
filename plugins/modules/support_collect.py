#!/usr/bin/python
"""Collect this host's versions, configuration and recent logs for a support archive."""

from __future__ import annotations

DOCUMENTATION = r"""
module: support_collect
short_description: Collect this host's versions, configuration and recent logs
description:
  - Changes nothing. Missing files and programs do not fail the module.
  - The result contains secrets, which C(support_archive) masks. The task must set C(no_log).
options:
  conf_dir:
    description: Spark's configuration directory.
    type: path
    required: true
  zookeeper_conf_dir:
    description: ZooKeeper's configuration directory.
    type: path
    required: true
  log_dir:
    description: The log directory of Spark's daemons.
    type: path
    required: true
  private_dirs:
    description: Directories whose files contain only secrets and certificates. These files are not collected.
    type: list
    elements: path
    required: true
  commands:
    description: Additional commands that print versions, each as a list of arguments.
    type: list
    elements: list
    default: []
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Collect the configuration and logs
  support_collect:
    conf_dir: /etc/spark
    zookeeper_conf_dir: /etc/zookeeper
    log_dir: /var/log/spark
    private_dirs: [/var/lib/spark/secrets]
  register: __support
  no_log: true
"""

RETURN = r"""
files:
  description: The collected texts by their names in the archive.
  type: dict
  returned: always
secrets:
  description: The secrets that were found on the host.
  type: list
  returned: always
"""

import os
import shlex
import subprocess
from collections.abc import Sequence
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.spark_extras import PUBLIC_DIR
from ansible_collections.spark_ha.standalone.plugins.module_utils.service_definitions import SERVICES, TIMER_UNITS, UNITS
from ansible_collections.spark_ha.standalone.plugins.module_utils.support.masking import find_secrets_in_file, mask_private_values
from ansible_collections.spark_ha.standalone.plugins.module_utils.untrusted_files import open_file, read_text_or_empty

#: The limits for each log, file and command.
MAX_BYTES, MAX_ENTRIES, TIMEOUT_S = 256 * 1024, 2000, 15
#: Only these files are collected, because the format of other files is unknown and their secrets might not be recognized.
CONF_FILES = ("spark-env.sh", "spark-defaults.conf", "connect.conf", "latchkeeper.json", "log4j2-daemon.properties", "workers", "zoo.cfg")
SYSTEM = (["cat", "/etc/os-release"], ["uname", "-a"], ["systemctl", "--version"], ["date"], ["uptime"], ["free", "-m"], ["df", "-hl"])


def decode_last_lines(raw: bytes) -> str:
    """Return the complete lines in the last MAX_BYTES. A partial line could begin inside a secret, which would then not be masked."""
    return (raw if len(raw) <= MAX_BYTES else raw[-MAX_BYTES:].partition(b"\n")[2]).decode(errors="replace")


def capture_command_output(command: Sequence[str]) -> str:
    """Return the end of a command's output, or the reason why the command could not run."""
    try:
        done = subprocess.run(
            command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=TIMEOUT_S, check=False
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        return f"{error}\n"
    return decode_last_lines(done.stdout)


def read_log_tail(path: Path) -> str:
    """Return the end of a log file, or an empty string unless it is a regular file."""
    try:
        with open_file(path) as file:
            file.seek(max(0, os.fstat(file.fileno()).st_size - MAX_BYTES - 1))
            return decode_last_lines(file.read(MAX_BYTES + 1))
    except OSError:
        return ""


def collect_unit_files_and_logs(log_dir: Path) -> dict[str, str]:
    """Return the definition, journal and log file of each of the cluster's units that exists on this host."""
    files = {}
    applications = {service.main_unit for service in SERVICES.values() if service.application}
    for unit in (*UNITS, *TIMER_UNITS):
        if "LoadState=not-found" in (
            state := capture_command_output(["systemctl", "show", "-pLoadState,ActiveState,Result,NRestarts", unit])
        ):
            continue
        files[f"units/{unit}"] = f"{state}\n{capture_command_output(['systemctl', 'cat', unit])}"
        # UNIT selects systemd's own messages. An application's output is job output, and so are a job's messages to syslog.
        matches = [f"UNIT={unit}"]
        if unit not in applications:
            matches += ["+", f"_SYSTEMD_UNIT={unit}", "_TRANSPORT=stdout"]
            name = f"{unit.removesuffix('.service')}.log"
            files[f"logs/{name}"] = read_log_tail(log_dir / name)
        files[f"journal/{unit}.log"] = capture_command_output(
            ["journalctl", "-q", f"--lines={MAX_ENTRIES}", "--output=short-iso-precise", *matches]
        )
    return files


def main() -> None:
    """Return the texts and the secrets."""
    directory = {"type": "path", "required": True}
    module = AnsibleModule(
        argument_spec={
            "conf_dir": directory,
            "zookeeper_conf_dir": directory,
            "log_dir": directory,
            "private_dirs": {"type": "list", "elements": "path", "required": True},
            "commands": {"type": "list", "elements": "list", "default": []},
        },
        supports_check_mode=True,
    )
    given = module.params
    files = collect_unit_files_and_logs(Path(given["log_dir"]))
    files["versions.txt"] = "\n".join(
        f"$ {shlex.join(command)}\n{capture_command_output(command)}" for command in (*given["commands"], *SYSTEM)
    )
    secrets: set[str] = set()
    for folder in (given["conf_dir"], given["zookeeper_conf_dir"], *given["private_dirs"]):
        for path in Path(folder).glob("*"):
            text, private = read_text_or_empty(path), folder in given["private_dirs"]
            if "\0" not in text:  # Key stores are binary.
                secrets |= find_secrets_in_file(path.name, text, private)
            if path.name in CONF_FILES and not private:
                public = read_text_or_empty(path.parent / PUBLIC_DIR / path.name)
                files[f"conf/{path.name}"] = decode_last_lines((mask_private_values(text, public) if public else text).encode())
    module.exit_json(changed=False, files={name: text for name, text in files.items() if text}, secrets=sorted(secrets))


if __name__ == "__main__":
    main()
