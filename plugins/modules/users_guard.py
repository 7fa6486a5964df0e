#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Documentation of the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: users_guard
short_description: Verify that the separate users may change
description:
  - Fails if the users file changes while a master is not in the run, if it is too large, or if a generation is lowered.
  - Fails if a user with running work loses a secret or an account, or if no user remains, unless C(accept_application_loss) is true.
  - Reads the results of preflight and of the C(sparkd) role's earlier tasks.
options:
  accounts:
    description: Validate the users' accounts on this host instead. The task must have C(check_mode=true).
    type: bool
    default: false
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Verify that the users may change
  run_once: true
  users_guard:
"""
