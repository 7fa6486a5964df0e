#!/usr/bin/python
# Apache License 2.0 (see LICENSE)
"""Report a host's ZooKeeper server id, data and server list."""

from __future__ import annotations

import json
import re
import socket
import ssl
import subprocess
import time
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.probes.fourletter import find_client_tls_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.daemon_process import (
    describe_stale_listen_address,
    resolve_ipv4_addresses,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit import has_outdated_config
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.zookeeper_log_move import (
    SUBDIRECTORY,
    configured_log_dir,
    is_same_log_dir,
    list_logs,
    parse_zoo_cfg_path,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.zookeeper_rules import MAX_ID, MIN_ID, parse_myid, parse_servers
from ansible_collections.spark_ha.standalone.plugins.module_utils.status.security_probe import read_certificate_expiries

DOCUMENTATION = r"""
module: zookeeper_state
short_description: Report a host's ZooKeeper server id, data and server list
description:
  - Reports the stored server id, whether data exists, whether the unit is running, and which server list it uses.
  - Changes nothing. The role runs it on all members in parallel, and computes the ids and the start order from the results.
options:
  data_dir:
    description: The desired dataDir.
    type: path
    required: true
  log_dir:
    description: The desired dataLogDir. If empty, O(data_dir) is used.
    type: str
    default: ""
  config:
    description: The zoo.cfg on disk.
    type: path
    default: /etc/zookeeper/zoo.cfg
  running_config:
    description: The copy of zoo.cfg that the unit made at its start. It takes precedence while the unit is running.
    type: path
    default: /run/zookeeper/zoo.cfg
  move_drop_in:
    description: The systemd drop-in that exists during a move of the transaction logs.
    type: path
  unit:
    description: Name of the unit.
    type: str
    default: zookeeper.service
  addresses:
    description: Addresses of all members as they appear in the server list. Any other members of the running ensemble are probed.
    type: list
    elements: str
    default: []
  name:
    description: Name or address of this member.
    type: str
    default: ""
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode:
    description: The module only reads.
    support: full
"""

EXAMPLES = r"""
- name: Read the state of each member
  zookeeper_state:
    data_dir: /var/lib/zookeeper
    addresses: [zk1, zk2, zk3]
  register: __zookeeper_state
"""

RETURN = r"""
myid:
  description: The id stored in the data directory, or 0 if there is none.
  type: int
  returned: success
has_data:
  description: Whether a snapshot, a transaction log or an epoch is in the data directory.
  type: bool
  returned: success
old_data_dir:
  description: The previous data directory, if it differs from O(data_dir) and only the previous directory contains data.
  type: str
  returned: success
old_log_dir:
  description: The previous transaction log directory, if it differs from the desired one and only the previous directory contains logs.
  type: str
  returned: success
former_log_dirs:
  description: The directories from which transaction logs must move to O(log_dir), including those of an unfinished move.
  type: list
  elements: str
  returned: success
occupied_log_dir:
  description: The desired log directory, if a move cannot begin because that directory already contains other logs.
  type: str
  returned: success
logs_in_place:
  description: Whether the server runs with the desired log directory, and no former directory contains logs.
  type: bool
  returned: success
ours:
  description: Whether the role installed the unit. False for a distribution's unit of the same name.
  type: bool
  returned: success
running:
  description: Whether the unit is active.
  type: bool
  returned: success
moved:
  description: A message if O(name) no longer resolves to the address that the running server listens on, otherwise empty.
  type: str
  returned: success
expired:
  description: Whether the running server presents an expired certificate to its peers, although the files have been renewed.
  type: bool
  returned: success
servers:
  description: The server list as host:peer:election by id, from the running configuration, or from disk if the server is stopped.
  type: dict
  returned: success
strangers:
  description: Addresses of the running ensemble that are not in O(addresses) and still accept connections on their election port.
  type: list
  elements: str
  returned: success
"""

PROBE_TIMEOUT_S = 1.0
HANDSHAKE_TIMEOUT_S = 10.0
X509_V_ERR_CERT_HAS_EXPIRED = 10
#: The role's unit file always contains this path, which distinguishes it from other units. See templates/zookeeper/zookeeper.service.j2.
STAMP = "/run/zookeeper/started-with"


class StateError(Exception):
    """The host's ZooKeeper state is invalid and needs manual repair."""


def read_text_or_empty(path: Path) -> str:
    """Return the text of a file, or an empty string if it does not exist."""
    try:
        return path.read_text(encoding="utf-8")
    except FileNotFoundError:
        return ""


def read_server_id(data_dir: Path) -> int:
    """Return the id in the myid file, or 0 if the file is missing. Raises StateError if the content is invalid."""
    path = data_dir / "myid"
    text = read_text_or_empty(path).strip()
    if not text:
        return 0
    number = parse_myid(text)
    if number is None:
        raise StateError(
            f"{path} contains '{text[:40]}', which is not a server id ({MIN_ID} to {MAX_ID}). Replace it with this host's id from zoo.cfg."
        )
    return number


def has_data(data_dir: Path) -> bool:
    """Return whether a data directory contains a snapshot, a transaction log or an epoch file."""
    folder = data_dir / SUBDIRECTORY
    return folder.is_dir() and any(re.match(r"snapshot\.|log\.|currentEpoch", entry.name) for entry in folder.iterdir())


def is_election_port_open(line: str) -> bool:
    """Return whether the election port of a zoo.cfg server entry accepts connections."""
    host, _, election = line.split(":")[:3]
    try:
        with socket.create_connection((host, int(election)), PROBE_TIMEOUT_S):
            return True
    except (OSError, ValueError):
        return False


def presents_expired_certificate(line: str) -> bool:
    """Return whether the election port of a zoo.cfg server entry presents an expired certificate.

    The client port does not show the expiry, because it reads the renewed file for each connection.
    """
    if not line or not (files := find_client_tls_files()):
        return False
    host, _, election = line.split(":")[:3]
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    try:
        context.load_verify_locations(files[0])
        with socket.create_connection((host, int(election)), HANDSHAKE_TIMEOUT_S) as connection, context.wrap_socket(connection):
            return False
    except (OSError, ValueError) as error:
        return getattr(error, "verify_code", 0) == X509_V_ERR_CERT_HAS_EXPIRED


def query_unit_properties(unit: str) -> dict[str, str]:
    """Return a unit's LoadState, ActiveState, FragmentPath and MainPID, or an empty mapping without systemd."""
    try:
        done = subprocess.run(
            ["systemctl", "show", unit, "-p", "LoadState,ActiveState,FragmentPath,MainPID"],
            capture_output=True,
            text=True,
            timeout=10,
            check=False,
        )
    except (OSError, subprocess.SubprocessError):
        return {}
    return dict(line.split("=", 1) for line in done.stdout.splitlines() if "=" in line)


def is_unit_file_managed(unit_file: str) -> bool:
    """Return whether the role wrote this unit file. A unit of the same name from another source must not be removed."""
    return bool(unit_file) and STAMP in read_text_or_empty(Path(unit_file))


def find_running_removed_servers(lines: Iterable[str], members: list[str]) -> list[str]:
    """Return the hosts of the zoo.cfg server entries that are no longer in the inventory, but still accept connections."""
    if not members:
        return []
    # Compare resolved IP addresses as well as names, so that a host that was only renamed, or is now listed by IP address, does not
    # count as removed.
    known = set(members) | {address for name in members for address in resolve_ipv4_addresses(name)}
    hosts = {line: line.partition(":")[0] for line in lines}
    removed = [line for line, host in hosts.items() if known.isdisjoint({host, *resolve_ipv4_addresses(host)})]
    with ThreadPoolExecutor(max_workers=max(1, len(removed))) as pool:
        return [hosts[line] for line, is_running in zip(removed, pool.map(is_election_port_open, removed), strict=True) if is_running]


def find_old_data_dir(former: Path, desired: Path) -> str:
    """Return the former data directory if only that directory contains data, or else an empty string."""
    return str(former) if former != desired and not has_data(desired) and has_data(former) else ""


def read_unfinished_log_move(drop_in: str | None) -> list[Path]:
    """Return the sources and the target of an unfinished move. See templates/zookeeper/move-log.conf.j2."""
    match = re.search(r"^X-LogDirectories=(.+)", read_text_or_empty(Path(drop_in)), re.MULTILINE) if drop_in else None
    return [Path(path) for path in json.loads(match[1])] if match else []


def inspect_transaction_logs(current: Path, desired: Path, unfinished: list[Path], running: bool) -> dict[str, Any]:
    """Return the module's results about the transaction logs. `unfinished` has the directories of an unfinished move."""
    used = list(unfinished)
    # A directory without logs also counts, because the server may write its first log before it restarts.
    if current not in used and (current / SUBDIRECTORY).is_dir():
        used.append(current)
    logs_remain = any(list_logs(directory) for directory in used if not is_same_log_dir(directory, desired))
    is_new = not any(is_same_log_dir(directory, desired) for directory in used)
    return {
        "old_log_dir": str(current) if list_logs(current) and not list_logs(desired) else "",
        "former_log_dirs": [str(directory) for directory in used if directory != desired],
        "occupied_log_dir": str(desired) if logs_remain and is_new and list_logs(desired) else "",
        "logs_in_place": running and current == desired and not logs_remain,
    }


def has_missed_certificate_renewal(unit: str, line: str) -> bool:
    """Return whether the running server of a zoo.cfg entry presents an expired certificate, although the files have been renewed."""
    renewed = has_outdated_config(unit) and all(certificate["not_after"] > time.time() for certificate in read_certificate_expiries())
    return renewed and presents_expired_certificate(line)


def collect_server_state(params: dict[str, Any]) -> dict[str, Any]:
    """Return the host's ZooKeeper state. Raises StateError."""
    states = query_unit_properties(params["unit"])
    running = states.get("ActiveState") in ("active", "reloading")
    config = read_text_or_empty(Path(params["config"]))
    if running:
        config = read_text_or_empty(Path(params["running_config"])) or config
    servers = parse_servers(config)
    data_dir = Path(params["data_dir"])
    log_dir = Path(params["log_dir"] or data_dir)
    former_data_dir = parse_zoo_cfg_path(config, "dataDir") or data_dir
    current_log_dir = configured_log_dir(config) or log_dir
    if current_log_dir == former_data_dir and list_logs(data_dir):
        # The operator may have moved or copied the logs together with the data directory.
        current_log_dir = data_dir
    myid = read_server_id(data_dir)
    return {
        "myid": myid,
        "has_data": has_data(data_dir),
        "old_data_dir": find_old_data_dir(former_data_dir, data_dir),
        **inspect_transaction_logs(current_log_dir, log_dir, read_unfinished_log_move(params["move_drop_in"]), running),
        "ours": is_unit_file_managed(states.get("FragmentPath", "")),
        "running": running,
        "moved": describe_stale_listen_address(int(states.get("MainPID") or 0), params["name"]) if running and params["name"] else "",
        "expired": running and has_missed_certificate_renewal(params["unit"], servers.get(myid, "")),
        "servers": {str(number): line for number, line in servers.items()},
        "strangers": find_running_removed_servers(servers.values(), params["addresses"]),
    }


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "data_dir": {"type": "path", "required": True},
            "log_dir": {"type": "str", "default": ""},
            "config": {"type": "path", "default": "/etc/zookeeper/zoo.cfg"},
            "running_config": {"type": "path", "default": "/run/zookeeper/zoo.cfg"},
            "move_drop_in": {"type": "path"},
            "unit": {"type": "str", "default": "zookeeper.service"},
            "addresses": {"type": "list", "elements": "str", "default": []},
            "name": {"type": "str", "default": ""},
        },
        supports_check_mode=True,
    )
    try:
        module.exit_json(changed=False, **collect_server_state(module.params))
    except (StateError, OSError, UnicodeDecodeError) as error:
        module.fail_json(msg=str(error))


if __name__ == "__main__":
    main()
