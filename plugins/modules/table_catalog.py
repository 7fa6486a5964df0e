#!/usr/bin/python
"""Test and prepare the catalog that spark_catalog_url configures."""

from __future__ import annotations

import contextlib
import hashlib
import json
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils import atomic_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.table_catalog import constraints, settings, steps, tables

DOCUMENTATION = r"""
module: table_catalog
short_description: Test and prepare the catalog that spark_catalog_url configures
description:
  - The step V(login) tests the login, unless the settings are those of the host's record. It needs only Spark's jars.
  - The step V(prepare) creates the schema with the deployed configuration, and lists the warehouse's tables that the catalog lacks.
  - The step V(constrain) adds Hive's unique constraints to the schema's existing tables. If duplicates exist, it fails with their repair.
  - The step V(record) stores a digest of the settings, so that later runs do not need the database.
  - The step V(require_unchanged) fails on a deployed host unless the settings are those of its record.
options:
  step:
    description: The step to run.
    type: str
    choices: [login, prepare, constrain, record, require_unchanged]
    required: true
  url:
    description: The value of C(spark_catalog_url).
    type: str
    required: true
  password:
    description: The password of the database's user. The step V(prepare) reads it from Spark's configuration instead.
    type: str
    default: ""
  warehouse:
    description: The value of C(spark_warehouse_dir).
    type: str
    required: true
  user:
    description: The user that runs Spark.
    type: str
    required: true
  spark_home:
    description: The Spark installation with the JDBC driver.
    type: str
    required: true
  conf_dir:
    description: Spark's configuration directory.
    type: str
    required: true
  java:
    description: The path of the program C(java).
    type: str
    required: true
  record:
    description: The file with the digest of the settings that last passed.
    type: path
    default: /opt/spark-ha/catalog-verification.json
  repeat:
    description: Test the login even if the settings have not changed.
    type: bool
    default: false
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Test the login
  become: true
  table_catalog:
    step: login
    url: postgresql://spark@db.example.com/metastore
    password: "{{ vault_catalog_password }}"
    warehouse: /mnt/shared/warehouse
    user: spark
    spark_home: /opt/spark/current
    conf_dir: /etc/spark
    java: /usr/bin/java
"""

RETURN = r"""
tested:
  description: Whether the login was tested.
  type: bool
  returned: for the step login
statements:
  description: The SQL statements that register the warehouse's tables that the catalog lacks.
  type: list
  elements: str
  returned: for the step prepare
"""


def _spark_installation(options: dict[str, Any]) -> steps.Installation:
    return steps.Installation(options["user"], options["spark_home"], options["conf_dir"], options["java"])


def _settings_digest_record(options: dict[str, Any]) -> bytes:
    constraint_names = [constraint.name for constraint in constraints.CONSTRAINTS]
    values = json.dumps([options["url"], options["password"], options["warehouse"], constraint_names])
    return json.dumps({"passed": hashlib.sha256(values.encode()).hexdigest()}).encode() + b"\n"


def _are_settings_verified(options: dict[str, Any]) -> bool:
    with contextlib.suppress(FileNotFoundError):
        return Path(options["record"]).read_bytes() == _settings_digest_record(options)
    return False


def check_catalog_login(module: AnsibleModule) -> dict[str, Any]:
    """Test the login if the settings have changed."""
    options = module.params
    if _are_settings_verified(options) and not options["repeat"]:
        return {"tested": False}
    steps.check_login(_spark_installation(options), settings.parse_url(options["url"].strip()), options["password"])
    return {"tested": True}


def create_catalog_schema(module: AnsibleModule) -> dict[str, Any]:
    """Create the schema, and return the statements for the missing tables."""
    warehouse = module.params["warehouse"]
    contents = steps.prepare_catalog_schema(_spark_installation(module.params), warehouse)
    if not tables.is_same_location(contents.default_location, warehouse):
        module.warn(
            f"The catalog keeps new tables of the database default in {contents.default_location}, and not in {warehouse} "
            "(spark_warehouse_dir). To change that location, see docs/reference/connectors.md#the-hive-catalog."
        )
    if contents.statements:
        module.warn(
            f"The catalog lacks tables that are in {warehouse}. Register them with the printed statements before the next job or dbt run, "
            "which could replace such a table and lose its rows. To print them again, run site.yml with -e cluster_repeat_checks=true."
        )
    return {"statements": contents.statements}


def add_unique_constraints(module: AnsibleModule) -> dict[str, Any]:
    """Add the missing unique constraints."""
    options = module.params
    steps.add_constraints(_spark_installation(options), settings.parse_url(options["url"].strip()), options["password"])
    return {}


def record_verified_settings(module: AnsibleModule) -> dict[str, Any]:
    """Record that the settings have passed. Only root can read the digest, which would allow guesses of the password."""
    path = Path(module.params["record"])
    path.parent.mkdir(mode=0o755, parents=True, exist_ok=True)
    atomic_files.write(path, _settings_digest_record(module.params), 0o600)
    return {}


def require_unchanged_settings(module: AnsibleModule) -> dict[str, Any]:
    """Fail before a run stops the cluster. The login test comes later in that run, and its failure would leave the cluster stopped."""
    if Path(module.params["conf_dir"], "spark-defaults.conf").exists() and not _are_settings_verified(module.params):
        raise steps.CatalogError(
            "This run changes the catalog's settings or schema, and also stops the cluster to change its security settings. Nothing was "
            "stopped. First run site.yml with the deployed security settings, such as cluster_secure. Then change those settings."
        )
    return {}


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "step": {"type": "str", "choices": ["login", "prepare", "constrain", "record", "require_unchanged"], "required": True},
            "url": {"type": "str", "required": True},
            "password": {"type": "str", "default": "", "no_log": True},
            "warehouse": {"type": "str", "required": True},
            "user": {"type": "str", "required": True},
            "spark_home": {"type": "str", "required": True},
            "conf_dir": {"type": "str", "required": True},
            "java": {"type": "str", "required": True},
            "record": {"type": "path", "default": settings.RECORD},
            "repeat": {"type": "bool", "default": False},
        }
    )
    functions = {
        "login": check_catalog_login,
        "prepare": create_catalog_schema,
        "constrain": add_unique_constraints,
        "record": record_verified_settings,
        "require_unchanged": require_unchanged_settings,
    }
    try:
        result = functions[module.params["step"]](module)
    except (steps.CatalogError, OSError, ValueError) as error:
        module.fail_json(msg=str(error))
    module.exit_json(changed=False, **result)


if __name__ == "__main__":
    main()
