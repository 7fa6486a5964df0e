"""Preflight rules for the measurements from the hosts. No I/O."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ...module_utils.formatting import format_name_list
from ...module_utils.install.downloads.sparkd_tree import MACHINES, PYTHONS
from ...module_utils.option_values import as_int
from ...module_utils.preflight.schema.facts import DiskSpace, HostFacts
from ...module_utils.preflight.schema.request import NeedsByHost, Requirements
from ...module_utils.service_definitions import UNITS
from ...module_utils.services.zookeeper_rules import conflicts_with_stored_id, find_duplicate_ids, parse_myid
from . import access_advice
from .model import Problem
from .schema.results import HostResult, ProbesByHost, measured_facts

#: Default minimum memory of a host in MiB.
MEMORY_SPARKD_MB = 512
MEMORY_JVM_MB = 1024


@dataclass(frozen=True)
class Limits:
    """Minimum memory (0 selects a default), free space per file system, maximum clock skew, and minimum Python version."""

    memory_mb: int
    disk_mb: int
    clock_skew_s: float
    python: tuple[int, int] = (3, 11)


def check_host_measurements(
    needs: NeedsByHost,
    measured: ProbesByHost,
    limits: Limits,
    lines: Mapping[str, Mapping[str, Any]],
) -> list[Problem]:
    """Return the problems that prevent the deployment on these hosts.

    ``needs`` has each host's requirements, ``measured`` each host's result of preflight_host,
    ``lines`` the minor versions of Spark with their Java versions.
    """
    found: list[Problem] = []
    for host, result in measured.items():
        if "facts" not in result:
            # A host without Python has no facts, only the "survey" that a shell script collected. That is not a failure unless the result
            # has an error ("trouble"). system.py checks such hosts.
            found += [_probe_failure_problem(host, result)] if "trouble" in result or "survey" not in result else []
            continue
        need = needs.get(host)
        facts = result["facts"]
        if not need:
            continue
        if "external_error" in result:
            fix = "correct zookeeper_external, or change the configuration of that ensemble."
            found.append(Problem((host,), "zookeeper_external", need["external"], result["external_error"], fix))
        found += [
            *_check_root_systemd_and_python(host, facts, limits),
            *_check_memory_and_disk_space(host, need, facts, limits),
            *_check_clock_skew(host, result, limits),
            *_check_ports_are_free(host, need, facts),
            *_check_name_resolution(host, need, facts),
            *_check_java_home(host, need, facts, lines),
            *_check_sparkd_platform(host, need, facts),
            *_check_programs_and_tmp_dir(host, need, facts),
        ]
    found += _check_zookeeper_ids(needs, measured)
    found += _check_daemon_type_change(needs, measured)
    return found


def probe_failure_problems(measured: ProbesByHost) -> list[Problem]:
    """Return a problem for each host whose probe failed."""
    return [_probe_failure_problem(host, result) for host, result in measured.items() if "trouble" in result]


def changes_daemon_implementation(needs: NeedsByHost, measured: ProbesByHost) -> bool:
    """Return whether the run would replace one daemon implementation with the other."""
    return any(need["migrating"] for need in needs.values()) or any(_check_daemon_type_change(needs, measured))


def _probe_failure_problem(host: str, result: HostResult) -> Problem:
    """Return the reason why a host's probe failed, with a matching fix."""
    trouble = str(result.get("trouble", "no answer"))
    low = trouble.lower()
    if result.get("python_failed"):
        return Problem((host,), "Python", "not installed", trouble, "correct the cause, and run the playbook again.")
    access_fix = access_advice.suggest_login_fix(trouble)
    if access_fix:
        fix = access_fix
    elif result.get("unreached"):
        fix = access_advice.UNREACHABLE_FIX
    elif "become" in low or "privilege" in low:
        fix = "check ansible_become_method and its password, which --ask-become-pass asks for."
    elif "python" in low or "interpreter" in low:
        fix = "remove ansible_python_interpreter, or set it to Python 3.11 or later."
    else:
        fix = f"try: ansible {host} -m ansible.builtin.ping -b -vvv"
    what = "unreachable" if result.get("unreached") else "no answer"
    return Problem((host,), what, "", trouble, fix)


def _check_root_systemd_and_python(host: str, facts: HostFacts, limits: Limits) -> Iterator[Problem]:
    """Check root access, systemd and the Python version."""
    if not facts["root"]:
        yield Problem(
            (host,), "ansible_become", "", "The roles need root privileges but did not get them.", "allow ansible_user to use sudo."
        )
    if not facts["systemd"]:
        yield Problem((host,), "systemd", "not running", "The daemons require systemd.", "use a host that boots with systemd.")
    if tuple(facts["python"][:2]) < limits.python:
        version = ".".join(str(part) for part in facts["python"])
        oldest = ".".join(str(part) for part in limits.python)
        yield Problem(
            (host,),
            "ansible_python_interpreter",
            f"Python {version}",
            f"The roles' modules and PySpark 4.3 require Python {oldest} or later.",
            "remove ansible_python_interpreter, so that the roles find or install a newer Python.",
        )


def _check_memory_and_disk_space(host: str, need: Requirements, facts: HostFacts, limits: Limits) -> Iterator[Problem]:
    """Check the memory, and the free space of each file system."""
    memory_mb = limits.memory_mb or (MEMORY_SPARKD_MB if need["sparkd_python"] else MEMORY_JVM_MB)
    if facts["memory_mb"] < memory_mb:
        yield Problem(
            (host,),
            "preflight_min_memory_mb",
            str(memory_mb),
            f"The host has {facts['memory_mb']} MiB of memory, too little for its daemons.",
            "add memory to the host, or lower preflight_min_memory_mb.",
        )
    by_device: dict[int, list[DiskSpace]] = {}
    for disk in facts["disks"]:
        by_device.setdefault(disk["device"], []).append(disk)
    for disks in by_device.values():
        if disks[0]["free_mb"] < limits.disk_mb:
            yield Problem(
                (host,),
                "preflight_min_disk_mb",
                str(limits.disk_mb),
                f"Only {disks[0]['free_mb']} MiB are free for {format_name_list([disk['path'] for disk in disks])}.",
                "free up disk space, move the directories (spark_install_root, spark_state_dir, ...), or lower preflight_min_disk_mb.",
            )


def clock_skew(between: Sequence[float], host_time: float) -> float:
    """Return a lower bound for the host's clock skew, in seconds.

    `between` has the controller's time before and after the probe. The result is 0 if `host_time` lies in that interval.
    """
    before, after = between
    if host_time < before:
        return host_time - before
    return max(0.0, host_time - after)


def _check_clock_skew(host: str, result: HostResult, limits: Limits) -> Iterator[Problem]:
    skew = clock_skew(result["between"], result["facts"]["time"])
    if abs(skew) > limits.clock_skew_s:
        yield Problem(
            (host,),
            "preflight_max_clock_skew_s",
            f"{limits.clock_skew_s:g}",
            f"The host's clock is {abs(skew):.1f} s {'behind' if skew < 0 else 'ahead of'} the controller's.",
            "synchronize both clocks with NTP (chrony or systemd-timesyncd).",
        )


def _check_ports_are_free(host: str, need: Requirements, facts: HostFacts) -> Iterator[Problem]:
    """Find required ports that are held by a process outside the project's units."""
    for entry in need["ports"]:
        holder = facts["ports"].get(str(entry["port"]))
        if holder is None or {holder["unit"], *holder.get("units", ())} & set(UNITS):
            continue
        if holder["pid"]:
            who = f"{holder['name']} (pid {holder['pid']}{', unit ' + holder['unit'] if holder['unit'] else ''})"
        else:
            who = f"a process of user {holder['user']}"
        yield Problem(
            (host,),
            entry["variable"],
            str(entry["port"]),
            f"{who} already listens on this port, which {entry['what']} needs.",
            f"stop that process, or set {entry['variable']} of {host} to a free port.",
        )


def _check_name_resolution(host: str, need: Requirements, facts: HostFacts) -> Iterator[Problem]:
    """Find peer names that resolve wrongly or not at all. This applies only if the roles do not manage /etc/hosts."""
    for name, address in need["names"].items():
        found = facts["names"].get(name, [])
        fix = "let the roles write /etc/hosts (names_manage_etc_hosts: true), or correct the DNS."
        if not found:
            yield Problem((host,), "cluster_address", name, "The host cannot resolve this peer name.", fix)
        elif any(item.startswith("127.") for item in found):
            yield Problem((host,), "cluster_address", name, f"This peer name resolves to loopback ({format_name_list(found)}).", fix)
        elif address and address not in found:
            yield Problem(
                (host,), "cluster_address", name, f"The name resolves to {format_name_list(found)}, not to cluster_ip {address}.", fix
            )


def _check_java_home(
    host: str,
    need: Requirements,
    facts: HostFacts,
    lines: Mapping[str, Mapping[str, Any]],
) -> Iterator[Problem]:
    """Check that java_home contains a Java version that this Spark supports."""
    wanted_lines = [".".join(version.split(".")[:2]) for version in (need["spark_version"], *need["extra_versions"])]
    if not need["spark_version"]:
        # The role java applies spark_version also to a host that runs only ZooKeeper, whose agent needs Java 17.
        wanted_lines = need["runtimes"]["spark"][:1]
    if not wanted_lines or any(line not in lines for line in wanted_lines):
        return
    line = " and ".join(wanted_lines)
    fits = [int(version) for version in lines[wanted_lines[0]]["java"] if all(version in lines[one]["java"] for one in wanted_lines)]
    wanted = " or ".join(str(version) for version in fits)
    other = "spark_version" if len(wanted_lines) == 1 else "spark_version, or remove a version from spark_extra_versions"
    if need["java_home"]:
        if facts["java"] == "missing":
            yield Problem(
                (host,),
                "java_home",
                need["java_home"],
                "The directory has no bin/java.",
                f"point java_home to a JRE {wanted}, or remove the variable.",
            )
        major = as_int(facts["java"].split(".")[0]) if facts["java"] else None
        if major is not None and major not in fits:
            yield Problem(
                (host,),
                "java_home",
                need["java_home"],
                f"The directory contains Java {facts['java']}, but Spark {line} requires Java {wanted}.",
                f"point java_home to a JRE {wanted}, or choose another {other}.",
            )


def _check_sparkd_platform(host: str, need: Requirements, facts: HostFacts) -> Iterator[Problem]:
    """Check that sparkd supports the host's Python version and architecture."""
    path, version = need["sparkd_python"], facts["sparkd_python"]
    if not path:
        return
    security = need["security"]
    or_apache = "" if security["secure"] or security["zookeeper_tls"] else ", or set spark_daemons: apache"
    if version not in PYTHONS:
        yield Problem(
            (host,),
            "sparkd_python",
            path,
            f"The interpreter is {'missing' if version in ('', 'missing') else f'Python {version}'}; "
            f"sparkd supports {format_name_list(PYTHONS)}.",
            f"remove sparkd_python, so that the roles find or install a supported Python{or_apache}.",
        )
    if facts["machine"] not in MACHINES:
        yield Problem(
            (host,),
            "spark_daemons",
            "sparkd",
            f"The host's architecture is {facts['machine']}, but sparkd's pinned packages support only {format_name_list(MACHINES)}.",
            f"use another host{or_apache}.",
        )


def _check_programs_and_tmp_dir(host: str, need: Requirements, facts: HostFacts) -> Iterator[Problem]:
    """Check that the required programs exist, and that Java can load libraries from the temporary directory."""
    found = facts["programs"]
    for name, variable in need["programs"].items():
        if variable == "spark_python" and found.get(name) == "":
            yield Problem(
                (host,),
                variable,
                name,
                'This program does not exist, so every PySpark application would fail with "No such file or directory".',
                f"install the program on the host, or remove {variable} to use the Python that the roles provide.",
            )
    if facts["noexec"]:
        yield Problem(
            (host,),
            "spark_tmp_dir",
            need["tmp_dir"],
            "The directory is mounted noexec. Spark loads native libraries from it, so every job with a shuffle would hang.",
            "set spark_tmp_dir to a directory on another file system, for example /var/lib/spark/tmp. The role creates it on all hosts.",
            # Only warn if daemons already run on this host, so that an existing cluster can still be updated.
            warning=bool(facts["daemons"]),
        )


def _check_zookeeper_ids(needs: NeedsByHost, measured: ProbesByHost) -> Iterator[Problem]:
    """Find ZooKeeper server ids that differ from the stored id, or that two hosts share."""
    kept = {host: parse_myid(result["facts"]["myid"] or "") for host, result in measured.items() if "facts" in result}
    ids: dict[str, int] = {}
    for host, need in needs.items():
        asked, has = need["myid"], kept.get(host)
        if conflicts_with_stored_id(asked, has):
            yield Problem(
                (host,),
                "zookeeper_myid",
                str(asked),
                f"The host already has server id {has} ({need['myid_file']}). If the id changed, the server's votes would count twice.",
                f"set zookeeper_myid: {has}, or remove the variable to keep the stored id.",
            )
        final = asked or has
        if final and need["myid_file"]:
            ids[host] = final
    for number, hosts in find_duplicate_ids(ids).items():
        if not all(needs[host]["myid"] for host in hosts):
            yield Problem(
                tuple(hosts),
                "zookeeper_myid",
                str(number),
                f"{format_name_list(hosts)} have the same server id (stored in myid or set in the inventory).",
                "set a different zookeeper_myid for the host that joined last.",
            )


def _check_daemon_type_change(needs: NeedsByHost, measured: ProbesByHost) -> Iterator[Problem]:
    """Warn if the running daemon implementation differs from spark_daemons, because the run would replace it."""
    hosts: dict[tuple[str, str], list[str]] = {}
    for host, facts in measured_facts(measured).items():
        wanted = needs[host]["daemons"] if needs.get(host) else ""
        for kind in sorted(set(facts["daemons"].values()) - {wanted}) if wanted else ():
            hosts.setdefault((kind, wanted), []).append(host)
    for (kind, wanted), names in hosts.items():
        yield Problem(
            tuple(names),
            "spark_daemons",
            wanted,
            f"These hosts run {kind} daemons. This run replaces them with {wanted} daemons, unless applications or drivers are active.",
            f"if you do not want that (for example, after playbooks/migrate.yml), set spark_daemons: {kind} in the inventory.",
            warning=True,
        )
