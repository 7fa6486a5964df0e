"""Decide which environments of spark_python_packages a cluster has. No I/O.

ROOT/env-1-DIGEST/      a virtual environment with its lock file; the name depends only on the lock, so it is the same on every host
ROOT/python3            the launcher, which starts the current environment's Python

Daemons know only the launcher's path, so a change of packages does not restart them. PySpark sends a driver's PYSPARK_PYTHON to its
executors. The launcher therefore replaces its own path in that variable with the environment's path.
"""

from __future__ import annotations

import hashlib
import json
import re
import shlex
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any

from ...sparkd.shared.versions import parse_version, spark_supports_python, to_minor_version

PREFIX = "env-"
#: Matches an environment's name. The number is the version of the directory layout.
NAME = re.compile(rf"{PREFIX}1-[0-9a-f]{{12}}")
LAUNCHER = "python3"
LOCK = "requirements.lock"
#: A client bundle passes its environment to executors in this variable.
VARIABLE = "SPARK_HA_PACKAGES"
_HEAD = "# spark_python_packages: "

#: A host's result of the module python_environments.
Probe = Mapping[str, Any]


def lock_header_line(requirements: Iterable[str]) -> str:
    """Return the first line of a lock file, which records the requirements that were resolved."""
    return f"{_HEAD}{json.dumps(sorted(set(requirements)))}\n"


def environment_name(lock: str) -> str:
    """Return the name of the environment for the text of a lock file."""
    return f"{PREFIX}1-{hashlib.sha256(lock.encode()).hexdigest()[:12]}"


def deployed_locks(masters: Sequence[Probe]) -> tuple[str, dict[str, str]]:
    """Return the cluster's current lock, which may be empty, and the locks of all environments on the masters by name."""
    locks = {name: lock for master in masters for name, lock in master["locks"].items()}
    # A master that was unreachable during a change still has the previous environment.
    latest = sorted(masters, key=lambda master: master["activated"], reverse=True)
    return next((locks[master["current"]] for master in latest if master["current"] in locks), ""), locks


def build_launcher_script(python: str, extra_root: str = "") -> str:
    """Return the script that starts the interpreter `python`. `extra_root` is its directory if it is one of python_extra_versions."""
    # A bundle names the default Python's environment. An extra version has an environment of the same name.
    bundled = f"{extra_root}/${{{VARIABLE}##*/}}" if extra_root else f"${VARIABLE}"
    return f"""\
#!/bin/sh
# Managed by Ansible. Starts Python with the packages of spark_python_packages.
python={shlex.quote(python)}
# An application from a client bundle keeps the bundle's environment for as long as that environment exists.
if [ -n "${{{VARIABLE}:-}}" ] && [ -x "{bundled}/bin/python3" ]; then python={bundled}/bin/python3; fi
# A driver's executors must use the driver's environment, even if they start after a change of packages.
if [ "${{PYSPARK_PYTHON:-$0}}" = "$0" ]; then export PYSPARK_PYTHON="$python"; fi
if [ -L "$python" ] && [ ! -e "$python" ]; then
  echo "$python links to a Python that this host no longer has. Run site.yml." >&2
  exit 127
fi
exec "$python" "$@"
"""


def udf_arrow_properties(requirements: Iterable[str]) -> dict[str, bool]:
    """Return the Spark properties that let a plain UDF run on workers that have these requirements.

    Recent versions of PySpark use Arrow for a plain UDF if the client has pandas and pyarrow, even if the workers do not.
    """
    if {"pandas", "pyarrow"} <= {re.split(r"[^\w.-]", str(line).strip().lower())[0] for line in requirements}:
        return {}
    return {f"spark.sql.execution.{kind}.arrow.enabled": False for kind in ("pythonUDF", "pythonUDTF")}


def needs_setuptools(python: str, spark_versions: Iterable[object]) -> bool:
    """Return whether a Python minor version can run an installed Spark 3.5, whose import of distutils fails from Python 3.12 on."""
    has_spark_3_5 = any(to_minor_version(str(version)) == "3.5" for version in spark_versions)
    return has_spark_3_5 and spark_supports_python("3.5", python) and parse_version(python) >= (3, 12)


def find_old_environments_in_use(probes: Mapping[str, Probe], old: Collection[str], services: Collection[str]) -> dict[str, str]:
    """Return the old environments that an application may still need, each with the reason.

    `services` are the names of applications whose driver is known to run on one of the probed hosts.
    """
    found = {user["version"]: f"{user['program']} on {host} uses it" for host, probe in probes.items() for user in probe["users"]}
    leader = next((probe for probe in probes.values() if probe["applications"] is not None), None)
    if leader is None:
        return {name: found.get(name, "no leader reported the running applications") for name in old}
    # An application whose driver runs outside the cluster has no process on the hosts while it has no executors.
    for application in leader["applications"]:
        for name, installed in leader["installed"].items():
            if application["name"] not in services and installed <= application["started"] <= leader["activated"]:
                found.setdefault(name, f"{application['id']} started before the last change of packages")
    return {name: found[name] for name in old if name in found}
