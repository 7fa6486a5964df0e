"""Describe the executors and drivers that remain on a draining worker. No I/O."""

from collections.abc import Mapping
from typing import Any

from ...module_utils.formatting import to_single_line
from ..install.settings.key_values import replace_keys_with_variables

#: The maximum number of items that a message lists.
NAMES = 8
LEAVES = {
    True: "exits when its tasks have finished",
    False: "runs until the application finishes, because spark.decommission.enabled is not set",
    None: "may run until the application finishes, because its decommission setting is unknown",
}


def has_running_work(found: Mapping[str, Any]) -> bool:
    """Return whether the worker has executors or drivers. ``found`` is the output of `sparkd drain --json`."""
    return bool(found["executors"] or found["drivers"])


def has_only_supervised_work(found: Mapping[str, Any]) -> bool:
    """Return whether all remaining processes belong to supervised drivers, which may never finish."""
    return all(each.get("supervise") for each in (*found["executors"], *found["drivers"]))


def describe_unapplied_drain_request(found: Mapping[str, Any], state: str) -> str:
    """Return an error if a worker is not in the state that a request to drain or resume asked for, otherwise an empty string."""
    if state not in ("out", "back") or (found["drained"] if state == "out" else found["state"] == "ALIVE"):
        return ""
    if found["state"] in ("", "DEAD", "UNKNOWN"):
        stopped = f"{found['worker']} is no longer drained, but it is not connected to the leader. Start it with playbooks/start.yml"
        return "" if state == "out" else stopped
    return (
        f"{found['worker']} {'still accepts work' if state == 'out' else 'is still out for maintenance'}: it has not applied the request. "
        "Restart it (systemctl restart spark-worker) and run the playbook again"
    )


def reword_drain_error(message: str) -> str:
    """Reword an error of `sparkd drain` for a playbook user, who cannot pass command-line options to it."""
    cause, advice, _ = message.partition(". Pass the masters' REST addresses")
    return str(replace_keys_with_variables(cause)) + (". Check the masters with playbooks/status.yml" if advice else "")


def describe_remaining_work(found: Mapping[str, Any]) -> str:
    """Return a one-line list of the worker's executors by application, then its drivers. User-supplied names are sanitized."""
    parts = [
        f"{each['count']} executor(s) of {each['application']} ({to_single_line(each['name'])}; {LEAVES[each['leaves']]})"
        for each in found["executors"]
    ]
    parts += [
        f"driver {each['id']} ({to_single_line(each['name'])}{'; restarts elsewhere' if each['supervise'] else ''})"
        for each in found["drivers"]
    ]
    more = f", and {len(parts) - NAMES} more" if len(parts) > NAMES else ""
    return ", ".join(parts[:NAMES]) + more if parts else "nothing"
