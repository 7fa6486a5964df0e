"""Preflight rules for the Spark properties that jobs inherit from the leader. No I/O."""

from collections.abc import Iterator

from ...module_utils.formatting import format_name_list
from ...module_utils.install.settings.property_text import flatten_properties
from ...module_utils.sparkd.config.portability import select_portable_defaults
from . import owned
from .model import Inventory, Problem


def check_inherited_defaults(inventory: Inventory) -> Iterator[Problem]:
    """Find settings with which a job's properties depend on which master is the leader, or lack the workers' defaults."""
    masters = tuple(inventory.hosts_in_group("spark_masters"))
    if masters:
        yield from _check_masters_share_defaults(inventory, masters)
        yield from _check_worker_only_defaults(inventory, masters)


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
