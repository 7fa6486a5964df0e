"""Reads a project's pylock.toml."""

from __future__ import annotations

import shlex
from pathlib import Path

from packaging.tags import Tag
from packaging.utils import InvalidWheelFilename, parse_wheel_filename

from . import pylock, uv_resolver
from .documents import Table, read_toml
from .errors import ToolError
from .manifests import Selection
from .platforms import Platform
from .pylock import Package
from .tools import Tools
from .values import Locked, Project


def read_lock(project: Project, tools: Tools) -> Locked:
    """Return the locked packages that apply to the workers."""
    lock = read_toml(project.source)
    if not lock.content:
        project.reject_or_warn(f"{project.source} is empty. Delete it, and run `{lock_command(project, tools.platform)}`.", tools.notice)
    packages = select_applicable_packages(lock, project.source.parent, project.selection, tools.platform)
    _check_wheel_platforms(project, packages, tools)
    return Locked(packages=packages, is_checked=False)


def lock_command(project: Project, platform: Platform) -> str:
    """Return the command that writes the lock again. Without --universal, uv would lock only the wheels for the client."""
    inputs = ["pyproject.toml"] if project.manifest.dependencies else ["requirements.in", "requirements.txt", "setup.py"]
    source = next((name for name in inputs if (project.root / name).is_file()), "pyproject.toml")
    options = [f"--extra={name}" for name in project.selection.extras] + [f"--group={name}" for name in project.selection.groups]
    options += ["--universal", f"--python-version={platform.python}", "-o", project.source_name]
    return shlex.join(["uv", "pip", "compile", source, *options])


def _check_wheel_platforms(project: Project, packages: tuple[Package, ...], tools: Tools) -> None:
    """Detect a lock that was written for another platform, and therefore omits the wheels for the workers."""
    supported = tools.platform.wheel_tags()
    for package in packages:
        wheels = package.select_locations("wheels")
        if not wheels or any(_is_wheel_supported(wheel.file_name, supported) for wheel in wheels):
            continue
        if package.select_locations("sdist") and not _index_has_wheel(package, tools):  # A new lock would not differ.
            continue
        problem = f"{project.source_name} has wheels of {package.name} {package.version}, but none for {tools.platform}."
        project.reject_or_warn(f"{problem} Run `{lock_command(project, tools.platform)}`, and submit again.", tools.notice)


def _is_wheel_supported(wheel_name: str, supported: frozenset[Tag]) -> bool:
    try:
        *_, tags = parse_wheel_filename(wheel_name)
    except InvalidWheelFilename:  # uv accepts or reports the name.
        return True
    return not supported.isdisjoint(tags)


def _index_has_wheel(package: Package, tools: Tools) -> bool:
    query = uv_resolver.Query(package.name, ("--no-deps",), f"{package.name}=={package.version}")
    try:
        uv_resolver.run_pip_compile(query.with_wheel_required(package.name), tools)
    except ToolError:
        return False
    return True


def select_applicable_packages(lock: Table, base: Path, selection: Selection, platform: Platform) -> tuple[Package, ...]:
    """Return the packages whose markers hold. Relative paths start at `base`."""
    extras = frozenset(selection.extras)
    groups = frozenset(lock.get_strings("default-groups") + selection.groups)
    packages = []
    for entry in lock.get_tables("packages"):
        if platform.satisfies_marker(entry.get_string("marker"), extras=extras, dependency_groups=groups):
            packages.append(pylock.parse_package(entry, base))
    return tuple(packages)
