"""Select the hosts' IP addresses and their order, given what layout_probe found on the hosts. No I/O."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from ...module_utils.formatting import format_name_list
from ...module_utils.preflight.schema.facts import LayoutFacts
from .model import Problem


@dataclass(frozen=True)
class Host:
    """A cluster host. ``own`` and ``deployed`` are empty if this run has not probed the host."""

    name: str
    address: str  # cluster_address
    ssh_ip: str  # ansible_host, if only that variable gives the host an IP address for /etc/hosts.
    own: Sequence[str] = ()  # The addresses of the host's interfaces. The default address is first.
    deployed: LayoutFacts = field(default_factory=LayoutFacts)
    has_daemon: bool = False  # The host is a master or a worker, which binds to cluster_address.
    listens: bool = False  # That daemon is listening.

    @property
    def is_behind_nat(self) -> bool:
        """Whether ansible_host is on none of the host's interfaces."""
        return bool(self.ssh_ip and self.own) and self.ssh_ip not in self.own and not self.ssh_ip.startswith("127.")

    @property
    def can_bind_deployed_address(self) -> bool:
        """Whether services can listen with the deployed /etc/hosts."""
        return self.listens or self.address.lower() in self.deployed.get("bindable", ())


def deployed_host_order(masters: Sequence[LayoutFacts]) -> dict[str, str]:
    """Return each group's deployed names, separated by spaces. The first master that has a group's names takes precedence."""
    return {group: names for master in reversed(masters) for group, names in master.get("order", {}).items() if names}


def select_host_addresses(hosts: Sequence[Host], masters: Sequence[LayoutFacts]) -> dict[str, str]:
    """Return the IP address of each host that does not use its ansible_host. The address is empty if it is unknown in this run."""
    deployed = dict(entry.rsplit("=", 1) for master in reversed(masters) for entry in master.get("addresses", "").split())
    cluster_works = any(host.has_daemon and host.can_bind_deployed_address for host in hosts)
    has_nat = any(host.is_behind_nat for host in hosts)
    selected = {}
    for host in hosts:
        address, previous = host.ssh_ip, host.deployed.get("address")
        if host.ssh_ip and not host.own and not host.deployed:
            address = deployed.get(host.name.lower(), "" if has_nat else host.ssh_ip)
        # A failed deployment also leaves ansible_host in /etc/hosts, so the address is kept only if it works.
        elif host.is_behind_nat and not (
            previous == host.ssh_ip and (host.can_bind_deployed_address or (cluster_works and not host.has_daemon))
        ):
            address = str(previous) if previous in host.own else host.own[0]
        if address != host.ssh_ip:
            selected[host.name] = address
    return selected


def describe_nat_addresses(hosts: Sequence[Host], selected: Mapping[str, str]) -> list[str]:
    """Return the messages about the hosts whose ansible_host is not their own address."""
    translated = [host for host in hosts if host.is_behind_nat]
    outcomes = {
        "the cluster uses their own addresses": [f"{host.name} ({selected[host.name]})" for host in translated if host.name in selected],
        "the deployed cluster keeps using it": [f"{host.name} ({host.ssh_ip})" for host in translated if host.name not in selected],
    }
    return [
        f"ansible_host is not an address of these hosts, and {outcome}: {format_name_list(names)}. To select another address, "
        "set cluster_ip."
        for outcome, names in outcomes.items()
        if names
    ]


def check_duplicate_addresses(hosts: Sequence[Host], selected: Mapping[str, str]) -> list[Problem]:
    """Reject an address that was selected for several hosts, as for virtual machines that each have a NAT network of their own."""
    users: dict[str, list[str]] = {}
    for host in hosts:
        if host.own and host.name in selected:
            users.setdefault(selected[host.name], []).append(host.name)
    fix = "set cluster_ip of each host to an address that the other hosts can reach."
    return [
        Problem(tuple(names), "cluster_ip", "not set", f"These hosts have the same default address, {address}.", fix)
        for address, names in users.items()
        if len(names) > 1
    ]
