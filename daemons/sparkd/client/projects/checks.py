"""Compares a project with the workers' Python and Spark, and the built packages with the project's requirements."""

from __future__ import annotations

import os
from collections.abc import Iterable, Sequence
from pathlib import Path

from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet
from packaging.utils import canonicalize_name
from packaging.version import Version

from ...shared.versions import PYSPARK_PYTHONS
from . import finding, installing, locks, manifests
from .platforms import PROVIDED, Platform
from .pylock import Package
from .tools import Tools
from .values import Build, Dependencies, Notice, Project, Resolution, SourceKind, Unlocked
from .versions import Offer, allows_python, describe_python_conflict, range_allows_minor_version

#: A range that includes the last of these minor versions of Python 3 counts as unlimited.
_PYTHON_MINORS = range(40)
#: These versions satisfy Spark 4.0 to 4.3. A lock for Spark 3 often has older versions, which hide those of the cluster.
_SPARK_4_PACKAGES = {"pandas": "pandas>=2.2,<3", "pyarrow": "pyarrow>=18"}
#: pandas 2 has no wheels for this Python version or newer ones.
_FIRST_PYTHON_WITHOUT_PANDAS_2 = Version("3.15")


def check_declared_python(project: Project, platform: Platform, notice: Notice) -> None:
    """Check that pyproject.toml and the dependency file allow the job's Python. As with `uv run`, a script has its own range."""
    if not project.script_with_inline_dependencies:
        check_python_in_range(project, platform, project.manifest.python_ranges, "pyproject.toml", notice)
    name = project.source_name.removesuffix(".lock")  # The lock of a script has the script's range.
    if name.endswith((".py", ".toml")) and name != "pyproject.toml":
        check_python_in_range(project, platform, [manifests.read_python_range(project.root / name)], name, notice)


def check_python_in_range(project: Project, platform: Platform, ranges: Sequence[str], origin: str, notice: Notice) -> None:
    """Check that one of the ranges allows the job's Python. `origin` is the file that has the ranges."""
    if allows_python(ranges, platform.python):
        return
    steps = []
    if not locks.is_lock_file(Path(origin)):
        steps.append(f'change the Python range in {origin} to "{_widen_python_range(ranges, platform.python_minor_version)}"')
    if project.kind is SourceKind.LOCK:
        steps.append(f"run `{locks.detect_lock_format(project.source).lock_command(project, platform)}`")
    alternative = (
        f"If the code also works with Python {platform.python_minor_version}, {', and '.join(steps)}. The package versions can then differ."
    )
    project.reject_or_warn(f"{origin} {describe_python_conflict(platform.offer, ranges, platform.python)} {alternative}", notice)


def _widen_python_range(ranges: Sequence[str], python: str) -> str:
    """Return a range that also includes a minor version. It has an upper limit, because Poetry needs one if a dependency has one."""
    minors = {Version(python).minor}
    for versions in map(SpecifierSet, ranges):
        minors.update(minor for minor in _PYTHON_MINORS if range_allows_minor_version(versions, f"3.{minor}"))
    limit = "4" if _PYTHON_MINORS[-1] in minors else f"3.{max(minors) + 1}"
    return f">=3.{min(minors)},<{limit}"


def find_unmet_requirement(requirements: Iterable[Requirement], packages: Iterable[Package]) -> Requirement | None:
    """Return the first requirement that neither the packages nor Spark satisfy."""
    versions = {package.name: package.version for package in packages}
    for requirement in requirements:
        name = canonicalize_name(requirement.name)
        if name in PROVIDED:
            continue
        if name not in versions or (versions[name] and not requirement.specifier.contains(versions[name], prereleases=True)):
            return requirement
    return None


def check_built_packages(build: Build, dependencies: Dependencies, resolution: Resolution, tools: Tools) -> None:
    """Report where the job's packages may differ from those that the user expects."""
    project = build.project
    if isinstance(dependencies.listed, Unlocked):
        unmet = find_unmet_requirement(dependencies.direct, resolution.packages)
        if unmet:
            tools.notice(f"warning: The project requires {unmet}, which the packages of {project.source_name} do not satisfy.")
    if not resolution.packages:
        _check_python_markers(project, tools)
    _report_pyspark_compatibility(project, _requested_pyspark_ranges(dependencies, resolution, tools), resolution.packages, tools)
    _report_missing_packages(build, resolution, tools)
    if not project.packages_only:
        for path in finding.find_unused_dependency_files(project, has_packages=bool(installing.list_distributions(build.archive))):
            tools.notice(f"warning: {os.path.relpath(path, project.root)} is not used. To use it, pass it with --requirements.")


def _check_python_markers(project: Project, tools: Tools) -> None:
    """Detect a requirements file that was exported for another Python, and whose markers therefore exclude every package."""
    requirements = project.requirements_file.requirements
    if any("python_" in str(each.marker) for each in requirements) and not tools.platform.select_applicable_requirements(requirements):
        problem = f"No package in {project.source_name} applies to {tools.platform}. Export the file again for that Python version."
        project.reject_or_warn(problem, tools.notice)


def _report_missing_packages(build: Build, resolution: Resolution, tools: Tools) -> None:
    available = {*PROVIDED, *(package.name for package in resolution.packages)}
    missing = sorted({canonicalize_name(each.name) for each in build.required} - available)
    if missing:
        names = ", ".join(missing)
        tools.notice(f"warning: The installed packages need {names} on the workers, which {build.project.source_name} does not provide.")


def _requested_pyspark_ranges(dependencies: Dependencies, resolution: Resolution, tools: Tools) -> dict[str, SpecifierSet]:
    """Return the versions that the project requests of each package that Spark provides."""
    listed = dependencies.listed
    declared = tools.platform.select_applicable_requirements(listed.declared) if isinstance(listed, Unlocked) else ()
    ranges: dict[str, SpecifierSet] = {}
    for requirement in declared + dependencies.direct:
        name = canonicalize_name(requirement.name)
        ranges[name] = ranges.get(name, SpecifierSet()) & requirement.specifier
    if not isinstance(listed, Unlocked):
        for package in resolution.packages:
            if package.name in PROVIDED and package.version:
                ranges[package.name] = SpecifierSet(f"=={package.version}")
    return {name: ranges[name] for name in PROVIDED if name in ranges}


def _report_pyspark_compatibility(project: Project, ranges: dict[str, SpecifierSet], packages: Sequence[Package], tools: Tools) -> None:
    if not ranges:
        return
    cluster = f"the cluster's Spark {' or '.join(tools.platform.spark)}".strip()
    name, requested = next(iter(ranges.items()))
    if name == "py4j" or all(range_allows_minor_version(requested, minor) for minor in tools.platform.spark):
        skipped = " and ".join(f"{package}{versions}" for package, versions in ranges.items())
        tools.notice(f"Skipping {skipped} in {project.source_name}, because the job uses {cluster}.")
        return
    warning = f"warning: {project.source_name} has {name}{requested}, but the job uses {cluster}. Test the project with that version."
    is_for_spark_3 = any(range_allows_minor_version(requested, f"3.{minor}") for minor in range(6))
    if is_for_spark_3 and any(Version(minor).major >= 4 for minor in tools.platform.spark):
        warning += f" {_spark_4_migration_advice(packages, tools.platform.python_minor_version)}"
    tools.notice(f"{warning} {_suggest_spark_version(requested, tools.platform.offer)}".rstrip())


def _suggest_spark_version(requested: SpecifierSet, offer: Offer) -> str:
    """Return how a job gets a Spark version in a range, or "" if sparkd supports no such version."""
    installed = [minor for minor in offer.usable_spark_versions() if range_allows_minor_version(requested, minor)]
    if installed:
        return f"To use the workers' Spark {installed[-1]} instead, pass --spark-version {installed[-1]}."
    supported = [minor for minor in PYSPARK_PYTHONS if range_allows_minor_version(requested, minor)]
    if supported:
        return f"After an operator has added Spark {supported[-1]} to spark_extra_versions, you can pass --spark-version {supported[-1]}."
    return ""


def _spark_4_migration_advice(packages: Sequence[Package], python: str) -> str:
    """Return the changes with which a project for Spark 3 runs on Spark 4."""
    remedy = "Spark 4 fails on invalid casts and arithmetic. For Spark 3's results, pass --conf spark.sql.ansi.enabled=false."
    requirements = dict(_SPARK_4_PACKAGES)
    if Version(python) >= _FIRST_PYTHON_WITHOUT_PANDAS_2:
        requirements["pandas"] = "pandas>=2.2,<3.1"  # pyspark.pandas fails to import with pandas 3.1.
    needed = [requirements[package.name] for package in packages if package.name in requirements]
    if find_unmet_requirement(map(Requirement, needed), packages):
        remedy += f" For toPandas and pandas UDFs, change the dependencies to {' and '.join(needed)}."
    return remedy
