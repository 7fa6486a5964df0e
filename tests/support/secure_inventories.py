"""Values and inventories of a secure cluster."""

from __future__ import annotations

from typing import Any

import bcrypt

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import rules
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.model import Problem
from support.inventories import inventory

SECURE = {"spark_daemons": "sparkd", "cluster_secure": True, "zookeeper_tls": True}


def problems(hosts: dict[str, dict[str, Any]] | None = None, **variables: Any) -> list[Problem]:
    return rules.run_inventory_checks(inventory(everyone=SECURE | variables, hosts=hosts))


HASH = bcrypt.hashpw(b"old", bcrypt.gensalt(4)).decode()
PORTS = {"spark_driver_port": 20000, "spark_block_manager_port": 21000, "spark_app_ui_port": 22000, "spark_port_range": 1000}
