"""Preflight rules for the timeouts that detect a lost host. No I/O."""

from collections.abc import Iterator

from ...module_utils.option_values import as_bool, as_int
from .model import Inventory, Problem

LEADER_TIMEOUT = "zookeeper_leader_timeout_ms"
SILENCE_TIMEOUT = "spark_silence_timeout_s"
#: ZooKeeper's leader sends a ping twice per tick, so this timeout tolerates three late pings.
MIN_LEADER_TIMEOUT_TICKS = 2


def check_timeouts(inventory: Inventory) -> list[Problem]:
    """Return the problems with timeouts that would mistake a healthy host for a lost host."""
    return [
        *_check_zookeeper_leader_timeout(inventory),
        *_check_lone_zookeeper_on_master(inventory),
        *_check_ineffective_driver_restart(inventory),
    ]


def _check_zookeeper_leader_timeout(inventory: Inventory) -> Iterator[Problem]:
    """Reject a timeout with which ZooKeeper's followers would leave a healthy leader."""
    for tick, same_tick in inventory.group_hosts_by_value("zookeeper_tick_time_ms", inventory.zookeeper_hosts()):
        minimum_ms = MIN_LEADER_TIMEOUT_TICKS * (as_int(tick) or 0)
        for timeout, hosts in inventory.group_hosts_by_value(LEADER_TIMEOUT, same_tick):
            if 0 < (as_int(timeout) or 0) < minimum_ms:
                problem = (
                    f"The value is less than {MIN_LEADER_TIMEOUT_TICKS} ticks of {tick} ms, so followers would leave a healthy leader."
                )
                fix = f"set {LEADER_TIMEOUT} to {minimum_ms} milliseconds or more, or to 0 to use only zookeeper_sync_limit."
                yield Problem(hosts, LEADER_TIMEOUT, str(timeout), problem, fix)


def _check_lone_zookeeper_on_master(inventory: Inventory) -> Iterator[Problem]:
    """Warn if a leader's write can succeed without a network, because the leader then cannot detect its own isolation."""
    if len(inventory.zookeeper_hosts()) != 1:
        return
    (host,) = inventory.zookeeper_hosts()
    has_remote_workers = any(worker != host for worker in inventory.hosts_in_group("spark_workers"))
    if host not in inventory.hosts_in_group("spark_masters") or not has_remote_workers or not _uses_silence_timeout(inventory, host):
        return
    problem = (
        f"{host} runs a master and the only ZooKeeper server, so that master cannot detect a failure of its own network. "
        "If such a failure outlasts this timeout, the executors of all other hosts are replaced."
    )
    if as_bool(inventory.host_variable(host, "spark_silence_restarts_drivers")):
        problem += " Their supervised drivers restart too."
    fix = f"use 3 hosts in the group zookeeper, or set {SILENCE_TIMEOUT}: 0 to wait for spark_worker_timeout_s."
    yield Problem((host,), SILENCE_TIMEOUT, str(inventory.host_variable(host, SILENCE_TIMEOUT)), problem, fix, warning=True)


def _check_ineffective_driver_restart(inventory: Inventory) -> Iterator[Problem]:
    """Warn if spark_silence_restarts_drivers has no effect."""
    variable = "spark_silence_restarts_drivers"
    masters = [host for host in inventory.hosts_in_group("spark_masters") if inventory.host_variable(host, "spark_daemons") == "sparkd"]
    hosts = tuple(
        host
        for host in masters
        if as_bool(inventory.host_variable(host, variable)) and not as_int(inventory.host_variable(host, SILENCE_TIMEOUT))
    )
    if hosts:
        problem = f"The variable has no effect, because {SILENCE_TIMEOUT} is 0."
        yield Problem(hosts, variable, "true", problem, f"set {SILENCE_TIMEOUT}: 5, or remove {variable}.", warning=True)


def _uses_silence_timeout(inventory: Inventory, host: str) -> bool:
    if inventory.host_variable(host, "spark_daemons") != "sparkd" or inventory.host_variable(host, "spark_recovery_mode") != "ZOOKEEPER":
        return False
    silence_timeout_s = as_int(inventory.host_variable(host, SILENCE_TIMEOUT)) or 0
    return 0 < silence_timeout_s < (as_int(inventory.host_variable(host, "spark_worker_timeout_s")) or 0)
