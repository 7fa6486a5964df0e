"""Parse spark_catalog_url, and compute the Spark properties of the catalog. No I/O."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import parse_qsl, quote, unquote, urlencode

from ..sparkd.shared.secret_keys import Secret

Variables = Mapping[str, Any]

URL_VARIABLE = "spark_catalog_url"
PASSWORD_VARIABLE = "spark_catalog_password"  # noqa: S105 - This is a name.
#: The value of spark_catalog_url with which an inventory accepts temporary catalogs.
NO_CATALOG = "none"
DEFAULT_USER = "spark"
#: The file on each host with a digest of the settings that last passed the login test.
RECORD = "/opt/spark-ha/catalog-verification.json"

IMPLEMENTATION_KEY = "spark.sql.catalogImplementation"
URL_KEY = "spark.hadoop.javax.jdo.option.ConnectionURL"
DRIVER_KEY = "spark.hadoop.javax.jdo.option.ConnectionDriverName"
USER_KEY = "spark.hadoop.javax.jdo.option.ConnectionUserName"
PASSWORD_KEY = "spark.hadoop.javax.jdo.option.ConnectionPassword"  # noqa: S105 - This is a name.
#: The property of jvm/writes/sparkd/warehouse/SharedWarehouse.java.
SHARED_WAREHOUSE_KEY = "spark.ha.sharedWarehouse"

#: By default, the driver waits forever for a server that has stopped responding. The timeout in seconds must allow a large query.
_DEFAULT_OPTIONS = {"socketTimeout": "60", "tcpKeepAlive": "true"}
#: Maps libpq's names of options to the driver's names. The driver silently ignores an option that it does not know.
_DRIVER_NAMES = {
    "channel_binding": "channelBinding",
    "connect_timeout": "connectTimeout",
    "gssencmode": "gssEncMode",
    "require_auth": "requireAuth",
    "sslnegotiation": "sslNegotiation",
}
#: These options are the driver's equivalent of libpq's sslrootcert=system. They select Java's trust store.
_SYSTEM_TRUST = {"sslmode": "verify-full", "sslfactory": "org.postgresql.ssl.DefaultJavaSSLFactory"}

_URL = re.compile(r"(?:jdbc:)?postgres(?:ql)?://(?:(?P<login>[^/?]*)@)?(?P<servers>[^/?@]*)/(?P<database>[^/?@\s]+)(?:\?(?P<query>\S*))?")
_PASSWORD_OPTION = re.compile(r"(?i)password\s*=")
_SERVER = re.compile(r"(?:[\w.-]+|\[[0-9A-Fa-f:.]+\])(?::(?P<port>\d{1,5}))?", re.ASCII)
_MAX_PORT = 65535


class PasswordInUrlError(ValueError):
    """The URL contains a password, so no message may quote the URL."""


@dataclass(frozen=True)
class Database:
    """The address of the catalog's database in JDBC's format, and the user that logs in."""

    jdbc_url: str
    user: str


def catalog_url(variables: Variables) -> str:
    """Return spark_catalog_url, or an empty string if the variable selects no database."""
    url = str(variables.get(URL_VARIABLE) or "").strip()
    return "" if url.lower() == NO_CATALOG else url


def parse_url(url: str) -> Database:
    """Parse a URL in the format of psql or of JDBC. Raises ValueError."""
    match = _URL.fullmatch(url)
    # In a text that is not a valid URL, any colon before an @ can start a password.
    login = (match["login"] or "") if match else re.sub(r"^[\w:]+:/+", "", url.rpartition("@")[0])
    if ":" in login or _PASSWORD_OPTION.search(url):
        raise PasswordInUrlError("The URL contains a password, which would appear in logs.")
    if match is None:
        raise ValueError("This is not the URL of a PostgreSQL database.")
    servers = match["servers"].split(",")
    for server in servers:
        address = _SERVER.fullmatch(server)
        if address is None or not 0 < int(address["port"] or 1) <= _MAX_PORT:
            raise ValueError(f"{server!r} is not a host with an optional port.")
    options = _jdbc_driver_options(match["query"] or "")
    user = options.pop("user", "") or unquote(match["login"] or DEFAULT_USER)
    if len(servers) > 1:
        # By default, the driver uses the first server that responds, even a read-only replica.
        options.setdefault("targetServerType", "primary")
    query = urlencode(options, safe="/", quote_via=quote)
    return Database(f"jdbc:postgresql://{match['servers']}/{match['database']}?{query}", user)


def _jdbc_driver_options(query: str) -> dict[str, str]:
    """Return the JDBC driver's options for a URL's query. The option `ssl` needs no value."""
    options = {_DRIVER_NAMES.get(name, name): value for name, value in parse_qsl(query, keep_blank_values=True)}
    if options.get("sslrootcert") == "system":
        del options["sslrootcert"]
        options = _SYSTEM_TRUST | options
    return _DEFAULT_OPTIONS | options


def catalog_properties(variables: Variables) -> dict[str, str]:
    """Return the properties with which Spark's Hive client uses the database. Raises ValueError."""
    url = catalog_url(variables)
    if not url:
        return {}
    database = parse_url(url)
    return {
        IMPLEMENTATION_KEY: "hive",
        URL_KEY: database.jdbc_url,
        DRIVER_KEY: "org.postgresql.Driver",
        USER_KEY: database.user,
        PASSWORD_KEY: Secret(str(variables[PASSWORD_VARIABLE])),
        # Spark includes no SQL scripts for the schema. With autoCreateAll, the first saveAsTable would hang on a PostgreSQL lock.
        "spark.hadoop.datanucleus.schema.autoCreateTables": "true",
        "spark.hadoop.hive.metastore.schema.verification": "false",
        # A new table would otherwise copy the mode of a mounted warehouse, and other users could add files to the table.
        "spark.hadoop.hive.warehouse.subdir.inherit.perms": "false",
    }


def table_sharing_properties(variables: Variables) -> dict[str, str]:
    """Return the property that makes the new tables of a mounted warehouse readable by all users."""
    warehouse = variables["spark_warehouse_dir"]
    return {SHARED_WAREHOUSE_KEY: warehouse} if variables.get("spark_share_tables") and warehouse.startswith("/") else {}
