"""Build the class data archive of a Spark installation. daemons/sparkd/shared/class_archive.py decides which JVMs use it.

Every user's JVMs run the code in the archive, so no other account may be able to change it, even during the build. The unprivileged
training job therefore produces only a list of class names. Root then dumps these classes from Spark's jars, which runs none of their code.
"""

from __future__ import annotations

import contextlib
import fcntl
import io
import json
import os
import pwd
import re
import shlex
import signal
import subprocess
import tempfile
import zipfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from .. import atomic_files, untrusted_files
from ..sparkd.shared import class_archive

TIMEOUT_S = 900
#: Only root can create a file in this directory, so no user can block a build.
LOCK_FILE = "/run/spark-ha-class-archives.lock"
_LIST_LIMIT = 32 * 1024 * 1024
#: Matches the lines of a class list that name a class or a lambda. Other lines could name a file to load a class from.
_CLASS_LINE = re.compile(r"[\w/$-]+( id: \d+)?|@lambda-(proxy|form-invoker) [\w/$ ()\[\];<>.-]+", re.ASCII)
TRAINING = """\
from pyspark.sql import SparkSession, functions

spark = SparkSession.builder.getOrCreate()
spark.sparkContext.parallelize(range(100), 2).map(lambda number: (number % 7, number)).reduceByKey(max).collect()
spark.range(1000).selectExpr("id", "id % 7 AS key", "CAST(id AS string) AS text").write.parquet("table")
spark.read.csv("numbers.csv", header=True, inferSchema=True).groupBy("key").agg(functions.sum("id")).show()
spark.read.parquet("table").createOrReplaceTempView("numbers")
totals = spark.sql("SELECT key, COUNT(text) AS size, SUM(id) AS total FROM numbers WHERE id > 1 GROUP BY key ORDER BY key")
totals.withColumn("label", functions.udf(str)("size")).show()
spark.stop()
"""
#: The job listens on loopback, where it must not accept work from other users. The web UI stays on, because most drivers load its classes.
_PROPERTIES = (
    "spark.authenticate=true",
    "spark.ui.port=0",
    "spark.ui.killEnabled=false",
    "spark.sql.execution.pythonUDF.arrow.enabled=false",
)
#: A dump only interprets Java code by default. With -Xmixed, Java 25 also compiles that code, and Java 17 ignores the option.
_DUMP_OPTIONS = ("-Xshare:dump", "-Xmixed", "-XX:TieredStopAtLevel=1", "-XX:SharedClassListFile=classes")


class BuildError(Exception):
    """A step of the build failed."""


def sanitize_class_list(text: str) -> str:
    """Return the lines of an untrusted class list that root may pass to Java."""
    return "".join(f"{line}\n" for line in text.splitlines() if _CLASS_LINE.fullmatch(line.rstrip()))


def build_class_path_jar(home: str, conf: str) -> bytes:
    """Return a jar whose manifest lists what precedes jars/* on Spark's class path. Raises OSError.

    Spark 4 also lists one of its jars there. Java 21 would reject an archive whose own class path contains a jar twice.
    """
    urls = [f"{Path(conf).resolve().as_uri()}/", *(Path(path).resolve().as_uri() for path in class_archive.spark_jar_class_path(home)[:-1])]
    wrapped = "\n ".join(re.findall(".{1,70}", f"Class-Path: {' '.join(urls)}"))
    content = io.BytesIO()
    with zipfile.ZipFile(content, "w") as jar:
        jar.writestr("META-INF/MANIFEST.MF", f"Manifest-Version: 1.0\n{wrapped}\n")
    return content.getvalue()


def build_class_archive(java: str, home: str, conf: str, python: str, user: str = "nobody") -> None:
    """Build the archive and remove older ones. Running JVMs keep the files that they have opened. Raises BuildError."""
    directory, jar, record = (Path(home, name) for name in (class_archive.DIRECTORY, class_archive.FIRST_JAR, class_archive.RECORD))
    try:
        directory.mkdir(exist_ok=True)
        directory.chmod(0o755)
        _write_read_only_file(jar, build_class_path_jar(home, conf))
        archive = class_archive.archive_path(java, home, conf)
        # /tmp may be too small, or may forbid the native libraries that Spark unpacks.
        with tempfile.TemporaryDirectory(dir=directory) as name:
            scratch = Path(name)
            scratch.chmod(0o755)
            classes = sanitize_class_list(_run_training_job(java, home, python, pwd.getpwnam(user), scratch))
            _write_read_only_file(scratch / "classes", classes.encode())
            _run_build_step("java -Xshare:dump", [*_java_command(java, home, "new.jsa"), *_DUMP_OPTIONS], scratch, {})
            _verify_archive(java, home, scratch / "new.jsa")
            with (scratch / "new.jsa").open("rb") as file:
                os.fchmod(file.fileno(), 0o444)
                os.fsync(file.fileno())
            _write_read_only_file(record, json.dumps({"java": java, "conf": conf}).encode())
            (scratch / "new.jsa").replace(archive)
        atomic_files.sync_directory(directory)
        for path in set(directory.iterdir()) - {archive, jar, record}:
            untrusted_files.remove_path(path)
    except (OSError, KeyError) as error:
        raise BuildError(str(error)) from error


@contextlib.contextmanager
def lock_builds(wait: bool) -> Iterator[None]:
    """Exclude other builds until this process and its forks have left the block. Without `wait`, a running build raises BlockingIOError."""
    with open(LOCK_FILE, "w", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
        fcntl.flock(file, fcntl.LOCK_EX if wait else fcntl.LOCK_EX | fcntl.LOCK_NB)
        yield


def build_in_background(java: str, homes: Sequence[str], conf: str, python: str) -> None:
    """Fork a detached process that builds the archives with the lowest priority. A later foreground build reports any failure."""
    if os.fork():
        return
    try:
        os.setsid()
        os.nice(19)
        # ssh waits until every process has closed the module's streams.
        null = os.open(os.devnull, os.O_RDWR)
        for descriptor in range(3):
            os.dup2(null, descriptor)
        for home in homes:
            with contextlib.suppress(BuildError):
                build_class_archive(java, home, conf, python)
    finally:
        os._exit(0)


def has_usable_archive(java: str, home: str, conf: str) -> bool:
    """Return whether a matching archive exists, and Java accepts it."""
    try:
        _verify_archive(java, home, class_archive.archive_path(java, home, conf).resolve(strict=True))
    except (OSError, BuildError):
        return False
    return True


def _java_command(java: str, home: str, archive: str | Path) -> list[str]:
    return [java, "-Xmx1g", f"-XX:SharedArchiveFile={archive}", "-cp", class_archive.archive_class_path(home)]


def _verify_archive(java: str, home: str, archive: Path) -> None:
    """Raise BuildError if Java rejects the archive, because jobs would not report that. Raises OSError."""
    _run_build_step(
        "java -Xshare:on", [*_java_command(java, home, archive), "-Xshare:on", *class_archive.FLAGS, "-version"], archive.parent, {}
    )


def _write_read_only_file(path: Path, content: bytes) -> None:
    atomic_files.write(path, content, 0o444, durable=True, prepare=lambda temporary: temporary.chmod(0o444))


def _run_training_job(java: str, home: str, python: str, account: pwd.struct_passwd, scratch: Path) -> str:
    """Run the training job without the cluster's configuration, and return the list of the classes that it loaded."""
    work, loaded, credentials = scratch / "work", scratch / "loaded", untrusted_files.subprocess_user_arguments(account)
    work.mkdir(0o700)
    loaded.touch(0o600)
    (work / "training.py").write_text(TRAINING)
    (work / "numbers.csv").write_text("key,id\na,1\n")
    # PySpark imports optional packages such as NumPy. -S hides the installed packages, which may be broken or incompatible.
    (work / "python").write_text(f'#!/bin/sh\nexec {shlex.quote(python)} -S "$@"\n')
    (work / "python").chmod(0o700)
    for path in (*work.iterdir(), work, loaded) if credentials else ():
        os.chown(path, account.pw_uid, account.pw_gid)
    environment = dict.fromkeys(("HOME", "TMPDIR", "SPARK_CONF_DIR"), str(work)) | {
        "JAVA_HOME": str(Path(java).parent.parent),
        "SPARK_HOME": home,
        "SPARK_LOCAL_IP": "127.0.0.1",
        "SPARK_SUBMIT_OPTS": "-XX:DumpLoadedClassList=../loaded -Djava.io.tmpdir=. -XX:TieredStopAtLevel=1",
        "PYSPARK_PYTHON": str(work / "python"),
    }
    command = [f"{home}/bin/spark-submit", "--master", "local[2]", *(word for item in _PROPERTIES for word in ("--conf", item))]
    _run_build_step("the training job", [*command, "training.py"], work, environment, **credentials)
    with loaded.open(errors="replace") as file:
        return file.read(_LIST_LIMIT)


def _run_build_step(step: str, command: Sequence[str], directory: Path, environment: dict[str, str], **credentials: Any) -> None:
    """Run a command, and kill any processes that it leaves. Raises BuildError, OSError."""
    with tempfile.TemporaryFile() as log:
        process = subprocess.Popen(
            command,
            cwd=directory,
            env={"PATH": "/usr/local/bin:/usr/bin:/bin", **environment},
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            start_new_session=True,
            **credentials,
        )
        try:
            result = f"exited with code {process.wait(TIMEOUT_S)}"
        except subprocess.TimeoutExpired:
            result = f"timed out after {TIMEOUT_S} s"
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
        if process.wait():
            log.seek(max(0, log.seek(0, os.SEEK_END) - 65536))
            lines = log.read(65536).decode(errors="replace").splitlines()
            errors = [line for line in lines if re.search(r"Error|Exception|error", line)] or lines
            raise BuildError(f"{step} {result}: {' '.join(errors[-3:])[:600]}")
