#!/usr/bin/python
"""Documentation of the action plugin cluster_report, which runs only on the controller."""

from __future__ import annotations

DOCUMENTATION = r"""
module: cluster_report
short_description: Evaluate the probes of all hosts, print a table or JSON, and fail if the cluster is unhealthy
description:
  - Runs on the controller. Reads what C(cluster_probe) registered as C(__status_probe) on every host; other hosts are reported as lost.
  - Workers that were unreachable during the preflight checks are reported as lost. They do not make the task wait or fail.
options:
  cluster:
    description: Name, daemons, spark_version, recovery_mode, master_url, the number of external endpoints, and the security settings.
    type: dict
    required: true
  format:
    description: What to print.
    type: str
    choices: [table, json, none]
    default: table
  file:
    description: File on the controller to which the JSON report is also written.
    type: str
    default: ""
  wait_s:
    description: Seconds since O(started) during which an unhealthy cluster is probed again.
    type: float
    default: 0
  started:
    description: RV(started) of the first attempt, or 0 in the first attempt.
    type: float
    default: 0
  failed_links:
    description: The result of the same name from the previous attempt. A connection is blocked only if it fails in two attempts.
    type: str
    default: ""
  must_be_healthy:
    description: Fail when the cluster is not healthy.
    type: bool
    default: true
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Evaluate cluster health
  cluster_report:
    cluster: {name: spark, daemons: apache, spark_version: 4.3.0, recovery_mode: ZOOKEEPER, master_url: "spark://h1:7077,h2:7077"}
  run_once: true
"""

RETURN = r"""
report:
  description: The health report. The manual describes its schema.
  type: dict
  returned: always
again:
  description: Whether the hosts should be probed again.
  type: bool
  returned: always
started:
  description: When the first attempt began, seconds since the epoch.
  type: float
  returned: always
"""
