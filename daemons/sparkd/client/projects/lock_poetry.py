"""Reads poetry.lock. `poetry export` provides the versions, the hashes and the logins, and the lock names each package's index."""

from __future__ import annotations

from packaging.utils import canonicalize_name

from . import requirements_file, urls
from .documents import read_toml
from .errors import OutdatedLock, ToolError
from .platforms import Platform
from .tools import Tools
from .values import Locked, Pin, Project


def read_lock(project: Project, tools: Tools) -> Locked:
    """Return the locked versions. A package from a private index gets the URL of that index with its login."""
    exported = requirements_file.parse_text(_run_poetry_export(project, tools))
    logins = tools.indexes.logins + urls.select_urls_with_logins(exported.urls_and_paths)
    indexes: dict[str, tuple[str, ...]] = {}
    for package in read_toml(project.source).get_tables("package"):
        if package.get_string("source.type") == "legacy":  # This is Poetry's name for any index other than PyPI.
            indexes[canonicalize_name(package.get_string("name"))] = (urls.add_login(package.get_string("source.url"), logins),)
    return Locked(pins=tuple(Pin(line, indexes.get(line.name, ())) for line in exported.lines if _is_package_line(line)))


def lock_command(_project: Project, _platform: Platform) -> str:
    """Return the command that writes the lock again."""
    return "poetry lock"


def _is_package_line(line: requirements_file.Line) -> bool:
    """Return whether a line has a version or a URL. Poetry also prints options and messages."""
    return bool(line.name and ("==" in line.text or " @ " in line.text)) or "://" in line.location.partition(" ")[0]


def _run_poetry_export(project: Project, tools: Tools) -> str:
    path = project.source
    command = ["poetry", "export", "--no-interaction", "--with-credentials"]
    command += [f"--extras={name}" for name in project.selection.extras]
    command += [f"--with={name}" for name in project.selection.groups]
    try:
        return tools.run_poetry_or_pipenv(f"read {path}", command, "poetry-plugin-export", [path, path.with_name("pyproject.toml")])
    except ToolError as error:
        if "changed significantly" in error.output:
            raise OutdatedLock(path, "pyproject.toml", lock_command(project, tools.platform)) from None
        raise
