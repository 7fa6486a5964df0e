"""Preflight rules for the catalog, which maps the names of tables to their files. No I/O."""

import re
from collections.abc import Iterator

from ...module_utils.connect.settings import GROUP
from ...module_utils.install.settings import connectors
from ...module_utils.install.settings.property_text import flatten_properties
from ...module_utils.table_catalog import settings
from ...module_utils.table_catalog.settings import NO_CATALOG, PASSWORD_VARIABLE, URL_VARIABLE
from ..install.settings.spark_config import WAREHOUSE_KEY
from . import owned
from .model import NOT_SHOWN, Inventory, Problem, format_value

MANUAL = "docs/data.md#one-catalog"
_EXAMPLE = "postgresql://USER@HOST[:PORT][,HOST]/DATABASE"
#: Each of these properties selects another database or server than spark_catalog_url.
_CONNECTION_KEYS = (
    settings.URL_KEY,
    settings.DRIVER_KEY,
    settings.USER_KEY,
    settings.PASSWORD_KEY,
    "spark.hadoop.hive.metastore.uris",
    "spark.hive.metastore.uris",
)
#: Without one of these properties or a hive-site.xml, the Hive client creates a Derby database in the driver's working directory.
_HIVE_SERVER_KEY = re.compile(r"ConnectionURL$|hive\.metastore\.(uris|client\.factory\.class)$")
_CATALOG_PLUGIN_KEY = re.compile(r"spark\.sql\.catalog\.[^.]+")
#: Delta Lake's tables are in the session catalog, so another catalog, such as Iceberg's, does not keep their names.
_SESSION_PLUGIN_KEY = re.compile(r"spark\.sql\.catalog\.spark_catalog")
#: These plugins store no names of the warehouse's tables.
_DELEGATING_PLUGINS = ("DeltaCatalog", "HoodieCatalog", "JDBCTableCatalog")


def check_catalog_settings(inventory: Inventory) -> Iterator[Problem]:
    """Yield the problems of the catalog's variables, and of a warehouse that outlasts its catalog."""
    for value, hosts in inventory.group_hosts_by_value(URL_VARIABLE, inventory.spark_hosts()):
        url = settings.catalog_url(inventory.values[hosts[0]])
        if url:
            yield from _check_url(url, hosts)
            yield from _check_password_and_warehouse(inventory, hosts)
            yield from _check_overriding_properties(inventory, hosts)
        elif not value:
            yield from _check_warehouse_has_catalog(inventory, hosts)


def _check_url(url: str, hosts: tuple[str, ...]) -> Iterator[Problem]:
    try:
        settings.parse_url(url)
    except settings.PasswordInUrlError as error:
        yield Problem(hosts, URL_VARIABLE, NOT_SHOWN, str(error), f"remove the password from the URL, and set {PASSWORD_VARIABLE}.")
    except ValueError as error:
        yield Problem(
            hosts, URL_VARIABLE, format_value(URL_VARIABLE, url), str(error), f"write {_EXAMPLE}, or {NO_CATALOG} for no catalog."
        )


def _check_password_and_warehouse(inventory: Inventory, hosts: tuple[str, ...]) -> Iterator[Problem]:
    host = hosts[0]
    if inventory.host_variable(host, PASSWORD_VARIABLE, "unknown") in (None, ""):
        fix = "set it to the password of the database's user, from the inventory's vault."
        yield Problem(hosts, PASSWORD_VARIABLE, "not set", f"{URL_VARIABLE} needs a password.", fix)
    if not inventory.host_variable(host, "spark_warehouse_dir"):
        problem = "The catalog would record a driver's temporary directory as the location of all tables."
        yield Problem(hosts, "spark_warehouse_dir", "not set", problem, f"set it to a shared directory or a URL; see {MANUAL}.")


def _check_overriding_properties(inventory: Inventory, hosts: tuple[str, ...]) -> Iterator[Problem]:
    """Reject the remains of a hand-written catalog, which would override the variables."""
    for variable in ("spark_defaults", "spark_connect_properties"):
        for _, same in inventory.group_hosts_by_value(variable, hosts):
            properties = flatten_properties(owned.variable_as_mapping(inventory, same[0], variable))
            keys = [key for key in _CONNECTION_KEYS if key in properties]
            if properties.get(settings.IMPLEMENTATION_KEY, "hive") != "hive":
                keys.append(settings.IMPLEMENTATION_KEY)
            if keys:
                problem = f"These properties would override {URL_VARIABLE}: {', '.join(keys)}."
                yield Problem(same, variable, "", problem, "remove them. The catalog keeps its tables if the URL names the same database.")


def _check_warehouse_has_catalog(inventory: Inventory, hosts: tuple[str, ...]) -> Iterator[Problem]:
    """Reject a warehouse without a catalog if the cluster has Delta Lake or Connect servers, and otherwise warn."""
    servers = [host for host in hosts if host in inventory.hosts_in_group(GROUP)]
    affected = tuple(host for host in servers or hosts if _has_warehouse(inventory, host) and not _has_persistent_catalog(inventory, host))
    if not affected:
        return
    forgets = "Each job, and a Connect server after each restart," if servers else "Each job"
    problem = (
        f"The warehouse keeps the tables' files, but no catalog keeps their names. {forgets} finds no tables. A program that then creates "
        "a missing Delta Lake table, such as an incremental dbt model, replaces all earlier rows of that table and reports success."
    )
    fix = f"set {URL_VARIABLE} as in {MANUAL}. If programs use tables only by their paths, set {URL_VARIABLE}: {NO_CATALOG}."
    is_error = bool(servers) or any(connectors.has_delta_lake(inventory.values[host]) for host in affected)
    yield Problem(affected, URL_VARIABLE, "not set", problem, fix, warning=not is_error)


def _host_spark_properties(inventory: Inventory, host: str) -> dict[str, str]:
    """Return the user's properties for a host's Connect server, or else for its applications."""
    properties = dict(flatten_properties(owned.variable_as_mapping(inventory, host, "spark_defaults")))
    if host in inventory.hosts_in_group(GROUP):
        properties |= flatten_properties(owned.variable_as_mapping(inventory, host, "spark_connect_properties"))
    return properties


def _has_warehouse(inventory: Inventory, host: str) -> bool:
    return bool(inventory.host_variable(host, "spark_warehouse_dir")) or WAREHOUSE_KEY in _host_spark_properties(inventory, host)


def _has_persistent_catalog(inventory: Inventory, host: str) -> bool:
    properties = _host_spark_properties(inventory, host)
    plugin_key = _SESSION_PLUGIN_KEY if connectors.has_delta_lake(inventory.values[host]) else _CATALOG_PLUGIN_KEY
    if any(plugin_key.fullmatch(key) and not name.endswith(_DELEGATING_PLUGINS) for key, name in properties.items()):
        return True
    if properties.get(settings.IMPLEMENTATION_KEY) != "hive":
        return False
    has_hive_site = "hive-site.xml" in owned.variable_as_mapping(inventory, host, "spark_conf_files") or inventory.host_variable(
        host, "spark_hadoop_conf_dir"
    )
    return bool(has_hive_site) or any(map(_HIVE_SERVER_KEY.search, properties))
