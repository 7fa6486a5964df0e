"""Step 2: reads a project's dependency file and its own metadata."""

from __future__ import annotations

import re
from dataclasses import replace
from importlib.metadata import Distribution

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from . import checks, installing, locks, manifests, requirements_file
from .documents import read_text, read_toml
from .errors import BuildError, OutdatedLock, ToolError
from .requirements_file import parse_requirements, strip_comments_and_join_lines
from .tools import Tools
from .values import BuiltDirectory, Dependencies, Locked, Project, SourceKind, Unlocked
from .versions import allows_python

#: Errors of Poetry and setuptools for a project whose code is not one package. Such a project still runs from its directory.
_NO_PACKAGE = r"No file/folder found for package|does not contain any element|Readme path .* does not exist|Multiple top-level \w+"


def read_dependencies(project: Project, tools: Tools) -> Dependencies:
    """Return what a project needs. A packaged project is built first, because only its wheel has the complete metadata."""
    checks.check_declared_python(project, tools.platform, tools.notice)
    if (
        project.script_with_inline_dependencies
        and not project.packages_only
        and not allows_python(project.manifest.python_ranges, tools.platform.python)
    ):
        tools.notice(f"The project and its dependencies are not installed, because pyproject.toml excludes Python {tools.platform.python}.")
        project = replace(project, manifest=manifests.Manifest())
    built: tuple[BuiltDirectory, ...] = ()
    wheel = None
    if project.manifest.is_package and not project.packages_only:
        built = (_build_project_as_package(project, tools),)
        wheel = next(iter(installing.list_distributions(built[0].installed)), None)
    direct = _read_direct_requirements(project, tools, wheel)
    listed: Locked | Unlocked
    match project.kind:
        case SourceKind.LOCK:
            listed = _read_lock(project, tools, direct)
        case SourceKind.MANIFEST:
            listed = _read_manifest_dependencies(project, tools, is_built=wheel is not None)
        case SourceKind.SCRIPT:
            listed = _read_script_dependencies(project)
        case SourceKind.REQUIREMENTS:
            listed = _read_requirements_file(project, tools)
        case SourceKind.NONE:
            listed = Unlocked(_dependency_group_options(project))
    return Dependencies(listed, direct, built)


def _build_project_as_package(project: Project, tools: Tools) -> BuiltDirectory:
    try:
        return installing.build_and_install_directory(project.root, tools)
    except ToolError as error:
        reason = re.search(_NO_PACKAGE, error.output)
        if not reason:
            raise
        tools.notice(f"warning: The project does not build as a package ({reason[0]}), so its code runs from the uploaded directory.")
        return BuiltDirectory(project.root, tools.cache.create_temporary_directory())


def _read_direct_requirements(project: Project, tools: Tools, wheel: Distribution | None) -> tuple[Requirement, ...]:
    name = project.manifest.name
    requirements = parse_requirements(project.manifest.dependencies)
    offered = set(project.manifest.optional.extras)
    if wheel:
        checks.check_python_in_range(
            project, tools.platform, wheel.metadata.get_all("Requires-Python", ()), "setup.py or setup.cfg", tools.notice
        )
        name = wheel.name
        requirements = parse_requirements(wheel.requires or ())
        offered.update(wheel.metadata.get_all("Provides-Extra", ()))
    extras = set(project.selection.extras)
    unknown = set(map(canonicalize_name, extras)) - set(map(canonicalize_name, offered))
    if unknown:
        raise BuildError(f"The project has no extra {min(unknown)}. Its extras are: {', '.join(sorted(offered)) or 'none'}.")
    # An extra can require other extras of the project, whose name must not be resolved on an index.
    self_references = [each for each in requirements if canonicalize_name(each.name) == canonicalize_name(name)]
    for _ in self_references:  # A chain of extras cannot be longer than this list.
        for reference in tools.platform.select_applicable_requirements(self_references, extras):
            extras |= reference.extras
    return tools.platform.select_applicable_requirements((each for each in requirements if each not in self_references), extras)


def _read_lock(project: Project, tools: Tools, direct: tuple[Requirement, ...]) -> Locked:
    lock_format = locks.detect_lock_format(project.source)
    locked = lock_format.read(project, tools)
    if project.script_with_inline_dependencies:
        direct = tools.platform.select_applicable_requirements(
            parse_requirements(read_toml(project.script_with_inline_dependencies).get_strings("dependencies"))
        )
    unmet = None if locked.is_checked else checks.find_unmet_requirement(direct, locked.packages)
    if unmet:
        raise OutdatedLock(project.source, f"the requirement {unmet}", lock_format.lock_command(project, tools.platform))
    return locked


def _read_manifest_dependencies(project: Project, tools: Tools, is_built: bool) -> Unlocked:
    manifest = project.manifest
    declared = manifests.read_declared_requirements(project.source, project.selection)
    fingerprint = strip_comments_and_join_lines(read_text(project.source))
    groups = _dependency_group_options(project)
    if project.source.parent != project.root:  # --requirements names the manifest of another project.
        return Unlocked((str(project.source), *groups), declared=declared, fingerprint=fingerprint)
    is_static = manifest.has_project_table and not manifest.has_dynamic_dependencies
    # uv reads Poetry's dependencies only through a build, and never reads its indexes or groups.
    has_unread_dependencies = manifest.has_poetry_dependencies and (is_static or not manifest.is_package)
    if has_unread_dependencies or manifest.has_poetry_indexes or (manifest.uses_poetry and groups):
        problem = "Only Poetry can resolve the dependencies in pyproject.toml. Run `poetry lock`, and submit with --project."
        project.reject_or_warn(problem, tools.notice)
    if is_built and not is_static and not manifest.has_uv_sources:
        # The direct requirements of the new wheel are resolved instead, because uv's cached metadata could be stale.
        return Unlocked(groups, declared=declared, fingerprint=fingerprint)
    extras = [f"--extra={name}" for name in project.selection.extras]
    return Unlocked((str(project.source), *groups, *extras), declared=declared, fingerprint=fingerprint)


def _read_script_dependencies(project: Project) -> Unlocked:
    metadata = read_toml(project.source)
    declared = parse_requirements(metadata.get_strings("dependencies"))
    return Unlocked((str(project.source), *_dependency_group_options(project)), declared=declared, fingerprint=repr(metadata.content))


def _read_requirements_file(project: Project, tools: Tools) -> Unlocked:
    file = project.requirements_file
    if any(not digest.startswith("sha256:") for line in file.lines for digest in line.hashes):
        problem = f"{project.source_name} has hashes other than SHA-256, which are not verified. Write the file again with SHA-256 hashes."
        project.reject_or_warn(problem, tools.notice)
    groups = _dependency_group_options(project)
    # uv rejects -rFILE and editable URLs, so it reads a corrected copy of such a file.
    if not file.has_option_without_space and not any(map(_is_editable_url, file.lines)):
        return Unlocked((str(project.source), *groups), declared=file.requirements, fingerprint=file.text)
    corrected = "\n".join(map(_remove_editable_option, requirements_file.inline_included_files(project.source)))
    return Unlocked(groups, stdin=corrected, declared=file.requirements, fingerprint=file.text)


def _is_editable_url(line: requirements_file.Line) -> bool:
    return line.is_editable and line.location.startswith("git+")


def _remove_editable_option(text: str) -> str:
    line = requirements_file.parse_line(text.lstrip())
    return line.text if _is_editable_url(line) else text


def _dependency_group_options(project: Project) -> tuple[str, ...]:
    return tuple(f"--group={name}" for name in project.selection.groups)
