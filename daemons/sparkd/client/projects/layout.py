"""Adds the installed project to its uploaded directory. An edit therefore does not change the archive of the dependencies.

sitecustomize.py      job_site.py
.sparkd/start.py      job_start.py
.sparkd/paths.json    the directories that job_site.py adds to sys.path
.sparkd/site          the metadata and scripts of source directories, and their code unless it runs in place
"""

from __future__ import annotations

import filecmp
import json
import os
import shutil
import zipfile
from collections.abc import Mapping
from pathlib import Path

from . import installing
from .cache import Cache
from .errors import BuildError
from .files import Files, select_files
from .manifests import Manifest
from .values import Build, Notice

START = ".sparkd/start.py"
SITE = ".sparkd/site"
_SCRIPT = "#!/usr/bin/env python3\nimport pkgutil, sys\nif __name__ == '__main__':\n    sys.exit(pkgutil.resolve_name({!r})())\n"
_PYTHON = '#!/bin/sh\nexec "$SPARKD_PYTHON" "$@"\n'


def prepare_project_runtime_files(build: Build, selected: Files, script: Path | None, cache: Cache, notice: Notice) -> dict[str, Path]:
    """Return the files to upload in addition to the selected files.

    Code in the project runs in place, as with `uv run`, so that paths relative to `__file__` work.
    """
    root = build.project.root
    added = _write_command_scripts(build.project.manifest, cache)
    import_roots = []
    for directory in build.built:
        source = directory.source
        unignored = selected if source == root else select_files(source, notice, is_project=True)
        for top, files in _group_by_top_level_module(installing.list_installed_files(directory.installed)).items():
            import_root = _find_import_root(root, source, selected, top, files)
            if import_root:
                import_roots.append(str(import_root))
                added |= _select_needed_gitignored_modules(root, import_root, selected, files)
            else:
                added |= _select_site_packages_files(root, source, selected, unignored, files, notice)
    added[".sparkd/paths.json"] = _write_import_paths_file(root, import_roots, script, cache)
    if "sitecustomize.py" in selected.paths:
        added[f"{SITE}/sitecustomize.py"] = selected.paths["sitecustomize.py"]
    added["sitecustomize.py"] = Path(__file__).with_name("job_site.py")
    added[START] = Path(__file__).with_name("job_start.py")
    return added


def _write_command_scripts(manifest: Manifest, cache: Cache) -> dict[str, Path]:
    """Write the commands that exist even if the project is not built."""
    texts = {"python": _PYTHON, "python3": _PYTHON}
    texts |= {name: _SCRIPT.format(function) for name, function in manifest.scripts}
    commands = {}
    for name, text in texts.items():
        path = cache.write_temporary_file("script", text)
        path.chmod(0o755)
        commands[f"{SITE}/bin/{name}"] = path
    return commands


def _write_import_paths_file(root: Path, import_roots: list[str], script: Path | None, cache: Cache) -> Path:
    fallbacks = ["src"]
    if script and script.is_relative_to(root):
        fallbacks.insert(0, os.path.relpath(script.parent, root))
    return cache.write_temporary_file("paths", json.dumps({"first": list(dict.fromkeys(import_roots)), "last": fallbacks}))


def _group_by_top_level_module(files: Mapping[str, Path]) -> dict[str, dict[str, Path]]:
    groups: dict[str, dict[str, Path]] = {}
    for name, path in files.items():
        groups.setdefault(name.partition("/")[0], {})[name] = path
    return groups


def _find_import_root(root: Path, source: Path, selected: Files, top: str, files: Mapping[str, Path]) -> Path | None:
    """Return the uploaded directory in `source` that has the installed `files` of the module `top`, relative to `root`."""
    if top == "bin" or top.endswith(".pth"):
        return None
    candidates = [Path(name).parent for name in selected.paths if name.rstrip("/").rpartition("/")[2] == top]
    # An earlier build can have left a copy in the directory `build`.
    for candidate in sorted(candidates, key=lambda path: ("build" in path.parts, len(path.parts))):
        if (root / candidate).is_relative_to(source) and _has_same_files(root / candidate, files):
            return candidate
    return None


def _has_same_files(directory: Path, files: Mapping[str, Path]) -> bool:
    return all((directory / name).is_file() and filecmp.cmp(directory / name, path, shallow=False) for name, path in files.items())


def _select_needed_gitignored_modules(root: Path, import_root: Path, selected: Files, files: Mapping[str, Path]) -> dict[str, Path]:
    """Return the modules that git ignores although the package needs them, such as a generated _version.py."""
    modules = [str(import_root / name) for name in files if name.endswith(".py")]
    return {name: root / name for name in modules if name not in selected.paths and not selected.is_output_or_sparkdignored(name)}


def _select_site_packages_files(
    root: Path, source: Path, selected: Files, unignored: Files, files: Mapping[str, Path], notice: Notice
) -> dict[str, Path]:
    """Return installed files by their names in SITE. A build can include ignored files of `source`, such as .env, which are left out."""
    site_files = {}
    for name, path in files.items():
        origins = [origin for origin in (name, f"src/{name}") if (source / origin).exists()]
        if any(selected.is_output_or_sparkdignored(os.path.relpath(source / origin, root)) for origin in origins):
            continue
        if not origins or name.endswith(".py") or any(origin in unignored.paths for origin in origins):
            site_files[f"{SITE}/{name}"] = path
        else:
            notice(f"Left out as ignored: {os.path.relpath(source / origins[0], root)}")
    return site_files


def check_command_exists(command: str, files: Mapping[str, Path], archive: Path) -> None:
    """Raise BuildError if a command is neither in the project, nor in its packages, nor on this machine."""
    commands = {name.removeprefix(f"{SITE}/bin/") for name in files if name.startswith(f"{SITE}/bin/")}
    if command in commands or command in files or "/" in command or shutil.which(command):
        return
    with zipfile.ZipFile(archive) as packages:
        if f"bin/{command}" in packages.namelist():
            return
    entry_points = ", ".join(sorted(commands - {"python", "python3"})) or "none"
    remedy = "Run a module with -m, a file with --py, or a program of the workers by its absolute path."
    raise BuildError(f"The project has no command {command}. Its entry points are: {entry_points}. {remedy}")
