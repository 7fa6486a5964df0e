"""Minimal fake SPARK_HOME and JAVA_HOME directories for worker tests, and recorded applications."""

from __future__ import annotations

from pathlib import Path

from sparkd.core.values import ApplicationDescription
from support.project import ROOT

FIXTURES = ROOT / "tests/unit/sparkd/fixtures/spark-rpc"
#: These releases have bundled class tables, so the empty jars are never read.
RELEASES = {"3.5": ("2.12", "3.5.9"), "4.0": ("2.13", "4.0.5"), "4.3": ("2.13", "4.3.0")}
RECORDED = {"3.5": "3.5.6", "4.0": "4.0.1"}
#: A fake `java` that writes its arguments to a file and runs until killed. Tests may kill it as soon as `arguments` exists.
JAVA = """#!/bin/sh
trap 'exit 143' TERM
printf '%s\\n' "$@" > arguments.tmp
env > environment
mv arguments.tmp arguments
while :; do sleep 0.05; done
"""


def spark_home(root: Path, line: str) -> Path:
    """Create a fake SPARK_HOME for a Spark minor version."""
    scala, release = RELEASES[line]
    (root / "jars").mkdir(parents=True)
    (root / f"jars/spark-core_{scala}-{release}.jar").touch()
    (root / "jars/slf4j-api-2.0.17.jar").touch()
    return root


def java_home(root: Path, script: str = JAVA) -> Path:
    """Create a fake JAVA_HOME whose `java` is a shell script."""
    (root / "bin").mkdir(parents=True)
    (root / "bin/java").write_text(script)
    (root / "bin/java").chmod(0o755)
    return root


def application(line: str = "4.0") -> ApplicationDescription:
    """Return an application description that contains the recorded registration of a real driver of this Spark version."""
    payload = (FIXTURES / RECORDED[line] / "RegisterApplication.bin").read_bytes()
    return ApplicationDescription("counts", "somebody", "127.0.0.1:39401", spark_line=line, payload=payload)
