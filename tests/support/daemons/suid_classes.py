"""Class files for tests: those compiled from fixtures/suid/Corpus.java, and generated ones that can be packed into a fake SPARK_HOME."""

from __future__ import annotations

import struct
import zipfile
from collections.abc import Iterable
from pathlib import Path

from sparkd.rpc.java.graph import Field
from sparkd.rpc.suid.classes import ESSENTIAL
from sparkd.rpc.suid.compute import ClassInfo
from support.project import ROOT

CORPUS = ROOT / "tests/unit/sparkd/fixtures/suid"
NAMES = tuple(sorted(path.stem for path in CORPUS.glob("*.hex")))

STRING = "Ljava/lang/String;"

#: What Java 17's ObjectStreamClass reports for the corpus (None if not serializable). Secret and Persistent cannot be computed statically.
EXPECTED = {
    "Base": ClassInfo("corpus.Base", -4263676818198377551, 2, None, (Field("I", "base"), Field("L", "łąka", STRING))),
    "Colour": ClassInfo("corpus.Colour", 0, 0x12, "java.lang.Enum", ()),
    "Colour$1": ClassInfo("corpus.Colour$1", 0, 0x12, "corpus.Colour", ()),
    "Declared": ClassInfo("corpus.Declared", -42, 3, "java.lang.Exception", ()),
    "External": ClassInfo("corpus.External", 6257680983850990784, 0x0C, None, ()),
    "FromOutside": ClassInfo("corpus.FromOutside", 5323661101521352622, 2, None, (Field("J", "kept"),)),
    "Outside": None,
    "Plain": ClassInfo(
        "corpus.Plain",
        484403692655183282,
        2,
        "corpus.Base",
        (Field("I", "alpha"), Field("Z", "zebra"), Field("[", "bytes", "[B"), Field("L", "name", STRING), Field("[", "table", "[[J")),
    ),
    "Plain$Inner": ClassInfo("corpus.Plain$Inner", 4075849846384951900, 3, None, (Field("L", "outer", "Lcorpus/Plain;"),)),
    "Point": ClassInfo("corpus.Point", 0, 2, None, (Field("I", "x"), Field("I", "y"), Field("L", "label", STRING))),
    "Shape": ClassInfo("corpus.Shape", -334471351971705235, 2, None, ()),
}


def compiled(name: str) -> bytes:
    """Return the bytes of a compiled class from the corpus."""
    return bytes.fromhex((CORPUS / f"{name}.hex").read_text())


def class_file(
    name: str,
    superclass: str = "java.lang.Object",
    interfaces: Iterable[str] = ("java.io.Serializable",),
    fields: Iterable[tuple[str, str]] = (),
    suid: int | None = None,
) -> bytes:
    """Generate a minimal class file from dotted names, private fields as (name, descriptor), and an optional serialVersionUID."""
    pool: list[bytes] = []

    def add(entry: bytes) -> int:
        if entry not in pool:
            pool.append(entry)
        return pool.index(entry) + 1

    def utf8(text: str) -> int:
        return add(b"\x01" + struct.pack(">H", len(text.encode())) + text.encode())

    def named(text: str) -> int:
        return add(b"\x07" + struct.pack(">H", utf8(text.replace(".", "/"))))

    above = [named(interface) for interface in interfaces]
    members = [struct.pack(">4H", 0x0002, utf8(field), utf8(kind), 0) for field, kind in fields]
    body = struct.pack(">3H", 0x0021, named(name), named(superclass)) + struct.pack(f">{1 + len(above)}H", len(above), *above)
    if suid is not None:
        head = struct.pack(">4HH", 0x001A, utf8("serialVersionUID"), utf8("J"), 1, utf8("ConstantValue"))
        members.append(head + struct.pack(">IH", 2, len(pool) + 1))
        pool.append(b"\x05" + struct.pack(">q", suid))  # A long occupies two pool indexes, so it goes last.
    count = len(pool) + 1 + (suid is not None)
    body += struct.pack(">H", len(members)) + b"".join(members) + struct.pack(">HH", 0, 0)
    return struct.pack(">IHHH", 0xCAFEBABE, 0, 61, count) + b"".join(pool) + body


def jar(path: Path, files: Iterable[tuple[str, bytes]]) -> Path:
    """Write a jar from (class name, bytes) pairs."""
    path.parent.mkdir(parents=True, exist_ok=True)
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as out:
        for name, data in files:
            out.writestr(name.replace(".", "/") + ".class", data)
    return path


def spark_home(home: Path, release: str, scala: str = "2.13", suids: dict[str, int] | None = None) -> Path:
    """Create a fake SPARK_HOME with the essential classes (serialVersionUID 1 by default) and the classes in `suids`."""
    wanted = dict.fromkeys(ESSENTIAL, 1) | (suids or {})
    files = [(name, class_file(name, fields=[("id", STRING)], suid=suid)) for name, suid in wanted.items()]
    jar(home / "jars" / f"spark-core_{scala}-{release}.jar", [file for file in files if not file[0].startswith("scala.")])
    jar(home / "jars" / f"scala-library-{scala}.18.jar", [file for file in files if file[0].startswith("scala.")])
    return home
