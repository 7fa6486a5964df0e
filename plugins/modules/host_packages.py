#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Documentation of the action plugin of the same name, which does the work."""

from __future__ import annotations

DOCUMENTATION = r"""
module: host_packages
short_description: Install missing distribution packages
description:
  - If all packages are installed, the module does nothing and needs no package mirror.
  - Otherwise runs apt-get, dnf or zypper, without recommended packages. The host needs no Python.
  - An installation never removes a package. If it would have to, the module fails and names that package.
  - The Debian names sudo, tar, gzip, procps, openssh-client and dbus are translated for other distributions. These packages are
    installed only if their program is missing.
options:
  name:
    description: Names of the packages.
    type: list
    elements: str
    default: []
  upgrade:
    description: Also upgrade all installed packages.
    type: bool
    default: false
  cache_valid_time:
    description: Maximum age of apt's package lists, in seconds. Older lists are updated before an installation.
    type: int
    default: 86400
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode:
    description: Reports whether packages are missing.
    support: full
"""

EXAMPLES = r"""
- name: Install the ssh client
  become: true
  host_packages:
    name: openssh-client
"""

RETURN = r"""
changed:
  description: Whether packages were missing.
  type: bool
  returned: always
"""
