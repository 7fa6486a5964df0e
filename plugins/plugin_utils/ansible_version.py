"""Reject an unsupported ansible-core. This module must load under old versions of Ansible and Python."""

from __future__ import annotations

import shlex

#: These minor versions must match requires_ansible in meta/runtime.yml.
OLDEST = (2, 19)
NEWEST = (2, 22)
SUPPORTED = f">={OLDEST[0]}.{OLDEST[1]},<{NEWEST[0]}.{NEWEST[1] + 1}"


def unsupported_version_error(version: str, requirements: str) -> str:
    """Return why this version of ansible-core cannot run the playbooks, or "". `requirements` is the path of requirements.txt."""
    major, minor = version.split(".")[:2]
    if OLDEST <= (int(major), int(minor)) <= NEWEST:
        return ""
    install = shlex.join(["pip", "install", f"ansible-core{SUPPORTED}", "-r", requirements])
    return (
        f"spark-ha needs ansible-core {OLDEST[0]}.{OLDEST[1]} to {NEWEST[0]}.{NEWEST[1]}, but this is ansible-core {version}. "
        f"Install a supported version with Python 3.11 or newer: python3 -m venv .venv && . .venv/bin/activate && {install}"
    )
