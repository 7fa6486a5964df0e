"""Collects the index settings and logins of a build from pip's configuration and the project's files.

A lock of Poetry or Pipenv assigns an index to each package. Those indexes are not settings of the build, and are part of each `Pin`.
"""

from __future__ import annotations

import contextlib
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from types import MappingProxyType

from ...shared import pip_config
from ...shared.index_conflicts import PYPI, STRATEGY_VARIABLE, is_pypi_url, is_pytorch_index
from ...shared.secret_keys import redact_urls, strip_url_secrets
from . import manifests, requirements_file, urls
from .documents import Table, read_toml
from .errors import BuildError
from .requirements_file import Line, RequirementsFile
from .values import Notice, Project, SourceKind

#: pip takes the best version from all indexes.
BEST_MATCH = "unsafe-best-match"
#: The first index that has a suitable version provides the package.
FIRST_MATCH = "unsafe-first-match"


@dataclass(frozen=True)
class Indexes:
    """Where packages come from, and which of their versions may be selected."""

    #: pip's settings by option name, after the project's files have been applied.
    pip: Mapping[str, str]
    #: uv's name for the rule that selects among several indexes. If it is empty, uv's own settings apply.
    strategy: str
    #: Whether the user has set uv's strategy, and thereby decided which index provides a package.
    has_own_strategy: bool
    #: The URLs of pip's extra indexes if `strategy` applies to them, followed by the main index.
    search_order: tuple[str, ...]
    #: The URLs that contain a login. uv omits logins from its results, so `resolving` restores them.
    logins: tuple[str, ...]
    #: The URLs of the constraints files in pip's and uv's settings.
    constraints: tuple[str, ...]
    allows_prereleases: bool
    #: The settings beyond `cache_key` that affect unpinned versions. The versions are selected again when these settings change.
    fingerprint: str
    #: Pairs of an index URL and a status that means a missing package there, from uv's setting ignore-error-codes.
    ignored_statuses: tuple[tuple[str, int], ...]

    def uv_env_variables(self, with_pip_indexes: bool) -> dict[str, str]:
        """Return the settings as uv's environment variables. A command line would expose the logins."""
        settings = {key: value for key, value in self.pip.items() if with_pip_indexes or key not in pip_config.INDEX_SETTINGS}
        variables = pip_config.to_uv_environment(settings)
        if self.strategy and with_pip_indexes:
            variables["UV_INDEX_STRATEGY"] = self.strategy
        return variables

    def resolver_env_variables(self) -> dict[str, str]:
        """Return the variables that apply only to the job's packages, and not to build backends or other tools."""
        variables = {}
        if self.constraints:
            variables["UV_CONSTRAINT"] = " ".join(self.constraints)
        if self.allows_prereleases:
            variables["UV_PRERELEASE"] = "allow"
        return variables

    def build_backend_env_variables(self) -> dict[str, str]:
        """Return the variables for build requirements, which come from the first index that has them, starting with private indexes."""
        if not self.strategy:
            return {}
        # PyTorch's index is last, because it has old copies of packages such as setuptools.
        order = sorted(self.search_order, key=lambda url: (is_pytorch_index(url), is_pypi_url(url)))
        return {"UV_INDEX": " ".join(order), STRATEGY_VARIABLE: "first-index"}

    def locked_version_env_variables(self, locked_indexes: Sequence[str]) -> dict[str, str]:
        """Return the variables with which uv finds the files of locked versions. A lock's indexes precede the configured indexes."""
        if locked_indexes:
            return {"UV_INDEX": " ".join(locked_indexes), "UV_INDEX_STRATEGY": FIRST_MATCH}
        # The lock fixes the versions and hashes. All of pip's indexes are searched, because the first may lack the workers' wheel.
        return {"UV_INDEX_STRATEGY": BEST_MATCH} if self.strategy else {}

    def cache_key(self) -> str:
        """Return a text without secrets that changes if other indexes are selected."""
        variables = sorted((name, value) for name, value in os.environ.items() if _is_index_variable(name))
        return redact_urls(repr((variables, [self.pip.get(name) for name in pip_config.INDEX_SETTINGS])))


def _is_index_variable(name: str) -> bool:
    return name.startswith("UV_") and ("INDEX" in name or "LINKS" in name) and "PASSWORD" not in name


def collect_index_settings(project: Project, notice: Notice) -> Indexes:
    """Return the settings of a build. The project's files take precedence over pip's configuration."""
    configured = _read_pip_settings()
    constraints = () if project.kind is SourceKind.LOCK else _find_constraint_file_urls(configured)
    constraint_files = [
        requirements_file.read_with_includes(Path(urls.decoded_path(url))) for url in constraints if url.startswith("file:")
    ]
    files = [*constraint_files, project.requirements_file]
    lines = [line for file in files for line in file.lines]
    uv_settings = _read_all_uv_settings(project.root)
    if project.kind is SourceKind.SCRIPT:
        uv_settings.append(read_toml(project.source).get_table("tool.uv"))

    _reject_extra_indexes_that_pip_ignores(project)
    pip = _with_requirements_index_url(configured, project, notice)
    pip["trusted-host"] = " ".join([pip.get("trusted-host", ""), *(host for line in lines for host in line.trusted_hosts)])
    if _has_default_uv_index(project):
        pip.pop("index-url", None)
    strategy = _select_index_strategy(project, pip, lines, uv_settings, notice)
    extra_indexes = _list_extra_indexes(pip, lines) if strategy else []
    allows_prereleases = _allows_prereleases(project, pip, lines, uv_settings)

    fingerprint = [file.text for file in constraint_files]
    if any(line.extra_index_urls for line in lines):
        fingerprint.append(strategy)
    if allows_prereleases:
        fingerprint.append("--pre")
    return Indexes(
        pip=MappingProxyType(pip),
        strategy=strategy,
        has_own_strategy=bool(os.environ.get(STRATEGY_VARIABLE)) or any(table.has_key("index-strategy") for table in uv_settings),
        search_order=(*extra_indexes, _find_main_index(pip, project, uv_settings)),
        logins=_collect_urls_with_logins(project, files, configured),
        constraints=(*constraints, *os.environ.get("UV_CONSTRAINT", "").split()),
        allows_prereleases=allows_prereleases,
        fingerprint="\n".join(fingerprint),
        ignored_statuses=_find_ignored_http_statuses(uv_settings),
    )


def _read_pip_settings() -> dict[str, str]:
    try:
        return pip_config.read_pip_settings(os.environ, "install")
    except ValueError as error:
        raise BuildError(str(error)) from None


def _with_requirements_index_url(configured: Mapping[str, str], project: Project, notice: Notice) -> dict[str, str]:
    """Return pip's settings with the --index-url of the requirements file."""
    pip = dict(configured)
    index_url = project.requirements_file.index_url
    if not urls.is_url(index_url):
        return pip
    pip["index-url"] = index_url
    replaced = pip.pop("extra-index-url", "").split()  # In pip, --index-url replaces all earlier indexes.
    unused = set(map(strip_url_secrets, replaced)) - set(map(strip_url_secrets, project.requirements_file.urls_and_paths))
    for url in sorted(unused):
        remedy = "To use both, add --extra-index-url after that line."
        notice(f"As in pip, --index-url in {project.source_name} replaces the configured extra index {url}. {remedy}")
    return pip


def _reject_extra_indexes_that_pip_ignores(project: Project) -> None:
    """Raise BuildError if uv would use an extra index that pip discards at a later --index-url."""
    lines = project.requirements_file.lines
    used_by_pip: list[str] = []
    index_file = ""
    for line in lines:
        if line.index_url:
            used_by_pip = [line.index_url]
            index_file = line.included_file or project.source_name
        used_by_pip += line.extra_index_urls
    ignored = [url for line in lines for url in line.extra_index_urls if url not in used_by_pip]
    if ignored:
        raise BuildError(
            f"{project.source_name}: --extra-index-url {strip_url_secrets(ignored[0])} precedes the --index-url in {index_file}. "
            "pip ignores that extra index, so the job could get other packages than pip installs. "
            "Move the extra index after the last --index-url, or delete it."
        )


def _find_constraint_file_urls(pip: Mapping[str, str]) -> tuple[str, ...]:
    """Return the URLs of pip's constraints files. As in pip, a relative path starts at the current directory."""
    locations = []
    for location in pip.get("constraint", "").split():
        if urls.is_url(location):
            locations.append(location)
        elif Path(location).exists():
            locations.append(Path(location).absolute().as_uri())
        else:
            raise BuildError(f"The constraints file {location} does not exist. Correct PIP_CONSTRAINT or pip's setting constraint.")
    return tuple(locations)


def _read_all_uv_settings(root: Path) -> list[Table]:
    """Return the tables from which `uv pip` takes its settings: those of the project and its parents, the user and the system."""
    if os.environ.get("UV_CONFIG_FILE"):
        tables = [read_toml(root / os.environ["UV_CONFIG_FILE"])]
    elif os.environ.get("UV_NO_CONFIG", "").lower() in ("1", "true", "yes", "on"):
        tables = []
    else:
        user = os.environ.get("XDG_CONFIG_HOME") or Path.home() / ".config"
        system = (os.environ.get("XDG_CONFIG_DIRS") or "/etc/xdg").split(":")
        tables = []
        for directory in (root, *root.parents, *(Path(base, "uv") for base in (user, *system, "/etc"))):
            with contextlib.suppress(BuildError, OSError):  # uv reports an invalid file if it needs that file.
                tables.append(manifests.read_uv_settings(directory))
    return tables + [table.get_table("pip") for table in tables]


def _find_ignored_http_statuses(uv_settings: Sequence[Table]) -> tuple[tuple[str, int], ...]:
    ignored = []
    for table in uv_settings:
        for index in table.get_tables("index"):
            ignored += [(index.get_string("url"), status) for status in index.get_integers("ignore-error-codes")]
    return tuple(ignored)


def _has_default_uv_index(project: Project) -> bool:
    if project.packages_only:
        return False
    settings = manifests.read_uv_settings(project.root)
    return settings.has_key("index-url") or any(index.get_value("default") for index in settings.get_tables("index"))


def _list_extra_indexes(pip: Mapping[str, str], lines: Sequence[Line]) -> list[str]:
    if pip_config.is_setting_enabled(pip, "no-index") or any(line.disables_indexes for line in lines):
        return []
    extra_indexes = pip_config.to_uv_environment(pip).get("UV_EXTRA_INDEX_URL", "").split()
    for line in lines:
        extra_indexes += line.extra_index_urls
    return extra_indexes


def _find_main_index(pip: Mapping[str, str], project: Project, uv_settings: Sequence[Table]) -> str:
    """Return the index that uv searches last."""
    candidates = [os.environ.get("UV_DEFAULT_INDEX"), os.environ.get("UV_INDEX_URL"), pip_config.to_uv_environment(pip).get("UV_INDEX_URL")]
    candidates.append(project.requirements_file.index_url)
    for table in uv_settings:
        candidates += [index.get_string("url") for index in table.get_tables("index") if index.get_value("default")]
        candidates.append(table.get_string("index-url"))
    return next(filter(None, candidates), PYPI)


def _select_index_strategy(
    project: Project, pip: Mapping[str, str], lines: Sequence[Line], uv_settings: Sequence[Table], notice: Notice
) -> str:
    """Return the strategy for pip's extra indexes, or "" if there are none or uv's own settings order the indexes.

    Both strategies could replace a private package with a public package, which `index_check` prevents. For the versions of a lock,
    `Indexes.locked_version_env_variables` overrides the result.
    """
    has_uv_variables = any(map(os.environ.get, ("UV_INDEX", "UV_EXTRA_INDEX_URL", "UV_INDEX_STRATEGY")))
    if has_uv_variables or any(map(_has_index_priority_settings, uv_settings)):
        return ""
    # A remote file may name an index that `index_check` cannot compare. By default, uv takes a package from the first index that has it.
    if not _list_extra_indexes(pip, lines) or any(urls.is_url(line.include) for line in lines):
        return ""
    if project.kind is SourceKind.REQUIREMENTS:
        return BEST_MATCH
    if project.kind in (SourceKind.MANIFEST, SourceKind.SCRIPT):
        remedy = f"To take the newest version from any index, as pip does, set UV_INDEX_STRATEGY={BEST_MATCH}."
        notice(f"For {project.source_name}, pip's extra indexes take precedence over its main index. {remedy}")
    return FIRST_MATCH


def _has_index_priority_settings(uv_settings: Table) -> bool:
    """Return whether uv's settings have a strategy, or an index that precedes the default index."""
    if uv_settings.get_value("index-strategy") or uv_settings.get_value("extra-index-url"):
        return True
    return any(not index.get_value("default") for index in uv_settings.get_tables("index"))


def _allows_prereleases(project: Project, pip: Mapping[str, str], lines: Sequence[Line], uv_settings: Sequence[Table]) -> bool:
    is_set_for_uv = "UV_PRERELEASE" in os.environ or any(table.has_key("prerelease") for table in uv_settings)
    if project.kind is not SourceKind.REQUIREMENTS or is_set_for_uv:
        return False
    return pip_config.is_setting_enabled(pip, "pre") or any(line.allows_prereleases for line in lines)


def _collect_urls_with_logins(project: Project, files: Sequence[RequirementsFile], pip: Mapping[str, str]) -> tuple[str, ...]:
    locations = [location for file in files for location in file.urls_and_paths]
    if project.kind is SourceKind.SCRIPT or project.source.name == "pyproject.toml":
        locations += map(os.path.expandvars, manifests.find_urls_with_logins(read_toml(project.source)))
    for value in pip.values():
        locations += value.split()
    return urls.select_urls_with_logins(locations) + project.manifest.logins
