"""Derive from a host's variables the locations that this project uses. No I/O.

The result is plain data, because it is sent to the host.
"""

from __future__ import annotations

import posixpath
from collections.abc import Collection, Iterable, Mapping
from typing import Any

from ..option_values import as_bool
from ..service_definitions import (
    LAUNCHER_UNITS,
    SPARK_SERVICES,
    TIMER_UNITS,
    WORKER,
    ZOOKEEPER,
    Get,
    host_timers,
    host_units,
    uses_job_launcher,
)

Claim = dict[str, Any]

UNIT_DIRECTORY = "/etc/systemd/system"
SPARK_UNITS = (*(unit for service in SPARK_SERVICES for unit in service.units), *LAUNCHER_UNITS, *TIMER_UNITS)
ZOOKEEPER_UNIT = ZOOKEEPER.main_unit
#: The directories of a secure cluster's masters (cluster_secure_state_dir and cluster_secure_secrets_dir).
SECURE_MASTER_DIRECTORIES = ("/var/lib/spark-master", "/etc/spark-master")
#: Stored by 0.2.0 or earlier: these configuration files, without an ownership record. Do not add newer files here. The host_files
#: module records the ownership of a file when it writes the file.
SPARK_FILES = (
    *("spark-env.sh", "spark-defaults.conf", "workers", "slaves", "log4j2.properties", "log4j2-daemon.properties"),
    *("daemon-secrets.opts", "history.opts", "latchkeeper.json"),
)
ZOOKEEPER_FILES = ("zoo.cfg", "log4j.properties", "log4j2.properties", "logback.xml")


def spark_units_for_groups(get: Get, groups: Collection[str]) -> list[str]:
    """Return the Spark units that a host in these groups runs."""
    launcher = LAUNCHER_UNITS if WORKER.group in groups and uses_job_launcher(get) else ()
    timers = [unit for timer in host_timers(groups, get) for unit in timer.timer_and_service_units]
    return [unit for unit in (*host_units(groups, get), *launcher, *timers) if unit != ZOOKEEPER_UNIT]


def build_spark_claims(get: Get, units: Collection[str], scala_line: str = "") -> dict[str, Any]:
    """Return the user account and the paths that Spark, Scala and sparkd use on the host."""
    root, conf, scala_root = (
        _normalize_absolute_path(get("spark_install_root")),
        _normalize_absolute_path(get("spark_conf_dir")),
        posixpath.dirname(_normalize_absolute_path(get("scala_home"))),
    )
    versions = [f"{root}/spark-{version}" for version in (get("spark_version"), *(get("spark_extra_versions") or ()))]
    scala = f"{scala_root}/scala-{get('scala_version') or scala_line + '.*[0-9]'}" if get("scala_source") == "archive" else ""
    # site.yml always writes java-opts, and appends the content from spark_conf_files.
    extra_files = dict.fromkeys(["java-opts", *_conf_file_names(get("spark_conf_files"))])
    claims = [
        *_unit_file_claims(units),
        *_claims_from_variables(get, "installation", "spark_install_root"),
        _build_claim("installation", scala_root, "scala_home"),
        *(_build_claim("version", path, "spark_install_root") for path in versions if root),
        _build_claim("version", scala, "scala_home"),
        *_claims_from_variables(get, "link", "spark_home", "scala_home"),
        *_claims_from_variables(get, "configuration", "spark_conf_dir"),
        *(_build_claim("file", f"{conf}/{name}", "spark_conf_dir") for name in SPARK_FILES if conf),
        *(_build_claim("extra file", f"{conf}/{name}", "spark_conf_files") for name in extra_files if conf),
        *_claims_from_variables(get, "data", "spark_state_dir", "spark_work_dir", "spark_local_dir", "spark_log_dir"),
        *_claims_from_variables(get, "data", *(name for service in SPARK_SERVICES if service.main_unit in units for name in service.data)),
        *_claims_from_variables(get, "recovery", "spark_recovery_directory"),
    ]
    if get("spark_daemons") == "sparkd":
        claims += [*_claims_from_variables(get, "installation", "sparkd_install_root"), *_claims_from_variables(get, "link", "sparkd_home")]
        claims += [_build_claim("link", "/usr/local/bin/sparkd", "")]
    accounts = [f"group:{get('spark_jobs_group')}"] if LAUNCHER_UNITS[0] in units else []
    if as_bool(get("cluster_secure")):
        accounts.append(f"group:{get('spark_submit_group')}")
        if "spark-shuffle.service" in units and as_bool(get("spark_separate_users")):
            accounts += ["user:spark-shuffle", "group:spark-shuffle"]
        if "spark-master.service" in units:
            accounts += [f"{kind}:{get('spark_master_user')}" for kind in ("user", "group")]
            claims += [_build_claim("data", path, "") for path in SECURE_MASTER_DIRECTORIES]
    return {
        "other_accounts": accounts,
        "user": str(get("spark_user") or ""),
        "group": str(get("spark_group") or ""),
        "user_home": _normalize_absolute_path(get("spark_user_home")),
        "root": root,
        "home": _normalize_absolute_path(get("spark_home")),
        "conf": conf,
        "secrets": _normalize_absolute_path(get("sparkd_secrets_dir")),
        "shared_recovery": bool(as_bool(get("spark_recovery_shared"))),
        "environment": {"SPARK_HOME": _normalize_absolute_path(get("spark_home")), "SPARK_CONF_DIR": conf},
        # These directories may be inside a data directory. Their content is not a conflict, even if other users wrote it.
        "nested": [
            path
            for name in ("spark_history_dir", "spark_warehouse_dir", "spark_tmp_dir", "sparkd_secrets_dir")
            if (path := _normalize_absolute_path(get(name)))
        ],
        "claims": [claim for claim in claims if claim["path"]],
    }


def build_zookeeper_claims(get: Get) -> dict[str, Any]:
    """Return the user account and the paths that ZooKeeper uses on the host."""
    root, conf = _normalize_absolute_path(get("zookeeper_install_root")), _normalize_absolute_path(get("zookeeper_conf_dir"))
    claims = [
        *_unit_file_claims([ZOOKEEPER_UNIT]),
        *_claims_from_variables(get, "installation", "zookeeper_install_root"),
        *_claims_from_variables(get, "link", "zookeeper_home"),
        *_claims_from_variables(get, "configuration", "zookeeper_conf_dir"),
        *(_build_claim("file", f"{conf}/{name}", "zookeeper_conf_dir") for name in ZOOKEEPER_FILES if conf),
        _build_claim("file", "/etc/profile.d/zookeeper.sh", ""),
        *_claims_from_variables(get, "data", *ZOOKEEPER.data),
    ]
    return {
        "user": str(get("zookeeper_user") or ""),
        "group": str(get("zookeeper_user") or ""),
        "user_home": _normalize_absolute_path(get("zookeeper_data_dir")),
        "root": root,
        "home": _normalize_absolute_path(get("zookeeper_home")),
        "conf": conf,
        "environment": {"ZOOKEEPER_HOME": _normalize_absolute_path(get("zookeeper_home"))},
        "nested": [],
        "claims": claims,
    }


def _normalize_absolute_path(value: Any) -> str:
    """Return a normalized absolute path, or an empty string for any other value."""
    text = str(value or "").removeprefix("file:")
    return posixpath.normpath(f"/{text.lstrip('/')}") if text.startswith("/") else ""


def _build_claim(kind: str, path: str, variable: str) -> Claim:
    return {"kind": kind, "path": path, "variable": variable}


def _unit_file_claims(names: Iterable[str]) -> list[Claim]:
    return [_build_claim("unit", f"{UNIT_DIRECTORY}/{name}", "") for name in names]


def _claims_from_variables(get: Get, kind: str, *variables: str) -> list[Claim]:
    """Return a claim (a path that this project uses, with its kind and variable) for each path in these variables."""
    values = {name: get(name) for name in variables}
    paths = [
        (name, _normalize_absolute_path(item)) for name, value in values.items() for item in (value if isinstance(value, list) else [value])
    ]
    return [_build_claim(kind, path, name) for name, path in paths if path]


def _conf_file_names(files: Any) -> list[str]:
    """Return the names of the files in spark_conf_files."""
    return [str(name) for name in files] if isinstance(files, Mapping) else []
