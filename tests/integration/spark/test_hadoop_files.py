"""Workers fetch driver jars from Hadoop file systems with Spark's own client. The servers run on loopback."""

from __future__ import annotations

import asyncio
import os
import re
import shutil
import subprocess
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from hadoop_servers import Ftp, WebHdfs, serving
from interop_auth import LocalCluster
from pyspark_apps import environment, spark_home
from spark_programs import home_of
from spark_runtimes import spark_environ

from sparkd.processes.launching.fetch import FetchError, fetch
from sparkd.processes.launching.hadoop import HadoopClient
from sparkd.up import Shape

HELLO = 'public class Hello { public static void main(String[] words) { System.out.println("HELLO " + String.join(",", words)); } }'


@pytest.fixture(scope="module")
def home(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return spark_home(tmp_path_factory.mktemp("spark"))


@pytest.fixture(scope="module")
def files(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The directory that the servers serve. It contains an application jar and other test files."""
    if not shutil.which("javac"):
        pytest.skip("no javac: install a JDK")
    made, root = tmp_path_factory.mktemp("classes"), tmp_path_factory.mktemp("served")
    (made / "Hello.java").write_text(HELLO)
    subprocess.run(["javac", "-d", str(made), str(made / "Hello.java")], check=True)
    with zipfile.ZipFile(root / "hello {1}.jar", "w") as jar:
        jar.write(made / "Hello.class", "Hello.class")
    (root / "slow.jar").write_bytes(os.urandom(3_000_000))
    (root / "folder").mkdir()
    return root


@pytest.fixture(scope="module")
def cluster(home: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    environ = {**os.environ, "SPARK_HOME": str(home)}
    shape = Shape(masters=1, workers=1, recovery="filesystem", cores=2, memory_mb=2048)
    with LocalCluster(tmp_path_factory.mktemp("cluster"), shape, environ=environ) as running:
        yield running


def test_spark_submit_of_a_jar_on_ftp(home: Path, files: Path, cluster: LocalCluster, tmp_path: Path) -> None:
    command = [str(home / "bin" / "spark-submit"), "--master", cluster.master_url, "--deploy-mode", "cluster", "--driver-memory", "256m"]
    command += ["--conf", "spark.master.rest.enabled=false", "--class", "Hello"]
    with serving(Ftp, files) as (port, users):
        login = ["--conf", "spark.hadoop.fs.ftp.user.127.0.0.1=ann", "--conf", "spark.hadoop.fs.ftp.password.127.0.0.1=s3cret"]
        command += [*login, f"ftp://127.0.0.1:{port}/hello%20%7B1%7D.jar", "one", "two"]
        env = environment(home, tmp_path / "conf")
        done = subprocess.run(command, env=env, cwd=tmp_path, capture_output=True, text=True, timeout=180, check=False)
        found = re.search(r"submitted as (driver-[\w-]+)", done.stderr)
        assert found, done.stderr
        row = cluster.wait_driver(found[1], "FINISHED", "FAILED", "ERROR", timeout_s=180)
    (place,) = cluster.work_dir("worker-1").glob(f"{found[1]}*")
    assert row["state"] == "FINISHED", (row, [path.read_text() for path in place.glob("*/std*")])
    assert [path.read_text() for path in place.glob("*/stdout")] == ["HELLO one,two\n"]
    assert users[0] == "ann:s3cret"  # Later logins come from DriverWrapper, which fetches spark.jars itself.


def test_a_missing_jar_fails_the_driver_with_url_and_cause(files: Path, cluster: LocalCluster) -> None:
    with serving(Ftp, files) as (port, users):
        url = f"ftp://bob:s3cret@127.0.0.1:{port}/none.jar"
        asked = {"kind": "jvm", "resource": url, "main_class": "Hello", "cores": 1, "memory_mb": 256, "name": "none"}
        driver = cluster.client().submit(asked, "none-1")
        row = cluster.wait_driver(driver, "FINISHED", "FAILED", "ERROR", timeout_s=120)
    assert (row["state"], row["message"]) == ("ERROR", f"cannot fetch ftp://127.0.0.1:{port}/none.jar: No such file or directory")
    assert set(users) == {"bob:s3cret"}


def test_the_size_limit_applies_to_ftp(home: Path, files: Path, tmp_path: Path) -> None:
    client = HadoopClient(str(home), dict(os.environ))
    with serving(Ftp, files) as (port, users), pytest.raises(FetchError, match="larger than 1000000 bytes"):
        asyncio.run(fetch(f"ftp://127.0.0.1:{port}/slow.jar", tmp_path, hadoop=client, size_limit=1_000_000))
    assert set(users) == {"anonymous:anonymous@"} and not list(tmp_path.iterdir())


@pytest.mark.interop
def test_webhdfs(files: Path, tmp_path: Path) -> None:
    """Uses Spark 3.5, because the Hadoop client in 4.3.0 lacks a class that WebHDFS needs."""
    client = HadoopClient(str(home_of("3.5")), spark_environ(home_of("3.5")) | {"HADOOP_USER_NAME": "ann"}, silence_s=20)
    with serving(WebHdfs, files) as (port, users):
        url = f"webhdfs://127.0.0.1:{port}"
        path = asyncio.run(fetch(f"{url}/hello%20%7B1%7D.jar", tmp_path, hadoop=client))
        assert path.read_bytes() == (files / path.name).read_bytes() and set(users) == {"ann"}
        path.unlink()
        for name, why in (("none.jar", "No such file"), ("folder", "it is not a file"), ("slow.jar", "no data was received for 20 s")):
            with pytest.raises(FetchError, match=f"^cannot fetch {url}/{name}: {why}"):
                asyncio.run(fetch(f"{url}/{name}", tmp_path, hadoop=client))
    assert not list(tmp_path.iterdir())
