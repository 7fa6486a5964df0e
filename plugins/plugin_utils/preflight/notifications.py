"""Preflight rules for the URLs to which the leader reports failed runs of schedules. No I/O."""

from collections.abc import Iterator, Mapping

from ...module_utils.option_values import as_bool
from ...module_utils.sparkd.core.schedule_records import validate_schedule_name
from .model import NOT_SHOWN, NOTIFICATION_URLS, Inventory, Problem
from .timers import check_http_url_format


def check_notification_urls(inventory: Inventory) -> Iterator[Problem]:
    """Reject notification URLs that are malformed, or that only some leaders would use. Warn if jobs can read the URLs."""
    configured = tuple(host for host in inventory.cluster_hosts() if inventory.host_variable(host, NOTIFICATION_URLS))
    masters = tuple(inventory.hosts_in_group("spark_masters"))
    if not configured or not masters:
        return
    urls = inventory.host_variable(configured[0], NOTIFICATION_URLS)
    if any(inventory.host_variable(host, NOTIFICATION_URLS) != urls for host in masters):
        problem = "Any master can become the leader, so all masters need the same value."
        yield Problem(configured, NOTIFICATION_URLS, NOT_SHOWN, problem, "set the variable only in group_vars/all.")
        return
    for problem, fix in _check_url_mapping(urls):
        yield Problem(masters, NOTIFICATION_URLS, NOT_SHOWN, problem, fix)
    if inventory.host_variable(masters[0], "spark_daemons") != "sparkd":
        fix = "remove the variable, or use spark_daemons: sparkd."
        yield Problem(masters, NOTIFICATION_URLS, NOT_SHOWN, "The Apache daemons have no schedules.", fix)
    elif not as_bool(inventory.host_variable(masters[0], "cluster_secure", False)):
        problem = "On an open cluster, jobs run under the masters' account, so a job that reaches a master's host can read the URLs."
        yield Problem(masters, NOTIFICATION_URLS, NOT_SHOWN, problem, "set cluster_secure: true.", warning=True)


def _check_url_mapping(urls: object) -> Iterator[tuple[str, str]]:
    # An invalid name is not shown, because it may be a URL.
    if not isinstance(urls, Mapping) or any(validate_schedule_name(str(name)) for name in urls):
        problem = "The value must map names to URLs. A name has up to 64 ASCII letters, digits, periods, hyphens and underscores."
        yield problem, "use the form {data-team: https://HOST/PATH}."
        return
    for name, url in urls.items():
        yield from check_http_url_format(url, f"The value of {name}")
