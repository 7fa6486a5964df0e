"""Preflight rules that find the running applications that a Spark version change or a worker restart would affect. No I/O."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from ...module_utils.connect.settings import application_name
from ...module_utils.formatting import to_single_line
from ...module_utils.preflight.schema.facts import FactsByHost, HostFacts, MasterFacts
from ...module_utils.preflight.schema.request import NeedsByHost, Requirements
from .lines import minor_version
from .model import Problem
from .schema.results import ProbesByHost, measured_facts

#: The maximum number of names that a message lists.
NAMES = 5
ACCEPT = "accept the loss with -e accept_application_loss=true"
RESTART_FIX = f"set spark_version: VERSION, run site.yml, restart these programs and then upgrade; or wait until they finish; or {ACCEPT}."
PYTHON_PATH = (
    'start these programs with spark-submit, or with PYTHONPATH="$(readlink -f $SPARK_HOME)/python:...", to resolve the link once.'
)
#: The playbook restarts these daemons after a version change, so they are not reported as affected programs.
DAEMONS = ("Master", "Worker", "ExternalShuffleService")


@dataclass(frozen=True)
class Application:
    """A running application. ``versions`` maps each host with one of its executors to the executor's Spark version."""

    id: str
    name: str
    user: str
    versions: Mapping[str, str]

    def __str__(self) -> str:
        """Return the id, name and user on one line. The name and the user are untrusted input from the submitter."""
        about = ", ".join(part for part in (to_single_line(self.name), f"user {to_single_line(self.user)}" if self.user else "") if part)
        return f"{self.id} ({about})" if about else self.id


def check_version_change_impact(needs: NeedsByHost, measured: ProbesByHost, accepted: bool) -> list[Problem]:
    """Return the problems that the requested Spark versions cause for running applications, as warnings if ``accepted`` is true.

    ``needs`` has each host's requirements from the inventory, and ``measured`` has each host's result of preflight_host.
    """
    facts = measured_facts(measured)
    moving = {
        host: str(found["spark_installed"])
        for host, found in facts.items()
        if found["spark_installed"] and host in needs and needs[host]["spark_version"] not in ("", found["spark_installed"])
    }
    running = running_applications(facts)
    found = [
        *_check_removed_versions_in_use(needs, facts, running),
        *_check_executor_loss_on_upgrade(needs, facts, moving, running),
        *_check_programs_using_spark_home(needs, facts, moving, running),
    ]
    return [replace(problem, warning=problem.warning or accepted) for problem in found]


def find_leaders(facts: FactsByHost) -> list[MasterFacts]:
    """Return the state of each master that reports the status ALIVE."""
    return [found["master"] for found in facts.values() if found["master"] and found["master"]["status"] == "ALIVE"]


def running_applications(facts: FactsByHost) -> list[Application]:
    """Return the applications that the leader lists. If there is no leader, derive them from the running executors."""
    places: dict[str, dict[str, str]] = {}
    for host, found in facts.items():
        for user in found["spark_users"]:
            if user["application"]:
                places.setdefault(user["application"], {})[host] = _version_from_directory(user["version"])
    pages = find_leaders(facts)
    if not pages:
        return [Application(name, "", "", hosts) for name, hosts in sorted(places.items())]
    # A Connect server never finishes, and site.yml restarts it by itself. Its application must not block a change.
    servers = set(map(application_name, facts))
    apps = [app for page in pages for app in page["apps"] if app["name"] not in servers]
    return [Application(app["id"], app["name"], app["user"], places.get(app["id"], {})) for app in apps]


def format_truncated_list(apps: Sequence[object]) -> str:
    """Return a comma-separated list of the first NAMES items and the number of remaining items."""
    more = f" and {len(apps) - NAMES} more" if len(apps) > NAMES else ""
    return f"{', '.join(map(str, apps[:NAMES]))}{more}"


def _version_from_directory(directory: str) -> str:
    return directory.removeprefix("spark-")


def _runs_worker_of_type(facts: HostFacts, kind: str) -> bool:
    return bool(facts["daemons"].get("spark-worker.service") == kind)


def _offered_spark_versions(facts: HostFacts) -> list[str]:
    """Return the Spark versions that a running sparkd worker offers: the active version and the extra versions in its unit."""
    further = [_version_from_directory(user["version"]) for user in facts["spark_users"] if user["program"] == "sparkd"]
    return [version for version in dict.fromkeys([facts["spark_installed"], *further]) if version]


def _check_removed_versions_in_use(needs: NeedsByHost, facts: FactsByHost, running: Sequence[Application]) -> Iterator[Problem]:
    """Find minor versions of Spark that running applications use and that the run would remove from sparkd workers."""
    hosts: dict[str, list[str]] = {}
    served: dict[str, str] = {}
    kept: list[str] = []
    for host, found in facts.items():
        need = needs.get(host)
        if not need or not _runs_worker_of_type(found, "sparkd") or need["daemons"] != "sparkd":
            continue
        kept = [str(version) for version in need["extra_versions"]]
        served |= {minor_version(version): version for version in _offered_spark_versions(found)}
        for version in _offered_spark_versions(found):
            if minor_version(version) not in map(minor_version, [need["spark_version"], *kept]):
                hosts.setdefault(version, []).append(host)
    for version, where in hosts.items():
        line = minor_version(version)
        # An application's Spark version is read from its executors. If it has no executors, its version is known only when the
        # workers offer just one minor version.
        concerned = [app for app in running if line in map(minor_version, app.versions.values()) or (not app.versions and len(served) == 1)]
        if concerned:
            proposal = ", ".join(f'"{one}"' for one in [*kept, version])
            yield Problem(
                tuple(where),
                "spark_version",
                str(needs[where[0]]["spark_version"]),
                f"This run removes Spark {line} from the workers, but these applications still use it: {format_truncated_list(concerned)}. "
                "They keep their current executors, but lost executors will not be replaced.",
                f"keep this version on the workers by setting spark_extra_versions: [{proposal}]; or wait until the "
                f"applications finish; or {ACCEPT}.",
            )


def _check_executor_loss_on_upgrade(
    needs: NeedsByHost,
    facts: FactsByHost,
    moving: Mapping[str, str],
    running: Sequence[Application],
) -> Iterator[Problem]:
    """Find executors that would be killed when an Apache worker restarts with a different Spark version."""
    hosts = [host for host in moving if would_restart_kill_executors(needs[host], facts[host])]
    if hosts:
        wanted = str(needs[hosts[0]]["spark_version"])
        patch = all(minor_version(moving[host]) == minor_version(wanted) for host in hosts)
        after = "they will get new executors and recompute lost work" if patch else "they will not get new executors of their minor version"
        yield from _executor_loss_problems(hosts, running, ("spark_version", wanted), f"with Spark {wanted}", after)


def would_restart_kill_executors(need: Requirements, facts: HostFacts) -> bool:
    """Return whether restarting the host's worker would kill executors. That requires Apache's Worker before and after the run."""
    return (
        _runs_worker_of_type(facts, "apache") and need["daemons"] == "apache" and any(user["application"] for user in facts["spark_users"])
    )


def hosts_unsafe_to_restart(needs: NeedsByHost, measured: ProbesByHost) -> list[str]:
    """Return the hosts that keep their Spark version but would lose executors if a configuration change restarted the worker."""
    facts = measured_facts(measured)
    return [
        host
        for host, found in facts.items()
        if needs.get(host) and would_restart_kill_executors(needs[host], found) and found["spark_installed"] == needs[host]["spark_version"]
    ]


def check_worker_restart_impact(reasons: Mapping[str, str], measured: ProbesByHost, accepted: bool) -> list[Problem]:
    """Return the problems of applications that lose executors when Apache workers restart. ``reasons`` maps each host to the cause."""
    running = running_applications(measured_facts(measured))
    why = f"because their configuration has changed ({'; '.join(dict.fromkeys(reasons.values()))})"
    after = "they will get new executors and recompute lost work"
    found = _executor_loss_problems(list(reasons), running, ("accept_application_loss", "false"), why, after)
    return [replace(problem, warning=accepted) for problem in found]


def _executor_loss_problems(
    hosts: Sequence[str], running: Sequence[Application], what: tuple[str, str], why: str, after: str
) -> Iterator[Problem]:
    """Report the applications that lose executors when these Apache workers restart. ``what`` is the variable to report and its value."""
    concerned = [app for app in running if set(app.versions) & set(hosts)]
    if concerned:
        yield Problem(
            tuple(hosts),
            *what,
            f"Apache's workers will restart {why}, which kills their executors. These applications would lose executors: "
            f"{format_truncated_list(concerned)}; {after}.",
            f"wait until the applications finish; or {ACCEPT}. With sparkd, executors survive a worker restart "
            "(playbooks/migrate.yml -e migrate_to=sparkd).",
        )


def _check_programs_using_spark_home(
    needs: NeedsByHost,
    facts: FactsByHost,
    moving: Mapping[str, str],
    running: Sequence[Application],
) -> Iterator[Problem]:
    """Find running programs that read Spark's files through the spark_home symlink. The run will point it to another version."""
    by_id = {app.id: str(app) for app in running}
    for host, version in moving.items():
        linked = [user for user in facts[host]["spark_users"] if user["linked"] and user["program"] not in DAEMONS]
        if _runs_worker_of_type(facts[host], "apache"):
            # Do not report the executors here, because restarting Apache's Worker kills them anyway.
            linked = [user for user in linked if not user["application"]]
        for python, fix in ((False, RESTART_FIX), (True, PYTHON_PATH)):
            users = [user for user in linked if user["program"].startswith("python") is python]
            found = dict.fromkeys(by_id.get(one["application"], f"{one['program']} of {one['user']} (pid {one['pid']})") for one in users)
            if found:
                yield Problem(
                    (host,),
                    "spark_version",
                    str(needs[host]["spark_version"]),
                    f"This run points spark_home to another version, but these programs read Spark {version} through that link: "
                    f"{format_truncated_list(list(found))}. Their next job may fail.",
                    fix.replace("VERSION", version),
                    warning=python,
                )
