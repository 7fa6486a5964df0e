"""Preflight rules for a host's operating system and for the sources of its Python and Java. No I/O."""

import re
import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from ...module_utils.formatting import format_name_list
from ...module_utils.preflight.schema.facts import StorageFacts, SystemSurvey
from ...module_utils.preflight.schema.request import AccountPaths, NeedsByHost, PathUse, Requirements, RuntimesRequest, StorageRequest
from ...module_utils.sparkd.shared.versions import PYSPARK_PYTHONS
from ..install.software import platforms, runtimes
from ..install.software import survey as surveys
from ..install.software.runtimes import version_tuple
from ..install.software.survey import PYTHON_LINK
from .model import Problem
from .schema.results import ProbesByHost

MIN_SYSTEMD = "239"
MIN_GLIBC = "2.28"
#: Matches a packaged JRE's directory such as /usr/lib/jvm/java-21-openjdk-21.0.5.0.11-2.el9.x86_64.
_VERSIONED_JAVA_HOME = re.compile(r"/usr/(lib/jvm|lib64/jvm|java)/[^/]*-\d\d\.0\.\d")


def check_all_hosts(needs: NeedsByHost, probes: ProbesByHost) -> list[Problem]:
    """Return the problems of all hosts that were inspected."""
    surveyed = {host: probe for host, probe in probes.items() if "survey" in probe and needs.get(host)}
    found: list[Problem] = []
    for host, probe in surveyed.items():
        found += check_host(host, needs[host], probe["survey"], probe.get("interpreter", ""))
    return _merge_problems_across_hosts([*found, *_check_unused_archives(needs, surveyed)])


def check_host(host: str, need: Requirements, survey: SystemSurvey, interpreter: str) -> list[Problem]:
    """Return the problems of one host. ``interpreter`` is the user's ansible_python_interpreter."""
    return [
        *_check_systemd_and_glibc(host, survey),
        *_check_python_and_java(host, need, survey, interpreter),
        *_check_versioned_java_home(host, need, survey),
        *_check_required_packages(host, need, survey),
        *_check_pyspark_python_version(host, need, survey, interpreter),
        *_check_selinux_labels(host, need, survey),
        *_check_fapolicyd(host, survey),
    ]


def untested_platform_notes(probes: ProbesByHost) -> list[str]:
    """Return a note for each platform on which this project has not been tested."""
    hosts: dict[tuple[str, str, str], list[str]] = {}
    for host, probe in probes.items():
        if "survey" in probe and (platform := surveys.host_platform(probe["survey"])).label != platforms.TESTED:
            hosts.setdefault((platform.name, platform.label, platform.evidence), []).append(host)
    return [
        f"{name} ({format_name_list(names)}) has not been tested. Status: {label}{f' ({evidence})' if evidence else ''}."
        for (name, label, evidence), names in hosts.items()
    ]


def hosts_unpredictable_in_check_mode(probes: ProbesByHost, groups: Mapping[str, Sequence[str]]) -> list[str]:
    """Return the hosts for which check mode cannot predict the changes.

    These are the hosts that have no usable Python yet. If a master or ZooKeeper host is among them, all hosts are returned.
    """
    pending = [host for host, probe in probes.items() if probe.get("python_pending")]
    return list(probes) if set(pending) & {*groups.get("spark_masters", ()), *groups.get("zookeeper", ())} else pending


def add_python_target_to_request(request: StorageRequest, python: str) -> StorageRequest:
    """Return a storage request that also inspects the interpreter to which the Python link will point."""
    accounts: list[AccountPaths] = []
    for account in request["accounts"]:
        targets: list[PathUse] = [{**use, "path": python} for use in account["uses"] if use["path"] == PYTHON_LINK]
        accounts.append({**account, "uses": [*account["uses"], *targets]})
    return {**request, "accounts": accounts}


def storage_facts_with_python_link(storage: StorageFacts, python: str) -> StorageFacts:
    """Return the result of `add_python_target_to_request` as if the link already existed, so that a second run changes no unit."""
    paths = storage["paths"]
    return {**storage, "paths": {**paths, PYTHON_LINK: paths[python]} if PYTHON_LINK in paths else paths}


def pyspark_python_version(need: Requirements, survey: SystemSurvey, interpreter: str) -> str:
    """Return the minor version of the Python that PySpark will use, or an empty string if it is unknown."""
    if need["spark_python"] != PYTHON_LINK:
        return str(survey["pythons"].get(need["spark_python"], [""])[0])
    plan = runtimes.plan_python_installation(survey, need["runtimes"], interpreter)
    return str(runtimes.planned_version("python", survey, plan))


def _check_systemd_and_glibc(host: str, survey: SystemSurvey) -> Iterator[Problem]:
    """Check the versions of systemd and glibc."""
    fix = f"use a Linux with systemd {MIN_SYSTEMD} and glibc {MIN_GLIBC} or later."
    if survey["systemd"] and version_tuple(survey["systemd"]) < version_tuple(MIN_SYSTEMD):
        yield Problem((host,), "systemd", survey["systemd"], f"The units require systemd {MIN_SYSTEMD} or later.", fix)
    if version_tuple(survey["glibc"]) < version_tuple(MIN_GLIBC):
        yield Problem((host,), "glibc", survey["glibc"] or "not found", f"The native libraries require glibc {MIN_GLIBC} or later.", fix)


def _check_python_and_java(host: str, need: Requirements, survey: SystemSurvey, interpreter: str) -> Iterator[Problem]:
    """Check that Python and Java are installed or can be installed, and that ansible_python_interpreter is usable."""
    wanted = need["runtimes"]
    if not runtimes.plan_python_installation(survey, wanted, interpreter).expected_path:
        yield Problem((host,), "python_archive", "not set", *runtimes.describe_missing_python(survey, wanted))
    if wanted["java"] and not need["java_home"] and not runtimes.plan_java_installation(survey, wanted).expected_path:
        yield Problem((host,), "java_archive", "not set", *runtimes.describe_missing_java(survey, wanted))
    version, defect = survey["pythons"].get(interpreter, ["", ""])
    if version and interpreter != PYTHON_LINK and version_tuple(version) < runtimes.MIN_MODULE_PYTHON:
        problem = f"This interpreter is Python {version}, but the roles' modules require Python 3.11 or later."
        fix = "remove ansible_python_interpreter, so that the roles find or install a newer Python."
        yield Problem((host,), "ansible_python_interpreter", interpreter, problem, fix)
    elif defect == surveys.PRIVATE and need["spark_version"]:
        # This is only a warning, because a group or an ACL may grant the access.
        problem = f"This interpreter is {defect}, so tasks that run as spark_user or as the masters' user may fail with Permission denied."
        fix = "remove ansible_python_interpreter, or set it to a Python that all users can run."
        yield Problem((host,), "ansible_python_interpreter", interpreter, problem, fix, warning=True)


def _check_versioned_java_home(host: str, need: Requirements, survey: SystemSurvey) -> Iterator[Problem]:
    """Warn about a JAVA_HOME that the next package update removes."""
    home = need["java_home"] or runtimes.plan_java_installation(survey, need["runtimes"]).found
    if _VERSIONED_JAVA_HOME.match(home):
        problem = "This path contains Java's patch version. If a package update removes the directory, no new job or service can start."
        fix = "set java_home to a symlink that the package maintains, such as /usr/lib/jvm/jre-21-openjdk."
        yield Problem((host,), "java_home", home, problem, fix, warning=True)


def _check_required_packages(host: str, need: Requirements, survey: SystemSurvey) -> Iterator[Problem]:
    """Check that the required programs exist or can be installed."""
    platform = surveys.host_platform(survey)
    missing = surveys.packages_for_missing_programs(survey, list(platforms.PROGRAMS) if need["spark_version"] else ["tar", "gzip"])
    if missing and not platform.manager:
        problem = "The host lacks these packages, and has none of apt-get, dnf and zypper."
        yield Problem((host,), "packages", ", ".join(missing), problem, "install them on the host.")
    if platform.manager != "apt-get":
        for variable, value in need["debian_sources"].items():
            problem = f"This source requires the packages of Debian or Ubuntu, but the host runs {platform.name}."
            yield Problem((host,), variable, value, problem, f"set {variable} to spark or archive.")


def _check_pyspark_python_version(host: str, need: Requirements, survey: SystemSurvey, interpreter: str) -> Iterator[Problem]:
    """Check that each PySpark version supports the Python version that it will run on."""
    version = pyspark_python_version(need, survey, interpreter)
    for line in need["runtimes"]["spark"] if version else ():
        oldest, newest = PYSPARK_PYTHONS.get(line, ("", ""))
        if version_tuple(version) < version_tuple(oldest):
            problem = f"This interpreter is Python {version}, but PySpark {line} requires Python {oldest} or later."
            yield Problem((host,), "spark_python", need["spark_python"], problem, "remove spark_python, or set it to a newer Python.")
        elif newest and version_tuple(version) > version_tuple(newest):
            problem = f"This interpreter is Python {version}, which PySpark {line} does not support."
            fix = f"for PySpark applications, select Python {newest} or older with python_version, or with spark_python."
            yield Problem((host,), "spark_python", need["spark_python"], problem, fix, warning=True)


def _check_selinux_labels(host: str, need: Requirements, survey: SystemSurvey) -> Iterator[Problem]:
    """Find directories whose SELinux label prevents systemd from running the programs in them, or sshd from reading the keys."""
    for variable, path in need["labelled"].items() if survey["selinux"] == "1" else ():
        label, is_home = survey["labels"].get(path, ""), variable == "spark_user_home"
        if label and label not in (("ssh_home_t",) if is_home else ("usr_t", "bin_t", "java_exec_t")):
            directory = path if is_home else path.removesuffix("/bin/java")
            rule = shlex.join(["-t", "ssh_home_t" if is_home else "usr_t", f"{re.escape(directory)}(/.*)?"])
            effect = "sshd may be unable to read the keys in it" if is_home else "systemd may be unable to start the programs in it"
            quoted = shlex.quote(directory)
            fix = f"on each host, run as root: semanage fcontext -a {rule} && " + ("" if is_home else f"mkdir -p {quoted} && ")
            problem = f"SELinux is enforcing and labels this directory {label}, so {effect}."
            yield Problem((host,), variable, directory, problem, f"{fix}restorecon -Ri {quoted}", warning=True)


def _check_fapolicyd(host: str, survey: SystemSurvey) -> Iterator[Problem]:
    """Warn about a service that blocks programs which no package has installed."""
    if survey["fapolicyd"]:
        problem = "fapolicyd blocks programs that rpm did not install, so Spark, sparkd and jobs may fail with Operation not permitted."
        fix = "allow the installation and work directories in /etc/fapolicyd/rules.d, or run: systemctl disable --now fapolicyd"
        yield Problem((host,), "fapolicyd", "active", problem, fix, warning=True)


def _archive_checksum(kind: str, wanted: RuntimesRequest) -> str:
    return wanted["python_checksum"] if kind == "python" else wanted["java_checksum"]


def _check_unused_archives(needs: NeedsByHost, probes: ProbesByHost) -> Iterator[Problem]:
    """Warn about a python_archive or java_archive that no host needs.

    Nothing is reported unless all hosts that set the variable were inspected.
    """
    for kind, plan_of in (("python", runtimes.plan_python_installation), ("java", runtimes.plan_java_installation)):
        hosts = [host for host, need in needs.items() if need and _archive_checksum(kind, need["runtimes"])]
        if not hosts or any(host not in probes for host in hosts):
            continue
        plans = [plan_of(probes[host]["survey"], needs[host]["runtimes"]) for host in hosts]
        if all(plan.found not in ("", plan.archive) for plan in plans):
            problem = f"The archive is not used, because a suitable {kind.capitalize()} is already installed ({plans[0].found})."
            fix = f"remove {kind}_archive, or set {kind}_version to the archive's version."
            yield Problem(tuple(hosts), f"{kind}_archive", "set", problem, fix, warning=True)


def _merge_problems_across_hosts(problems: Iterable[Problem]) -> list[Problem]:
    """Combine equal problems of different hosts."""
    hosts: dict[Problem, list[str]] = {}
    for problem in problems:
        hosts.setdefault(replace(problem, hosts=()), []).extend(problem.hosts)
    return [replace(problem, hosts=tuple(names)) for problem, names in hosts.items()]
