"""The selection of missing constraints, and the message about duplicates."""

from ansible_collections.spark_ha.standalone.plugins.module_utils.table_catalog import constraints


def test_only_an_existing_table_without_its_constraint_needs_one():
    missing = constraints.find_missing_constraints(["DBS", "UNIQUE_DATABASE", "TBLS"])
    assert [constraint.name for constraint in missing] == ["UNIQUETABLE"]


def test_the_repair_names_no_table_that_hive_has_not_created_yet():
    message = constraints.describe_duplicates(["database default (2 entries)"], ["DBS", "TBLS"])
    assert [table for table in ("DBS", "TBLS", "PARTITIONS", "FUNCS") if f'"{table}"' in message] == ["DBS", "TBLS"]


def test_a_long_list_of_duplicates_is_shortened():
    message = constraints.describe_duplicates([f"partition day={day}" for day in range(100)], ["PARTITIONS"])
    assert message.count("partition day=") == 30
    assert "and 70 more" in message
