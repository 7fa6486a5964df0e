"""A program's PYSPARK_SUBMIT_ARGS adds to the submission. A script that prints its arguments replaces spark-submit."""

import os
import shlex
import subprocess
from pathlib import Path

import pytest
from support.project import require_controller_python

from sparkd.config import files
from sparkd.core.values import INHERITS_PROPERTY, DriverDescription, ProcessRef
from sparkd.processes.launching import launch, submit_args

SUBMITTED = {"spark.cores.max": "1", "spark.jars": "https://u:hidden@h/a.jar", "spark.archives": "/p.zip#__project__", "spark.t": "é \\ x"}


@pytest.fixture
def start(tmp_path):
    """Return a function that starts the JVM as PySpark does, and returns the properties in its file and its other arguments."""
    private = tmp_path / "a $b `c` 'd'"
    private.mkdir()
    script = tmp_path / "spark-submit"
    script.write_text('#!/usr/bin/env bash\nprintf "%s\\n" "$PREVIOUS" "$@"\n')
    script.chmod(0o755)
    (tmp_path / "previous.sh").write_text("PREVIOUS=read\n")
    environment = {"PATH": os.environ["PATH"], "BASH_ENV": str(tmp_path / "previous.sh"), "SPARK_CONF_DIR": str(tmp_path)}
    place = launch.LaunchContext("h", environment=environment, private=str(private))

    def run(assigned, properties=SUBMITTED, builder=()):
        plan = launch.build_driver_launch(ProcessRef("driver", "d", 1), DriverDescription("python", properties=properties), place, "job.py")
        for name, text in plan.files.items():
            (private / name).write_text(text)
        value = assigned.replace("ORIGINAL", plan.environment["PYSPARK_SUBMIT_ARGS"])
        variables = {**plan.environment, "PYSPARK_SUBMIT_ARGS": value, submit_args.GATEWAY_VARIABLE: str(tmp_path / "info")}
        done = subprocess.run(
            [script, *builder, *shlex.split(value)], env=variables, cwd=tmp_path, capture_output=True, text=True, check=True
        )
        previous, option, path, *others = done.stdout.splitlines()
        assert (previous, option) == ("read", "--properties-file")
        return files.parse_properties(Path(path).read_text()), others

    return run


@pytest.mark.parametrize("assigned", ["ORIGINAL", "pyspark-shell"])
def test_the_submitted_properties_survive(start, assigned):
    properties, others = start(assigned)
    assert properties.items() >= SUBMITTED.items()
    assert others == ["pyspark-shell"]


@pytest.mark.parametrize("end", ["ORIGINAL", "pyspark-shell"])
def test_lists_are_merged_and_single_values_win(start, tmp_path, end):
    (tmp_path / "job.conf").write_text("spark.cores.max 2\nspark.jars c.jar\n")
    properties, others = start(f"--properties-file job.conf --jars=b.jar -c spark.archives=e.zip --conf 'spark.t=a b' --master local {end}")
    assert properties["spark.jars"] == "b.jar,c.jar,https://u:hidden@h/a.jar"
    assert properties["spark.archives"] == "e.zip,/p.zip#__project__"
    assert properties["spark.cores.max"] == "2"
    assert others == ["--conf", "spark.t=a b", "--master", "local", "pyspark-shell"]


def test_a_program_keeps_the_hosts_defaults_that_spark_would_read(start, tmp_path):
    (tmp_path / "spark-defaults.conf").write_text("spark.cores.max 9\nspark.host yes\n")
    assert start("pyspark-shell")[0].items() >= {("spark.cores.max", "1"), ("spark.host", "yes")}
    assert "spark.host" not in start("ORIGINAL")[0]
    assert "spark.host" not in start("pyspark-shell", {INHERITS_PROPERTY: "true"})[0]


def test_a_missing_properties_file_is_reported(start):
    with pytest.raises(subprocess.CalledProcessError) as failure:
        start("--properties-file missing.conf pyspark-shell")
    assert "missing.conf cannot be read" in failure.value.stderr


@pytest.mark.parametrize(("computed", "cores"), [({"spark.executorEnv.SPARKD_SIZES": "set"}, "3"), ({}, "1")])
def test_a_computed_executor_grows_to_the_programs_task_size(start, computed, cores):
    properties, _ = start("--conf spark.task.cpus=3 ORIGINAL", {"spark.executor.cores": "1", **computed})
    assert (properties["spark.task.cpus"], properties["spark.executor.cores"]) == ("3", cores)


@pytest.mark.parametrize(
    ("options", "key", "value"),
    [
        ("", "spark.dynamicAllocation.cachedExecutorIdleTimeout", "300s"),
        ("--conf spark.dynamicAllocation.minExecutors=0", "spark.dynamicAllocation.cachedExecutorIdleTimeout", None),
        ("--conf spark.default.parallelism=7", "spark.sql.leafNodeDefaultParallelism", "7"),
        ("--conf spark.master=local", "spark.sql.leafNodeDefaultParallelism", None),
        ("--conf spark.driver.memory=3g", "spark.driver.maxResultSize", "1536m"),
    ],
)
def test_the_recommended_defaults_follow_the_builder(start, options, key, value):
    require_controller_python()
    from support.computed_defaults import portable_defaults

    properties, others = start("ORIGINAL", portable_defaults(), builder=options.split())
    assert properties.get(key) == value
    assert others == [*options.split(), "pyspark-shell"]


def test_the_recommended_defaults_follow_assigned_options(start):
    require_controller_python()
    from support.computed_defaults import portable_defaults

    properties, _ = start("--driver-memory=3g pyspark-shell", portable_defaults())
    assert properties["spark.driver.maxResultSize"] == "1536m"
