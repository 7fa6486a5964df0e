"""Collects the index settings and logins of a build from pip's configuration and the project's files.

A lock of Poetry or Pipenv assigns an index to each package. Those indexes are not settings of the build, and are part of each `Pin`.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from types import MappingProxyType

from ... import pip_config
from ...secret_keys import public_url, redact_urls
from . import manifests, urls
from .documents import Table, read_toml
from .errors import BuildError
from .values import Notice, Project, SourceKind


@dataclass(frozen=True)
class Indexes:
    """Where packages come from."""

    #: pip's settings by option name, after the project's files have been applied.
    pip: Mapping[str, str]
    #: uv's name for the rule that selects among several indexes. If it is empty, uv's own settings apply.
    strategy: str
    #: The URLs that contain a login. uv omits logins from its results, so `resolving` restores them.
    logins: tuple[str, ...]

    def uv_variables(self, with_pip_indexes: bool) -> dict[str, str]:
        """Return the settings as uv's environment variables. A command line would expose the logins."""
        settings = {key: value for key, value in self.pip.items() if with_pip_indexes or key not in pip_config.INDEX_SETTINGS}
        variables = pip_config.uv_variables(settings)
        if self.strategy:
            variables["UV_INDEX_STRATEGY"] = self.strategy
        return variables

    def cache_key(self) -> str:
        """Return a text without secrets that changes if other indexes are selected."""
        variables = sorted((name, value) for name, value in os.environ.items() if _is_index_variable(name))
        return redact_urls(repr((variables, [self.pip.get(name) for name in pip_config.INDEX_SETTINGS])))


def _is_index_variable(name: str) -> bool:
    return name.startswith("UV_") and ("INDEX" in name or "LINKS" in name) and "PASSWORD" not in name


def collect_indexes(project: Project, notice: Notice) -> Indexes:
    """Return the settings of a build. The project's files take precedence over pip's configuration."""
    configured = _read_pip_settings(notice)
    pip = _apply_index_url(configured, project, notice)
    uv = Table({}) if project.packages_only else manifests.read_uv_settings(project.root)
    if uv.text("index-url") or any(index.get("default") for index in uv.tables("index")):
        pip.pop("index-url", None)
    strategy = (uv.text("index-strategy") or "first-index") if uv.tables("index") else ""
    return Indexes(MappingProxyType(pip), strategy, _collect_logins(project, configured))


def _read_pip_settings(notice: Notice) -> dict[str, str]:
    path = os.environ.get("PIP_CONFIG_FILE")
    if path and not Path(path).exists():
        notice(f"warning: PIP_CONFIG_FILE names {path}, which does not exist. Packages may come from the public index.")
    try:
        return pip_config.read(os.environ, "install")
    except ValueError as error:
        raise BuildError(str(error)) from None


def _apply_index_url(configured: Mapping[str, str], project: Project, notice: Notice) -> dict[str, str]:
    """Return pip's settings with the --index-url of the requirements file."""
    pip = dict(configured)
    index_url = project.requirements_file.index_url
    if not urls.is_url(index_url):
        return pip
    if project.packages_only and pip.get("index-url", index_url) != index_url:
        used = public_url(pip["index-url"])
        notice(f"warning: pip's index {used} replaces the index in {project.source_name}. To use the file's index, pass --project.")
        return pip
    pip["index-url"] = index_url
    return pip


def _collect_logins(project: Project, pip: Mapping[str, str]) -> tuple[str, ...]:
    locations = list(project.requirements_file.locations)
    if project.kind is SourceKind.SCRIPT or project.source.name == "pyproject.toml":
        locations += map(os.path.expandvars, manifests.find_logins(read_toml(project.source)))
    for value in pip.values():
        locations += value.split()
    return urls.select_logins(locations) + project.manifest.logins
