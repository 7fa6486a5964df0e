"""Compares computed serialVersionUIDs with Java's ObjectStreamClass, for locally compiled classes and a sample of Spark's classes.

Spark comes from SPARK_HOME or the download cache. The tests need a JDK, because they compile Java code.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest
from spark_programs import home_of

from sparkd.rpc.suid import homes, tables
from sparkd.rpc.suid.__main__ import inspect_classes_in_jvm
from sparkd.rpc.suid.classfile import parse
from sparkd.rpc.suid.compute import Find, Unresolved, compute_class_info
from sparkd.rpc.suid.lines import SparkVersions

ROOT = Path(__file__).parents[3]
CORPUS = ROOT / "tests" / "unit" / "sparkd" / "fixtures" / "suid" / "Corpus.java"
SLICE = 12  # Sample every 12th class. The jars of Spark 4.3 have 12,000.


@pytest.fixture(scope="module", autouse=True)
def jdk() -> None:
    if not shutil.which("javac"):
        pytest.skip("no javac: install a JDK")


@pytest.fixture(scope="module")
def home() -> Path:
    return home_of("4.3")


def differences(names: list[str], find: Find, class_path: list[Path]) -> tuple[int, dict[str, object]]:
    """Return the number of serializable classes that match Java, and the mismatches. Classes with a missing superclass are skipped."""
    java = inspect_classes_in_jvm(names, class_path)
    alike, others = 0, dict[str, object]()
    for name in names:
        cls = find(name)
        assert cls
        try:
            mine = compute_class_info(cls, find, tables.load_jdk_table())
        except Unresolved:
            continue
        if name in java and java[name] == mine:
            alike += mine is not None
        elif name in java:
            others[name] = (mine, java[name])
    return alike, others


def test_classes_compiled_here(tmp_path: Path) -> None:
    for number, arguments in enumerate((["-g"], ["-g:none", "--release", "11", "-XDstringConcat=inline"])):
        source = CORPUS.read_text()
        if "11" in arguments:
            source = "\n".join(line for line in source.splitlines() if not line.startswith("record"))
        (tmp_path / "Corpus.java").write_text(source)
        made = tmp_path / f"made{number}"
        subprocess.run(["javac", "-Xlint:none", "-d", str(made), *arguments, str(tmp_path / "Corpus.java")], check=True)
        known = {cls.name: cls for cls in (parse(path.read_bytes()) for path in made.rglob("*.class"))}
        alike, others = differences(sorted(known), known.get, [made])
        assert not others and alike == 9 + ("-g" in arguments)


def test_a_sample_of_sparks_classes_matches_java(home: Path) -> None:
    with contextlib.ExitStack() as stack:
        jars = [stack.enter_context(zipfile.ZipFile(path)) for path in homes.find_protocol_jars(home, homes.find_spark_releases(home)[0])]
        classes = homes.JarClasses(jars)
        names = [name for name in sorted(classes.index) if not name.startswith("META-INF")][::SLICE]
        alike, others = differences(names, classes.find_class, sorted(home.glob("jars/*.jar")))
    assert not others and alike > len(names) / 5


def test_the_table_of_a_spark_home_matches_java(home: Path, tmp_path: Path) -> None:
    table = homes.load_class_table(home, tmp_path)
    java = inspect_classes_in_jvm(sorted(table.classes), sorted(home.glob("jars/*.jar")))
    assert dict(table.classes) == java
    assert not set(inspect_classes_in_jvm(sorted(table.absent), sorted(home.glob("jars/*.jar")))) & {*filter(None, java)}
    if table.line in tables.SHIPPED and table.release == tables.load_bundled_table(table.line).release:
        assert tables.load_bundled_table(table.line).has_same_classes(table)
        assert table.line in [line.name for line in SparkVersions([home], tmp_path).all_versions()]


def test_the_platform_table_matches_java() -> None:
    shipped = tables.load_jdk_table()
    for name, info in inspect_classes_in_jvm(sorted(shipped.classes)).items():
        mine = shipped.classes[name]
        assert info and (info.suid, info.flags, info.superclass) == (mine.suid, mine.flags, mine.superclass), name


def test_the_generator_writes_the_shipped_table(home: Path) -> None:
    release = homes.find_spark_releases(home)[0]
    if release.line not in tables.SHIPPED or tables.load_bundled_table(release.line).release != release.release:
        pytest.skip(f"no table was made from Spark {release.release}")
    made = subprocess.run(
        [sys.executable, "-m", "sparkd.rpc.suid", str(home)],
        env={**os.environ, "PYTHONPATH": str(ROOT / "daemons")}, capture_output=True, text=True, check=True,
    )  # fmt: skip
    assert made.stdout == (ROOT / "daemons" / "sparkd" / "rpc" / "suid" / "tables" / f"{release.line}.json").read_text()
