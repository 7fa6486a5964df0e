"""Evaluates ignore files with pathspec, for .sparkdignore and wherever git cannot list the files."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from pathspec import GitIgnoreSpec

from .documents import read_text
from .errors import BuildError

SPARKDIGNORE = ".sparkdignore"
#: In git, a pattern matches only the entry that it names. In pathspec, it also matches everything below that entry, so `!data/` would
#: include an ignored data/.env. This impossible last component is appended to both patterns and paths, which prevents such matches.
_END = "/\0"
_TRAILING_SPACES = re.compile(r"(?<!\\) +$")
_WILDCARD = re.compile(r"(?<!\\)[*?[]")
#: These patterns are valid in git's syntax, but do not match what their author means. Each has its remedy.
_TYPOS = (
    (re.compile(r"\s#"), "Put the comment on a line of its own."),
    # A backslash before a dot is a valid escape in \.idea and *\.log, which some tools write.
    (re.compile(r"\\\w|(\w|\*\*)\\[.*]|(?<!\\)\\$"), "Separate directories with / instead of a backslash."),
    (re.compile(r"^!?\.\.?/"), "Write the path without ./ or ../, such as /data for the directory beside this file."),
    (re.compile(r"^!?\s+\S"), "Remove the space before the name."),
    (re.compile(r"""^!?(["']).*\1$"""), "Remove the quotes."),
)


@dataclass(frozen=True)
class IgnoreFile:
    """The patterns of one file, which apply to the paths below `base`."""

    base: Path
    is_sparkdignore: bool
    ignores_case: bool
    for_files: GitIgnoreSpec
    for_directories: GitIgnoreSpec
    #: Whether any pattern starts with `!`.
    has_exceptions: bool
    #: The patterns that start with `!` and can include a file with secrets. A general pattern such as `!*` or `!*.json` cannot.
    secret_exceptions: GitIgnoreSpec

    def excludes_path(self, path: Path, is_directory: bool) -> bool | None:
        """Return whether the last matching pattern excludes an entry, or None if no pattern matches."""
        return self._match_patterns(self.for_directories if is_directory else self.for_files, path)

    def has_exception_for_secret(self, path: Path) -> bool:
        """Return whether a pattern such as `!.env` or `!key.pem` includes a file."""
        return path.is_relative_to(self.base) and self._match_patterns(self.secret_exceptions, path) is False

    def _match_patterns(self, patterns: GitIgnoreSpec, path: Path) -> bool | None:
        name = path.relative_to(self.base).as_posix() + _END
        return patterns.check_file(name.lower() if self.ignores_case else name).include


def is_excluded_by_ignore_files(files: Sequence[IgnoreFile], path: Path, is_directory: bool) -> bool | None:
    """Return the result of the last file that has a pattern for an entry, or None."""
    for file in reversed(files):
        if path != file.base and path.is_relative_to(file.base):
            result = file.excludes_path(path, is_directory)
            if result is not None:
                return result
    return None


def escape_name(name: str) -> str:
    """Return the pattern that matches a name literally."""
    return re.sub(r"[*?[\\]|(?<=\s)#| $", r"\\\g<0>", name)


def read_ignore_file(path: Path, base: Path, ignores_case: bool, notice: Callable[[str], None]) -> IgnoreFile:
    """Read an ignore file. `ignores_case` is git's setting, and does not apply to .sparkdignore. Raises BuildError."""
    is_sparkdignore = path.name == SPARKDIGNORE
    ignores_case = ignores_case and not is_sparkdignore
    text = read_text(path)
    if is_sparkdignore:
        text = _strip_trailing_whitespace(text)
    for problem in _find_typos(path, text):
        if is_sparkdignore:
            raise BuildError(problem)
        notice(f"warning: {problem}")  # git accepts the line, and the file may belong to another project.
    if ignores_case:
        text = text.lower()
    patterns = [_TRAILING_SPACES.sub("", line) for line in text.split("\n") if not line.startswith("#")]
    return IgnoreFile(
        base=base,
        is_sparkdignore=is_sparkdignore,
        ignores_case=ignores_case,
        for_files=_compile_patterns(pattern for pattern in patterns if not pattern.endswith("/")),
        for_directories=_compile_patterns(pattern.removesuffix("/") for pattern in patterns),
        has_exceptions=any(pattern.startswith("!") for pattern in patterns),
        secret_exceptions=_compile_patterns(filter(_is_secret_exception, patterns)),
    )


def _is_secret_exception(pattern: str) -> bool:
    """Return whether a pattern includes files by a name that has no wildcard or contains .env."""
    name = pattern.rpartition("/")[2].lower()
    if not pattern.startswith("!") or not name:
        return False
    return ".env" in name or not _WILDCARD.search(name)


def _find_typos(path: Path, text: str) -> Iterator[str]:
    """Yield a message for each line that has no effect because of a common typo."""
    for number, line in enumerate(text.split("\n"), 1):
        if line.lstrip().startswith("#"):
            continue
        pattern = _TRAILING_SPACES.sub("", line)
        remedy = next((remedy for typo, remedy in _TYPOS if typo.search(pattern)), "")
        if remedy:
            yield f"{path}, line {number}: the pattern has no effect. {remedy}"


def _strip_trailing_whitespace(text: str) -> str:
    """Return the text without invisible characters at the ends of lines. An escaped space is kept."""
    return "\n".join(line if line.endswith("\\ ") else line.rstrip() for line in text.splitlines())


def _compile_patterns(patterns: Iterable[str]) -> GitIgnoreSpec:
    lines = []
    for pattern in patterns:
        negation = "!" if pattern.startswith("!") else ""
        glob = pattern.removeprefix("!")
        if not glob:
            continue
        # The slash in _END must neither anchor the pattern, nor let a final ** match zero components.
        if "/" not in glob:
            glob = f"**/{glob}"
        if glob.endswith("/**"):
            glob += "/*"
        lines.append(negation + glob + _END)
    return GitIgnoreSpec.from_lines(filter(_is_valid_pattern, lines))


def _is_valid_pattern(pattern: str) -> bool:
    """Return whether pathspec accepts a pattern. git ignores invalid patterns, such as those that end with a backslash."""
    try:
        GitIgnoreSpec.from_lines([pattern])
    except (ValueError, re.error):
        return False
    return True
