"""Build JVM command lines in the same way as Spark's Worker, from the files in SPARK_HOME.

Source: org.apache.spark.launcher.{AbstractCommandBuilder.buildJavaCommand, buildClassPath, CommandBuilderUtils.parseOptionString,
WorkerCommandBuilder} and org.apache.spark.deploy.worker.CommandUtils. Spark 3.5 and 4.x differ only in that 4.x puts slf4j-api first.

sparkd ignores SPARK_PREPEND_CLASSES and SPARK_TESTING, which are meant for Spark's developers. It also moves all -D options into a private
argument file (Java 9 or later), because every user on a host can read command lines.
"""

from __future__ import annotations

import itertools
import os
import re
import shutil
from collections.abc import Mapping, Sequence
from pathlib import Path

from ...config.quoting import split_quoted_words
from ...rpc.spark.messages import Command
from ...shared import class_archive
from ...shared.secret_keys import is_redacted_name, is_secret, redact

OPTIONS_FILE = "java.options"
LIBRARY_PATH = "LD_LIBRARY_PATH"
_JAVA_OPTS_LIMIT = 1024 * 1024  # Maximum number of characters read from conf/java-opts.
#: Matches what no argument can contain. The other surrogates stand for bytes that are not UTF-8 (PEP 383).
_NOT_AN_ARGUMENT = re.compile("[\0\ud800-\udc7f\udd00-\udfff]")


class JavaError(Exception):
    """A JVM command line cannot be built."""


def build_command_line(
    command: Command,
    memory_mb: int,
    home: str,
    environment: Mapping[str, str],
    private: str,
    trusted: Mapping[str, str] | None = None,
    last: Sequence[str] = (),
) -> tuple[list[str], dict[str, str]]:
    """Return argv and the files (name -> content) that argv expects in the directory `private`. Raises JavaError, OSError.

    `environment` is the environment of the new process. The caller must replace any placeholders in the arguments. If the `trusted`
    environment is given, only its paths are accessed: it selects java-opts, and the Java whose version decides the form of the options.
    `last` is appended to the class path.
    """
    own = environment if trusted is None else trusted
    conf, own_conf = (each.get("SPARK_CONF_DIR") or f"{home}/conf" for each in (environment, own))
    entries = [*build_class_path(command.class_path_entries, conf, home, environment, mark_directories=trusted is None), *last]
    options = [*read_java_opts_file(Path(own_conf) / "java-opts"), "-cp", ":".join(entries), f"-Xmx{memory_mb}M", *command.java_opts]
    # The selection of the archive accesses the first class path entry and the Java installation.
    selectors = ("SPARK_CONF_DIR", "JAVA_HOME", *(() if own.get("JAVA_HOME") else ("PATH",)))
    if not command.class_path_entries and all(environment.get(name) == own.get(name) for name in selectors):
        options = class_archive.add_archive_options(java_executable(own), options, home, environment)
    argv, files = build_argv_without_secrets(java_executable(own), options, [command.main_class, *command.arguments], private)
    return [java_executable(environment), *argv[1:]], files


def java_executable(environment: Mapping[str, str]) -> str:
    """Return the java command."""
    home = environment.get("JAVA_HOME", "")
    return f"{home}/bin/java" if home else "java"


def build_argv_without_secrets(java: str, options: Sequence[str], rest: Sequence[str], private: str) -> tuple[list[str], dict[str, str]]:
    """Return argv and the argument files that keep the -D options, and other options with a secret, off the command line.

    Raises JavaError.
    """
    visible, files = move_options_to_argument_files(java, options, private, OPTIONS_FILE)
    return [java, *visible, *rest], files


def move_options_to_argument_files(java: str, options: Sequence[str], private: str, name: str) -> tuple[list[str], dict[str, str]]:
    """Return the options for the command line, and the argument files whose names start with `name`. Raises JavaError."""
    if any(_NOT_AN_ARGUMENT.search(option) for option in options):
        raise JavaError("a JVM option contains a zero byte or an invalid Unicode character")
    if _is_java_8(java):
        for key, _, value in (option.partition("=") for option in options):
            if is_secret(key.removeprefix("-D"), value):
                raise JavaError(f"{key} has a secret, but Java 8 cannot read it from a private file; set JAVA_HOME to Java 11 or later")
        return list(options), {}
    visible: list[str] = []
    files: dict[str, str] = {}
    # Java uses the last -D option for a key, and an argument file cannot include another. Each of the user's files therefore ends a file.
    for _, group in itertools.groupby(options, lambda option: option.startswith("@")):
        hidden = ""
        for option in group:
            if option.startswith("-D") or (option.startswith("-") and (is_redacted_name(option) or redact(option) != option)):
                hidden += quote_for_argument_file(option) + "\n"
            else:
                visible.append(option)
        if hidden:
            file = f"{name}.{len(files)}" if files else name
            files[file] = hidden
            visible.append(f"@{private}/{file}")
    return visible, files


def _is_java_8(java: str) -> bool:
    """Return whether the java command belongs to Java 8, the last release that has rt.jar."""
    home = Path(shutil.which(java) or java).resolve().parent.parent
    return any(os.path.exists(home / name) for name in ("lib/rt.jar", "jre/lib/rt.jar"))  # noqa: PTH110 Path.exists raises PermissionError


def build_class_path(
    entries: Sequence[str], conf: str, home: str, environment: Mapping[str, str], mark_directories: bool = True
) -> list[str]:
    """Return the class path entries without duplicates. Raises JavaError if the jars directory of `home` cannot be read."""
    try:
        jars = class_archive.spark_jar_class_path(home)
    except OSError as error:
        raise JavaError(f"{home}/jars cannot be read ({error.strerror}): check that SPARK_HOME is a Spark installation") from error
    texts = [*entries, conf, *jars, *(environment.get(name, "") for name in DISTRIBUTION)]
    found = [part for text in texts for part in text.split(":") if part]
    return list(
        dict.fromkeys(part + "/" if mark_directories and not part.endswith("/") and Path(part).is_dir() else part for part in found)
    )


DISTRIBUTION = ("HADOOP_CONF_DIR", "YARN_CONF_DIR", "SPARK_DIST_CLASSPATH")


def build_library_path(entries: Sequence[str], own: Mapping[str, str], base: Mapping[str, str]) -> str:
    """Return a process's LD_LIBRARY_PATH (Spark's CommandUtils.buildLocalCommand).

    `entries` are the command's library directories, `own` is the command's environment, and `base` is the worker's environment.
    """
    if not entries:
        return own.get(LIBRARY_PATH) or base.get(LIBRARY_PATH, "")
    return ":".join(path for path in (*entries, own.get(LIBRARY_PATH, ""), base.get(LIBRARY_PATH, "")) if path)


def read_java_opts_file(path: Path) -> list[str]:
    """Return the options in conf/java-opts, or an empty list if the file does not exist. Raises JavaError."""
    try:
        with path.open(encoding="utf-8") as file:
            text = file.read(_JAVA_OPTS_LIMIT)
    except (FileNotFoundError, IsADirectoryError, NotADirectoryError):
        return []
    except (OSError, UnicodeDecodeError) as error:
        raise JavaError(f"{path} cannot be read: {getattr(error, 'strerror', None) or 'it is not UTF-8'}") from error
    try:
        return [option for line in text.splitlines() for option in split_quoted_words(line, escaping=("", '"'), closed=True)]
    except ValueError:
        raise JavaError("conf/java-opts has an unclosed quote") from None


def quote_for_argument_file(text: str) -> str:
    """Quote for a java @file (the java command, "Command-Line Argument Files")."""
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n").replace("\r", "\\r") + '"'


def format_properties_file(properties: Mapping[str, str]) -> str:
    """Return the contents of a properties file with the given Spark properties."""
    return "".join(
        f"{escape_property_text(key)}={escape_property_text(value)}\n" for key, value in properties.items() if key.startswith("spark.")
    )


def escape_property_text(text: str) -> str:
    """Quote for java.util.Properties.load."""
    out = []
    for character in text:
        if character in "\\=: #!\t\n\r\f":
            out.append({"\t": "\\t", "\n": "\\n", "\r": "\\r", "\f": "\\f"}.get(character, "\\" + character))
        elif " " <= character <= "~":
            out.append(character)
        else:
            units = character.encode("utf-16-be")
            out += [f"\\u{units[at]:02x}{units[at + 1]:02x}" for at in range(0, len(units), 2)]
    return "".join(out)
