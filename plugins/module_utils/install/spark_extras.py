"""Validate and plan the additions to Spark: loggers, jars and configuration files. Only `download_jar` and `verify_local_jar` do I/O."""

from __future__ import annotations

import re
import shlex
import urllib.parse
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from .. import service_definitions
from ..sparkd.shared import native_engine, writes_jar
from ..sparkd.shared.class_archive import FIRST_JAR
from .downloads import artifacts

#: The file in spark_conf_dir that lists the files of spark_conf_files, so that a later run can remove them.
MANIFEST = ".extra-files"
#: The directory in spark_conf_dir with the configuration for users who may not read secrets.
PUBLIC_DIR = "without-secrets"
#: The directory in a Spark version that holds the extra jars. Each has a symlink in jars/, except for the native engine.
JAR_DIR = "extra-jars"
LEVELS = ("off", "fatal", "error", "warn", "info", "debug", "trace", "all")
#: The files that the roles write to spark_conf_dir, and the variable that changes each.
RESERVED = {
    **dict.fromkeys(("spark-env.sh", "spark-env-secrets.sh"), "spark_environment or spark_environment_lines"),
    **dict.fromkeys(("spark-defaults.conf", "portable-defaults.conf", PUBLIC_DIR), "spark_defaults"),
    **dict.fromkeys(("log4j2.properties", "log4j2-daemon.properties"), "spark_log_level or spark_loggers"),
    **dict.fromkeys(("workers", "slaves"), "the inventory group spark_workers"),
    "daemon-secrets.opts": "spark_daemon_properties",
    **{name: source for service in service_definitions.SPARK_SERVICES for name, source in service.conf_files.items()},
    "connectors.lock": "spark_connectors",
    "operator.token": "sparkd_rest_key",
}
_FILE_NAME = re.compile(r"\w[\w.+@~-]*", re.ASCII)


@dataclass(frozen=True, slots=True)
class Jar:
    """An entry of spark_extra_jars. If `versions` is empty, the jar is installed for spark_version."""

    name: str
    source: str = field(repr=False)
    checksum: artifacts.Checksum | None = None
    versions: tuple[str, ...] = ()
    other_urls: tuple[str, ...] = field(default=(), repr=False)

    @property
    def is_url(self) -> bool:
        """Whether the jar must be downloaded."""
        return "://" in self.source


@dataclass(frozen=True, slots=True)
class ConfFile:
    """An entry of spark_conf_files. If `secret` is None, the content decides whether the file is secret."""

    name: str
    content: str = field(default="", repr=False)
    source: str = ""
    secret: bool | None = None


@dataclass(frozen=True, slots=True)
class HostState:
    """The host's architecture and the additions that earlier runs installed."""

    machine: str = ""
    conf_files: tuple[str, ...] = ()
    public_files: tuple[str, ...] = ()
    jars: Mapping[str, str] = field(default_factory=dict)  # The SHA-256 of each extra jar, by path.
    other_jars: Mapping[str, str] = field(default_factory=dict)  # The SHA-256 of regular files in jars/ named like an extra jar, by path.
    archives: tuple[str, ...] = ()  # The directories of the class data archives, including those of Spark versions that are no longer used.
    never_main: tuple[str, ...] = ()  # The directories of the Spark versions that have only been extra versions.


def parse_loggers(given: Mapping[str, Any] | None) -> dict[str, str]:
    """Return spark_loggers as a mapping from logger name to level. Raises ValueError."""
    found = {}
    for name, value in (given or {}).items():
        # YAML reads an unquoted off as false.
        level = "off" if value is False else str(value).lower().replace("warning", "warn")
        if not re.fullmatch(r"[\w.$-]+", str(name)):
            raise ValueError(f"spark_loggers: {name!r} is not a logger name. Use a package or class name, such as org.apache.kafka.")
        if level not in LEVELS:
            raise ValueError(f"spark_loggers: {name} has the level {value!r}. Use one of {', '.join(LEVELS)}.")
        found[str(name)] = level
    return found


def parse_extra_jars(given: Iterable[Any] | None) -> list[Jar]:
    """Return the entries of spark_extra_jars. Raises ValueError."""
    found = [_parse_jar_entry(f"spark_extra_jars, entry {number}", entry) for number, entry in enumerate(given or (), 1)]
    return list(dict.fromkeys(found))


def built_in_jars(variables: Mapping[str, Any]) -> list[Jar]:
    """Return this project's jars that are installed like entries of spark_extra_jars.

    The Apache daemons need the jar for writes in jars/. A submission's SPARK_DIST_CLASSPATH replaces the value of an Apache worker, and
    a new variable in spark-env.sh would restart the workers, which kills their executors.
    """
    return [Jar(writes_jar.NAME, writes_jar.PATH)] if variables["spark_daemons"] == "apache" else []


def _parse_jar_entry(where: str, given: Any) -> Jar:
    entry = given if isinstance(given, Mapping) else {"src": given}
    _reject_unknown_keys(where, entry, ("src", "url", "checksum", "name", "versions"))
    source = entry.get("src") or entry.get("url")
    if not isinstance(source, str) or (entry.get("src") and entry.get("url")):
        raise ValueError(f"{where} needs either src (a file on the controller) or url.")
    path = urllib.parse.unquote(urllib.parse.urlsplit(source).path) if "://" in source else source
    name = str(entry.get("name") or path.rsplit("/", 1)[-1])
    if not (_FILE_NAME.fullmatch(name) and name.endswith(".jar")):
        fix = "Put Maven coordinates in spark_connectors" if ":" in name else "Specify a file or URL, and set name: NAME.jar to rename it"
        raise ValueError(f"{where}: {name!r} is not a jar's file name. {fix}.")
    if "://" in source and not entry.get("checksum"):
        raise ValueError(f"{where}: the URL of {name} has no checksum. Write the entry as {{url: ..., checksum: 'sha256:...'}}.")
    try:
        checksum = artifacts.parse_checksum(str(entry["checksum"])) if entry.get("checksum") else None
    except artifacts.ArtifactError as error:
        raise ValueError(f"{where} ({name}): {error}") from None
    versions = entry.get("versions") or []
    return Jar(name, source, checksum, tuple(map(str, versions if isinstance(versions, list) else [versions])))


def jars_by_install_path(wanted: Sequence[Jar], variables: Mapping[str, Any]) -> dict[str, Jar]:
    """Return the jars of this host by their path. Raises ValueError."""
    main, installed = str(variables["spark_version"]), spark_version_dirs(variables)
    known = [main, *map(str, variables["spark_extra_versions"])]
    paths: dict[str, Jar] = {}
    for jar in wanted:
        for version in jar.versions or (main,):
            if version not in known:
                raise ValueError(f"spark_extra_jars: {jar.name} is for Spark {version}. Choose its versions from {', '.join(known)}.")
            if version in installed and paths.setdefault(f"{installed[version]}/{JAR_DIR}/{jar.name}", jar) != jar:
                raise ValueError(f"spark_extra_jars has two entries named {jar.name}. Remove one entry, or set another name for it.")
    return paths


def spark_version_dirs(variables: Mapping[str, Any]) -> dict[str, str]:
    """Return the directory of each Spark version that the host must have."""
    versions = [variables["spark_version"], *(variables["_spark_extra_versions"] if variables["_spark_has_extra_versions"] else ())]
    return {str(version): f"{variables['spark_install_root']}/spark-{version}" for version in versions}


def jar_symlink_path(path: str) -> str:
    """Return the path of the symlink that puts an extra jar on Spark's class path."""
    version_dir, _, name = path.rsplit("/", 2)
    return f"{version_dir}/jars/{name}"


def is_native_engine_jar(path: str) -> bool:
    """Return whether an installed jar is the native engine."""
    return path.endswith(f"/{native_engine.JAR}")


def native_library_path(engine_path: str) -> str:
    """Return the path of the unpacked library, given the path of the native engine's jar."""
    return f"{engine_path.removesuffix(native_engine.JAR)}{native_engine.LIBRARY_DIRECTORY}/{native_engine.LIBRARY_NAME}"


def native_library_path_in_jar(machine: str) -> str:
    """Return the name of a host's library in the native engine's jar. `machine` is the output of uname -m."""
    return f"org/apache/comet/linux/{'amd64' if machine == 'x86_64' else machine}/{native_engine.LIBRARY_NAME}"


def strip_jar_version(path: str) -> str:
    """Return a jar's path or name without the version, and without the group that a connector's jar has."""
    directory, slash, name = path.rpartition("/")
    return directory + slash + re.sub(r"^[\w.-]+@|(-\d+(\.[^_]*)?)?\.jar$", "", name)


def select_unlisted_jars_to_keep(wanted: Iterable[str], state: HostState, pruned: Collection[str]) -> list[str]:
    """Return the installed jars that stay without an entry, because applications of a former spark_version may need them.

    `pruned` are the directories of the Spark versions that keep no such jars. The jar for writes is never kept, because it would hide
    sparkd's own copy.
    """
    replaced = set(map(strip_jar_version, wanted))
    candidates = [path for path in state.jars if not path.endswith(f"/{writes_jar.NAME}")]
    return [path for path in candidates if path.rsplit("/", 2)[0] not in pruned and strip_jar_version(path) not in replaced]


def plan_jar_changes(digests: Mapping[str, str], state: HostState, pruned: Collection[str] = ()) -> tuple[list[str], list[dict[str, Any]]]:
    """Return the paths to upload and the entries for host_files, given each wanted jar's SHA-256 by path. Raises ValueError."""
    wanted = []
    for path, sha256 in digests.items():
        link = jar_symlink_path(path)
        if link not in state.other_jars:
            wanted.append(path)
        elif state.other_jars[link] != sha256:
            raise ValueError(
                f"spark_extra_jars: {link} already exists with different content. If the file was copied there by hand, delete it. "
                "If it is part of Spark, remove the entry."
            )
    stale = sorted(state.jars.keys() - {*wanted, *select_unlisted_jars_to_keep(digests, state, pruned)})
    entries = [
        {"path": item, "state": "absent"} for path in stale for item in (jar_symlink_path(path), path) if item not in state.other_jars
    ]
    entries += [{"path": native_library_path(path), "state": "absent"} for path in stale if is_native_engine_jar(path)]
    linked = [path for path in wanted if not is_native_engine_jar(path)]
    entries += [{"path": jar_symlink_path(path), "state": "link", "target": f"../{JAR_DIR}/{path.rsplit('/', 1)[-1]}"} for path in linked]
    return [path for path in wanted if state.jars.get(path) != digests[path]], entries


def download_jar(jar: Jar, cache: Path, bundle: str = "") -> tuple[Path, str]:
    """Download a jar into the controller's cache unless it is there, and return its path and SHA-256. Raises ArtifactError.

    If `bundle` is set, the jar comes from that offline bundle.
    """
    if jar.checksum is None:
        raise artifacts.ArtifactError(f"spark_extra_jars has no checksum for {jar.name}. Add the jar's checksum.")
    path = cache / "jars" / jar.checksum.digest[:32] / jar.name
    with artifacts.cache_lock(path.parent, jar.name):
        if found := artifacts.read_valid_cache_record(path):
            return path, found[0]
        artifacts.fetch_verified([jar.source, *jar.other_urls], jar.checksum, path, bundle=bundle)
        sha256 = artifacts.file_digest(path)
        artifacts.write_cache_record(path, sha256, {})
    return path, sha256


def verify_local_jar(jar: Jar, path: Path) -> tuple[Path, str]:
    """Verify a jar on the controller if it has a checksum, and return its path and SHA-256. Raises ArtifactError."""
    if jar.checksum:
        artifacts.verify_file(path, jar.checksum, str(path))
    return path, artifacts.file_digest(path)


def parse_conf_files(given: Mapping[str, Any] | None) -> list[ConfFile]:
    """Return the entries of spark_conf_files. Raises ValueError."""
    found = []
    for name, value in (given or {}).items():
        where, entry = f"spark_conf_files, {name}", value if isinstance(value, Mapping) else {"content": value}
        if not _FILE_NAME.fullmatch(str(name)):
            raise ValueError(f"{where} is not a plain file name. Use a name without a directory, such as hive-site.xml.")
        if name in RESERVED:
            raise ValueError(f"{where}: site.yml generates this file. Remove the entry and use {RESERVED[name]} instead.")
        _reject_unknown_keys(where, entry, ("src", "content", "secret"))
        if isinstance(entry.get("src"), str) == isinstance(entry.get("content"), str):
            raise ValueError(f"{where} needs either src (a file on the controller) or content (the file's text).")
        if not isinstance(entry.get("secret"), bool | None):
            raise ValueError(f"{where}: secret is {entry['secret']!r}. Set it to true or false.")
        if isinstance(value, str) and re.fullmatch(rf"(\S*/)?{re.escape(name)}(\.j2)?", value):
            raise ValueError(f"{where}: {value!r} would become the file's content. To copy that file, write {{src: {value}}}.")
        found.append(ConfFile(str(name), entry.get("content") or "", entry.get("src") or "", entry.get("secret")))
    return found


def _reject_unknown_keys(where: str, entry: Mapping[str, Any], known: Sequence[str]) -> None:
    if unknown := [str(key) for key in entry if key not in known]:
        raise ValueError(f"{where} has the unknown key {unknown[0]}. The valid keys are {', '.join(known)}.")


def state_probe_command(conf_dir: str, directories: Iterable[str], paths: Iterable[str], install_root: str = "/opt/spark") -> str:
    """Return a read-only shell command whose output `parse_state` reads. `paths` are the wanted jars."""
    conf = shlex.quote(conf_dir)
    files = [
        *(f"{shlex.quote(directory)}/{JAR_DIR}/*.jar" for directory in directories),
        *(shlex.quote(jar_symlink_path(path)) for path in paths),
    ]
    return (
        "digest() { openssl dgst -sha256 -r 2>/dev/null || sha256sum; }; "  # openssl is several times faster, and S3's jars have 700 MB.
        'echo "machine $(uname -m)"; '
        f"if [ -f {conf}/{MANIFEST} ]; then sed 's/^/conf /' {conf}/{MANIFEST}; fi; "
        f'for f in {conf}/{PUBLIC_DIR}/*; do if [ -f "$f" ]; then echo "public ${{f##*/}}"; fi; done; '
        f'for f in {shlex.quote(install_root)}/spark-*/{FIRST_JAR}; do if [ -f "$f" ]; then echo "archive ${{f%/*}}"; fi; done; '
        f'for f in {shlex.quote(install_root)}/spark-*; do if [ ! -h "$f/conf" ]; then echo "extra $f"; fi; done; '
        f'for f in {" ".join(files)}; do if [ -f "$f" ] && [ ! -h "$f" ]; then echo "jar $(digest <"$f" | cut -c-64) $f"; fi; done'
    )


def parse_state(output: str) -> HostState:
    """Parse the output of `state_probe_command`."""
    lines = [line.partition(" ") for line in output.splitlines()]

    def values_of_kind(kind: str) -> list[str]:
        return [value for first, _, value in lines if first == kind]

    digests = {value[65:]: value[:64] for value in values_of_kind("jar")}
    extra = {path: sha256 for path, sha256 in digests.items() if path.split("/")[-2] == JAR_DIR}
    return HostState(
        machine="".join(values_of_kind("machine")),
        conf_files=tuple(name for name in values_of_kind("conf") if _FILE_NAME.fullmatch(name) and name not in RESERVED),
        public_files=tuple(values_of_kind("public")),
        archives=tuple(values_of_kind("archive")),
        never_main=tuple(values_of_kind("extra")),
        jars=extra,
        other_jars={path: sha256 for path, sha256 in digests.items() if path not in extra},
    )
