"""Preflight rules for the masters' timers. No I/O."""

from collections.abc import Iterator, Mapping

from ...module_utils.option_values import as_bool
from ...module_utils.service_definitions import supports_backups
from ...module_utils.sparkd.core.schedule_records import validate_schedule_name
from ...module_utils.sparkd.shared.health import is_valid_heartbeat_url
from .model import HEARTBEAT_URL, NOT_SHOWN, SCHEDULE_HEARTBEATS, Inventory, Problem


def check_backup_timer(inventory: Inventory) -> Iterator[Problem]:
    """Warn if spark_backup_timer has no effect."""
    variable = "spark_backup_timer"
    for value, hosts in inventory.group_hosts_by_value(variable, inventory.hosts_in_group("spark_masters")):
        if as_bool(value) and not supports_backups(inventory.values[hosts[0]].get):
            problem = "The masters get no timer, because backups need sparkd and the recovery mode ZOOKEEPER or FILESYSTEM."
            yield Problem(hosts, variable, "true", problem, f"remove {variable}.", warning=True)


def check_heartbeat_urls(inventory: Inventory) -> Iterator[Problem]:
    """Reject a heartbeat URL that is malformed, or that no master would request."""
    for variable, check_value in ((HEARTBEAT_URL, check_http_url_format), (SCHEDULE_HEARTBEATS, _check_schedule_heartbeat_urls)):
        configured = tuple(host for host in inventory.cluster_hosts() if inventory.host_variable(host, variable))
        masters = [host for host in configured if host in inventory.hosts_in_group("spark_masters")]
        if configured and not masters:
            problem = "Only masters send heartbeats, and the variable is set for none of them."
            yield Problem(configured, variable, NOT_SHOWN, problem, "move it to group_vars/all.")
        for value, hosts in inventory.group_hosts_by_value(variable, masters):
            for problem, fix in (*check_value(value), *_check_heartbeat_support(inventory, hosts[0])):
                yield Problem(hosts, variable, NOT_SHOWN, problem, fix)


def check_http_url_format(url: object, subject: str = "The value") -> Iterator[tuple[str, str]]:
    """Yield the problem and the fix if a master cannot request a URL."""
    if not is_valid_heartbeat_url(str(url).strip()):
        problem = f"{subject} must be an http:// or https:// URL without spaces or non-ASCII characters."
        yield problem, "use the form https://HOST/PATH, and percent-encode other characters."


def _check_schedule_heartbeat_urls(urls: object) -> Iterator[tuple[str, str]]:
    # An invalid name is not shown, because it may be a URL.
    if not isinstance(urls, Mapping) or any(validate_schedule_name(str(name)) for name in urls):
        yield "The value must map the names of schedules to URLs.", "use the form {nightly: https://HOST/PATH}."
        return
    for name, url in urls.items():
        yield from check_http_url_format(url, f"The value of {name}")


def _check_heartbeat_support(inventory: Inventory, master: str) -> Iterator[tuple[str, str]]:
    if inventory.host_variable(master, "spark_daemons") != "sparkd":
        yield "The Apache daemons send no heartbeats.", "remove the variable, or use spark_daemons: sparkd."
    elif not all(as_bool(inventory.host_variable(host, "spark_rest_enabled", True)) for host in inventory.hosts_in_group("spark_masters")):
        yield "The check before each heartbeat needs the REST API of every master.", "set spark_rest_enabled: true, or remove the variable."
