"""Preflight rules for software on the hosts that this project did not install. No I/O."""

import dataclasses
from collections.abc import Iterator

from ...module_utils.formatting import format_name_list
from ...module_utils.option_values import as_bool
from ...module_utils.ownership import claims
from ...module_utils.ownership.survey import UNITS
from ...module_utils.ownership.takeover import BACKUPS
from ...module_utils.preflight.schema.facts import ForeignConflict, HostFacts
from ...module_utils.preflight.schema.request import ForeignRequest, NeedsByHost, RequiredPort, Requirements
from .model import KNOWN_GROUPS, Inventory, Problem
from .schema.results import ProbesByHost

CONSENT = "run once with -e takeover_replace=true"
GUIDE = "See docs/moving-from-a-hand-built-cluster.md."
#: For each kind of conflict: the problem, the fix that keeps the other software, and what takeover_replace would do.
TEXTS = {
    "unit": ("This project did not create this service: {detail}.", "remove the service", "stop, back up and replace the service"),
    "drop-in": ("This drop-in overrides this project's {detail}.", "remove the file", "move the file to the backup directory"),
    "file": ("This project did not create this file, and would overwrite it.", "remove the file", "back up and replace the file"),
    "installation": (
        "This project did not create this installation, and would install its own software at the same path.",
        "remove the installation",
        "move the installation to the backup directory",
    ),
    "data": (
        "The directory contains data that this project did not create ({detail}).",
        "empty the directory",
        "move the data to the backup directory and start without it",
    ),
    "profile": (
        "This profile selects another installation in login shells: {detail}.",
        "remove these settings",
        "back up the file and disable these settings",
    ),
    "command": (
        "This command starts another Spark, and precedes this project's commands on PATH.",
        "remove the command",
        "move the command to the backup directory",
    ),
}
#: The problem and the fix for an existing account. takeover_replace does not apply, because existing accounts are never changed.
ACCOUNT_TEXTS = {
    "shell": (
        "The existing account has the shell {detail}, which does not allow ssh logins between the hosts.",
        "set spark_user to a new account, run usermod --shell /bin/bash {path} on the host, or set ssh_trust_verify: false.",
    ),
    "home": (
        "The existing account's home {detail} cannot store ssh keys, because it is missing or is one of Spark's root-owned directories.",
        "set spark_user to a new account, or give {path} a separate home directory.",
    ),
    "new home": (
        "The account {detail} does not exist, and root cannot create its home directory here, as on NFS with root_squash.",
        "create the account and its home in your directory service, or set spark_user_home to a local directory.",
    ),
}


def build_probe_request(inventory: Inventory, host: str) -> ForeignRequest:
    """Return the locations and the accounts that the host's roles use."""
    get = inventory.values[host].get
    logins = all(as_bool(get(name)) is not False for name in ("ssh_trust_enabled", "ssh_trust_verify"))
    result: ForeignRequest = {"replace": bool(as_bool(get("takeover_replace"))), "logins": logins}
    if host in inventory.spark_hosts():
        groups = [group for group in KNOWN_GROUPS if host in inventory.hosts_in_group(group)]
        line = inventory.lines.get(".".join(str(get("spark_version")).split(".")[:2]), {})
        result["spark"] = claims.build_spark_claims(get, claims.spark_units_for_groups(get, groups), str(line.get("scala", "")))
    if host in inventory.zookeeper_hosts():
        result["zookeeper"] = claims.build_zookeeper_claims(get)
    return result


def check_software_conflicts(needs: NeedsByHost, measured: ProbesByHost) -> list[Problem]:
    """Return the problems that the probes found. Hosts with the same problem share one entry."""
    hosts: dict[Problem, list[str]] = {}
    for host, result in measured.items():
        for problem in dict.fromkeys(_host_conflict_problems(needs[host], result["facts"])):
            hosts.setdefault(problem, []).append(host)
    return [dataclasses.replace(problem, hosts=tuple(names)) for problem, names in hosts.items()]


def _host_conflict_problems(need: Requirements, facts: HostFacts) -> Iterator[Problem]:
    found = facts["foreign"]
    if not found:
        return
    listeners = _ports_held_by_foreign_units(need, facts)
    for conflict in found["conflicts"]:
        if conflict["kind"] not in ACCOUNT_TEXTS:
            ports = [str(entry["port"]) for entry in listeners.pop(conflict["path"], ())]
            yield _conflict_to_problem(conflict, ports, need["foreign"]["replace"])
        elif conflict["kind"] != "shell" or need["foreign"]["logins"]:
            problem, fix = (text.format(**conflict) for text in ACCOUNT_TEXTS[conflict["kind"]])
            yield Problem((), conflict["variable"], conflict["path"], problem, fix)
    for unit, entries in listeners.items():
        for entry in entries:
            problem = f"{unit}, which this project did not create, already listens on this port, which {entry['what']} needs."
            fix = f"stop {unit} and any process that it leaves running, or set {entry['variable']} to a free port."
            yield Problem((), entry["variable"], str(entry["port"]), problem, fix)


def _ports_held_by_foreign_units(need: Requirements, facts: HostFacts) -> dict[str, list[RequiredPort]]:
    """Return the required ports that are in use, by unit. Only other software's units that have one of this project's names count."""
    found: dict[str, list[RequiredPort]] = {}
    for entry in need["ports"]:
        holder = facts["ports"].get(str(entry["port"]))
        if not holder:
            continue
        units = {holder["unit"], *holder.get("units", ())} & set(UNITS)
        if units and not units & set(facts["foreign"]["units"]):
            found.setdefault(min(units), []).append(entry)
    return found


def _conflict_to_problem(conflict: ForeignConflict, ports: list[str], has_consent: bool) -> Problem:
    kind, variable = conflict["kind"], conflict["variable"]
    problem, keep, effect = (text.format(**conflict) for text in TEXTS[kind])
    problem += f" The service listens on port {format_name_list(ports)}." if ports else ""
    if kind == "unit" and conflict["component"] == "zookeeper":
        keep = "set zookeeper_external to use this ZooKeeper, choose other hosts for the group zookeeper"
    elif variable == "spark_conf_files":
        keep = f"copy the content that you need into spark_conf_files and {keep}"
    elif variable:
        keep = f"set {variable} to another path, {keep}"
    subject = (variable or f"foreign {kind}", conflict["path"])
    if conflict["obstacle"]:
        fix = f"set {variable} to a dedicated directory, or stop the other software and move its files away."
        return Problem((), *subject, f"{problem} {conflict['obstacle']}", fix)
    if kind == "drop-in" and conflict["warning"]:
        return Problem((), *subject, problem, "remove the file if the override is not intended.", warning=True)
    if has_consent:
        return Problem((), *subject, problem, f"none. takeover_replace is set, so this run will {effect} ({BACKUPS}).", warning=True)
    return Problem((), *subject, problem, f"{keep}, or {CONSENT} to {effect}. {GUIDE}", warning=conflict["warning"])
