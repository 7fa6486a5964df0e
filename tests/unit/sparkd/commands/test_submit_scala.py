"""A jar or a package for another Scala version causes a warning at the submission."""

import re
from pathlib import Path

import pytest
import yaml
from support.daemons.project_jobs import laptop as laptop
from support.daemons.project_jobs import online as online

from sparkd.shared.versions import scala_version_for_spark

PYTHON = ("--working-dir", ".", "--py", "main.py")


def warned(laptop, *options):
    laptop.send(*options)
    return re.findall(r"warning: (\S+) is built for Scala (\S+), but the job's Spark (\S+) has Scala (\S+),", laptop.notices)


@pytest.mark.parametrize(
    ("options", "name"),
    [
        ((*PYTHON, "--packages", "a:b:1, io.delta:delta-core_2.12:2.4.0,a:c_2.13:1"), "io.delta:delta-core_2.12:2.4.0"),
        ((*PYTHON, "--conf", "spark.jars.packages=a:b_2.12:1"), "a:b_2.12:1"),
        ((*PYTHON, "--jars", "lib/*.jar"), "avro_2.12-3.4.1.jar"),
        ((*PYTHON, "--jars", "https://example.org/old_2.11/a_2.12-1.jar?sig=hush"), "a_2.12-1.jar"),
        (("--upload", "--jar", "target/scala-2.12/app.jar", "--class", "Main"), "app.jar"),
        (("--upload", "--jar", "lib/avro_2.12-3.4.1.jar", "--class", "Main"), "avro_2.12-3.4.1.jar"),
    ],
)
def test_the_warning_names_both_versions(laptop, options, name):
    laptop.write(dict.fromkeys(("lib/avro_2.12-3.4.1.jar", "lib/java-only_2.11.4.jar", "target/scala-2.12/app.jar"), ""))
    assert warned(laptop, *options) == [(name, "2.12", "4.3", "2.13")]
    assert "--spark-version" not in laptop.notices


def test_the_warning_follows_the_jobs_spark(laptop):
    laptop.cluster |= {"pythons": {"3.11 x86_64 2.36": "a"}, "python_versions": ["3.11.2"]}  # Both Spark versions support this Python.
    laptop.cluster["installed"]["sparks"] = [{"version": version, "missing_on": []} for version in ("3.5", "4.3")]
    options = (*PYTHON, "--packages", "a:old_2.12:1,a:new_2.13:1")
    assert warned(laptop, *options) == [("a:old_2.12:1", "2.12", "4.3", "2.13")] and "pass --spark-version 3.5" in laptop.notices
    assert warned(laptop, *options, "--spark-version", "3.5") == [("a:new_2.13:1", "2.13", "3.5", "2.12")]


def test_the_client_has_the_scala_versions_that_the_roles_install():
    lines = yaml.safe_load((Path(__file__).parents[4] / "roles/cluster/vars/main/main.yml").read_text())["cluster_spark_lines"]
    assert {spark: scala_version_for_spark(spark) for spark in lines} == {spark: line["scala"] for spark, line in lines.items()}
