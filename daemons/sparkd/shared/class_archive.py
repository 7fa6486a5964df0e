"""Add the class data archive (AppCDS) of a Spark installation to a JVM's options, unless that could change the job's behavior.

sparkd's worker imports this file. For the JVMs of spark-submit, templates/class_archive.sh runs a copy as a script, so the file imports
only the standard library. plugins/module_utils/install/archive_build.py builds the archive.

Java uses an archive only if the class path begins with the archive's class path, which must not contain a directory with files. Spark puts
its configuration directory first. FIRST_JAR takes that place. Its manifest refers to the directory by a URL, which the class loader follows
and the archive's validation ignores. Java therefore searches the same locations in the same order as without the archive.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
import shutil
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

#: The directory in SPARK_HOME that contains the archive.
DIRECTORY = "class-archive"
FIRST_JAR = f"{DIRECTORY}/conf.jar"
#: A JSON object with the arguments "java" and "conf" of the last successful build.
RECORD = f"{DIRECTORY}/built-with.json"
#: Java must verify the checksums, because a damaged archive could crash a job. Java must not move the archive to a random address, because
#: each JVM would then have a private copy of about 140 MiB, which counts against the job's memory limit.
FLAGS = ("-XX:+VerifySharedSpaces", "-XX:+UnlockDiagnosticVMOptions", "-XX:ArchiveRelocationMode=0")
_SUBMIT = "org.apache.spark.deploy.SparkSubmit"
_OPTION_VARIABLES = ("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS")
#: Matches options that configure class sharing or loading themselves, that read unknown options from a file, or that need another archive.
_INCOMPATIBLE = re.compile(
    r"-Xshare|SharedSpaces|SharedArchive|ArchiveClasses|-XX:AOT|-Xbootclasspath|java\.system\.class\.loader|--(patch|upgrade|limit)-module"
    r"|(^|\s)@|OptionsFile=|-XX:Flags=|\+UseZGC|-UseCompressed|\+UseCompactObjectHeaders"
)
#: From this heap size, Java turns off compressed pointers. It would reject the archive, and would not fall back to the JDK's own archive.
_LARGE_HEAP = 32 * 1024**3 - 32 * 1024**2
_HEAP = re.compile(r"-Xmx(\d{1,15})([kmgt]?)", re.IGNORECASE)


def spark_jar_class_path(home: str) -> list[str]:
    """Return the class path entries of Spark's jars, in the order of Spark's launcher. Raises OSError."""
    jars = Path(home) / "jars"
    first = sorted(str(path) for path in jars.iterdir() if path.name.startswith("slf4j-api-"))
    return [*(first if any(jars.glob("spark-core_2.13-4.*.jar")) else []), f"{jars}/*"]


def archive_class_path(home: str) -> str:
    """Return the archive's class path."""
    return f"{home}/{FIRST_JAR}:{home}/jars/*"


def archive_path(java: str, home: str, conf: str) -> Path:
    """Return the archive's path, which changes with the JVM, the jars and the configuration directory's path. Raises OSError."""
    java_home, root = Path(java).resolve().parent.parent, Path(home).resolve()
    # The jars are not sorted, because Java expands jars/* in the order of the directory.
    files = [java_home / "lib/modules", java_home / "lib/server/libjvm.so", root / FIRST_JAR, *(root / "jars").iterdir()]
    states = [(str(path), status.st_size, status.st_mtime_ns) for path in files for status in (path.stat(),)]
    digest = hashlib.sha256(json.dumps([str(Path(conf).resolve()), states]).encode()).hexdigest()
    return Path(home, DIRECTORY, f"{digest[:16]}.jsa")


def has_current_archive(java: str, home: str, conf: str) -> bool:
    """Return whether a matching archive exists."""
    try:
        return archive_path(java, home, conf).exists()
    except OSError:
        return False


def is_archive_stale(home: str) -> bool:
    """Return whether an installation has an archive that no longer matches its JVM or its jars."""
    try:
        built = json.loads(Path(home, RECORD).read_bytes())
        return not has_current_archive(built["java"], home, built["conf"])
    except (OSError, ValueError, KeyError):
        return False


def are_jvm_options_compatible(options: Sequence[str]) -> bool:
    """Return whether a JVM with these options can use the archive."""
    text = "\n".join(options)
    heaps = [int(number) * 1024 ** " kmgt".index(unit.lower() or " ") for number, unit in _HEAP.findall(text)]
    return not _INCOMPATIBLE.search(text) and max(heaps, default=0) < _LARGE_HEAP


def add_archive_options(
    java: str, options: Sequence[str], home: str, environment: Mapping[str, str], expand: Callable[[str], str] = str
) -> list[str]:
    """Return the JVM options with the archive, or unchanged. `expand` may replace an @file option with the file's content."""
    try:
        at = options.index("-cp") + 1
        conf, *rest = options[at].split(":")
        archive, jars = archive_path(shutil.which(java, path=environment.get("PATH")) or java, home, conf), spark_jar_class_path(home)
        # Archived classes would override the classes of a user's own class path, and any classes in the configuration directory.
        usable = archive.exists() and rest[: len(jars)] == jars and Path(conf).is_absolute() and not any(Path(conf).rglob("*.class"))
        if not usable or not are_jvm_options_compatible(
            [*map(expand, options), *(environment.get(name, "") for name in _OPTION_VARIABLES)]
        ):
            return list(options)
    except (OSError, ValueError, LookupError, RuntimeError):  # Path.resolve raises RuntimeError for a symlink loop.
        return list(options)
    # If Java rejects the archive, it continues without it, but would print a warning to the job's stdout.
    flags = [f"-XX:SharedArchiveFile={archive}", *FLAGS, "-Xlog:cds*=off"]
    # The directory is also listed after the jars, for programs that read java.class.path.
    return [*flags, *options[:at], ":".join([archive_class_path(home), conf, *rest[len(jars) :]]), *options[at + 1 :]]


def _expand_argument_file(option: str) -> str:
    """Return the content of an @file option. A pipe is not read, because Java could then not read it."""
    return Path(option[1:]).read_text(errors="replace") if option.startswith("@") and Path(option[1:]).is_file() else option


def main() -> None:
    """Read a JVM's command line from stdin, and write it with the archive to stdout. Each argument ends with a zero byte."""
    argv = [os.fsdecode(word) for word in sys.stdin.buffer.read().split(b"\0")[:-1]]
    if _SUBMIT in argv:
        end = argv.index(_SUBMIT)
        argv[1:end] = add_archive_options(argv[0], argv[1:end], sys.argv[1], os.environ, _expand_argument_file)
    sys.stdout.buffer.write(b"".join(os.fsencode(word) + b"\0" for word in argv))


if __name__ == "__main__":
    main()
