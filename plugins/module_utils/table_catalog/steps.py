"""Test the login to the catalog's database, and create the schema through Spark. This code runs as root on a host."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.table_catalog import jvm, tables
from ansible_collections.spark_ha.standalone.plugins.module_utils.table_catalog.settings import PASSWORD_VARIABLE, URL_VARIABLE, Database
from ansible_collections.spark_ha.standalone.plugins.module_utils.table_catalog.storage import HadoopStorage, MountedStorage

#: The timeout for each server of the URL.
CONNECT_TIMEOUT_S = 10
RESPONSE_TIMEOUT_S = 60
#: Returns whether the server accepts writes, and whether the schema exists or the user may create it.
_ACCESS_QUERY = """
SELECT current_setting('transaction_read_only') = 'off',
       to_regclass('"TBLS"') IS NOT NULL OR coalesce(has_schema_privilege(current_schema(), 'CREATE'), false)
"""
_SETUP_DATABASE = "spark_catalog.spark_ha_setup"
#: The Hive client creates each of its database tables on first use, and two clients that do so at the same time can fail. These
#: statements use the tables that jobs need. They write only below the directory of the temporary database.
_SETUP_STATEMENTS = (
    "DROP DATABASE IF EXISTS {database} CASCADE",
    "CREATE DATABASE {database} LOCATION 'file://{directory}/database'",
    "CREATE TABLE {database}.partitioned (id INT, day INT) USING parquet PARTITIONED BY (day)",
    "ALTER TABLE {database}.partitioned ADD PARTITION (day = 1)",
    "CREATE VIEW {database}.selection AS SELECT id FROM {database}.partitioned",
    "CREATE FUNCTION {database}.absolute AS 'org.apache.hadoop.hive.ql.udf.generic.GenericUDFAbs'",
    "DROP DATABASE {database} CASCADE",
)


class CatalogError(Exception):
    """A step failed. The message names the cause and the fix."""


@dataclass(frozen=True)
class Installation:
    """A host's Spark, and the account that runs it."""

    user: str
    spark_home: str
    conf_dir: str
    java: str


@dataclass(frozen=True)
class Contents:
    """The location of the catalog's database `default`, and the statements that register the warehouse's other tables."""

    default_location: str
    statements: list[str]


def check_login(spark: Installation, database: Database, password: str) -> None:
    """Log in with the JDBC driver that jobs use. This needs no configuration file. Raises CatalogError."""
    class_path = f"{spark.spark_home}/extra-jars/*:{spark.spark_home}/jars/*"
    options = {"user": database.user, "password": password, "connectTimeout": CONNECT_TIMEOUT_S, "socketTimeout": RESPONSE_TIMEOUT_S}
    try:
        with jvm.running([spark.java, "-cp", class_path, jvm.MAIN_CLASS], spark.spark_home, spark.user, {}) as java:
            properties = java.classes.java.util.Properties()
            for name, value in options.items():
                properties.setProperty(name, str(value))
            connection = java.classes.org.postgresql.Driver().connect(database.jdbc_url, properties)
            row = connection.createStatement().executeQuery(_ACCESS_QUERY)
            row.next()
            is_writable = row.getBoolean(1)
            may_create = row.getBoolean(2)
            connection.close()
    except jvm.JvmError as error:
        raise CatalogError(f"The user {database.user} cannot log in to {database.jdbc_url}: {error}. {login_advice(str(error))}") from None
    if not is_writable:
        raise CatalogError(f"{database.jdbc_url} is read-only. Set {URL_VARIABLE} to the primary server, or list all servers in it.")
    if not may_create:
        raise CatalogError(f"The user {database.user} cannot create tables in {database.jdbc_url}. Make that user the database's owner.")


def login_advice(error: str) -> str:
    """Return the fix for an error of PostgreSQL or its driver."""
    if "password authentication failed" in error:
        return f"Correct {PASSWORD_VARIABLE}, or the user in {URL_VARIABLE}."
    if "pg_hba.conf" in error:
        return "Allow password logins from all workers and Connect hosts in the server's pg_hba.conf, and reload the server."
    if "does not exist" in error:
        return f"Create the database and its user as in docs/data.md, or correct {URL_VARIABLE}."
    return f"Check {URL_VARIABLE} and {PASSWORD_VARIABLE}, and that the server is running and reachable (listen_addresses, firewall)."


def prepare(spark: Installation, warehouse: str) -> Contents:
    """Create the missing parts of the schema with the deployed configuration, and compare the catalog with the warehouse.

    Raises CatalogError.
    """
    command = [f"{spark.spark_home}/bin/spark-submit", "--master", "local[1]", "--deploy-mode", "client", "--driver-memory", "1g"]
    for name in ("spark.eventLog.enabled", "spark.ui.enabled"):
        command += ["--conf", f"{name}=false"]
    command += ["--conf", "spark.driver.host=127.0.0.1", "--conf", "spark.driver.bindAddress=127.0.0.1"]
    command += ["--class", jvm.MAIN_CLASS, "spark-internal"]
    environment = {"SPARK_HOME": spark.spark_home, "SPARK_CONF_DIR": spark.conf_dir}
    try:
        with jvm.running(command, spark.spark_home, spark.user, environment) as java:
            session = java.classes.org.apache.spark.sql.SparkSession.builder().getOrCreate()
            for statement in _SETUP_STATEMENTS:
                session.sql(statement.format(database=_SETUP_DATABASE, directory=java.directory))
            storage = MountedStorage() if warehouse.startswith("/") else HadoopStorage(java, session)
            statements = tables.registration_statements(storage, warehouse, lambda database: _table_names(session, database))
            return Contents(session.catalog().getDatabase("spark_catalog.default").locationUri(), statements)
    except (jvm.JvmError, OSError) as error:
        raise CatalogError(
            f"Spark cannot prepare the catalog: {error}. Check {URL_VARIABLE} and spark_warehouse_dir, and run site.yml again."
        ) from None


def _table_names(session: Any, database: str) -> set[str]:
    name = f"spark_catalog.`{database}`"
    if not session.catalog().databaseExists(name):
        return set()
    return {row.getString(1) for row in session.sql(f"SHOW TABLES IN {name}").collectAsList()}
