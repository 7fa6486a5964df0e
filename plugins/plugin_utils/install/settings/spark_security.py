"""Compute the Spark properties of a secure cluster: authentication, port ranges and TLS. No I/O."""

import itertools
from collections.abc import Mapping
from typing import Any

type Variables = Mapping[str, Any]

CIPHERS = {"gcm": "AES/GCM/NoPadding", "ctr": "AES/CTR/NoPadding"}
#: Linux assigns this port and higher ports to outgoing connections (net.ipv4.ip_local_port_range).
FIRST_EPHEMERAL_PORT = 32768
#: The prefix of the properties that configure TLS for application UIs.
UI_TLS = "spark.ssl.ui."
#: Hadoop ignores the process's umask, and by default lets every account read a job's tables and other output.
PRIVATE_OUTPUT = {"spark.hadoop.fs.permissions.umask-mode": "077"}


def is_secure(variables: Variables) -> bool:
    """Return whether cluster_secure is on."""
    return bool(variables.get("cluster_secure"))


def has_separate_users(variables: Variables) -> bool:
    """Return whether spark_separate_users is on."""
    return is_secure(variables) and bool(variables.get("spark_separate_users"))


def auth_properties(secret: str, cipher: str) -> dict[str, Any]:
    """Return the properties that authenticate and encrypt Spark's RPC. `cipher` is a key of CIPHERS."""
    return {
        "spark.authenticate": True,
        "spark.authenticate.secret": secret,
        "spark.network.crypto.enabled": True,
        "spark.network.crypto.cipher": CIPHERS[cipher],
        "spark.network.crypto.authEngineVersion": 2,
        # With the fallback, a peer could choose SASL, which does not encrypt.
        "spark.network.crypto.saslFallback": False,
    }


def port_ranges(variables: Variables) -> dict[str, range]:
    """Return the ports that applications may listen on, by variable. The UI range has the HTTP ports followed by the HTTPS ports."""
    size = variables["spark_port_range"]
    sizes = {"spark_driver_port": size, "spark_block_manager_port": size, "spark_app_ui_port": 2 * size}
    return {name: range(variables[name], variables[name] + count) for name, count in sizes.items()}


def port_problems(variables: Variables, cores: int = 0) -> list[str]:
    """Return one message for each problem of the port ranges. `cores` is the size of this host's worker, or 0."""
    size = variables["spark_port_range"]
    # Every core can run a driver, and a driver in cluster mode listens on two ports.
    if size < (needed := max(2 * cores, 2)):
        reason = f"a worker with {cores} cores needs {needed} driver ports" if cores else "a driver needs 2 ports"
        return [f"spark_port_range is {size}, but {reason}. Set it to at least {needed}."]
    ranges = port_ranges(variables)

    def format_port_range(name: str) -> str:
        return f"{name} ({ranges[name][0]}-{ranges[name][-1]})"

    problems = [
        f"The range of {format_port_range(name)} must lie between 1024 and {FIRST_EPHEMERAL_PORT - 1}, "
        f"because Linux uses higher ports for outgoing connections. Change {name}, or lower spark_port_range."
        for name, ports in ranges.items()
        if ports.start < 1024 or ports.stop > FIRST_EPHEMERAL_PORT
    ]
    problems += [
        f"The ranges of {format_port_range(first)} and {format_port_range(second)} overlap. Move one of them, or lower spark_port_range."
        for first, second in itertools.combinations(ranges, 2)
        if ranges[first].start < ranges[second].stop and ranges[second].start < ranges[first].stop
    ]
    return problems


def port_properties(variables: Variables) -> dict[str, Any]:
    """Return the properties that keep drivers, block managers and application UIs within their port ranges."""
    return {
        "spark.driver.port": variables["spark_driver_port"],
        "spark.blockManager.port": variables["spark_block_manager_port"],
        "spark.ui.port": variables["spark_app_ui_port"],
        "spark.port.maxRetries": variables["spark_port_range"] - 1,
    }


def ui_tls_properties(variables: Variables, key_store: str, trust_store: str) -> dict[str, Any]:
    """Return the properties with which an application's UI accepts only the masters' client certificates."""
    password = variables["cluster_store_password"]
    tls = {
        "enabled": True,
        "port": variables["spark_app_ui_port"] + variables["spark_port_range"],
        "protocol": "TLSv1.3",
        "needClientAuth": True,
        "keyStore": key_store,
        "keyStoreType": "PKCS12",
        "keyStorePassword": password,
        "keyPassword": password,
        "trustStore": trust_store,
        "trustStoreType": "PKCS12",
        "trustStorePassword": password,
    }
    return {"spark.ui.reverseProxy": True} | {UI_TLS + name: value for name, value in tls.items()}


def job_properties(variables: Variables, secret: str, ui: dict[str, Any], separate_users: bool) -> dict[str, Any]:
    """Return a job's security properties, on the hosts or in a client bundle. `ui` has the properties of the job's web UI."""
    auth = auth_properties(secret, variables["spark_auth_cipher"])
    return auth | port_properties(variables) | ui | (PRIVATE_OUTPUT if separate_users else {})


def application_properties(variables: Variables) -> dict[str, Any]:
    """Return the properties that a secure cluster adds to spark-defaults.conf."""
    separate = has_separate_users(variables)
    key_store = variables["cluster_application_key_store" if separate else "cluster_host_key_store"]
    ui = ui_tls_properties(variables, key_store, variables["cluster_web_trust_store"])
    properties = job_properties(variables, variables["__sparkd_secrets"]["spark"], ui, separate)
    if separate:
        # spark-env.sh adds each user's own secret. Without a secret, a driver fails before it opens a port.
        del properties["spark.authenticate.secret"]
    return properties


def daemon_properties(variables: Variables) -> dict[str, Any]:
    """Return the properties that a secure cluster adds for all daemons. A daemon ignores the properties of other daemons."""
    separate = has_separate_users(variables)
    # With separate users, Spark's classes still require a secret in the daemons, but no user has that secret.
    return auth_properties(variables["__sparkd_secrets"]["daemons" if separate else "spark"], variables["spark_auth_cipher"]) | {
        **({"spark.sparkd.separateUsers": True} if separate else {}),
        "spark.sparkd.stateDir": f"{variables['cluster_master_state_dir']}/sparkd",
        "spark.sparkd.web.tls.caFile": variables["cluster_web_ca"],
        "spark.sparkd.web.tls.keyFile": variables["cluster_host_web_key"],
        "spark.sparkd.web.usersFile": variables["cluster_master_users_file"],
        # The web UI also accepts tokens, so the masters need these keys even if the REST server is off.
        "spark.sparkd.rest.keyFile": variables["cluster_sparkd_rest_key"],
        "spark.org.apache.spark.ui.JWSFilter.param.keysFile": variables["cluster_sparkd_rest_keys"],
    }


def master_property_overrides(variables: Variables) -> dict[str, Any]:
    """Return the daemon properties for which a master has another value than the worker on the same host."""
    return {
        "spark.sparkd.secretFile": variables["cluster_master_secret"],
        "spark.sparkd.web.tls.keyFile": variables["cluster_master_web_key"],
    }
