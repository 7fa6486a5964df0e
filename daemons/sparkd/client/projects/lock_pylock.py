"""Reads a project's pylock.toml."""

from __future__ import annotations

from pathlib import Path

from . import pylock
from .documents import Table, read_toml
from .manifests import Selection
from .platforms import Platform
from .pylock import Package
from .tools import Tools
from .values import Locked, Project


def read(project: Project, tools: Tools) -> Locked:
    """Return the locked packages that apply to the workers."""
    packages = select_packages(read_toml(project.source), project.source.parent, project.selection, tools.platform)
    return Locked(packages=packages)


def lock_command(project: Project, _platform: Platform) -> str:
    """Return the command that writes the lock again."""
    return f"uv pip compile pyproject.toml -o {project.source_name}"


def select_packages(lock: Table, base: Path, selection: Selection, platform: Platform) -> tuple[Package, ...]:
    """Return the packages whose markers hold. Relative paths start at `base`."""
    extras = frozenset(selection.extras)
    groups = frozenset(lock.texts("default-groups") + selection.groups)
    packages = []
    for entry in lock.tables("packages"):
        if platform.matches(entry.text("marker"), extras=extras, dependency_groups=groups):
            packages.append(pylock.parse_package(entry, base))
    return tuple(packages)
