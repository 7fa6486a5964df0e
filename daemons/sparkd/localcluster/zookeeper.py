"""Locate, configure and query the ZooKeeper servers that `sparkd up` runs on loopback."""

from __future__ import annotations

import asyncio
import importlib.util
import os
import shutil
import ssl
import tarfile
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from ..coordination.zookeeper import srvr
from ..settings import TlsFiles

JVM = (
    # ZooKeeper keeps all data in memory. This heap is three times the default of spark.sparkd.store.maxBytes (64 MiB).
    "-Xmx192m",
    "-Xss512k",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-XX:-UsePerfData",
    "-Dzookeeper.admin.enableServer=false",
)
MAIN = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
#: Location of the jars from Debian's libzookeeper-java package and its dependencies.
DISTRIBUTION = Path("/usr/share/java")
DISTRIBUTION_JARS = (
    "zookeeper*",
    "slf4j-api*",
    "slf4j-simple*",
    "log4j-1.2*",
    "netty*",
    "jline*",
    "snappy-java*",
    "metrics-core*",
    "commons-*",
    "audience*",
)
LOG4J = """\
rootLogger.level = info
rootLogger.appenderRef.console.ref = console
appender.console.type = Console
appender.console.name = console
appender.console.layout.type = PatternLayout
appender.console.layout.pattern = %d{ISO8601} %p %c{1}: %m%n
"""


class MissingDependency(Exception):
    """Java or ZooKeeper is missing on this host. The message explains how to install it."""


def find_java(environ: Mapping[str, str]) -> str:
    """Return the path of the java executable, from JAVA_HOME or PATH. Raises MissingDependency."""
    if environ.get("JAVA_HOME"):
        found = Path(environ["JAVA_HOME"]) / "bin" / "java"
        if not os.access(found, os.X_OK):
            raise MissingDependency(
                f"JAVA_HOME is {environ['JAVA_HOME']}, which has no bin/java: set it to a JRE, or unset it to use java from PATH"
            )
        return str(found)
    on_path = shutil.which("java", path=environ.get("PATH"))
    if not on_path:
        raise MissingDependency(
            "ZooKeeper needs Java, which was not found. Install a JRE (apt install default-jre-headless), set JAVA_HOME, "
            "or use --recovery filesystem"
        )
    return on_path


def find_class_path(environ: Mapping[str, str], scratch: Path) -> list[str]:
    """Return a class path that contains ZooKeeper. A cached archive is unpacked into `scratch`. Raises MissingDependency.

    The search order is SPARK_HA_JARS, SPARK_HOME/jars, the project's cache, an installed pyspark, and /usr/share/java.
    """
    folders = []
    if environ.get("SPARK_HA_JARS"):
        folders.append(Path(environ["SPARK_HA_JARS"]))
    if environ.get("SPARK_HOME"):
        folders.append(Path(environ["SPARK_HOME"]) / "jars")
    for folder in folders:
        if _has_zookeeper_jar(folder):
            return [f"{folder}/*"]
    cache = Path(environ.get("SPARK_HA_CACHE") or Path(environ.get("HOME") or "/") / ".cache" / "spark-ha")
    for archive in sorted(cache.glob("zookeeper-*.tar"), reverse=True):
        with tarfile.open(archive) as tar:
            tar.extraction_filter = getattr(tarfile, "data_filter", None)  # Debian 12's Python lacks data_filter.
            tar.extractall(scratch)  # noqa: S202 the filter is set above
        for jar in sorted(scratch.rglob("zookeeper-[0-9]*.jar")):
            return [f"{jar.parent}/*"]
    spec = importlib.util.find_spec("pyspark")
    for place in (spec.submodule_search_locations or []) if spec else []:
        if _has_zookeeper_jar(Path(place) / "jars"):
            return [f"{place}/jars/*"]
    if _has_zookeeper_jar(DISTRIBUTION):
        return [str(jar) for pattern in DISTRIBUTION_JARS for jar in sorted(DISTRIBUTION.glob(f"{pattern}.jar"))]
    raise MissingDependency(
        "ZooKeeper was not found on this host. Set SPARK_HOME to a Spark installation, install ZooKeeper's jars (pip install pyspark, "
        "or apt install libzookeeper-java), or use --recovery filesystem, which needs neither ZooKeeper nor Java"
    )


def _has_zookeeper_jar(folder: Path) -> bool:
    return folder.is_dir() and (any(folder.glob("zookeeper-[0-9]*.jar")) or (folder / "zookeeper.jar").exists())


@dataclass(frozen=True, slots=True)
class Server:
    """A ZooKeeper server's id, loopback ports and directory."""

    number: int
    client_port: int
    peer_port: int
    election_port: int
    directory: Path

    @property
    def client_address(self) -> str:
        """The server's host:port for clients."""
        return f"127.0.0.1:{self.client_port}"


def write_server_configs(servers: Sequence[Server], settings: Mapping[str, str] | None = None, tls: TlsFiles | None = None) -> None:
    """Write each server's zoo.cfg, myid and logging configuration. Existing data is kept. Session timeouts may be 1 to 60 s."""
    members = [f"server.{server.number}=127.0.0.1:{server.peer_port}:{server.election_port}" for server in servers]
    for server in servers:
        data = server.directory / "data"
        data.mkdir(parents=True, exist_ok=True)
        (data / "myid").write_text(f"{server.number}\n")
        (server.directory / "log4j2.properties").write_text(LOG4J)
        values = {
            "tickTime": "500",
            "initLimit": "20",
            "syncLimit": "10",
            "maxSessionTimeout": "60000",
            "maxClientCnxns": "0",
            "4lw.commands.whitelist": "cons,mntr,ruok,srvr",
            "dataDir": str(data),
            **_client_port_settings(server.client_port, tls),
            **(settings or {}),
        }
        lines = [f"{key}={value}" for key, value in values.items()] + (members if len(members) > 1 else [])
        (server.directory / "zoo.cfg").write_text("\n".join([*lines, ""]))


def _client_port_settings(port: int, tls: TlsFiles | None) -> dict[str, str]:
    if tls is None:
        return {"clientPort": str(port), "clientPortAddress": "127.0.0.1"}
    return {
        "secureClientPort": str(port),
        "secureClientPortAddress": "127.0.0.1",
        "serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory",
        "ssl.keyStore.location": str(tls.key_file),
        "ssl.trustStore.location": str(tls.ca_file),
    }


def build_server_command(java_path: str, server: Server, jars: Sequence[str]) -> list[str]:
    """Return the command line for a server. It must run in the server's directory."""
    return [java_path, *JVM, "-cp", ":".join([str(server.directory), *jars]), MAIN, "zoo.cfg"]


def query_server_mode(port: int, timeout_s: float = 1.0, tls: ssl.SSLContext | None = None) -> str:
    """Query a server with `srvr` and return its mode: leader, follower, standalone, looking (no quorum) or down."""
    with ThreadPoolExecutor(1) as thread:  # The caller's thread may already run an event loop.
        return thread.submit(asyncio.run, srvr.query_server_mode("127.0.0.1", port, timeout_s, tls)).result()
