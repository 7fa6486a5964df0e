"""Test the login to the catalog's database, and create the schema with its constraints. This code runs as root on a host."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from . import constraints, jvm, tables
from .settings import PASSWORD_VARIABLE, URL_VARIABLE, Database
from .storage import HadoopStorage, MountedStorage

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


@contextlib.contextmanager
def open_jdbc_connection(spark: Installation, database: Database, password: str) -> Iterator[Any]:
    """Yield a connection of the JDBC driver that jobs use. This needs no configuration file. Raises JvmError."""
    class_path = f"{spark.spark_home}/extra-jars/*:{spark.spark_home}/jars/*"
    with jvm.open_jvm_gateway([spark.java, "-cp", class_path, jvm.MAIN_CLASS], spark.spark_home, spark.user, {}) as java:
        properties = java.classes.java.util.Properties()
        properties.setProperty("user", database.user)
        properties.setProperty("password", password)
        with contextlib.closing(java.classes.org.postgresql.Driver().connect(database.jdbc_url, properties)) as connection:
            yield connection


def check_login(spark: Installation, database: Database, password: str) -> None:
    """Log in, and check that the user can write the catalog. Raises CatalogError."""
    try:
        with open_jdbc_connection(spark, database, password) as connection:
            row = connection.createStatement().executeQuery(_ACCESS_QUERY)
            row.next()
            is_writable = row.getBoolean(1)
            may_create = row.getBoolean(2)
    except jvm.JvmError as error:
        raise CatalogError(
            f"The user {database.user} cannot log in to {database.jdbc_url}: {error}. {suggest_login_fix(str(error))}"
        ) from None
    if not is_writable:
        raise CatalogError(f"{database.jdbc_url} is read-only. Set {URL_VARIABLE} to the primary server, or list all servers in it.")
    if not may_create:
        raise CatalogError(f"The user {database.user} cannot create tables in {database.jdbc_url}. Make that user the database's owner.")


def suggest_login_fix(error: str) -> str:
    """Return the fix for an error of PostgreSQL or its driver."""
    if "password authentication failed" in error:
        return f"Correct {PASSWORD_VARIABLE}, or the user in {URL_VARIABLE}."
    if "pg_hba.conf" in error:
        return "Allow password logins from all workers and Connect hosts in the server's pg_hba.conf, and reload the server."
    if "does not support SSL" in error or "SSL is not in use" in error:
        return f"Turn on TLS in the server's postgresql.conf, or correct the options of {URL_VARIABLE}."
    if "SSL" in error or "hostnameverifier" in error:
        return (
            f"Use a host name of the server's certificate in {URL_VARIABLE}. Add sslrootcert=system for a CA in Java's trust store, or "
            "sslrootcert=PATH with a CA file that all accounts can read on all workers and Connect hosts."
        )
    if "does not exist" in error:
        return f"Create the database and its user as in docs/data.md, or correct {URL_VARIABLE}."
    return f"Check {URL_VARIABLE} and {PASSWORD_VARIABLE}, and that the server is running and reachable (listen_addresses, firewall)."


def add_constraints(spark: Installation, database: Database, password: str) -> None:
    """Add the missing unique constraints to the schema's existing tables. Raises CatalogError, and adds none, if duplicates exist."""
    try:
        with open_jdbc_connection(spark, database, password) as connection:
            relations = _query_column(connection, constraints.RELATIONS_QUERY)
            missing = constraints.find_missing_constraints(relations)
            duplicates = []
            for constraint in missing:
                duplicates += _query_column(connection, constraints.duplicates_query(constraint))
            if duplicates:
                raise CatalogError(constraints.describe_duplicates(duplicates, relations))
            for constraint in missing:
                connection.createStatement().execute(constraints.unique_index_statement(constraint))
    except jvm.JvmError as error:
        raise CatalogError(
            f"Cannot add the unique constraints to {database.jdbc_url}: {error}. "
            f"Check that the user {database.user} owns the database's tables, and run site.yml again."
        ) from None


def _query_column(connection: Any, query: str) -> list[str]:
    rows = connection.createStatement().executeQuery(query)
    values = []
    while rows.next():
        values.append(rows.getString(1))
    return values


def prepare_catalog_schema(spark: Installation, warehouse: str) -> Contents:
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
        with jvm.open_jvm_gateway(command, spark.spark_home, spark.user, environment) as java:
            session = java.classes.org.apache.spark.sql.SparkSession.builder().getOrCreate()
            for statement in _SETUP_STATEMENTS:
                session.sql(statement.format(database=_SETUP_DATABASE, directory=java.directory))
            storage = MountedStorage() if warehouse.startswith("/") else HadoopStorage(java, session)
            statements = tables.registration_statements(storage, warehouse, lambda database: _list_table_names(session, database))
            return Contents(session.catalog().getDatabase("spark_catalog.default").locationUri(), statements)
    except (jvm.JvmError, OSError) as error:
        raise CatalogError(
            f"Spark cannot prepare the catalog: {error}. Check {URL_VARIABLE} and spark_warehouse_dir, and run site.yml again."
        ) from None


def _list_table_names(session: Any, database: str) -> set[str]:
    name = f"spark_catalog.`{database}`"
    if not session.catalog().databaseExists(name):
        return set()
    return {row.getString(1) for row in session.sql(f"SHOW TABLES IN {name}").collectAsList()}
