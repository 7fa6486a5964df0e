"""Runs `uv pip compile`. Every submission resolves again, because the same text can name changed files."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from . import pylock
from .errors import NEEDS_LOGIN, UNREACHABLE, ToolError
from .platforms import PROVIDED
from .pylock import Package
from .tools import Tools

_FAILED_BUILD = re.compile(r"Failed to [a-z ]*build `([\w.-]+)==")


@dataclass(frozen=True)
class Query:
    """The input of `uv pip compile`: the files and options in `arguments`, and the requirements in `stdin`."""

    source_name: str
    arguments: tuple[str, ...]
    stdin: str
    #: These packages keep their versions if possible.
    preferred: tuple[Package, ...] = ()
    #: The names of the packages that must come from a wheel.
    wheels_only: tuple[str, ...] = ()

    def with_wheel_required(self, name: str) -> Query:
        """Return the query with one more package that must come from a wheel. The name ":all:" stands for all packages."""
        return replace(self, wheels_only=(*self.wheels_only, name))


def run_pip_compile(query: Query, tools: Tools, variables: Mapping[str, str] | None = None) -> tuple[Package, ...]:
    """Return the packages that uv selects. Raises RejectedLogin, ToolError."""
    output = tools.cache.write_temporary_file("pylock.toml", pylock.render_toml(query.preferred))
    options = [*query.arguments, "-", f"--output-file={output}", "--generate-hashes", "--no-universal"]
    options += [f"--only-binary={name}" for name in query.wheels_only]
    environment = {**tools.indexes.resolver_env_variables(), **(variables or {}), **tools.out_of_tree_build_env()}
    tools.run_uv_for_worker_platform(f"resolve {query.source_name}", "pip compile", options, stdin=query.stdin, variables=environment)
    # uv names the omitted packages only in a comment at the end of the file.
    comment = output.read_text("utf-8").partition("excluded from the output:")[2]
    omitted = [name for name in comment.replace("#", "").split() if name not in PROVIDED]
    if omitted:
        tools.notice(f"warning: uv's setting no-emit-package leaves out {', '.join(omitted)}. To ignore it, set UV_NO_CONFIG=1.")
    return pylock.read_packages(output)


def resolution_cache_path(tools: Tools, *key: object) -> Path:
    """Return the file for the last result with this key and the current indexes. A changed key upgrades users' unpinned packages."""
    return tools.cache.entry_path(tools.indexes.cache_key(), tools.directory, key)


def select_versions(query: Query, fingerprint: str, tools: Tools, with_spark: bool) -> tuple[Package, ...]:
    """Resolve requirements, with wheels wherever a wheel satisfies the requirement. Raises RejectedLogin, ToolError.

    Packages from an index keep their versions while the query and `fingerprint` are unchanged. Without `with_spark`, PySpark is excluded,
    so that its large source distribution is not downloaded.
    """
    entry = resolution_cache_path(tools, (fingerprint + tools.indexes.fingerprint, list(query.arguments)), query.stdin, with_spark)
    previous = pylock.read_packages(entry)
    excludes = tools.cache.write_temporary_file("excludes.txt", "py4j" if with_spark else "\n".join(PROVIDED))
    arguments = [*query.arguments, f"--excludes={excludes.as_uri()}"]
    arguments += [f"--refresh-package={package.name}" for package in previous if _can_change_at_same_version(package)]
    preferred = tuple(package for package in previous if not _can_change_at_same_version(package))
    query = replace(query, arguments=tuple(arguments), preferred=preferred)
    packages = _resolve_with_fallbacks(query, previous, tools, with_spark)
    tools.cache.store_entry(entry, pylock.render_without_logins(packages))
    return packages


def _resolve_with_fallbacks(query: Query, previous: tuple[Package, ...], tools: Tools, with_spark: bool) -> tuple[Package, ...]:
    """Resolve with wheels, or else with source distributions. Return the previous packages if an index is unreachable."""
    try:
        return (
            _resolve_allowing_sdists(query, previous, tools) if with_spark else run_pip_compile(query.with_wheel_required(":all:"), tools)
        )
    except ToolError as error:
        is_unreachable = re.search(UNREACHABLE, error.output)
        if is_unreachable and previous and not re.search(NEEDS_LOGIN, error.output):
            tools.notice(f"warning: A package source is unreachable, so {query.source_name} has the versions of the last submission.")
            return previous
        if is_unreachable or with_spark:
            raise
        return _resolve_allowing_sdists(query, previous, tools)


def _can_change_at_same_version(package: Package) -> bool:
    """Return whether a package's content can change without a new version, unlike a file on an index."""
    return any(location.path or location.kind in ("vcs", "archive") for location in package.locations)


def _resolve_allowing_sdists(query: Query, previous: Sequence[Package], tools: Tools) -> tuple[Package, ...]:
    """Resolve with source distributions, and then try to replace each of them with a version that has a wheel."""
    try:
        packages = run_pip_compile(query, tools)
    except ToolError as error:
        failed = _FAILED_BUILD.search(error.output)
        if failed and failed[1] not in query.wheels_only:
            with contextlib.suppress(ToolError):
                return _resolve_allowing_sdists(query.with_wheel_required(failed[1]), previous, tools)
        raise
    tried = {*PROVIDED, *(package.name for package in previous if not package.select_locations("wheels"))}
    while name := _find_package_without_wheel(packages, tried):
        tried.add(name)
        with contextlib.suppress(ToolError):
            packages = run_pip_compile(query.with_wheel_required(name), tools)
            query = query.with_wheel_required(name)
    return packages


def _find_package_without_wheel(packages: Sequence[Package], skipped: set[str]) -> str | None:
    for package in packages:
        if package.select_locations("sdist") and not package.select_locations("wheels") and package.name not in skipped:
            return package.name
    return None
