"""Preflight rules for spark_queues. No I/O."""

from collections.abc import Iterator

from ...module_utils.option_values import as_dict
from ...module_utils.sparkd.config.queues import PREFIX, fractional_share_warnings
from ..install.settings.queues import queue_options, validate_queues
from .model import Inventory, Problem, format_value


def check_queues(inventory: Inventory) -> Iterator[Problem]:
    """Find queues that a master would reject or ignore."""
    masters = inventory.hosts_in_group("spark_masters")
    variants = [(as_dict(value) or {}, hosts) for value, hosts in inventory.group_hosts_by_value("spark_queues", masters)]
    for queues, hosts in variants:
        shown = format_value("spark_queues", queues)
        for path, value, error in (errors := validate_queues(queues)):
            problem = f"sparkd does not start with this queue: {error}."
            yield Problem(hosts, f"spark_queues, {path}", format_value(path, value), problem, "correct this entry; see docs/sharing.md.")
        for key, warning in fractional_share_warnings(options := {} if errors else queue_options(queues)).items():
            path, (problem, fix) = key.removeprefix(PREFIX), warning.split("; ")
            yield Problem(
                hosts, f"spark_queues, {path}", format_value(path, options[key]), f"This share {problem}.", f"{fix}.", warning=True
            )
        if queues != variants[0][0]:
            problem = f"The queues differ from those of {variants[0][1][0]}, so a failover would change them."
            yield Problem(hosts, "spark_queues", shown, problem, "set spark_queues once, in group_vars/all.")
        if queues and (apache := tuple(host for host in hosts if inventory.host_variable(host, "spark_daemons") == "apache")):
            fix = "set spark_daemons: sparkd, or remove spark_queues."
            yield Problem(apache, "spark_queues", shown, "The Apache daemons have no queues.", fix, warning=True)
