#!/usr/bin/python
"""Read which defaults are deployed on a master."""

from __future__ import annotations

from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes.layout_probe import probe_deployed_defaults
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.facts import LayoutFacts

DOCUMENTATION = r"""
module: deployed_defaults
short_description: Read which defaults are deployed on a master
description:
  - Reads the input of preflight's check of C(accept_new_defaults), for playbooks without the full preflight.
options:
  conf_dir:
    description: The value of C(spark_conf_dir).
    type: path
    required: true
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode: {support: full}
"""

EXAMPLES = r"""
- name: Read which defaults are deployed
  deployed_defaults:
    conf_dir: /etc/spark
"""

RETURN = r"""
layout:
  description: The record of the defaults, and whether jobs get the adaptive defaults. It is empty if the host has no deployed master.
  returned: success
  type: dict
"""


def probe_master_layout(conf_dir: str, root: Path = Path("/")) -> LayoutFacts:
    """Return the facts about the deployed defaults, or no facts if the host has no deployed master."""
    layout: LayoutFacts = probe_deployed_defaults(conf_dir, root)
    return layout if layout["has_spark"] and (root / "etc/systemd/system/spark-master.service").exists() else {}


def main() -> None:
    """Run the module."""
    module = AnsibleModule(argument_spec={"conf_dir": {"type": "path", "required": True}}, supports_check_mode=True)
    module.exit_json(changed=False, layout=probe_master_layout(module.params["conf_dir"]))


if __name__ == "__main__":
    main()
