"""Reads a project's Python ranges, and the Python that it uses on this machine."""

from __future__ import annotations

import contextlib
import os
import re
from pathlib import Path

from . import finding, manifests
from .documents import read_text, read_toml
from .errors import BuildError
from .values import Notice, Project, Request
from .versions import Preferences

#: uv and pyenv accept requests such as 3.12, 312, 3.12.4, ==3.12.*, python3.12, cpython@3.12 and cpython-3.12.4-linux-x86_64-gnu.
_PINNED = re.compile(r"(?i)(?:c?python|cp)?[-@]?(?:==)?3\.?([0-9]{1,2})(?![0-9])")
#: The module venv writes `version`. uv and virtualenv write `version_info`.
_VENV_VERSION = re.compile(r"(?im)^\s*version(?:_info)?\s*=\s*(3\.[0-9]+)")
_PIPFILE_VERSION = re.compile(r"3\.[0-9]+")


def read_python_preferences(request: Request, project: Project, notice: Notice) -> Preferences:
    """Return what a project declares about its Python, without building it."""
    script = project.script_with_inline_dependencies or _find_script_with_metadata(request)
    ranges = _read_python_ranges(project, script)
    for path in _list_python_version_files(project, script):
        minor = _read_local_python_version(path, notice)
        if minor:
            return Preferences(ranges, minor, os.path.relpath(path, project.root))
    return Preferences(ranges)


def _find_script_with_metadata(request: Request) -> Path | None:
    with contextlib.suppress(BuildError):  # With --requirements, invalid inline metadata does not prevent the build.
        if request.script and read_toml(request.script).content:
            return request.script
    return None


def _read_python_ranges(project: Project, script: Path | None) -> tuple[tuple[str, ...], ...]:
    """Return the ranges of each file. The range of a script comes first if the script lists the job's dependencies."""
    ranges = [project.manifest.python_ranges]
    if project.manifest.is_package and not project.manifest.python_ranges:
        ranges.append((manifests.read_setup_python_range(project.root),))
    if project.source.name == "uv.lock" or project.source.suffix == ".toml":
        ranges.append((manifests.read_python_range(project.source),))
    if script:
        position = 0 if project.script_with_inline_dependencies else len(ranges)
        ranges.insert(position, (manifests.read_python_range(script),))
    return tuple(ranges)


def _list_python_version_files(project: Project, script: Path | None) -> list[Path]:
    """Return the existing files that can name the local Python, in the order of preference.

    As in uv, the search starts at a script with inline metadata or at the project. Only a pyproject.toml or its workspace ends the search.
    """
    top = finding.find_uv_workspace(project.root) or project.root
    start = script.parent if script and script.is_relative_to(project.root) else project.root
    paths = [directory / ".python-version" for directory in (start, *start.parents) if directory.is_relative_to(top)]
    paths.append(top / ".venv/pyvenv.cfg")
    if project.source.name == "Pipfile.lock":
        paths.append(project.source.with_name("Pipfile"))
    if not (top / "pyproject.toml").is_file():
        paths += [directory / ".python-version" for directory in top.parents]
    # Unlike Path.is_file, os.access does not fail for a .venv that belongs to another user.
    return [path for path in paths if os.access(path, os.R_OK) and path.is_file()]


def _read_local_python_version(path: Path, notice: Notice) -> str:
    """Return the minor version that a file names, or ""."""
    if path.name == "pyvenv.cfg":
        match = _VENV_VERSION.search(read_text(path))
        return match[1] if match else ""
    if path.name == "Pipfile":
        match = _PIPFILE_VERSION.match(read_toml(path).get_string("requires.python_version"))
        return match[0] if match else ""
    return _read_python_version_file(path, notice)


def _read_python_version_file(path: Path, notice: Notice) -> str:
    requests = [line for line in map(str.strip, read_text(path).splitlines()) if line and not line.startswith("#")]
    if not requests:
        return ""
    if match := _PINNED.match(requests[0]):
        return f"3.{match[1]}"
    notice(f"warning: {path} is not used, because {requests[0][:80]!r} is not a CPython version. Write a version such as 3.12.")
    return ""
