"""The Python versions that site.yml installs, and the Python and Scala versions that each Spark version supports. No I/O."""

from __future__ import annotations

import re

#: Matches a minor version of Python or Spark, such as 3.12.
MINOR = re.compile(r"[0-9]{1,3}\.[0-9]{1,3}")
#: The Python versions that site.yml can install, and that sparkd's lock file covers.
PYTHONS = ("3.11", "3.12", "3.13", "3.14", "3.15")
#: Maps each minor version of PySpark to its (oldest, newest) supported Python. The newest is empty if no upper limit is known.
PYSPARK_PYTHONS = {
    "3.4": ("3.7", "3.11"),
    "3.5": ("3.8", "3.13"),
    "4.0": ("3.9", "3.13"),
    "4.1": ("3.10", ""),
    "4.2": ("3.10", ""),
    "4.3": ("3.11", ""),
}
#: Matches the Scala version in the name of a jar or a package, such as spark-avro_2.13-4.1.0.jar.
SCALA_SUFFIX = r"_(2\.1\d)\b(?!\.\d)"
#: Maps each major version of Spark to the Scala version of the distribution that site.yml installs.
SPARK_SCALAS = {"3": "2.12", "4": "2.13"}


def scala_version_for_spark(spark: str) -> str:
    """Return the Scala version of a Spark version, or "" if it is unknown."""
    return SPARK_SCALAS.get(spark.partition(".")[0], "")


def parse_version(version: str) -> tuple[int, ...]:
    """Return the numbers of a version, by which versions are ordered."""
    return tuple(map(int, re.findall(r"[0-9]+", version)))


def to_minor_version(version: str) -> str:
    """Return a version without its patch number."""
    return ".".join(version.split(".")[:2])


def spark_supports_python(spark: str, python: str) -> bool:
    """Return whether a Spark minor version supports a Python minor version. An unknown Spark version supports every Python."""
    oldest, newest = PYSPARK_PYTHONS.get(spark, ("", ""))
    return parse_version(oldest) <= parse_version(python) <= parse_version(newest or python)
