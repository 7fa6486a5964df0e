#!/usr/bin/python
"""Verify that users and the worker can use the installation on this host."""

from __future__ import annotations

import contextlib
import json
from dataclasses import asdict
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.verify.probe import Request, Verification, installation_fingerprint
from ansible_collections.spark_ha.standalone.plugins.module_utils.verify.rules import RECORD

DOCUMENTATION = r"""
module: host_verify
short_description: Verify that users and the worker can use the installation on this host
description:
  - Checks in login shells of C(nobody) and O(user) that Spark, Java and Python are found, that pyspark can be imported, and that the
    configuration is readable. Files that are restricted to Spark's group because they contain secrets are accepted.
  - Checks that the worker can write to its directories inside the sandbox of its unit.
  - Checks that the worker and the Connect server can write to the warehouse, and that another host shares the warehouse.
  - Warns if the file server denies members of the warehouse's group, as NFS does with C(manage-gids) for memberships that it lacks.
  - Skips the checks if they have passed and the host has not changed since. Starts no Spark process, and never reports a change.
options:
  user:
    description: The user that runs Spark.
    type: str
    required: true
  spark_home:
    description: The Spark installation that users must get.
    type: str
    required: true
  conf_dir:
    description: Spark's configuration directory.
    type: str
    required: true
  java_versions:
    description: The major versions of Java that this Spark supports.
    type: list
    elements: int
    default: []
  programs:
    description: Additional files whose change causes a new verification.
    type: list
    elements: str
    default: []
  worker_unit:
    description: The worker's unit. If empty, no directories are checked.
    type: str
    default: ""
  directories:
    description: The directories that the worker must be able to write to. Empty elements are ignored.
    type: list
    elements: str
    default: []
  warehouse:
    description: The warehouse directory. If empty, it is not checked.
    type: str
    default: ""
  warehouse_peer:
    description: Another host, which has created the file C(.spark-ha-shared-HOST) in O(warehouse). If empty, sharing is not checked.
    type: str
    default: ""
  connect_unit:
    description: The Connect server's unit, if the host has a Connect server.
    type: str
    default: ""
  connect_user:
    description: The account of the Connect server. If empty, it is O(user).
    type: str
    default: ""
  job_user:
    description: An account that runs jobs, and must be able to write to O(warehouse). If empty, it is O(user).
    type: str
    default: ""
  s3_locations:
    description: S3 URLs, and whether each must be writable. If there are any, the module checks only these, and starts a JVM to do so.
    type: dict
    default: {}
  s3_conditional_writes:
    description: An S3 server without conditional writes causes a failure with V(required), and a warning with V(optional).
    type: str
    choices: [required, optional, unused]
    default: optional
  record:
    description: The file that stores the result for the next run and for the status report.
    type: path
    default: /opt/spark-ha/verification.json
  repeat:
    description: Run the checks even if the host has not changed since they passed.
    type: bool
    default: false
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Verify a worker host
  become: true
  host_verify:
    user: spark
    spark_home: /opt/spark/current
    conf_dir: /etc/spark
    worker_unit: spark-worker.service
    directories: [/var/lib/spark/work]
"""

RETURN = r"""
verified:
  description: Whether the checks ran. It is false if the host has not changed since they passed.
  type: bool
  returned: success
"""


def verify_installation(request: Request, record: Path, repeat: bool = False) -> dict[str, Any]:
    """Return the problems and warnings of the host.

    The file ``record`` stores a fingerprint of the installation that last passed. The checks are skipped if the fingerprint still matches.
    """
    state = installation_fingerprint(request)
    with contextlib.suppress(OSError, ValueError, KeyError, TypeError):
        last = json.loads(record.read_text(encoding="utf-8"))
        if last["passed"] == state and not repeat:
            return {"verified": False, "problems": [], "warnings": last["warnings"]}
    verification = Verification(request)
    found = verification.run_checks()
    if not record.parent.exists():
        record.parent.mkdir(parents=True)
        record.parent.chmod(0o755)
    passed = state if verification.complete and not found.problems else ""
    record.write_text(json.dumps({"passed": passed, **asdict(found)}, indent=1) + "\n", encoding="utf-8")
    record.chmod(0o644)
    return {"verified": True, **asdict(found)}


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "user": {"type": "str", "required": True},
            "spark_home": {"type": "str", "required": True},
            "conf_dir": {"type": "str", "required": True},
            "java_versions": {"type": "list", "elements": "int", "default": []},
            "programs": {"type": "list", "elements": "str", "default": []},
            "worker_unit": {"type": "str", "default": ""},
            "directories": {"type": "list", "elements": "str", "default": []},
            "warehouse": {"type": "str", "default": ""},
            "warehouse_peer": {"type": "str", "default": ""},
            "connect_unit": {"type": "str", "default": ""},
            "connect_user": {"type": "str", "default": ""},
            "job_user": {"type": "str", "default": ""},
            "s3_locations": {"type": "dict", "default": {}},
            "s3_conditional_writes": {"type": "str", "choices": ["required", "optional", "unused"], "default": "optional"},
            "record": {"type": "path", "default": RECORD},
            "repeat": {"type": "bool", "default": False},
        }
    )
    options = dict(module.params)
    record = Path(options.pop("record"))
    repeat = options.pop("repeat")
    try:
        result = verify_installation(Request(**options), record, repeat)
    except OSError as error:
        module.fail_json(msg=f"The verification could not be completed: {error}. Fix the cause and run the playbook again.")
    for warning in result["warnings"]:
        module.warn(warning)
    if result["problems"]:
        module.fail_json(
            msg="\n".join(["The installation does not work on this host. The next run verifies it again.", *result["problems"]])
        )
    module.exit_json(changed=False, verified=result["verified"])


if __name__ == "__main__":
    main()
