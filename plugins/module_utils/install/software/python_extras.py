"""Parse python_extra_versions, and decide when a removed version may be deleted. No I/O.

Each version has a directory in the ROOT of python_packages, with its own launcher and environments:

ROOT/3.12/python-DIGEST/    an unpacked archive
ROOT/3.12/base/python3      a link to the current interpreter
ROOT/3.12/env-1-DIGEST/     an environment of spark_python_packages
ROOT/3.12/python3           the launcher
ROOT/3.12/retired.json      the jobs that were active when the version was removed from the inventory, or null if they are unknown

Jobs refer only to the launcher, the link and the environments. An update of the interpreter changes none of these paths.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass

from ..downloads.artifacts import ArtifactError, parse_checksum
from ..downloads.sparkd_tree import PYTHONS
from . import python_builds
from .python_packages import LAUNCHER, Probe

VARIABLE = "python_extra_versions"
INTERPRETER_PREFIX = "python-"
LINK = "base/python3"
RETIRED = "retired.json"
_KEYS = ("version", "archive", "checksum")


class EntryError(ValueError):
    """An entry of python_extra_versions is invalid."""

    def __init__(self, problem: str, fix: str) -> None:
        super().__init__(f"{VARIABLE}: {problem} Fix: {fix}")
        self.problem = problem
        self.fix = fix


@dataclass(frozen=True)
class ExtraPython:
    """An entry of python_extra_versions. `archive` and `checksum` are empty for the default source."""

    version: str
    archive: str = ""
    checksum: str = ""

    def archive_sources(self, machine: str) -> list[str]:
        """Return the archive's URLs, or its path on the controller."""
        return [self.archive] if self.archive else python_builds.archive_urls(self.version, machine)

    def archive_checksum(self, machine: str) -> str:
        """Return the archive's checksum."""
        return self.checksum or python_builds.archive_checksum(self.version, machine)

    def directory_name(self, machine: str) -> str:
        """Return a directory name that identifies the archive."""
        return INTERPRETER_PREFIX + parse_checksum(self.archive_checksum(machine)).digest[:12]


def parse_entries(entries: Iterable[object]) -> list[ExtraPython]:
    """Return the entries of python_extra_versions, oldest version first. Raises EntryError."""
    by_version: dict[str, ExtraPython] = {}
    for extra in map(_parse_entry, entries):
        if by_version.setdefault(extra.version, extra) != extra:
            raise EntryError(f"Python {extra.version} is listed twice with different sources.", "remove one of the entries.")
    return [by_version[version] for version in PYTHONS if version in by_version]


def _parse_entry(entry: object) -> ExtraPython:
    if not isinstance(entry, Mapping):
        return ExtraPython(_parse_version(entry))
    if "version" not in entry or set(entry) - set(_KEYS):
        fix = 'write the entry as {version: "3.12", archive: PATH_OR_URL, checksum: "sha256:..."}.'
        raise EntryError(f"An entry has the keys [{', '.join(map(str, entry))}].", fix)
    version = _parse_version(entry["version"])
    if not entry.get("archive"):
        if entry.get("checksum"):
            raise EntryError(f"Python {version} has a checksum but no archive.", "add the key archive, or remove the checksum.")
        return ExtraPython(version)
    try:
        checksum = parse_checksum(str(entry.get("checksum")))
    except ArtifactError:
        fix = "set the key checksum to sha256: followed by the 64 digits that sha256sum prints for the archive."
        raise EntryError(f"The archive of Python {version} requires a valid checksum.", fix) from None
    return ExtraPython(version, str(entry["archive"]), str(checksum))


def _parse_version(value: object) -> str:
    version = str(value).strip()
    if version in PYTHONS:
        return version
    # YAML reads an unquoted 3.10 as the number 3.1.
    if isinstance(value, float) and version == "3.1":
        version = "3.10"
    # A URL in place of a version may contain a password.
    shown = "A URL" if "://" in version else version
    raise EntryError(f"{shown} is not a supported minor version of Python.", f"choose from {', '.join(PYTHONS)}.")


def listed_versions(entries: Iterable[object]) -> list[str]:
    """Return the minor versions of python_extra_versions. Raises EntryError."""
    return [extra.version for extra in parse_entries(entries)]


def launcher_path(root: str, version: str) -> str:
    """Return the path with which jobs select a version."""
    return f"{root}/{version}/{LAUNCHER}"


def versions_with_environment(environment: str, probes: Iterable[Probe]) -> list[str]:
    """Return the extra versions for which one of the hosts has an environment."""
    result = []
    for probe in probes:
        result += [version for version, extra in probe["extras"].items() if environment in extra["installed"]]
    return result


def probe_with_extra_environments(probe: Probe, listed: Iterable[str]) -> Probe:
    """Return a host's probe with the environments and processes of the listed versions, because all versions keep the same environments."""
    installed = dict(probe["installed"])
    users = list(probe["users"])
    for version in set(listed) & set(probe["extras"]):
        installed = {**probe["extras"][version]["installed"], **installed}
        users += probe["extras"][version]["users"]
    return {**probe, "installed": installed, "users": users}


@dataclass(frozen=True)
class Retention:
    """The reason to keep a removed version, and the ids of the jobs that may need it. `jobs` is None if they are unknown."""

    reason: str
    jobs: list[str] | None


def find_retention_reason(version: str, probes: Mapping[str, Probe], services: Collection[str]) -> Retention | None:
    """Return why the hosts must keep a version that the inventory no longer lists, or None if they may delete it.

    A queued job or a pending retry has no process, and the leader does not report a job's Python. Every job that was active at the removal
    therefore counts as a user. `services` are the application names of the Connect servers.
    """
    installations = {host: probe["extras"][version] for host, probe in probes.items() if version in probe["extras"]}
    # After a failed installation, no host has the launcher, so no job can have selected the version.
    if not any(installation["activated"] for installation in installations.values()):
        return None
    leader = next((probe for probe in probes.values() if probe["jobs"] is not None), None)
    active = leader["jobs"] if leader else None
    records = [installation["retired_jobs"] for installation in installations.values()]
    # A worker that has not restarted since the removal still offers the version to new jobs.
    is_offered = any("sparkd" in installation["programs"] for installation in installations.values())
    if is_offered:
        return Retention("a worker still offers it", None)
    jobs = active if None in records else sorted(set().union(*records))
    for host, installation in installations.items():
        if installation["programs"]:
            return Retention(f"{installation['programs'][0]} on {host} may use it", jobs)
    if leader is None or jobs is None:
        return Retention("no leader reported all active jobs", jobs)
    remaining = sorted(set(jobs) & set(leader["jobs"]))
    # A Connect server never ends by itself, so the operator must restart it.
    for application in leader["applications"]:
        if application["id"] in remaining and application["name"] in services:
            return Retention(f"sessions of the {application['name']} may use it until you restart spark-connect on that host", jobs)
    return Retention(f"{remaining[0]} was submitted before the version was removed", jobs) if remaining else None
