"""Health rules for the hosts' reachability, network and disks."""

import re
from collections.abc import Mapping
from typing import Any

from ....module_utils.sparkd.shared import health, network_rules
from ....module_utils.sparkd.shared.health import abbreviate_list
from ....module_utils.topology.ssh_files import host_key_removal_command
from ..model import ClusterView, Findings
from ..network_facts import build_network_facts

#: The output of a module that ran without a Python, or with a Python that is too old.
OLD_PYTHON = re.compile(r"interpreter .* was not found|requires Python|SyntaxError|ImportError|TypeError: (?:unsupported operand|'type')")
NO_PYTHON = "it has no Python 3.11 or later"


def lacks_python(response: Mapping[str, Any]) -> bool:
    """Return whether the result of a failed probe shows that the host has no usable Python."""
    output = " ".join(str(response.get(key, "")) for key in ("msg", "module_stdout", "module_stderr"))
    return not response.get("unreachable") and (response.get("rc") == 127 or bool(OLD_PYTHON.search(output)))


def check_hosts_reachable(view: ClusterView, findings: Findings) -> None:
    """Record the hosts whose probe failed, unless they are down for maintenance."""
    for host in view.hosts_within_limit:
        if host.probe is not None or view.is_in_maintenance(host):
            continue
        forget_command = host_key_removal_command(host.error)
        if host.error == NO_PYTHON:
            message = f"{host.name} is not deployed: {NO_PYTHON}"
            fix = "run ansible-playbook site.yml"
        elif forget_command:
            message = f"{host.name} is unreachable: its ssh host key has changed"
            fix = f"if the host was reinstalled, run: {forget_command}"
        elif "host key verification failed" in host.error.lower():
            message = f"{host.name} is unreachable: ssh does not know its host key{f' for {host.ssh_address}' if host.ssh_address else ''}"
            fix = "if the host has a new address, ssh to it once and verify the fingerprint; then check the status again"
        else:
            reason = f": {host.error[:200]}" if host.error else ""
            message = f"{host.name} is unreachable{reason}"
            fix = f"check that the host is up: ansible {host.name} -m ansible.builtin.ping"
        findings.add_problem("host_lost", host.name, message, fix)


def check_network(view: ClusterView, findings: Findings) -> None:
    """Record the findings of the network rules, which `sparkd check` also applies."""
    network_rules.check_network(build_network_facts(view), findings)


def check_disks(view: ClusterView, findings: Findings) -> None:
    """Warn about disks that are nearly full or not mounted."""
    for name, probe in view.probe_results.items():
        findings.warnings += map(str, health.low_disk_problems(name, probe.get("disks", ())))
    disks = [f"{point} on {name}" for name, probe in view.probe_results.items() for point in probe.get("missing_disks", ())]
    if disks:
        findings.warnings.append(f"these disks are not mounted: {abbreviate_list(disks)}. Mount them, and run ansible-playbook site.yml")
