#!/usr/bin/python
# Copyright (c) the spark-ha authors
# Apache License 2.0 (see LICENSE)
"""Report the state of several systemd units in one call."""

from __future__ import annotations

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit import OPTIONS, Service, UnitError

DOCUMENTATION = r"""
module: service_probe
short_description: Report the state of several systemd units in one call
description:
  - Returns for each unit what C(service_turn) returns with C(state=probe). Changes nothing.
options:
  units:
    description: The units, each with the options C(unit), C(watch), C(name), C(mode_file) and C(health) of C(service_turn).
    type: list
    elements: dict
    required: true
  forecast:
    description: Files that a check-mode run would have changed so far. The action plugin sets this option.
    type: list
    elements: str
    default: []
  reuse:
    description: The C(units) of an earlier result. If given, the action plugin returns them and does not contact the host.
    type: dict
  assignment:
    description: Data that the action plugin copies into the result for C(service_plan).
    type: dict
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode:
    description: The module only reads.
    support: full
"""

EXAMPLES = r"""
- name: Probe the master and the worker
  service_probe:
    units:
      - {unit: spark-master.service, watch: /run/spark-master/started-with, health: {kind: master, port: 8080}}
      - {unit: spark-worker.service, watch: /run/spark-worker/started-with}
"""

RETURN = r"""
units:
  description: The state of each unit, by unit name.
  type: dict
  returned: success
"""


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "units": {"type": "list", "elements": "dict", "required": True, "options": OPTIONS},
            "forecast": {"type": "list", "elements": "str", "default": []},
            "reuse": {"type": "dict"},
            "assignment": {"type": "dict"},
        },
        supports_check_mode=True,
    )
    try:
        units = {options["unit"]: Service(options, module.params["forecast"]).probe_service_state() for options in module.params["units"]}
    except UnitError as error:
        module.fail_json(msg=str(error))
    module.exit_json(changed=False, units=units)


if __name__ == "__main__":
    main()
