"""The jar records exactly the writes that the cluster must not repeat. tests/lab/connectors/test_tables.py has the table formats."""

import pytest
from pyspark_apps import environment
from spark_programs import home_of
from write_commands import find_wrong_cases

from sparkd.shared import writes_jar


@pytest.mark.parametrize(
    ("line", "groups"),
    [
        ("4.3", "paths tables jdbc"),
        pytest.param("4.3", "hive", marks=pytest.mark.gate),
        pytest.param("3.5", "paths tables jdbc hive", marks=pytest.mark.gate),
    ],
)
def test_only_unrepeatable_writes_need_a_record_and_none_is_published_without_it(tmp_path, line, groups):
    environ = writes_jar.add_to_class_path(environment(home_of(line), tmp_path / "conf"))
    assert find_wrong_cases(home_of(line), environ, tmp_path, *groups.split()) == {}
