"""Reads uv.lock and the lock of a script, which uv exports as a pylock.toml."""

from __future__ import annotations

import contextlib
import shlex
import sys
import tomllib
from platform import python_version

from packaging.specifiers import InvalidSpecifier, SpecifierSet

from ...shared.index_conflicts import is_pypi_url
from .documents import Table, read_toml
from .errors import BuildError, OutdatedLock, RejectedLogin, ToolError
from .lock_pylock import select_applicable_packages
from .platforms import Platform
from .tools import Tools
from .values import Locked, Project


def read_lock(project: Project, tools: Tools) -> Locked:
    """Return the locked packages that apply to the workers."""
    lock = read_toml(project.source)
    environments = lock.get_strings("supported-markers")
    if environments and not any(tools.platform.satisfies_marker(marker) for marker in environments):
        raise BuildError(f"{project.source} does not cover {tools.platform}. Add Linux to tool.uv.environments, and run `uv lock`.")
    # This option overrides .python-version, which may name a missing Python.
    python_option = f"--python={_select_python(lock.get_string('requires-python'), tools)}"
    is_checked = _check_lock_is_current(project, tools, lock, python_option)
    options = ["--frozen", "--format=pylock.toml", python_option]
    options += _uv_script_arguments(project) or ["--no-default-groups"]
    options += [f"--extra={name}" for name in project.selection.extras]
    options += [f"--group={name}" for name in project.selection.groups]
    exported = Table(tomllib.loads(tools.run_uv(f"read {project.source}", "export", options)))
    return Locked(packages=select_applicable_packages(exported, project.root, project.selection, tools.platform), is_checked=is_checked)


def lock_command(project: Project, _platform: Platform) -> str:
    """Return the command that writes the lock again."""
    return shlex.join(["uv", "lock", *_uv_script_arguments(project)])


def _select_python(required: str, tools: Tools) -> str:
    """Return the interpreter or the version range for uv's option --python.

    sparkd's own interpreter is preferred, because uv may not find it, and uv's search fails at an inactive shim of pyenv.
    """
    if not required:
        return tools.interpreter_for_builds
    with contextlib.suppress(InvalidSpecifier):  # uv reports an invalid range.
        if SpecifierSet(required).contains(python_version()):
            return sys.executable
    return required


def _uv_script_arguments(project: Project) -> list[str]:
    return [f"--script={project.script_with_inline_dependencies}"] if project.script_with_inline_dependencies else []


def _check_lock_is_current(project: Project, tools: Tools, lock: Table, python_option: str) -> bool:
    """Run `uv lock --check`, and return whether this machine has a Python for that command. Raises OutdatedLock.

    A lock is current only for the indexes that it was written with, so the command runs without pip's indexes, and then with them.
    """
    purpose = f"check {project.source}"
    options = ["--check", python_option, *_uv_script_arguments(project)]
    # Without pip's indexes, uv may go online only if the lock already uses the public index.
    is_public = any(is_pypi_url(package.get_string("source.registry")) for package in lock.get_tables("package"))
    offline = [] if is_public else ["--offline"]
    with contextlib.suppress(RejectedLogin, ToolError):  # The login may be only in pip's settings.
        tools.run_uv(purpose, "lock", options + offline, variables=tools.out_of_tree_build_env(), with_pip_indexes=False)
        return True
    try:
        tools.run_uv(purpose, "lock", options, variables=tools.out_of_tree_build_env())
    except ToolError as error:
        if "No interpreter found" in error.output:
            tools.notice(
                f"warning: {project.source_name} is checked only against the direct requirements, because this machine has no Python "
                f"{lock.get_string('requires-python')}. For a complete check, "
                f"run `uv python install {tools.platform.python_minor_version}`."
            )
            return False
        if "needs to be updated" not in error.output and "No solution found" not in error.output:
            raise
        manifest = project.source.stem if _uv_script_arguments(project) else "pyproject.toml"
        raise OutdatedLock(project.source, f"{manifest} or uv's index settings", lock_command(project, tools.platform)) from None
    return True
