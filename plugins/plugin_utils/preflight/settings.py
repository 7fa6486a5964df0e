"""Preflight rules for Spark's configuration: spark_defaults, spark_daemon_properties and spark_environment. No I/O.

The rules reuse the validation of `sparkd config`. A setting that a daemon would reject thus fails the run before any host is changed.
"""

from collections.abc import Iterable, Iterator, Mapping

from ...module_utils.formatting import format_name_list
from ...module_utils.install.settings.property_text import flatten_properties
from ...module_utils.option_values import as_bool, as_list
from ...module_utils.sparkd.config.files import MIN_SECRET_BYTES
from ...module_utils.sparkd.config.keys import BY_NAME, JWS_FILTER, JWS_KEY, Role, find_key, keys_for_role
from ...module_utils.sparkd.config.security_keys import USERS_FILE, WEB_KEY_FILE
from ...module_utils.sparkd.config.sources import InvalidValue, Layer, parse_config_layers
from ...module_utils.sparkd.core.cluster_secrets import SEPARATOR
from ...module_utils.sparkd.util.master_names import match_master_urls
from ..install.settings.key_values import non_default_sparkd_options, replace_keys_with_variables, variables_to_properties
from ..variable_keys import SPARKD_OPTIONS
from . import owned
from .lines import minor_version
from .model import NOT_SHOWN, Inventory, Problem, find_typo_correction, format_value
from .owned import ZOO_CFG, variable_as_mapping

GROUPS: tuple[tuple[Role, str], ...] = (("master", "spark_masters"), ("worker", "spark_workers"))

#: Spark-style property names that users often try but that have no effect, each with the inventory variable to suggest instead.
VARIABLES = {"spark.master.host": "cluster_address", "spark.worker.host": "cluster_address", "spark.worker.dir": "spark_work_dir"}
#: The variables whose values sparkd's parsers validate. Other rules validate the remaining variables, such as ports and paths.
VALIDATED = (
    *("cluster_address", "spark_public_dns", "spark_worker_memory", "spark_zookeeper_dir", "sparkd_rest_key"),
    *("spark_worker_timeout_s", "spark_recovery_timeout_s", "spark_session_timeout_ms"),
)
#: sparkd's parsers also validate these variables, unless the value is 0, which the roles do not pass to sparkd.
VALIDATED_UNLESS_ZERO = ("spark_silence_timeout_s", "spark_short_lease_ms")


def check_daemon_settings(inventory: Inventory) -> list[Problem]:
    """Return the problems with settings that the daemons would reject or silently ignore."""
    hosts = [host for host in inventory.spark_hosts() if inventory.host_variable(host, "spark_daemons") == "sparkd"]
    refused = [
        *_check_zookeeper_properties(inventory),
        *_check_forget_masters_option(inventory),
        *(_check_settings_sparkd_rejects(inventory, hosts) if hosts else ()),
        *_check_rest_authentication(inventory, bool(hosts)),
        *_check_secrets_can_rotate(inventory, bool(hosts)),
        *_check_cluster_secret(inventory, hosts),
    ]
    named = {problem.variable for problem in refused}
    found = [*(problem for problem in owned.check_conflicting_settings(inventory) if problem.variable not in named), *refused]
    known = {problem.variable for problem in found}
    return [*found, *(problem for problem in _check_unimplemented_settings(inventory, hosts) if problem.variable not in known)]


def _check_zookeeper_properties(inventory: Inventory) -> Iterator[Problem]:
    """Find entries of zookeeper_properties that duplicate a setting of the role, or that the bundled ZooKeeper does not support."""
    for value, hosts in inventory.group_hosts_by_value("zookeeper_properties", inventory.zookeeper_hosts()):
        for name, wanted in flatten_properties(value).items() if isinstance(value, Mapping) else ():
            if name in ZOO_CFG or name.startswith("server."):
                variable = ZOO_CFG.get(name, "the group zookeeper")
                yield Problem(
                    hosts,
                    f"zookeeper_properties, {name}",
                    format_value(name, wanted),
                    "The role already writes this setting to zoo.cfg.",
                    f"set {variable} instead." if variable else "remove the setting, because the project requires a fixed value.",
                )

    inside = [host for host in inventory.zookeeper_hosts() if inventory.host_variable(host, "zookeeper_source") == "spark"]
    for value, hosts in inventory.group_hosts_by_value("zookeeper_properties", inside):
        if isinstance(value, Mapping) and "metricsProvider.className" in flatten_properties(value):
            yield Problem(
                hosts,
                "zookeeper_properties, metricsProvider.className",
                format_value("", flatten_properties(value)["metricsProvider.className"]),
                "The ZooKeeper bundled with Spark lacks this class and would not start.",
                "set zookeeper_source: archive, which includes the class.",
            )


def _sparkd_config_layers(inventory: Inventory, host: str, role: Role) -> list[Layer]:
    """Return the configuration layers that sparkd would read on a host, highest precedence first."""
    environment = {entry.name: entry for entry in owned.environment_settings(inventory, host) if entry.value}
    found: list[Layer] = [
        {entry.name: (entry.value or "", entry.source) for entry in owned.java_option_properties(inventory, host, (role,))},
        {
            name: (value, "spark_daemon_properties")
            for name, value in flatten_properties(variable_as_mapping(inventory, host, "spark_daemon_properties")).items()
        },
        {
            key.name: (entry.value or "", f"{entry.source}, {entry.name}")
            for key in keys_for_role(role)
            if (entry := environment.get(key.environment_variable()))
        },
    ]
    nonzero = [variable for variable in VALIDATED_UNLESS_ZERO if inventory.host_variable(host, variable) not in (0, "0")]
    own = {
        name: (value, variable)
        for variable in (*VALIDATED, *nonzero)
        if inventory.host_variable(host, variable) not in (None, "")
        for name, value in variables_to_properties(inventory.values[host], variable).items()
    }
    own |= {name: (value, SPARKD_OPTIONS[name]) for name, value in non_default_sparkd_options(inventory.values[host], role).items()}
    defaults = flatten_properties(variable_as_mapping(inventory, host, "spark_defaults"))
    return [*found, own, {name: (value, "spark_defaults") for name, value in defaults.items() if name.startswith("spark.")}]


def _check_settings_sparkd_rejects(inventory: Inventory, hosts: Iterable[str]) -> Iterator[Problem]:
    """Find the settings that sparkd would reject."""
    inside = set(hosts)
    found: dict[tuple[str, str, str, str], list[str]] = {}
    protecting: set[str] = set()
    for role, group in GROUPS:
        for host in inventory.hosts_in_group(group):
            if host not in inside:
                continue
            judged = parse_config_layers(role, _sparkd_config_layers(inventory, host, role), {})
            protecting |= {mistake.name for mistake in judged.unprotected}
            for mistake in (*judged.problems, *judged.unprotected):
                if isinstance(mistake, InvalidValue) and mistake.name not in owned.KNOWN_AS:
                    named = found.setdefault((mistake.name, mistake.text, mistake.source, mistake.allowed), [])
                    if host not in named:
                        named.append(host)
    for (name, value, source, allowed), named in found.items():
        place, why = source.partition(", under its old name")[0], _reword_sparkd_reason(inventory, allowed)
        yield Problem(
            tuple(named),
            place if place.endswith(name) or ", SPARK_" in place else f"{place}, {name}",
            format_value(name, value),
            f"This security setting would have no effect: {why}."
            if name in protecting
            else f"sparkd does not start with this setting: {why}.",
            _suggest_setting_fix(inventory, name, place.partition(",")[0], f"not supported: {allowed}" if name in protecting else allowed),
        )


def _check_unimplemented_settings(inventory: Inventory, hosts: Iterable[str]) -> Iterator[Problem]:
    """Warn about settings that sparkd accepts but does not implement."""
    inside = set(hosts)
    found: dict[tuple[str, str, str, str], dict[str, None]] = {}
    for role, group in GROUPS:
        for host in inventory.hosts_in_group(group):
            for ignored in parse_config_layers(role, _sparkd_config_layers(inventory, host, role), {}).missing if host in inside else ():
                found.setdefault((ignored.name, ignored.text, ignored.source, ignored.allowed), {})[host] = None
    for (name, value, source, why), named in found.items():
        yield Problem(
            tuple(named),
            source if source.endswith(name) else f"{source}, {name}",
            format_value(name, value),
            f"This setting has no effect with sparkd: {_reword_sparkd_reason(inventory, why)}.",
            f"remove it from {source.partition(',')[0]}{_apache_daemons_hint(inventory)}.",
            warning=True,
        )


def _suggest_setting_fix(inventory: Inventory, name: str, variable: str, allowed: str) -> str:
    if not allowed.startswith("not supported:") and find_key(name) is not None:
        return "correct the value, which is a number of milliseconds." if variable.endswith("_ms") else "correct the value."
    if find_key(name) is None:
        ours = VARIABLES.get(name, name.replace(".", "_"))
        if ours in inventory.specs:
            return f"set {ours} instead."
        meant = find_typo_correction(name, BY_NAME)
        return f"use {meant}, or remove the setting from {variable}." if meant else f"remove the setting from {variable}."
    if variable == "spark_defaults":
        return f"remove the setting from spark_defaults, which masters and workers also read{_apache_daemons_hint(inventory)}."
    return f"remove the setting from {variable}{_apache_daemons_hint(inventory)}."


def _is_variable_enabled(inventory: Inventory, variable: str) -> bool:
    return any(as_bool(inventory.host_variable(host, variable)) for host in inventory.spark_hosts()[:1])


def _apache_daemons_hint(inventory: Inventory) -> str:
    """Return the advice to use Apache's daemons, or an empty string if the cluster's security settings need sparkd."""
    return (
        ""
        if _is_variable_enabled(inventory, "cluster_secure") or _is_variable_enabled(inventory, "zookeeper_tls")
        else ", or set spark_daemons: apache"
    )


def _reword_sparkd_reason(inventory: Inventory, reason: str) -> str:
    """Reword sparkd's reason for rejecting or ignoring a setting, so that its advice names inventory variables."""
    secure = "cluster_secure already provides" if _is_variable_enabled(inventory, "cluster_secure") else "cluster_secure: true provides"
    for key, advice in (
        (WEB_KEY_FILE, "TLS for all web UIs. To use your own CA or certificates, set certificates_web_ca or certificates_provided"),
        (USERS_FILE, "logins. To define the users and their roles, set spark_web_users"),
    ):
        if f"; set {key}" in reason:
            return f"{reason.partition(f'; set {key}')[0]}; {secure} {advice}"
    return reason if reason.startswith("no such key") else str(replace_keys_with_variables(reason))


def _check_forget_masters_option(inventory: Inventory) -> Iterator[Problem]:
    """Reject spark_forget_masters for a master that is still in the inventory."""
    for host in inventory.hosts_in_group("spark_masters"):
        url = f"spark://{inventory.host_variable(host, 'cluster_address')}:{inventory.host_variable(host, 'spark_master_port')}"
        for name in map(str, as_list(inventory.host_variable(host, "spark_forget_masters")) or ()):
            if match_master_urls([url], name):
                problem = f"This is the address of {host}, which is in the group spark_masters."
                fix = f"remove {host} from the group, or run without spark_forget_masters."
                yield Problem((host,), "spark_forget_masters", name, problem, fix)


def _check_cluster_secret(inventory: Inventory, hosts: Iterable[str]) -> Iterator[Problem]:
    """Reject a cluster secret that the daemons cannot load, because a rotation to that secret could never complete."""
    for value, same in inventory.group_hosts_by_value("sparkd_cluster_secret", hosts):
        text = str(value or "").strip()
        if value and (len(text) < MIN_SECRET_BYTES or not text.isascii() or SEPARATOR in text):
            problem = f"The secret must have at least {MIN_SECRET_BYTES} ASCII characters, and no empty line."
            fix = "use the output of `openssl rand -hex 32`, or remove the variable to get a generated value."
            yield Problem(same, "sparkd_cluster_secret", NOT_SHOWN, problem, fix)


def _check_secrets_can_rotate(inventory: Inventory, sparkd: bool) -> Iterator[Problem]:
    """Reject sparkd_rotate for a secret that is set in the inventory. The inventory's value would override the newly generated secret."""
    found: dict[tuple[str, str], list[str]] = {}
    for host in inventory.spark_hosts():
        if not (rotate := as_list(inventory.host_variable(host, "sparkd_rotate"))):
            continue
        if not sparkd:
            problem = "Only sparkd has generated secrets, so nothing would be replaced."
            fix = "run without sparkd_rotate. To replace the REST key of Apache's Master, change it in spark_rest_filters."
            yield Problem((host,), "sparkd_rotate", format_value("", rotate), problem, fix)
            return
        filters = flatten_properties(variable_as_mapping(inventory, host, "spark_rest_filters"))
        for secret, variable, value in (
            ("cluster", "sparkd_cluster_secret", inventory.host_variable(host, "sparkd_cluster_secret")),
            ("spark", "spark_auth_secret", inventory.host_variable(host, "spark_auth_secret")),
            ("rest", "sparkd_rest_key", inventory.host_variable(host, "sparkd_rest_key")),
            ("rest", "spark_rest_filters", filters.get(f"{JWS_FILTER}.secretKey")),
            (
                "rest",
                "spark_daemon_properties",
                flatten_properties(variable_as_mapping(inventory, host, "spark_daemon_properties")).get(JWS_KEY),
            ),
        ):
            if value and secret in rotate:
                found.setdefault((secret, variable), []).append(host)
    for (secret, variable), hosts in found.items():
        yield Problem(
            tuple(hosts),
            "sparkd_rotate",
            secret,
            f"The inventory sets this secret in {variable}, so it would not be replaced.",
            f"put a new secret in {variable} and run without sparkd_rotate, or remove the secret from {variable} and run again.",
        )


def _check_rest_authentication(inventory: Inventory, sparkd: bool) -> Iterator[Problem]:
    """Reject REST submission without an authentication filter, because any client could then run code as the Spark user.

    sparkd always authenticates with its own key and supports only JWSFilter.
    """
    if sparkd:
        for value, hosts in inventory.group_hosts_by_value("spark_rest_filters", inventory.hosts_in_group("spark_masters")):
            unknown = sorted(set(value) - {JWS_FILTER}) if isinstance(value, dict) else []
            if unknown:
                yield Problem(
                    hosts,
                    "spark_rest_filters",
                    format_name_list(unknown),
                    f"sparkd cannot load Java filter classes. It supports only {JWS_FILTER}.",
                    f"remove the filter (sparkd verifies tokens with its own key){_apache_daemons_hint(inventory)}.",
                )
        return
    on = [host for host in inventory.hosts_in_group("spark_masters") if as_bool(inventory.host_variable(host, "spark_rest_enabled", False))]
    unfiltered = [host for host in on if minor_version(inventory.host_variable(host, "spark_version")) == "3.5"]
    if unfiltered:
        yield Problem(
            tuple(unfiltered),
            "spark_rest_enabled",
            "true",
            "Apache's Master in Spark 3.5 ignores spark.master.rest.filters, so any client that reaches the port could run code as the "
            "Spark user.",
            "set spark_rest_enabled: false, or set spark_daemons: sparkd, which requires a token with every Spark version.",
        )
    open_hosts = [host for host in on if host not in unfiltered and not inventory.host_variable(host, "spark_rest_filters")]
    if open_hosts:
        yield Problem(
            tuple(open_hosts),
            "spark_rest_enabled",
            "true",
            "spark_rest_filters is empty, so any client that reaches the port could run code as the Spark user.",
            "set spark_rest_filters (org.apache.spark.ui.JWSFilter with its key, Spark 4.0 and later), or spark_rest_enabled: false.",
        )
