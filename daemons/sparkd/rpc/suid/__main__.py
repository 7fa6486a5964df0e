"""Generate the class tables. Each table is printed unless --write is given.

`python -m sparkd.rpc.suid SPARK_HOME [--write]` generates the table of a Spark installation, and needs no JVM.
`python -m sparkd.rpc.suid --platform SPARK_HOME... [--write]` generates the JDK table. It runs `java` to inspect the classes in
classes.PLATFORM and every JDK type that a class in the Spark jars extends.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import tempfile
import zipfile
from collections.abc import Iterable
from pathlib import Path

from ..java.graph import Field
from . import classes, homes, tables
from .classfile import ClassFileError, parse
from .compute import ClassInfo, Platform

TABLES = Path(__file__).parent / "tables"

#: A Java program that reads class names and prints one line per class. After the name comes "other" (not serializable), "none" (cannot be
#: loaded), or the serialVersionUID, the flags, the superclass or "-", and name=descriptor for each field.
LOOKUP = """
import java.io.*;
import java.nio.charset.StandardCharsets;
public class Lookup {
  public static void main(String[] args) throws Exception {
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    PrintStream out = new PrintStream(new BufferedOutputStream(System.out), false, "UTF-8");
    for (String name; (name = in.readLine()) != null;) {
      out.print(name);
      try {
        Class<?> type = Class.forName(name, false, Lookup.class.getClassLoader());
        ObjectStreamClass desc = ObjectStreamClass.lookup(type);
        if (desc == null) {
          out.println("\\tother");
          continue;
        }
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (ObjectOutputStream stream = new ObjectOutputStream(bytes)) { stream.writeObject(desc); }
        DataInputStream read = new DataInputStream(new ByteArrayInputStream(bytes.toByteArray()));
        read.readInt();
        read.readByte();
        read.readUTF();
        read.readLong();
        Class<?> above = type.getSuperclass();
        boolean known = above != null && ObjectStreamClass.lookup(above) != null;
        out.print("\\t" + desc.getSerialVersionUID() + "\\t" + read.readUnsignedByte() + "\\t" + (known ? above.getName() : "-"));
        for (ObjectStreamField field : desc.getFields())
          out.print("\\t" + field.getName() + "=" + (field.isPrimitive() ? "" + field.getTypeCode() : field.getTypeString()));
        out.println();
      } catch (Throwable error) {
        out.println("\\tnone\\t" + error.getClass().getName());
      }
    }
    out.flush();
    Runtime.getRuntime().halt(0);  // Some static initializers start threads that would keep the JVM alive.
  }
}
"""


def inspect_classes_in_jvm(names: Iterable[str], class_path: Iterable[Path] = ()) -> dict[str, ClassInfo | None]:
    """Inspect classes in a JVM. A class that is not serializable maps to None, and a class that cannot be loaded is omitted."""
    with tempfile.TemporaryDirectory() as directory:
        source = Path(directory) / "Lookup.java"
        source.write_text(LOOKUP, encoding="utf-8")
        command = ["java", "-Xmx512m", "-cp", ":".join(map(str, class_path)) or directory, str(source)]
        asked = "".join(f"{name}\n" for name in names)
        text = subprocess.run(command, input=asked, capture_output=True, text=True, encoding="utf-8", check=True, timeout=300).stdout
    found: dict[str, ClassInfo | None] = {}
    for line in text.splitlines():
        name, *parts = line.split("\t")
        if parts[0] == "other":
            found[name] = None
        elif parts[0] != "none":
            fields = [part.rpartition("=") for part in parts[3:]]
            made = tuple(Field(kind[0], field, kind if kind[0] in "L[" else "") for field, _, kind in fields)
            found[name] = ClassInfo(name, int(parts[0]), int(parts[1]), None if parts[2] == "-" else parts[2], made)
    return found


def find_jdk_supertypes(spark_homes: Iterable[Path]) -> set[str]:
    """Return the JDK types that classes in the Spark jars extend or implement."""
    found: set[str] = set()
    for home in spark_homes:
        for path in homes.find_protocol_jars(home, homes.find_spark_releases(home)[0]):
            with zipfile.ZipFile(path) as jar:
                for name in jar.namelist():
                    if name.endswith(".class"):
                        try:
                            cls = parse(jar.read(name))
                        except ClassFileError as error:
                            sys.exit(f"{path}: {name}: {error}")
                        found.update(cls.interfaces, [cls.superclass or ""])
    return {name for name in found if name.startswith(("java.", "javax."))}


def build_jdk_class_table(spark_homes: Iterable[Path]) -> Platform:
    """Build the JDK class table by running a JVM."""
    wanted = {*classes.PLATFORM, *find_jdk_supertypes(spark_homes)}
    infos: dict[str, ClassInfo] = {}
    others = set()
    while wanted:
        answers = inspect_classes_in_jvm(sorted(wanted))
        if lacking := wanted.intersection(classes.PLATFORM) - set(answers):
            sys.exit(f"the installed Java runtime does not have the required class {sorted(lacking)[0]}")
        infos |= {name: info for name, info in answers.items() if info}
        others |= {name for name, info in answers.items() if info is None}
        wanted = {info.superclass for info in infos.values() if info.superclass} - set(infos)
    return Platform(infos, frozenset(others))


def main() -> int:
    """Run the command and return its exit code."""
    parser = argparse.ArgumentParser(
        prog="python -m sparkd.rpc.suid", description="Generate the serialVersionUID table of a Spark installation."
    )
    parser.add_argument("homes", nargs="+", type=Path, metavar="SPARK_HOME")
    parser.add_argument("--platform", action="store_true", help="Generate the table of JDK classes instead (requires java)")
    parser.add_argument("--write", action="store_true", help="Write the table to the package's tables directory instead of printing it")
    options = parser.parse_args()
    try:
        if options.platform:
            made = {"jdk": tables.serialize_jdk_table(build_jdk_class_table(options.homes))}
        else:
            found = [homes.load_class_table(home) for home in options.homes]
            made = {table.line: tables.serialize_table(table) for table in found}
    except homes.HomeError as error:
        print(error, file=sys.stderr)
        return 1
    for name, text in made.items():
        if options.write:
            (TABLES / f"{name}.json").write_text(text, encoding="utf-8")
        else:
            sys.stdout.write(text)
    return 0


if __name__ == "__main__":
    sys.exit(main())
