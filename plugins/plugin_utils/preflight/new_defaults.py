"""Stop a run that would apply the current defaults to a cluster that an earlier release deployed with other defaults. No I/O.

Stored by 0.7.0 or earlier: these releases had the current defaults only if the inventory had the line cluster_defaults: "0.7". The hosts do
not record that line, but from 0.6.0 on, the masters record the values of the settings that depended on it.
"""

import json
from collections.abc import Collection, Iterable, Iterator, Mapping

from ...module_utils.install.settings import recommended
from ...module_utils.install.settings.property_text import to_property_text
from ...module_utils.install.unit_paths import CURRENT_DEFAULTS
from ...module_utils.option_values import as_bool
from ...module_utils.preflight.schema.facts import FactsByHost, LayoutFacts
from ...module_utils.preflight.schema.request import NeedsByHost, NewDefaultsRequest
from .model import Inventory, Problem

VARIABLE = "accept_new_defaults"
CHANGELOG = "CHANGELOG.md#new-defaults"
#: These variables distinguish "0.7" from "0.6", and from an inventory of the Apache daemons without the line.
COMPARED_VARIABLES = (
    "spark_class_archive",
    "spark_python_packages",
    "spark_shuffle_service",
    "spark_silence_restarts_drivers",
    "spark_silence_timeout_s",
    "zookeeper_init_limit",
    "zookeeper_leader_timeout_ms",
    "zookeeper_session_timeout_max_ms",
    "zookeeper_sync_limit",
)


def build_expected_defaults(inventory: Inventory, host: str) -> NewDefaultsRequest:
    """Return a host's input for `check_new_defaults_accepted`."""
    variables = inventory.values[host]
    explicit = {*inventory.given[host], *recommended.explicit_properties(variables)}
    settings = {name: variables[name] for name in COMPARED_VARIABLES if name in variables} | recommended.effective_spark_defaults(variables)
    if "spark_python_packages" in settings and "spark_python_packages" not in explicit:
        settings["spark_python_packages"] = _requirements_before_python_3_15(variables["spark_python_packages"])
    expected = {name: to_property_text(value) for name, value in settings.items() if name not in explicit}
    # The variable no longer exists, but the record shows whether jobs already inherited the cluster's properties.
    expected["spark_inherit_defaults"] = "true"
    return NewDefaultsRequest(accepted=bool(as_bool(variables.get(VARIABLE))), expected=expected)


def _requirements_before_python_3_15(requirements: list[str]) -> list[str]:
    """Return the default packages as 0.7.0 recorded them. The entries for Python 3.15 change no package of a deployed cluster."""
    older = [entry for entry in requirements if not entry.endswith("; python_version >= '3.15'")]
    return [entry.removesuffix("; python_version < '3.15'") for entry in older]


def check_new_defaults_accepted(needs: NeedsByHost, facts: FactsByHost) -> Iterator[Problem]:
    """Require the user's consent once. `facts` must include the masters outside this run."""
    if any(need["new_defaults"]["accepted"] for need in needs.values()):
        return
    if has_current_defaults(measured["layout"] for measured in facts.values()):
        return
    masters = [host for host, measured in facts.items() if measured["layout"]["has_spark"] and "master" in measured["security"]["services"]]
    differences: set[str] = set()
    for host in masters:
        differences.update(_find_changed_defaults(needs[host]["new_defaults"], facts[host]["layout"], needs[host]["daemons"]))
    yield from _report_changed_defaults(masters, differences)


def check_masters_have_accepted_defaults(inventory: Inventory, masters: Mapping[str, LayoutFacts]) -> Iterator[Problem]:
    """Make the same check for a playbook without the full preflight. `masters` has the facts of the deployed masters."""
    wanted = {host: build_expected_defaults(inventory, host) for host in masters}
    if has_current_defaults(masters.values()) or any(request["accepted"] for request in wanted.values()):
        return
    differences: set[str] = set()
    for host, layout in masters.items():
        differences.update(_find_changed_defaults(wanted[host], layout, inventory.values[host].get("spark_daemons", "")))
    yield from _report_changed_defaults(masters, differences)


def has_current_defaults(layouts: Iterable[LayoutFacts]) -> bool:
    """Return whether site.yml has applied the current defaults to any of the hosts."""
    return any(layout.get("defaults_record") == CURRENT_DEFAULTS for layout in layouts)


def _report_changed_defaults(masters: Collection[str], differences: Collection[str]) -> Iterator[Problem]:
    if differences:
        problem = (
            'An earlier release deployed this cluster. The defaults of cluster_defaults: "0.7" now apply to every cluster, and would '
            f"change these settings, possibly among others: {', '.join(sorted(differences))}."
        )
        fix = f"read {CHANGELOG}, and copy the settings that you want to keep. Then run ansible-playbook site.yml -e {VARIABLE}=true"
        yield Problem(tuple(masters), VARIABLE, "false", problem, fix)


def _find_changed_defaults(wanted: NewDefaultsRequest, deployed: LayoutFacts, daemons: str) -> list[str]:
    """Return the settings whose deployed value is not the current default."""
    try:
        recorded = dict(json.loads(deployed["defaults_record"]))
    except ValueError, TypeError:
        return ["sizes", "limits", "timeouts", "the Spark properties of jobs"]
    differences = [name for name, value in wanted["expected"].items() if to_property_text(recorded.get(name)) != value]
    # Without the line, sparkd lacked the adaptive defaults even if the inventory set every variable.
    if daemons == "sparkd" and not deployed["has_adaptive_defaults"]:
        differences.append("the defaults that follow a job")
    return differences
