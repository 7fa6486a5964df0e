"""Give a driver the secrets, paths and classes among its worker's defaults, as far as the driver can use them."""

from __future__ import annotations

import glob
import logging
import mmap
import re
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from ...config import driver_properties, portability, precedence
from ...config.files import FileProblem, conf_dir
from ...config.sources import read_spark_properties
from ...core.values import DriverDescription
from ...rpc.spark.messages import Command
from . import java
from .event_log import to_local_path
from .launch import SPARK_SUBMIT, HostLaunchError, LaunchContext, base_environment

log = logging.getLogger(__name__)

#: The signature of a zip file's last record, and the position of the central directory's size in that record (APPNOTE.TXT, 4.3.16).
_ZIP_END = b"PK\5\6"
_DIRECTORY_SIZE = slice(12, 16)
#: In a large zip file, two more records of this total size follow the central directory.
_ZIP64_BYTES = 76
#: Matches the arguments with which a driver that runs SparkSubmit itself may add jars.
_ADDS_JARS = re.compile(r"jars|\.jar|--packages|--properties-file")


def read_defaults(place: LaunchContext, path: str = "") -> dict[str, str]:
    """Return the properties in a file of this host, by default spark-defaults.conf.

    Raises HostLaunchError if the file is unusable. The leader then tries another worker, whose file may be valid.
    """
    try:
        return read_spark_properties(path, base_environment(place, {}))[0]
    except FileProblem as error:
        raise HostLaunchError(str(error)) from error


def add_host_defaults_to_driver(description: DriverDescription, place: LaunchContext) -> DriverDescription:
    """Return a driver with the defaults that the leader could not add. Raises HostLaunchError."""
    defaults = read_defaults(place)
    directory = conf_dir(base_environment(place, {}))
    if directory is not None and (directory / precedence.PORTABLE_FILE).exists():
        portable = read_defaults(place, str(directory / precedence.PORTABLE_FILE))
    else:  # The inheritance was turned off after the submission.
        portable = portability.select_portable_defaults(defaults)
    return precedence.add_host_defaults(description, defaults, portable)


def apply_defaults_to_command(command: Command, description: DriverDescription) -> Command:
    """Return the command that spark-submit sent, with the settings that its driver has inherited."""
    options = (*(f"-D{key}={value}" for key, value in description.properties.items()), *description.java_options)
    return replace(command, java_opts=options, class_path_entries=description.class_path, library_path_entries=description.library_path)


def drop_unusable_defaults(
    driver_id: str, description: DriverDescription, defaults: Mapping[str, str], place: LaunchContext, resource: Path | None
) -> dict[str, str]:
    """Return a driver's properties without the default files and classes that it lacks. `resource` is its jar or program.

    This opens paths that the submitter chose, so it must run as the driver's owner.
    """
    properties = dict(description.properties)
    for key in (*driver_properties.PATH_KEYS, *portability.CLASS_KEYS):
        entries = _split_comma_list(properties.get(key, ""))
        inherited = [entry for entry in _split_comma_list(defaults.get(key, "")) if entry in entries]
        if key in driver_properties.PATH_KEYS:
            missing = [entry for entry in inherited if _is_missing_local_file(entry)]
        else:
            names = portability.non_spark_class_names(key, ",".join(inherited))
            missing = [name for name in names if _is_missing_class(name, description, place, resource)]
        if missing:
            log.warning("event=default_skipped driver=%s property=%s why=the driver lacks a file or class of this default", driver_id, key)
            properties[key] = ",".join(entry for entry in entries if entry not in missing)
            if not properties[key]:
                del properties[key]
    return properties


def _split_comma_list(text: str) -> list[str]:
    return [entry.strip() for entry in text.split(",") if entry.strip()]


def _is_missing_local_file(entry: str) -> bool:
    path = to_local_path(entry.partition("#")[0])
    return path is not None and path.is_absolute() and not _expand_glob(path)


def _expand_glob(pattern: Path) -> list[Path]:
    return [Path(name) for name in glob.glob(str(pattern))]  # noqa: PTH207 The pattern is absolute.


def _is_missing_class(name: str, description: DriverDescription, place: LaunchContext, resource: Path | None) -> bool:
    """Return whether a driver certainly lacks a class. Any jar that Spark still has to download may contain the class."""
    properties = description.properties
    jars = [to_local_path(entry) for entry in _split_comma_list(properties.get("spark.jars", "")) if entry != description.resource]
    has_options = description.main_class == SPARK_SUBMIT and _ADDS_JARS.search(" ".join(description.arguments))
    if None in jars or properties.get("spark.jars.packages") or has_options:
        return False
    locations = [*_driver_class_path(description, place), *filter(None, (*jars, resource))]
    if not all(location.is_absolute() for location in locations):  # A relative entry can name a file that is not unpacked yet.
        return False
    member = name.replace(".", "/") + ".class"
    return not any(_jar_or_dir_contains(path, member) for location in locations for path in _expand_glob(location))


def _driver_class_path(description: DriverDescription, place: LaunchContext) -> list[Path]:
    environment = base_environment(place, description.environment)
    entries = [f"{place.spark_home}/jars/*", *description.class_path, *driver_properties.class_path(description.properties)]
    for variable in java.DISTRIBUTION:
        entries += environment.get(variable, "").split(":")
    return [Path(entry) for entry in entries if entry]


def _jar_or_dir_contains(path: Path, member: str) -> bool:
    """Return whether a directory or a jar has a file. The jar's index is searched as bytes, because parsing all jars takes seconds."""
    try:
        if not path.is_file():
            return (path / member).exists()
        with path.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as content:
            end = content.rfind(_ZIP_END)
            if end < 0:
                return False
            size = int.from_bytes(content[end:][_DIRECTORY_SIZE], "little")
            return content.find(member.encode(), max(0, end - size - _ZIP64_BYTES)) >= 0
    except (OSError, ValueError):  # mmap rejects an empty file.
        return False
