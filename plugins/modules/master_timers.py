#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Documentation of the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: master_timers
short_description: Install or remove a master's timers for the daily backup and the heartbeat
description:
  - Installs the units that C(spark_backup_timer), C(monitoring_heartbeat_url) and C(monitoring_schedule_heartbeats) select.
  - Starts a backup if there is no recent one.
  - Removes the units and the URL from a host that no longer needs them. Existing backups are kept.
  - Has no options. It reads the variables of the C(cluster) role.
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Install or remove the timers
  become: true
  master_timers:
"""
