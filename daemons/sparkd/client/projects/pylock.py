"""Packages and their files, and their notation in a pylock.toml (PEP 751). uv resolves to this format, and installs from it."""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Literal, get_args

from packaging.utils import canonicalize_name

from . import urls
from .documents import Table, read_toml

#: The keys under which a pylock.toml lists a package's locations.
Kind = Literal["wheels", "sdist", "archive", "directory", "vcs"]


@dataclass(frozen=True)
class Location:
    """A file, a directory or a repository that provides a package. It has a URL or an absolute path."""

    kind: Kind
    url: str
    path: str
    name: str
    subdirectory: str
    #: Pairs of an algorithm and a digest.
    hashes: tuple[tuple[str, str], ...]
    vcs_type: str
    requested_revision: str
    commit_id: str

    @property
    def file_name(self) -> str:
        """The name of the wheel or the archive."""
        return self.name or Path(self.path or urls.decoded_path(self.url)).name


@dataclass(frozen=True)
class Package:
    """One version of a package. The name is normalized. A source directory may have no version."""

    name: str
    version: str
    locations: tuple[Location, ...] = ()

    def select_locations(self, *kinds: Kind) -> tuple[Location, ...]:
        """Return the locations of these kinds."""
        return tuple(location for location in self.locations if location.kind in kinds)

    def map_urls(self, convert: Callable[[str], str]) -> Package:
        """Return the package with converted URLs."""
        return replace(self, locations=tuple(replace(location, url=convert(location.url)) for location in self.locations))


def read_packages(path: Path) -> tuple[Package, ...]:
    """Return all packages of a pylock.toml, regardless of their markers. A missing file is empty."""
    return tuple(parse_package(entry, path.parent) for entry in read_toml(path).get_tables("packages"))


def parse_package(entry: Table, base: Path) -> Package:
    """Return the package of an entry whose relative paths start at `base`."""
    locations = []
    for kind in get_args(Kind):
        tables = entry.get_tables(kind) if kind == "wheels" else [entry.get_table(kind)]
        locations += [_parse_location(kind, table, base) for table in tables if table.content]
    return Package(canonicalize_name(entry.get_string("name")), entry.get_string("version"), tuple(locations))


def _parse_location(kind: Kind, table: Table, base: Path) -> Location:
    url = table.get_string("url")
    path = table.get_string("path")
    if url.startswith("file:") and kind != "vcs":
        path = urls.decoded_path(url)
        url = ""
    return Location(
        kind=kind,
        url=url,
        path=os.path.normpath(base / path) if path or table.has_key("path") else "",
        name=table.get_string("name"),
        subdirectory=table.get_string("subdirectory"),
        hashes=tuple((algorithm, table.get_string(f"hashes.{algorithm}")) for algorithm in table.get_table_keys("hashes")),
        vcs_type=table.get_string("type"),
        requested_revision=table.get_string("requested-revision"),
        commit_id=table.get_string("commit-id"),
    )


def render_toml(packages: Iterable[Package]) -> str:
    """Return a pylock.toml with these packages."""
    lines = _render_fields({"lock-version": "1.0", "created-by": "sparkd"})
    entries = []
    for package in packages:
        entries += ["[[packages]]", *_render_fields({"name": package.name, "version": package.version})]
        for location in package.locations:
            entries += _render_location(location)
    return "\n".join(lines + (entries or ["packages = []"])) + "\n"


def render_without_logins(packages: Iterable[Package]) -> str:
    """Return a pylock.toml that may be stored."""
    return render_toml(package.map_urls(urls.remove_login) for package in packages)


def _render_location(location: Location) -> list[str]:
    header = "[[packages.wheels]]" if location.kind == "wheels" else f"[packages.{location.kind}]"
    fields = {
        "url": location.url,
        "path": location.path,
        "name": location.name,
        "subdirectory": location.subdirectory,
        "type": location.vcs_type,
        "requested-revision": location.requested_revision,
        "commit-id": location.commit_id,
    }
    lines = [header, *_render_fields(fields)]
    if location.kind not in ("directory", "vcs"):
        lines += [f"[packages.{location.kind}.hashes]", *_render_fields(dict(location.hashes))]
    return lines


def _render_fields(fields: dict[str, str]) -> list[str]:
    """Return a line for each field that has a value. TOML accepts JSON's notation of strings."""
    return [f"{json.dumps(key)} = {json.dumps(value, ensure_ascii=False)}" for key, value in fields.items() if value]
