#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Documentation of the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: python_runtime
short_description: Provide the Python that the cluster uses on a host
description:
  - Finds a supported Python, or else installs a package, or else unpacks C(python_archive) or the pinned build.
  - The host needs no Python beforehand.
  - Reads the variables of the C(cluster) role.
options:
  state:
    description:
      - V(present) provides a Python, the link C(python3) in I(root), tar and gzip.
      - V(usable) only ensures that modules can run. It installs a Python only if I(root) or a path of I(needed_for) exists.
      - V(absent) removes the links and the unpacked archives of Python and Java. Packages are kept.
    type: str
    choices: [present, usable, absent]
    default: present
  needed_for:
    description: Paths whose existence makes V(usable) install a Python.
    type: list
    elements: str
    default: []
  root:
    description: Directory of the links and the unpacked archives.
    type: str
    default: /opt/spark-ha
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode:
    description: Reports what would be installed or removed.
    support: full
"""

EXAMPLES = r"""
- name: Find or install Python
  become: true
  python_runtime:
"""

RETURN = r"""
usable:
  description: Whether modules can run on the host.
  type: bool
  returned: when I(state) is V(usable)
paths:
  description: The removed paths.
  type: list
  elements: str
  returned: when I(state) is V(absent)
"""
