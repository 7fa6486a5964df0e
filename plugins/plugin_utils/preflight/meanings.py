"""Preflight rules for values that Spark or Java would reject or misread, and for settings that Spark no longer reads. No I/O."""

import re
from collections.abc import Iterator, Mapping

from ...module_utils.install.settings.property_text import flatten_properties
from ...module_utils.sparkd.config.values import TIME_UNITS
from ...module_utils.sparkd.shared.byte_sizes import SIZE_UNITS
from . import owned
from .model import Inventory, Problem, format_value
from .spark_names import OBSOLETE, UNITS
from .texts import java_options_problem

PROPERTY_VARIABLES = (
    "spark_defaults",
    "spark_daemon_properties",
    "spark_history_properties",
    "spark_connect_properties",
    "client_spark_defaults",
)

_JAVA_OPTIONS = re.compile(r"(JavaOptions|JAVA(_TOOL)?_OPTIONS|\bSPARK_(?!SSH)\w+_OPTS|zookeeper_java_opts)$")
#: Other names that end in PATH often hold a single location, which may be a URL.
_SEARCH_PATHS = re.compile(r"(ClassPath|LibraryPath|CLASSPATH|LIBRARY_PATH|PYTHONPATH|\bPATH|\.hive\.metastore\.jars)$")
_COMMA_LISTS = re.compile(r"spark\.(jars|files|archives|submit\.pyFiles|local\.dir)|SPARK_LOCAL_DIRS")
#: Matches the options of Java 8 that Java 17 lacks. Drivers and executors ignore them, because Spark adds -XX:+IgnoreUnrecognizedVMOptions.
_REMOVED_OPTION = re.compile(
    r"-XX:[+-]?(UseConcMarkSweepGC|UseParNewGC|CMS\w+|(Max)?PermSize|PrintGC(Date|Time)Stamps|PrintTenuringDistribution|UseGCLogFileRotation)"
)
#: The variables that take a size or a duration as text, each with a property that has the same default unit and a similar range.
_LIKE = {
    "spark_history_max_age": "spark.history.fs.cleaner.maxAge",
    "spark_log_max_size": "spark.eventLog.rolling.maxFileSize",
    **dict.fromkeys(("spark_history_memory_max", "spark_shuffle_memory_max"), "spark.driver.memory"),
}
#: The ages at which logs are deleted. A number that was meant as days would delete all logs.
_RETENTIONS = ("spark.history.fs.cleaner.maxAge", "spark.worker.cleanup.appDataTtl")
_SEPARATORS = {":": "colons", " ": "spaces", ",": "commas"}

#: A problem and its fix.
type Trouble = tuple[str, str]


def check_setting_values(inventory: Inventory) -> Iterator[Problem]:
    """Yield at most one problem for each setting."""
    yield from _check_properties_and_environment(inventory)
    yield from _check_sizes_and_durations(inventory)
    yield from _check_zookeeper_options(inventory)


def _collect_settings(inventory: Inventory) -> dict[owned.Entry, list[str]]:
    """Return each configured property and environment variable with its hosts."""
    found: dict[owned.Entry, list[str]] = {}
    for variable in PROPERTY_VARIABLES:
        for value, hosts in inventory.group_hosts_by_value(variable, inventory.spark_hosts()):
            for name, text in flatten_properties(value).items() if isinstance(value, Mapping) else ():
                found.setdefault(owned.Entry(name, text, variable), []).extend(hosts)
    for host in inventory.spark_hosts():
        for entry in dict.fromkeys(owned.environment_settings(inventory, host)):
            found.setdefault(entry, []).append(host)
    return found


def _check_properties_and_environment(inventory: Inventory) -> Iterator[Problem]:
    for entry, same in _collect_settings(inventory).items():
        if entry.value != "" and (
            trouble := _obsolete_setting_problem(entry.name) or _setting_value_problem(entry.name, (entry.value or "").strip())
        ):
            shown = format_value(entry.name, entry.value) if entry.value else ""
            yield Problem(
                tuple(same),
                f"{entry.source}, {entry.name}",
                shown,
                *trouble,
                warning=not _is_retention_without_unit(entry.name, entry.value),
            )


def _check_sizes_and_durations(inventory: Inventory) -> Iterator[Problem]:
    for variable, like in _LIKE.items():
        for value, hosts in inventory.group_hosts_by_value(variable, inventory.spark_hosts()):
            # Log4j and systemd have their own syntax for units, so only a plain number is checked for them.
            if (str(value).isdecimal() or (value and variable == "spark_history_max_age")) and (
                trouble := _size_or_duration_problem(like, str(value))
            ):
                yield Problem(hosts, variable, format_value(variable, value), *trouble, warning=not _is_retention_without_unit(like, value))


def _is_retention_without_unit(name: str, implausible_value: object) -> bool:
    """Return whether a value is a retention time without a unit."""
    return name in _RETENTIONS and str(implausible_value).strip().isdecimal()


def _check_zookeeper_options(inventory: Inventory) -> Iterator[Problem]:
    for value, hosts in inventory.group_hosts_by_value("zookeeper_java_opts", inventory.zookeeper_hosts()):
        if trouble := _java_options_problem(" ".join(map(str, value)) if isinstance(value, list) else str(value or "")):
            yield Problem(hosts, "zookeeper_java_opts", "", *trouble, warning=True)


def _obsolete_setting_problem(name: str) -> Trouble | None:
    if (instead := OBSOLETE.get("spark.akka.*" if name.startswith("spark.akka.") else name)) is None:
        return None
    return "The supported versions of Spark do not use this setting.", f"set {instead} instead." if instead else "remove the setting."


def _setting_value_problem(name: str, value: str) -> Trouble | None:
    if not value or "${" in value:  # Spark substitutes such references when an application starts.
        return None
    if _JAVA_OPTIONS.search(name):
        if problem := java_options_problem(value):
            return problem, 'write the options as a YAML list, or quote each option that contains a space: "-Dname=a b".'
        return _java_options_problem(value)
    if _SEARCH_PATHS.search(name):
        return _search_path_problem(name, value)
    if _COMMA_LISTS.fullmatch(name) and re.search(r"\.(jar|py|zip)[:;\s]|^/[^,:]*[:;\s]+/", value):
        return _wrong_separator_problem(",")
    return _size_or_duration_problem(name, value)


def _wrong_separator_problem(wanted: str) -> Trouble:
    problem = f"The entries of this list must be separated by {_SEPARATORS[wanted]} only, so this value would not be split as intended."
    return problem, f"separate the entries with {wanted!r}, or write them as a YAML list."


def _search_path_problem(name: str, value: str) -> Trouble | None:
    if re.search(r"[,;\n]|\s[:/]|:\s", value):
        return _wrong_separator_problem(":")
    if "classpath" in name.lower() and re.search(r"\*[^:]|[^/:]\*", value):
        return "Java expands * only if it is the whole file name, so it would not find these jars.", "write DIRECTORY/*, or list each jar."
    if re.search(r"(^|:)(https?|hdfs|s3[an]?|gs|abfss?)://", value):
        return "A search path can contain only local paths.", "use a path on the hosts. To install a jar, use spark_extra_jars."
    return None


def _java_options_problem(value: str) -> Trouble | None:
    """Check JVM options. The message quotes no value of a -D option, which may be a password."""
    if re.search(r",\s*-(X|D|-add-|javaagent|verbose)", value):
        return _wrong_separator_problem(" ")
    if match := _REMOVED_OPTION.search(value):
        return f"Java 17 and later lack the option {match[1]}, so Java would ignore it or fail to start.", "remove the option."
    for match in re.finditer(r"(?<!\S)-X(?:ms|mx|mn|ss)(\S*)", value):
        if not re.fullmatch(r"\d+[kmgtKMGT]|\d{6,}|0", match[1]):
            return f"Java does not start with {match[0]}.", "use a whole number with the unit k, m or g, such as 512m."
    return None


def _size_or_duration_problem(name: str, value: str) -> Trouble | None:
    """Check a size or a duration. A number without a unit is reported only if it is implausible in the setting's default unit."""
    if name not in UNITS:
        return None
    unit, plausible = UNITS[name]
    is_time = unit.endswith("seconds")
    fix = f"write a whole number with a unit, such as {'500ms, 30s, 5min or 7d' if is_time else '64k, 512m or 2g'}."
    match = re.fullmatch(r"(-?[0-9]{1,30})([a-z]*)", value.lower())
    # Only Spark 4 accepts units such as Gi and GiB.
    if not match or re.sub(r"(?<=[kmgtp])ib?$", "", match[2]) not in ("", *(TIME_UNITS if is_time else SIZE_UNITS)):
        return f"Spark cannot read this value as a {'duration' if is_time else 'size'}.", fix
    if not match[2] and int(match[1]) > 0 and int(match[1]) not in plausible:
        return f"A number without a unit means {unit} here, which is probably not intended.", fix
    return None
