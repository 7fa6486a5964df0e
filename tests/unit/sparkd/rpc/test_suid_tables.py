"""The bundled class tables, and validation of cached tables."""

from __future__ import annotations

import json
from dataclasses import fields, is_dataclass
from importlib import resources
from typing import Any

import pytest

from sparkd.rpc.spark import messages
from sparkd.rpc.suid import classes, tables
from sparkd.rpc.suid.lines import SparkVersions
from sparkd.rpc.suid.tables import SHIPPED, Table, TableError

DEPLOY = "org.apache.spark.deploy.DeployMessages$"
SINCE_4 = {"KillAllDriversResponse", "RequestClearCompletedDriversAndApps$", "RequestKillAllDrivers$", "RequestReadyz$"}


@pytest.mark.parametrize("line", SHIPPED)
def test_every_listed_class_is_present_or_marked_absent(line: str) -> None:
    table = tables.load_bundled_table(line)
    assert table.line == line and table.release.startswith(f"{line}.")
    assert table.scala == ("2.12" if line in ("3.4", "3.5") else "2.13")
    wanted = set(classes.SPARK + classes.SCALA)
    assert wanted <= set(table.classes) | table.absent and not table.absent & set(table.classes)
    assert not table.absent & {*classes.SPARK, *classes.ESSENTIAL}
    assert set(classes.ESSENTIAL) <= set(table.classes)


@pytest.mark.parametrize("line", SHIPPED)
def test_tables_are_valid_and_in_the_generator_format(line: str) -> None:
    text = (resources.files("sparkd.rpc.suid") / "tables" / f"{line}.json").read_text()
    assert tables.serialize_table(tables.parse_table(text)) == text
    for info in tables.load_bundled_table(line).classes.values():
        assert [field.code in "L[" for field in info.fields] == sorted(field.code in "L[" for field in info.fields)
        assert all((field.signature[:1] == field.code) == (field.code in "L[") for field in info.fields)


def test_jdk_table_is_complete() -> None:
    platform = tables.load_jdk_table()
    assert set(classes.PLATFORM) <= set(platform.classes)
    assert {"java.lang.Object", "java.lang.Comparable"} <= platform.others and not platform.others & set(platform.classes)
    boxed = platform.classes["java.lang.Integer"]
    assert (boxed.suid, boxed.flags, boxed.superclass) == (1360826667806852920, 2, "java.lang.Number")
    assert (platform.classes["java.util.concurrent.TimeUnit"].suid, platform.classes["java.util.concurrent.TimeUnit"].flags) == (0, 0x12)
    assert platform.classes["java.lang.Throwable"].suid == -3042686055658047285 and platform.classes["java.lang.Throwable"].flags == 3


@pytest.mark.parametrize("line", SHIPPED)
def test_message_fields_match_the_java_classes_in_every_version(line: str) -> None:
    named = SparkVersions().find_version_by_name(line)
    assert named
    seen = 0
    for kind in vars(messages).values():
        if not (isinstance(kind, type) and is_dataclass(kind) and hasattr(kind, "java")):
            continue
        java: str = kind.java
        if line in ("3.4", "3.5") and java.removeprefix(DEPLOY) in SINCE_4:
            assert not named.has_class(java)
            continue
        seen += 1
        mine = {part[0] + "".join(word.title() for word in part[1:]) for part in (f.name.split("_") for f in fields(kind))}
        if java.startswith(DEPLOY):
            assert {field.name for field in named.class_metadata(java).fields} == mine, java
    assert seen >= 38


#: The serialVersionUIDs observed on the wire for each class, with Spark 3.5.6 and with Spark 4.0.1.
SEEN = {
    DEPLOY + "RegisterApplication": (-5495080032843259921, 1314361325537467148),
    DEPLOY + "RegisterWorker": (2340739175558496895, 3085801672543586679),
    DEPLOY + "LaunchExecutor": (-7825761391187547385, -1708518885666390927),
    DEPLOY + "MasterInStandby$": (2104352117297495945, -527424385773528579),
    "org.apache.spark.deploy.ApplicationDescription": (-6826680068825109317, -2632783909929761209),
    "org.apache.spark.resource.ResourceProfile": (6817910790482746242, -6369593179083993645),
    "org.apache.spark.rpc.RpcEndpointRef": (-2184441956866814275, 3898290494905438830),
    "org.apache.spark.rpc.netty.NettyRpcEndpointRef": (-6548222484686823432, -6548222484686823432),
    "org.apache.spark.SparkException": (-8295328470332075411, 236930103154366046),
    "scala.Tuple2": (3356420310891166197, 142951686315914362),
    "scala.collection.immutable.Map$Map1": (-9131943191104946031, 3),
    "scala.concurrent.duration.FiniteDuration": (-4594686286536372853, -6513803676778706429),
}


def test_suids_match_observed_values() -> None:
    old, new = tables.load_bundled_table("3.5").classes, tables.load_bundled_table("4.0").classes
    assert {name: (old[name].suid, new[name].suid) for name in SEEN} == SEEN


def test_classes_that_distinguish_spark_4_versions() -> None:
    """suid/lines.py documents these differences. A new table that changes them also changes which versions a master can detect."""

    def differing(one: str, other: str) -> set[str]:
        first, second = tables.load_bundled_table(one).classes, tables.load_bundled_table(other).classes
        return {name.rpartition(".")[2] for name in first if name.startswith("org.") and second[name].suid != first[name].suid}

    assert differing("4.0", "4.1") == {"ResourceProfile", "RpcEndpointRef", "SparkException", "SparkUserAppException"}
    assert differing("4.1", "4.2") == {"SparkException"}
    assert differing("4.2", "4.3") == {"ResourceProfile"}


def valid() -> dict[str, Any]:
    text = tables.serialize_table(Table("9.9", "9.9.1", "2.13", {"a.jar": "00"}, frozenset({"x.Y"}), {}))
    raw: dict[str, Any] = json.loads(text)
    return raw | {"classes": {"a.B": [5, 2, "a.C", {"id": "I"}], "a.C": [6, 2, "java.lang.Exception", {"x": "[J"}]}}


def test_table_round_trips() -> None:
    table = tables.parse_table(json.dumps(valid()))
    assert tables.parse_table(tables.serialize_table(table)).has_same_classes(table)
    assert (table.release, table.jars, table.absent) == ("9.9.1", {"a.jar": "00"}, frozenset({"x.Y"})) and set(table.classes) == {
        "a.B",
        "a.C",
    }


@pytest.mark.parametrize(
    "change",
    [
        {"line": "9"},
        {"line": None},
        {"release": "../../x"},
        {"scala": 2.13},
        {"jars": []},
        {"jars": {"a": 1}},
        {"absent": [1]},
        {"classes": []},
        {"classes": {"a.B": []}},
        {"classes": {"a.B": [2**63, 2, None, {}]}},
        {"classes": {"a.B": ["5", 2, None, {}]}},
        {"classes": {"a.B": [5, 256, None, {}]}},
        {"classes": {"a.B": [5, 2, 7, {}]}},
        {"classes": {"a.B": [5, 2, None, {"id": "Q"}]}},
        {"classes": {"a.B": [5, 2, None, {"id": ""}]}},
        {"classes": {"a.B": [5, 2, None, ["id"]]}},
        {"classes": {"a.B": [5, 2, "a.Nowhere", {}]}},
        {"classes": {"a.B": [5, 2, "a.C", {}], "a.C": [5, 2, "a.B", {}]}},
    ],
)
def test_damaged_tables(change: dict[str, Any]) -> None:
    with pytest.raises(TableError):
        tables.parse_table(json.dumps(valid() | change))


@pytest.mark.parametrize("text", ["", "{", "[]", "null", "\xff", "[" * 100_000])
def test_invalid_table_is_rejected(text: str) -> None:
    with pytest.raises(TableError):
        tables.parse_table(text)
