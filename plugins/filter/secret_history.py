"""Filters that compare the hosts' secrets, so that no playbook uses the secrets of a master that missed a rotation."""

from collections.abc import Mapping, Sequence
from secrets import token_urlsafe
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.filter.sparkd_secrets import LENGTH_BYTES
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.access import secret_rotation
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.core.cluster_secrets import SEPARATOR
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.access.secret_history import Deployed, Secrets, fingerprint


def current_secrets(deployed: Mapping[str, Any], given: Mapping[str, str], rotate: Sequence[str]) -> dict[str, Any]:
    """Return each host's secrets without outdated values (`known`), and a `problem` if the run must stop.

    `deployed` has the fields of Deployed. `allows_overlap` is false if the hosts' signing key may be one that a rotation has revoked.
    The problem is returned instead of raised, because the calling task has no_log.
    """
    hosts = Deployed(**deployed)
    known = hosts.current_secrets()
    if hosts.compare_across_hosts("zookeeper").problem:
        # An inventory value that a master already has resolves the conflict, and does not count as a change of the secret.
        known.sort(key=lambda secrets: secrets.get("zookeeper") != given.get("zookeeper"))
    return {
        "known": known,
        "problem": hosts.describe_conflicts([*rotate, *(name for name, value in given.items() if value)]),
        "allows_overlap": not hosts.compare_across_hosts("rest").problem,
    }


def add_secret_history(
    chosen: Mapping[str, Any], deployed: Mapping[str, Any], now_s: float, gradual: bool = False, given: str = ""
) -> dict[str, Any]:
    """Return the selected secrets with the texts of the files that record their history.

    With `gradual`, a new cluster secret is only accepted at first. `rotation` then has the new secret's `version`, and the values that the
    steps `send` and `retire` change. `given` is the cluster secret in the inventory.
    """
    hosts = Deployed(**deployed)
    now_ms = int(now_s * 1000)

    def secrets_for_rotation_step(step: secret_rotation.Step, replaced: Sequence[str] = ()) -> dict[str, str]:
        secrets = {"cluster": step.sent, "cluster_accepted": SEPARATOR.join(step.accepted)}
        return secrets | hosts.build_history_files({**chosen, **secrets}, now_ms, step.accepted, replaced)

    current_id = hosts.compare_across_hosts("cluster").newest
    if not current_id:  # The cluster is new, or its daemons have no common secret with which they could continue.
        return {**chosen, **secrets_for_rotation_step(secret_rotation.Step(chosen["cluster"]))}
    is_requested = bool(given) or fingerprint("cluster", chosen["cluster"]) != current_id
    substitute = token_urlsafe(LENGTH_BYTES) if hosts.has_begun_rotation() else ""
    first, *later = secret_rotation.plan_steps(hosts.current_secrets(), chosen["cluster"] if is_requested else "", substitute)
    if not later:
        return {**chosen, **secrets_for_rotation_step(first)}
    send, retire = later
    replaced = send.accepted[:-1]
    if not gradual:
        return {**chosen, **secrets_for_rotation_step(retire, replaced)}
    rotation = {
        "version": hosts.secret_version("cluster", retire.sent, now_ms),
        "send": secrets_for_rotation_step(send, replaced),
        "retire": secrets_for_rotation_step(retire, replaced),
    }
    return {**chosen, **secrets_for_rotation_step(first), "rotation": rotation}


def find_master_with_current_secrets(secrets: Mapping[str, Secrets]) -> dict[str, str]:
    """Return the first master that has all current secrets (`host`), or the `problem`. Both are empty if no master has secrets."""
    deployed = Deployed({host: values for host, values in secrets.items() if values}, {})
    current = [host for host, names in deployed.outdated_secrets_by_host().items() if not names]
    problem = deployed.describe_conflicts()
    if deployed.secrets and not current:
        problem = f"Each of {', '.join(deployed.secrets)} has missed a change of the secrets. Run ansible-playbook site.yml first."
    for kind in ("web", "zookeeper"):
        if len({secrets[host].get(f"{kind}_ca") for host in current} - {None}) > 1:
            problem = f"The {kind} CA differs between {', '.join(current)}. Run ansible-playbook site.yml first."
    return {"host": current[0] if current and not problem else "", "problem": problem}


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {
            "current_master": find_master_with_current_secrets,
            "current_secrets": current_secrets,
            "with_secret_history": add_secret_history,
        }
