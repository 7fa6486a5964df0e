"""Derive from the inventory what preflight must check on each host. No I/O."""

from typing import cast

from ...module_utils.option_values import as_bool, as_int
from ...module_utils.preflight.schema.request import (
    ClusterPlan,
    LayoutRequest,
    ProbeArguments,
    Profile,
    RequiredPort,
    Requirements,
    RuntimesRequest,
)
from ...module_utils.sparkd import __version__
from ..install.software import runtimes
from ..install.software.survey import PYTHON_LINK
from . import accounts, auto_size, connectors, foreign, host_settings, launcher, network_ports, port_ranges, security_switch
from . import defaults as preflight_defaults
from . import paths as preflight_paths
from .model import Inventory
from .rules import host_listening_ports


def build_cluster_requirements(inventory: Inventory) -> ClusterPlan:
    """Return the requirements of all cluster hosts in a compact form, which ``host_requirements`` expands.

    Hosts with equal requirements share one entry of ``profiles``, and the names that hosts must resolve are listed once.
    """
    profiles: list[Profile] = []
    indexes: dict[str, int] = {}
    hosts = {}
    for host in inventory.cluster_hosts():
        profile = _build_host_requirements(inventory, host)
        hosts[host] = indexes.setdefault(repr(profile), len(profiles))
        if hosts[host] == len(profiles):
            profiles.append(profile)
    names = {}
    if any(profile["resolves_names"] for profile in profiles):
        addresses = ((inventory.host_variable(host, "cluster_address"), inventory.host_variable(host, "cluster_ip")) for host in hosts)
        names = {name: str(address or "") for name, address in addresses if name}
    digests = host_settings.settings_digests_by_host(inventory, __version__)
    return {"profiles": profiles, "hosts": hosts, "names": names, "settings": " ".join(digests[host] for host in sorted(hosts))}


def settings_digests_by_host(planned: ClusterPlan) -> dict[str, str]:
    """Return the digest of each host's settings from the result of ``build_cluster_requirements``."""
    return dict(zip(sorted(planned["hosts"]), planned["settings"].split(), strict=True))


def host_requirements(planned: ClusterPlan, host: str) -> Requirements:
    """Return one host's requirements from the result of ``build_cluster_requirements``.

    The result is empty for a host outside the cluster.
    """
    if host not in planned["hosts"]:
        return cast(Requirements, {})
    profile = planned["profiles"][planned["hosts"][host]]
    return {**profile, "names": planned["names"] if profile["resolves_names"] else {}}


def build_host_probe_arguments(required: Requirements) -> ProbeArguments:
    """Return the arguments of the module preflight_host that measure a host's requirements."""
    if not required:
        return ProbeArguments(ports=[], names=[], programs=[])
    return ProbeArguments(
        foreign=required["foreign"],
        storage=required["storage"],
        paths=required["paths"],
        myid_file=required["myid_file"],
        java_home=required["java_home"],
        sparkd_python=required["sparkd_python"],
        units=required["units"],
        tmp_dir=required["tmp_dir"],
        spark_root=required["spark_root"],
        spark_home=required["spark_home"],
        master_page=required["master_page"],
        security=required["security"],
        launcher=required["launcher"],
        accounts=required["accounts"],
        ports=[entry["port"] for entry in required["ports"]],
        names=list(required["names"]),
        programs=list(required["programs"]),
    )


class _Host:
    """A host's variables, and the software that the inventory assigns to the host."""

    def __init__(self, inventory: Inventory, name: str) -> None:
        self.name = name
        self.get = inventory.values[name].get
        self.has_spark = name in inventory.spark_hosts()
        self.has_sparkd = self.has_spark and self.get("spark_daemons") == "sparkd"
        self.has_zookeeper = name in inventory.zookeeper_hosts()
        self.is_master = name in inventory.hosts_in_group("spark_masters")
        self.is_history = name in inventory.hosts_in_group("spark_history")

    def variable_text(self, variable: str) -> str:
        """Return a variable as text, which is empty if the variable is not set."""
        return str(self.get(variable) or "")

    def variable_text_if_spark_host(self, variable: str) -> str:
        """Return a variable as text, which is empty on a host without Spark."""
        return self.variable_text(variable) if self.has_spark else ""


def _build_host_requirements(inventory: Inventory, name: str) -> Profile:
    """Return a host's requirements. They are stored in a task's result, so they must not contain secrets."""
    host = _Host(inventory, name)
    is_migrating = bool(host.get("migrate_to"))
    return Profile(
        runtimes=cast(RuntimesRequest, runtimes.runtime_requirements(host.get, inventory.lines)),
        spark_python=_pyspark_interpreter_path(host),
        labelled=_selinux_paths(host),
        debian_sources=_debian_only_settings(host),
        external=_external_zookeeper_to_probe(host),
        sessions=_needs_zookeeper_cons_command(host),
        sparkd_python=host.variable_text("sparkd_python") if host.has_sparkd else "",
        ports=[RequiredPort(port=port, variable=variable, what=what) for port, variable, what, _ in host_listening_ports(inventory, name)],
        paths=_paths_to_check_for_free_space(host),
        resolves_names=not as_bool(host.get("names_manage_etc_hosts", True)),
        spark_version=host.variable_text_if_spark_host("spark_version"),
        # Preflight warns if this value differs from the running daemon implementation, which migrate.yml changes on purpose.
        daemons="" if is_migrating else host.variable_text_if_spark_host("spark_daemons"),
        migrating=is_migrating,
        programs=_required_programs(host),
        tmp_dir=_java_tmp_dir(host),
        master_page=_master_web_endpoint(host),
        accept_application_loss=bool(as_bool(host.get("accept_application_loss", False))),
        spark_root=host.variable_text_if_spark_host("spark_install_root"),
        spark_home=host.variable_text_if_spark_host("spark_home"),
        units=["spark-master.service", "spark-worker.service"] if host.has_spark else [],
        extra_versions=_extra_spark_versions(host),
        connect=name in inventory.hosts_in_group("spark_connect"),
        s3_event_logs=connectors.s3_location_without_connector(inventory, name, "spark_history_dir") if host.is_history else "",
        native_engine=connectors.needs_native_engine_cpu(inventory, name),
        accounts=accounts.required_accounts(inventory, name),
        shared_directories=accounts.shared_directories(inventory, name),
        foreign=foreign.build_probe_request(inventory, name),
        security=security_switch.required_security_settings(inventory, name),
        launcher=launcher.build_probe_request(inventory, name),
        port_ranges=port_ranges.build_port_ranges_request(inventory, name),
        layout=LayoutRequest(master=host.is_master, conf_dir=str(host.get("spark_conf_dir"))),
        network=network_ports.required_ports(inventory, name),
        sizes=preflight_defaults.collect_size_settings(inventory, name),
        auto_size=auto_size.build_sizing_request(inventory, name),
        accept_new_defaults=bool(as_bool(host.get("accept_new_defaults", False))),
        storage=preflight_paths.build_storage_request(inventory, name),
        java_home=host.variable_text("java_home"),
        java_version=as_int(host.get("java_version")) or 0,
        myid=(as_int(host.get("zookeeper_myid")) or 0) if host.has_zookeeper else 0,
        myid_file=_zookeeper_myid_path(host),
    )


def _pyspark_interpreter_path(host: _Host) -> str:
    python = host.variable_text_if_spark_host("spark_python")
    # A relative path refers to a Python that each application ships in an archive. It cannot be checked on the host.
    return "" if python.startswith(".") else python


def _required_programs(host: _Host) -> dict[str, str]:
    python = _pyspark_interpreter_path(host)
    return {} if python in ("", PYTHON_LINK) else {python: "spark_python"}


def _selinux_paths(host: _Host) -> dict[str, str]:
    """Return the paths that SELinux must let systemd and sshd use, by variable."""
    candidates = (
        ("spark_install_root", "", host.has_spark),
        ("sparkd_install_root", "", host.has_sparkd),
        ("java_home", "/bin/java", True),
        ("spark_user_home", "/.ssh", host.has_spark),
    )
    return {variable: host.variable_text(variable) + suffix for variable, suffix, applies in candidates if applies and host.get(variable)}


def _debian_only_settings(host: _Host) -> dict[str, str]:
    """Return the settings that need the packages of Debian or Ubuntu."""
    sources = {}
    if host.has_spark and host.get("scala_source") == "distribution":
        sources["scala_source"] = "distribution"
    if host.has_zookeeper and host.get("zookeeper_source") == "package":
        sources["zookeeper_source"] = "package"
    return sources


def _external_zookeeper_to_probe(host: _Host) -> str:
    """Return the connection string of the external ensemble that this host must probe, or an empty string."""
    if not host.is_master or host.get("spark_recovery_mode") != "ZOOKEEPER":
        return ""
    # A new master has no client certificate yet, so the role certificates checks an external ensemble that uses TLS.
    if as_bool(host.get("zookeeper_tls", False)):
        return ""
    return ",".join(map(str, host.get("zookeeper_external") or []))


def _needs_zookeeper_cons_command(host: _Host) -> bool:
    """Return whether ZooKeeper must allow the command "cons". Only the latchkeeper of an Apache master uses it."""
    return host.get("spark_daemons") != "sparkd" and bool(as_bool(host.get("spark_master_fencing", True)))


def _paths_to_check_for_free_space(host: _Host) -> list[str]:
    variables = []
    if host.has_spark:
        variables += ["spark_install_root", "spark_state_dir", "spark_log_dir"]
    if host.has_sparkd:
        variables += ["sparkd_install_root"]
    if host.has_zookeeper:
        variables += ["zookeeper_install_root", "zookeeper_data_dir", "zookeeper_data_log_dir"]
    return sorted({host.variable_text(variable) for variable in variables if host.get(variable)})


def _java_tmp_dir(host: _Host) -> str:
    # If spark_defaults sets java.io.tmpdir, the JVM uses another directory.
    if not host.has_spark or "java.io.tmpdir" in host.variable_text("spark_defaults"):
        return ""
    return host.variable_text("spark_tmp_dir") or "/tmp"  # noqa: S108


def _master_web_endpoint(host: _Host) -> str:
    address = host.variable_text("cluster_address") or host.name
    return f"{address}:{host.get('spark_master_webui_port')}" if host.is_master else ""


def _extra_spark_versions(host: _Host) -> list[str]:
    if not host.has_spark:
        return []
    return [str(version) for version in host.get("spark_extra_versions") or []]


def _zookeeper_myid_path(host: _Host) -> str:
    directory = host.variable_text("zookeeper_data_dir")
    return f"{directory}/myid" if host.has_zookeeper and directory else ""
