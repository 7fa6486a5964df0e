#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""The documentation of the action backup_access."""

from __future__ import annotations

DOCUMENTATION = r"""
module: backup_access
short_description: Read the revocations and the login names of a backup
description:
  - Reads the variables that C(-e @BACKUP) has loaded, without evaluating them as templates. It runs on the controller.
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Read the backup
  backup_access:
"""

RETURN = r"""
access:
  description: The revocations as JSON (C(revoked)) and the names, separated by spaces (C(logins)). It is empty without a backup.
  returned: success
  type: dict
"""
