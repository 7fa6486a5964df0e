#!/usr/bin/python
"""Documentation of the action plugin security_guard, which runs on the controller."""

from __future__ import annotations

DOCUMENTATION = r"""
module: security_guard
short_description: Fail on a host of an open cluster if the inventory does not set cluster_secure
description:
  - With the default, a playbook would use the accounts, paths and credentials of a secure cluster.
  - Contacts the host only if the variable is not set, and needs neither Python nor root. An unreachable host passes.
  - Playbooks with the full preflight or the status do not need this task, because both make the same check.
options: {}
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Verify that an open cluster's inventory sets cluster_secure
  ansible.builtin.import_role: {name: spark_ha.standalone.preflight, tasks_from: security, rolespec_validate: false}
"""
