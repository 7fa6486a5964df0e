"""A lookup through which plays and roles read the service catalogue."""

from collections.abc import Callable, Collection
from typing import Any

from ansible.plugins.lookup import LookupBase

from ..module_utils import service_definitions
from ..module_utils.service_definitions import SERVICES, STOP_ORDER, Service

# Most plays never need this import, and every task loads this lookup again.
lazy from ..plugin_utils.preflight import network_ports

DOCUMENTATION = r"""
name: catalogue
short_description: Read the catalogue of the cluster's services
description:
  - V(cluster_hosts) returns the host pattern of all groups of the cluster. V(spark_hosts) omits ZooKeeper. V(service_hosts) omits clients.
  - The other queries are internal to the collection's roles, and need the variables of the role C(cluster).
options:
  _terms:
    description: The name of a query, followed by its arguments.
    required: true
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Run on every host that has Spark installed
  hosts: "{{ lookup('spark_ha.standalone.catalogue', 'spark_hosts') }}"
"""


class LookupModule(LookupBase):  # type: ignore[misc]
    """Evaluates only the variables that a query needs, because most queries run on every host."""

    def run(self, terms: list[Any], variables: dict[str, Any], **_options: Any) -> list[Any]:
        """Return the result of the query that the first term names."""

        def evaluate_variable(name: str) -> Any:
            typed = variables["cluster_option"]
            return self._templar.template(typed[name] if name in typed else variables[name])

        def hosts_of_service(service: Service) -> list[str]:
            return list(
                evaluate_variable("cluster_ensemble")
                if service is service_definitions.ZOOKEEPER
                else variables["groups"].get(service.group, ())
            )

        groups = variables.get("group_names", ())
        queries: dict[str, Callable[..., Any]] = {
            "cluster_hosts": lambda: ":".join(service_definitions.GROUPS),
            "spark_hosts": lambda: ":".join(service_definitions.SPARK_GROUPS),
            "service_hosts": lambda: ":".join(service_definitions.SERVICE_GROUPS),
            "members": lambda name: hosts_of_service(SERVICES[name]),
            "applications": lambda: [service.name for service in STOP_ORDER if service.application and hosts_of_service(service)],
            "roles_to_start": lambda hosts: [
                service.role for service in reversed(STOP_ORDER) if set(hosts).intersection(hosts_of_service(service))
            ],
            "units_to_stop": lambda: [unit for service in STOP_ORDER for unit in service.units],
            "spark_runtime_dirs": lambda: [service.runtime_dir for service in service_definitions.SPARK_SERVICES],
            "spark_data": lambda: [evaluate_variable(name) for service in service_definitions.SPARK_SERVICES for name in service.data],
            "probe": lambda name: _service_probe_options(SERVICES[name], evaluate_variable),
            "probes": lambda: [_service_probe_options(service, evaluate_variable) for service in SERVICES.values()],
            "host_runs": lambda name: (
                SERVICES[name].main_unit in service_definitions.host_units({SERVICES[name].group}.intersection(groups), evaluate_variable)
            ),
            "has_launcher": lambda: service_definitions.WORKER.group in groups and service_definitions.uses_job_launcher(evaluate_variable),
            "launcher_units": lambda: list(service_definitions.LAUNCHER_UNITS),
            "has_backup_timer": lambda: service_definitions.BACKUP_TIMER in service_definitions.host_timers(groups, evaluate_variable),
            "timer_units": lambda: list(service_definitions.TIMER_UNITS),
            "host_units": lambda: service_definitions.host_units(groups, evaluate_variable),
            "host_connections": lambda: _ports_for_connection_test(
                groups, lambda name: evaluate_variable(name) if name in variables else None
            ),
            "host_ports": lambda: {
                port.status_key: evaluate_variable(port.variable)
                for service in service_definitions.host_services(groups, evaluate_variable)
                for port in service.ports
                if port.status_key and service_definitions.is_port_enabled(port, evaluate_variable)
            },
        }
        return [queries[terms[0]](*terms[1:])]


def _ports_for_connection_test(groups: Collection[str], get: service_definitions.Get) -> dict[str, Any]:
    return dict(network_ports.required_ports_for_status(groups, get))


def _service_probe_options(service: Service, get: service_definitions.Get) -> dict[str, Any]:
    """Return the options that identify a service to the modules service_probe and service_turn."""
    options = {"unit": service.main_unit, "watch": f"{service.runtime_dir}/started-with", "health": service.health(get)}
    if service not in service_definitions.AUXILIARY:
        options["name"] = get("cluster_address")
    if service is service_definitions.MASTER:
        options["mode_file"] = f"{service.runtime_dir}/recovery-mode"
    return options
