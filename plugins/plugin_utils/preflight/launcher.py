"""Preflight rules for spark_job_limits and for the launcher, which starts each driver and executor in a systemd unit. No I/O."""

from collections.abc import Iterator

from ...module_utils.option_values import as_bool
from ...module_utils.preflight.probes.launcher_probe import NEEDED_CONTROLLERS
from ...module_utils.preflight.schema.request import LauncherRequest, NeedsByHost
from ...module_utils.service_definitions import uses_job_launcher
from ..install.software.runtimes import version_tuple
from .model import Inventory, Problem
from .schema.results import ProbesByHost

LIMITS = "spark_job_limits"
#: The first version with ProtectProc. The launcher's other settings work with system.MIN_SYSTEMD.
PROTECT_PROC_SYSTEMD = "247"


def check_job_limits_setting(inventory: Inventory) -> Iterator[Problem]:
    """Check that limits are on for all masters and workers or for none, and that these hosts use sparkd."""
    daemons = dict.fromkeys((*inventory.hosts_in_group("spark_masters"), *inventory.hosts_in_group("spark_workers")))
    limited = {host: None for host in daemons if host in inventory.values and as_bool(inventory.host_variable(host, LIMITS))}
    if apache := tuple(host for host in limited if inventory.host_variable(host, "spark_daemons") != "sparkd"):
        yield Problem(apache, LIMITS, "true", "Only sparkd enforces limits.", "remove the variable, or set spark_daemons: sparkd.")
    elif limited and (others := tuple(host for host in daemons if host in inventory.values and host not in limited)):
        yield Problem(others, LIMITS, "false", "Other masters or workers have limits.", f"set {LIMITS} once, in group_vars/all.")


def build_probe_request(inventory: Inventory, host: str) -> LauncherRequest:
    """Return what `launcher_probe` must inspect on a host. ``code`` has the paths from which the launcher runs as root."""
    get = inventory.values[host].get
    runs = host in inventory.hosts_in_group("spark_workers") and uses_job_launcher(get)
    return {
        "limits": bool(as_bool(get(LIMITS))),
        "users": bool(as_bool(get("spark_separate_users"))),
        "code": {name: str(get(name)) for name in ("sparkd_python", "sparkd_install_root", "sparkd_home") if runs and get(name)},
    }


def check_host_prerequisites(needs: NeedsByHost, probes: ProbesByHost) -> Iterator[Problem]:
    """Return the problems of the probed hosts."""
    for host, probe in probes.items():
        need = needs[host]["launcher"]
        found = probe["facts"]["launcher"]
        if not need["code"]:
            continue
        if need["limits"] and (missing := [name for name in NEEDED_CONTROLLERS if name not in found["controllers"]]):
            problem = f"The host cannot enforce limits, because these cgroup controllers are missing or read-only: {', '.join(missing)}."
            fix = f"enable the controllers on the kernel's command line or in the container's options, or set {LIMITS}: false."
            yield Problem((host,), LIMITS, "true", problem, fix)
        for variable, path in found["untrusted"].items():
            problem = f"The launcher runs as root from this path, but an account other than root can change {path}."
            yield Problem((host,), variable, need["code"][variable], problem, f"make {path} writable only by root, or change {variable}.")
        systemd = probe["survey"]["systemd"] if "survey" in probe else ""
        if need["users"] and systemd and version_tuple(systemd) < version_tuple(PROTECT_PROC_SYSTEMD):
            problem = f"The host has systemd {systemd}, with which jobs can see the command lines of other users' processes."
            fix = (
                f"move the worker to a Linux with systemd {PROTECT_PROC_SYSTEMD} or later, or remove the host from spark_workers. "
                "To run without separate users, follow docs/users.md#turn-users-off."
            )
            yield Problem((host,), "spark_separate_users", "true", problem, fix)
