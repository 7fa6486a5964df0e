"""The Spark properties that site.yml computes for three equal workers."""

from typing import Any

import yaml

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import job_defaults, recommended
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.property_text import flatten_properties
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings.sizing import Capacity
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import auto_size
from sparkd.config.portability import select_portable_defaults
from support.inventories import DEFAULT_FEATURES, PLAIN, inventory
from support.project import ROOT

HOSTS = ("spark82", "spark83", "spark84")
MIGRATION = yaml.safe_load((ROOT / "roles/cluster/vars/main/main.yml").read_text())["cluster_leaving_properties"]


def host_variables(cores: int = 8, gib: int = 32, **settings: Any) -> dict[str, Any]:
    """Return a host's variables after preflight, for an inventory with the defaults and `settings`."""
    hosts = inventory(everyone=DEFAULT_FEATURES | settings)
    variables = {**PLAIN, **hosts.values[HOSTS[0]], "inventory_hostname": "a", "cluster_address": "a", "spark_worker_timeout_s": 15}
    variables |= {"cluster_master_url": "spark://a:7077", "cluster_leaving_properties": MIGRATION, "_spark_connect_jar": "/cleaner.jar"}
    request = auto_size.build_sizing_request(hosts, HOSTS[0])
    if request:
        hardware = dict.fromkeys(HOSTS, Capacity(cores, gib * 1024))
        computed = auto_size.compute_sizes(dict.fromkeys(HOSTS, request), hardware, request["properties"], None)
        variables["__preflight_sizes"] = {"properties": computed.properties}
    return variables


def portable_defaults(cores: int = 8, gib: int = 32, **settings: Any) -> dict[str, str]:
    """Return the sizes and the recommended properties that the leader adds to a submission."""
    variables = host_variables(cores, gib, **settings)
    return select_portable_defaults(
        flatten_properties(MIGRATION) | job_defaults.computed_properties(variables) | recommended.effective_spark_defaults(variables)
    )
