"""Fetch files from Hadoop file systems (hdfs:, s3a:, webhdfs:, ftp: and others) with the Hadoop client in Spark's jars.

Spark's Worker uses the same classes (org.apache.spark.util.Utils.fetchFile). The URL scheme selects the file system, and the host's Hadoop
configuration and spark.hadoop.* configure it. sparkd runs org.apache.hadoop.fs.FsShell in a separate JVM, and kills that JVM when a size or
time limit is reached.
"""

from __future__ import annotations

import contextlib
import os
import re
import signal
import subprocess
import tempfile
import time
import urllib.parse
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from xml.sax.saxutils import escape

from . import java
from .fetch_limits import FetchError, FetchLimits

PREFIX = "spark.hadoop."
#: Prefixes of the environment variables that hold file system credentials. Only these are taken from a submission's environment.
CREDENTIALS = ("AWS_", "AZURE_", "GOOGLE_", "HADOOP_USER_NAME")
#: Hadoop configuration files. FsShell does not start without the first two. sparkd adds an empty version of each file at the end of
#: the class path, so the host's own files take precedence.
SITES = ("core-site.xml", "hdfs-site.xml", "hdfs-rbf-site.xml")
POLL_S = 0.1
LOG_END = 64 * 1024  # Number of bytes at the end of the client's log that are searched for the failure reason.
#: By default log4j writes only errors, to stdout. Warnings are needed as well, because they explain why a fetch hangs.
LOG4J = """\
rootLogger.level = warn
rootLogger.appenderRef.console.ref = console
appender.console.type = Console
appender.console.name = console
appender.console.target = SYSTEM_ERR
appender.console.layout.type = PatternLayout
appender.console.layout.pattern = %p %c{1}: %m%n
"""


@dataclass(frozen=True, slots=True)
class HadoopClient:
    """A Spark installation and the configuration that its Hadoop client needs to access file systems."""

    home: str
    environment: Mapping[str, str]  # The JVM's environment. HADOOP_CONF_DIR and SPARK_CONF_DIR locate the configuration.
    properties: Mapping[str, str] = field(default_factory=dict, repr=False)  # Only the spark.hadoop.* properties are used.
    class_path: Sequence[str] = ()
    java_options: Sequence[str] = ()
    silence_s: float = 120.0  # Idle timeout. It must outlast a NameNode failover, which takes about 60 s.

    def download(self, url: str, target: Path, bounds: FetchLimits) -> None:
        """Download `url` to `target`. Raises OSError, or FetchError with only the reason as its message."""
        with tempfile.TemporaryDirectory(prefix=".hadoop-", dir=target.parent, ignore_cleanup_errors=True) as made:
            private = Path(made)  # The directory has mode 0700, which protects the passwords in its files.
            here = private / "fetched"
            for name, text in self.build_client_files(url, private, here).items():
                (private / name).write_text(text)
            # Run under timeout(1), so that a hanging client is terminated even if the worker has been killed.
            limit = ["timeout", "--kill-after=1", f"{max(bounds.until - time.monotonic(), 1):.0f}"]
            command = [*limit, java.java_executable(self.environment), f"@{private}/arguments"]
            log = private / "log"
            with log.open("wb") as out:
                process = subprocess.Popen(
                    command,
                    env=dict(self.environment),
                    cwd=private,
                    stdin=subprocess.DEVNULL,
                    stdout=out,
                    stderr=out,
                    start_new_session=True,
                )
            try:
                self._wait_for_download(process, private, bounds)
            except FetchError as error:
                output = extract_failure_reason(_read_log_tail(log))
                raise FetchError(f"{error}; last message from the Hadoop client: {output}" if output else str(error)) from error
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                process.wait()
            if process.returncode:
                raise FetchError(
                    extract_failure_reason(_read_log_tail(log)) or f"the Hadoop client failed with exit code {process.returncode}"
                )
            if not here.is_file():
                raise FetchError("it is not a file")
            here.rename(target)

    def build_client_files(self, url: str, private: Path, target: Path) -> dict[str, str]:
        """Return the files to write to the directory `private` for the client, as name -> content. Raises FetchError, OSError."""
        path, login = to_fs_shell_path(url)
        properties = {key.removeprefix(PREFIX): value for key, value in self.properties.items() if key.startswith(PREFIX)}
        conf = self.environment.get("SPARK_CONF_DIR") or f"{self.home}/conf"
        try:
            entries = java.build_class_path(self.class_path, conf, self.home, self.environment)
            options = java.read_java_opts_file(Path(conf) / "java-opts")
        except java.JavaError as error:
            raise FetchError(str(error)) from error
        properties = _default_ftp_properties(url, login, entries) | properties | login
        words = [
            *("-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", *self.java_options, *options),
            *("-cp", ":".join((*entries, str(private))), f"-Dlog4j2.configurationFile={private}/log4j2.properties"),
            *("org.apache.hadoop.fs.FsShell", "-conf", f"{private}/submission.xml", "-get", path, str(target)),
        ]
        rows = "".join(
            f"<property><name>{_escape_xml(key)}</name><value>{_escape_xml(value)}</value></property>\n"
            for key, value in properties.items()
        )
        return dict.fromkeys(SITES, "<configuration/>\n") | {
            "arguments": "".join(java.quote_for_argument_file(word) + "\n" for word in words),
            "log4j2.properties": LOG4J,
            "submission.xml": f"<configuration>\n{rows}</configuration>\n",
        }

    def _wait_for_download(self, process: subprocess.Popen[bytes], directory: Path, bounds: FetchLimits) -> None:
        """Wait for the client to exit. Raises FetchError if a size or time limit is reached first."""
        size, last_progress = 0, time.monotonic()
        while True:
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(POLL_S)
            now = _downloaded_bytes(directory / "fetched")
            bounds.count_bytes_and_check_limits(now - size)
            if process.returncode is not None:
                return
            if now != size:
                size, last_progress = now, time.monotonic()
            elif time.monotonic() - last_progress > self.silence_s:
                raise FetchError(f"no data was received for {self.silence_s:g} s")


def select_credential_variables(*environments: Mapping[str, str]) -> dict[str, str]:
    """Return the credential variables in `environments`. Later environments override earlier ones."""
    return {name: value for environment in environments for name, value in environment.items() if name.startswith(CREDENTIALS)}


def to_fs_shell_path(url: str) -> tuple[str, dict[str, str]]:
    """Convert a URL to FsShell's syntax, and return it with the Hadoop properties for any credentials in the URL.

    FsShell does not decode %XX escapes, and it expands glob patterns. The path is therefore decoded, and its glob characters are escaped.
    The part before "@" is treated as a login only for FTP. In abfs://container@account, for example, it is a container name.
    """
    parts = urllib.parse.urlsplit(url)
    login, at, host = parts.netloc.rpartition("@")
    properties = {}
    if at and parts.scheme.lower() == "ftp":
        user, _, password = login.partition(":")
        name = parts.hostname or ""
        properties = {f"fs.ftp.user.{name}": urllib.parse.unquote(user), f"fs.ftp.password.{name}": urllib.parse.unquote(password)}
    else:
        host = parts.netloc
    path = re.sub(r"([\\*?\[\]{}])", r"\\\1", urllib.parse.unquote(parts.path))
    return f"{parts.scheme}:{f'//{host}' if host or '://' in url else ''}{path}", properties


def extract_failure_reason(output: str) -> str:
    """Extract a one-line failure reason without passwords from FsShell's output. Return "" if there is none."""
    lines = [
        line.strip() for line in output.splitlines() if line.strip() and not line.startswith(("\t", "WARN NativeCodeLoader", "Picked up "))
    ]
    found = next((line.removeprefix("get: ") for line in lines if line.startswith("get: ")), "")
    if not found:
        thrown = (re.match(r'(?:Exception in thread "\S+" )?((?:[\w$]+\.)+[\w$]+(?:Exception|Error)\b.*)', line) for line in lines)
        found = next((match[1] for match in thrown if match), lines[-1] if lines else "")
    found = re.sub(r"^((?:[\w$]+\.)+[\w$]+(?:Exception|Error): )+", "", found)
    found = re.sub(r"^`[^`']*': ", "", found)  # Drop the file name, because the caller's message already includes it.
    found = re.sub(r";? *For more details see: .*", "", found)
    missing = re.search(r"Class (\S+) not found", found)
    if missing or "No FileSystem for scheme" in found:
        found += " (the file system's jar must be in SPARK_HOME/jars or SPARK_DIST_CLASSPATH of this worker)"
    if "shaded.org.glassfish.jersey" in found:  # Hadoop 3.5.0, in Spark 4.3.0
        found = "this Spark's Hadoop client lacks a class for this scheme; use hdfs:, or http://NAMENODE:PORT/webhdfs/v1/PATH?op=OPEN"
    return re.sub(r"://[^/@\s]*:[^/@\s]*@", "://", found)[:1000]


def _default_ftp_properties(url: str, login: Mapping[str, str], class_path: Sequence[str]) -> dict[str, str]:
    """Return Hadoop properties for anonymous, passive-mode FTP. Properties that the host's core-site.xml sets are omitted."""
    parts = urllib.parse.urlsplit(url)
    if parts.scheme.lower() != "ftp":
        return {}
    defaults = {"fs.ftp.data.connection.mode": "PASSIVE_LOCAL_DATA_CONNECTION_MODE"}
    if not login:
        defaults |= {f"fs.ftp.user.{parts.hostname}": "anonymous", f"fs.ftp.password.{parts.hostname}": "anonymous@"}
    sites = [Path(entry) / "core-site.xml" for entry in class_path if entry.endswith("/")]
    text = next((site.read_text(errors="replace") for site in sites if site.is_file()), "")
    return {key: value for key, value in defaults.items() if key not in text}


def _escape_xml(text: str) -> str:
    return escape("".join(letter for letter in text if letter >= " " or letter in "\t\n\r"))


def _read_log_tail(log: Path) -> str:
    with log.open("rb") as file:
        file.seek(max(log.stat().st_size - LOG_END, 0))
        return file.read(LOG_END).decode(errors="replace")


def _downloaded_bytes(path: Path) -> int:
    """Return the number of bytes downloaded so far, including FsShell's temporary file and the contents of a directory."""
    total = 0
    for found in (path, path.with_name(path.name + "._COPYING_")):
        with contextlib.suppress(OSError):
            total += found.stat().st_size
            total += sum(item.stat().st_size for item in found.rglob("*")) if found.is_dir() else 0
    return total
