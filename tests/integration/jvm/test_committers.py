"""Runs the Java tests in jvm/tests against the committed jar. They need Spark's jars, but no Spark session."""

import re
import subprocess

import pytest
from project import ROOT
from spark_programs import home_of

from sparkd.shared import writes_jar

pytestmark = pytest.mark.core

SOURCES = sorted(ROOT.glob("jvm/tests/**/*.java"))
TESTS = [f"{source.stem}.{name}" for source in SOURCES for name in re.findall(r"static void (test\w+)\(", source.read_text())]


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    """Run all tests in one JVM, and return the directory with their results."""
    classes = tmp_path_factory.mktemp("classes")
    directory = tmp_path_factory.mktemp("results")
    class_path = f"{classes}:{writes_jar.PATH}:{home_of('4.3')}/jars/*"
    subprocess.run(["javac", "-proc:none", "-sourcepath", "none", "-cp", class_path, "-d", classes, *SOURCES], check=True)
    subprocess.run(["java", "-cp", class_path, "sparkd.writes.Tests", directory, *TESTS], check=True)
    return directory


@pytest.mark.parametrize("name", TESTS)
def test_java(results, name):
    failure = (results / name / "failure").read_text()
    if failure:
        pytest.fail(failure, pytrace=False)
