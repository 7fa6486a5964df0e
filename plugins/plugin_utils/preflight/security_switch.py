"""Decide whether a run must stop the whole cluster to change its security settings, and whether it may. No I/O.

Such a run is called a switch. Daemons with different settings cannot communicate, so they cannot restart one at a time.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from ...module_utils.formatting import format_name_list
from ...module_utils.install.settings.java_text import escape_property_value
from ...module_utils.option_values import as_bool, as_int, as_list
from ...module_utils.preflight.probes.security_probe import secret_fingerprint
from ...module_utils.preflight.schema.facts import FactsByHost, SecurityFacts
from ...module_utils.preflight.schema.request import NeedsByHost, SecurityRequest
from ..status import security
from . import applications
from .model import NOT_SHOWN, Inventory, Problem

SECURE_PLACE_FILE = "/var/lib/spark-master/sparkd-place.json"
SECURE_SECRETS_DIR = "/etc/spark-master"


@dataclass(frozen=True)
class Switch:
    """A change that stops the cluster. ``variable`` and ``value`` cause it, and ``action`` is the subject of a sentence about it."""

    variable: str
    value: str
    action: str
    stops_zookeeper: bool = False
    resumed: bool = False


@dataclass(frozen=True)
class Run:
    """The scope and the options of a playbook run.

    absent: the cluster hosts that are not part of the run. tagged: --tags or --skip-tags is in use.
    accepted: the user accepts the loss of running applications.
    """

    absent: Sequence[str] = ()
    tagged: bool = False
    accepted: bool = False


def required_security_settings(inventory: Inventory, host: str) -> SecurityRequest:
    """Return the security settings that the inventory requires on a host, and the files that contain the deployed settings."""
    get = inventory.values[host].get
    master = host in inventory.hosts_in_group("spark_masters")
    secure = bool(as_bool(get("cluster_secure", False)))
    return {
        "secure": secure,
        "unset": [name for name in security.PROTECTIONS if name not in inventory.given[host]],
        "users": secure and bool(as_bool(get("spark_separate_users", False))),
        "account": {"name": str(get("spark_master_user")), "id": as_int(get("spark_master_uid")) or 0} if secure and master else {},
        "zookeeper_tls": bool(as_bool(get("zookeeper_tls", False))),
        "secret": secret_fingerprint(escape_property_value(get("spark_auth_secret") or "")),
        "rotate": "spark" in (as_list(get("sparkd_rotate")) or ()),
        "shared": as_bool(get("spark_shared_secret_enabled", True)) is not False,
        "cipher": str(get("spark_auth_cipher") or "gcm"),
        "daemons": str(get("spark_daemons") or ""),
        "store": _state_store_location(inventory, host) if master else "",
        "defaults_file": f"{get('spark_conf_dir')}/spark-defaults.conf",
        "zoo_cfg": f"{get('zookeeper_conf_dir')}/zoo.cfg" if host in inventory.zookeeper_hosts() else "",
        "place_files": [SECURE_PLACE_FILE, f"{get('spark_state_dir')}/sparkd-place.json"] if master else [],
        "secrets_dir": SECURE_SECRETS_DIR if secure else str(get("sparkd_secrets_dir")),
        "state_dir": str(get("spark_state_dir")),
    }


def _state_store_location(inventory: Inventory, host: str) -> str:
    """Return the state store's identity as in cluster_places. A default directory is omitted, because a switch moves it."""
    get = inventory.values[host].get
    mode = str(get("spark_recovery_mode"))
    if mode == "ZOOKEEPER":
        return f"{mode} {','.join(map(str, get('zookeeper_external') or ())) or 'own'} {get('spark_zookeeper_dir')}"
    # A switch cannot move a mount point, so a shared directory must keep its path even if that is the default.
    fixed = "spark_recovery_directory" in inventory.given[host] or as_bool(get("spark_recovery_shared", False))
    return f"{mode} {get('spark_recovery_directory')}" if mode == "FILESYSTEM" and fixed else mode


def check_unset_security_variables(needs: NeedsByHost, facts: FactsByHost) -> list[Problem]:
    """Return a problem for each unset variable whose default would change the security of the deployed hosts."""
    return [*_check_unset_cluster_secure(needs, facts), *_check_defaults_disable_security(needs, facts)]


def _check_unset_cluster_secure(needs: NeedsByHost, facts: FactsByHost) -> Iterator[Problem]:
    """Reject the default for an open cluster, because the switch would stop the cluster and lock out its clients."""
    hosts = tuple(host for host in _hosts_deployed_without_security(needs, facts) if "cluster_secure" in needs[host]["security"]["unset"])
    if hosts:
        runs_apache = any("apache" in facts[host]["daemons"].values() for host in hosts)
        fix = security.suggest_open_cluster_fix("apache" if runs_apache else needs[hosts[0]]["security"]["daemons"])
        yield Problem(hosts, "cluster_secure", "not set", security.OPEN_CLUSTER, f"{fix}.")


def _deployed_masters_or_workers(needs: NeedsByHost, facts: FactsByHost) -> list[str]:
    """Return the hosts that determine the cluster's deployed settings. A worker that missed a switch only needs a restart."""
    deployed = [host for host, found in facts.items() if found["security"] and needs.get(host) and found["security"]["services"]]
    return [host for host in deployed if "master" in facts[host]["security"]["services"]] or deployed


def _hosts_deployed_without_security(needs: NeedsByHost, facts: FactsByHost) -> list[str]:
    # The units of a hand-built cluster can have the same names.
    return [
        host
        for host in _deployed_masters_or_workers(needs, facts)
        if facts[host]["layout"]["has_spark"] and not facts[host]["security"]["secure"]
    ]


def _check_defaults_disable_security(needs: NeedsByHost, facts: FactsByHost) -> list[Problem]:
    hosts: dict[str, list[str]] = {}
    for host, found in facts.items():
        if (state := found["security"]) and needs.get(host):
            wanted = needs[host]["security"]
            enabled = (state["secure"], state["users"], state["zookeeper_tls"])
            deployed = [name for name, is_on in zip(security.PROTECTIONS, enabled, strict=True) if is_on]
            # The certificates also cover an external ensemble, and configuration directories whose variables are missing too.
            deployed += security.deployed_security_variables(state["certificates"])
            if name := security.find_missing_security_variable(deployed, wanted["unset"], wanted["secure"]):
                hosts.setdefault(name, []).append(host)
    problem = "The cluster was deployed with this setting on, and the default would turn it off."
    return [
        Problem(tuple(names), name, "not set", problem, f"{security.suggest_missing_variable_fix(name)}.") for name, names in hosts.items()
    ]


def find_change_needing_cluster_stop(needs: NeedsByHost, facts: FactsByHost) -> Switch | None:
    """Return the switch that the inventory requires, or None if the services can restart one at a time."""
    deployed = {host: found["security"] for host, found in facts.items() if found["security"] and needs.get(host)}
    servers = [host for host, state in deployed.items() if state["zookeeper_tls"] not in (None, needs[host]["security"]["zookeeper_tls"])]
    unfinished = [host for host, state in deployed.items() if state["unfinished"]]
    if unfinished:
        secure = needs[unfinished[0]]["security"]["secure"]
        return Switch(
            "cluster_secure", str(secure).lower(), "Finishing the interrupted change of the security settings", True, resumed=True
        )
    # The jobs of an open cluster could read the masters' keys for ZooKeeper, so the servers restart with a new CA.
    replaces_ca = any(needs[host]["security"]["zookeeper_tls"] for host in deployed) and turns_security_on(needs, facts)
    for host in _deployed_masters_or_workers(needs, facts):
        if change := _first_changed_setting(needs[host]["security"], deployed[host]):
            return Switch(*change, stops_zookeeper=bool(servers) or replaces_ca)
    if servers:
        tls = needs[servers[0]]["security"]["zookeeper_tls"]
        return Switch("zookeeper_tls", str(tls).lower(), f"Turning ZooKeeper's TLS {'on' if tls else 'off'}", True)
    return None


def turns_security_on(needs: NeedsByHost, facts: FactsByHost) -> bool:
    """Return whether the run secures an open cluster. Until then, jobs could read the ssh keys of spark_user and the masters' keys."""
    return any(needs[host]["security"]["secure"] for host in _hosts_deployed_without_security(needs, facts))


def may_enable_separate_users(switch: Switch | None, needs: NeedsByHost) -> bool:
    """Return whether a switch may turn separate users on. Until then, jobs could read the ssh keys of spark_user."""
    wanted = any(need["security"]["users"] for need in needs.values() if need)
    return wanted and switch is not None and switch.variable in ("cluster_secure", "spark_separate_users")


def enables_separate_users(needs: NeedsByHost, facts: FactsByHost) -> bool:
    """Return whether the run turns separate users on, or finishes a switch that did. Until then, jobs could read the hosts' TLS keys."""
    states = [facts[host]["security"] for host in _deployed_masters_or_workers(needs, facts)]
    return may_enable_separate_users(find_change_needing_cluster_stop(needs, facts), needs) and any(
        state["separating"] or not state["users"] for state in states
    )


def find_hosts_with_exposed_cas(needs: NeedsByHost, facts: FactsByHost) -> dict[str, list[str]]:
    """Return, by kind of CA, the hosts that still trust a CA whose certificates and keys jobs could read before this run's switch.

    A host that an interrupted switch has reconfigured is omitted, because it may already trust the new CA.
    """
    exposed = {}
    if enables_separate_users(needs, facts):
        exposed["web"] = [host for host in _deployed_masters_or_workers(needs, facts) if not facts[host]["security"]["users"]]
    # The CA of an external ensemble also serves that ensemble's other clients, so a switch cannot require a new CA.
    has_own_ensemble = any(need["security"]["zoo_cfg"] for need in needs.values() if need)
    if has_own_ensemble and turns_security_on(needs, facts):
        exposed["zookeeper"] = _hosts_deployed_without_security(needs, facts)
    return exposed


def _first_changed_setting(wanted: SecurityRequest, deployed: SecurityFacts) -> tuple[str, str, str] | None:
    """Return the variable, the value and the description of the first setting that differs on a host."""
    if wanted["secure"] != deployed["secure"]:
        return "cluster_secure", str(wanted["secure"]).lower(), f"Turning security {'on' if wanted['secure'] else 'off'}"
    if not wanted["secure"]:
        return None
    if (users := bool(wanted["users"])) != bool(deployed["users"]):
        return "spark_separate_users", str(users).lower(), f"Turning separate users {'on' if users else 'off'}"
    if wanted["rotate"]:
        return "sparkd_rotate", "spark", "Replacing Spark's secret"
    if wanted["secret"] and deployed["secret"] not in ("", wanted["secret"]):
        return "spark_auth_secret", NOT_SHOWN, "Replacing Spark's secret"
    if deployed["cipher"] and f"/{wanted['cipher'].upper()}/" not in deployed["cipher"]:
        return "spark_auth_cipher", wanted["cipher"], "Changing Spark's cipher"
    return None


def check_switch_can_start(switch: Switch, needs: NeedsByHost, facts: FactsByHost, run: Run) -> list[Problem]:
    """Return the reasons why the switch must not start. A loss of applications that the user accepts is a warning."""
    if run.absent or run.tagged:
        cause = (
            f"{format_name_list(run.absent)} {'is' if len(run.absent) == 1 else 'are'} not in this run"
            if run.absent
            else "tags are selected"
        )
        problem = f"{switch.action} stops and reconfigures all hosts together, but {cause}."
        fix = "run ansible-playbook site.yml without --limit, --tags and --skip-tags. Repair or remove unreachable hosts first."
        return [Problem(tuple(run.absent), switch.variable, switch.value, problem, fix)]
    return [
        *_check_simultaneous_changes(switch, needs, facts),
        *_check_switch_kills_running_work(switch, facts, run.accepted),
        *_check_work_without_owner(needs, facts),
    ]


def _check_work_without_owner(needs: NeedsByHost, facts: FactsByHost) -> Iterator[Problem]:
    """Warn about drivers and schedules that cannot start after separate users are turned on."""
    wanted = {host: needs[host]["security"] for host in facts if needs.get(host)} if enables_separate_users(needs, facts) else {}
    masters = [found["master"] for found in facts.values() if found["master"]]
    work = {item for master in masters for item, owner in master["owners"].items() if not owner}
    drivers = sorted(item for item in work if item.startswith(("driver", "schedule ")))
    if drivers and (hosts := tuple(host for host, one in wanted.items() if not one["shared"])):
        problem = f"This work has no owner, and cannot start without the user shared: {applications.format_truncated_list(drivers)}."
        yield Problem(hosts, "spark_shared_secret_enabled", "false", problem, "set it to true until that work has ended.", warning=True)


def _check_simultaneous_changes(switch: Switch, needs: NeedsByHost, facts: FactsByHost) -> Iterator[Problem]:
    """Reject a switch that also changes the daemon implementation or the state store. Their checks need the running masters."""
    changes: dict[tuple[str, str], list[str]] = {}
    for host, found in facts.items():
        if not (needs.get(host) and found["security"]):
            continue
        wanted, store = needs[host]["security"], found["security"]["store"]
        if set(found["daemons"].values()) - {wanted["daemons"]}:
            fix = "make one change per run, and run playbooks/migrate.yml while the cluster is open."
            changes.setdefault((f"the daemon implementation to {wanted['daemons']}", fix), []).append(host)
        elif not switch.resumed and store and wanted["store"] not in ("", store, store.partition(" ")[0]):
            mode, _, location = store.partition(" ")
            keep = f" To keep the directory, set spark_recovery_directory: {location}." if mode == "FILESYSTEM" else ""
            changes.setdefault((f"the state store from {store} to {wanted['store']}", f"make one change per run.{keep}"), []).append(host)
    for (change, fix), hosts in changes.items():
        yield Problem(tuple(hosts), switch.variable, switch.value, f"{switch.action} cannot be combined with changing {change}.", fix)


def _check_switch_kills_running_work(switch: Switch, facts: FactsByHost, accepted: bool) -> Iterator[Problem]:
    """Name the applications and drivers that stopping the workers would kill, or report that they are unknown."""
    leaders = applications.find_leaders(facts)
    drivers = [driver for leader in leaders for driver in leader["running_drivers"]]
    kinds = (("applications", applications.running_applications(facts)), ("drivers", drivers))
    lost = " and ".join(f"the {kind} {applications.format_truncated_list(items)}" for kind, items in kinds if items)
    workers = tuple(host for host, found in facts.items() if "spark-worker.service" in found["daemons"])
    # Only the leader lists drivers without executors. An interrupted switch has already stopped the masters, so it has no leader.
    if workers and not leaders and not switch.resumed:
        known = f" It includes {lost}." if lost else ""
        problem = (
            f"{switch.action} stops all masters and workers, which kills all running work. That work is unknown, because workers are "
            f"running but no master's web UI reports the status ALIVE.{known}"
        )
        fix = f"run playbooks/status.yml and repair the masters; or {applications.ACCEPT}."
        yield Problem(workers, switch.variable, switch.value, problem, fix, warning=accepted)
    elif lost:
        problem = f"{switch.action} stops all masters and workers, which kills {lost}. Queued drivers are kept."
        fix = f"wait until they finish; or {applications.ACCEPT}."
        yield Problem(tuple(facts), switch.variable, switch.value, problem, fix, warning=accepted)
