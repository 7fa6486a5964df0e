"""Apply the host's security settings to a driver at launch. No I/O.

A stored submission can be older than the cluster's current secret, or can name files on the submitter's host. The worker therefore replaces
the submission's security settings with its own.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from ...core.values import DriverDescription, RunAs
from ...rpc.spark.auth_settings import AUTHENTICATE, auth_properties
from ...rpc.spark.messages import Command
from ...settings import SparkAuth
from .launch import filter_properties, option_property_name, override_properties

#: Prefixes of the properties that the host decides on a secure cluster, in addition to spark.authenticate.
AUTH_PREFIXES = ("spark.authenticate.", "spark.network.crypto.")
#: The prefix of the TLS settings of a driver's web UI. A secure host decides all of them if its spark-defaults.conf sets any.
UI_TLS_PREFIX = "spark.ssl.ui."
HOST_PREFIXES = (*AUTH_PREFIXES, UI_TLS_PREFIX)
#: The properties that define a driver's and its executors' port ranges, which a firewall may depend on.
PORT_KEYS = frozenset(
    ("spark.driver.port", "spark.blockManager.port", "spark.driver.blockManager.port", "spark.ui.port", "spark.port.maxRetries")
)
#: The properties that a secure host decides if its spark-defaults.conf sets them.
OPTIONAL_KEYS = PORT_KEYS | {"spark.ui.reverseProxy"}
#: Hadoop ignores the process's umask. Without this property, every account can read a job's output.
UMASK_KEY = "spark.hadoop.fs.permissions.umask-mode"


def enables_authentication(java_options: Sequence[str]) -> bool:
    """Return whether JVM options enable spark.authenticate. Java uses the last option for a key."""
    values = [option.partition("=")[2] for option in java_options if option_property_name(option) == AUTHENTICATE]
    return bool(values) and _is_true(values[-1])


def requests_authentication(description: DriverDescription) -> bool:
    """Return whether a submission enables spark.authenticate. A plain command's property may be meant for another cluster."""
    return description.kind != "command" and (
        _is_true(description.properties.get(AUTHENTICATE, "")) or enables_authentication(description.java_options)
    )


def auth_with_owner_secret(auth: SparkAuth | None, run_as: RunAs | None) -> SparkAuth | None:
    """Return the host's authentication settings with the secret of a process's owner, if it has an owner."""
    return replace(auth, secret=run_as.secret) if auth is not None and run_as is not None else auth


def override_with_host_security(
    description: DriverDescription, command: Command | None, auth: SparkAuth | None, defaults: Mapping[str, str]
) -> tuple[DriverDescription, Command | None]:
    """Return a driver's description and command with this host's authentication, web UI TLS settings and port ranges.

    `defaults` holds the host's spark-defaults.conf. On an open cluster, a submission is changed only if it enables spark.authenticate,
    which shows that it was stored while the cluster was secure. The master of an open cluster rejects new submissions of this kind.
    """
    if auth is None and not requests_authentication(description):
        return description, command
    own = {key: value for key, value in defaults.items() if key in OPTIONAL_KEYS or key.startswith(HOST_PREFIXES)}
    own = {key: value for key, value in own.items() if not key.startswith(AUTHENTICATE)} | auth_properties(auth)
    removed = {AUTHENTICATE, *own}
    if auth is None:
        removed |= OPTIONAL_KEYS
    elif not PORT_KEYS.isdisjoint(own):  # On a secure host that defines no port ranges, the submitter can still choose the ports.
        removed |= PORT_KEYS
    # An open host also removes the TLS settings, because they name key stores that were deleted when security was turned off.
    prefixes = HOST_PREFIXES if auth is None or any(key.startswith(UI_TLS_PREFIX) for key in own) else AUTH_PREFIXES

    def should_keep_property(key: str) -> bool:
        return key not in removed and not key.startswith(prefixes)

    return override_properties(*filter_properties(description, command, should_keep_property), own)


def add_hadoop_umask(
    description: DriverDescription, command: Command | None, defaults: Mapping[str, str]
) -> tuple[DriverDescription, Command | None]:
    """Return a separate user's driver with this host's umask for Hadoop, unless the submission sets a umask."""
    options = description.java_options if command is None else command.java_opts
    if UMASK_KEY in (*description.properties, *map(option_property_name, options)):
        return description, command
    return override_properties(description, command, {UMASK_KEY: defaults.get(UMASK_KEY, "077")})


def _is_true(text: str) -> bool:
    return text.strip().lower() == "true"
