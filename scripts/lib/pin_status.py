"""Compare pinned versions with the published releases, and format the result. No I/O."""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from enum import StrEnum

from packaging.specifiers import SpecifierSet
from packaging.version import InvalidVersion, Version

EXIT_OUTDATED = 1
EXIT_UNKNOWN = 3


class Source(StrEnum):
    """Where the releases of a project are listed."""

    PYPI = "PyPI"
    MAVEN = "Maven Central"
    UV = "uv's list of Python builds"


class Status(StrEnum):
    """The result for one pin. Capital letters mark the results that need attention."""

    CURRENT = "current"
    HELD = "held back"
    OUTDATED = "OUTDATED"
    UNKNOWN = "UNKNOWN"


@dataclass(frozen=True)
class Project:
    """A project's name in its source."""

    source: Source
    name: str


@dataclass(frozen=True)
class Hold:
    """The decision to use only the releases that match the specifier `allowed`."""

    allowed: str
    reason: str


@dataclass(frozen=True)
class Pin:
    """The releases of a project that spark-ha accepts, as a version specifier.

    Only releases that match the specifier `scope` are compared, because another pin covers the other releases.
    """

    group: str
    project: Project
    accepted: str
    scope: str = ""
    hold: Hold | None = None


@dataclass(frozen=True)
class Listing:
    """The published versions of a project, or the reason why its source did not return them."""

    versions: Sequence[str] = ()
    error: str = ""


@dataclass(frozen=True)
class Comparison:
    """A pin beside its newest release."""

    pin: Pin
    status: Status
    newest: str = "?"
    note: str = ""


def parse_final_releases(texts: Iterable[str]) -> list[Version]:
    """Return the versions that are neither pre-releases nor variants such as 42.2.29.jre7."""
    releases = []
    for text in texts:
        try:
            version = Version(text)
        except InvalidVersion:
            continue
        if not version.is_prerelease:
            releases.append(version)
    return releases


def compare_pin(pin: Pin, listing: Listing) -> Comparison:
    """Return the status of a pin."""
    if listing.error:
        return Comparison(pin, Status.UNKNOWN, note=f"Cannot read {pin.project.source}: {listing.error}")
    releases = list(SpecifierSet(pin.scope).filter(parse_final_releases(listing.versions)))
    accepted = list(SpecifierSet(pin.accepted).filter(releases))
    if not accepted:
        # A stale mirror would otherwise make every pin appear current.
        return Comparison(pin, Status.UNKNOWN, note=f"The pinned release is missing from {pin.project.source}.")
    newer = [release for release in releases if release > max(accepted)]
    newest = str(max(releases))
    if not newer:
        return Comparison(pin, Status.CURRENT, newest)
    if pin.hold is None:
        return Comparison(pin, Status.OUTDATED, newest)
    allowed = list(SpecifierSet(pin.hold.allowed).filter(newer))
    if allowed:
        return Comparison(pin, Status.OUTDATED, newest, f"Update to {max(allowed)}. {pin.hold.reason}")
    return Comparison(pin, Status.HELD, newest, pin.hold.reason)


def select_exit_code(comparisons: Iterable[Comparison]) -> int:
    """Return the command's exit code. An incomplete result takes precedence over an outdated pin."""
    statuses = {comparison.status for comparison in comparisons}
    if Status.UNKNOWN in statuses:
        return EXIT_UNKNOWN
    return EXIT_OUTDATED if Status.OUTDATED in statuses else 0


def format_report(comparisons: Sequence[Comparison]) -> str:
    """Return a table with one row for each pin, and a line with the totals."""
    rows = [("GROUP", "NAME", "PINNED", "NEWEST", "STATUS", "NOTE")]
    for comparison in comparisons:
        pin = comparison.pin
        rows.append((pin.group, pin.project.name, pin.accepted.removeprefix("=="), comparison.newest, comparison.status, comparison.note))
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    lines = ["  ".join(map(str.ljust, row, widths, strict=True)).rstrip() for row in rows]
    counts = Counter(comparison.status for comparison in comparisons)
    totals = ", ".join(f"{counts[status]} {status.lower()}" for status in Status)
    return "\n".join([*lines, "", totals])
