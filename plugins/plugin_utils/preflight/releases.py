"""Reject a checkout that is older than the release on the hosts, and running daemons that are too old for an upgrade. No I/O."""

from collections.abc import Iterator, Mapping, Sequence

from ...module_utils.deployment.records import HostDeployment, release_sort_key
from ...module_utils.formatting import format_name_list
from ...module_utils.preflight.schema.facts import FactsByHost
from ...module_utils.service_definitions import SERVICES
from ...module_utils.sparkd.shared import releases as supported
from .model import Problem

VARIABLE = "preflight_allow_downgrade"
MANUAL = "docs/upgrades.md#go-back-to-the-previous-release"


def check_downgrade(deployed: Mapping[str, HostDeployment], release: str, allows_downgrade: bool) -> Iterator[Problem]:
    """Report the hosts that have a newer release than this checkout's `release`."""
    newer = {host: state["release"] for host, state in deployed.items() if release_sort_key(state["release"]) > release_sort_key(release)}
    if not newer:
        return
    newest = max(newer.values(), key=release_sort_key)
    problem = f"The hosts have spark-ha {newest}, but this run deploys the older release {release}."
    if allows_downgrade:
        yield Problem(tuple(newer), VARIABLE, "true", problem, "remove the variable after this run.", warning=True)
    else:
        fix = f"update your checkout or collection to {newest}. To go back on purpose, follow {MANUAL}, and pass -e {VARIABLE}=true."
        yield Problem(tuple(newer), VARIABLE, "false", problem, fix)


def check_running_daemon_releases(facts: FactsByHost, groups: Mapping[str, Sequence[str]], release: str) -> Iterator[Problem]:
    """Report the running sparkd daemons that cannot run together with those of this checkout's `release`."""
    hosts: list[str] = []
    daemons = []
    stop_commands = []
    # The workers stop first, so that the leader records the end of their drivers.
    for service in (SERVICES["worker"], SERVICES["master"]):
        too_old = _find_unsupported_old_daemons(facts, service.main_unit)
        if not too_old:
            continue
        hosts += too_old
        name = service.main_unit.removesuffix(".service")
        for version in sorted(set(too_old.values()), key=release_sort_key):
            daemons.append(f"{name} {version} on {format_name_list([host for host in too_old if too_old[host] == version])}")
        pattern = service.group if set(too_old) == set(groups.get(service.group, ())) else ",".join(too_old)
        # The module raw needs neither Python nor valid inventory variables.
        stop_commands.append(f"ansible {pattern} -b -m raw -a 'systemctl stop {name}'")
    if not hosts:
        return
    oldest = supported.OLDEST_SUPPORTED
    problem = f"The daemons of spark-ha {release} run only with those of {oldest} or later, but these are running: {'; '.join(daemons)}."
    fix = (
        f"to keep the jobs running, first upgrade to spark-ha {oldest}. Or stop these daemons, which kills their jobs but keeps the "
        f"records, and then run site.yml for all hosts. {supported.MANUAL} describes both ways. To stop the daemons, run:"
    )
    yield Problem(tuple(dict.fromkeys(hosts)), "sparkd", f"older than {oldest}", problem, "\n     ".join([fix, *stop_commands]))


def _find_unsupported_old_daemons(facts: FactsByHost, unit: str) -> dict[str, str]:
    """Return the release of each host on which a unit runs a sparkd that is too old."""
    too_old = {}
    for host, measurements in facts.items():
        running = measurements["sparkd_releases"].get(unit)
        if running and release_sort_key(running) < release_sort_key(supported.OLDEST_SUPPORTED):
            too_old[host] = running
    return too_old
