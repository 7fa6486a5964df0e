"""Finds a name under which two indexes have different packages. The client and the roles share this module.

As in pip, a resolution selects the best version from all indexes, so anyone could replace a private package by publishing a higher version
on the public index. A URL does not show whether its index is private, so all indexes are compared. The caller runs uv for the queries.
"""

from __future__ import annotations

import re
import tomllib
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from urllib.parse import urlsplit

from .secret_keys import strip_url_secrets

PYPI = "https://pypi.org/simple"
STRATEGY_VARIABLE = "UV_INDEX_STRATEGY"
#: The arguments of `uv pip compile` for a query. They read one requirement from stdin, and select its files for all platforms.
#: Only in the format pylock.toml does uv compute the hashes that an index lacks.
QUERY_ARGUMENTS = ("-", "--no-deps", "--no-sources", "--universal", "--generate-hashes", "--format=pylock.toml")
#: uv's error has this text if the index has responded, but no version satisfies the requirement.
NO_SOLUTION = "No solution found"
CONCURRENT_QUERIES = 8

_PYPI_HOSTS = ("pypi.org", "pypi.python.org")
_MISSING_PACKAGE = re.compile(r"was not found in the|there are no versions of")

#: Runs uv with QUERY_ARGUMENTS and `single_index_uv_environment` for an index and a requirement. Returns uv's stdout, or an error with
#: NO_SOLUTION on one line.
Query = Callable[[str, str], str]


def is_pypi_url(url: str) -> bool:
    """Return whether a URL belongs to PyPI."""
    return _url_host(url) in _PYPI_HOSTS


def is_pytorch_index(url: str) -> bool:
    """Return whether a URL belongs to PyTorch's index. It has no private packages, and accepts no uploads from the public."""
    return _url_host(url).endswith(".pytorch.org")


def _url_host(url: str) -> str:
    try:
        return urlsplit(url).hostname or ""
    except ValueError:  # uv reports an invalid URL without its password.
        return ""


def single_index_uv_environment(index: str) -> dict[str, str]:
    """Return the variables with which uv uses only one index, and no constraints."""
    unset = ("UV_INDEX", "UV_INDEX_URL", "UV_EXTRA_INDEX_URL", "UV_FIND_LINKS", "UV_CONSTRAINT", "UV_OVERRIDE")
    return {**dict.fromkeys(unset, ""), "UV_DEFAULT_INDEX": index}


def select_indexes_to_compare(indexes: Sequence[str]) -> list[str]:
    """Return the distinct indexes that can have a private package or its replacement."""
    distinct = {strip_url_secrets(url).rstrip("/"): url for url in indexes if not is_pytorch_index(url)}
    return list(distinct.values())


def find_index_conflict(packages: Iterable[tuple[str, str]], indexes: Sequence[str], query: Query) -> str:
    """Return the error message for the first package that may replace another, or "".

    `packages` has pairs of a name and its selected version. `indexes` ends with the main index.
    """
    compared = select_indexes_to_compare(indexes)
    if len(compared) < 2:
        return ""
    # PyPI rejects a local version such as 2.5.1+cpu, so such a package is not public.
    candidates = [(name, version) for name, version in packages if "+" not in version]
    with ThreadPoolExecutor(CONCURRENT_QUERIES) as threads:
        comparisons = [threads.submit(_find_package_conflict, name, version, compared, query) for name, version in candidates]
    messages = [comparison.result() for comparison in comparisons]
    return next(filter(None, messages), "")


@dataclass(frozen=True)
class _Release:
    """The version that an index has for a requirement. The fields are empty if the index has the name, but no such version."""

    version: str
    hashes: frozenset[str]


def _find_release(index: str, requirement: str, query: Query) -> _Release | None:
    """Return the newest release that satisfies a requirement, or None if the index does not have the name."""
    output = query(index, requirement)
    if NO_SOLUTION in output:
        return None if _MISSING_PACKAGE.search(output) else _Release("", frozenset())
    for package in tomllib.loads(output).get("packages", ()):
        files = [*package.get("wheels", ()), package.get("sdist", {})]
        hashes = [digest for file in files for digest in file.get("hashes", {}).values()]
        return _Release(package["version"], frozenset(hashes))
    return None  # uv's settings omit the package, so it is not installed.


def _find_package_conflict(name: str, version: str, indexes: Sequence[str], query: Query) -> str:
    """Compare each index that has the selected version with the other indexes that have the name."""
    newest: dict[str, _Release] = {}
    for index in indexes:
        if index == indexes[-1] and not newest:  # Most packages are on no extra index.
            return ""
        release = _find_release(index, name, query)
        if release:
            newest[index] = release
    if len(newest) < 2:
        return ""
    for source in newest:
        selected = _find_release(source, f"{name}==={version}", query)
        if not selected or not selected.version:
            continue
        for other, release in newest.items():
            if other != source and not is_pypi_url(other) and not _are_same_package(name, source, selected, other, release, query):
                return _format_conflict_message(name, version, source, other)
    return ""


def _are_same_package(name: str, source: str, selected: _Release, other: str, others_newest: _Release, query: Query) -> bool:
    """Return whether two indexes share a file of the selected version or of the other index's newest version, as a mirror does."""
    return _index_has_same_release(other, name, selected, query) or _index_has_same_release(source, name, others_newest, query)


def _index_has_same_release(index: str, name: str, release: _Release, query: Query) -> bool:
    copy = _find_release(index, f"{name}==={release.version}", query) if release.version else None
    return copy is not None and not copy.hashes.isdisjoint(release.hashes)


def _format_conflict_message(name: str, version: str, source: str, other: str) -> str:
    return (
        f"{name} {version} is on {strip_url_secrets(source)}, but {strip_url_secrets(other)} has a different package of that name, "
        "so a public package "
        f"could replace a private one. Make the private index the first extra index, and set {STRATEGY_VARIABLE}=first-index. "
        f"If neither package is private, set {STRATEGY_VARIABLE}=unsafe-best-match."
    )
