"""Decide which of the cluster's defaults are portable, which means valid on any machine and safe to show to every client. No I/O."""

from __future__ import annotations

import re
from collections.abc import Mapping

from ..shared.secret_keys import REDACTION_KEY, is_secret, matches_redaction_pattern, redact
from .driver_properties import PATH_KEYS

#: These properties describe one submission, or the worker decides them.
_NOT_INHERITED = frozenset(
    ("spark.master", "spark.remote", "spark.driver.host", "spark.app.name", "spark.submit.deployMode", "spark.driver.supervise")
)
#: Drivers do not read these properties.
DAEMON_PREFIXES = ("spark.deploy.", "spark.master.", "spark.worker.", "spark.history.")
_NOT_INHERITED_PREFIXES = (
    *DAEMON_PREFIXES,
    # The worker has separate rules for these properties, which apply on every cluster.
    "spark.authenticate",
    "spark.network.crypto.",
    "spark.eventLog.",
    # This property would replace the scratch directories that the worker assigns and removes.
    "spark.local.dir",
)
#: These properties depend on the host or on its installed software, whatever their values are.
_HOST_KEYS = frozenset((*PATH_KEYS, "spark.driver.port", "spark.ui.port", "spark.port.maxRetries", "spark.ha.connectors"))
_HOST_PREFIXES = ("spark.ssl.", "spark.ui.reverseProxy", "spark.pyspark.")
_HOST_SUFFIXES = (".bindAddress", ".blockManager.port", ".extraClassPath", ".extraLibraryPath")
#: The properties of a group work only together. For example, every query fails if the default catalog has no class.
_GROUPS = (
    ("spark.sql.catalog.", "spark.sql.defaultCatalog"),
    (
        "spark.sql.catalogImplementation",
        "spark.sql.hive.metastore.",
        "spark.hadoop.javax.jdo.",
        "spark.hadoop.datanucleus.",
        "spark.hadoop.hive.metastore.",
        "spark.hadoop.hive.warehouse.",
    ),
    ("spark.kryo.",),
    ("spark.jars.",),
)
#: Spark loads the classes in these properties even if the program does not use them, so a missing class would break every job.
CLASS_KEYS = (
    "spark.extraListeners",
    "spark.kryo.classesToRegister",
    "spark.kryo.registrator",
    "spark.plugins",
    "spark.serializer",
    "spark.shuffle.manager",
    "spark.sql.catalog.spark_catalog",
    "spark.sql.extensions",
    "spark.sql.parquet.output.committer.class",
    "spark.sql.queryExecutionListeners",
    "spark.sql.sources.commitProtocolClass",
    "spark.sql.streaming.streamingQueryListeners",
)
#: Every Spark distribution has the classes of these packages.
_SPARK_PACKAGES = ("org.apache.spark.serializer.", "org.apache.spark.io.", "org.apache.spark.sql.execution.streaming.state.")
_CLASS = re.compile(r"(?<![^\s,=])(?:[a-z]\w*\.)+[A-Z][\w$]*(?![^\s,])")
#: Matches the start of a local path, also inside a list or a JVM option, and a reference to the host's environment.
_PATH = re.compile(r"""(?:^|[\s,=@"']|(?<!hdfs):)(?:/[^/\s]|[.~]/|file:|local:|-javaagent:|-agent(?:lib|path):)|\$\{(?:env|system)""")
#: In Azure's URLs, the text before the @ is a container and not a login.
_AZURE_CONTAINER = re.compile(r"\b((?:abfs|wasb)s?://)[a-z0-9-]+@")
#: A setting whose name ends in "auth" holds a credential, unless its value selects a mechanism.
_AUTH_NAME = re.compile(r"(?i)[._-]auth$")
_AUTH_MECHANISM = re.compile(r"(?i)true|false|yes|no|on|off|[01]?|none|simple|basic|plain|kerberos|ldap|(?:no)?sasl|oauth2?|iam|required")
#: By convention, an environment variable NAME_KEY holds a credential, unless it names a column or an object.
_KEY_VARIABLE = re.compile(r"Env\.\w+_KEY$")
_DATA_KEY = re.compile(r"[._](?:CACHE|FOREIGN|GROUP|JOIN|MERGE|OBJECT|PARTITION|PRIMARY|PUBLIC|RECORD|ROUTING|ROW|SHARD|SORT|UNIQUE)_KEY$")
_AUTHORIZATION_HEADER = re.compile(r"(?i)\bbearer(?:\\? +|%20)\w|\bauthorization\s*:")


def is_inheritable(key: str) -> bool:
    """Return whether a driver can inherit a property from the cluster's defaults."""
    return key.startswith("spark.") and key not in _NOT_INHERITED and not key.startswith(_NOT_INHERITED_PREFIXES)


def select_portable_defaults(defaults: Mapping[str, str]) -> dict[str, str]:
    """Return the defaults that are not secret, and that name neither a host's path nor a class that a driver may lack."""
    pattern = defaults.get(REDACTION_KEY, "")
    inheritable = {key: value for key, value in defaults.items() if is_inheritable(key)}
    excluded = {key for key, value in inheritable.items() if is_sensitive_property(key, value, pattern) or _is_host_specific(key, value)}
    for prefixes in _GROUPS:
        group = {key for key in inheritable if key.startswith(prefixes)}
        if group & excluded:
            excluded |= group
    return {key: value for key, value in inheritable.items() if key not in excluded}


def non_spark_class_names(key: str, value: str) -> list[str]:
    """Return the classes that a property names, except for those that every Spark has."""
    names = _CLASS.findall(value)
    if key in CLASS_KEYS:  # A value in lower case, such as "sort" or "builtin", is an alias.
        names = [name for name in value.replace(",", " ").split() if not name.islower()]
    return [name for name in names if not name.startswith(_SPARK_PACKAGES)]


def is_sensitive_property(key: str, value: str, pattern: str) -> bool:
    """Return whether a default is a secret or a probable credential. `pattern` is the cluster's spark.redaction.regex."""
    if key == REDACTION_KEY:
        return is_secret(key, value)
    text = _AZURE_CONTAINER.sub(r"\1", value)
    return is_secret(key, value) or redact(text) != text or matches_redaction_pattern(pattern, key, value) or _may_be_credential(key, value)


def _may_be_credential(key: str, value: str) -> bool:
    """Return whether a setting is probably a credential. These rules are too wide for `is_secret`, which also makes files private."""
    if _AUTH_NAME.search(key):
        return not _AUTH_MECHANISM.fullmatch(value)
    if _KEY_VARIABLE.search(key) and not _DATA_KEY.search(key):
        return True
    return bool(_AUTHORIZATION_HEADER.search(value))


def _is_host_specific(key: str, value: str) -> bool:
    if key in _HOST_KEYS or key.startswith(_HOST_PREFIXES) or key.endswith(_HOST_SUFFIXES):
        return True
    return bool(_PATH.search(value) or non_spark_class_names(key, value))
