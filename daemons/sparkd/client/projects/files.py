"""Selects the files of a directory to upload. Symbolic links are followed.

With --project in a repository, git lists the files, and .sparkdignore overrides that list. `ignore_rules` decides what git does not list:
directories without listed files, and the untracked files behind a link or in a submodule. It decides everything for --working-dir, outside
a repository, and on a client without git.
"""

from __future__ import annotations

import os
import re
import shlex
import unicodedata
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from types import MappingProxyType

from . import git, ignore_rules
from .ignore_rules import SPARKDIGNORE, IgnoreFile, escape_name, is_excluded_by_ignore_files
from .placeholders import find_placeholders
from .secret_files import NO_SECRETS, SecretFiles, describe_omitted_secret_file, is_env_file_name, looks_like_secret

NEVER_UPLOADED = frozenset((".git", ".hg", ".svn", "__pycache__"))
#: A directory with one of these entries is a virtual environment or a conda environment.
ENVIRONMENT_MARKERS = ("pyvenv.cfg", "conda-meta")
#: Matches the files of development tools, which the list of ignored files omits.
CLUTTER = re.compile(r"(\.egg-info/|\.(mypy|pytest|ruff)_cache/.*|\.idea/|\.vscode/|\.DS_Store|\.pyc)$")
MAX_REPORTED_NAMES = 10


@dataclass(frozen=True)
class Files:
    """The selected and the ignored entries of `root`. Names are relative, and a directory's name ends with a slash."""

    root: Path
    paths: Mapping[str, Path]
    ignored: tuple[str, ...]
    #: The files that are left out only because they look like secrets.
    withheld: tuple[str, ...]
    outputs: tuple[str, ...]
    sparkdignore_files: tuple[IgnoreFile, ...]

    def is_output_or_sparkdignored(self, name: str) -> bool:
        """Return whether a file is an output or is excluded by .sparkdignore."""
        if any(map(Path(name).is_relative_to, self.outputs)):
            return True
        if name.startswith("../"):
            return False
        for entry in (Path(name), *Path(name).parents[:-1]):
            result = is_excluded_by_ignore_files(self.sparkdignore_files, self.root / entry, is_directory=entry != Path(name))
            if result is not None:
                return result
        return False


def select_files(
    root: Path, notice: Callable[[str], None], outputs: Collection[str] = (), *, is_project: bool, secrets: SecretFiles = NO_SECRETS
) -> Files:
    """Select the files for --project or for --working-dir, without the relative paths `outputs`. Raises BuildError, OSError."""
    return _Selector(root, notice, tuple(outputs), is_project, secrets).select_files_to_upload()


def select_working_dir_files(
    root: Path, notice: Callable[[str], None], outputs: Collection[str] = (), secrets: SecretFiles = NO_SECRETS
) -> dict[str, Path]:
    """Return the files that --working-dir uploads, and report what is left out. Raises BuildError, OSError."""
    files = select_files(root, notice, outputs, is_project=False, secrets=secrets)
    report_omitted_files(files, files.paths, notice)
    return dict(files.paths)


def report_omitted_files(files: Files, uploaded: Collection[str], notice: Callable[[str], None]) -> None:
    """Print one line with the ignored names, and one line with all files that look like secrets."""
    ignored = [_replace_invalid_unicode(name) for name in files.ignored if name not in uploaded and not CLUTTER.search(name)]
    if ignored:
        notice(_describe_ignored_files(ignored))
    if files.withheld:
        notice(_describe_withheld_files(files.withheld))


def _describe_withheld_files(withheld: Iterable[str]) -> str:
    names = [_replace_invalid_unicode(name) for name in withheld]
    text = f"Left out as possible secrets: {', '.join(names)}"
    text += f". To upload such a file, add a line such as !{escape_name(names[0])} to .sparkdignore."
    env_files = [name for name in names if is_env_file_name(Path(name).name)]
    if env_files:
        text += f" To pass only the variables, use --env-file {shlex.quote(env_files[0])}."
    return text


def _describe_ignored_files(ignored: Iterable[str]) -> str:
    """Return a message that starts with the names that a job most likely needs."""
    names = sorted(ignored, key=_ignored_name_sort_key)
    text = f"Left out as ignored: {', '.join(names[:MAX_REPORTED_NAMES])}"
    if len(names) > MAX_REPORTED_NAMES:
        text += f" and {len(names) - MAX_REPORTED_NAMES} more"
    text += f". To upload such a file, add a line such as !{escape_name(names[0])} to .sparkdignore."
    if _may_be_env_file(names[0]):
        text += f" To pass only the variables, use --env-file {shlex.quote(names[0])}."
    return text


def _ignored_name_sort_key(name: str) -> tuple[bool, bool, bool, int]:
    """Return a key that sorts environment files first, followed by directories and by data."""
    has_variables = _may_be_env_file(name)
    is_data = "data" in name.lower() and not has_variables
    return not has_variables, not name.endswith("/"), not is_data, name.count("/")


def _may_be_env_file(name: str) -> bool:
    return any(suffix.startswith("env") for suffix in Path(name).name.split(".")[1:])


def _replace_invalid_unicode(name: str) -> str:
    return name.encode(errors="replace").decode()


def _find_output_directories(root: Path, outputs: Iterable[str]) -> dict[str, Path]:
    """Return the directories that a program expects, even if they are ignored: the parents of its outputs and of their placeholders.

    An output without a placeholder is not created, because Spark's default save mode rejects an existing path.
    The parents need not exist locally. The first fetch creates them, which must not change the archive of a repeated submission.
    """
    directories = {}
    for output in outputs:
        for path in (root / output, *find_placeholders(root / output)):
            for parent in path.relative_to(root).parents[:-1]:
                directories[f"{parent}/"] = root / parent if (root / parent).is_dir() else root
    return directories


@dataclass(frozen=True)
class _Scope:
    """What the entries of a directory inherit from it."""

    #: The ignore files that apply. Later files take precedence.
    rules: tuple[IgnoreFile, ...]
    #: Whether git has listed the untracked files of this directory.
    is_listed: bool
    is_ignored: bool = False
    #: With --project, whether .sparkdignore excludes (True) or includes (False) the directory, or None if no pattern applies.
    override: bool | None = None
    #: The real paths of the directories that lead here, which reveal a circular link.
    ancestors: frozenset[str] = frozenset()

    @property
    def sparkdignore_rules(self) -> tuple[IgnoreFile, ...]:
        return tuple(file for file in self.rules if file.is_sparkdignore)


class _Selector:
    """Walks a directory once."""

    def __init__(self, root: Path, notice: Callable[[str], None], outputs: tuple[str, ...], is_project: bool, secrets: SecretFiles) -> None:
        self._root = root
        self._notice = notice
        self._outputs = outputs
        self._is_project = is_project
        self._secrets = secrets
        self._top = git.find_work_tree_root(root)
        self._ignores_case = self._top is not None and git.ignores_case(root)
        self._submodules = git.list_submodules(self._top) if self._top and is_project else frozenset()
        self._git_names: set[str] = set()  # These are the files that git lists, and their directories.
        self._sparkdignore_files: list[IgnoreFile] = []
        self._withheld: list[str] = []
        self._paths = _find_output_directories(root, outputs)

    def select_files_to_upload(self) -> Files:
        scope = self._read_enclosing_ignore_rules()
        self._sparkdignore_files += scope.sparkdignore_rules
        ignored = self._walk_directory(self._root, scope)
        return Files(
            root=self._root,
            paths=MappingProxyType(self._paths),
            ignored=tuple(ignored),
            withheld=tuple(self._withheld),
            outputs=self._outputs,
            sparkdignore_files=tuple(self._sparkdignore_files),
        )

    def _read_enclosing_ignore_rules(self) -> _Scope:
        """Query git, and read the rules of the user and of the enclosing repository, which often exclude files with secrets."""
        root = self._root
        top = self._top
        global_files = [git.find_global_ignore_file(top or root)] if self._is_project else []
        if top is None:
            return _Scope(self._read_ignore_files(root, *global_files), is_listed=False)
        has_git = self._is_project and self._record_git_listed_paths(git.list_tracked_files(root))
        rules = self._read_ignore_files(top, *global_files, git.find_exclude_file(top) if has_git else ".git/info/exclude")
        parents = [parent for parent in reversed(root.parents) if parent.is_relative_to(top)]
        for parent in parents:
            rules += self._read_ignore_files(parent, ".gitignore", SPARKDIGNORE)
        if parents and self._is_root_ignored(rules, parents):  # The user has named a directory such as dist explicitly.
            return _Scope(self._read_ignore_files(root, *global_files), is_listed=False)
        # If a link leads to the root, git applies the rules of the link's target instead of these rules.
        is_direct = root.resolve() == top.resolve() / root.relative_to(top)
        can_list = has_git and is_direct and not any(map(root.is_relative_to, self._submodules))
        return _Scope(rules, is_listed=can_list and self._record_git_listed_paths(git.list_untracked_files(root)))

    def _is_root_ignored(self, rules: tuple[IgnoreFile, ...], parents: list[Path]) -> bool:
        if any(is_excluded_by_ignore_files(rules, directory, is_directory=True) for directory in (*parents, self._root)):
            return True
        return not self._git_names and all(is_excluded_by_ignore_files(rules, path, path.is_dir()) for path in self._root.iterdir())

    def _read_ignore_files(self, base: Path, *names: str | Path) -> tuple[IgnoreFile, ...]:
        paths = [base / name for name in names]
        return tuple(ignore_rules.read_ignore_file(path, base, self._ignores_case, self._notice) for path in paths if path.is_file())

    def _record_git_listed_paths(self, names: list[str] | None) -> bool:
        """Record a result of `git ls-files`, and return whether git is installed."""
        if names is None:
            self._notice(f"warning: git is not installed, so tracked files in {self._root} that .gitignore matches are left out.")
            return False
        for name in names:
            self._git_names.update(self._normalize_path(path) for path in (Path(name), *Path(name).parents))
        return True

    def _normalize_path(self, name: Path) -> str:
        """Return a name for comparisons. On macOS, git and the file system can differ in case and in the encoding of accents."""
        text = unicodedata.normalize("NFC", name.as_posix())
        return text.lower() if self._ignores_case else text

    def _walk_directory(self, directory: Path, inherited: _Scope) -> list[str]:
        """Select the entries below a directory, and return the ignored names."""
        rules = self._read_ignore_files(directory, ".gitignore", SPARKDIGNORE)
        self._sparkdignore_files += [file for file in rules if file.is_sparkdignore]
        scope = replace(inherited, rules=inherited.rules + rules, ancestors=inherited.ancestors | {os.path.realpath(directory)})
        ignored = []
        for path in sorted(directory.iterdir()):
            name = path.relative_to(self._root).as_posix()
            if path.name in NEVER_UPLOADED or name in self._outputs:
                continue
            if path.is_dir():
                if any(os.access(path / marker, os.F_OK) for marker in ENVIRONMENT_MARKERS):
                    continue
                name += "/"
            evaluate = self._evaluate_project_entry if self._is_project else self._evaluate_working_dir_entry
            is_selected, entry_scope = evaluate(path, scope)
            if (is_selected or is_env_file_name(path.name)) and self._secrets.is_secret_file(path):
                self._notice(describe_omitted_secret_file(_replace_invalid_unicode(name)))
            elif not is_selected:
                ignored += self._select_exceptions_below_ignored(name, path, entry_scope)
            elif looks_like_secret(path) and not any(file.has_exception_for_secret(path) for file in scope.rules):
                self._withheld.append(name)
            else:
                ignored += self._add_selected_entry(name, path, entry_scope)
        return ignored

    def _evaluate_project_entry(self, path: Path, parent: _Scope) -> tuple[bool, _Scope]:
        """Return whether an entry is selected, and the scope of its content. .sparkdignore overrides all of git's rules."""
        is_directory = path.is_dir()
        override = is_excluded_by_ignore_files(parent.sparkdignore_rules, path, is_directory)
        if override is None:
            override = parent.override
        if override is not None:
            return not override, replace(parent, override=override)
        is_in_git = self._normalize_path(path.relative_to(self._root)) in self._git_names
        if parent.is_listed and path.is_file():
            return is_in_git, parent
        is_ignored = parent.is_ignored or bool(is_excluded_by_ignore_files(parent.rules, path, is_directory))
        is_repository = path in self._submodules or os.access(path / ".git", os.F_OK)
        is_listed = parent.is_listed and not path.is_symlink() and not is_repository
        return is_in_git or not is_ignored, replace(parent, is_ignored=is_ignored, is_listed=is_listed)

    def _evaluate_working_dir_entry(self, path: Path, parent: _Scope) -> tuple[bool, _Scope]:
        """Return whether an entry is selected, and the scope of its content. The nearest ignore file takes precedence."""
        is_directory = path.is_dir()
        if is_excluded_by_ignore_files(parent.rules, path, is_directory):
            return False, parent
        if is_directory and is_excluded_by_ignore_files(parent.sparkdignore_rules, path, is_directory) is False:
            # `!data/` in .sparkdignore uploads the whole directory, even if git also ignores *.csv.
            return True, replace(parent, rules=parent.sparkdignore_rules)
        return True, parent

    def _add_selected_entry(self, name: str, path: Path, scope: _Scope) -> list[str]:
        """Add a selected entry, and return the ignored names below it."""
        if _replace_invalid_unicode(name) != name:
            self._notice(f"Skipping {_replace_invalid_unicode(name)}, because its name is not valid UTF-8.")
        elif path.is_file():
            self._paths[name] = path
        elif not path.is_dir() or os.path.realpath(path) in scope.ancestors:
            self._notice(f"Skipping {name}, which is a broken or circular link, or a special file.")
        else:
            count = len(self._paths)
            ignored = self._walk_directory(path, scope)
            # A hidden directory that ignores all of its own content is a tool's cache, such as .pytest_cache.
            is_cache = len(self._paths) == count and path.name.startswith(".") and (path / ".gitignore").is_file()
            if not is_cache:
                self._paths[name] = path
            return ignored
        return []

    def _select_exceptions_below_ignored(self, name: str, path: Path, scope: _Scope) -> list[str]:
        """Return the names to report for an ignored entry. With --project, .sparkdignore can still select files below it."""
        if not (self._is_project and path.is_dir() and any(file.has_exceptions for file in scope.sparkdignore_rules)):
            return [name]
        if not os.access(path, os.R_OK | os.X_OK) or os.path.realpath(path) in scope.ancestors:
            return [name]
        count = len(self._paths)
        ignored = self._walk_directory(path, scope)
        return ignored if len(self._paths) > count else [name]
