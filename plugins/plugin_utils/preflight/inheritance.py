"""Preflight rules for the Spark properties that jobs inherit from the leader. No I/O."""

from collections.abc import Iterator

from ...module_utils.formatting import format_name_list
from ...module_utils.install.settings import recommended
from ...module_utils.install.settings.property_text import flatten_properties
from ...module_utils.option_values import as_bool
from ...module_utils.sparkd.config.portability import is_inheritable, select_portable_defaults
from . import owned
from .model import Inventory, Problem

#: Releases before 0.8.0 could turn the inheritance off with this variable.
REMOVED_VARIABLE = "spark_inherit_defaults"


def check_inherited_defaults(inventory: Inventory) -> Iterator[Problem]:
    """Find settings with which a job's properties depend on which master is the leader, or lack the workers' defaults."""
    masters = tuple(inventory.hosts_in_group("spark_masters"))
    if masters:
        yield from _check_masters_share_defaults(inventory, masters)
        yield from _check_worker_only_defaults(inventory, masters)
        yield from _check_inheritance_not_disabled(inventory, masters[0])


def _host_spark_defaults(inventory: Inventory, host: str) -> dict[str, str]:
    return dict(flatten_properties(owned.variable_as_mapping(inventory, host, "spark_defaults")))


def _check_masters_share_defaults(inventory: Inventory, masters: tuple[str, ...]) -> Iterator[Problem]:
    first, *others = (select_portable_defaults(_host_spark_defaults(inventory, host)) for host in masters)
    names: set[str] = set()
    for other in others:
        names.update(key for key, _ in first.items() ^ other.items())
    if names:
        problem = f"Jobs inherit the leader's defaults, so these properties would change with each failover: {', '.join(sorted(names))}."
        yield Problem(masters, "spark_defaults", "", problem, "give all masters the same values.", warning=True)


def _check_worker_only_defaults(inventory: Inventory, masters: tuple[str, ...]) -> Iterator[Problem]:
    on_masters = {key for host in masters for key in _host_spark_defaults(inventory, host)}
    for _, workers in inventory.group_hosts_by_value("spark_defaults", inventory.hosts_in_group("spark_workers")):
        names = sorted(select_portable_defaults(_host_spark_defaults(inventory, workers[0])).keys() - on_masters)
        if names:
            problem = (
                f"Jobs inherit the leader's defaults, so they do not get these properties, which are set for {format_name_list(workers)} "
                f"but not for the masters: {', '.join(names)}."
            )
            yield Problem(workers, "spark_defaults", "", problem, "also set them for the masters, as in group_vars/all.", warning=True)


def _check_inheritance_not_disabled(inventory: Inventory, master: str) -> Iterator[Problem]:
    """Reject a request to turn the inheritance off, because ignoring it could change the results of jobs."""
    hosts = tuple(host for host in inventory.spark_hosts() if as_bool(inventory.given[host].get(REMOVED_VARIABLE, True)) is False)
    if not hosts:
        return
    names = ", ".join(filter(is_inheritable, recommended.effective_spark_defaults(inventory.values[master])))
    problem = "Every job now gets the cluster's Spark properties, however it is submitted."
    if names:
        problem += f" Jobs from client bundles and the REST API would gain these properties: {names}."
    fix = "remove the variable. If a job must not get a property, set another value in that job, or remove it from spark_defaults."
    yield Problem(hosts, REMOVED_VARIABLE, "false", problem, fix)
