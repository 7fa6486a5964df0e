"""Runs the Java tests in jvm/tests against the committed jar. They need Spark's jars, but no Spark session."""

import re
import subprocess

import pytest
from spark_programs import home_of
from support.project import ROOT

from sparkd.shared import writes_jar

pytestmark = pytest.mark.core

SOURCE_ROOT = ROOT / "jvm/tests"
SOURCES = sorted(SOURCE_ROOT.rglob("*.java"))


def list_tests(source):
    class_name = ".".join(source.relative_to(SOURCE_ROOT).with_suffix("").parts)
    return [f"{class_name}#{name}" for name in re.findall(r"static void (test\w+)\(", source.read_text())]


TESTS = [test for source in SOURCES for test in list_tests(source)]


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
