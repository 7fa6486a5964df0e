"""Tests of the commands that a Spark package may lack. Each behaves like Apache's script or explains how to install the missing files."""

import os
import subprocess
from pathlib import Path

import jinja2
import pytest
from support.project import ROOT

ECHO = '#!/bin/sh\necho "$(basename "$0") $*"\n'
#: Like Spark's load-spark-env.sh, this stub reads an unset variable, so it fails under `set -u`. Only spark-daemon.sh may source it.
LOAD = 'if [ -z "$SPARK_ENV_LOADED" ]; then export SPARK_ENV_LOADED=1; fi\n'


@pytest.fixture
def home(tmp_path: Path) -> Path:
    """Return a fake SPARK_HOME whose programs print their name and arguments."""
    text = (ROOT / "templates/sbin/spark-command.sh.j2").read_text()
    values = {"ansible_managed": "x", "cluster_spark_line": "3.5", "cluster_scala_line": "2.12", "spark_version": "3.5.9"}
    for name in ("bin", "sbin", "jars"):
        (tmp_path / name).mkdir()
    for name, content in {"bin/spark-submit": ECHO, "sbin/spark-daemon.sh": ECHO, "bin/load-spark-env.sh": LOAD}.items():
        (tmp_path / name).write_text(content)
        (tmp_path / name).chmod(0o755)
    script = tmp_path / "sbin/spark-command.sh"
    script.write_text(jinja2.Template(text).render(values))
    script.chmod(0o755)
    for name in ("run-example", "sparkR"):
        (tmp_path / f"bin/{name}").symlink_to("../sbin/spark-command.sh")
    for name in ("start-thriftserver", "stop-thriftserver", "start-connect-server", "stop-connect-server"):
        (tmp_path / f"sbin/{name}.sh").symlink_to("spark-command.sh")
    return tmp_path


def call(home: Path, *command: str) -> tuple[int, str]:
    done = subprocess.run(
        [str(home / command[0]), *command[1:]], capture_output=True, text=True, check=False, env={"PATH": os.environ["PATH"]}
    )
    return done.returncode, done.stdout + done.stderr


def test_thrift_server(home: Path) -> None:
    code, output = call(home, "sbin/start-thriftserver.sh")
    assert code == 1 and "spark_source: archive" in output
    (home / "jars/spark-hive-thriftserver_2.13-4.3.0.jar").touch()
    server = "org.apache.spark.sql.hive.thriftserver.HiveThriftServer2 1"
    code, output = call(home, "sbin/start-thriftserver.sh", "--master", "local")
    assert (code, output) == (0, f"spark-daemon.sh submit {server} --name Thrift JDBC/ODBC Server --master local\n")
    assert call(home, "sbin/stop-thriftserver.sh") == (0, f"spark-daemon.sh stop {server}\n")
    assert "spark-submit --help" in call(home, "sbin/start-thriftserver.sh", "--help")[1]


def test_sparkr_shell(home: Path) -> None:
    code, output = call(home, "bin/sparkR")
    assert code == 1 and "no R library" in output and "spark_source: archive" in output
    (home / "R/lib").mkdir(parents=True)
    assert call(home, "bin/sparkR", "--master", "local") == (0, "spark-submit sparkr-shell-main --master local\n")


def test_connect_server(home: Path) -> None:
    package = "org.apache.spark:spark-connect_2.12:3.5.9"
    code, output = call(home, "sbin/start-connect-server.sh")
    assert code == 1 and f"start-connect-server.sh --packages {package}" in output
    server = "org.apache.spark.sql.connect.service.SparkConnectServer 1"
    code, output = call(home, "sbin/start-connect-server.sh", "--packages", package)
    assert (code, output) == (0, f"spark-daemon.sh submit {server} --name Spark Connect server --packages {package}\n")


def test_examples(home: Path) -> None:
    code, output = call(home, "bin/run-example", "SparkPi")
    assert code == 1 and "spark_source: archive" in output
    (home / "examples/jars").mkdir(parents=True)
    (home / "examples/jars/spark-examples.jar").touch()
    assert call(home, "bin/run-example", "SparkPi", "10") == (0, "spark-submit run-example SparkPi 10\n")
