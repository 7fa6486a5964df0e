"""Require consent before the current defaults are applied to a cluster of an earlier release. No I/O.

Stored by 0.7.0 or earlier: masters without the marker file of the current defaults, or with other content in that file.
"""

from collections.abc import Iterator, Sequence

from ...module_utils.install.unit_paths import CURRENT_DEFAULTS
from ...module_utils.preflight.schema.facts import FactsByHost
from ...module_utils.preflight.schema.request import NeedsByHost
from .model import Problem

VARIABLE = "accept_new_defaults"
CHANGELOG = "CHANGELOG.md#new-defaults"


def check_new_defaults_accepted(needs: NeedsByHost, facts: FactsByHost) -> Iterator[Problem]:
    """Require the user's consent once. `facts` must include the masters outside this run."""
    if any(need["accept_new_defaults"] for need in needs.values()):
        return
    if any(measured["layout"].get("defaults_record") == CURRENT_DEFAULTS for measured in facts.values()):
        return
    masters = [host for host, measured in facts.items() if measured["layout"]["has_spark"] and "master" in measured["security"]["services"]]
    if masters:
        yield describe_missing_consent(masters)


def describe_missing_consent(masters: Sequence[str]) -> Problem:
    """Return the problem for deployed masters that do not have the current defaults."""
    problem = (
        "A release before 0.8.0 deployed this cluster. The current defaults can change its sizes, limits and timeouts, and every job now "
        "gets the cluster's Spark properties."
    )
    fix = f"read {CHANGELOG}, and copy the settings that you want to keep. Then run ansible-playbook site.yml -e {VARIABLE}=true"
    return Problem(tuple(masters), VARIABLE, "false", problem, fix)
