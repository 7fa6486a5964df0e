"""Step 3: selects the version and the files of each package. `uv_resolver` runs uv for this step."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from ...shared.index_conflicts import is_pypi_url
from . import index_check, pylock, urls, uv_resolver
from .errors import BuildError, ToolError
from .platforms import PROVIDED
from .pylock import Package
from .requirements_file import Line
from .tools import Tools
from .values import Dependencies, Locked, Pin, Project, Resolution, Unlocked


def resolve_dependencies(project: Project, dependencies: Dependencies, tools: Tools, with_spark_extras: bool = False) -> Resolution:
    """Return the packages to install. PySpark's extras are resolved if the project names one, or with `with_spark_extras`."""
    listed = dependencies.listed
    if isinstance(listed, Locked):
        packages = listed.packages + _resolve_pinned_versions(project, listed.pins, tools)
        with_spark_extras = True
    else:
        with_spark_extras = with_spark_extras or has_spark_extras(dependencies.direct + listed.declared)
        packages = _resolve_without_lock(project, listed, dependencies.direct, tools, with_spark_extras)
    return Resolution(_restore_url_logins(packages, dependencies, tools), covers_spark_extras=with_spark_extras)


def has_spark_extras(requirements: Iterable[Requirement]) -> bool:
    """Return whether a requirement names an extra of PySpark, as pyspark[sql] does."""
    return any(each.extras and canonicalize_name(each.name) in PROVIDED for each in requirements)


def _resolve_pinned_versions(project: Project, pins: Sequence[Pin], tools: Tools) -> tuple[Package, ...]:
    """Find the files of locked versions on their indexes. The configured index replaces the public index."""
    packages = []
    lines_by_indexes: dict[tuple[str, ...], list[Line]] = {}
    for pin in pins:
        requirement = pin.line.requirement
        if pin.line.name in PROVIDED and requirement and requirement.specifier:
            # Only the version is needed, for the comparison with the cluster's Spark.
            packages.append(Package(pin.line.name, next(iter(requirement.specifier)).version))
        else:
            private_indexes = tuple(url for url in pin.indexes if not is_pypi_url(url))
            lines_by_indexes.setdefault(private_indexes, []).append(pin.line)
    for indexes, lines in lines_by_indexes.items():
        packages += _find_pinned_files(project.source.name, lines, indexes, tools)
    return tuple(packages)


def _find_pinned_files(source_name: str, lines: Sequence[Line], indexes: Sequence[str], tools: Tools) -> tuple[Package, ...]:
    """Return the files that have the locked hashes, and cache the result."""
    text = "".join(f"{line.text}\n" for line in lines)
    entry = uv_resolver.resolution_cache_path(tools, text, " ".join(indexes))
    query = uv_resolver.Query(source_name, ("--no-deps",), text)
    candidates = pylock.read_packages(entry) or uv_resolver.run_pip_compile(
        query, tools, tools.indexes.locked_version_env_variables(indexes)
    )
    packages = _filter_packages_by_hashes(candidates, lines, source_name)
    index_check.reject_dependency_confusion(packages, lines, (*indexes, *tools.indexes.search_order), tools)
    tools.cache.store_entry(entry, pylock.render_without_logins(packages))
    return packages


def _resolve_without_lock(
    project: Project, source: Unlocked, direct: Sequence[Requirement], tools: Tools, with_spark_extras: bool
) -> tuple[Package, ...]:
    """Resolve the source, and then add the project's direct requirements that it lacks and the packages of PySpark's extras."""
    packages = _resolve_dependency_file(project, source, [], tools)
    added = []
    if not project.packages_only:
        names = {*PROVIDED, *(package.name for package in packages)}
        added = [str(each) for each in direct if canonicalize_name(each.name) not in names]
    if added:
        packages = _resolve_dependency_file(project, source, added, tools)
    if not with_spark_extras:
        return packages

    tools.notice("Resolving the packages of PySpark's extras. The first time, uv downloads PySpark to read its metadata.")
    added += [str(each) for each in direct if canonicalize_name(each.name) in PROVIDED]
    if project.packages_only:  # The extras must not change the versions of the other packages.
        added += [f"{package.name}=={package.version}" for package in packages if package.select_locations("wheels")]
    try:
        return _resolve_dependency_file(project, source, added, tools, with_spark=True)
    except ToolError as error:
        problem = f"The packages of PySpark's extras are not installed. List them in {project.source_name} instead. {error}"
        project.reject_or_warn(problem, tools.notice)
        return packages


def _resolve_dependency_file(
    project: Project, source: Unlocked, added: Sequence[str], tools: Tools, with_spark: bool = False
) -> tuple[Package, ...]:
    stdin = "\n".join([source.stdin, *added])
    if not source.arguments and not stdin.strip():
        return ()
    query = uv_resolver.Query(project.source_name, source.arguments, stdin)
    packages = uv_resolver.select_versions(query, source.fingerprint, tools, with_spark)
    index_check.reject_dependency_confusion(packages, project.requirements_file.lines, tools.indexes.search_order, tools)
    return _filter_packages_by_hashes(packages, project.requirements_file.lines, project.source_name)


def _filter_packages_by_hashes(packages: Iterable[Package], lines: Iterable[Line], source_name: str) -> tuple[Package, ...]:
    """Return the packages without the files that the --hash options exclude."""
    digests: dict[str, set[str]] = {}
    for line in lines:
        key = line.name or Path(urls.decoded_path(line.location)).name.partition("[")[0]
        digests.setdefault(key, set()).update(each.removeprefix("sha256:") for each in line.hashes if each.startswith("sha256:"))
    verified = []
    for package in packages:
        allowed = set(digests.get(package.name, ()))
        for location in package.locations:
            allowed.update(digests.get(location.file_name, ()))
        verified.append(_keep_files_matching_hashes(package, allowed, source_name) if allowed else package)
    return tuple(verified)


def _keep_files_matching_hashes(package: Package, digests: set[str], source_name: str) -> Package:
    files = tuple(location for location in package.locations if dict(location.hashes).get("sha256") in digests)
    locations = files + package.select_locations("directory", "vcs")
    if not locations:
        raise BuildError(
            f"No file of {package.name} {package.version} for the workers has a hash that {source_name} lists. "
            "Check the package index, or lock the project again."
        )
    return replace(package, locations=locations)


def _restore_url_logins(packages: Iterable[Package], dependencies: Dependencies, tools: Tools) -> tuple[Package, ...]:
    """Add the logins to the URLs of the files, because uv and the cache omit them."""
    locations = [each.url for each in dependencies.direct if each.url]
    if isinstance(dependencies.listed, Locked):
        for pin in dependencies.listed.pins:
            locations += [pin.line.location, *pin.indexes]
    else:
        locations += [each.url for each in dependencies.listed.declared if each.url]
    logins = tools.indexes.logins + urls.select_urls_with_logins(dict.fromkeys(locations))
    return tuple(package.map_urls(lambda url: urls.add_login(url, logins)) for package in packages)
