"""The jar that protects writes to a shared directory: its content, and its place on a driver's class path."""

import re

import pytest
from project import ROOT

from sparkd.config import keys
from sparkd.core.values import DriverDescription, ProcessRef
from sparkd.processes.launching import launch
from sparkd.shared import writes_jar


def test_the_daemons_accept_the_properties_of_both_jars_in_spark_defaults():
    """A daemon rejects an unknown key with one of its own prefixes, also in the file that it shares with the applications."""
    sources = "".join(path.read_text() for path in ROOT.glob("jvm/*/sparkd/**/*.java"))
    names = set(re.findall(r'"(spark\.[\w.]+)"', sources))
    assert "spark.ha.separateStaging" in names
    assert [name for name in names if name.startswith(keys.OURS) and keys.find(name) is None] == []


@pytest.mark.parametrize(
    ("on_worker", "submitted", "expected"),
    [
        ("", "", []),
        ("/hadoop/*", "", ["/hadoop/*"]),
        ("/hadoop/*", "/laptop/sparkd-writes.jar", ["/hadoop/*"]),
        ("/hadoop/*", "/own.jar:/laptop/sparkd-writes.jar", ["/own.jar"]),
    ],
)
def test_a_driver_gets_the_workers_jar_instead_of_the_submitters(on_worker, submitted, expected):
    context = launch.LaunchContext("w1", base={writes_jar.VARIABLE: on_worker} if on_worker else {})
    description = DriverDescription(kind="command", argv=("true",), environment={writes_jar.VARIABLE: submitted} if submitted else {})
    plan = launch.driver(ProcessRef("driver", "driver-1", 1), description, context, "")
    assert plan.environment[writes_jar.VARIABLE].split(":") == [*expected, writes_jar.PATH]
