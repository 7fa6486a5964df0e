"""Step 1: finds the file that lists a project's dependencies."""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path

from . import locks, manifests, requirements_file
from .documents import read_text, read_toml
from .errors import BuildError
from .manifests import Manifest
from .requirements_file import RequirementsFile
from .values import Notice, Project, Request, SourceKind

_CONDA = "pip list --format=freeze > requirements.txt (in the activated conda environment)"
#: Files that sparkd cannot read, each with a command that writes a supported file.
UNSUPPORTED = {
    "pdm.lock": "pdm export --prod --format pylock --output pylock.toml",
    "Pipfile": "pipenv lock",
    "pixi.toml": "pixi run uv pip list --format=freeze > requirements.txt",
    **dict.fromkeys(("environment.yml", "environment.yaml", "conda.yml", "conda.yaml", "conda-lock.yml"), _CONDA),
}
#: These files may list dependencies, but are not selected automatically.
_CANDIDATES = ("*[Rr]equirement*.txt", "requirements/*.txt", "*/requirements.txt", "*/pyproject.toml", "pylock.*.toml", *UNSUPPORTED)
_MAX_REPORTED_CANDIDATES = 3


def inspect_project_directory(request: Request, notice: Notice) -> Project:
    """Select the dependency file, the extras and the groups, and report the selection."""
    manifest = _read_manifest(request)
    unknown = set(request.selection.groups) - set(manifest.optional.groups)
    if unknown:
        groups = ", ".join(manifest.optional.groups) or "none"
        raise BuildError(f"The project has no dependency group {min(unknown)}. Its groups are: {groups}.")
    source = request.source or _find_script_dependency_file(request.script, notice) or _find_dependency_file(request.root, manifest)
    selection = request.selection
    if source:
        _reject_unsupported_format(source)
        if source.name in ("uv.lock", "pyproject.toml") and not request.packages_only:
            selection = replace(selection, groups=selection.groups + manifest.default_groups)
    kind = _classify_dependency_file(source)
    project = Project(
        root=request.root,
        manifest=manifest,
        source=source or request.root,
        kind=kind,
        requirements_file=requirements_file.read_with_includes(source)
        if source and kind is SourceKind.REQUIREMENTS
        else RequirementsFile(),
        selection=selection,
        packages_only=request.packages_only,
    )
    _report_dependency_selection(project, notice)
    return project


def _read_manifest(request: Request) -> Manifest:
    if request.packages_only and _classify_dependency_file(request.source) in (SourceKind.REQUIREMENTS, SourceKind.SCRIPT):
        return Manifest()
    return manifests.read_manifest(request.root)


def _classify_dependency_file(source: Path | None) -> SourceKind:
    if source is None:
        return SourceKind.NONE
    if locks.is_lock_file(source):
        return SourceKind.LOCK
    if source.name in manifests.FILE_NAMES:
        return SourceKind.MANIFEST
    return SourceKind.SCRIPT if source.suffix == ".py" else SourceKind.REQUIREMENTS


def _find_script_dependency_file(script: Path | None, notice: Notice) -> Path | None:
    if script is None or not script.is_file():
        return None
    metadata = read_toml(script)
    if not metadata.content and "# /// script" in map(str.rstrip, read_text(script).splitlines()):
        remedy = "Put it between the lines `# /// script` and `# ///`, without trailing spaces."
        notice(f"warning: The inline metadata of {script.name} is not used. {remedy}")
    if not metadata.has_key("dependencies"):
        return None
    lock = Path(f"{script}.lock")
    return lock if lock.is_file() else script


def _find_dependency_file(root: Path, manifest: Manifest) -> Path | None:
    """Return the preferred dependency file, whose format may be unsupported."""
    names = ["pdm.lock"]
    if manifest.dependencies or manifest.has_poetry_dependencies:
        names.append("pyproject.toml")
    names += ["requirements.txt", "requirements.in"]
    if manifest.is_package and not manifest.has_project_table:
        names += ["setup.py", "setup.cfg"]
    if not manifest.has_dynamic_dependencies:
        names += UNSUPPORTED
    if manifest.has_project_table or manifest.uses_poetry:
        names.append("pyproject.toml")
    paths = _find_lock_files(root) + [root / name for name in names]
    return next(filter(Path.is_file, paths), None)


def _find_lock_files(root: Path) -> list[Path]:
    """Return a project's lock files in the order of preference. A member of a uv workspace has the workspace's lock."""
    paths = [root / lock.name for lock in locks.FORMATS if (root / lock.name).is_file()]
    workspace = find_uv_workspace(root)
    if workspace:
        paths.insert(0, workspace / "uv.lock")
    return paths


def find_uv_workspace(root: Path) -> Path | None:
    """Return the parent directory with the locked uv workspace to which a project belongs."""
    workspace = next((parent for parent in root.parents if os.access(parent / "uv.lock", os.R_OK)), None)
    if workspace and (root / "pyproject.toml").is_file() and manifests.is_workspace_member(root, workspace):
        return workspace
    return None


def _reject_unsupported_format(path: Path) -> None:
    if path.suffix == ".whl":
        raise BuildError(f"{path} is a wheel. Write its path into a requirements file, and pass that file.")
    is_conda = path.suffix in (".yml", ".yaml") or "conda create --name" in read_text(path)[:200]
    command = UNSUPPORTED.get(path.name, _CONDA if is_conda else "")
    if command:
        raise BuildError(f"sparkd cannot read the format of {path}. Write a supported file with: {command}")


def _report_dependency_selection(project: Project, notice: Notice) -> None:
    if project.packages_only:
        unused = [] if project.kind is SourceKind.LOCK else _find_lock_files(project.root)
        if unused:
            remedy = "To use it, replace --requirements with --project."
            notice(f"warning: {unused[0]} is not used, so the job may get other versions. {remedy}")
    elif project.kind is SourceKind.NONE:
        notice("The project has no dependency file, so the job uses only the cluster's packages.")
    else:
        optional = project.manifest.optional
        omitted = [f"--group {name}" for name in optional.groups if name not in project.selection.groups]
        omitted += [f"--extra {name}" for name in optional.extras if name not in project.selection.extras]
        notice(f"Using {project.source_name}, without {', '.join(omitted)}" if omitted else f"Using {project.source_name}")


def find_unused_dependency_files(project: Project, has_packages: bool) -> list[Path]:
    """Return the dependency files that the user may have expected the build to read."""
    root = project.root
    candidates = []
    if project.source == root / "pyproject.toml" and (root / "requirements.txt").is_file():
        candidates.append(root / "requirements.txt")  # This file often has the tested versions.
    if not has_packages and project.source.suffix not in (".txt", ".lock"):
        candidates += sorted({path for pattern in _CANDIDATES for path in root.glob(pattern)})
    return sorted({*_find_lock_files(root), *candidates[:_MAX_REPORTED_CANDIDATES]} - {project.source})
