"""Select the Java and the Python for a Spark installation. scripts/spark-homes provides those of the older Spark versions."""

from __future__ import annotations

import functools
import os
import sys
from pathlib import Path

import pytest
from support.project import script

from sparkd.shared.versions import parse_version, spark_supports_python, to_minor_version

#: The first Spark version that runs on Java 25.
FIRST_SPARK_FOR_JAVA_25 = (4, 2)
CURRENT_PYTHON = f"{sys.version_info.major}.{sys.version_info.minor}"
INSTALL_HINT = "run `scripts/spark-homes --download 3.5`"


@functools.cache
def older_java_home() -> Path:
    """Return the JDK for older Spark versions. If there is none, the test is skipped, or fails in CI."""
    return script("spark-homes").find_older_java_home() or pytest.skip(f"no JDK for older Spark versions: {INSTALL_HINT}")


@functools.cache
def older_python() -> Path:
    """Return the Python for older Spark versions. It may have only the standard library. Skips the test like older_java_home."""
    return script("spark-homes").find_older_python() or pytest.skip(f"no Python for older Spark versions: {INSTALL_HINT}")


def spark_minor_version(home: Path) -> str:
    """Return "4.3" for an installation of Spark 4.3.0."""
    (jar,) = home.glob("jars/spark-core_*.jar")
    return to_minor_version(jar.stem.split("-")[2])


def runtime_variables(*homes: Path) -> dict[str, str]:
    """Return JAVA_HOME and PYSPARK_PYTHON, each only if one of the installations does not run on the test run's own Java or Python.

    Pass all installations of a cluster, because they share one Java and one default Python.
    """
    versions = [spark_minor_version(home) for home in homes]
    variables = {}
    if any(parse_version(version) < FIRST_SPARK_FOR_JAVA_25 for version in versions):
        variables["JAVA_HOME"] = str(older_java_home())
    if not all(spark_supports_python(version, CURRENT_PYTHON) for version in versions):
        variables["PYSPARK_PYTHON"] = str(older_python())
    return variables


def spark_environ(home: Path, *extra_homes: Path) -> dict[str, str]:
    """Return the test run's environment with SPARK_HOME, and with a Java and a Python that suit all of the installations."""
    return os.environ | {"SPARK_HOME": str(home)} | runtime_variables(home, *extra_homes)


def jdk_program(home: Path, name: str) -> str:
    """Return the command for `java` or `javac` that suits an installation."""
    java_home = spark_environ(home).get("JAVA_HOME")
    return f"{java_home}/bin/{name}" if java_home else name
