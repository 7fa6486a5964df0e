"""The health rule for services that fail at every start."""

import re

from ....module_utils import service_definitions
from ....module_utils.sparkd.shared import causes
from ...install.settings.key_values import replace_keys_with_variables
from ..messages import format_log_command
from ..model import ClusterView, Findings, Host, Problem

#: The first matching pattern selects the fix for a unit's error. ZooKeeper also cannot load intact data if it has no access or space.
_PROCEDURES = (
    (r"Permission denied|AccessDenied|Read-only file system", "correct the owner and the mode of that path, or its mount"),
    (r"No space left", "free disk space on that host"),
    (r"Unable to load database", 'follow "One ZooKeeper server has damaged data" in docs/reference/recovery.md'),
    (r"state\.json is damaged", 'follow "A worker\'s state file is damaged" in docs/reference/recovery.md'),
    (r"(?i)cannot assign requested address|an address of this host", 'follow "After an unplanned change" in docs/hosts.md'),
)


def check_restart_loops(view: ClusterView, findings: Findings) -> None:
    """Record the services that fail at every start, with their errors."""
    for service in service_definitions.SERVICES.values():
        for host in view.hosts_in_group(service.group):
            unit = host.unit_states.get(service.main_unit, {})
            if not unit.get("restarting") or _has_service_started(host, service):
                continue
            error = replace_keys_with_variables(unit.get("error", ""))
            message = f"the {service.title} on {host.name} keeps restarting ({unit['restarts']} restarts){': ' if error else ''}{error}"
            log = f"check the log: {format_log_command(host, service.main_unit.removesuffix('.service'))}"
            procedure = next((fix for pattern, fix in _PROCEDURES if re.search(pattern, error)), "fix the cause, and the service starts")
            fault = causes.restart_loop_fault_id(host.name, service.main_unit)
            problem = Problem(f"{service.name}_down", host.name, message, f"{procedure}; {log}", faults=frozenset([fault]))
            findings.problems.append(problem.as_symptom_of([causes.wrong_own_address_fault_id(host.name)]))


def _has_service_started(host: Host, service: service_definitions.Service) -> bool:
    """Return whether a service has started. A ZooKeeper server without a quorum has started, although it does not serve."""
    if service is service_definitions.ZOOKEEPER:
        return bool(host.probe_section("zookeeper").get("serving") or host.probe_section("zookeeper").get("looking"))
    if service.name in ("master", "worker", "connect"):
        return bool(host.probe_section(service.name)) and not host.probe_section(service.name)["error"]
    return str(host.probe_section("ports").get(service.name)) in host.probe_section("network").get("listeners", {})
