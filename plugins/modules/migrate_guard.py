#!/usr/bin/python
"""Query every master for its applications and drivers. The action plugin of the same name evaluates the results and waits."""

from __future__ import annotations

DOCUMENTATION = r"""
module: migrate_guard
short_description: Fail if the masters list applications or drivers that would be lost, or wait until they finish
description:
  - Queries the web UI of every master from this host. The action plugin of the same name evaluates the responses on the controller.
  - With O(drain=true), the plugin repeats the query until no applications or drivers remain, and reports progress regularly.
options:
  masters:
    description: C(host:port) of every master's web UI.
    type: list
    elements: str
    required: true
  kind:
    description: The daemon implementation that would be stopped, for messages.
    type: str
    default: ""
  drain:
    description: Wait until all applications and drivers have finished.
    type: bool
    default: false
  timeout_s:
    description: With O(drain=true), seconds to wait.
    type: float
    default: 3600
  accept_applications:
    description: Applications may be lost.
    type: bool
    default: false
  accept_drivers:
    description: Drivers and schedules may be lost.
    type: bool
    default: false
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Wait until all applications and drivers have finished
  migrate_guard:
    masters: [h1:8080, h2:8080]
    drain: true
"""

RETURN = r"""
answers:
  description: One entry per master, with an error, or with its status, apps, schedules, up to 1,000 drivers and unlisted_drivers.
  type: list
  elements: dict
  returned: success
waited_s:
  description: Seconds waited.
  type: float
  returned: success
"""

from concurrent.futures import ThreadPoolExecutor
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.probes import pages

ASK_TIMEOUT_S = 4.0


def query_master_workloads(endpoint: str) -> dict[str, Any]:
    """Return one master's status, applications and drivers, or the error of the query."""
    try:
        page = pages.read_master(endpoint, ASK_TIMEOUT_S)
    except pages.PageError as error:
        return {"endpoint": endpoint, "error": str(error)}
    return {
        "endpoint": endpoint,
        "status": page.status,
        "apps": [{"id": app.id, "name": app.name, "state": app.state} for app in page.active_apps],
        "drivers": [{"id": driver.id, "state": driver.state} for driver in page.active_drivers],
        "unlisted_drivers": page.unlisted_drivers,
        "schedules": sorted(page.schedules),
    }


def main() -> None:
    """Query all masters in parallel."""
    module = AnsibleModule(
        argument_spec={
            "masters": {"type": "list", "elements": "str", "required": True},
            "kind": {"type": "str", "default": ""},
            "drain": {"type": "bool", "default": False},
            "timeout_s": {"type": "float", "default": 3600.0},
            "accept_applications": {"type": "bool", "default": False},
            "accept_drivers": {"type": "bool", "default": False},
        },
        supports_check_mode=True,
    )
    masters = module.params["masters"]
    with ThreadPoolExecutor(max_workers=max(1, min(8, len(masters)))) as pool:
        module.exit_json(changed=False, answers=list(pool.map(query_master_workloads, masters)))


if __name__ == "__main__":
    main()
