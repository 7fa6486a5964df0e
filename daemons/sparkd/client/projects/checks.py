"""Compares a project with the workers' Python and Spark, and the built packages with the project's requirements."""

from __future__ import annotations

import os
from collections.abc import Iterable, Sequence

from packaging.requirements import Requirement
from packaging.specifiers import InvalidSpecifier, SpecifierSet
from packaging.utils import canonicalize_name

from . import finding, installing
from .documents import read_toml
from .errors import BuildError
from .platforms import PROVIDED, allows_minor
from .pylock import Package
from .tools import Tools
from .values import Build, Dependencies, Project, Resolution, Unlocked


def reject_or_warn(project: Project, tools: Tools, problem: str) -> None:
    """Raise BuildError for --project. For --requirements alone, only print a warning."""
    if not project.packages_only:
        raise BuildError(problem)
    tools.notice(f"warning: {problem}")


def check_declared_python(project: Project, tools: Tools) -> None:
    """Check that pyproject.toml and the dependency file allow the workers' Python."""
    check_python(project, tools, project.manifest.python_ranges, "pyproject.toml")
    if project.source.suffix in (".py", ".toml") and project.source_name != "pyproject.toml":
        document = read_toml(project.source)
        check_python(project, tools, [document.text("requires-python") or document.text("project.requires-python")], project.source_name)


def check_python(project: Project, tools: Tools, ranges: Sequence[str], origin: str) -> None:
    """Check that one of the ranges allows the workers' Python. `origin` is the file that has the ranges."""
    try:
        if not ranges or any(map(tools.platform.may_satisfy, ranges)):
            return
    except InvalidSpecifier:  # uv reports an invalid range.
        return
    problem = f"{origin} requires Python {' or '.join(ranges)}, but the workers have Python {tools.platform.python}."
    reject_or_warn(project, tools, f"{problem} Allow that version and lock the project again, or change the cluster's spark_python.")


def find_unmet(requirements: Iterable[Requirement], packages: Iterable[Package]) -> Requirement | None:
    """Return the first requirement that neither the packages nor Spark satisfy."""
    versions = {package.name: package.version for package in packages}
    for requirement in requirements:
        name = canonicalize_name(requirement.name)
        if name in PROVIDED:
            continue
        if name not in versions or (versions[name] and not requirement.specifier.contains(versions[name], prereleases=True)):
            return requirement
    return None


def check_build(build: Build, dependencies: Dependencies, resolution: Resolution, tools: Tools) -> None:
    """Report where the job's packages may differ from those that the user expects."""
    project = build.project
    if isinstance(dependencies.listed, Unlocked):
        unmet = find_unmet(dependencies.direct, resolution.packages)
        if unmet:
            tools.notice(f"warning: The project requires {unmet}, which the packages of {project.source_name} do not satisfy.")
    if not resolution.packages:
        _check_python_markers(project, tools)
    _report_spark(project, _spark_ranges(dependencies, resolution, tools), tools)
    _report_missing(build, resolution, tools)
    if not project.packages_only:
        for path in finding.find_unused_files(project, has_packages=bool(installing.distributions(build.archive))):
            tools.notice(f"warning: {os.path.relpath(path, project.root)} is not used. To use it, pass it with --requirements.")


def _check_python_markers(project: Project, tools: Tools) -> None:
    """Detect a requirements file that was exported for another Python, and whose markers therefore exclude every package."""
    requirements = project.requirements_file.requirements
    if any("python_" in str(each.marker) for each in requirements) and not tools.platform.select(requirements):
        problem = f"No package in {project.source_name} applies to {tools.platform}. Export the file again for that Python version."
        reject_or_warn(project, tools, problem)


def _report_missing(build: Build, resolution: Resolution, tools: Tools) -> None:
    available = {*PROVIDED, *(package.name for package in resolution.packages)}
    missing = sorted({canonicalize_name(each.name) for each in build.required} - available)
    if missing:
        names = ", ".join(missing)
        tools.notice(f"warning: The installed packages need {names} on the workers, which {build.project.source_name} does not provide.")


def _spark_ranges(dependencies: Dependencies, resolution: Resolution, tools: Tools) -> dict[str, SpecifierSet]:
    """Return the versions that the project requests of each package that Spark provides."""
    listed = dependencies.listed
    declared = tools.platform.select(listed.declared) if isinstance(listed, Unlocked) else ()
    ranges: dict[str, SpecifierSet] = {}
    for requirement in declared + dependencies.direct:
        name = canonicalize_name(requirement.name)
        ranges[name] = requirement.specifier
    if not isinstance(listed, Unlocked):
        for package in resolution.packages:
            if package.name in PROVIDED and package.version:
                ranges[package.name] = SpecifierSet(f"=={package.version}")
    return {name: ranges[name] for name in PROVIDED if name in ranges}


def _report_spark(project: Project, ranges: dict[str, SpecifierSet], tools: Tools) -> None:
    if not ranges:
        return
    cluster = f"the cluster's Spark {' or '.join(tools.platform.spark)}".strip()
    name, requested = next(iter(ranges.items()))
    if name == "py4j" or all(allows_minor(requested, minor) for minor in tools.platform.spark):
        skipped = " and ".join(f"{package}{versions}" for package, versions in ranges.items())
        tools.notice(f"Skipping {skipped} in {project.source_name}, because the job uses {cluster}.")
        return
    warning = f"warning: {project.source_name} has {name}{requested}, but the job uses {cluster}. Test the project with that version."
    tools.notice(warning)
