"""Selects the files of a project."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from collections.abc import Callable, Collection
from pathlib import Path

from pathspec import GitIgnoreSpec

from .documents import read_text

#: Later files take precedence, so `!NAME` in .sparkdignore uploads a file that git ignores.
IGNORE_FILES = (".gitignore", ".sparkdignore")
NEVER = frozenset((".git", ".hg", ".svn", "__pycache__"))
#: A directory with one of these entries is a virtual environment or a conda environment.
ENVIRONMENT_MARKERS = ("pyvenv.cfg", "conda-meta")
#: Matches the files of development tools, which the list of ignored files omits.
CLUTTER = re.compile(r"(\.egg-info/|\.(mypy|pytest|ruff)_cache/.*|\.idea/|\.vscode/|\.DS_Store|\.pyc)$")

Rules = list[tuple[Path, GitIgnoreSpec]]


def _is_valid(pattern: str) -> bool:
    """Return whether pathspec accepts a pattern. git ignores invalid patterns, such as those that end with a backslash."""
    try:
        GitIgnoreSpec.from_lines([pattern])
    except (ValueError, re.error):
        return False
    return True


def _verdict(path: Path, suffix: str, rules: Rules) -> bool | None:
    """Return whether the last matching pattern excludes a path, or None if no pattern matches."""
    verdicts = (spec.check_file(path.relative_to(base).as_posix() + suffix).include for base, spec in reversed(rules))
    return next((verdict for verdict in verdicts if verdict is not None), None)


class Files:
    """The files of a directory to upload. Symbolic links are followed. Raises OSError.

    outputs: names to leave out. Their parent directories are included even if they are ignored, because the program may not create them.
    as_git: also apply the global ignore file, keep tracked files, and give .sparkdignore precedence over all of git's rules.
    found: the files by relative name. A directory's name ends with a slash.
    """

    def __init__(self, root: Path, notice: Callable[[str], None], outputs: Collection[str] = (), as_git: bool = False) -> None:
        self._root, self._notice, self._outputs, self._as_git = root, notice, outputs, as_git
        self.found = {f"{parent}/": root / parent for name in outputs for parent in Path(name).parents[:-1] if (root / parent).is_dir()}
        self._left_out: list[str] = []
        self._overrides: Rules = []  # With as_git, these are the rules of the .sparkdignore files.
        self._tracked: set[Path] = set()
        top = next((directory for directory in (root, *root.parents) if (directory / ".git").exists()), None)
        personal = self._read_git(top) if as_git else []
        # The rules of the enclosing repository also apply, because they often exclude files with secrets.
        outer: Rules = []
        if top:
            outer = self._rules(top, ".git/info/exclude")
            outer += [rule for each in reversed(root.parents) if each.is_relative_to(top) for rule in self._rules(each, *IGNORE_FILES)]
        if top and top != root and _verdict(root, "/", personal + outer + self._overrides):
            personal, outer, self._overrides = [(root, spec) for _, spec in personal], [], []
        self._walk(root, personal + outer, frozenset(), False)

    def _git(self, *arguments: str) -> str | None:
        if not shutil.which("git"):
            return None
        done = subprocess.run(["git", *arguments], cwd=self._root, stdin=subprocess.DEVNULL, capture_output=True, check=False)
        return None if done.returncode else os.fsdecode(done.stdout).rstrip("\n")

    def _read_git(self, top: Path | None) -> Rules:
        """Record the tracked files, and return the rules of the user's global ignore file and of a linked work tree."""
        default = Path(os.environ.get("XDG_CONFIG_HOME") or Path.home() / ".config", "git/ignore")
        files = [self._git("config", "--path", "core.excludesFile") or str(default)]
        if top:
            if (tracked := self._git("ls-files", "-z", "--recurse-submodules")) is None:
                self._notice(f"warning: `git ls-files` fails in {self._root}, so tracked files that .gitignore matches are left out.")
            self._tracked = {each for name in (tracked or "").split("\0") for each in (Path(name), *Path(name).parents)}
            files.append(str(self._root / (self._git("rev-parse", "--git-path", "info/exclude") or "")))
        return self._rules(top or self._root, *files)

    def _rules(self, directory: Path, *names: str) -> Rules:
        rules: Rules = []
        for file in filter(Path.is_file, (directory / name for name in names)):
            text, overrides = file.read_text("utf-8-sig", "replace"), self._as_git and file.name == ".sparkdignore"
            if "\ufffd" in text and overrides:
                text = read_text(file) if "\0" in text else file.read_text("cp1252", "replace")
            elif "\ufffd" in re.sub("(?m)^#.*", "", text):
                self._notice(f"warning: {file} is not UTF-8, so some of its patterns have no effect. Save it as UTF-8.")
            (self._overrides if overrides else rules).append((directory, GitIgnoreSpec.from_lines(filter(_is_valid, text.splitlines()))))
        return rules

    def _override(self, path: Path, suffix: str) -> bool | None:
        return _verdict(path, suffix, [rule for rule in self._overrides if rule[0] in path.parents])

    def is_barred(self, name: str) -> bool:
        """Return whether a file is an output or is excluded by .sparkdignore."""
        is_output = any(map(Path(name).is_relative_to, self._outputs))
        return is_output or (not name.startswith("../") and bool(self._override(self._root / name, "")))

    def _walk(self, directory: Path, rules: Rules, ancestors: frozenset[str], is_ignored: bool) -> None:
        rules, ancestors = rules + self._rules(directory, *IGNORE_FILES), ancestors | {os.path.realpath(directory)}
        has_exceptions = any(pattern.include is False for _, spec in self._overrides for pattern in spec.patterns)
        for path in sorted(directory.iterdir()):
            suffix = "/" if path.is_dir() else ""
            name = path.relative_to(self._root).as_posix() + suffix
            if path.name in NEVER or name.rstrip("/") in self._outputs:
                continue
            if suffix and any(os.access(path / marker, os.F_OK) for marker in ENVIRONMENT_MARKERS):
                continue
            override = self._override(path, suffix)
            ignored = bool(is_ignored or _verdict(path, suffix, rules)) if override is None else override
            if ignored and (override or Path(name) not in self._tracked):
                found, left_out = len(self.found), len(self._left_out)
                if suffix and has_exceptions and os.access(path, os.R_OK | os.X_OK) and os.path.realpath(path) not in ancestors:
                    self._walk(path, rules, ancestors, True)
                if len(self.found) == found:
                    self._left_out[left_out:] = [name]
            elif (printable := name.encode(errors="replace").decode()) != name:
                self._notice(f"Skipping {printable}, because its name is not valid UTF-8.")
            elif path.is_file():
                self.found[name] = path
            elif not suffix or os.path.realpath(path) in ancestors:
                self._notice(f"Skipping {name}, which is a broken or circular link, or a special file.")
            else:
                self.found[name] = path
                self._walk(path, rules, ancestors, ignored)

    def report(self) -> None:
        """Print one line with the ignored names. It starts with those that a job most likely needs."""
        names = [name for name in self._left_out if name not in self.found and not CLUTTER.search(name)]
        env_files = [name for name in names if ".env" in Path(name).suffixes or Path(name).name.split(".")[:2] == ["", "env"]]
        names.sort(key=lambda name: (name not in env_files, not name.endswith("/"), "data" not in name.lower(), name.count("/")))
        if names:
            listed = ", ".join(names[:10]).encode(errors="replace").decode() + (f" and {len(names) - 10} more" if names[10:] else "")
            variables = f" To pass only the variables, use --env-file {env_files[0]}." if env_files else ""
            self._notice(f"Left out as ignored: {listed}. To upload one, add a line such as !{names[0]} to .sparkdignore.{variables}")


def project_files(root: Path, notice: Callable[[str], None], outputs: Collection[str] = ()) -> dict[str, Path]:
    """Return the files that --working-dir uploads, as in `Files.found`, and report what is left out. Raises OSError."""
    files = Files(root, notice, outputs)
    files.report()
    return files.found
