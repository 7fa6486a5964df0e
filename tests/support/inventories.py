"""Build inventories from the roles' defaults, and validate them with preflight's rules."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import yaml

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import model as preflight_model
from support.project import ROOT


def load(path: Path) -> dict[str, Any]:
    return yaml.safe_load(path.read_text()) if path.is_file() else {}


SPECS: dict[str, dict[str, Any]] = {}
DEFAULTS: dict[str, Any] = {}
for role in sorted((ROOT / "roles").iterdir()):
    DEFAULTS.update(load(role / "defaults" / "main.yml") or {})
    for entry in (load(role / "meta" / "argument_specs.yml").get("argument_specs") or {}).values():
        for option, option_spec in (entry.get("options") or {}).items():
            SPECS.setdefault(option, {}).update(option_spec or {})
for option_spec in (spec for spec in SPECS.values() if "{{" in str(spec.get("default"))):
    del option_spec["default"]  # The action preflight_inventory also removes computed defaults.
CLUSTER_VARIABLES = load(ROOT / "roles" / "cluster" / "vars" / "main" / "main.yml")
LINES = CLUSTER_VARIABLES["cluster_spark_lines"]
#: The defaults that are not templates.
CONSTANT = {name: value for name, value in DEFAULTS.items() if not (isinstance(value, str) and "{{" in value)}
#: Most tests start from an open cluster without optional features, and turn on the feature that they test.
SMALL_CLUSTER = {
    "cluster_secure": False,
    "spark_auto_size": False,
    "spark_job_limits": False,
    "spark_queues": {},
    "spark_shuffle_service": False,
    "spark_backup_timer": False,
    "spark_class_archive": False,
    "spark_python_packages": [],
    "spark_short_lease_ms": 0,
    "spark_silence_timeout_s": 0,
    "spark_silence_restarts_drivers": False,
}
PLAIN = CONSTANT | SMALL_CLUSTER
#: The features that an inventory with only hosts gets. tests/plays/test_cluster_defaults_play.py compares them with the roles' templates.
DEFAULT_FEATURES = {
    "spark_daemons": "sparkd",
    "cluster_secure": True,
    "zookeeper_tls": True,
    "spark_auto_size": True,
    "spark_job_limits": True,
    "spark_queues": {"default": {"guarantee": 100}},
    "spark_shuffle_service": True,
    "spark_backup_timer": True,
    "spark_class_archive": True,
    "spark_python_packages": [
        "pandas>=2.2,<3; python_version < '3.15'",
        "pandas>=3,<3.1; python_version >= '3.15'",
        "pyarrow>=18",
        "numpy>=1.23.2",
        "setuptools; python_version >= '3.12'",
    ],
    "spark_short_lease_ms": 3000,
    "spark_silence_timeout_s": 5,
    "spark_silence_restarts_drivers": True,
}
LAB = {
    "zookeeper": ["spark82", "spark83", "spark84"],
    "spark_masters": ["spark82", "spark83"],
    "spark_workers": ["spark83", "spark84"],
}


def inventory(
    groups: dict[str, list[str]] | None = None,
    everyone: dict[str, Any] | None = None,
    hosts: dict[str, dict[str, Any]] | None = None,
    **more: Any,
) -> preflight_model.Inventory:
    """Return the lab's inventory with changes: for all hosts, and per host."""
    members = LAB if groups is None else groups
    names = list(dict.fromkeys([*(host for group in members.values() for host in group), *(hosts or {})]))
    values, own = {}, {}
    for number, host in enumerate(names):
        own[host] = {"ansible_host": f"192.168.88.{82 + number}", **(everyone or {}), **(hosts or {}).get(host, {})}
        # With the default source of ZooKeeper, every open cluster would get a warning.
        values[host] = {**PLAIN, "spark_daemons": "apache", "zookeeper_source": "archive", "cluster_address": host, **own[host]}
    return preflight_model.Inventory(
        groups={"all": names, "ungrouped": [], **members}, values=values, given=own, specs=SPECS, lines=LINES, **more
    )


def one(found: list[preflight_model.Problem]) -> preflight_model.Problem:
    assert len(found) == 1, preflight_model.format_problems(found, [], "")
    return found[0]
