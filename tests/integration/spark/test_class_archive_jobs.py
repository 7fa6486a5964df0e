"""Real drivers and executors load Spark's classes from the class data archive, unless a user's jar replaces them."""

from __future__ import annotations

import re
import shutil
import subprocess
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from archived_homes import add_archive, cluster_of, linked_home
from spark_programs import MARGIN_S, home_of

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import archive_build
from sparkd.client import new_request_id
from sparkd.shared import class_archive

pytestmark = pytest.mark.gate

PROGRAM = """\
from pyspark import SparkContext

context = SparkContext()
print(context.parallelize(range(10), 1).sum())
loader = context._jvm.ClassLoader.getSystemClassLoader()
print(loader.getResource("").toString(), loader.getResource("log4j2.properties").toString())
context.stop()
"""
SUBMIT, EXECUTOR = "org.apache.spark.deploy.SparkSubmit", "org.apache.spark.executor.Executor"
ARCHIVE = "shared objects file"


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, str]]:
    home = tmp_path_factory.mktemp("archived")
    environ = linked_home(home_of("4.3"), home)
    with zipfile.ZipFile(home / "jars/extra.jar", "w") as jar:
        jar.writestr("log4j2.properties", "rootLogger.level = off")
    yield add_archive(environ)
    shutil.rmtree(home)


@pytest.fixture
def users_jar(tmp_path: Path) -> Path:
    """A jar with its own copies of two of Spark's classes."""
    (core,) = home_of("4.3").glob("jars/spark-core_*.jar")
    with zipfile.ZipFile(core) as spark, zipfile.ZipFile(tmp_path / "user.jar", "w") as jar:
        for name in (f"{name.replace('.', '/')}.class" for name in (SUBMIT, EXECUTOR)):
            jar.writestr(name, spark.read(name))
    return tmp_path / "user.jar"


def source(log: Path, name: str) -> str:
    """Return where a JVM loaded a class from."""
    return re.findall(rf" {name} source: (.*)", log.read_text())[0]


def test_drivers_and_executors_use_the_archive_unless_they_have_a_class_path(
    installed: dict[str, str], users_jar: Path, tmp_path: Path
) -> None:
    def properties(mode: str) -> dict[str, str]:
        logs = {f"spark.{role}.extraJavaOptions": f"-Xlog:class+load:file={tmp_path}/{mode}-{role}" for role in ("driver", "executor")}
        return logs | {"spark.executor.memory": "512m", "spark.cores.max": "1", "spark.ui.enabled": "false"}

    home, program = Path(installed["SPARK_HOME"]), tmp_path / "program.py"
    program.write_text(PROGRAM)
    with cluster_of(installed, tmp_path / "cluster") as cluster:
        cluster.wait_alive(workers=1)
        given = [word for key, value in properties("client").items() for word in ("--conf", f"{key}={value}")]
        command = [home / "bin/spark-submit", "--master", cluster.master_url, *given, program]
        done = subprocess.run(command, env=installed, cwd=tmp_path, capture_output=True, text=True, timeout=MARGIN_S)
        assert done.stdout == f"45\nfile:{home}/conf/ file:{home}/conf/log4j2.properties\n", done.stdout + done.stderr[-4000:]
        assert [source(tmp_path / "client-driver", SUBMIT), source(tmp_path / "client-executor", EXECUTOR)] == [ARCHIVE, ARCHIVE]

        shadowing = properties("cluster") | {"spark.executor.extraClassPath": str(users_jar)}
        described = {"kind": "python", "resource": str(program), "memory_mb": 512, "properties": shadowing}
        driver = cluster.client().submit(described, new_request_id())
        assert cluster.wait_driver(driver, "FINISHED", "FAILED", "ERROR", timeout_s=MARGIN_S)["state"] == "FINISHED"
        assert source(tmp_path / "cluster-driver", SUBMIT) == ARCHIVE
        assert source(tmp_path / "cluster-executor", EXECUTOR) == f"file:{users_jar}"


def submit_source(installed: dict[str, str], directory: Path, java_options: str, *arguments: str) -> str:
    """Run `spark-submit --version`, assert that its stdout is empty, and return where its main class came from."""
    home = Path(installed["SPARK_HOME"])
    environ = installed | {"SPARK_SUBMIT_OPTS": f"-Xlog:class+load:file={directory}/loaded {java_options}"}
    command = [str(home / "bin/spark-submit"), *arguments, "--version"]
    done = subprocess.run(command, env=environ, capture_output=True, text=True, timeout=MARGIN_S)
    assert (done.returncode, done.stdout) == (0, ""), done.stderr
    return source(directory / "loaded", SUBMIT)


def test_a_drivers_class_path_keeps_its_precedence(installed: dict[str, str], users_jar: Path, tmp_path: Path) -> None:
    assert submit_source(installed, tmp_path, "", "--driver-class-path", str(users_jar)) == f"file:{users_jar}"


def test_java_rejects_an_archive_silently(installed: dict[str, str], tmp_path: Path) -> None:
    assert "/spark-core_" in submit_source(installed, tmp_path, "-XX:ObjectAlignmentInBytes=16")


@pytest.mark.parametrize("truncated", [False, True])
def test_a_damaged_archive_is_ignored_and_needs_a_build(installed: dict[str, str], tmp_path: Path, truncated: bool) -> None:
    built_with = (f"{installed['JAVA_HOME']}/bin/java", installed["SPARK_HOME"], f"{installed['SPARK_HOME']}/conf")
    assert archive_build.has_usable_archive(*built_with)
    archive = class_archive.archive_path(*built_with)
    intact = archive.rename(archive.with_suffix(".intact"))
    try:
        with Path(shutil.copyfile(intact, archive)).open("r+b") as file:
            file.seek(intact.stat().st_size // 4)
            if truncated:
                file.truncate()
            else:
                file.write(b"\xff" * 4096)
        assert "/spark-core_" in submit_source(installed, tmp_path, "")
        assert not archive_build.has_usable_archive(*built_with)
    finally:
        intact.replace(archive)
