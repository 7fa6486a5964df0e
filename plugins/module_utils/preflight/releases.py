"""Reject a checkout that is older than the release on the hosts. No I/O."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from ansible_collections.spark_ha.standalone.plugins.module_utils.deployment.records import HostDeployment, release_order
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.model import Problem

VARIABLE = "preflight_allow_downgrade"
MANUAL = "docs/upgrades.md#go-back-to-the-previous-release"


def evaluate(deployed: Mapping[str, HostDeployment], release: str, allows_downgrade: bool) -> Iterator[Problem]:
    """Report the hosts that have a newer release than this checkout's `release`."""
    newer = {host: state["release"] for host, state in deployed.items() if release_order(state["release"]) > release_order(release)}
    if not newer:
        return
    newest = max(newer.values(), key=release_order)
    problem = f"The hosts have spark-ha {newest}, but this run deploys the older release {release}."
    if allows_downgrade:
        yield Problem(tuple(newer), VARIABLE, "true", problem, "remove the variable after this run.", warning=True)
    else:
        fix = f"update your checkout or collection to {newest}. To go back on purpose, follow {MANUAL}, and pass -e {VARIABLE}=true."
        yield Problem(tuple(newer), VARIABLE, "false", problem, fix)
