"""Queries git for a directory's files and ignore settings. All functions also work on a client without git."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

from .errors import BuildError

#: git sets these variables for hooks. With GIT_DIR, git treats the current directory as the top, and skips the outer ignore files.
_REPOSITORY_VARIABLES = ("GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_COMMON_DIR")
_SUBMODULE_MODE = "160000"


def _run_git_process(directory: Path, *arguments: str) -> subprocess.CompletedProcess[bytes]:
    environment = {name: value for name, value in os.environ.items() if name not in _REPOSITORY_VARIABLES}
    return subprocess.run(["git", *arguments], cwd=directory, env=environment, stdin=subprocess.DEVNULL, capture_output=True, check=False)


def _run_git(directory: Path, *arguments: str) -> str | None:
    """Return git's output, or None if git is missing or fails."""
    if not shutil.which("git"):
        return None
    result = _run_git_process(directory, *arguments)
    return None if result.returncode else os.fsdecode(result.stdout).rstrip("\n")


def find_work_tree_root(directory: Path) -> Path | None:
    """Return the top of the work tree that contains a directory."""
    return next((parent for parent in (directory, *directory.parents) if (parent / ".git").exists()), None)


def ignores_case(directory: Path) -> bool:
    """Return whether ignore patterns match in any case, as in a clone on macOS."""
    return _run_git(directory, "config", "--bool", "core.ignorecase") == "true"


def find_global_ignore_file(directory: Path) -> Path:
    """Return the path of the user's ignore file."""
    default = Path(os.environ.get("XDG_CONFIG_HOME") or Path.home() / ".config", "git/ignore")
    return directory / (_run_git(directory, "config", "--path", "core.excludesFile") or default)


def find_exclude_file(top: Path) -> Path:
    """Return the path of info/exclude, which a linked work tree shares with its repository."""
    return top / (_run_git(top, "rev-parse", "--git-path", "info/exclude") or ".git/info/exclude")


def list_tracked_files(directory: Path) -> list[str] | None:
    """Return the tracked files, including those of submodules, or None if git is missing. Raises BuildError."""
    return _list_files(directory, "--recurse-submodules")


def list_untracked_files(directory: Path) -> list[str] | None:
    """Return the untracked files that are not ignored, or None if git is missing. Raises BuildError.

    git enters neither links nor other repositories.
    """
    return _list_files(directory, "--others", "--exclude-standard")


def list_submodules(top: Path) -> frozenset[Path]:
    """Return the directories that git records as submodules. git lists no untracked files there, even if the directory has no .git."""
    entries = _list_files(top, "--stage") or []
    return frozenset(top / entry.partition("\t")[2] for entry in entries if entry.startswith(_SUBMODULE_MODE))


def _list_files(directory: Path, *options: str) -> list[str] | None:
    if not shutil.which("git"):
        return None
    if find_work_tree_root(directory.resolve()) is None:  # A link leads out of the repository, so git tracks no file there.
        return []
    result = _run_git_process(directory, "ls-files", "-z", *options)
    if result.returncode:
        message = result.stderr.decode(errors="replace").strip() or f"exit code {result.returncode}"
        raise BuildError(
            f"Cannot select the files to upload, because `git ls-files` failed in {directory}. "
            f"Fix the error, or submit a copy of the project without .git. git reported:\n{message}"
        )
    return os.fsdecode(result.stdout).split("\0")[:-1]


def describe_head_commit(directory: Path) -> str:
    """Return the checked-out commit, followed by -dirty if the directory has uncommitted changes, or "" outside a repository."""
    commit = _run_git(directory, "rev-parse", "--verify", "HEAD")
    if not commit:
        return ""
    is_clean = _run_git(directory, "--no-optional-locks", "status", "--porcelain", "--untracked-files=normal", "--", ".") == ""
    return commit if is_clean else f"{commit}-dirty"
