"""Spark versions from the bundled class tables and from installed Spark distributions."""

from __future__ import annotations

import logging
import zipfile
from collections.abc import Callable
from pathlib import Path

import pytest
from support.daemons.suid_classes import class_file, jar, spark_home

from sparkd.rpc.suid import homes, lines, tables
from sparkd.rpc.suid.classes import ESSENTIAL
from sparkd.rpc.suid.classfile import SIZE_LIMIT
from sparkd.rpc.suid.homes import HomeError, Release, find_spark_releases, load_class_table
from sparkd.rpc.suid.lines import SparkVersions

REGISTER = "org.apache.spark.deploy.DeployMessages$RegisterApplication"
REFERENCE = "org.apache.spark.rpc.netty.NettyRpcEndpointRef"
REF = "org.apache.spark.rpc.RpcEndpointRef"
EXCEPTION = "org.apache.spark.SparkException"


def suid(line: str, name: str) -> int:
    return tables.load_bundled_table(line).classes[name].suid


def names(found: tuple[lines.SparkVersion, ...]) -> list[str]:
    return [line.name for line in found]


def test_bundled_versions() -> None:
    known = SparkVersions()
    assert names(known.all_versions()) == ["3.4", "3.5", "4.0", "4.1", "4.2", "4.3"]
    assert (
        known.newest_version is known.find_version_by_name("4.3")
        and known.newest_version.scala == "2.13"
        and known.newest_version.release.startswith("4.3.")
    )
    assert known.find_version_by_name("3.3") is None


def test_versions_are_found_by_class_and_suid() -> None:
    known = SparkVersions()
    assert names(known.versions_with_suid(REGISTER, suid("3.5", REGISTER))) == ["3.4", "3.5"]
    assert names(known.versions_with_suid(REGISTER, suid("4.2", REGISTER))) == ["4.0", "4.1", "4.2", "4.3"]
    assert names(known.versions_with_suid(REF, suid("4.0", REF))) == ["4.0"]
    assert names(known.versions_with_suid(EXCEPTION, suid("4.1", EXCEPTION))) == ["4.1"]
    assert names(known.versions_with_suid(REFERENCE, suid("3.5", REFERENCE))) == names(known.all_versions())
    assert known.versions_with_suid(REGISTER, 1) == () == known.versions_with_suid("no.such.Class", 1)


def test_jdk_classes_are_in_every_version() -> None:
    known = SparkVersions()
    assert known.versions_with_suid("java.lang.Integer", 1360826667806852920) == known.all_versions()
    assert known.versions_with_suid("java.lang.Integer", 1) == ()
    assert (
        known.newest_version.has_class("java.lang.Integer")
        and known.newest_version.class_metadata("java.lang.Integer").fields[0].name == "value"
    )


def test_class_that_a_version_lacks() -> None:
    line = SparkVersions().find_version_by_name("3.5")
    assert line and not line.has_class("scala.runtime.ModuleSerializationProxy")
    with pytest.raises(KeyError):
        line.class_metadata("scala.runtime.ModuleSerializationProxy")


# --- Spark installations


def counted(monkeypatch: pytest.MonkeyPatch) -> list[Path]:
    """Return a list that records each installation whose table is requested."""
    asked: list[Path] = []

    def table(home: Path, cache: Path | None = None) -> tables.Table:
        asked.append(home)
        return load_class_table(home, cache)

    monkeypatch.setattr(homes, "load_class_table", table)
    return asked


def test_unbundled_version_is_computed_and_logged_once(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    known = SparkVersions([spark_home(tmp_path, "5.0.2", suids={REGISTER: 77})])
    assert names(known.all_versions())[-2:] == ["4.3", "5.0"] and known.newest_version.release == "5.0.2"
    assert known.versions_with_suid(REGISTER, 77) == (known.find_version_by_name("5.0"),) == known.versions_with_suid(REGISTER, 77)
    assert known.newest_version.class_metadata(REGISTER).fields[0].name == "id"
    (warning,) = [record.message for record in caplog.records if record.levelno == logging.WARNING]
    assert warning.startswith(f"event=spark_line_not_shipped line=5.0 release=5.0.2 home={tmp_path} ")


def test_versions_are_sorted_numerically(tmp_path: Path) -> None:
    homes_ = [spark_home(tmp_path / release, release) for release in ("10.0.0", "3.3.1")]
    assert names(SparkVersions(homes_).all_versions()) == ["3.3", "3.4", "3.5", "4.0", "4.1", "4.2", "4.3", "10.0"]


def test_an_installed_patch_release_that_differs_is_preferred(tmp_path: Path) -> None:
    known = SparkVersions([spark_home(tmp_path, "4.2.77", suids={REGISTER: 88})])
    shipped, installed = (line for line in known.all_versions() if line.name == "4.2")
    assert (
        known.find_version_by_name("4.2") is installed and installed.release == "4.2.77" and installed.class_metadata(REGISTER).suid == 88
    )
    assert known.versions_with_suid(REGISTER, 88) == (installed,) and shipped in known.versions_with_suid(REGISTER, suid("4.2", REGISTER))


def test_first_installation_of_a_version_is_preferred(tmp_path: Path) -> None:
    both = [spark_home(tmp_path / release, release, suids={REGISTER: int(release[-2:])}) for release in ("4.2.77", "4.2.88")]
    for order in (both, both[::-1]):
        preferred = SparkVersions(order).find_version_by_name("4.2")
        assert preferred and preferred.release == order[0].name


def test_bundled_release_is_read_only_for_an_unknown_suid(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    asked = counted(monkeypatch)
    known = SparkVersions([spark_home(tmp_path, tables.load_bundled_table("4.3").release, suids={REGISTER: 99})])
    assert names(known.all_versions())[-1] == "4.3" and known.versions_with_suid(REGISTER, suid("4.3", REGISTER))
    assert known.versions_with_suid("com.example.Mine", 99) == () and asked == []
    assert known.versions_with_suid(REGISTER, 99) == (known.newest_version,) and asked == [tmp_path]
    assert known.versions_with_suid(REGISTER, 100) == () and asked == [tmp_path]  # Each installation is read only once.
    assert len([line for line in known.all_versions() if line.name == "4.3"]) == 2


def test_identical_installations_share_one_table(tmp_path: Path) -> None:
    twice = [spark_home(tmp_path / release, release) for release in ("4.2.77", "4.2.88")]
    assert names(SparkVersions(twice).all_versions()).count("4.2") == 2  # One bundled table, and one shared by both installations.


def test_a_computed_table_is_cached_by_the_content_of_the_jars(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    home, cache = spark_home(tmp_path / "spark", "5.0.0", suids={REGISTER: 77}), tmp_path / "cache"
    first = load_class_table(home, cache)
    (entry,) = cache.iterdir()
    assert first.has_same_classes(load_class_table(home)) and set(first.jars) == {"spark-core_2.13-5.0.0.jar", "scala-library-2.13.18.jar"}
    with monkeypatch.context() as patched:
        patched.setattr(homes, "compute_class_table", lambda *_: pytest.fail("computed again"))
        assert load_class_table(home, cache).has_same_classes(first)
    spark_home(home, "5.0.0", suids={REGISTER: 78})  # The jar changes but keeps its name.
    assert load_class_table(home, cache).classes[REGISTER].suid == 78
    assert len(list(cache.iterdir())) == 2 and entry in cache.iterdir()


@pytest.mark.parametrize("damage", [b"", b"{", b"\xff\xfe", b'{"classes": {}}', b"[" * 100_000])
def test_a_damaged_cache_is_computed_again(tmp_path: Path, damage: bytes) -> None:
    home, cache = spark_home(tmp_path / "spark", "5.0.0"), tmp_path / "cache"
    table = load_class_table(home, cache)
    (entry,) = cache.iterdir()
    whole = entry.read_bytes()
    for text in (damage, whole[:-5], whole.replace(b"5.0.0", b"5.0.1")):
        entry.write_bytes(text)
        assert load_class_table(home, cache).has_same_classes(table)
        assert entry.read_bytes() == whole and list(cache.iterdir()) == [entry]


def test_unwritable_cache_is_not_an_error(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    (tmp_path / "file").touch()
    assert load_class_table(spark_home(tmp_path / "spark", "5.0.0"), tmp_path / "file" / "cache").line == "5.0"
    assert "event=lines_cache_not_written" in caplog.text


def test_releases_are_detected_from_jar_names(tmp_path: Path) -> None:
    (tmp_path / "jars").mkdir()
    for name in ("spark-core_2.13-4.3.0.jar", "spark-core_2.13-4.3.0-tests.jar", "spark-core_2.13.jar", "spark-sql_2.13-4.4.0.jar"):
        (tmp_path / "jars" / name).touch()
    assert find_spark_releases(tmp_path) == (Release("4.3", "4.3.0", "2.13"),) and find_spark_releases(tmp_path / "nowhere") == ()
    (tmp_path / "jars" / "spark-core_2.12-3.5.6-amzn-1.jar").touch()
    assert find_spark_releases(tmp_path)[0] == Release("3.5", "3.5.6-amzn-1", "2.12")


# --- invalid installations


def core(home: Path) -> Path:
    return home / "jars" / "spark-core_2.13-5.0.0.jar"


def shorten(home: Path) -> None:
    core(home).write_bytes(core(home).read_bytes()[:-30])


def no_class(home: Path) -> None:
    jar(core(home), [(REGISTER, b"no class")])


def bomb(home: Path) -> None:
    jar(core(home), [(REGISTER, bytes(SIZE_LIMIT + 1))])


def lost(home: Path) -> None:
    jar(core(home), [(REGISTER, class_file(REGISTER, "org.lost.Class"))])


def empty(home: Path) -> None:
    jar(core(home), [])


def circle(home: Path) -> None:
    whole = [(name, class_file(name)) for name in ESSENTIAL if name != REGISTER]
    jar(core(home), [*whole, (REGISTER, class_file(REGISTER, "a.B")), ("a.B", class_file("a.B", REGISTER))])


def packed_otherwise(home: Path) -> None:
    with zipfile.ZipFile(core(home), "w", zipfile.ZIP_BZIP2) as out:
        out.writestr(REGISTER.replace(".", "/") + ".class", class_file(REGISTER))


def many_files(home: Path) -> None:
    data = bytearray(core(home).read_bytes())
    data[-10:-6] = (homes.DIRECTORY_LIMIT + 1).to_bytes(4, "little")  # The directory size in the ZIP end record.
    core(home).write_bytes(data)


def two(home: Path) -> None:
    spark_home(home, "5.0.1")


def none(home: Path) -> None:
    core(home).unlink()


BROKEN: dict[Callable[[Path], None], str] = {
    shorten: "not a jar file",
    no_class: "wrong magic number",
    bomb: "exceeds the limit",
    lost: "cannot find the supertype org.lost.Class",
    empty: "the required class org.apache.spark.deploy",
    circle: "too many superclasses",
    packed_otherwise: "unsupported compression method",
    many_files: "too many files",
    two: "in the jars directory, found 2",
    none: "in the jars directory, found 0",
}


@pytest.mark.parametrize("break_it", BROKEN)
def test_unreadable_installation_is_logged_once_and_skipped(
    break_it: Callable[[Path], None], tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    home = spark_home(tmp_path / "broken", "5.0.0")
    break_it(home)
    with pytest.raises(HomeError, match=BROKEN[break_it]):
        load_class_table(home)
    known = SparkVersions([home, spark_home(tmp_path / "good", "6.0.0", suids={REGISTER: 66})])
    for _ in range(3):
        assert names(known.all_versions()) == [*tables.SHIPPED, "6.0"] and known.versions_with_suid(REGISTER, 12345) == ()
    assert len([record for record in caplog.records if "event=spark_home_unreadable" in record.message]) == 1


def test_jar_limits(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    home = spark_home(tmp_path, "5.0.0")
    for limit, value in (("JAR_LIMIT", 100), ("CLASSES_LIMIT", 3), ("CLASSES_SIZE_LIMIT", 500)):
        with monkeypatch.context() as patched:
            patched.setattr(homes, limit, value)
            with pytest.raises(HomeError, match=str(value)):
                load_class_table(home)
    assert load_class_table(home).line == "5.0"


def test_truncated_or_corrupt_jars_raise_only_home_error(tmp_path: Path) -> None:
    home = spark_home(tmp_path, "5.0.0")
    data = core(home).read_bytes()
    refused = 0
    for at in range(0, len(data), 23):
        for broken in (data[:at], data[:at] + b"\xff" + data[at + 1 :]):
            core(home).write_bytes(broken)
            try:
                load_class_table(home)
            except HomeError:
                refused += 1
    assert refused > len(data) // 23
