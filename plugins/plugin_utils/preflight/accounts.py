"""Preflight rules that give Spark's accounts the same ids on all hosts. No I/O."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from ...module_utils.formatting import format_name_list
from ...module_utils.install.access import account_ids
from ...module_utils.install.access.account_ids import REPAIR, SPARK_GID, SPARK_UID, SUBMIT_GID, AccountId
from ...module_utils.option_values import as_bool, as_int
from ...module_utils.preflight.schema.request import NeedsByHost, WantedAccount
from .model import Inventory, Problem
from .schema.results import ProbesByHost

#: Some programs treat larger ids as negative numbers.
MAX_ID = 2**31 - 1
#: The kernel's id for unmapped accounts, and -1 as a 16-bit number.
RESERVED_IDS = (65534, 65535)


@dataclass(frozen=True)
class HostAccount:
    """One account on one host. `existing_id` is None if the account is missing. `holder` is another account with the configured id."""

    host: str
    name: str
    configured_id: int
    existing_id: int | None
    holder: str
    shared_directories: Sequence[str]


def check_inventory(inventory: Inventory) -> Iterator[Problem]:
    """Yield the configured ids that no account can have."""
    for account in account_ids.ALL:
        for value, hosts in inventory.group_hosts_by_value(account.variable, inventory.spark_hosts()):
            number = as_int(value) or 0
            if not 0 <= number <= MAX_ID or number in RESERVED_IDS:
                yield Problem(hosts, account.variable, str(number), "This is not a valid id.", "use an id from 100 to 999.")


def required_accounts(inventory: Inventory, host: str) -> dict[str, WantedAccount]:
    """Return the accounts that a host needs, by the variable that sets each id."""
    if host not in inventory.spark_hosts():
        return {}
    get = inventory.values[host].get
    accounts = account_ids.ALL if as_bool(get("cluster_secure")) else (SPARK_UID, SPARK_GID)
    return {
        account.variable: WantedAccount(kind=account.kind, name=str(get(account.name_variable)), id=as_int(get(account.variable)) or 0)
        for account in accounts
    }


def shared_directories(inventory: Inventory, host: str) -> list[str]:
    """Return the configured directories that spark_user uses on this host together with other hosts."""
    get = inventory.values[host].get
    runs_applications = any(host in inventory.hosts_in_group(group) for group in ("spark_workers", "spark_connect", "spark_clients"))
    # The masters of a secure cluster have their own account.
    stores_records = get("spark_recovery_mode") == "FILESYSTEM" and not as_bool(get("cluster_secure"))
    is_used = {
        "spark_warehouse_dir": runs_applications,
        "spark_history_dir": runs_applications or host in inventory.hosts_in_group("spark_history"),
        "spark_recovery_directory": stores_records and host in inventory.hosts_in_group("spark_masters"),
    }
    locations = [str(get(variable)) for variable, used in is_used.items() if used]
    return [location for location in locations if location.startswith(("/", "file:"))]


def select_account_ids(needs: NeedsByHost, probes: ProbesByHost) -> dict[str, int]:
    """Return the id with which each missing account is created, by variable. With 0, each host allocates an id."""
    selected = {}
    for account in account_ids.ALL:
        hosts = _account_state_on_each_host(account, needs, probes)
        existing = [host.existing_id for host in hosts if host.existing_id is not None]
        selected[account.variable] = account_ids.select_id(account, hosts[0].configured_id if hosts else 0, existing)
    return selected


def check_host_account_ids(needs: NeedsByHost, probes: ProbesByHost) -> Iterator[Problem]:
    """Yield the accounts whose ids differ from the inventory's, or differ between hosts where that matters."""
    yield from _check_id_collisions(needs, probes)
    for account in account_ids.ALL:
        hosts = _account_state_on_each_host(account, needs, probes)
        if any(host.configured_id for host in hosts):
            yield from _check_ids_match_inventory(account, hosts)
        else:
            yield from _check_ids_match_across_hosts(account, hosts)


def _check_id_collisions(needs: NeedsByHost, probes: ProbesByHost) -> Iterator[Problem]:
    """Yield the missing accounts whose selected id is also that of the masters' account or of the cluster's other group."""
    selected = select_account_ids(needs, probes)
    for account in account_ids.ALL:
        number = selected[account.variable]
        new_hosts = [host for host in _account_state_on_each_host(account, needs, probes) if host.existing_id is None]
        if not number or not new_hosts:
            continue
        if any(needs[host.host]["security"]["account"].get("id") == number for host in new_hosts):
            other = "spark_master_uid"
        elif account is SUBMIT_GID and selected[SPARK_GID.variable] == number:
            other = SPARK_GID.variable
        else:
            continue
        problem = f"{other} gives this id to another {account.kind}."
        yield Problem(
            _host_names(new_hosts), account.variable, str(number), problem, f"set {account.variable} and {other} to different ids."
        )


def _account_state_on_each_host(account: AccountId, needs: NeedsByHost, probes: ProbesByHost) -> list[HostAccount]:
    """Return the state of an account on each probed host that needs it."""
    hosts = []
    for host, probe in probes.items():
        if "facts" not in probe or host not in needs or account.variable not in needs[host]["accounts"]:
            continue
        wanted = needs[host]["accounts"][account.variable]
        facts = probe["facts"]["accounts"]
        hosts.append(
            HostAccount(
                host=host,
                name=wanted["name"],
                configured_id=wanted["id"],
                existing_id=facts["ids"].get(account.variable),
                holder=facts["holders"].get(account.variable, ""),
                shared_directories=[*needs[host]["shared_directories"], *facts["network_mounts"]],
            )
        )
    return hosts


def _check_ids_match_inventory(account: AccountId, hosts: Sequence[HostAccount]) -> Iterator[Problem]:
    value = str(hosts[0].configured_id)
    blocked = [host for host in hosts if host.existing_id is None and host.holder]
    if blocked:
        problem = f"Another {account.kind} has this id: {format_name_list([f'{host.holder} on {host.host}' for host in blocked])}."
        fix = f"set {account.variable} to an id that is free on all hosts, or remove the variable."
        yield Problem(_host_names(blocked), account.variable, value, problem, fix)
    different = [host for host in hosts if host.existing_id not in (None, host.configured_id)]
    if different:
        problem = f"The existing {account.kind} {different[0].name} keeps its id: {_format_ids_by_host(different)}."
        yield Problem(_host_names(different), account.variable, value, problem, REPAIR, warning=True)


def _check_ids_match_across_hosts(account: AccountId, hosts: Sequence[HostAccount]) -> Iterator[Problem]:
    if len({host.existing_id for host in hosts} - {None}) < 2:
        return
    summary = f"The {account.kind} {hosts[0].name} has different ids: {_format_ids_by_host(hosts)}."
    directories = _directories_with_different_ids(hosts)
    if directories:
        problem = f"{summary} A host may be unable to use the files that another host writes to {format_name_list(directories)}."
        yield Problem(_host_names(hosts), account.variable, "mixed", problem, REPAIR, warning=True)
    new_hosts = [host for host in hosts if host.existing_id is None]
    if new_hosts:
        problem = f"{summary} Each new host therefore allocates its own id."
        yield Problem(
            _host_names(new_hosts), account.variable, "not set", problem, f"if the hosts share a directory, {REPAIR}", warning=True
        )


def _directories_with_different_ids(hosts: Sequence[HostAccount]) -> list[str]:
    ids: dict[str, set[int | None]] = {}
    for host in hosts:
        for directory in host.shared_directories:
            ids.setdefault(directory, set()).add(host.existing_id)
    return [directory for directory, numbers in ids.items() if len(numbers - {None}) > 1]


def _format_ids_by_host(hosts: Sequence[HostAccount]) -> str:
    """Return the existing ids, such as "994 on a; 995 on b and c"."""
    names: dict[int, list[str]] = {}
    for host in hosts:
        if host.existing_id is not None:
            names.setdefault(host.existing_id, []).append(host.host)
    return "; ".join(f"{number} on {format_name_list(names[number])}" for number in sorted(names))


def _host_names(hosts: Sequence[HostAccount]) -> tuple[str, ...]:
    return tuple(host.host for host in hosts)
