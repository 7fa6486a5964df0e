#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Wait until the connected daemons have reached a stage of a rotation of the cluster secret."""

from __future__ import annotations

import json
import time
from collections.abc import Sequence
from http import HTTPStatus
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.access import secret_rotation
from ansible_collections.spark_ha.standalone.plugins.module_utils.probes import pages
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.core.cluster_secrets import REPORT_PATH, Stage

DOCUMENTATION = r"""
module: cluster_secret_stage
short_description: Wait for a stage of a rotation of the cluster secret
description:
  - Queries the masters until all masters in the election, and all workers that are not DEAD, have reached the stage.
options:
  masters:
    description: The web endpoints of all masters, as C(host:port).
    type: list
    elements: str
    required: true
  version:
    description: The version of the new secret.
    type: int
    required: true
  stage:
    description: Whether the daemons must accept the new secret, send the new secret, or reject the old secret.
    type: str
    choices: [ACCEPTS, SENDS, COMPLETE]
    required: true
  timeout:
    description: The longest wait in seconds.
    type: float
    required: true
  limited:
    description: Whether the run excludes hosts. A timeout is then a warning instead of a failure.
    type: bool
    default: false
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Wait until all daemons accept the new secret
  cluster_secret_stage:
    masters: ["spark-a:8080", "spark-b:8080"]
    version: 1767225600000
    stage: ACCEPTS
    timeout: 45
"""

RETURN = r"""
reached:
  description: Whether all connected daemons have reached the stage.
  returned: success
  type: bool
"""

POLL_S = 0.5
REQUEST_TIMEOUT_S = 3.0
#: A message names at most this many daemons.
SHOWN = 5


def fetch_rotation_reports(endpoints: Sequence[str]) -> dict[str, dict[str, Any] | None]:
    """Return the report of each master that responds. The report is None if the master does not provide one."""
    reports: dict[str, dict[str, Any] | None] = {}
    for endpoint in endpoints:
        try:
            response = pages.get_with_host_credentials(endpoint, REPORT_PATH, REQUEST_TIMEOUT_S)
            reports[endpoint] = json.loads(response.body) if response.status == HTTPStatus.OK else None
        except pages.PageError:
            continue
        except ValueError:
            reports[endpoint] = None
    return reports


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "masters": {"type": "list", "elements": "str", "required": True},
            "version": {"type": "int", "required": True},
            "stage": {"type": "str", "choices": ["ACCEPTS", "SENDS", "COMPLETE"], "required": True},
            "timeout": {"type": "float", "required": True},
            "limited": {"type": "bool", "default": False},
        },
    )
    params = module.params
    deadline = time.monotonic() + params["timeout"]
    while True:
        obstacles = secret_rotation.describe_rotation_blockers(
            fetch_rotation_reports(params["masters"]), params["version"], Stage[params["stage"]]
        )
        if not obstacles:
            module.exit_json(changed=False, reached=True)
        if time.monotonic() >= deadline:
            break
        time.sleep(POLL_S)

    more = f"; and {len(obstacles) - SHOWN} more" if len(obstacles) > SHOWN else ""
    remedy = (
        "Run site.yml without --limit" if params["limited"] else "Check these daemons with playbooks/status.yml, and run site.yml again"
    )
    message = (
        f"The rotation of the cluster secret is unfinished after {params['timeout']:g} s: {'; '.join(obstacles[:SHOWN])}{more}. "
        f"Running work is not affected, but the old secret may still be valid. {remedy}."
    )
    if not params["limited"]:
        module.fail_json(msg=message)
    module.warn(message)
    module.exit_json(changed=False, reached=False)


if __name__ == "__main__":
    main()
