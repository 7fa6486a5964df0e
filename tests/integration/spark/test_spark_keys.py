"""Every key that Apache's daemons read, taken from the classes of an installed Spark, is in docs/reference/compared-keys.md."""

from __future__ import annotations

import re
import struct
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from java_programs import java
from spark_programs import home_of

from sparkd.rpc.suid import classfile

ROOT = Path(__file__).resolve().parents[3]
CONFIG = "org/apache/spark/internal/config/"
#: The classes of the masters, workers, REST server and shuffle service, and the security, RPC and web UI classes that they use.
DAEMONS = re.compile(
    r"org/apache/spark/(deploy/(master|worker|rest)/|deploy/(ExternalShuffleService|SparkCuratorUtil|Standalone)|util/logging/(File|Rolling)"
    r"|SecurityManager|SSLOptions|ui/(WebUI|JettyUtils|HttpSecurityFilter|JWSFilter)|metrics/Metrics|rpc/|network/(util|shuffle|server|crypto|sasl)/)"
)
#: Keys that configure a submission, an application or Spark's own tests, not a daemon.
THEIRS = re.compile(
    r"spark\.(app|cores|driver|executor(?!\.logs)|files|jars|kubernetes|master$|mesos|serializer|submit|test\w*|unsafe|yarn)\b.*"
    r"|spark\.(storage\.memoryMapThreshold|io\.mode\.default|buffer\.pageSize|repl\..*|dynamicAllocation\..*)"
)
#: Variables that a worker sets for its child processes.
FOR_PROCESSES = re.compile(
    r"SPARK_(EXECUTOR_DIRS|LAUNCH_WITH_SCALA|SUBMIT|(DRIVER_)?LOG_URL_STD(OUT|ERR)|LOCAL_(IP|HOSTNAME)|TESTING|ENV_LOADED)"
)
#: Variables in spark-daemon.sh that are internal to the script or come from its command line.
OF_THE_SCRIPT = {f"SPARK_{name}" for name in ("CONNECT_MODE", "HOME", "MASTER", "NO_DAEMONIZE", "PRINT_LAUNCH_COMMAND")}
NAME = re.compile(r"spark(\.[A-Za-z]\w*)+\.?|SPARK_[A-Z_]+|zookeeper(\.[A-Za-z]\w*)+")


def constants(data: bytes) -> Iterator[tuple[str, str]]:
    """Yield ("", TEXT) for each string constant in a class, and (OBJECT, METHOD) for each configuration entry that it uses."""
    parser = classfile._Parser(data)
    parser.skip_bytes(8)
    parser.read_constant_pool()
    for tag, at in parser.pool:
        if tag == 8:
            yield "", parser.read_utf8_constant(struct.unpack_from(">H", data, at)[0])
        elif tag in (10, 11):
            owner, described = (parser.pool[index][1] for index in struct.unpack_from(">HH", data, at))
            owned_by, named = (parser.read_utf8_constant(struct.unpack_from(">H", data, where)[0]) for where in (owner, described))
            if owned_by.startswith(CONFIG):
                yield owned_by.removeprefix(CONFIG), named


def keys_of(jars: Path) -> set[str]:
    """Return the configuration keys and environment variables that the daemons' classes refer to."""
    objects: set[str] = set()
    asked: set[tuple[str, str]] = set()
    for path in sorted(jars.glob("spark-*.jar")):
        with zipfile.ZipFile(path) as jar:
            for name in jar.namelist():
                objects |= {
                    found[1] for found in [re.fullmatch(rf"{CONFIG}((?:Deploy|Worker|UI|Network|package)\$)\.class", name)] if found
                }
                if name.endswith(".class") and DAEMONS.match(name):
                    asked |= set(constants(jar.read(name)))
    entries = {
        (object_, method): key for object_, method, key in (row.split("\t") for row in java(jars, "SparkKeys.java", *sorted(objects)))
    }
    found = {text for object_, text in asked if not object_ and NAME.fullmatch(text)}
    found |= {key for entry, key in entries.items() if entry in asked or entry[0] in ("Deploy$", "Worker$")}
    return {name for name in found if not THEIRS.fullmatch(name) and not FOR_PROCESSES.fullmatch(name)}


def in_the_table() -> list[str]:
    table = (ROOT / "docs/reference/compared-keys.md").read_text(encoding="utf-8")
    return re.findall(r"`([^`]+)`", "\n".join(line.split("|")[1] for line in table.splitlines() if line.startswith("|")))


@pytest.mark.parametrize("line", ["4.3", pytest.param("3.5", marks=pytest.mark.interop)])
def test_the_table_has_every_key_that_apaches_daemons_read(line: str) -> None:
    table, home = in_the_table(), home_of(line)
    names = keys_of(home / "jars")
    names |= set(re.findall(r"SPARK_[A-Z_]+", (home / "sbin/spark-daemon.sh").read_text())) - OF_THE_SCRIPT
    assert {"spark.deploy.recoveryMode", "spark.worker.cleanup.enabled", "spark.shuffle.service.port", "SPARK_WORKER_INSTANCES"} <= names
    patterns = tuple(name.removesuffix("*") for name in table if name.endswith("*"))
    # "spark.ssl" and "spark.metrics.conf." are key prefixes.
    missing = [name for name in sorted(names) if name not in table and not (name.rstrip(".") + ".").startswith(patterns)]
    assert missing == []
