"""Derive from the inventory what preflight must check on each host. No I/O."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import runtimes
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.survey import PYTHON_LINK
from ansible_collections.spark_ha.standalone.plugins.module_utils.option_values import as_bool, as_int
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight import (
    accounts,
    auto_size,
    connectors,
    foreign,
    launcher,
    network_ports,
    port_ranges,
    security_switch,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight import defaults as preflight_defaults
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight import paths as preflight_paths
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.model import Inventory
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.rules import listeners

#: Requirements that the module preflight_host takes unchanged.
_PASSED_THROUGH = (
    "foreign",
    "storage",
    "paths",
    "myid_file",
    "java_home",
    "sparkd_python",
    "units",
    "tmp_dir",
    "spark_root",
    "spark_home",
    "master_page",
    "security",
    "launcher",
    "accounts",
)


def plan(inventory: Inventory) -> dict[str, Any]:
    """Return the requirements of all cluster hosts in a compact form, which ``requirements_of`` expands.

    Hosts with equal requirements share one entry of ``profiles``, and the names that hosts must resolve are listed once.
    """
    profiles: list[dict[str, Any]] = []
    indexes: dict[str, int] = {}
    hosts = {}
    for host in inventory.cluster_hosts():
        profile = _profile(inventory, host)
        hosts[host] = indexes.setdefault(repr(profile), len(profiles))
        if hosts[host] == len(profiles):
            profiles.append(profile)
    names = {}
    if any(profile["resolves_names"] for profile in profiles):
        addresses = ((inventory.get(host, "cluster_address"), inventory.get(host, "cluster_ip")) for host in hosts)
        names = {name: str(address or "") for name, address in addresses if name}
    return {"profiles": profiles, "hosts": hosts, "names": names}


def requirements_of(planned: Mapping[str, Any], host: str) -> dict[str, Any]:
    """Return one host's requirements from the result of ``plan``. A host outside the cluster has none."""
    if host not in planned["hosts"]:
        return {}
    profile = planned["profiles"][planned["hosts"][host]]
    return {**profile, "names": planned["names"] if profile.get("resolves_names") else {}}


def probe_arguments(required: Mapping[str, Any]) -> dict[str, Any]:
    """Return the arguments of the module preflight_host that measure a host's requirements."""
    return {
        **{name: required[name] for name in _PASSED_THROUGH if name in required},
        "ports": [entry["port"] for entry in required.get("ports", ())],
        "names": list(required.get("names", ())),
        "programs": list(required.get("programs", ())),
    }


def _profile(inventory: Inventory, host: str) -> dict[str, Any]:
    get = inventory.values[host].get
    spark = host in inventory.spark_hosts()
    ensemble = host in inventory.ensemble()
    master = host in inventory.members("spark_masters")
    sparkd = spark and get("spark_daemons") == "sparkd"
    paths = [get(name) for name in ("spark_install_root", "spark_state_dir", "spark_log_dir") if spark]
    paths += [get("sparkd_install_root")] if sparkd else []
    paths += [get(name) for name in ("zookeeper_install_root", "zookeeper_data_dir", "zookeeper_data_log_dir") if ensemble]
    python = str(get("spark_python") or "")
    if python.startswith("."):
        python = ""  # A relative path refers to a Python that each application ships in an archive. It cannot be checked on the host.
    roots = [*(["spark_install_root"] if spark else []), *(["sparkd_install_root"] if sparkd else [])]
    labelled = {name: str(get(name)) for name in roots if get(name)}
    labelled |= {"java_home": f"{get('java_home')}/bin/java"} if get("java_home") else {}
    labelled |= {"spark_user_home": f"{get('spark_user_home')}/.ssh"} if spark and get("spark_user_home") else {}
    debian_sources = {**({"scala_source": "distribution"} if spark else {}), **({"zookeeper_source": "package"} if ensemble else {})}
    # A new master has no client certificate yet, so the role certificates checks an external ensemble that uses TLS.
    probes_ensemble = master and get("spark_recovery_mode") == "ZOOKEEPER" and not as_bool(get("zookeeper_tls", False))
    return {
        "runtimes": runtimes.request(get, inventory.lines),
        "spark_python": python if spark else "",
        # SELinux must let systemd and sshd use these paths.
        "labelled": labelled,
        "debian_sources": {name: value for name, value in debian_sources.items() if get(name) == value},
        "external": ",".join(map(str, get("zookeeper_external") or [])) if probes_ensemble else "",
        # Whether ZooKeeper must allow the command "cons". Only the latchkeeper (the failover helper of an Apache master) uses it.
        "sessions": get("spark_daemons") != "sparkd" and as_bool(get("spark_master_fencing", True)),
        "sparkd_python": str(get("sparkd_python") or "") if sparkd else "",
        "ports": [{"port": port, "variable": variable, "what": what} for port, variable, what, _ in listeners(inventory, host)],
        "paths": sorted({str(path) for path in paths if path}),
        "resolves_names": not as_bool(get("names_manage_etc_hosts", True)),
        "spark_version": str(get("spark_version", "")) if spark else "",
        # Preflight warns if this value differs from the running daemon implementation. It is empty during migrate.yml, which changes
        # the implementation on purpose.
        "daemons": str(get("spark_daemons") or "") if spark and not get("migrate_to") else "",
        "migrating": bool(get("migrate_to")),
        # Each program maps to the variable that names it.
        "programs": {python: "spark_python"} if spark and python not in ("", PYTHON_LINK) else {},
        # Skip the check of the temporary directory if spark_defaults sets java.io.tmpdir, because the JVM then uses another directory.
        "tmp_dir": str(get("spark_tmp_dir") or "/tmp") if spark and "java.io.tmpdir" not in str(get("spark_defaults")) else "",  # noqa: S108
        "master_page": f"{get('cluster_address') or host}:{get('spark_master_webui_port')}" if master else "",
        "accept_application_loss": bool(as_bool(get("accept_application_loss", False))),
        "spark_root": str(get("spark_install_root") or "") if spark else "",
        "spark_home": str(get("spark_home") or "") if spark else "",
        "units": ["spark-master.service", "spark-worker.service"] if spark else [],
        "extra_versions": [str(version) for version in get("spark_extra_versions") or []] if spark else [],
        "connect": host in inventory.members("spark_connect"),
        "s3_event_logs": connectors.unsupported(inventory, host, "spark_history_dir") if host in inventory.members("spark_history") else "",
        "accounts": accounts.request(inventory, host),
        "shared_directories": accounts.shared_directories(inventory, host),
        "foreign": foreign.request(inventory, host),
        "security": security_switch.request(inventory, host),
        "launcher": launcher.request(inventory, host),
        "port_ranges": port_ranges.request(inventory, host),
        "layout": {"master": master, "conf_dir": str(get("spark_conf_dir"))},
        "network": network_ports.request(inventory, host),
        "sizes": preflight_defaults.request(inventory, host),
        "auto_size": auto_size.request(inventory, host),
        "storage": preflight_paths.request(inventory, host),
        "java_home": str(get("java_home") or ""),
        "java_version": as_int(get("java_version")) or 0,
        "myid": as_int(get("zookeeper_myid")) or 0 if ensemble else 0,
        "myid_file": f"{get('zookeeper_data_dir')}/myid" if ensemble and get("zookeeper_data_dir") else "",
    }
