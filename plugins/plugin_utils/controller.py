"""Check the controller's Python libraries and the directories that the playbooks write to."""

import os
import shlex
import sys
from collections.abc import Iterator, Mapping
from importlib import metadata
from pathlib import Path
from typing import Any

from packaging.requirements import Requirement
from packaging.version import Version

from ..module_utils.install.downloads.artifacts import CACHE_FIX
from .preflight.model import Inventory, Problem

#: scripts/generate writes this file from pyproject.toml.
REQUIREMENTS = Path(__file__).resolve().parents[2] / "requirements.txt"
#: Maps a library to the variables that turn on the features that need it.
NEEDED_BY = {
    "cryptography": ("cluster_secure", "zookeeper_tls"),
    "bcrypt": ("cluster_secure",),
    "paramiko": ("ssh_trust_first_login_password",),
    "uv": ("spark_python_packages",),
    "webencodings": ("spark_python_packages",),
}


def find_controller_problems(inventory: Inventory) -> Iterator[Problem]:
    """Find the libraries that the inventory needs and that are missing or too old, and download caches that are not writable."""
    yield from _check_pip(inventory)
    lines = REQUIREMENTS.read_text(encoding="utf-8").splitlines()
    for line, library in ((line, Requirement(line)) for line in lines if not line.startswith("#")):
        users = [name for name in NEEDED_BY.get(library.name, ()) if any(values.get(name) for values in inventory.values.values())]
        if not users:
            continue
        version = next((found.version for found in metadata.distributions(name=library.name)), "")
        # A newer version than the tested ones is accepted.
        if not version or any(limit.operator == ">=" and Version(version) < Version(limit.version) for limit in library.specifier):
            fix = f"in a virtual environment, run: {shlex.join(['pip', 'install', 'ansible-core', '-r', str(REQUIREMENTS)])}"
            problem = f"{users[0]} requires {line} in the controller's Python, {sys.executable}."
            yield Problem((), library.name, version or "not installed", problem, fix)
    for directory, hosts in inventory.group_hosts_by_value("cluster_cache_dir", inventory.cluster_hosts()):
        if obstacle := _unwritable_reason(str(directory)):
            yield Problem(
                hosts, "cluster_cache_dir", str(directory), f"The controller cannot store downloads, because {obstacle}.", CACHE_FIX
            )


def _check_pip(inventory: Inventory) -> Iterator[Problem]:
    """Report a missing pip. The problem is only a warning if an offline bundle or the cache may already have all downloads."""
    if any(metadata.distributions(name="pip")):
        return
    python = shlex.quote(sys.executable)
    problem = f"The controller's Python, {sys.executable}, needs pip to download Spark and Python packages."
    fix = f"run: {python} -m ensurepip, or with uv: uv pip install --python {python} pip"
    has_downloads = any(_has_bundle_or_cached_wheels(values) for values in inventory.values.values())
    yield Problem((), "pip", "not installed", problem, fix, warning=has_downloads)


def _has_bundle_or_cached_wheels(variables: Mapping[str, Any]) -> bool:
    """Return whether a host's variables name an offline bundle, or a cache that pip has already downloaded wheels into."""
    if variables.get("cluster_bundle"):
        return True
    cache = os.path.expanduser(str(variables.get("cluster_cache_dir") or ""))  # noqa: PTH111 - Path.expanduser fails for an unknown user
    return bool(cache) and os.path.isdir(f"{cache}/wheels")  # noqa: PTH112 - Path.is_dir fails for an unreadable directory


def require_writable_directory(directory: str, variable: str) -> str:
    """Return `directory`, which is the value of `variable`. Raises ValueError if the controller can neither write to it nor create it."""
    if obstacle := _unwritable_reason(directory):
        raise ValueError(f"{variable} ({directory}) cannot be written, because {obstacle}. Set {variable} to another directory.")
    return directory


def _unwritable_reason(directory: str) -> str:
    """Return why this process cannot create files in a directory that may not exist yet, or an empty string."""
    path = Path(os.path.expanduser(directory)).absolute()  # noqa: PTH111 - Path.expanduser fails for an unknown user
    existing = next(folder for folder in (path, *path.parents) if os.path.lexists(folder))
    return "" if os.access(f"{existing}/.", os.W_OK) else f"{existing} is not a directory that uid {os.getuid()} can write to"
