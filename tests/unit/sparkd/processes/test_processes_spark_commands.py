"""Spark's commands get the properties of the job that runs them. A script that prints its arguments replaces spark-class."""

import os
import re
import subprocess
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from sparkd.config import files
from sparkd.core.values import DriverDescription, ProcessRef
from sparkd.processes.launching import launch
from sparkd.processes.launching.spark_commands import PIPELINES_CLASS, SUBMIT_CLASS
from sparkd.processes.runs import write_private_files
from sparkd.shared.secret_keys import ENV_FILE_PATTERN, REDACTION_KEY

SQL_CLASS = "org.apache.spark.sql.hive.thriftserver.SparkSQLCLIDriver"
JOB = DriverDescription("command", argv=("true",), properties={"spark.cores.max": "1", "spark.jars": "a.jar"})
SCRIPTS = {
    "spark-class": 'printf "%s\\0" "$PREVIOUS" "$SPARK_CONF_DIR" "$SPARK_DRIVER_MEMORY" "$@"',
    "load-spark-env.sh": '[ ! -f "$SPARK_CONF_DIR/spark-env.sh" ] || . "$SPARK_CONF_DIR/spark-env.sh"',
}


@dataclass
class Started:
    """What spark-class has received."""

    conf_dir: str
    heap_variable: str
    arguments: list[str]
    stderr: str

    @property
    def file(self):
        return Path(self.arguments[self.arguments.index("--properties-file") + 1])

    @property
    def properties(self):
        return files.parse_properties(self.file.read_text())


@pytest.fixture
def start(tmp_path):
    """Return a function that runs spark-class from the job's PATH."""
    home, private, conf, tmp_dir = (tmp_path / name for name in ("spark", "a $b `c` 'd'", "conf", "tmp"))
    for directory in (home / "bin", private, conf, tmp_dir):
        directory.mkdir(parents=True)
    for name, line in SCRIPTS.items():
        (home / "bin" / name).write_text(f"#!/usr/bin/env bash\n{line}\n")
        (home / "bin" / name).chmod(0o755)
    (conf / "spark-defaults.conf").write_text(f"spark.cores.max 9\nspark.host yes\n{REDACTION_KEY} of-the-host\n")
    (tmp_path / "previous.sh").write_text("PREVIOUS=read\n")
    environment = {"PATH": os.defpath, "BASH_ENV": str(tmp_path / "previous.sh"), "SPARK_CONF_DIR": str(conf)}
    place = launch.LaunchContext("h", spark_home=str(home), environment=environment, private=str(private), tmp_dir=str(tmp_dir))

    def run(*words, job=JOB, main_class=SUBMIT_CLASS):
        plan = launch.build_driver_launch(ProcessRef("driver", "d", 1), job, place, "job.py")
        write_private_files(private, plan.files)
        done = subprocess.run(["spark-class", main_class, *words], env=plan.environment, cwd=tmp_path, capture_output=True, check=True)
        previous, conf_dir, heap_variable, received_class, *arguments = os.fsdecode(done.stdout).split("\0")[:-1]
        assert (previous, received_class) == ("read", main_class)
        return Started(conf_dir, heap_variable, arguments, done.stderr.decode())

    return run


@pytest.mark.parametrize("kind", ["command", "python"])
def test_the_properties_override_the_hosts_defaults_in_a_private_file(start, tmp_path, kind):
    started = start("job.py", job=replace(JOB, kind=kind))
    assert started.properties.items() >= {("spark.cores.max", "1"), ("spark.host", "yes")}
    assert (started.file.parent, started.file.stat().st_mode & 0o777) == (tmp_path / "tmp", 0o600)
    assert started.conf_dir == str(tmp_path / "conf")


def test_the_defaults_come_from_the_directory_that_spark_env_selects(start, tmp_path):
    (tmp_path / "conf/spark-env.sh").write_text(f"SPARK_CONF_DIR={tmp_path}\n")
    (tmp_path / "spark-defaults.conf").write_text("spark.host other\n")
    assert start("job.py").properties["spark.host"] == "other"


@pytest.mark.parametrize(
    "words",
    [("-v", "--name", "n", "job.py"), ("--class", "Main", "a.jar"), ("--class=Main", "--supervise", "a.jar")],
)
def test_the_programs_arguments_are_unchanged(start, words):
    arguments = ["--properties-file", "missing", "--jars", "b.jar", "", "$(false) 'a'\n", os.fsdecode(b"\xe9")]
    started = start(*words, *arguments)
    assert started.arguments[2:] == [*words, *arguments]
    assert started.properties["spark.jars"] == "a.jar"


@pytest.mark.parametrize("words", [(), ("--class", SQL_CLASS, "-S", "-f", "daily.sql")])
def test_the_commands_own_file_and_lists_add_to_the_jobs_properties(start, tmp_path, words):
    (tmp_path / "own.conf").write_text("spark.own yes\n")
    started = start(*words, "--properties-file", "own.conf", "--jars", "b.jar", "--conf", "spark.cores.max=2")
    assert started.properties.items() >= {("spark.own", "yes"), ("spark.jars", "b.jar,a.jar"), ("spark.cores.max", "1")}
    assert started.arguments[2:] == [*words, "--conf", "spark.cores.max=2"]


@pytest.mark.parametrize(("main_class", "first"), [(SUBMIT_CLASS, "pyspark-shell-main"), (PIPELINES_CLASS, "cli.py")])
def test_the_first_argument_of_a_shell_or_a_pipeline_stays_first(start, main_class, first):
    assert start(first, "--name", "n", main_class=main_class).arguments[:2] == [first, "--properties-file"]


def test_a_pipeline_gets_its_heap_in_a_variable(start):
    assert start("cli.py", "run", job=replace(JOB, memory_mb=2048), main_class=PIPELINES_CLASS).heap_variable == "2048m"


@pytest.mark.parametrize(("words", "remote"), [((), "spark://m:7077"), (("--remote", "sc://server"), "sc://server")])
def test_a_pipeline_gets_the_master_as_its_remote_unless_it_has_a_server(start, words, remote):
    job = replace(JOB, kind="python", properties={"spark.master": "spark://m:7077"})
    started = start("cli.py", *words, "run", job=job, main_class=PIPELINES_CLASS)
    assert started.arguments[3:] == ["--remote", remote, "run"]
    assert started.properties.keys().isdisjoint({"spark.master", "spark.submit.deployMode"})


def test_a_job_in_cluster_mode_and_other_classes_get_no_properties(start):
    started = start("--deploy-mode", "cluster", "a.jar")
    assert started.arguments == ["--deploy-mode", "cluster", "a.jar"]
    assert "does not get this job's properties" in started.stderr
    assert start("-u", "url", main_class="org.apache.hive.beeline.BeeLine").arguments == ["-u", "url"]


@pytest.mark.parametrize("kind", ["command", "python"])
def test_the_jobs_own_deploy_mode_does_not_drop_its_properties(start, kind):
    job = replace(JOB, kind=kind, properties={**JOB.properties, "spark.submit.deployMode": "cluster"})
    started = start("job.py", job=job)
    assert (started.properties["spark.cores.max"], started.stderr) == ("1", "")
    assert started.properties.get("spark.submit.deployMode") != "cluster"


@pytest.mark.parametrize(
    ("changes", "host"),
    [({"properties": {}}, "h"), ({"properties": {"spark.driver.host": "own"}}, "own"), ({"environment": {"SPARK_LOCAL_IP": "::1"}}, None)],
)
def test_a_command_gets_the_workers_address(start, changes, host):
    assert start("job.py", job=replace(JOB, **changes)).properties.get("spark.driver.host") == host


def test_a_variable_that_spark_would_trim_stops_only_sparks_command(start):
    job = replace(JOB, properties={"spark.executorEnv.PAD": " hush "})
    with pytest.raises(subprocess.CalledProcessError) as failure:
        start("job.py", job=job)
    assert b"--conf spark.executorEnv.PAD=" in failure.value.stderr and b"hush" not in failure.value.stderr
    assert start("-u", "url", job=job, main_class="org.apache.hive.beeline.BeeLine").arguments == ["-u", "url"]


def test_a_missing_file_stops_the_command(start):
    with pytest.raises(subprocess.CalledProcessError) as failure:
        start("--properties-file", "missing.conf", "job.py")
    assert b"missing.conf cannot be read" in failure.value.stderr
    assert not failure.value.stdout


def test_secrets_stay_hidden(start, tmp_path):
    (tmp_path / "own.conf").write_text(f"{REDACTION_KEY} of-the-command\n")
    job = replace(JOB, properties={REDACTION_KEY: ENV_FILE_PATTERN, "spark.driver.extraJavaOptions": "-Ddb.password=hush"})
    properties = start("--properties-file", "own.conf", "job.py", job=job).properties
    for name in ("of-the-host", "spark.executorEnv.DB", "of-the-command"):
        assert re.search(properties[REDACTION_KEY], name)
    assert "hush" not in properties["spark.driver.extraJavaOptions"]  # Spark puts these options on the JVM's command line.


@pytest.mark.parametrize(
    ("changes", "heap"),
    [
        ({}, None),
        ({"memory_mb": 128}, None),
        ({"memory_mb": 4096}, "4096m"),
        ({"memory_mb": 4096, "heap_mb": 4096}, "3456m"),
        ({"memory_mb": 11256, "heap_mb": 11256}, "10000m"),
        ({"memory_mb": 4096, "properties": {"spark.driver.memory": "2g"}}, "2g"),
    ],
)
def test_the_commands_memory_sets_the_heap(start, changes, heap):
    assert start("job.py", job=replace(JOB, **changes)).properties.get("spark.driver.memory") == heap
