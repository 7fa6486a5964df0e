"""Run the tests' Java programs with Spark's classes."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest
from spark_runtimes import jdk_program

HERE = Path(__file__).parent
READ_TIMEOUT_S = 300  # a JVM that compiles one file and loads some hundred jars


def java(jars: Path, program: str, *arguments: str) -> list[str]:
    """Run a Java program of one file with jars; return its lines."""
    if not shutil.which("java"):
        pytest.skip("no java: install a JDK")
    command = [jdk_program(jars.parent, "java"), "-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
    command += ["-cp", f"{jars}/*", str(HERE / program), *arguments]
    done = subprocess.run(command, capture_output=True, text=True, timeout=READ_TIMEOUT_S, check=False)
    if "module jdk.compiler" in done.stderr:
        pytest.skip("java cannot compile: install a JDK, not only a JRE")
    assert done.returncode == 0, done.stderr[-2000:]
    return done.stdout.splitlines()
