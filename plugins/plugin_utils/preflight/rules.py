"""Preflight rules for the whole inventory: groups, masters, the ensemble, ports and versions. No I/O.

Each rule is a function that takes the inventory and returns the problems that it finds. `run_inventory_checks` runs all rules, so that the
user sees every problem in one report.
"""

import re
from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Any

from ...module_utils import service_definitions
from ...module_utils.formatting import format_name_list
from ...module_utils.option_values import as_bool, as_int
from ...module_utils.services.zookeeper_rules import MAX_ID, MIN_ID, find_duplicate_ids, is_valid_server_id, lowest_free_id
from . import (
    accounts,
    auto_size,
    connectors,
    host_loss,
    inheritance,
    launcher,
    meanings,
    notifications,
    port_ranges,
    queues,
    security,
    security_settings,
    single_sign_on,
    table_catalog,
    timers,
    zookeeper_release,
)
from . import addresses as preflight_addresses
from . import connect as preflight_connect
from . import defaults as preflight_defaults
from . import history as preflight_history
from . import lines as preflight_lines
from . import paths as preflight_paths
from . import settings as preflight_settings
from . import sources as preflight_sources
from . import warehouse as preflight_warehouse
from .model import KNOWN_GROUPS, Inventory, Problem, find_typo_correction, format_value
from .values import check_values

#: Group names that other tools use, and their equivalents here.
OTHER_NAMES = {
    "masters": "spark_masters",
    "workers": "spark_workers",
    "slaves": "spark_workers",
    "spark_slaves": "spark_workers",
    "clients": "spark_clients",
    "edge": "spark_clients",
    "gateway": "spark_clients",
    "zk": "zookeeper",
    "zoo": "zookeeper",
    "zookeepers": "zookeeper",
}

#: Some Windows editors write this mark at the start of a file.
BYTE_ORDER_MARK = "\ufeff"

MOVE_FILES = "move jars, configuration files and templates to a directory beside the inventory's, and refer to them as ../files/NAME."

_HOST_PORT = re.compile(r"^(?P<host>[A-Za-z0-9_.-]+|\[[0-9A-Fa-f:.]+\]):(?P<port>[0-9]{1,5})$")
_CHROOT = re.compile(r"^(/[^/\s,]+)+$")


def run_inventory_checks(inventory: Inventory) -> list[Problem]:
    """Return all problems of an inventory, with warnings last. Add a new inventory check to this list."""
    insecure = security_settings.check_insecure_settings(inventory)
    reported = {problem.variable for problem in insecure if not problem.warning}
    found = [
        *_check_inventory_groups(inventory),
        *check_values(inventory),
        *_check_master_election_mode(inventory),
        *launcher.check_job_limits_setting(inventory),
        *_check_zookeeper_ensemble_size(inventory),
        *_check_external_zookeeper(inventory),
        *_check_znode_path(inventory),
        *_check_zookeeper_ids(inventory),
        *_check_session_timeouts(inventory),
        *host_loss.check_timeouts(inventory),
        *preflight_addresses.check_inventory(inventory),
        *_check_port_conflicts(inventory),
        *_check_port_ranges(inventory),
        *preflight_history.check_event_log_settings(inventory),
        *preflight_connect.check_inventory(inventory),
        *preflight_warehouse.check_warehouse_settings(inventory),
        *table_catalog.check_catalog_settings(inventory),
        *connectors.check_inventory(inventory),
        *preflight_lines.check_spark_and_java_versions(inventory),
        *preflight_paths.check_inventory_paths(inventory),
        *preflight_sources.check_software_sources(inventory),
        *zookeeper_release.check_zookeeper_release(inventory),
        *accounts.check_inventory(inventory),
        *security.check_security_variables(inventory),
        *single_sign_on.check_oidc_settings(inventory),
        *insecure,
        *(problem for problem in preflight_settings.check_daemon_settings(inventory) if problem.variable not in reported),
        *preflight_defaults.check_spark_defaults(inventory),
        *inheritance.check_inherited_defaults(inventory),
        *auto_size.check_inventory(inventory),
        *queues.check_queues(inventory),
        *timers.check_backup_timer(inventory),
        *timers.check_heartbeat_urls(inventory),
        *notifications.check_notification_urls(inventory),
    ]
    reported = {problem.variable for problem in found}
    found += [problem for problem in meanings.check_setting_values(inventory) if problem.variable not in reported]
    return sorted(found, key=lambda problem: problem.warning)


def check_misspelled_groups(inventory: Inventory) -> Iterator[Problem]:
    """Find groups whose name is probably meant to be that of a cluster group."""
    for group, hosts in inventory.groups.items():
        if group in (*KNOWN_GROUPS, "all", "ungrouped") or group in inventory.other_groups or not hosts:
            continue
        if set(inventory.related.get(group, ())) & set(KNOWN_GROUPS):
            continue  # A parent or child of a cluster group is intentional and not a typo.
        typo = find_typo_correction(group, KNOWN_GROUPS)
        meant = typo or OTHER_NAMES.get(group)
        if not meant or all(host in inventory.hosts_in_group(meant) for host in hosts):
            continue  # No cluster group has a similar name, or all these hosts are also in the similarly named cluster group.
        # Generic names such as "workers" or "gateway" may belong to other systems in a shared inventory.
        generic = not typo and group not in ("slaves", "spark_slaves")
        if generic and inventory.hosts_in_group(meant):
            continue
        yield Problem(
            tuple(hosts),
            f"group {group}",
            "",
            f"No play uses a group of this name. The groups are {format_name_list(KNOWN_GROUPS)}.",
            f"did you mean {meant}? If the name is intentional, add it to preflight_other_groups.",
            warning=generic and meant in ("spark_clients", "zookeeper"),  # A cluster can work without these two groups.
        )


def _check_inventory_groups(inventory: Inventory) -> Iterator[Problem]:
    """Find misspelled groups, hosts without a group, and an inventory without a master."""
    marked = [name for name in (*inventory.groups, *inventory.hosts_in_group("all")) if BYTE_ORDER_MARK in name]
    if marked:
        yield Problem(
            (),
            "inventory",
            format_value("", marked[0].replace(BYTE_ORDER_MARK, "\\ufeff")),
            "The inventory file begins with a byte-order mark, which Ansible treats as part of the first line.",
            "save the file as UTF-8 without a byte-order mark, or run: sed -i '1s/^\\xef\\xbb\\xbf//' FILE",
        )
        return
    yield from check_misspelled_groups(inventory)
    ignored = {host for group in inventory.other_groups for host in inventory.hosts_in_group(group)}
    grouped = {host for group, hosts in inventory.groups.items() if group not in ("all", "ungrouped") for host in hosts}
    # Allow localhost without a group. Users list it in the inventory only to set the controller's connection variables.
    accepted = ignored | grouped | {"localhost", "127.0.0.1"}
    lost = [host for host in inventory.hosts_in_group("all") if host not in accepted]
    if any(re.search(r"[<>={}]", host) for host in lost):
        problem = "Ansible has read the lines of a file in the inventory's directory as hosts."
        yield Problem((), "inventory", format_value("", format_name_list(lost, 3)), problem, MOVE_FILES)
    elif lost:
        yield Problem(
            tuple(lost),
            "groups",
            format_name_list(lost),
            "These hosts are in no group, so nothing would be installed on them.",
            f"add each host to one or more of {format_name_list(KNOWN_GROUPS)}. To ignore a host, add it to any other group, "
            "or add ungrouped to preflight_other_groups.",
        )
    if not inventory.hosts_in_group("spark_masters"):
        yield Problem(
            (),
            "group spark_masters",
            "empty",
            "A cluster needs at least one master.",
            "add one host, or two for high availability, to the group spark_masters.",
        )
    elif not inventory.hosts_in_group("spark_workers"):
        yield Problem(
            (),
            "group spark_workers",
            "empty",
            "There is no worker, so applications would wait for resources forever.",
            "add at least one host to the group spark_workers.",
            warning=True,
        )


def _recovery_modes(inventory: Inventory) -> set[str]:
    """Return the recovery modes that the Spark hosts have."""
    return {str(value) for value, _ in inventory.group_hosts_by_value("spark_recovery_mode", inventory.spark_hosts())}


def _check_master_election_mode(inventory: Inventory) -> Iterator[Problem]:
    """Reject several masters in a recovery mode without leader election.

    Apache's Master elects a leader only through ZooKeeperLeaderElectionAgent. In every other mode, MonarchyLeaderAgent makes each master
    a leader, even if the masters share a directory. sparkd can also elect a leader through a lock in a shared directory.
    """
    masters = inventory.hosts_in_group("spark_masters")
    sparkd = _uses_sparkd(inventory)
    for mode in sorted(_recovery_modes(inventory) - {"ZOOKEEPER"}):
        if len(masters) < 2 or mode not in ("NONE", "FILESYSTEM"):
            continue
        if mode == "FILESYSTEM" and sparkd:
            yield from _check_shared_recovery_directory(inventory, masters)
            continue
        shared = " A shared recovery directory does not prevent this." if mode == "FILESYSTEM" else ""
        yield Problem(
            tuple(masters),
            "spark_recovery_mode",
            format_value("spark_recovery_mode", mode),
            f"This mode has no leader election, so with {len(masters)} masters ({format_name_list(masters)}) the cluster would have "
            f"{len(masters)} leaders.{shared}",
            "set spark_recovery_mode: ZOOKEEPER, or keep only one host in the group spark_masters.",
        )


def _uses_sparkd(inventory: Inventory) -> bool:
    """Return whether the cluster uses sparkd."""
    return any(inventory.host_variable(host, "spark_daemons") == "sparkd" for host in inventory.cluster_hosts())


def _check_shared_recovery_directory(inventory: Inventory, masters: list[str]) -> Iterator[Problem]:
    """Reject several masters unless they use one recovery directory that is declared as shared."""
    directories = [str(value) for value, _ in inventory.group_hosts_by_value("spark_recovery_directory", masters)]
    if len(directories) > 1:
        yield Problem(
            tuple(masters),
            "spark_recovery_directory",
            format_name_list(directories),
            f"The {len(masters)} masters use different directories, so each master would become a leader.",
            "set the same spark_recovery_directory for all masters, on a shared file system.",
        )
    apart = [host for host in masters if not as_bool(inventory.host_variable(host, "spark_recovery_shared", False))]
    if apart:
        yield Problem(
            tuple(apart),
            "spark_recovery_shared",
            "false",
            f"In mode FILESYSTEM, the {len(masters)} masters ({format_name_list(masters)}) elect a leader through a lock in "
            f"spark_recovery_directory. If that directory is local to each host, the cluster has {len(masters)} leaders.",
            "if all masters share the directory (for example, over NFS 4), set spark_recovery_shared: true. Otherwise set "
            "spark_recovery_mode: ZOOKEEPER, or keep only one host in the group spark_masters.",
        )


def _check_zookeeper_ensemble_size(inventory: Inventory) -> Iterator[Problem]:
    """Check that an ensemble exists if the masters need one, and check its size."""
    members = inventory.zookeeper_hosts()
    external = any(inventory.host_variable(host, "zookeeper_external") for host in inventory.cluster_hosts())
    if "ZOOKEEPER" in _recovery_modes(inventory) and not members and not external:
        yield Problem(
            tuple(inventory.hosts_in_group("spark_masters")),
            "spark_recovery_mode",
            '"ZOOKEEPER"',
            "This mode needs a ZooKeeper ensemble, but the group zookeeper is empty and zookeeper_external is not set.",
            "add 3 hosts (1 for a trial) to the group zookeeper, or set zookeeper_external: host:2181,host:2181,host:2181. "
            "With a single master, you can set spark_recovery_mode: FILESYSTEM instead.",
        )
    if len(members) == 2:
        yield Problem(
            tuple(members),
            "group zookeeper",
            "2 hosts",
            "An ensemble of 2 servers loses its quorum when either server fails, so it is less available than a single server.",
            "use 1 or 3 hosts in the group zookeeper.",
        )
    elif members and len(members) % 2 == 0:
        yield Problem(
            tuple(members),
            "group zookeeper",
            f"{len(members)} hosts",
            f"An ensemble of {len(members)} servers tolerates no more failures than an ensemble of {len(members) - 1}.",
            f"use {len(members) - 1} or {len(members) + 1} hosts in the group zookeeper.",
            warning=True,
        )


def find_connect_string_error(text: str) -> str | None:
    """Return the error in a ZooKeeper connect string (host:port,host:port/chroot), or None if it is valid.

    The rules are those of ZooKeeper's ConnectStringParser, except that ports are mandatory.
    """
    if text != text.strip() or re.search(r"\s", text):
        return "it contains whitespace"
    servers, slash, path = text.partition("/")
    if slash and "," in path:
        return "the chroot must appear only once, after the last server"
    if slash and not _CHROOT.match(slash + path):
        return f"{slash + path!r} is not a valid chroot, such as /name or /name/name"
    for server in servers.split(","):
        match = _HOST_PORT.match(server)
        if not match:
            return f"{server!r} is not host:port" if server else "there is an empty entry between commas"
        if not 1 <= int(match["port"]) <= 65535:
            return f"port {match['port']} is not between 1 and 65535"
    if len(set(servers.split(","))) != len(servers.split(",")):
        return "a server is listed twice"
    return None


def _check_external_zookeeper(inventory: Inventory) -> Iterator[Problem]:
    """Check the connect string of an existing ensemble."""
    for value, hosts in inventory.group_hosts_by_value("zookeeper_external", inventory.cluster_hosts()):
        connect = ",".join(map(str, value)) if isinstance(value, list) else str(value or "")
        wrong = find_connect_string_error(connect) if connect else None
        if wrong:
            yield Problem(
                hosts,
                "zookeeper_external",
                format_value("zookeeper_external", connect),
                f"This is not a valid connect string: {wrong}.",
                "write host:2181,host:2181,host:2181, with a chroot such as /spark-ha after the last port if you use one.",
            )

        named = {re.split("[:/]", str(server))[0] for server in value} if isinstance(value, list) else set()
        own = [host for host in inventory.hosts_in_group("zookeeper") if named & {host, inventory.host_variable(host, "cluster_address")}]
        if own:
            yield Problem(
                tuple(own),
                "zookeeper_external",
                format_value("", value),
                "The value names hosts of the group zookeeper, but the roles do not manage that group when zookeeper_external is set.",
                "remove the variable to let this project manage the ensemble, or remove these hosts from the group zookeeper.",
                warning=True,
            )


def _check_znode_path(inventory: Inventory) -> Iterator[Problem]:
    """Check the path of the znode under which the masters store their records."""
    for value, hosts in inventory.group_hosts_by_value("spark_zookeeper_dir", inventory.hosts_in_group("spark_masters")):
        if inventory.host_variable(hosts[0], "spark_recovery_mode") == "ZOOKEEPER" and not _CHROOT.fullmatch(str(value)):
            fix = f"write spark_zookeeper_dir: /{str(value).strip('/ ') or 'spark'}."
            yield Problem(
                hosts, "spark_zookeeper_dir", format_value("", value), "A znode path must start with / and must not end with /.", fix
            )


def _check_zookeeper_ids(inventory: Inventory) -> Iterator[Problem]:
    """Check that explicit server ids are unique and in range. values.py reports a value that is not a number."""
    ids = {host: number for host in inventory.zookeeper_hosts() if (number := as_int(inventory.host_variable(host, "zookeeper_myid")))}
    for host, number in ids.items():
        if not is_valid_server_id(number):
            problem = f"A server id must be between {MIN_ID} and {MAX_ID}."
            yield Problem((host,), "zookeeper_myid", str(number), problem, "choose an unused id in that range.")
    for number, hosts in find_duplicate_ids(ids).items():
        yield Problem(
            tuple(hosts),
            "zookeeper_myid",
            str(number),
            f"{format_name_list(hosts)} have the same server id, but ZooKeeper requires unique ids.",
            f"give each host of the group zookeeper its own zookeeper_myid; {lowest_free_id(ids.values())} is free.",
        )


def _check_session_timeouts(inventory: Inventory) -> Iterator[Problem]:
    """Check that ZooKeeper's maximum session timeout is not below its minimum, which defaults to 2 ticks (QuorumPeerConfig)."""
    names = ("zookeeper_tick_time_ms", "zookeeper_session_timeout_min_ms", "zookeeper_session_timeout_max_ms")
    seen: dict[tuple[Any, ...], list[str]] = {}
    for host in inventory.zookeeper_hosts():
        seen.setdefault(tuple(as_int(inventory.host_variable(host, name)) for name in names), []).append(host)
    for (tick, low, high), hosts in seen.items():
        if tick is not None and tick <= 0:
            yield Problem(tuple(hosts), names[0], str(tick), "The tick time must be greater than 0 ms.", f"set {names[0]}: 500.")
            continue
        if not high or high < 0:
            continue
        if low and low > 0:
            if low > high:
                yield Problem(
                    tuple(hosts),
                    names[2],
                    str(high),
                    f"The value is less than {names[1]} ({low}), so ZooKeeper would not start.",
                    f"set {names[2]} to {low} or more, or {names[1]} to {high} or less.",
                )
        elif tick and high < 2 * tick:
            yield Problem(
                tuple(hosts),
                names[2],
                str(high),
                f"The value is less than ZooKeeper's minimum session timeout of 2 ticks of {tick} ms, so ZooKeeper would not start.",
                f"set {names[2]} to {2 * tick} or more, or {names[0]} to {high // 2} or less.",
            )


def host_listening_ports(inventory: Inventory, host: str) -> list[tuple[int, str, str, str]]:
    """Return (port, variable, description, main unit) for each listener on a host. Ports that the system assigns are omitted."""
    groups = [service.group for service in inventory.host_services(host)]
    found = service_definitions.host_listening_ports(groups, inventory.values.get(host, {}).get)
    return [(number, port.variable, port.title, service.main_unit) for number, port, service in found]


def _check_port_conflicts(inventory: Inventory) -> Iterator[Problem]:
    """Find ports that two daemons of one host would both listen on, and privileged ports."""
    seen: dict[tuple[int, tuple[tuple[str, str], ...]], list[str]] = {}
    for host in inventory.cluster_hosts():
        users: dict[int, list[tuple[str, str]]] = {}
        for port, variable, what, _ in host_listening_ports(inventory, host):
            users.setdefault(port, []).append((variable, what))
        ssh = as_int(inventory.host_variable(host, "ansible_port")) or 22
        if ssh in users and str(inventory.host_variable(host, "ansible_connection", "ssh")).rpartition(".")[2] != "local":
            users[ssh].append(("ansible_port", "sshd"))
        for port, both in users.items():
            if len(both) > 1 or port < 1024:
                seen.setdefault((port, tuple(both)), []).append(host)
    for (port, clash), hosts in seen.items():
        variables = [variable for variable, _ in clash]
        if len(clash) == 1:
            problem = "On most hosts only root can listen on ports below 1024, and the daemons do not run as root."
            yield Problem(tuple(hosts), variables[0], str(port), problem, f"choose another port, for example {port + 8000}.", warning=True)
            continue
        movable = variables[0] if variables[-1] == "ansible_port" else variables[-1]
        yield Problem(
            tuple(hosts),
            format_name_list(variables),
            str(port),
            f"{format_name_list([f'{what} ({variable})' for variable, what in clash])} would listen on the same port of one host.",
            f"set {movable} to a free port, for example {_suggest_free_port(inventory, hosts, port)}.",
        )


def _check_port_ranges(inventory: Inventory) -> Iterable[Problem]:
    """Check the applications' port ranges against each other, and against the ports of the daemons and of sshd."""
    ports = {host: [(port, variable) for port, variable, *_ in host_listening_ports(inventory, host)] for host in inventory.spark_hosts()}
    for host, taken in ports.items():
        taken.append((as_int(inventory.host_variable(host, "ssh_trust_port")) or 22, "ssh_trust_port"))
    return list(port_ranges.check_port_range_conflicts(inventory, ports))


def _suggest_free_port(inventory: Inventory, hosts: Iterable[str], near: int) -> int:
    """Return a port close to ``near`` that none of the project's services uses on these hosts."""
    used: set[int] = {entry[0] for host in hosts for entry in host_listening_ports(inventory, host)}
    near = max(near, 1024)
    for port in chain(range(near + 10, 65536), range(1024, near)):
        if port not in used:
            return port
    return 0
