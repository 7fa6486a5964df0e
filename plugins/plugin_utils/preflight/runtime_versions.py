"""Select one Python and one Java version for all Spark hosts where the hosts allow it, and report differences. No I/O."""

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from ...module_utils.formatting import format_name_list
from ...module_utils.preflight.schema.request import NeedsByHost, Requirements
from ..install.software import runtimes
from ..install.software.survey import PYTHON_LINK
from .model import Problem
from .schema.results import HostResult, ProbesByHost

#: Each runtime, and the variable that the warning about mixed versions names.
RUNTIMES = {"python": "spark_python", "java": "java_version"}
_WITHOUT_PACKAGE = {"python": "get the pinned build, or python_archive", "java": "need java_archive"}


@dataclass(frozen=True)
class Candidates:
    """The versions of a runtime that one host can use.

    `default` is the version that the host would get on its own, and is empty if unknown. A deployed host has no `alternatives`.
    """

    default: str
    alternatives: frozenset[str] = frozenset()

    @property
    def usable_versions(self) -> frozenset[str]:
        """The default and the alternatives."""
        return self.alternatives | {self.default}


def select_common_versions(hosts: Mapping[str, Candidates]) -> dict[str, str]:
    """Return for each host its version that most hosts can use. Ties go to the most frequent default, and then to the oldest version."""
    possible = Counter(version for candidates in hosts.values() for version in candidates.usable_versions)
    defaults = Counter(candidates.default for candidates in hosts.values())

    def version_preference_key(version: str) -> tuple[int, int, tuple[int, ...]]:
        return -possible[version], -defaults[version], runtimes.version_tuple(version)

    return {host: min(candidates.usable_versions, key=version_preference_key) for host, candidates in hosts.items()}


def version_overrides_by_host(needs: NeedsByHost, probes: ProbesByHost) -> dict[str, dict[str, str]]:
    """Return for "python" and "java" the version of each new host that would get another version on its own."""
    adjusted = {}
    for kind in RUNTIMES:
        hosts = _candidate_versions_by_host(kind, needs, probes)
        adjusted[kind] = {host: version for host, version in select_common_versions(hosts).items() if version != hosts[host].default}
    return adjusted


def check_mixed_versions(needs: NeedsByHost, probes: ProbesByHost) -> Iterator[Problem]:
    """Warn about each runtime whose version will differ between the hosts."""
    for kind, variable in RUNTIMES.items():
        selected = select_common_versions(_candidate_versions_by_host(kind, needs, probes))
        hosts_by_version: dict[str, list[str]] = {}
        for host, version in selected.items():
            hosts_by_version.setdefault(version, []).append(host)
        if len(hosts_by_version) > 1:
            listing = ", ".join(f"{version} on {format_name_list(hosts)}" for version, hosts in sorted(hosts_by_version.items()))
            problem = f"{kind.capitalize()} differs between hosts: {listing}. {runtimes.MIXED_VERSION_EFFECTS[kind]}"
            fix = (
                f"finish the operating system upgrade, or set {kind}_version to one version for all hosts. "
                f"Hosts without a package of that version {_WITHOUT_PACKAGE[kind]}."
            )
            yield Problem(tuple(selected), variable, "mixed", problem, fix, warning=True)


def _candidate_versions_by_host(kind: str, needs: NeedsByHost, probes: ProbesByHost) -> dict[str, Candidates]:
    """Return the candidates of the Spark hosts whose version is known."""
    hosts = {}
    for host, probe in probes.items():
        if "survey" in probe and needs.get(host) and needs[host]["spark_version"]:
            hosts[host] = _host_candidate_versions(kind, needs[host], probe)
    return {host: candidates for host, candidates in hosts.items() if candidates.default}


def _host_candidate_versions(kind: str, need: Requirements, probe: HostResult) -> Candidates:
    survey = probe["survey"]
    facts = probe.get("facts")  # A host without Python has no facts.
    if kind == "python" and need["spark_python"] != PYTHON_LINK:
        version, _defect = survey["pythons"].get(need["spark_python"], ("", ""))
        return Candidates(version)
    if kind == "java" and need["java_home"]:
        major = facts["java"].partition(".")[0] if facts else ""
        return Candidates(major if major.isdigit() else "")

    def plan_runtime_for_version(version: str = "") -> runtimes.Plan:
        return runtimes.plan_runtime_installation(
            kind, survey, runtimes.restrict_to_version(need["runtimes"], kind, version), probe.get("interpreter", "")
        )

    default = runtimes.planned_version(kind, survey, plan_runtime_for_version())
    # Stored by 0.2.0 or earlier: a deployed host without these links.
    link = survey["python_link"] if kind == "python" else survey["java_link"]
    is_deployed = link or (facts and facts["layout"]["has_spark"])
    if is_deployed and plan_runtime_for_version().found:
        return Candidates(default)
    allowed = need["runtimes"]["python"] if kind == "python" else need["runtimes"]["java"]
    available = [version for version in allowed if runtimes.planned_version(kind, survey, plan_runtime_for_version(version)) == version]
    # A host with a Python of its own does not get a pinned build only to match other hosts.
    if not plan_runtime_for_version().uses_pinned_build:
        available = [version for version in available if not plan_runtime_for_version(version).uses_pinned_build]
    return Candidates(default, frozenset(available))
