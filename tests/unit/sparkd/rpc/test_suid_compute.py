"""The serialVersionUIDs and fields computed from class files match those that Java reports."""

from __future__ import annotations

import dataclasses

import pytest
from support.daemons.suid_classes import EXPECTED, NAMES, class_file, compiled

from sparkd.rpc.java.graph import Field
from sparkd.rpc.suid import compute
from sparkd.rpc.suid.classfile import ClassFile, parse
from sparkd.rpc.suid.compute import ClassInfo, Unresolved, compute_class_info, compute_default_suid, declared_suid
from sparkd.rpc.suid.tables import load_jdk_table


def find(name: str) -> ClassFile | None:
    short = name.removeprefix("corpus.")
    return parse(compiled(short)) if short in NAMES else None


def info(data: bytes, *others: bytes) -> ClassInfo | None:
    known = {cls.name: cls for cls in map(parse, others)}
    return compute_class_info(parse(data), known.get, load_jdk_table())


@pytest.mark.parametrize("name", sorted(EXPECTED))
def test_result_matches_java(name: str) -> None:
    assert compute_class_info(parse(compiled(name)), find, load_jdk_table()) == EXPECTED[name]


def test_members_that_affect_the_suid() -> None:
    cls = parse(compiled("Plain"))
    suid = compute_default_suid(cls)
    assert suid == 484403692655183282
    counted = [field.name for field in cls.fields if compute_default_suid(without(cls, field.name, "fields")) != suid]
    assert sorted(counted) == ["alpha", "bytes", "counted", "made", "name", "table", "zebra"]  # Private static/transient are excluded.
    methods = {method.name for method in cls.methods}
    counted = [name for name in methods if compute_default_suid(without(cls, name, "methods")) != suid]
    assert sorted(counted) == ["<clinit>", "<init>", "compareTo", "nativeOne", "run", "strict"]  # Private methods are excluded.


def without(cls: ClassFile, name: str, kind: str) -> ClassFile:
    if kind == "fields":
        return dataclasses.replace(cls, fields=tuple(field for field in cls.fields if field.name != name))
    return dataclasses.replace(cls, methods=tuple(method for method in cls.methods if method.name != name))


def test_the_order_of_members_and_interfaces_does_not_matter() -> None:
    cls = parse(compiled("Plain"))
    turned = dataclasses.replace(cls, fields=cls.fields[::-1], methods=cls.methods[::-1], interfaces=cls.interfaces[::-1])
    assert compute_default_suid(turned) == compute_default_suid(cls)
    assert compute_class_info(turned, find, load_jdk_table()) == EXPECTED["Plain"]


def test_declared_suid_takes_precedence() -> None:
    assert declared_suid(parse(class_file("a.B", suid=2**63 - 1))) == 2**63 - 1
    assert declared_suid(parse(class_file("a.B"))) is None
    found = info(class_file("a.B", suid=-1))
    assert found and found.suid == -1
    assert found != info(class_file("a.B"))


@pytest.mark.parametrize(("name", "why"), [("Secret", "not a compile-time constant"), ("Persistent", "serialPersistentFields")])
def test_values_computed_at_run_time_are_unresolved(name: str, why: str) -> None:
    with pytest.raises(Unresolved, match=why):
        compute_class_info(parse(compiled(name)), find, load_jdk_table())


def test_serializability_is_inherited() -> None:
    middle = class_file("a.Middle", "java.lang.Object", ["a.Marker"])
    marker = class_file("a.Marker")
    found = info(class_file("a.Low", "a.Middle", [], [("b", "I"), ("a", "J")]), middle, marker)
    assert found and (found.superclass, found.fields) == ("a.Middle", (Field("J", "a"), Field("I", "b")))
    assert info(class_file("a.Low", "a.Middle", []), class_file("a.Middle", interfaces=[])) is None


def test_missing_superclass_is_unresolved() -> None:
    with pytest.raises(Unresolved, match=r"cannot find the supertype org\.lost\.Class"):
        info(class_file("a.Low", "org.lost.Class"))


def test_cyclic_supertypes_terminate() -> None:
    first, second = class_file("a.A", "a.B", []), class_file("a.B", "a.A", [])
    assert info(first, first, second) is None


def test_too_many_supertypes(monkeypatch: pytest.MonkeyPatch) -> None:
    chain = [class_file(f"a.C{number}", f"a.C{number + 1}", []) for number in range(20)]
    monkeypatch.setattr(compute, "SUPERTYPES_LIMIT", 15)
    with pytest.raises(Unresolved, match="more than 15"):
        info(chain[0], *chain)
