"""Fixtures that run real ZooKeeper servers from Spark's jars. Tests are skipped if Java or Spark is missing.

The report of a failed test includes the last lines of each log file in the test's directory.
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Generator, Iterator, Mapping
from pathlib import Path

import pytest
from ensemble import Ensemble, find_jars
from support import deployed_worker, live_files

from sparkd.up import LocalCluster

#: The number of lines to show from each log, and the maximum line length.
LOG_LINES, LINE_LENGTH = 25, 300
#: Test JVMs run for only seconds and mostly load classes. They compile fewer methods, without the optimizing compiler. They skip bytecode
#: verification and the full collections that a growing metaspace causes, and use huge pages.
BRIEF_JVMS = (
    "-XX:TieredStopAtLevel=1 -XX:CompileThresholdScaling=4 -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote"
    " -XX:+UseSerialGC -XX:MetaspaceSize=256m -XX:+UseTransparentHugePages"
)


@pytest.fixture(scope="session", autouse=True)
def brief_jvms(temporary_directory: Path) -> Iterator[None]:
    """Apply BRIEF_JVMS to every JVM that a test starts, directly or indirectly, and keep its files out of /tmp."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("JAVA_TOOL_OPTIONS", f"{BRIEF_JVMS} -XX:-UsePerfData -Djava.io.tmpdir={temporary_directory}", prepend=" ")
        yield


@pytest.fixture(scope="module", autouse=True)
def deployed_workers() -> Iterator[None]:
    """Give each worker of a LocalCluster the environment of a deployed worker."""
    write_conf = LocalCluster._write_daemon_config

    def write_deployed_conf(cluster: LocalCluster, name: str, properties: Mapping[str, str]) -> dict[str, str]:
        environ = write_conf(cluster, name, properties)
        if name.startswith("worker-"):
            deployed_worker.configure(cluster.directory / name, environ)
        return environ

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(LocalCluster, "_write_daemon_config", write_deployed_conf)
        yield


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    directory = getattr(item, "funcargs", {}).get("tmp_path")
    if report.failed and call.when == "call" and directory is not None:
        for log in sorted(live_files.find(directory, "*.log")):
            last = log.read_text(errors="replace").splitlines()[-LOG_LINES:]
            report.sections.append((str(log.relative_to(directory)), "\n".join(line[:LINE_LENGTH] for line in last)))
    return report


@pytest.fixture(scope="session")
def zookeeper_jars(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The directory with ZooKeeper's jars. If there is none, the test is skipped, or fails in CI."""
    if not os.environ.get("JAVA_HOME") and not shutil.which("java"):
        pytest.skip("no java: install a JRE or set JAVA_HOME")
    jars = find_jars(tmp_path_factory.mktemp("jars"))
    if jars is None:
        pytest.skip("no ZooKeeper jars: deploy once (the cache then has them) or set SPARK_HA_JARS to the jars/ of a Spark")
    return jars


@pytest.fixture
def ensemble(zookeeper_jars: Path, tmp_path: Path) -> Iterator[Ensemble]:
    """Three servers in quorum, fresh for this test."""
    with Ensemble(zookeeper_jars, tmp_path / "ensemble") as servers:
        yield servers


@pytest.fixture(scope="module")
def shared_ensemble(zookeeper_jars: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Ensemble]:
    """Three servers in quorum, shared by a module. Tests must leave them running."""
    with Ensemble(zookeeper_jars, tmp_path_factory.mktemp("ensemble")) as servers:
        yield servers


@pytest.fixture(scope="module")
def zookeeper(zookeeper_jars: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Ensemble]:
    """One standalone server for all tests of a module: the quickest to start."""
    with Ensemble(zookeeper_jars, tmp_path_factory.mktemp("zookeeper"), size=1) as servers:
        yield servers
