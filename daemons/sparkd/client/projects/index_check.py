"""Rejects a resolution in which a public package may have replaced a private package. shared/index_conflicts.py has the rule."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import partial

from ...shared import index_conflicts
from . import pylock, urls
from .errors import BuildError, ToolError
from .pylock import Package
from .requirements_file import Line
from .tools import Tools


def reject_dependency_confusion(packages: Iterable[Package], lines: Iterable[Line], indexes: Sequence[str], tools: Tools) -> None:
    """Raise BuildError if several `indexes` have different packages under the name of a package for which `lines` have no hash."""
    if tools.indexes.has_own_strategy or len(index_conflicts.select_indexes_to_compare(indexes)) < 2:
        return
    hashed = {line.name for line in lines if any(digest.startswith("sha256:") for digest in line.hashes)}
    unverified = [package for package in packages if package.select_locations("wheels", "sdist") and package.name not in hashed]
    # The same files need no second check, so a submission also works while an index is unreachable.
    entry = tools.cache.entry_path("compared", list(map(urls.remove_login, indexes)), pylock.render_without_logins(unverified))
    if not entry.is_file():
        versions = [(package.name, package.version) for package in unverified]
        conflict = index_conflicts.find_index_conflict(versions, indexes, partial(_query_index, tools))
        if conflict:
            raise BuildError(conflict)
    tools.cache.store_entry(entry, "")


def _query_index(tools: Tools, index: str, requirement: str) -> str:
    options = [*index_conflicts.QUERY_ARGUMENTS, f"--python={tools.interpreter_for_builds}", f"--python-version={tools.platform.python}"]
    try:
        return tools.run_uv(
            "compare the indexes", "pip compile", options, stdin=requirement, variables=index_conflicts.single_index_uv_environment(index)
        )
    except ToolError as error:
        if index_conflicts.NO_SOLUTION in error.output:
            return error.output
        raise BuildError(str(error)) from None  # A ToolError could start a fallback that continues the build.
