"""Preflight rules for users' Spark and ZooKeeper settings that contradict or weaken the settings of a secure cluster. No I/O."""

import re
from collections.abc import Iterator

from ...module_utils.formatting import format_name_list
from ...module_utils.install.settings.property_text import flatten_properties
from ...module_utils.option_values import as_bool
from . import effective, owned
from .model import Inventory, Problem, format_value
from .security import hosts_with_setting_enabled

_OPEN_REST = "clients could submit and kill drivers without a token"
_SASL = "SASL encryption offers only DES, 3DES and RC4, and sparkd does not implement it"
#: Setting -> its only accepted value, and the consequence of another value.
REQUIRED = {
    "spark.authenticate": ("true", "applications and daemons would not authenticate each other"),
    "spark.network.crypto.enabled": ("true", "Spark's RPC would not be encrypted"),
    "spark.network.crypto.saslFallback": ("false", "a peer could fall back to an unencrypted connection"),
    "spark.network.crypto.authEngineVersion": ("2", "all peers must use the same handshake"),
    "spark.authenticate.enableSaslEncryption": ("false", _SASL),
    "spark.network.sasl.serverAlwaysEncrypt": ("false", _SASL),
    "spark.ssl.rpc.enabled": ("false", "RPC over TLS cannot be combined with Spark's AES encryption"),
    "spark.ssl.ui.enabled": ("true", "any client could read the applications' web UIs"),
    "spark.ssl.ui.needClientAuth": ("true", "any client could read the applications' web UIs"),
    "spark.ssl.historyServer.enabled": ("true", "any client could read the history server"),
    "spark.ssl.historyServer.needClientAuth": ("true", "any client could read the history server"),
    "SPARKD_APACHE_WORKERS": ("false", "any client with Spark's secret could register a worker and receive other users' drivers"),
    "spark.sparkd.rest.allowed": ("", _OPEN_REST),
    "spark.sparkd.rest.openToAll": ("false", _OPEN_REST),
}
#: A pattern for properties that the roles compute -> the variable to set instead.
COMPUTED = {
    r"spark\.authenticate\.secret(\..*)?": "spark_auth_secret",
    r"spark\.network\.crypto\.cipher": "spark_auth_cipher",
    r"spark\.driver\.port": "spark_driver_port",
    r"spark\.(driver\.)?blockManager\.port": "spark_block_manager_port",
    r"spark\.(ssl\.)?ui\.port": "spark_app_ui_port",
    r"spark\.port\.maxRetries": "spark_port_range",
    r"spark\.sparkd\.web\.usersFile": "spark_web_users",
    r"spark\.sparkd\.separateUsers": "spark_separate_users",
    r"spark\.sparkd\.zookeeper\.tls\.enabled": "zookeeper_tls",
    r"spark\.sparkd\.(web|zookeeper)\.tls\..*|spark\.ssl\.(ui|historyServer)\.(key|trust)Store.*": "certificates_provided",
    r"spark\.sparkd\.rest\.keyFile|spark\.org\.apache\.spark\.ui\.JWSFilter\.param\..*": "sparkd_rest_key",
}
#: Another port weakens no protection, so it is only a warning in Connect's properties or in a shell expansion.
_PORT = re.compile(r".*\.port(\.maxRetries)?")
#: The zoo.cfg settings that the role writes for TLS, or that would admit clients without a certificate.
ZOO_CFG_TLS = re.compile(
    r"secureClientPort(Address)?|serverCnxnFactory|sslQuorum|(client\.)?portUnification|ssl\.(quorum\.)?((key|trust)Store\..*|clientAuth)"
)


def check_insecure_settings(inventory: Inventory) -> list[Problem]:
    """Return the problems with the settings of hosts that have cluster_secure or zookeeper_tls."""
    hosts: dict[tuple[owned.Entry, bool], dict[str, None]] = {}  # by entry, and by whether _always_checked_settings lacks the entry
    services: dict[owned.Entry, dict[str, None]] = {}
    for host in filter(inventory.spark_hosts().__contains__, hosts_with_setting_enabled(inventory)):
        strict = _user_properties_before_overrides(inventory, host)
        for entry in strict:
            hosts.setdefault((entry, False), {})[host] = None
        reported = {(entry.name, entry.value) for entry in strict}
        for service, entry in effective.effective_service_settings(inventory, host):
            if (entry.name, entry.value) not in reported:
                hosts.setdefault((entry, True), {})[host] = None
                services.setdefault(entry, {})[service] = None
    problems = []
    for (entry, is_indirect), same in hosts.items():
        if trouble := _insecure_property_problem(entry.name, (entry.value or "").strip()):
            problem = f"{trouble[0]} The value is in effect for {format_name_list(list(services[entry]))}." if is_indirect else trouble[0]
            warning = is_indirect and bool(_PORT.fullmatch(entry.name))
            shown = format_value(entry.name, entry.value)
            problems.append(Problem(tuple(same), f"{entry.source}, {entry.name}", shown, problem, trouble[1], warning))
    return [*problems, *_check_zookeeper_tls_bypass(inventory)]


def _user_properties_before_overrides(inventory: Inventory, host: str) -> list[owned.Entry]:
    """Return the settings that are checked even if another source overrides them."""
    entries = owned.java_option_properties(inventory, host, ("master", "worker", "shuffle", "history"))
    for variable in ("spark_defaults", "spark_daemon_properties", "spark_history_properties"):
        entries += [
            owned.Entry(name, value, variable)
            for name, value in flatten_properties(owned.variable_as_mapping(inventory, host, variable)).items()
        ]
    return entries


def _insecure_property_problem(name: str, value: str) -> tuple[str, str] | None:
    """Return the problem with one property and its fix, or None if a secure cluster can use the property."""
    if name in REQUIRED and value.lower() != REQUIRED[name][0]:
        return f"cluster_secure does not allow this value: {REQUIRED[name][1]}.", "remove the setting."
    if variable := next((variable for pattern, variable in COMPUTED.items() if re.fullmatch(pattern, name)), None):
        return "With cluster_secure, the roles set this property.", f"remove the setting, and use {variable} if the default does not fit."
    if name == "spark.redaction.regex" and not _regex_redacts_auth_secret(value):
        problem = "The pattern does not match spark.authenticate.secret, so web UIs and event logs would show the secret."
        return problem, "append |secret to the pattern."
    return None


def _regex_redacts_auth_secret(pattern: str) -> bool:
    try:
        return bool(re.search(pattern, "spark.authenticate.secret"))
    except re.error:
        return "secret" in pattern  # The pattern uses syntax that only Java supports.


def _check_zookeeper_tls_bypass(inventory: Inventory) -> Iterator[Problem]:
    """Find settings that give access to a TLS ensemble without a client certificate."""
    servers = [host for host in hosts_with_setting_enabled(inventory, "zookeeper_tls") if host in inventory.zookeeper_hosts()]
    for value, hosts in inventory.group_hosts_by_value("zookeeper_properties", servers):
        for name, text in flatten_properties(value).items() if isinstance(value, dict) else ():
            if ZOO_CFG_TLS.fullmatch(name):
                problem = "With zookeeper_tls, the role configures ZooKeeper's TLS."
                yield Problem(hosts, f"zookeeper_properties, {name}", format_value(name, text), problem, "remove the setting.")
    exposed = "needs no credentials, and submitted code can reach it even on loopback."
    if hosts := tuple(host for host in servers if as_bool(inventory.host_variable(host, "zookeeper_admin_enabled", False))):
        yield Problem(hosts, "zookeeper_admin_enabled", "true", f"ZooKeeper's AdminServer {exposed}", "set it to false.")
    options = {host: str(inventory.host_variable(host, "zookeeper_java_opts") or "") for host in servers}
    if hosts := tuple(host for host, text in options.items() if "jmxremote.port" in text and "jmxremote.authenticate=false" in text):
        yield Problem(hosts, "zookeeper_java_opts", "", f"This JMX port {exposed}", "remove the port, or enable JMX authentication.")
