#!/usr/bin/python
"""Record the release and the change that this host has received."""

from __future__ import annotations

DOCUMENTATION = r"""
module: deployment_record
short_description: Record the release and the change that this host has received
description:
  - Writes C(/opt/spark-ha/deployment.json) if its content differs. Preflight and the status read this file.
  - Never reports a change, because the record only describes the changes of other tasks. Check mode skips the module.
options:
  record:
    description: The record that C(preflight_verdict) has planned for this host. If empty, the host keeps its record.
    type: dict
    required: true
  private:
    description: Whether only root may read the record, whose digests also cover the secrets in the inventory.
    type: bool
    default: false
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Record the deployment
  become: true
  deployment_record:
    record: {release: 0.6.0, settings: 9f86d081884c7d65, change: 1798761600, expected: {}}
"""

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.deployment import record_file


def main() -> None:
    """Run the module."""
    module = AnsibleModule(argument_spec={"record": {"type": "dict", "required": True}, "private": {"type": "bool", "default": False}})
    try:
        if module.params["record"]:
            record_file.write_record(module.params["record"], module.params["private"])
    except OSError as error:
        # A failure would remove the host from the run, and the status would then report it as unreachable.
        module.warn(f"/{record_file.FILE} cannot be written: {error.strerror}. Fix the cause, and run the playbook again.")
    module.exit_json(changed=False)


if __name__ == "__main__":
    main()
