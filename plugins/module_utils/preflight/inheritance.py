"""Preflight rules for spark_inherit_defaults. No I/O."""

from __future__ import annotations

from collections.abc import Iterator

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.property_text import written
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.spark_security import PRIVATE_OUTPUT
from ansible_collections.spark_ha.standalone.plugins.module_utils.option_values import as_bool
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight import owned
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.model import Inventory, Problem, name_list
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.config.portability import is_inheritable, portable
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared.connectors import configured
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared.secret_keys import REDACTION_KEY

VARIABLE = "spark_inherit_defaults"


def check(inventory: Inventory) -> Iterator[Problem]:
    """Find settings with which a job's properties depend on which master is the leader, or lack the workers' defaults."""
    masters = tuple(inventory.members("spark_masters"))
    enabled = {bool(as_bool(inventory.get(host, VARIABLE))) for host in masters}
    if len(enabled) > 1:
        yield Problem(masters, VARIABLE, "", "The masters have different values.", "set the variable once, in group_vars/all.")
    elif enabled == {True}:
        yield from _differences(inventory, masters)
        yield from _missing_on_masters(inventory, masters)


def advice(inventory: Inventory) -> Iterator[Problem]:
    """Name the defaults that some jobs do not get, until the inventory sets the variable to either value."""
    masters = tuple(inventory.members("spark_masters"))
    if masters and VARIABLE not in inventory.given.get(masters[0], {}) and not as_bool(inventory.get(masters[0], VARIABLE)):
        yield from _not_inherited(inventory, masters)


def _defaults(inventory: Inventory, host: str) -> dict[str, str]:
    return dict(written(owned.mapping(inventory, host, "spark_defaults")))


def _differences(inventory: Inventory, masters: tuple[str, ...]) -> Iterator[Problem]:
    first, *others = (portable(_defaults(inventory, host)) for host in masters)
    names: set[str] = set()
    for other in others:
        names.update(key for key, _ in first.items() ^ other.items())
    if names:
        problem = f"Jobs inherit the leader's defaults, so these properties would change with each failover: {', '.join(sorted(names))}."
        yield Problem(masters, "spark_defaults", "", problem, "give all masters the same values.", warning=True)


def _missing_on_masters(inventory: Inventory, masters: tuple[str, ...]) -> Iterator[Problem]:
    on_masters = {key for host in masters for key in _defaults(inventory, host)}
    for _, workers in inventory.by_value("spark_defaults", inventory.members("spark_workers")):
        names = sorted(portable(_defaults(inventory, workers[0])).keys() - on_masters)
        if names:
            problem = (
                f"Jobs inherit the leader's defaults, so they do not get these properties, which are set for {name_list(workers)} "
                f"but not for the masters: {', '.join(names)}."
            )
            yield Problem(workers, "spark_defaults", "", problem, "also set them for the masters, as in group_vars/all.", warning=True)


def _not_inherited(inventory: Inventory, masters: tuple[str, ...]) -> Iterator[Problem]:
    host = masters[0]
    defaults = _defaults(inventory, host)
    connectors = inventory.get(host, "spark_connectors")
    # The worker supplies these properties on every cluster.
    supplied = {REDACTION_KEY, *configured({}, list(map(str, connectors)) if isinstance(connectors, list) else [], defaults)}
    if as_bool(inventory.get(host, "spark_separate_users")):
        supplied.update(PRIVATE_OUTPUT)
    names = [key for key in defaults if is_inheritable(key) and key not in supplied]
    if names:
        problem = f"Jobs from client bundles and the REST API do not get these entries of spark_defaults: {', '.join(names)}."
        fix = f"set {VARIABLE}: true, which can change the results of those jobs; or set it to false to keep their settings."
        yield Problem(masters, VARIABLE, "not set", problem, fix, warning=True)
