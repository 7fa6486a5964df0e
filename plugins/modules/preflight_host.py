#!/usr/bin/python
"""Collect the measurements and the facts that preflight needs from one host. Changes nothing."""

from __future__ import annotations

import math
import os
import platform
import pwd
import re
import shutil
import socket
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, cast

from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.facts.network.linux import LinuxNetworkCollector
from ansible.module_utils.facts.system.distribution import DistributionFactCollector
from ansible.module_utils.facts.system.pkg_mgr import PkgMgrFactCollector
from ansible.module_utils.facts.system.platform import PlatformFactCollector
from ansible.module_utils.facts.system.service_mgr import ServiceMgrFactCollector
from ansible.module_utils.facts.system.ssh_pub_keys import SshPubKeyFactCollector

from ansible_collections.spark_ha.standalone.plugins.module_utils import procfs
from ansible_collections.spark_ha.standalone.plugins.module_utils.connect.settings import JAR
from ansible_collections.spark_ha.standalone.plugins.module_utils.deployment import record_file
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.version_users import find_processes_using_versions
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes import (
    accounts_probe,
    foreign_probe,
    launcher_probe,
    layout_probe,
    network_probe,
    paths_probe,
    release_probe,
    security_probe,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.facts import (
    DiskSpace,
    Distribution,
    HostFacts,
    MasterFacts,
    PortHolder,
    SocketProcess,
    SparkProcess,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.request import ProbeArguments
from ansible_collections.spark_ha.standalone.plugins.module_utils.probes import pages
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.daemon_process import read_command_line
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit_rules import detect_daemon_implementation
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared import tcp_probe

DOCUMENTATION = r"""
module: preflight_host
short_description: Collect the measurements for the preflight checks of one host
description:
  - Reads memory, free disk space, the clock, listening ports with the units that hold them, names that resolve, the version
    of Python and the distribution, all in one call. The action C(preflight_verdict) evaluates the results on the controller.
  - Also gathers the facts that the roles use (platform, distribution, package and service manager, ssh host keys and network).
  - An action plugin of the same name records the controller's time before and after the call, so that a slow network is not
    mistaken for clock skew.
  - An unreachable host is reported in the result and does not fail the task, unless the host runs only a worker.
options:
  from_inventory:
    description: Take all other options from the result of the inventory validation. Handled by the action plugin.
    type: bool
    default: false
  connect_only:
    description: Only test the connection, without running the module. Handled by the action plugin.
    type: bool
    default: false
  security_only:
    description: >-
      With O(from_inventory), read only what other hosts must match: the security settings, the layout, the account ids, and the versions
      of Python, Java and the running daemons. Handled by the action plugin.
    type: bool
    default: false
  ports:
    description: TCP ports of interest.
    type: list
    elements: int
    default: []
  paths:
    description: Directories whose file systems are measured. For a missing directory, the nearest existing parent is used.
    type: list
    elements: path
    default: []
  names:
    description: Names that must resolve.
    type: list
    elements: str
    default: []
  myid_file:
    description: File that stores the ZooKeeper server's id; empty skips this check.
    type: str
    default: ""
  java_home:
    description: JAVA_HOME of an existing JRE; empty skips this check.
    type: str
    default: ""
  sparkd_python:
    description: Python interpreter for sparkd; empty skips this check.
    type: str
    default: ""
  units:
    description: Units of masters and workers, whose daemon implementation and release are reported.
    type: list
    elements: str
    default: []
  programs:
    description: Programs that must exist on the host, by name or path.
    type: list
    elements: str
    default: []
  tmp_dir:
    description: Directory from which Java loads libraries; empty skips this check.
    type: str
    default: ""
  spark_root:
    description: Directory with the installed versions of Spark; empty skips this check.
    type: str
    default: ""
  spark_home:
    description: Link to the active Spark version.
    type: str
    default: ""
  foreign:
    description: What to inspect to find software that this project did not install.
    type: dict
    default: {}
  storage:
    description: The configured directories to inspect.
    type: dict
    default: {}
  security:
    description: The files that contain the deployed security settings.
    type: dict
    default: {}
  accounts:
    description: The users and groups whose ids are read.
    type: dict
    default: {}
  launcher:
    description: What to inspect for the launcher of drivers and executors.
    type: dict
    default: {}
  layout:
    description: Where to read the deployed addresses and the order of the hosts.
    type: dict
    default: {}
  master_page:
    description: C(host:port) of the web UI of this host's master; empty skips this check.
    type: str
    default: ""
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode: {support: full}
"""

EXAMPLES = r"""
- name: Probe the host
  preflight_host:
    ports: [7077, 8080]
    paths: [/opt/spark]
"""

RETURN = r"""
facts:
  description: What was measured.
  returned: success
  type: dict
"""

ARGUMENT_SPEC = {
    "ports": {"type": "list", "elements": "int", "default": []},
    "paths": {"type": "list", "elements": "path", "default": []},
    "names": {"type": "list", "elements": "str", "default": []},
    "myid_file": {"type": "str", "default": ""},
    "java_home": {"type": "str", "default": ""},
    "sparkd_python": {"type": "str", "default": ""},
    "units": {"type": "list", "elements": "str", "default": []},
    "programs": {"type": "list", "elements": "str", "default": []},
    "tmp_dir": {"type": "str", "default": ""},
    "spark_root": {"type": "str", "default": ""},
    "spark_home": {"type": "str", "default": ""},
    "foreign": {"type": "dict", "default": {}},
    "storage": {"type": "dict", "default": {}},
    "security": {"type": "dict", "default": {}},
    "accounts": {"type": "dict", "default": {}},
    "launcher": {"type": "dict", "default": {}},
    "layout": {"type": "dict", "default": {}},
    "master_page": {"type": "str", "default": ""},
}
RESOLVE_SECONDS = 5.0
ASK_SECONDS = 4.0
#: The order matters, because the package and service managers are derived from the distribution.
COLLECTORS = (
    PlatformFactCollector,
    DistributionFactCollector,
    PkgMgrFactCollector,
    ServiceMgrFactCollector,
    SshPubKeyFactCollector,
    LinuxNetworkCollector,
)


def find_listening_sockets(wanted: set[int], proc: Path = Path("/proc")) -> dict[int, dict[str, int]]:
    """Return the sockets that listen on the wanted ports: {port: {inode: uid}}."""
    found: dict[int, dict[str, int]] = {}
    for entry in procfs.listening_sockets(proc):
        if entry.local_port in wanted:
            found.setdefault(entry.local_port, {})[str(entry.inode)] = entry.uid
    return found


def read_link_target(link: Path) -> str:
    """Return the target of a link in /proc/PID/fd, or an empty string if the descriptor has been closed."""
    try:
        return os.readlink(link)  # noqa: PTH115 - socket:[1] is not a path
    except OSError:
        return ""


def systemd_unit_of_process(process: Path) -> str:
    """Return the systemd service of a process, or an empty string if it has none."""
    return "".join(procfs.process_service_units(process)[-1:])


def find_socket_processes(inodes: set[str], proc: Path = Path("/proc")) -> dict[str, SocketProcess]:
    """Return the process that holds each socket: pid, name and systemd unit by inode.

    Processes of other users can be seen by root only, and in a container only with CAP_SYS_PTRACE.
    """
    result: dict[str, SocketProcess] = {}
    wanted = {f"socket:[{inode}]": inode for inode in inodes}
    for process in procfs.process_directories(proc) if inodes else ():
        try:
            hit = [wanted[link] for link in map(read_link_target, (process / "fd").iterdir()) if link in wanted]
            if hit:
                who: SocketProcess = {
                    "pid": int(process.name),
                    "name": procfs.process_name(process),
                    "unit": systemd_unit_of_process(process),
                }
                result.update(dict.fromkeys(hit, who))
        except OSError:
            continue  # The process has exited, or access is denied.
    return result


def systemd_units_of_user(uid: int, proc: Path = Path("/proc")) -> list[str]:
    """Return the systemd services in which a user has processes.

    If the process that holds a socket is hidden, these services are the candidates for the socket's owner.
    """
    found = set()
    for process in procfs.process_directories(proc):
        try:
            if process.stat().st_uid == uid:
                found.add(systemd_unit_of_process(process))
        except OSError:
            continue
    return sorted(found - {""})


def find_port_owners(wanted: list[int]) -> dict[str, PortHolder]:
    """Return the owner of each listening port, with the keys ``user``, ``pid``, ``name`` and ``unit``.

    If the owning process is hidden, ``pid`` is 0. The extra key ``units`` then lists the systemd services that run processes as ``user``.
    """
    found = find_listening_sockets(set(wanted))
    who = find_socket_processes({inode for sockets in found.values() for inode in sockets})
    result: dict[str, PortHolder] = {}
    for port, sockets in found.items():
        inode = next((inode for inode in sorted(sockets) if inode in who), min(sockets))
        uid = sockets[inode]
        try:
            user = pwd.getpwuid(uid).pw_name
        except KeyError:
            user = str(uid)
        if inode in who:
            process = who[inode]
            result[str(port)] = {"user": user, "pid": process["pid"], "name": process["name"], "unit": process["unit"]}
        else:
            result[str(port)] = {"user": user, "pid": 0, "name": "", "unit": "", "units": systemd_units_of_user(uid)}
    return result


def usable_memory_mb() -> int:
    """Return the usable memory in MiB: the smaller of the machine's total memory and the cgroup memory limit."""
    text = Path("/proc/meminfo").read_text()
    match = re.search(r"^MemTotal:\s+(\d+) kB", text, re.MULTILINE)
    total = int(match[1]) // 1024 if match else 0
    for name in ("/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"):
        try:
            limit = int(Path(name).read_text().strip()) // 2**20
        except (OSError, ValueError):
            continue
        total = min(total, limit)
    return total


def usable_cores(cgroups: Path = Path("/sys/fs/cgroup")) -> int:
    """Return the number of CPUs that processes may use, within the CPU quota of the host's container."""
    cores = len(os.sched_getaffinity(0))
    for names in (["cpu.max"], ["cpu/cpu.cfs_quota_us", "cpu/cpu.cfs_period_us"]):
        quota, _, period = " ".join(read_text(str(cgroups / name)) for name in names).partition(" ")
        if quota.isdigit() and period.isdigit():
            cores = min(cores, math.ceil(int(quota) / int(period)))
    return cores


def measure_disk_space(path: str) -> DiskSpace:
    """Return the device id and the free MiB of a directory's file system. For a missing directory, use its nearest existing parent."""
    place = Path(path)
    while not place.exists() and place != place.parent:
        place = place.parent
    stat = os.statvfs(place)
    return {"path": path, "device": place.stat().st_dev, "free_mb": stat.f_bavail * stat.f_frsize // 2**20}


def is_mounted_noexec(path: str) -> bool:
    """Return whether a directory, or its nearest existing parent, is mounted noexec."""
    place = Path(path)
    while not place.exists() and place != place.parent:
        place = place.parent
    return bool(os.statvfs(place).f_flag & os.ST_NOEXEC)


def resolve_host_names(names: list[str]) -> dict[str, list[str]]:
    """Return the IPv4 addresses of each name. The list is empty if the lookup fails or times out."""
    results = tcp_probe.look_up_in_parallel(lambda name: tcp_probe.resolve_in_family(name, socket.AF_INET), names, RESOLVE_SECONDS)
    return {name: sorted(addresses or ()) for name, addresses in results.items()}


def read_os_release() -> Distribution:
    """Return name and version from os-release."""
    try:
        text = Path("/etc/os-release").read_text()
    except OSError:
        return {"id": "", "version": "", "name": "unknown"}
    fields = dict(re.findall(r'^([A-Z_]+)="?(.*?)"?$', text, re.MULTILINE))
    return {"id": fields.get("ID", ""), "version": fields.get("VERSION_ID", ""), "name": fields.get("PRETTY_NAME", "")}


def read_java_version(home: str) -> str:
    """Return the Java version from a JRE's `release` file.

    Return "missing" if the JRE has no executable bin/java, and an empty string if the version cannot be read.
    """
    if not home:
        return ""
    if not os.access(Path(home, "bin", "java"), os.X_OK):
        return "missing"
    try:
        match = re.search(r'^JAVA_VERSION="([^"]+)"', Path(home, "release").read_text(), re.MULTILINE)
    except OSError:
        return ""
    return match[1] if match else ""


def python_version(path: str) -> str:
    """Return an interpreter's version, such as "3.11". Return "missing" if it does not run, and an empty string if `path` is empty."""
    if not path:
        return ""
    ask = "import sys; print('%d.%d' % sys.version_info[:2])"
    try:
        done = subprocess.run([path, "-I", "-c", ask], capture_output=True, text=True, timeout=20, check=False, stdin=subprocess.DEVNULL)
    except (OSError, subprocess.SubprocessError):
        return "missing"
    return done.stdout.strip() if done.returncode == 0 else "missing"


def daemon_command_lines(units: list[str]) -> dict[str, list[bytes]]:
    """Return the command line of each unit that runs sparkd or one of Apache's daemons."""
    found = {}
    for unit in units:
        try:
            ask = ["systemctl", "show", "--property=MainPID", "--value", "--", unit]
            done = subprocess.run(ask, capture_output=True, text=True, timeout=20, check=False, stdin=subprocess.DEVNULL)
        except (OSError, subprocess.SubprocessError):
            continue
        pid = done.stdout.strip()
        found[unit] = read_command_line(int(pid)) if pid.isdigit() else []
    return {unit: arguments for unit, arguments in found.items() if detect_daemon_implementation(arguments)}


def installed_spark_version(root: str, link: str) -> str:
    """Return the Spark version that the link points to, or an empty string if the target was not installed by this project."""
    name = Path(os.path.realpath(link)).name if root and Path(link).is_symlink() else ""
    return name.removeprefix("spark-") if name.startswith("spark-") else ""


def query_master(endpoint: str) -> MasterFacts:
    """Return a master's status, active applications and running drivers, or an empty mapping if it does not respond."""
    try:
        page = pages.read_master(endpoint, ASK_SECONDS)
    except pages.PageError:
        return {}
    owners = {entry.id: entry.owner for entries in (page.active_apps, page.active_drivers) for entry in entries}
    return {
        "status": page.status,
        "apps": [{"id": app.id, "name": app.name, "user": app.user} for app in page.active_apps],
        "running_drivers": [driver.id for driver in page.active_drivers if driver.state == "RUNNING"],
        "owners": owners | {f"schedule {name}": owner for name, owner in page.schedules.items()},
    }


def read_text(path: str) -> str:
    """Return the text of a small file, or an empty string if it cannot be read."""
    try:
        return Path(path).read_text().strip() if path else ""
    except (OSError, UnicodeDecodeError):
        return ""


def cpu_flags() -> list[str]:
    """Return the instruction set extensions of the first processor, or an empty list if the kernel lists none."""
    for line in read_text("/proc/cpuinfo").splitlines():
        name, _, value = line.partition(":")
        if name.strip() in ("flags", "Features"):
            return value.split()
    return []


def gather_facts(module: AnsibleModule) -> dict[str, Any]:
    """Return the Ansible facts that the roles use, under the same names as in Ansible's `setup` module.

    Facts about the user and the environment are omitted, because this module runs as root and not as the login user.
    """
    facts: dict[str, Any] = {}
    for collector in COLLECTORS:
        facts |= {f"ansible_{name}": value for name, value in collector().collect(module=module, collected_facts=facts).items()}
    return facts


def collect_host_measurements(wanted: ProbeArguments) -> HostFacts:
    """Return all measurements of this host."""
    command_lines = daemon_command_lines(wanted["units"])
    daemons = {unit: detect_daemon_implementation(arguments) for unit, arguments in command_lines.items()}
    spark_users = find_processes_using_versions(wanted["spark_root"], "spark-", wanted["spark_home"]) if wanted["spark_root"] else []
    return {
        "time": time.time(),
        "root": os.geteuid() == 0,
        "python": list(sys.version_info[:3]),
        "systemd": Path("/run/systemd/system").is_dir(),
        "memory_mb": usable_memory_mb(),
        "cores": os.cpu_count() or 0,
        "usable_cores": usable_cores(),
        "disks": [measure_disk_space(path) for path in wanted["paths"]],
        "ports": find_port_owners(wanted["ports"]),
        "names": resolve_host_names(wanted["names"]),
        "distribution": read_os_release(),
        "myid": read_text(wanted["myid_file"]),
        "java": read_java_version(wanted["java_home"]),
        "sparkd_python": python_version(wanted["sparkd_python"]),
        "machine": platform.machine(),
        "cpu_flags": cpu_flags(),
        "daemons": daemons,
        "sparkd_releases": {unit: release_probe.running_sparkd_release(unit, arguments) for unit, arguments in command_lines.items()},
        "foreign": foreign_probe.probe_foreign_software(wanted["foreign"]),
        "storage": paths_probe.probe_storage_paths(wanted["storage"]),
        "security": security_probe.probe_security_settings(wanted["security"]),
        "accounts": accounts_probe.probe_accounts(wanted["accounts"]),
        "launcher": launcher_probe.probe_launcher_prerequisites(wanted["launcher"]),
        "layout": layout_probe.probe_deployed_layout(wanted["layout"]),
        "deployment": record_file.read_record(),
        "master": query_master(wanted["master_page"]) if wanted["master_page"] and "spark-master.service" in daemons else {},
        "hostname": socket.gethostname(),
        "programs": {name: shutil.which(name) or "" for name in wanted["programs"]},
        "noexec": is_mounted_noexec(wanted["tmp_dir"]) if wanted["tmp_dir"] else False,
        "spark_installed": installed_spark_version(wanted["spark_root"], wanted["spark_home"]),
        "spark_has_connect": bool(wanted["spark_home"]) and any(Path(wanted["spark_home"]).glob(JAR)),
        "spark_has_s3": any(jar for word in ("aws", "s3") for jar in Path(wanted["spark_home"]).glob(f"jars/*{word}*")),
        "python_packages": any(path.name.startswith(("env-", "3.")) for path in Path("/opt/spark-ha/packages").glob("*")),
        "spark_users": cast(list[SparkProcess], spark_users),
    }


def main() -> None:
    """Run the module."""
    module = AnsibleModule(argument_spec=ARGUMENT_SPEC, supports_check_mode=True)
    network_probe.stop_test_listeners()  # The listeners of an interrupted run would occupy the services' ports.
    module.exit_json(changed=False, facts=collect_host_measurements(module.params), ansible_facts=gather_facts(module))


if __name__ == "__main__":
    main()
