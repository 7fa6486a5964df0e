"""Reject an unsupported ansible-core or Python. This module must load under old versions of both."""

from __future__ import annotations

import shlex

#: This minor version must match requires_ansible in meta/runtime.yml.
ANSIBLE = (2, 22)
SUPPORTED = f">={ANSIBLE[0]}.{ANSIBLE[1]},<{ANSIBLE[0]}.{ANSIBLE[1] + 1}"
#: This minor version must match requires-python in pyproject.toml.
OLDEST_PYTHON = (3, 15)


def is_supported(ansible: str, python: str) -> bool:
    """Return whether these versions of ansible-core and Python can run the playbooks."""
    return _parse_minor_version(ansible) == ANSIBLE and _parse_minor_version(python) >= OLDEST_PYTHON


def unsupported_version_error(ansible: str, python: str, requirements: str) -> str:
    """Return why these versions cannot run the playbooks, or "". `requirements` is the path of requirements.txt."""
    if is_supported(ansible, python):
        return ""
    oldest_python = f"{OLDEST_PYTHON[0]}.{OLDEST_PYTHON[1]}"
    install = shlex.join(["pip", "install", f"ansible-core{SUPPORTED}", "-r", requirements])
    return (
        f"spark-ha needs ansible-core {ANSIBLE[0]}.{ANSIBLE[1]} and Python {oldest_python} or newer, "
        f"but this is ansible-core {ansible} on Python {python}. In a checkout, run scripts/bootstrap. "
        f"Otherwise run: python{oldest_python} -m venv DIRECTORY && . DIRECTORY/bin/activate && {install}"
    )


def _parse_minor_version(version: str) -> tuple[int, int]:
    major, minor = version.split(".")[:2]
    return int(major), int(minor)
