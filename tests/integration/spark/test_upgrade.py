"""Installs a new patch release under running applications and rolls it back, as site.yml does, on loopback."""

from __future__ import annotations

import os
import re
import shutil
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from cluster_helpers import leading
from pyspark_apps import Application, spark_home
from support.polling import is_running, until

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.version_users import find_processes_using_versions
from sparkd.up import LocalCluster

pytestmark = pytest.mark.gate

ROOT = Path(__file__).resolve().parents[3]


def following_release(home: Path, release: Path) -> None:
    """Create a fake next patch release, with renamed jars and a PySpark archive in which every file has a different offset."""
    shutil.copytree(home, release, copy_function=os.link, symlinks=True)
    (core,) = (home / "jars").glob("spark-core_*.jar")
    version = core.stem.partition("-")[2].partition("-")[2]
    line, _, patch = version.rpartition(".")
    for jar in (release / "jars").glob(f"*-{version}.jar"):
        jar.rename(jar.with_name(jar.name.replace(f"-{version}.jar", f"-{line}.{int(patch) + 1}.jar")))
    archive = release / "python" / "lib" / "pyspark.zip"
    archive.unlink()
    with zipfile.ZipFile(home / "python" / "lib" / "pyspark.zip") as old, zipfile.ZipFile(archive, "w") as new:
        new.writestr("release", "x" * 4711)
        for name in old.namelist():
            new.writestr(name, old.read(name))


@pytest.fixture(scope="module")
def current(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The `current` symlink in an install root with two patch releases of one minor version."""
    root = tmp_path_factory.mktemp("opt")
    home = spark_home(tmp_path_factory.mktemp("distribution"))
    shutil.copytree(home, root / "spark-1", copy_function=os.link)
    following_release(home, root / "spark-2")
    (root / "current").symlink_to("spark-1")
    return root / "current"


@pytest.fixture
def cluster(current: Path, tmp_path: Path) -> Iterator[LocalCluster]:
    """A master and a worker whose SPARK_HOME is the symlink."""
    environ = {**os.environ, "SPARK_HOME": str(current)}
    with LocalCluster(tmp_path / "cluster", masters=1, workers=1, cores=3, memory_mb=1600, recovery="filesystem", environ=environ) as found:
        yield found


def install(cluster: LocalCluster, current: Path, version: str) -> None:
    """Move the link, then restart the worker."""
    fresh = current.with_name("fresh")
    fresh.symlink_to(version)
    fresh.replace(current)
    cluster.kill("worker-1", restart=False)
    cluster.start_one("worker-1")
    cluster.wait_alive(workers=1)


def test_applications_survive_a_spark_upgrade_and_rollback(cluster: LocalCluster, current: Path, tmp_path: Path) -> None:
    """Neither an idle nor a busy application loses an executor. An executor that dies later is replaced from the new release."""
    lines = (ROOT / "templates" / "spark-env.sh.j2").read_text()
    found = re.search(r'^if \[ -n "\${SPARK_HOME.*?^fi$', lines, re.MULTILINE | re.DOTALL)
    assert found
    options = {"spark.cores.max": "1"}
    idle = Application(current, tmp_path / "idle", cluster.master_url, options, found[0])
    busy = Application(current, tmp_path / "busy", cluster.master_url, options, found[0])
    try:
        idle.wait()
        busy.wait()
        (executor,) = idle.do("steady", 1, 0)["executors"]
        job = busy.begin("steady", 8, 0.5)
        install(cluster, current, "spark-2")
        assert (busy.end(job)["tasks"], busy.do("words")["is"]) == (8, 400)
        assert idle.do("words") == {"a": 600, "rose": 600, "is": 400}
        assert idle.do("steady", 1, 0)["executors"] == [executor]
        assert [user for user in find_processes_using_versions(str(current.parent), "spark-", str(current)) if user["linked"]] == []

        os.kill(backend_of(str(idle.started["id"]), current), 9)
        until(lambda: not is_running(executor), 20, lambda: "the executor is still running")
        assert idle.do("total") == 499_500
        assert version_of(str(idle.started["id"]), current) == "spark-2"

        install(cluster, current, "spark-1")
        assert idle.do("words") == busy.do("words") == {"a": 600, "rose": 600, "is": 400}
        assert leading(cluster)
        assert (idle.stop(), busy.stop()) == (0, 0)
    finally:
        idle.kill()
        busy.kill()


def backend_of(application: str, current: Path) -> int:
    """Return the process id of an application's executor."""
    return int(str(executor_of(application, current)["pid"]))


def version_of(application: str, current: Path) -> str:
    """Return the version that an application's executor runs from."""
    return str(executor_of(application, current)["version"])


def executor_of(application: str, current: Path) -> dict[str, object]:
    """Return the application's one executor."""
    (found,) = (user for user in find_processes_using_versions(str(current.parent), "spark-") if user["application"] == application)
    return found
