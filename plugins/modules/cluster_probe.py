#!/usr/bin/python
"""Probe the state of this host's services locally."""

from __future__ import annotations

DOCUMENTATION = r"""
module: cluster_probe
short_description: Probe the Spark and ZooKeeper services of this host
description:
  - Reads the /json/ endpoint of the local master and worker, sends srvr and mntr to the local ZooKeeper server, and reads
    the state of systemd units. The controller needs no access to the cluster's ports.
  - Must run as root on a secure cluster, because only root can read the credentials.
  - Changes nothing. A service that is down is reported in the result and does not fail the module.
options:
  address:
    description: Name or address of this host that its services listen on.
    type: str
    required: true
  master_port:
    description: Web UI port of the master, or 0 if the host has no master.
    type: int
    default: 0
  latchkeeper:
    description: Command of the host's latchkeeper, which reports whether an Apache standby has a latch.
    type: list
    elements: str
    default: []
  worker_port:
    description: Web UI port of the worker, or 0 if the host has no worker.
    type: int
    default: 0
  zookeeper_port:
    description: Client port of the ZooKeeper server; 0 when the host has none.
    type: int
    default: 0
  zookeeper_dirs:
    description: ZooKeeper's directories, whose free disk space is reported.
    type: list
    elements: str
    default: []
  connect:
    description: The C(address), C(port), C(ca_file) and C(token_file) of the Spark Connect server. Empty if the host has none.
    type: dict
    default: {}
  external:
    description: Endpoints (host:port) of an external ZooKeeper ensemble to query from this host.
    type: list
    elements: str
    default: []
  units:
    description: Units whose state is reported.
    type: list
    elements: str
    default: []
  event_log_mark:
    description: Marker file whose existence shows that the event log directory is mounted. If empty, the check is skipped.
    type: str
    default: ""
  event_log_user:
    description: The account as which root checks for O(event_log_mark), because NFS may map root to nobody.
    type: str
    default: ""
  spark_defaults:
    description: Path of spark-defaults.conf, which determines whether applications write event logs.
    type: str
    default: ""
  peers:
    description:
      - Other hosts, as name:port. This host resolves each name.
      - If a name resolves to an address other than the deployed address, the module also tries to connect to the port.
    type: list
    elements: str
    default: []
  ports:
    description: This host's ports, by service name. They are copied to the result for the status report. A port of 0 is omitted.
    type: dict
    default: {}
  connections:
    description: The ports that other hosts must reach. They are copied to the result for the network test.
    type: dict
    default: {}
  masked_directories:
    description: The result quotes the error of a unit that keeps restarting. Secrets from the files in these directories are masked.
    type: list
    elements: str
    default: []
  secure:
    description: Whether the cluster is secure, so that the URLs of its web UIs start with https.
    type: bool
    default: false
  protected_ports:
    description:
      - The ports that must reject a client without credentials, by service (master, rest, worker, history or zookeeper).
      - The module sends a request without credentials to each port that is not 0.
    type: dict
    default: {}
  extra_pythons:
    description: The launcher of each of python_extra_versions, whose full version is reported.
    type: dict
    default: {}
  python:
    description: Python interpreter whose version is reported. If set, the problems that C(host_verify) last found are also reported.
    type: str
    default: ""
  java_home:
    description: The JRE whose version is reported. If empty, the check is skipped.
    type: str
    default: ""
  state_dir:
    description: The directory in which the host records the versions of its secrets. If empty, the versions are not read.
    type: str
    default: ""
  spark_home:
    description: The Spark installation whose class data archive is checked. If empty, the check is skipped.
    type: str
    default: ""
  timeout_s:
    description: Timeout of each query, in seconds.
    type: float
    default: 2.0
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Probe the services of every host
  cluster_probe:
    address: "{{ cluster_address }}"
    master_port: "{{ spark_master_webui_port if cluster_is_master else 0 }}"
    units: [spark-master.service]
"""

RETURN = r"""
probe:
  description: The result of each query. master, worker and zookeeper are null if not queried, and contain C(error) if the query failed.
  type: dict
  returned: always
"""

import contextlib
import json
import os
import pwd
import re
import shutil
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import asdict
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import probe as connect_probe
from ansible_collections.spark_ha.standalone.plugins.module_utils.deployment import record_file
from ansible_collections.spark_ha.standalone.plugins.module_utils.mounts import directories_on_missing_disks
from ansible_collections.spark_ha.standalone.plugins.module_utils.probes import fourletter, pages
from ansible_collections.spark_ha.standalone.plugins.module_utils.services import journal, standby
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.daemon_process import read_command_line
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit import has_outdated_config, has_replaced_java
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit_rules import detect_daemon_implementation
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared import class_archive, health_metrics
from ansible_collections.spark_ha.standalone.plugins.module_utils.status import network_probe, security_probe, suspensions
from ansible_collections.spark_ha.standalone.plugins.module_utils.untrusted_files import read_text_or_empty, subprocess_user_arguments
from ansible_collections.spark_ha.standalone.plugins.module_utils.verify.rules import RECORD

UNIT_PROPERTIES = (
    "Id",
    "LoadState",
    "ActiveState",
    "SubState",
    "UnitFileState",
    "NRestarts",
    "Result",
    "MainPID",
    "StatusText",
    "ExecMainStartTimestampMonotonic",
)
#: A unit keeps restarting if systemd has restarted it this often, and its process is younger than RECENT_START_S or has exited.
MIN_RESTARTS = 2
RECENT_START_S = 60


def query_master(address: str, port: int, timeout_s: float, scheme: str = "http", latchkeeper: Sequence[str] = ()) -> dict[str, Any]:
    """Return the master's state, or the error of the query."""
    endpoint = pages.join_endpoint(address, port)
    result: dict[str, Any] = {"web_url": f"{scheme}://{endpoint}", "error": None}
    try:
        page = pages.read_master(endpoint, timeout_s)
    except pages.PageError as error:
        return {**result, "error": str(error)}
    return {
        **result,
        "status": page.status,
        "not_ready": standby.find_takeover_problem(endpoint, timeout_s, latchkeeper) if page.status == "STANDBY" else "",
        "url": page.url,
        "workers": [asdict(worker) for worker in page.workers],
        "apps": [asdict(app) for app in page.active_apps],
        "drivers": [asdict(driver) for driver in page.active_drivers],
        "driver_count": page.active_driver_count,
        "cores": page.cores,
        "cores_used": page.cores_used,
        "memory_mb": page.memory_mb,
        "memory_used_mb": page.memory_used_mb,
    }


def query_metrics(address: str, port: int, timeout_s: float) -> str:
    """Return a daemon's metrics, or an empty string if the query fails."""
    try:
        return pages.fetch_body(pages.join_endpoint(address, port), "/metrics", timeout_s).decode(errors="replace")
    except pages.PageError:
        return ""


def query_worker(address: str, port: int, timeout_s: float, scheme: str = "http") -> dict[str, Any]:
    """Return the worker's state, or the error of the query."""
    endpoint = pages.join_endpoint(address, port)
    result: dict[str, Any] = {"web_url": f"{scheme}://{endpoint}", "error": None}
    try:
        return {**result, **asdict(pages.fetch_worker_status(endpoint, timeout_s))}
    except pages.PageError as error:
        return {**result, "error": str(error)}


def query_zookeeper(address: str, port: int, timeout_s: float) -> dict[str, Any]:
    """Return a ZooKeeper server's mode and followers, or the error of the query. ``allowed`` is false if the server rejects srvr."""
    result: dict[str, Any] = {"endpoint": pages.join_endpoint(address, port), "error": None, "allowed": True, "serving": False}
    try:
        server = fourletter.query_srvr(address, port, timeout_s)
    except fourletter.NotAllowed as error:
        return {**result, "error": str(error), "allowed": False}
    except fourletter.FourLetterError as error:
        return {**result, "error": str(error), "looking": isinstance(error, fourletter.NotServing)}
    answer = {**result, "serving": True, "mode": server.mode, "version": server.version, "synced_followers": None}
    try:
        monitor = fourletter.query_mntr(address, port, timeout_s)
    except fourletter.FourLetterError:
        return answer
    return {**answer, "synced_followers": monitor.synced_followers, "quorum_size": monitor.quorum_size}


def query_connect_server(check: dict[str, Any], timeout_s: float) -> dict[str, Any]:
    """Return the Connect server's URL, why it cannot open a session (``error``), and whether it opens one without the token (``open``)."""
    server = (check["address"], int(check["port"]), check["ca_file"])
    timeout_s = max(timeout_s, connect_probe.TIMEOUT_S)
    error = connect_probe.find_readiness_problem(*server, check["token_file"], timeout_s)
    return {
        "url": f"sc://{pages.join_endpoint(*server[:2])}{'/;use_ssl=true' if check['ca_file'] else ''}",
        "error": error or None,
        "open": bool(check["ca_file"]) and not error and not connect_probe.find_readiness_problem(*server, "", timeout_s),
    }


def parse_units(text: str, arguments: Callable[[int], list[bytes]] = read_command_line) -> dict[str, dict[str, Any]]:
    """Return each unit's state from the output of ``systemctl show``, in which blank lines separate the units.

    ``daemons`` is the daemon implementation of the unit's main process, or empty if that process is not a master or worker.
    """
    units = {}
    for block in text.split("\n\n"):
        values = dict(line.partition("=")[::2] for line in block.splitlines() if "=" in line)
        if "Id" in values:
            units[values["Id"]] = {
                "load": values.get("LoadState", ""),
                "active": values.get("ActiveState", ""),
                "sub": values.get("SubState", ""),
                "enabled": values.get("UnitFileState", ""),
                "result": values.get("Result", ""),
                "says": values.get("StatusText", ""),
                "restarts": int(values["NRestarts"]) if values.get("NRestarts", "").isdigit() else 0,
                "daemons": detect_daemon_implementation(arguments(int(values["MainPID"]) if values.get("MainPID", "").isdigit() else 0)),
                "restarting": is_in_restart_loop(values, time.monotonic()),
            }
    return units


def is_in_restart_loop(values: Mapping[str, str], now_s: float) -> bool:
    """Return whether a unit's properties show repeated restarts that continue. `now_s` is the time of the monotonic clock."""
    restarts = values.get("NRestarts", "")
    started_us = values.get("ExecMainStartTimestampMonotonic", "")
    if not restarts.isdigit() or int(restarts) < MIN_RESTARTS or values.get("ActiveState") not in ("active", "activating", "deactivating"):
        return False
    # Between two main processes, systemd clears the start time. A manual start resets the number of restarts.
    if values["ActiveState"] == "activating":
        return True
    return started_us.isdigit() and now_s - int(started_us) / 1e6 < RECENT_START_S


def add_journal_errors(units: dict[str, dict[str, Any]], masked_directories: Sequence[str]) -> dict[str, dict[str, Any]]:
    """Add the `error` of each unit that keeps restarting. It is empty if this user cannot read the journal."""
    return {
        name: unit | {"error": journal.read_last_error(name, masked_directories)} if unit["restarting"] else unit
        for name, unit in units.items()
    }


def query_unit_states(names: list[str], timeout_s: float) -> dict[str, dict[str, Any]]:
    """Return each unit's state, or an empty mapping if systemctl is unavailable."""
    if not names:
        return {}
    command = ["systemctl", "show", f"--property={','.join(UNIT_PROPERTIES)}", "--", *names]
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=max(timeout_s, 5.0), check=False)
    except (OSError, subprocess.TimeoutExpired):
        return {}
    return parse_units(done.stdout)


def probe_marker_file(mark: str, user: str, timeout_s: float) -> bool | None:
    """Return whether a marker file exists, or None if this account may not enter its directory. Root checks as ``user``."""
    credentials = {}
    with contextlib.suppress(KeyError):
        credentials = subprocess_user_arguments(pwd.getpwnam(user))
    # Accessing an unresponsive network mount can block forever. Test the path in a child process, and stop waiting after the timeout.
    child = subprocess.Popen(
        ["stat", "-L", "--", mark],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        env={**os.environ, "LC_ALL": "C"},
        **credentials,
    )
    try:
        _, error = child.communicate(timeout=timeout_s)
    except subprocess.TimeoutExpired:
        return False
    # If the Spark user is denied, applications cannot write event logs. The denial of another account shows nothing.
    if b"Permission denied" in error and not credentials:
        return None
    return child.returncode == 0


def probe_event_log_state(mark: str, defaults: str, timeout_s: float, user: str = "") -> dict[str, bool] | None:
    """Return whether the event log directory is mounted (``here``) and whether event logging is enabled (``on``).

    Return None if spark-defaults.conf disables event logging. Also return None if this user may not read that file, which is
    restricted when it contains secrets, or may not enter the directory.
    """
    here = probe_marker_file(mark, user, timeout_s)
    if here is None:
        return None
    try:
        said = Path(defaults).read_text(encoding="utf-8", errors="replace")
    except PermissionError:
        return None
    except OSError:
        said = ""
    found = re.search(r"^spark\.eventLog\.enabled[\s=:]+(\w+)", said, re.MULTILINE)
    return None if found and found[1].lower() != "true" else {"here": here, "on": bool(found)}


def python_version(python: str, timeout_s: float) -> str:
    """Return the version of an interpreter, such as 3.11.2, or an empty string if it does not run."""
    try:
        done = subprocess.run([python, "--version"], capture_output=True, text=True, timeout=max(timeout_s, 5.0), check=False)
    except (OSError, subprocess.TimeoutExpired):
        return ""
    found = re.match(r"Python (\d+\.\d+\.\d+)", done.stdout)
    return found[1] if found else ""


def java_version(home: str) -> str:
    """Return the major version of a JRE, or an empty string if it has no readable release file."""
    release = read_text_or_empty(os.path.realpath(f"{home}/release"))
    found = re.search(r'^JAVA_VERSION="(\d+)', release, re.MULTILINE)
    return found[1] if found else ""


def read_last_verification_problems(record: str) -> list[str]:
    """Return the problems that the last verification of this host found."""
    try:
        return list(json.loads(Path(record).read_text(encoding="utf-8"))["problems"])
    except (OSError, ValueError, KeyError, TypeError):
        return []


def measure_disks(directories: Sequence[str]) -> list[health_metrics.Disk]:
    """Return the size and the free space of each directory's file system. Missing and inaccessible directories are skipped."""
    disks = []
    for directory in directories:
        with contextlib.suppress(OSError):
            usage = shutil.disk_usage(directory)
            disks.append(health_metrics.Disk(directory=directory, size_bytes=usage.total, free_bytes=usage.free, required_bytes=0))
    return disks


def start_queries(pool: ThreadPoolExecutor, params: dict[str, Any]) -> dict[str, Future[Any]]:
    """Start the queries that apply to this host, and return them by name."""
    address = params["address"]
    timeout_s = params["timeout_s"]
    scheme = "https" if params["secure"] else "http"
    queries: dict[str, Future[Any]] = {
        "network": pool.submit(network_probe.probe_names_and_listeners, address, [peer for peer in params["peers"] if peer], timeout_s),
        "units": pool.submit(query_unit_states, params["units"], timeout_s),
        "exposed": pool.submit(security_probe.find_unprotected_services, address, params["protected_ports"], timeout_s),
    }
    if params["master_port"]:
        queries["master"] = pool.submit(query_master, address, params["master_port"], timeout_s, scheme, params["latchkeeper"])
        queries["metrics"] = pool.submit(query_metrics, address, params["master_port"], timeout_s)
    if params["worker_port"]:
        queries["worker"] = pool.submit(query_worker, address, params["worker_port"], timeout_s, scheme)
        queries["worker_metrics"] = pool.submit(query_metrics, address, params["worker_port"], timeout_s)
    if params["zookeeper_port"]:
        queries["zookeeper"] = pool.submit(query_zookeeper, address, params["zookeeper_port"], timeout_s)
    if params["connect"]:
        queries["connect"] = pool.submit(query_connect_server, params["connect"], timeout_s)
    return queries


def inspect_installation(params: dict[str, Any]) -> dict[str, Any]:
    """Return the runtime versions, the deployment record and the defects of this host's installation."""
    return {
        "python": python_version(params["python"], params["timeout_s"]).rpartition(".")[0] if params["python"] else "",
        "extra_pythons": {version: python_version(path, params["timeout_s"]) for version, path in params["extra_pythons"].items()},
        "java": java_version(params["java_home"]) if params["java_home"] else "",
        "verification": read_last_verification_problems(RECORD) if params["python"] else [],
        "deployment": record_file.read_record(),
        "missing_disks": sorted(set(directories_on_missing_disks().values())) if params["worker_port"] else [],
        "stale_archive": bool(params["spark_home"]) and class_archive.is_archive_stale(params["spark_home"]),
    }


def find_pending_restarts(units: dict[str, dict[str, Any]]) -> dict[str, list[str]]:
    """Return the active units whose files or whose Java have changed since their start."""
    active_units = [name for name, unit in units.items() if unit["active"] == "active"]
    return {
        "outdated": [name for name in active_units if has_outdated_config(name)],
        "replaced_java": [name for name in active_units if has_replaced_java(name)],
    }


def probe_host(params: dict[str, Any], external: list[tuple[str, int]]) -> dict[str, Any]:
    """Return the probe result. The queries run in parallel, so that they take only as long as the slowest query."""
    timeout_s = params["timeout_s"]
    with ThreadPoolExecutor(max_workers=9 + len(external)) as pool:
        queries = start_queries(pool, params)
        external_queries = [pool.submit(query_zookeeper, host, port, timeout_s) for host, port in external]
        installation = inspect_installation(params)
    responses = {name: query.result() for name, query in queries.items()}
    metrics = responses.get("metrics")
    master_health = health_metrics.parse_health_metrics(metrics or "")
    worker_health = health_metrics.parse_health_metrics(responses.get("worker_metrics", ""))
    return {
        "address": params["address"],
        **installation,
        "ports": {service: int(port) for service, port in params["ports"].items() if int(port)},
        "connections": params["connections"],
        "network": responses["network"],
        "units": add_journal_errors(responses["units"], params["masked_directories"]),
        "master": responses.get("master"),
        # A user without sudo cannot read the master's state directory, so the backups' times come from the metrics.
        "last_backup": master_health["last_backup"],
        "daily_backup": master_health["daily_backup"],
        "disks": master_health["disks"] + worker_health["disks"] + measure_disks(params["zookeeper_dirs"]),
        "suspensions": 0 if metrics is None else suspensions.parse_suspension_count(metrics),
        "worker": responses.get("worker"),
        "zookeeper": responses.get("zookeeper"),
        "connect": responses.get("connect"),
        "external": [query.result() for query in external_queries],
        "certificates": security_probe.read_certificate_expiries(),
        "exposed": responses["exposed"],
        "switching": os.path.lexists(security_probe.SWITCH_MARKER),
        "secret_versions": security_probe.read_secret_versions(params["state_dir"]) if params["state_dir"] else {},
        "rotation_unfinished": bool(params["state_dir"]) and security_probe.is_rotation_unfinished(params["state_dir"]),
        "authorities": security_probe.hash_trusted_cas(),
        "unrotated": security_probe.find_unrotated_secrets(time.time()),
        "shared_secrets": security_probe.find_unrotated_secrets(time.time(), security_probe.SHARED_SECRETS_FILE),
        **find_pending_restarts(responses["units"]),
        "event_log": probe_event_log_state(params["event_log_mark"], params["spark_defaults"], timeout_s, params["event_log_user"])
        if params["event_log_mark"]
        else None,
    }


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "address": {"type": "str", "required": True},
            "master_port": {"type": "int", "default": 0},
            "latchkeeper": {"type": "list", "elements": "str", "default": []},
            "worker_port": {"type": "int", "default": 0},
            "zookeeper_port": {"type": "int", "default": 0},
            "zookeeper_dirs": {"type": "list", "elements": "str", "default": []},
            "connect": {"type": "dict", "default": {}},
            "external": {"type": "list", "elements": "str", "default": []},
            "units": {"type": "list", "elements": "str", "default": []},
            "event_log_mark": {"type": "str", "default": ""},
            "event_log_user": {"type": "str", "default": ""},
            "spark_defaults": {"type": "str", "default": ""},
            "peers": {"type": "list", "elements": "str", "default": []},
            "ports": {"type": "dict", "default": {}},
            "connections": {"type": "dict", "default": {}},
            "masked_directories": {"type": "list", "elements": "str", "default": []},
            "secure": {"type": "bool", "default": False},
            "protected_ports": {"type": "dict", "default": {}},
            "extra_pythons": {"type": "dict", "default": {}},
            "python": {"type": "str", "default": ""},
            "java_home": {"type": "str", "default": ""},
            "state_dir": {"type": "str", "default": ""},
            "spark_home": {"type": "str", "default": ""},
            "timeout_s": {"type": "float", "default": 2.0},
        },
        supports_check_mode=True,
    )
    try:
        external = [pages.split_endpoint(endpoint) for endpoint in module.params["external"]]
    except pages.PageError as error:
        module.fail_json(msg=f"zookeeper_external: {error}; use the form h1:2181,h2:2181,h3:2181/chroot")
    module.exit_json(changed=False, probe=probe_host(module.params, external))


if __name__ == "__main__":
    main()
