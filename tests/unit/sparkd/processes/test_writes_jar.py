"""The jar that protects writes to a shared directory: its content, and its place on a driver's class path."""

import re
import subprocess
import sys

import pytest
from support.project import ROOT

from sparkd.config import keys
from sparkd.core.values import DriverDescription, ProcessRef
from sparkd.processes.launching import launch
from sparkd.shared import writes_jar


def test_the_daemons_accept_the_properties_of_both_jars_in_spark_defaults():
    """A daemon rejects an unknown key with one of its own prefixes, also in the file that it shares with the applications."""
    sources = "".join(path.read_text() for path in ROOT.glob("jvm/*/sparkd/**/*.java"))
    names = set(re.findall(r'"(spark\.[\w.]+)"', sources))
    assert "spark.ha.separateStaging" in names
    assert [name for name in names if name.startswith(keys.OURS) and keys.find_key(name) is None] == []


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
    plan = launch.build_driver_launch(ProcessRef("driver", "driver-1", 1), description, context, "")
    assert plan.environment[writes_jar.VARIABLE].split(":") == [*expected, writes_jar.PATH]


RECORDS = {"SPARKD_WRITES_FILE": "/d/1/work/.sparkd-writes"}
WAITS = {"SPARKD_WRITES_STORED": "/d/1/.sparkd-stored", "SPARKD_WRITES_WAIT_S": "60"}
REJECTED = {"SPARKD_WRITES_REJECTED": launch.UNCHECKED_REPETITION}
RUNS_AGAIN = {"SPARKD_RUNS_AGAIN": "1", "SPARKD_OTHER_HOST": "w2"}
PATHS = {"SPARKD_DRIVER_DIR": "/d/1/work", "SPARKD_NOTICES_FILE": "/d/1/work/.sparkd-notices"}
SCHEDULED = {"exclusive": "nightly", "environment": {"SPARKD_SCHEDULE": "nightly"}}


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({}, {}),
        ({"retries": 0}, {}),
        ({"retries": 2}, RECORDS | RUNS_AGAIN),
        ({"retries": 2, "other_host": ""}, RECORDS | {"SPARKD_RUNS_AGAIN": "1"}),
        ({"retries": 2, "outputs": ("out",)}, RECORDS),
        ({"retries": 2, "leader_stores_writes": None}, RECORDS | REJECTED | RUNS_AGAIN),
        ({"retries": 2, "leader_stores_writes": None, "properties": {"spark.ha.skipRepeatedAppends": "False"}}, RUNS_AGAIN),
        ({"disconnect_timeout_s": 59.5}, RECORDS | WAITS | RUNS_AGAIN),
        ({"disconnect_timeout_s": 60, "timeout_s": 30}, {}),
        ({"supervise": True, "disconnect_timeout_s": 60}, RUNS_AGAIN),
        ({"exclusive": "nightly"}, {}),
        (SCHEDULED, RECORDS | RUNS_AGAIN),
        (SCHEDULED | {"leader_stores_writes": None}, RECORDS | RUNS_AGAIN),
        ({"environment": {"SPARKD_SCHEDULE": "nightly"}}, {}),
    ],
)
def test_only_the_job_options_determine_the_variables_of_an_attempt(options, expected):
    submitted = dict.fromkeys(RECORDS | WAITS | REJECTED | RUNS_AGAIN | PATHS, "submitted")
    options = {"leader_stores_writes": True, "other_host": "w2"} | options
    description = DriverDescription("command", argv=("true",), **options | {"environment": submitted | options.get("environment", {})})
    context = launch.LaunchContext("w1", driver_dir="/d/1/work", log_dir="/d/1")
    environment = launch.build_driver_launch(ProcessRef("driver", "d", 1), description, context, "").environment
    assert {name: value for name, value in environment.items() if name in submitted} == expected | PATHS


#: A stand-in for the package pyspark. Its context returns the extensions with which the JVM's context would start.
PYSPARK = """
from unittest.mock import Mock
class Conf(dict):
    set = dict.__setitem__
class SparkContext:
    _jvm = Mock()
    _jvm.java.lang.ClassLoader.getSystemResource = {resources!r}.get
    defaultParallelism = property(lambda self: 1)
    def _initialize_context(self, conf):
        return conf.get("spark.sql.extensions")
import colorsys
__version__ = {version!r}
"""


@pytest.mark.parametrize(
    ("version", "has_jar", "own", "expected"),
    [
        ("3.5.9", True, "", "sparkd.writes.Checks"),
        ("3.5.9", True, "a.A, b.B", "a.A,b.B,sparkd.writes.Checks"),
        ("3.5.9", True, "sparkd.writes.Checks,a.A", "sparkd.writes.Checks,a.A"),
        ("3.5.9", False, "a.A", "a.A"),
        ("4.3.0", True, "a.A", "a.A"),
    ],
)
def test_pyspark_3_gets_the_jars_extension_without_the_recommended_defaults(tmp_path, version, has_jar, own, expected):
    resources = {"sparkd/writes/Checks.class": "jar:file:/sparkd-writes.jar"} if has_jar else {}
    (tmp_path / "pyspark.py").write_text(PYSPARK.format(resources=resources, version=version))
    program = tmp_path / "job.py"
    program.write_text(f"from pyspark import *\nprint(SparkContext()._initialize_context(Conf({{'spark.sql.extensions': {own!r}}})))")
    description = DriverDescription("python", environment={"PYSPARK_PYTHON": sys.executable})
    plan = launch.build_driver_launch(ProcessRef("driver", "d", 1), description, launch.LaunchContext("w1"), str(program))
    assert subprocess.check_output(plan.argv, env=plan.environment, text=True) == f"{expected}\n"
