"""Health rules for the auxiliary services of the catalogue, such as the history server."""

from collections.abc import Sequence

from ....module_utils.service_definitions import AUXILIARY, SERVICES, Service
from .. import faults
from ..messages import format_log_command, suggest_fix_for_down_service
from ..model import ClusterView, Findings, Host


def check_auxiliary_services(view: ClusterView, findings: Findings) -> None:
    """Record the auxiliary services that are not running."""
    for service in AUXILIARY:
        _check_main_unit_is_active(view.hosts_within_limit, findings, service)


def _check_main_unit_is_active(hosts: Sequence[Host], findings: Findings, service: Service) -> None:
    """Record the hosts on which a service's main unit is not active."""
    what = "external shuffle service" if service.name == "shuffle" else service.title
    for host in hosts:
        unit = host.unit_states.get(service.main_unit)
        if unit and unit["active"] != "active":
            message = f"the {what} on {host.name} is not running ({host.describe_unit(service.main_unit)})"
            fix = suggest_fix_for_down_service(host, service.main_unit.removesuffix(".service"))
            findings.add_problem(f"{service.name}_down", host.name, message, fix, faults.faults_explaining_service_outage(host, service))


def check_event_logs(view: ClusterView, findings: Findings) -> None:
    """Record the hosts on which applications cannot write event logs."""
    directory = view.cluster.event_log_dir
    for host in view.hosts_within_limit:
        event_log = host.probe_section("event_log")
        if not event_log:
            continue
        mounted = event_log["here"]
        enabled = event_log["on"]
        if enabled and not mounted:
            findings.add_problem(
                "event_logs_lost",
                host.name,
                f"applications cannot start on {host.name} because the event log directory {directory} is not mounted",
                "mount the directory, or run site.yml to disable event logs on this host",
            )
        elif not mounted:
            findings.notes.append(f"event logs are off on {host.name}: {directory} is not mounted there; mount it, then run site.yml")
        elif not enabled:
            findings.notes.append(f"event logs are off on {host.name} although {directory} is mounted; run site.yml to enable them")


def check_connect_servers(view: ClusterView, findings: Findings) -> None:
    """Record the Connect servers that cannot open a session, or that do not require the token of a secure cluster."""
    for host in view.hosts_within_limit:
        server = host.probe_section("connect")
        if host.unit_states.get("spark-connect.service", {}).get("active") != "active":
            continue
        explained_by = faults.faults_explaining_service_outage(host, SERVICES["connect"])
        if host.unit_states.get("spark-connect-tls.service", {}).get("active", "active") != "active":
            message = f"the Connect server's TLS proxy on {host.name} is not running ({host.describe_unit('spark-connect-tls.service')})"
            log = format_log_command(host, "spark-connect-tls")
            fix = f"run: ansible {host.name} -b -a 'systemctl start spark-connect-tls'; check the log: {log}"
            findings.add_problem("connect_not_ready", host.name, message, fix, explained_by)
        elif server.get("error"):
            message = f"the Connect server on {host.name} cannot open a session: {server['error']}"
            findings.add_problem("connect_not_ready", host.name, message, suggest_fix_for_down_service(host, "spark-connect"), explained_by)
        elif server.get("open"):
            message = f"cluster_secure is true, but the Connect server on {host.name} accepts unauthenticated requests"
            findings.add_problem("not_secure", host.name, message, "run ansible-playbook site.yml")
