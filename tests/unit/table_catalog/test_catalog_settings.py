"""spark_catalog_url: its formats, its properties, its connector and its preflight rules."""

import pytest
from support.inventories import LAB, LINES, inventory, one

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import connectors
from ansible_collections.spark_ha.standalone.plugins.module_utils.table_catalog import settings
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import model, rules, table_catalog
from sparkd.config.portability import select_portable_defaults

WITH_CONNECT = {**LAB, "spark_connect": ["edge"]}
WAREHOUSE = {"spark_daemons": "sparkd", "spark_warehouse_dir": "/mnt/tables"}
CATALOG = WAREHOUSE | {"spark_catalog_url": "postgresql://db/metastore", "spark_catalog_password": "canary"}
HAND_WRITTEN = {settings.IMPLEMENTATION_KEY: "hive", settings.URL_KEY: "jdbc:postgresql://db/metastore"}


@pytest.mark.parametrize(
    ("url", "jdbc_url", "user"),
    [
        ("postgresql://db/metastore", "db/metastore?DEFAULTS", "spark"),
        ("postgres://hive@db.example.com:5433/metastore", "db.example.com:5433/metastore?DEFAULTS", "hive"),
        ("postgresql://hive%40tenant@[2001:db8::1]:5432/metastore", "[2001:db8::1]:5432/metastore?DEFAULTS", "hive@tenant"),
        (
            "jdbc:postgresql://db:5432/metastore?user=hive@tenant&sslmode=require",
            "db:5432/metastore?DEFAULTS&sslmode=require",
            "hive@tenant",
        ),
        ("postgresql://db/metastore?sslrootcert=/etc/ca.pem", "db/metastore?DEFAULTS&sslrootcert=/etc/ca.pem", "spark"),
        ("postgresql://db1:5432,db2:5433/metastore", "db1:5432,db2:5433/metastore?DEFAULTS&targetServerType=primary", "spark"),
        ("postgresql://db1,db2/metastore?targetServerType=any", "db1,db2/metastore?DEFAULTS&targetServerType=any", "spark"),
    ],
)
def test_the_formats_of_psql_and_jdbc_are_accepted(url, jdbc_url, user):
    expected = jdbc_url.replace("DEFAULTS", "socketTimeout=60&tcpKeepAlive=true")
    assert settings.parse_url(url) == settings.Database(f"jdbc:postgresql://{expected}", user)


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ("socketTimeout=0", "socketTimeout=0&tcpKeepAlive=true"),
        ("ssl", "ssl="),
        ("channel_binding=require", "channelBinding=require"),
        ("sslrootcert=system", "sslmode=verify-full&sslfactory=org.postgresql.ssl.DefaultJavaSSLFactory"),
        ("sslrootcert=system&sslmode=verify-ca", "sslmode=verify-ca&sslfactory=org.postgresql.ssl.DefaultJavaSSLFactory"),
    ],
)
def test_the_options_reach_the_driver(given, expected):
    assert settings.parse_url(f"postgresql://db/metastore?{given}").jdbc_url.endswith(expected)


@pytest.mark.parametrize(
    ("warehouse", "is_shared", "expected"), [("/mnt/tables", True, "/mnt/tables"), ("/mnt/tables", False, None), ("s3a://b/t", True, None)]
)
def test_only_a_mounted_warehouse_is_shared_and_only_on_request(warehouse, is_shared, expected):
    properties = settings.table_sharing_properties({"spark_warehouse_dir": warehouse, "spark_share_tables": is_shared})
    assert properties.get(settings.SHARED_WAREHOUSE_KEY) == expected


@pytest.mark.parametrize(
    "url",
    [
        "postgresql://spark:canary@db/metastore",
        "postgresql://spark:1/canary@db/metastore",
        "postgresql://spark:can?ary@db/metastore",
        "jdbc:postgresql://db/metastore?user=spark&password=canary",
        "postgresql://me@tenant:canary@db/metastore",
        "postgresql:/spark:canary@db/metastore",
        "spark:canary@db/metastore",
        "host=db password=canary",
    ],
)
def test_a_password_in_the_url_is_rejected_and_not_shown(url):
    problem = one(rules.run_inventory_checks(inventory(LAB, CATALOG | {"spark_catalog_url": url})))
    assert (problem.variable, problem.value) == ("spark_catalog_url", model.NOT_SHOWN)
    assert "spark_catalog_password" in problem.fix


@pytest.mark.parametrize(
    "url", ["db/metastore", "mysql://db/metastore", "postgresql://db", "postgresql:///metastore", "postgresql://db:99999/metastore", "no"]
)
def test_another_url_is_rejected(url):
    problem = one(rules.run_inventory_checks(inventory(LAB, CATALOG | {"spark_catalog_url": url})))
    assert (problem.variable, problem.warning) == ("spark_catalog_url", False)


@pytest.mark.parametrize(
    ("change", "variable", "warning"),
    [
        ({"spark_catalog_password": ""}, "spark_catalog_password", False),
        ({"spark_warehouse_dir": ""}, "spark_warehouse_dir", False),
        ({"spark_defaults": HAND_WRITTEN}, "spark_defaults", False),
        ({"spark_defaults": {settings.IMPLEMENTATION_KEY: "in-memory"}}, "spark_defaults", False),
    ],
)
def test_preflight_names_a_missing_or_conflicting_setting(change, variable, warning):
    problem = one(rules.run_inventory_checks(inventory(LAB, CATALOG | change)))
    assert (problem.variable, problem.warning) == (variable, warning)


@pytest.mark.parametrize(("groups", "warning"), [(LAB, True), (WITH_CONNECT, False)])
def test_a_warehouse_without_a_catalog_fails_with_connect_servers(groups, warning):
    problem = one(rules.run_inventory_checks(inventory(groups, WAREHOUSE)))
    assert (problem.variable, problem.warning) == ("spark_catalog_url", warning)
    assert "replaces all earlier rows" in problem.problem


@pytest.mark.parametrize(
    "delta",
    [
        {"spark_connectors": ["delta"]},
        {"spark_connectors": ["delta-connect"], "spark_version": "4.1.4"},
        {"spark_connectors": ["io.delta:delta-spark_4.3_2.13:4.5.0"]},
        {"spark_extra_jars": ["delta-spark_4.3_2.13-4.5.0.jar"]},
        {"spark_defaults": {"spark.sql.extensions": "io.delta.sql.DeltaSparkSessionExtension"}},
        {"spark_connectors": ["delta"], "spark_defaults": {"spark.sql.catalog.lake": "org.apache.iceberg.spark.SparkCatalog"}},
    ],
)
def test_delta_lake_with_a_warehouse_needs_a_catalog_or_an_explicit_choice(delta):
    def problems(variables):
        return [(problem.variable, problem.warning) for problem in table_catalog.check_catalog_settings(inventory(LAB, delta | variables))]

    assert problems(WAREHOUSE) == [("spark_catalog_url", False)]
    assert problems(WAREHOUSE | {"spark_catalog_url": "none"}) == []
    assert problems(WAREHOUSE | {"spark_defaults": delta.get("spark_defaults", {}) | HAND_WRITTEN}) == []
    assert problems(CATALOG) == []
    assert problems({}) == []


def test_a_name_that_only_resembles_delta_lake_keeps_the_warning():
    variables = {"spark_connectors": ["io.delta:delta-sharing-client_2.13:1.3.0"], "spark_defaults": {"spark.app.name": "delta"}}
    assert one(list(table_catalog.check_catalog_settings(inventory(LAB, WAREHOUSE | variables)))).warning


@pytest.mark.parametrize(
    "choice",
    [
        CATALOG,
        {"spark_catalog_url": "none"},
        {"spark_defaults": HAND_WRITTEN},
        {"spark_connect_properties": HAND_WRITTEN},
        {"spark_defaults": {settings.IMPLEMENTATION_KEY: "hive", "spark.hadoop.hive.metastore.uris": "thrift://hive:9083"}},
        {"spark_defaults": {settings.IMPLEMENTATION_KEY: "hive"}, "spark_conf_files": {"hive-site.xml": {"content": "<configuration/>"}}},
        {"spark_defaults": {"spark.sql.catalog.lake": "org.apache.iceberg.spark.SparkCatalog"}},
    ],
)
def test_any_lasting_catalog_or_an_explicit_choice_passes(choice):
    assert rules.run_inventory_checks(inventory(WITH_CONNECT, WAREHOUSE | choice)) == []


@pytest.mark.parametrize(
    "properties",
    [{settings.IMPLEMENTATION_KEY: "hive"}, {"spark.sql.catalog.spark_catalog": "org.apache.spark.sql.delta.catalog.DeltaCatalog"}],
)
def test_a_catalog_in_the_drivers_directory_or_memory_does_not_count(properties):
    assert (
        one(rules.run_inventory_checks(inventory(WITH_CONNECT, WAREHOUSE | {"spark_defaults": properties}))).variable == "spark_catalog_url"
    )


def test_no_property_of_the_catalog_is_copied_to_clients():
    properties = settings.catalog_properties(CATALOG)
    assert properties[settings.PASSWORD_KEY] == "canary"
    assert select_portable_defaults(properties) == {}


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({"spark_catalog_url": "none"}, []),
        (CATALOG, ["postgresql"]),
        (CATALOG | {"spark_connectors": ["postgresql", "kafka"]}, ["kafka", "postgresql"]),
        ({"spark_connectors": ["delta-connect"]}, ["delta", "delta-connect"]),
        ({"spark_connectors": ["delta-connect"], "spark_version": "4.3.0"}, ["delta"]),
    ],
)
def test_the_needed_connectors_are_added(variables, expected):
    assert connectors.connectors_for_version({"spark_version": "4.1.4", "cluster_spark_lines": LINES} | variables) == expected
