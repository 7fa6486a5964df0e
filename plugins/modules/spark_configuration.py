#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Documentation of the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: spark_configuration
short_description: Write Spark's configuration
description:
  - Computes Spark's directories, configuration files, command wrappers and login profile, and writes them with M(host_files).
  - Uploads the jars of C(spark_extra_jars), and removes the jars and files that the inventory no longer lists.
  - With C(spark_separate_users), first creates the accounts and their private files with M(spark_users).
  - Reads the variables of the C(spark) role.
options:
  only_new_jars:
    description: Install the jars, including those of C(spark_connectors), but write no configuration.
    type: bool
    default: false
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Write Spark's configuration
  become: true
  spark_configuration:
"""
