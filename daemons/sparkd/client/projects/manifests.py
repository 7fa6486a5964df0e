"""Reads what a project declares in pyproject.toml, uv.toml, setup.py, setup.cfg or a script's inline metadata."""

from __future__ import annotations

import ast
import configparser
import re
from dataclasses import dataclass
from pathlib import Path

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from . import urls
from .documents import Table, read_text, read_toml
from .requirements_file import parse_requirement, parse_requirements

FILE_NAMES = ("pyproject.toml", "setup.py", "setup.cfg")
_POETRY_CLAUSE = re.compile(r"([<>=!~^]*)\s*(\d[\d.*]*)")
_PIPFILE_SECTIONS = ("source", "packages", "requires", "scripts", "pipenv")
_PYTHON_REQUIRES = re.compile(r"""(?m)^[^#\n]*\bpython_requires\s*=\s*["']([^"']+)["']""")


@dataclass(frozen=True)
class Selection:
    """Extras and dependency groups, which are installed in addition to the main dependencies."""

    extras: tuple[str, ...] = ()
    groups: tuple[str, ...] = ()


@dataclass(frozen=True)
class Manifest:
    """The declarations of a project. The defaults describe a directory without a pyproject.toml."""

    name: str = ""
    #: Whether the project is installed, as opposed to a directory of scripts.
    is_package: bool = False
    has_project_table: bool = False
    dependencies: tuple[str, ...] = ()
    has_dynamic_dependencies: bool = False
    #: The alternative ranges of Python versions.
    python_ranges: tuple[str, ...] = ()
    #: All extras and groups that a submission can select.
    optional: Selection = Selection()
    #: The groups other than dev that `uv run` installs.
    default_groups: tuple[str, ...] = ()
    #: The name and the function of each entry point.
    scripts: tuple[tuple[str, str], ...] = ()
    has_uv_sources: bool = False
    uses_poetry: bool = False
    has_poetry_dependencies: bool = False
    has_poetry_indexes: bool = False
    #: The URLs that contain a login.
    logins: tuple[str, ...] = ()


def read_manifest(root: Path) -> Manifest:
    """Read the declarations of the project in a directory."""
    pyproject = read_toml(root / "pyproject.toml")
    optional = _read_extras_and_groups(root, pyproject)
    default_groups = pyproject.get_strings("tool.uv.default-groups")
    if pyproject.get_string("tool.uv.default-groups") == "all":
        default_groups = optional.groups
    scripts = {**pyproject.get_table("tool.poetry.scripts").content, **pyproject.get_table("project.scripts").content}
    return Manifest(
        name=pyproject.get_string("project.name"),
        is_package=_is_package(root, pyproject),
        has_project_table=pyproject.has_key("project"),
        dependencies=pyproject.get_strings("project.dependencies"),
        has_dynamic_dependencies="dependencies" in pyproject.get_strings("project.dynamic"),
        python_ranges=_read_python_ranges(pyproject),
        optional=optional,
        default_groups=tuple(name for name in default_groups if name != "dev"),
        scripts=tuple((name, function) for name, function in scripts.items() if isinstance(function, str)),
        has_uv_sources=bool(pyproject.get_table_keys("tool.uv.sources")),
        uses_poetry=bool(pyproject.get_table_keys("tool.poetry")),
        has_poetry_dependencies=any(name != "python" for name in pyproject.get_table_keys("tool.poetry.dependencies")),
        has_poetry_indexes=bool(pyproject.get_tables("tool.poetry.source")),
        logins=find_urls_with_logins(pyproject),
    )


def _is_package(root: Path, pyproject: Table) -> bool:
    for switch in ("tool.uv.package", "tool.poetry.package-mode", "tool.pdm.distribution"):
        value = pyproject.get_value(switch)
        if isinstance(value, bool):
            return value
    # A script that prepares a database or a machine can also have this name.
    setup = read_text(root / "setup.py") if (root / "setup.py").is_file() else ""
    if "setuptools" in setup or "distutils" in setup:
        return True
    has_metadata = pyproject.has_key("project") or pyproject.get_table_keys("tool.poetry") or (root / "setup.cfg").is_file()
    has_backend = pyproject.has_key("build-system") or pyproject.get_table_keys("tool.setuptools")
    return bool(has_metadata and has_backend)


def _read_extras_and_groups(root: Path, pyproject: Table) -> Selection:
    pipfile = read_toml(root / "Pipfile")
    pylock = read_toml(root / "pylock.toml")
    extras = {
        *pyproject.get_table_keys("project.optional-dependencies"),
        *pyproject.get_table_keys("tool.poetry.extras"),
        *pylock.get_strings("extras"),
    }
    groups = {
        *pyproject.get_table_keys("dependency-groups"),
        *pyproject.get_table_keys("tool.poetry.group"),
        *pylock.get_strings("dependency-groups"),
    }
    if pyproject.get_value("tool.uv.dev-dependencies") or pyproject.get_value("tool.poetry.dev-dependencies"):
        groups.add("dev")
    for section, packages in pipfile.content.items():
        if packages and section not in _PIPFILE_SECTIONS:
            groups.add("dev" if section == "dev-packages" else section)
    groups -= {"main", *pylock.get_strings("default-groups")}
    return Selection(tuple(sorted(extras)), tuple(sorted(groups)))


def _read_python_ranges(pyproject: Table) -> tuple[str, ...]:
    if pyproject.get_string("project.requires-python"):
        return (pyproject.get_string("project.requires-python"),)
    alternatives = pyproject.get_string("tool.poetry.dependencies.python").split("|")
    return tuple(_convert_poetry_range(text) for text in alternatives if text)


def _convert_poetry_range(text: str) -> str:
    """Return the standard notation for a range such as ^3.11."""
    clauses = []
    for operator, version in _POETRY_CLAUSE.findall(text):
        if operator in ("^", "~"):
            fixed_parts = version.split(".")[: 1 if operator == "^" else 2]
            clauses.append(f">={version},=={'.'.join(fixed_parts)}.*")
        elif operator in ("", "="):
            clauses.append(f"=={version.removesuffix('.*')}.*")
        else:
            clauses.append(operator + version)
    return ",".join(clauses)


def find_urls_with_logins(document: Table) -> tuple[str, ...]:
    """Return the URLs with a login that a document has as values or in its requirements."""
    locations = []
    for text in document.walk_strings():
        requirement = parse_requirement(text)
        locations.append(requirement.url if requirement and requirement.url else text)
    return urls.select_urls_with_logins(locations)


def read_declared_requirements(path: Path, selection: Selection) -> tuple[Requirement, ...]:
    """Return the requirements that a file in FILE_NAMES shows without a build."""
    if path.name == "setup.py":
        return parse_requirements(_read_setup_py_string_literals(path))
    if path.name == "setup.cfg":
        return parse_requirements(_read_setup_cfg_option(path, "install_requires").splitlines())
    pyproject = read_toml(path)
    texts = list(pyproject.get_strings("project.dependencies"))
    texts += _expand_group_requirements(pyproject.get_table("project.optional-dependencies"), selection.extras)
    texts += _expand_group_requirements(pyproject.get_table("dependency-groups"), selection.groups)
    if "dev" in selection.groups:
        texts += pyproject.get_strings("tool.uv.dev-dependencies")
    return parse_requirements(texts)


def _expand_group_requirements(groups: Table, selected: tuple[str, ...]) -> list[str]:
    """Return the requirements of the selected extras or groups, and of the groups that they include."""
    unread = {canonicalize_name(name): name for name in groups.content}
    pending = list(selected)
    texts: list[str] = []
    while pending:
        name = unread.pop(canonicalize_name(pending.pop()), "")
        texts += groups.get_strings(name)
        pending += [entry.get_string("include-group") for entry in groups.get_tables(name)]
    return texts


def _read_setup_py_string_literals(path: Path) -> list[str]:
    """Return the lines of all string literals, because install_requires is often a variable."""
    try:
        tree = ast.parse(read_text(path))
    except (SyntaxError, ValueError):  # The build reports the error.
        return []
    literals = [node.value for node in ast.walk(tree) if isinstance(node, ast.Constant) and isinstance(node.value, str)]
    return "\n".join(literals).splitlines()


def _read_setup_cfg_option(path: Path, option: str) -> str:
    parser = configparser.RawConfigParser(inline_comment_prefixes=("#",))
    try:
        parser.read_string(read_text(path))
    except configparser.Error:  # The build reports the error.
        return ""
    return parser.get("options", option, fallback="")


def read_python_range(path: Path) -> str:
    """Return the Python range of a script, a lock or a pyproject.toml, or ""."""
    document = read_toml(path)
    return document.get_string("requires-python") or document.get_string("project.requires-python")


def read_setup_python_range(root: Path) -> str:
    """Return the Python range that setup.py or setup.cfg shows without a build, or ""."""
    if (root / "setup.py").is_file() and (match := _PYTHON_REQUIRES.search(read_text(root / "setup.py"))):
        return match[1]
    return _read_setup_cfg_option(root / "setup.cfg", "python_requires") if (root / "setup.cfg").is_file() else ""


def read_uv_settings(directory: Path) -> Table:
    """Return the settings for uv in a directory."""
    settings = read_toml(directory / "uv.toml")
    return settings if settings.content else read_toml(directory / "pyproject.toml").get_table("tool.uv")


def is_workspace_member(root: Path, workspace: Path) -> bool:
    """Return whether the project in `root` belongs to the uv workspace in a parent directory."""
    settings = read_toml(workspace / "pyproject.toml").get_table("tool.uv.workspace")

    def matches_workspace_patterns(key: str) -> bool:
        return any(root in workspace.glob(pattern) for pattern in settings.get_strings(key) if pattern != ".")

    return matches_workspace_patterns("members") and not matches_workspace_patterns("exclude")
