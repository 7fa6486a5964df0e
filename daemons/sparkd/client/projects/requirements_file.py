"""Parses requirements files as pip does: `packaging` parses a requirement, and `shlex` and `argparse` parse the options.

uv reads the same files to resolve them, and reports invalid lines. This module provides the options and hashes that uv does not apply.
"""

from __future__ import annotations

import argparse
import os
import re
import shlex
from collections.abc import Iterable
from dataclasses import dataclass, replace
from pathlib import Path

from packaging.requirements import InvalidRequirement, Requirement
from packaging.utils import canonicalize_name

from .documents import read_text

_COMMENT = re.compile(r"(?m)(^|[ \t])#.*")
_EDITABLE = re.compile(r"^(-e|--editable)[\s=]*")
#: A short option that its value follows without a space, as in -rFILE.
_ATTACHED_OPTION = re.compile(r"(?m)^[ \t]*(-[rcefi])(?=[^\s=])")
_FIRST_OPTION = re.compile(r"^(?=-)|\s(?=--)")
_NAME_BEFORE_OPERATOR = re.compile(r"(\w[\w.-]*)\s*(\[.*?\])?\s*[<>=!~@(]")
#: The file name of an archive would also be a valid package name.
_ARCHIVE_SUFFIXES = (".whl", ".zip", ".tar.gz", ".tgz", ".tar.bz2", ".tar.xz", ".tar")

_OPTIONS = argparse.ArgumentParser(add_help=False, allow_abbrev=False, exit_on_error=False)
_OPTIONS.add_argument("-i", "--index-url", default="")
_OPTIONS.add_argument("--extra-index-url", action="append", default=[])
_OPTIONS.add_argument("-f", "--find-links", action="append", default=[])
_OPTIONS.add_argument("-r", "--requirement", "-c", "--constraint", dest="include", default="")
_OPTIONS.add_argument("--trusted-host", action="append", default=[])
_OPTIONS.add_argument("--no-index", action="store_true")
_OPTIONS.add_argument("--pre", action="store_true")
_OPTIONS.add_argument("--hash", action="append", default=[])


@dataclass(frozen=True)
class Line:
    """A logical line. It has a requirement, a location without a package name, or only options."""

    #: The line without a leading -e.
    text: str
    is_editable: bool
    requirement: Requirement | None
    #: The normalized name of the package, if the line has a name.
    name: str
    #: The URL or path of the package, unless the package comes from an index.
    location: str
    #: Each hash has the form ALGORITHM:DIGEST.
    hashes: tuple[str, ...]
    #: The file of -r or -c.
    include: str
    index_url: str
    extra_index_urls: tuple[str, ...]
    find_links: tuple[str, ...]
    disables_indexes: bool
    trusted_hosts: tuple[str, ...]
    allows_prereleases: bool
    #: The path of the included file that has the line, or "" for the main file.
    included_file: str = ""


@dataclass(frozen=True)
class RequirementsFile:
    """The lines of a file and of the local files that it includes, in the order in which pip reads them."""

    lines: tuple[Line, ...] = ()
    #: The normalized text of these files.
    text: str = ""

    @property
    def requirements(self) -> tuple[Requirement, ...]:
        """The requirements that have a package name."""
        return tuple(line.requirement for line in self.lines if line.requirement)

    @property
    def index_url(self) -> str:
        """The last --index-url."""
        return next((line.index_url for line in reversed(self.lines) if line.index_url), "")

    @property
    def has_option_without_space(self) -> bool:
        """Whether an option has the form -rFILE, which pip accepts and uv rejects."""
        return bool(_ATTACHED_OPTION.search(self.text))

    @property
    def urls_and_paths(self) -> tuple[str, ...]:
        """All URLs and paths."""
        locations: list[str] = []
        for line in self.lines:
            locations += [line.location, line.include, line.index_url, *line.extra_index_urls, *line.find_links]
        return tuple(filter(None, locations))


def read_with_includes(path: Path, parents: frozenset[Path] = frozenset()) -> RequirementsFile:
    """Read a file and the files that it includes. `parents` has the including files, so that a cycle ends."""
    text = os.path.expandvars(strip_comments_and_join_lines(read_text(path)))
    lines = []
    texts = [text]
    for line in parse_text(text).lines:
        lines.append(line)
        target = path.parent / line.include
        if line.include and target.is_file() and target.resolve() not in parents:
            included = read_with_includes(target, parents | {target.resolve()})
            lines += [replace(inner, included_file=inner.included_file or str(target)) for inner in included.lines]
            texts.append(included.text)
    return RequirementsFile(tuple(lines), "\n".join(texts))


def inline_included_files(path: Path, parents: frozenset[Path] = frozenset()) -> list[str]:
    """Return a file's lines with a space after each short option, and with the lines of its local -r files in place of those options.

    Paths that are relative to their file become URLs, so that uv can read the lines from stdin. `parents` is as in `read_with_includes`.
    """
    if path.resolve() in parents:
        return []
    texts = []
    for text in _ATTACHED_OPTION.sub(r"\1 ", strip_comments_and_join_lines(read_text(path))).splitlines():
        line = parse_line(os.path.expandvars(text.strip()))
        included = path.parent / line.include
        if included.is_file() and line.text.startswith(("-r", "--requirement")):
            texts += inline_included_files(included, parents | {path.resolve()})
        elif included.is_file():
            texts.append(f"-c {included.absolute().as_uri()}")
        elif line.find_links and os.path.exists(path.parent / line.find_links[0]):  # noqa: PTH110 Path.exists raises for a long URL.
            texts.append(f"-f {(path.parent / line.find_links[0]).absolute().as_uri()}")
        else:
            texts.append(text)
    return texts


def strip_comments_and_join_lines(text: str) -> str:
    """Remove the comments, and join the continued lines."""
    return _COMMENT.sub("", text).replace("\\\n", " ")


def parse_text(text: str) -> RequirementsFile:
    """Parse a text without reading the files that it includes."""
    text = strip_comments_and_join_lines(text)
    return RequirementsFile(tuple(parse_line(line.strip()) for line in text.splitlines() if line.strip()), text)


def parse_line(line: str) -> Line:
    """Parse a normalized line."""
    text = _EDITABLE.sub("", line)
    package = _FIRST_OPTION.split(text)[0]
    options = _parse_options(text.removeprefix(package))
    requirement = parse_requirement(package)
    name, location = _package_name_and_location(package, requirement)
    return Line(
        text=text,
        is_editable=text != line,
        requirement=requirement if name else None,
        name=canonicalize_name(name),
        location=location,
        hashes=tuple(options.hash),
        include=options.include,
        index_url=options.index_url,
        extra_index_urls=tuple(options.extra_index_url),
        find_links=tuple(options.find_links),
        disables_indexes=options.no_index,
        trusted_hosts=tuple(options.trusted_host),
        allows_prereleases=options.pre,
    )


def _package_name_and_location(package: str, requirement: Requirement | None) -> tuple[str, str]:
    """Return the name and the location of a package. Either can be empty."""
    if requirement and not requirement.name.endswith(_ARCHIVE_SUFFIXES):
        return requirement.name, requirement.url or ""
    # uv repairs some invalid versions and markers, and the hashes of such a line must still apply.
    if named := _NAME_BEFORE_OPERATOR.match(package):
        return named[1], ""
    return "", package.partition(";")[0].strip()


def _parse_options(text: str) -> argparse.Namespace:
    try:
        words = shlex.split(text)
    except ValueError:  # Unlike pip, uv accepts a single quotation mark in a path or a password.
        words = text.split()
    try:
        options, remainder = _OPTIONS.parse_known_args(words)
    except argparse.ArgumentError:  # uv reports the missing value with its file and line.
        return _OPTIONS.parse_args([])
    if options.include:  # uv also accepts a file name with unquoted spaces.
        options.include = " ".join([options.include, *remainder])
    return options


def parse_requirement(text: str) -> Requirement | None:
    """Return a requirement, or None if the text is not a valid requirement."""
    try:
        return Requirement(text.strip())
    except InvalidRequirement:
        return None


def parse_requirements(texts: Iterable[str]) -> tuple[Requirement, ...]:
    """Return the valid requirements. The others are no error, because uv accepts some invalid requirements of old packages."""
    return tuple(filter(None, map(parse_requirement, texts)))
