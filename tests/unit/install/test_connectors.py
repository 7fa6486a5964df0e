"""The selection of connectors, their properties, and the preflight rules for jars and S3."""

import pytest
import yaml
from support.data_servers import block
from support.inventories import LINES, inventory, one
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import connectors
from ansible_collections.spark_ha.standalone.plugins.module_utils.table_catalog import settings as catalog_settings
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.client.settings import add_bundle_connector_properties
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import connectors as preflight
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import rules
from sparkd.core.values import DriverDescription
from sparkd.processes.launching import driver
from sparkd.rpc.spark.messages import Command
from sparkd.shared.connectors import CONDITIONAL_WRITES, EXCLUDES, EXTENSIONS, INSTALLED, S3A_CONDITIONAL_CREATE, add_connector_properties

S3 = {"spark_connectors": ["s3"], "spark_s3_access_key": "hidden-1", "spark_s3_secret_key": "hidden-2\n", "spark_s3_region": ""}
S3 |= {"spark_s3_endpoint": "http://s3.test:9000/", "spark_s3_locations": ["lake", "s3://a.b/c"], "spark_warehouse_dir": "s3a://tables/w"}
S3_AND_DELTA = S3 | {"spark_connectors": ["s3", "delta"]}
TURNED_OFF = {"spark_defaults": {CONDITIONAL_WRITES: False}}
DELTA, CATALOG = "io.delta.sql.DeltaSparkSessionExtension", "spark.sql.catalog.spark_catalog"


@pytest.mark.parametrize(
    ("version", "expected"),
    [
        ("4.3.0", "delta g:a:1 g:a_2.13:1 kafka s3"),
        ("4.1.4", "delta g:a:1 g:a_2.13:1 kafka s3"),
        ("4.1.1", "delta g:a:1 g:a_2.13:1 kafka"),
        ("3.5.10", "delta g:a:1 g:a_2.12:1 kafka s3"),
    ],
)
def test_each_spark_version_gets_the_entries_that_fit(version, expected):
    given = ["S3", " kafka", "delta", "s3", "g:a_2.12:1", "g:a_2.13:1", "g:a:1"]
    assert connectors.connectors_for_version({"spark_connectors": given, "cluster_spark_lines": LINES}, version) == expected.split()


def test_lists_are_merged_and_other_properties_of_the_user_win():
    given = {EXTENSIONS: "a.A, b.B", CATALOG: "c.C", "spark.delta.x": "own"}
    found = add_connector_properties(given, ["delta"], {"spark.delta.x": "host", "spark.delta.y": "host", "spark.other": "host"})
    assert found == given | {EXTENSIONS: f"a.A,b.B,{DELTA}", "spark.delta.y": "host", "spark.ha.connectors": "delta"}
    assert add_connector_properties(found, ["delta"]) == found
    assert add_connector_properties({EXTENSIONS: DELTA}, []) == {EXTENSIONS: DELTA}


def test_the_inventorys_classes_reach_only_drivers_with_the_connector():
    own = {
        EXTENSIONS: "a.A",
        CATALOG: "org.apache.iceberg.S",
        "spark.sql.catalog.x": "org.apache.iceberg.C",
        "spark.sql.defaultCatalog": "x",
    }
    defaults = add_connector_properties(own, ["iceberg"])
    assert add_connector_properties({}, ["iceberg"], defaults) == defaults
    assert add_connector_properties(defaults, [], defaults) == {EXTENSIONS: "a.A", "spark.sql.catalog.x": "org.apache.iceberg.C"}


def test_a_worker_removes_the_classes_that_the_drivers_spark_lacks(tmp_path):
    (tmp_path / INSTALLED).parent.mkdir()
    (tmp_path / INSTALLED).write_text("iceberg\n")
    given = add_connector_properties({EXTENSIONS: "a.A"}, ["delta", "s3"])
    command = Command("Main", (), java_opts=("-ea", *(f"-D{key}={value}" for key, value in given.items())))
    description, command = driver._add_connector_properties(str(tmp_path), DriverDescription(kind="jvm", properties=given), command, given)
    expected = add_connector_properties({EXTENSIONS: "a.A"}, ["iceberg"])
    assert description.properties == dict(option[2:].split("=") for option in command.java_opts[1:]) == expected


@pytest.mark.parametrize(("installed", "excluded"), [("delta", "a:b,io.delta:delta-spark_*"), ("iceberg", "a:b")])
def test_a_worker_excludes_delta_lake_from_downloads_only_if_it_is_installed(tmp_path, installed, excluded):
    (tmp_path / INSTALLED).parent.mkdir()
    (tmp_path / INSTALLED).write_text(installed)
    description, _ = driver._add_connector_properties(
        str(tmp_path), DriverDescription(kind="python", properties={EXCLUDES: "a:b"}), None, {}
    )
    assert description.properties[EXCLUDES] == excluded


@pytest.mark.parametrize("path", ["README.md", "docs/installation.md", "inventory/example/group_vars/all/main.yml"])
def test_the_first_pages_say_that_the_default_spark_has_no_iceberg(path):
    default = inventory().host_variable("spark82", "spark_version")
    assert not connectors.maven_coordinates_template("iceberg", default), f"update {path}"
    words = ("Iceberg", f"Spark {connectors.minor_version(default)}")
    assert any(all(word in line for word in words) for line in (ROOT / path).read_text().splitlines())


def test_a_bundle_gets_no_part_of_the_catalogs_recipe():
    recipe = yaml.safe_load(block("One catalog", "yaml", {"db.example.com": "db"}))
    hand_written = {"spark_defaults": catalog_settings.catalog_properties(recipe)}
    assert add_bundle_connector_properties(hand_written, {}, ["postgresql"]) == {"spark.ha.connectors": "postgresql"}
    assert add_bundle_connector_properties(recipe, {}, ["postgresql"]) == {"spark.ha.connectors": "postgresql"}


def test_the_clusters_keys_apply_only_to_its_buckets_and_stay_out_of_bundles():
    found = {key.removeprefix("spark.hadoop.fs.s3a."): value for key, value in connectors.s3_properties(S3).items()}
    assert {key for key, value in found.items() if value == "hidden-2"} == {
        f"bucket.{name}.secret.key" for name in ("lake", "a.b", "tables")
    }
    assert (found["endpoint"], found["endpoint.region"], found["path.style.access"]) == ("http://s3.test:9000", "us-east-1", True)
    catalog = {"spark.sql.catalog.x.type": "jdbc", "spark.sql.catalog.x.jdbc.password": "hidden-3"}
    bundle = add_bundle_connector_properties(S3 | {"spark_defaults": catalog}, {}, ["iceberg", "s3"])
    assert {"spark.hadoop.fs.s3a.endpoint", "spark.sql.catalog.x.type", EXTENSIONS} <= bundle.keys()
    assert "hidden" not in str(bundle)


@pytest.mark.parametrize(
    ("variables", "name", "warning", "text"),
    [
        ({"spark_connectors": ["iceberg"]}, "spark_connectors", False, "such as 4.1.4"),
        (
            {"spark_connectors": ["iceberg"], "spark_extra_versions": ["4.1.4"], "spark_daemons": "sparkd"},
            "spark_connectors",
            True,
            "4.3.0",
        ),
        *(({"spark_connectors": [entry]}, "spark_connectors", False, "GROUP:") for entry in ("postgres", "a:b", 'a:b:1"', "a:b:1.+")),
        ({"spark_connectors": ["a:b_2.12:1"]}, "spark_connectors", False, "Scala 2.13"),
        (S3 | {"spark_maven_repositories": []}, "spark_maven_repositories", False, "central"),
        (S3 | {"spark_s3_secret_key": ""}, "spark_s3_secret_key", False, "both keys"),
        (S3 | {"spark_s3_locations": [], "spark_warehouse_dir": ""}, "spark_s3_locations", False, "names none"),
        (S3 | {"spark_warehouse_dir": "s3://a/b"}, "spark_warehouse_dir", False, "s3a://"),
        (S3 | {"spark_separate_users": True}, "spark_connectors", True, "read and delete the data in s3a://lake"),
        (S3 | {"spark_s3_locations": ["lake.2024/data"]}, "spark_s3_locations", False, "bucket's name"),
        (S3 | {"spark_warehouse_dir": "s3a://my_lake/w"}, "spark_warehouse_dir", False, "bucket's name"),
        (S3_AND_DELTA | {"spark_version": "4.0.4"}, "spark_connectors", False, "use Spark 4.1.4"),
        (S3 | {"spark_version": "4.0.4"}, "spark_connectors", True, "4.0.4 has no conditional writes"),
        (S3_AND_DELTA | {"spark_extra_versions": ["4.0.4"], "spark_daemons": "sparkd"}, "spark_connectors", True, "4.0.4 has no"),
        ({"spark_s3_region": "x"}, "spark_s3_region", True, "add s3"),
        ({"spark_history_dir": "s3a://a/b"}, "spark_history_dir", True, "add s3"),
        ({"spark_extra_jars": ["hadoop-aws-3.3.4.jar", "bundle-2.1.jar"]}, "spark_extra_jars", True, "Hadoop 3.5.0"),
        ({"spark_extra_jars": ["hadoop-aws-3.5.0.jar"]}, "spark_extra_jars", True, "AWS SDK"),
        ({"spark_extra_jars": ["delta-spark_2.12-3.3.2.jar"]}, "spark_extra_jars", True, "Scala 2.13"),
        ({"spark_extra_jars": ["spark-sql-kafka-0-10_2.13-4.1.0.jar"]}, "spark_extra_jars", True, "for Spark 4.1"),
    ],
)
def test_preflight_reports(variables, name, warning, text):
    found = one(list(preflight.check_inventory(inventory(everyone=variables, checksums=["4.3.0", "4.1.4"]))))
    assert (found.variable, found.warning) == (name, warning)
    assert text in found.problem + found.fix


def test_preflight_accepts_the_connector_and_hand_picked_jars():
    jars = {"spark_warehouse_dir": "s3a://a/b", "spark_extra_jars": ["hadoop-aws-3.5.0.jar", "bundle-2.1.jar", "x_2.13-2.12.jar"]}
    no_catalog = {"spark_catalog_url": "none"}
    assert (
        rules.run_inventory_checks(inventory(everyone=S3 | no_catalog))
        == rules.run_inventory_checks(inventory(everyone=jars | no_catalog))
        == []
    )


@pytest.mark.parametrize("given", [{"spark_version": "3.5.10"}, {"spark_version": "4.1.4"}, {"spark_version": "4.0.4"} | TURNED_OFF])
def test_preflight_accepts_delta_lake_on_s3_with_conditional_writes_or_after_they_are_turned_off(given):
    assert list(preflight.check_inventory(inventory(everyone=S3_AND_DELTA | given))) == []


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        (S3, "optional"),
        (S3_AND_DELTA, "required"),
        ({"spark_connectors": ["s3", "delta-connect"]}, "required"),
        ({"spark_connectors": ["s3", "io.delta:delta-spark_2.13:4.0.0"]}, "required"),
        (S3_AND_DELTA | TURNED_OFF, "unused"),
    ],
)
def test_only_delta_lake_requires_an_s3_server_with_conditional_writes(variables, expected):
    assert connectors.s3_conditional_writes_mode(variables) == expected


@pytest.mark.parametrize(
    ("cluster", "job", "expected"),
    [
        ({}, {}, None),
        ({CONDITIONAL_WRITES: " False"}, {}, "false"),
        ({}, {CONDITIONAL_WRITES: "false"}, "false"),
        ({CONDITIONAL_WRITES: "false"}, {CONDITIONAL_WRITES: "true"}, "true"),
        ({S3A_CONDITIONAL_CREATE: "false"}, {}, "false"),
    ],
)
def test_hadoops_conditional_writes_follow_the_property(cluster, job, expected):
    defaults = add_connector_properties(cluster, ["s3"])
    assert add_connector_properties(job, ["s3"], defaults).get(S3A_CONDITIONAL_CREATE) == expected
    assert add_connector_properties(defaults | job, ["s3"]).get(S3A_CONDITIONAL_CREATE) == expected


def test_a_driver_inherits_the_property_that_turns_conditional_writes_off():
    assert add_connector_properties({}, ["s3"], {CONDITIONAL_WRITES: "false"})[CONDITIONAL_WRITES] == "false"


@pytest.mark.parametrize("bucket", ["2024", "2024.lake", "lake-2024", "data.example.org"])
def test_preflight_accepts_the_bucket_names_that_hadoop_can_parse(bucket):
    assert list(preflight.check_inventory(inventory(everyone=S3 | {"spark_s3_locations": [bucket]}))) == []


def test_event_logs_on_s3_are_an_error_only_if_the_installed_spark_has_no_s3_jar():
    facts = {"without": {"spark_has_s3": False}, "by hand": {"spark_has_s3": True}, "not probed": {}}
    found = one(list(preflight.check_s3_event_log_support(dict.fromkeys(facts, {"s3_event_logs": "s3a://a/b"}), facts)))  # noqa: RUF024
    assert (found.hosts, found.warning) == (("without",), False)


@pytest.mark.parametrize("text", ["", "[]", '{"4": {}}', '{"4": {"connectors": [], "jars": {"a/../../b/c.jar": "%s"}}}' % ("0" * 64)])
def test_a_damaged_lock_is_rejected(text):
    with pytest.raises(ValueError, match="damaged"):
        connectors.parse_lock(text)
