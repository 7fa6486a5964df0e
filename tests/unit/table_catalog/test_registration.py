"""The statements that register a warehouse's tables."""

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.table_catalog import tables
from ansible_collections.spark_ha.standalone.plugins.module_utils.table_catalog.storage import MountedStorage


def statements(warehouse, files, registered=(), storage=None):
    """Create the files, and return the statements with W in place of the warehouse. `registered` has names such as shop.orders."""
    for file in files:
        (warehouse / file).parent.mkdir(parents=True, exist_ok=True)
        (warehouse / file).touch()

    def names(database):
        return [name.removeprefix(f"{database}.") for name in registered]

    return [
        line.replace(str(warehouse), "W") for line in tables.registration_statements(storage or MountedStorage(), f"{warehouse}/", names)
    ]


def test_each_table_gets_its_format_and_its_database(tmp_path):
    files = [
        "plain/_SUCCESS",
        "plain/part-0.snappy.parquet",
        "shop.db/orders/day=1/part-0.snappy.parquet",
        "shop.db/orders/_delta_log/0.json",
        "shop.db/visits/year=2027/day=1/part-0.zstd.orc",
    ]
    assert statements(tmp_path, files) == [
        "CREATE TABLE `default`.`plain` USING parquet LOCATION 'W/plain';",
        "CREATE DATABASE IF NOT EXISTS `shop`;",
        "CREATE TABLE `shop`.`orders` USING delta LOCATION 'W/shop.db/orders';",
        "-- Add the columns and PARTITIONED BY of `shop`.`visits`. Otherwise the partition value '007' becomes the number 7.",
        "CREATE TABLE `shop`.`visits` USING orc LOCATION 'W/shop.db/visits';",
        "MSCK REPAIR TABLE `shop`.`visits`;",
    ]


@pytest.mark.parametrize(
    "file",
    [
        "shop.db/known/part-0.parquet",
        "empty/_SUCCESS",
        "crashed/_temporary/0/part-0.parquet",
        "iceberg/metadata/0.metadata.json",
        "x`; DROP TABLE y; --/part-0.parquet",
        ".spark-ha-shared-host",
    ],
)
def test_a_directory_that_is_registered_or_is_no_table_is_omitted(tmp_path, file):
    assert statements(tmp_path, [file], registered=["shop.known"]) == []


def test_a_hudi_table_is_not_read_as_parquet(tmp_path):
    (statement,) = statements(tmp_path, ["trips/.hoodie/hoodie.properties", "trips/0.parquet"])
    assert " USING hudi " in statement


def test_a_missing_warehouse_has_no_tables(tmp_path):
    assert statements(tmp_path / "missing", []) == []


@pytest.mark.parametrize(("file", "table_format"), [("part-0.csv.gz", "csv"), ("part-0", "FORMAT")])
def test_a_statement_that_needs_editing_has_a_comment(tmp_path, file, table_format):
    comment, statement = statements(tmp_path, [f"notes/{file}"])
    assert comment.startswith("-- ")
    assert f" USING {table_format} " in statement


def test_a_quote_in_the_location_is_escaped(tmp_path):
    (statement,) = statements(tmp_path / "o'brien", ["orders/part-0.parquet"])
    assert statement.endswith("/o\\'brien/orders';")


def test_an_unreadable_directory_is_named_and_hides_no_other_table(tmp_path):
    class PartlyClosed(MountedStorage):
        def list_directory(self, path):
            if "closed" in path.removeprefix(str(tmp_path)):
                raise PermissionError(13, "Permission denied")
            return super().list_directory(path)

    lines = statements(tmp_path, ["closed/part-0.orc", "closed.db/a/part-0.orc", "open/part-0.orc"], storage=PartlyClosed())
    assert lines[1:] == [
        "CREATE TABLE `default`.`closed` USING FORMAT LOCATION 'W/closed';",
        "CREATE TABLE `default`.`open` USING orc LOCATION 'W/open';",
        "-- W/closed.db cannot be read (Permission denied), so its tables are not listed.",
    ]


@pytest.mark.parametrize(
    ("recorded", "warehouse", "is_same"),
    [
        ("file:/mnt/t", "/mnt/t/", True),
        ("file:///mnt/t", "/mnt/t", True),
        ("s3a://b/t", "s3a://b/t", True),
        ("file:/mnt/t", "/mnt/u", False),
    ],
)
def test_the_recorded_location_is_compared_without_its_scheme(recorded, warehouse, is_same):
    assert tables.is_same_location(recorded, warehouse) == is_same
