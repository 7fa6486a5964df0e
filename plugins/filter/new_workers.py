"""The filter that validates the variable new_workers."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.service_definitions import NON_WORKER_GROUPS


def new_workers_problem(names: Sequence[str], groups: Mapping[str, Sequence[str]], hosts_in_run: Iterable[str]) -> str:
    """Return why playbooks/add_workers.yml cannot deploy these hosts, or an empty string if it can."""
    if not names:
        return "new_workers is empty. Add the hosts to the group spark_workers, and pass -e new_workers=HOST1,HOST2."
    prefix = f"new_workers: {','.join(names)}."
    workers, in_run = set(groups.get("spark_workers", ())), set(hosts_in_run)
    if unknown := [name for name in names if name not in workers]:
        return f"{prefix} The group spark_workers does not contain {', '.join(unknown)}. Correct the name, or add the host to that group."
    for group in NON_WORKER_GROUPS:  # Deploying a host of these groups could require restarting one of its services.
        if shared := [name for name in names if name in groups.get(group, ())]:
            return f"{prefix} The group {group} also contains {', '.join(shared)}. Deploy such a host with ansible-playbook site.yml."
    if not in_run.issuperset(names) or in_run.isdisjoint(groups.get("spark_masters", ())):
        return f"{prefix} --limit excludes a new worker or all masters, but they must exchange keys. Run the playbook without --limit."
    return ""


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {"new_workers_problem": new_workers_problem}
