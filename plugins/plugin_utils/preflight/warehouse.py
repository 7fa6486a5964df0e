"""Preflight rules for the warehouse, the directory in which drivers and executors store tables. No I/O."""

import re
from collections.abc import Iterator

from ...module_utils.connect.settings import GROUP
from ...module_utils.install.settings.property_text import flatten_properties
from ...module_utils.option_values import as_dict
from ..install.settings.spark_config import WAREHOUSE_KEY
from .model import Inventory, Problem, format_value

VARIABLE = "spark_warehouse_dir"
#: Matches an absolute path, or the URL of a Hadoop-compatible file system other than file:.
_LOCATION = re.compile(r"/[^/\s]\S*|(?!file:)[a-z][a-z0-9+.-]*://\S+")
_EXAMPLES = "a directory that all workers and Connect hosts mount, such as /mnt/shared/warehouse, or a URL such as s3a://bucket/warehouse"


def check_warehouse_settings(inventory: Inventory) -> Iterator[Problem]:
    """Yield the problems with which a driver and its executors would not use the same warehouse."""

    def sets_warehouse_property(host: str, variable: str) -> bool:
        return WAREHOUSE_KEY in flatten_properties(as_dict(inventory.host_variable(host, variable)) or {})

    for value, hosts in inventory.group_hosts_by_value(VARIABLE, inventory.spark_hosts()):
        if value and not _LOCATION.fullmatch(str(value)):
            problem = "The value must be an absolute path or a URL, without whitespace and without file:."
            yield Problem(hosts, VARIABLE, format_value(VARIABLE, value), problem, f"use {_EXAMPLES}.")
        elif value and (overriding := tuple(host for host in hosts if sets_warehouse_property(host, "spark_defaults"))):
            problem = f"This property would override {VARIABLE}."
            yield Problem(overriding, "spark_defaults", WAREHOUSE_KEY, problem, "remove the property from spark_defaults.")
    servers = tuple(
        host
        for host in inventory.hosts_in_group(GROUP)
        if any(worker != host for worker in inventory.hosts_in_group("spark_workers"))
        and not (
            inventory.host_variable(host, VARIABLE)
            or sets_warehouse_property(host, "spark_defaults")
            or sets_warehouse_property(host, "spark_connect_properties")
        )
    )
    if servers:
        problem = (
            "The Connect server keeps tables on its own disk, but its executors run on other hosts. "
            "saveAsTable then fails, or leaves the table empty or incomplete."
        )
        yield Problem(servers, VARIABLE, "not set", problem, f"set {VARIABLE} to {_EXAMPLES}.", warning=True)
