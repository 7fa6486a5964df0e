#!/usr/bin/python
# Copyright (c) the spark-ha authors
# Apache License 2.0 (see LICENSE)
"""Documentation of the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: connector_lock
short_description: Select the jars of spark_connectors, and download them to the controller
description:
  - Reads the variables of the role C(spark), and the masters' lock files that the role registered.
options: {}
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Resolve spark_connectors
  run_once: true
  connector_lock:
"""

RETURN = r"""
lock: {description: The connectors and the jars' checksums for each Spark version., returned: success, type: dict}
s3_locations: {description: The option of the same name for host_verify., returned: success, type: dict}
s3_conditional_writes: {description: The option of the same name for host_verify., returned: success, type: str}
"""
