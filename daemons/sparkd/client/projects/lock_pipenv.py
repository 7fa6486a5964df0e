"""Reads Pipfile.lock."""

from __future__ import annotations

import hashlib
import json
import os
from pathlib import Path

from . import requirements_file, urls
from .documents import Table, read_text, read_toml
from .errors import BuildError, OutdatedLock, ToolError
from .platforms import Platform
from .tools import Tools
from .values import Locked, Pin, Project


def read_lock(project: Project, tools: Tools) -> Locked:
    """Return the locked versions with their indexes."""
    lock = _read_json(project.source)
    _check_lock_is_current(project, tools, lock)
    python = lock.get_string("_meta.requires.python_version")
    if python not in ("", "3", tools.platform.python_minor_version):
        tools.notice(f"warning: Pipfile.lock was written for Python {python}, but the job uses Python {tools.platform.python}.")
    indexes = {source.get_string("name"): os.path.expandvars(source.get_string("url")) for source in lock.get_tables("_meta.sources")}
    pins = {}
    for group in (*project.selection.groups, "default"):
        section = lock.get_table("develop" if group == "dev" else group)
        for name in section.content:
            entry = section.get_table(name)
            index = indexes.get(entry.get_string("index"))
            # Pipenv records no index for an indirect dependency, which may come from any source. Its hashes identify the files.
            pins[name] = Pin(_entry_to_requirement_line(name, entry), (index,) if index else tuple(indexes.values()))
    return Locked(pins=tuple(pins.values()))


def lock_command(_project: Project, _platform: Platform) -> str:
    """Return the command that writes the lock again."""
    return "pipenv lock"


def _read_json(path: Path) -> Table:
    try:
        content = json.loads(read_text(path))
        if not isinstance(content, dict) or "_meta" not in content:
            raise ValueError("_meta is missing")
    except ValueError as error:
        raise BuildError(f"{path} is not a valid lock file ({error}). Write it again with `pipenv lock`.") from None
    return Table(content)


def _check_lock_is_current(project: Project, tools: Tools, lock: Table) -> None:
    path = project.source
    pipfile = read_toml(path.with_name("Pipfile"))
    if not pipfile.content or _hash_pipfile(pipfile, lock) == lock.get_string("_meta.hash.sha256"):
        return
    try:
        tools.run_poetry_or_pipenv(f"check {path}", ["pipenv", "verify"], "pipenv", [path, path.with_name("Pipfile")])
    except ToolError as error:
        if "out-of-date" in error.output:
            raise OutdatedLock(path, "Pipfile", lock_command(project, tools.platform)) from None
        raise


def _hash_pipfile(pipfile: Table, lock: Table) -> str:
    """Return the hash that most versions of Pipenv record. A match saves the download of Pipenv."""
    content = {
        "_meta": {
            "sources": pipfile.get_value("source") or lock.get_value("_meta.sources"),
            "requires": pipfile.get_table("requires").content,
        },
        "default": pipfile.get_table("packages").content,
        "develop": pipfile.get_table("dev-packages").content,
    }
    return hashlib.sha256(json.dumps(content, sort_keys=True, separators=(",", ":")).encode()).hexdigest()


def _entry_to_requirement_line(name: str, entry: Table) -> requirements_file.Line:
    location = entry.get_string("path") or entry.get_string("file")
    if entry.has_key("git"):
        text = f"{name} @ git+{entry.get_string('git').removeprefix('git+')}@{entry.get_string('ref') or 'HEAD'}"
        if entry.has_key("subdirectory"):
            text += f"#subdirectory={entry.get_string('subdirectory')}"
    elif location:
        text = location if location.startswith((".", "/")) or urls.is_url(location) else f"./{location}"
    else:
        text = name + entry.get_string("version")
    if entry.get_string("markers"):
        text += f" ; {entry.get_string('markers')}"
    for digest in entry.get_strings("hashes"):
        text += f" --hash={digest}"
    return requirements_file.parse_line(text)
