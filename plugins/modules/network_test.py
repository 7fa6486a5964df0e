#!/usr/bin/python
"""Run one step of the network test on a host."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils import atomic_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes import network_probe

DOCUMENTATION = r"""
module: network_test
short_description: Test the TCP connections between the cluster's hosts
description:
  - The role preflight runs the steps in order. Each step must finish on all hosts before the next step starts.
  - The action plugin of the same name runs V(plan) and V(evaluate) on the controller. Use these steps with C(run_once).
  - The role status runs V(plan_status) with C(run_once), and then V(connect_status). These steps open no listeners.
options:
  step:
    description: The step to run.
    type: str
    required: true
    choices: [plan, listen, connect, stop, evaluate, record, plan_status, connect_status]
  repeat:
    description: Whether V(plan) also selects the hosts that have passed the test.
    type: bool
    default: false
  failed_links:
    description: For V(plan_status), the result of the same name that C(cluster_report) returned in the previous round.
    type: str
    default: ""
  work:
    description: This host's part of the plan. Set by the action plugin.
    type: dict
    default: {}
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Plan the network test
  spark_ha.standalone.network_test:
    step: plan
  register: __network_plan
  run_once: true
"""


def run_network_test_step(step: str, work: dict[str, Any]) -> dict[str, Any]:
    """Return a step's measurements. Raises OSError."""
    ip = work["ip"]
    if step == "listen":
        network_probe.start_test_listeners(ip, work["listen"], work["lifetime_s"])
        errors = network_probe.probe_tcp_endpoints([f"{ip}:{port}" for port in work["ports"] if port not in work["listen"]])
        return {
            "closed": [port for port in work["ports"] if errors.get(f"{ip}:{port}") == "refused"],
            "firewall": network_probe.detect_firewall(ip),
            "is_local": ip.startswith("127.") or network_probe.is_own_non_loopback_address(ip),
        }
    if step == "connect":
        return {"errors": network_probe.probe_tcp_endpoints(work["connect"])}
    if step == "connect_status":
        return {
            "errors": network_probe.probe_tcp_endpoints(work["connect"]),
            "firewall": network_probe.detect_firewall(ip) if work["find_firewall"] else "",
        }
    if step == "stop":
        return {"stopped": network_probe.stop_test_listeners()}
    record = Path(network_probe.RECORD)
    if not record.parent.exists():
        record.parent.mkdir(parents=True)
        record.parent.chmod(0o755)
    atomic_files.write(record, f"{work['record']}\n".encode(), 0o644)
    return {}


def main() -> None:
    """Run the step. The record is only a cache, so no step reports a change."""
    module = AnsibleModule(
        argument_spec={
            "step": {
                "type": "str",
                "required": True,
                "choices": ["plan", "listen", "connect", "stop", "evaluate", "record", "plan_status", "connect_status"],
            },
            "repeat": {"type": "bool", "default": False},
            "failed_links": {"type": "str", "default": ""},
            "work": {"type": "dict", "default": {}},
        }
    )
    try:
        module.exit_json(changed=False, measured=run_network_test_step(module.params["step"], module.params["work"]))
    except OSError as error:
        module.fail_json(msg=f"The network test cannot run on this host: {error}. Fix the cause, or set preflight_network_test: false.")


if __name__ == "__main__":
    main()
