"""Resolve spark_connectors on the controller with the Ivy in Spark's jars, and download the locked jars."""

import hashlib
import os
import re
import shutil
import subprocess
import tarfile
import tempfile
import zipfile
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any

from ansible.module_utils.common.warnings import warn

from ....module_utils import atomic_files
from ....module_utils.install import spark_extras
from ....module_utils.install.downloads import artifacts, spark_layout
from ....module_utils.install.downloads.artifacts import ArtifactError
from ....module_utils.install.settings import connectors
from ....module_utils.sparkd.shared import native_engine
from ....module_utils.sparkd.shared.connectors import EXCLUDED_GROUPS
from . import maven_relay

TIMEOUT_S = 3600
#: A jar is redundant if Spark has more than this share of its classes. Another release of a library has a few other classes.
_REDUNDANT_SHARE = 0.9
#: Spark's jars with these prefixes are excluded by name, which saves their download. Other names are ambiguous, so their classes decide.
_SPARK_MODULES = ("spark-", "scala-", "hadoop-")
_COMET_MODULE = "comet-spark-"
_IVY_JAR = "ivy.jar"
_IVY_RESOLVER = "org/apache/ivy/plugins/resolver/IBiblioResolver.class"
_SETTINGS = """<ivysettings><settings defaultResolver="relay"/><caches defaultCacheDir="${user.dir}/cache"/>
<resolvers><ibiblio name="relay" m2compatible="true" root="{url}"/></resolvers></ivysettings>"""
_MODULE = """<ivy-module version="2.0" xmlns:m="http://ant.apache.org/ivy/maven"><info organisation="spark-ha" module="connectors"/>
<dependencies defaultconfmapping="default->default">{dependencies}</dependencies></ivy-module>"""
_LAYOUT = "jars/[orgPath]/[module]/[revision]/[artifact]-[revision](-[classifier]).[ext]"


@dataclass(frozen=True, order=True)
class _Module:
    """A Maven module without its version. The group * matches every group."""

    group: str
    name: str


@dataclass(frozen=True)
class _Dependency:
    """One release of a module."""

    module: _Module
    version: str
    classifier: str = ""


@dataclass(frozen=True)
class _Spark:
    """A cached Spark distribution. `classes` has the class files of each jar, by the jar's name."""

    version: str
    scala_version: str
    hadoop_version: str  # It is empty in a build without Hadoop.
    classes: Mapping[str, set[str]]


def resolve_connector_lock(variables: connectors.Variables, previous: connectors.Lock, bundle: str = "") -> connectors.Lock:
    """Return the lock for the Spark versions in the cache. Unchanged connectors keep their jars. Raises ArtifactError, OSError."""
    offline = artifacts.Bundle(bundle) if bundle else None
    earlier_locks = [previous]
    if offline and connectors.LOCK in offline.digests:
        earlier_locks.append(connectors.parse_lock(offline.verified_path(connectors.LOCK).read_bytes()))
    lock = {}
    for version in map(str, (variables["spark_version"], *variables["_spark_extra_versions"])):
        wanted = connectors.connectors_for_version(variables, version)
        if not wanted:
            continue
        part = _find_lock_for_spark_version(earlier_locks, version, wanted)
        if part is None:
            if offline:
                raise offline.missing_software_error(f"the connectors {', '.join(wanted)} for Spark {version}")
            cache = Path(variables["cluster_cache_dir"]).expanduser().absolute()
            part = resolve_connectors(wanted, version, variables["spark_maven_repositories"], cache)
        lock[version] = _keep_previous_checksums(part, previous)
    return lock


def locked_jars(lock: connectors.Lock, repositories: Sequence[str]) -> Iterator[spark_extras.Jar]:
    """Yield the locked jars as entries of spark_extra_jars. Their names include the group, because artifact names are not unique."""
    for version, part in lock.items():
        for path, sha256 in part["jars"].items():
            name = (
                native_engine.JAR_NAME
                if is_native_engine_jar(part, path)
                else f"{_module_from_jar_path(path).group}@{artifacts.url_file_name(path)}"
            )
            urls = [f"{repository}/{path}" for repository in connectors.repository_urls(repositories, part["central"])]
            yield spark_extras.Jar(name, urls[0], artifacts.Checksum("sha256", sha256), (version,), tuple(urls[1:]))


def is_native_engine_jar(part: Mapping[str, Any], path: str) -> bool:
    """Return whether a jar in a Spark version's part of the lock belongs to the connector comet."""
    return native_engine.CONNECTOR in part["connectors"] and _module_from_jar_path(path).name.startswith(_COMET_MODULE)


def resolve_connectors(wanted: Sequence[str], version: str, repositories: Sequence[str], cache: Path) -> dict[str, Any]:
    """Download the jars that a cached Spark lacks for the connectors into the cache, and return that version's part of the lock."""
    with artifacts.cache_lock(cache, "maven"), tempfile.TemporaryDirectory(prefix=".maven.download-", dir=cache) as directory:
        work = Path(directory)
        spark = _inspect_spark_archive(cache, version, work / _IVY_JAR)
        central = read_maven_central_url(work / _IVY_JAR)
        urls = connectors.repository_urls(repositories, central)
        _link_ivy_cache(work, cache, urls)
        files, excluded = _retrieve_missing_jars(_connector_dependencies(wanted, spark), spark, urls, work)
        _warn_about_excluded_jars(wanted, excluded, version)
        checksums = {path: artifacts.file_digest(file) for path, file in files.items()}
        part = {"connectors": wanted, "central": central, "jars": checksums}
        for jar in locked_jars({version: part}, [(work / "jars").as_uri()]):
            spark_extras.download_jar(jar, cache)
        return part


def read_maven_central_url(ivy_jar: Path) -> str:
    """Return the URL of Maven Central, which is a constant in the class file of Ivy's default resolver. Raises ArtifactError."""
    try:
        with zipfile.ZipFile(ivy_jar) as archive:
            match = re.search(rb"https://[\w.]+/maven2", archive.read(_IVY_RESOLVER))
    except FileNotFoundError, KeyError, zipfile.BadZipFile:
        match = None
    if match is None:
        raise ArtifactError("This build of Spark has no usable jars/ivy-*.jar, which spark_connectors needs. Use spark_extra_jars instead.")
    return match[0].decode()


def _find_lock_for_spark_version(locks: Sequence[connectors.Lock], version: str, wanted: Sequence[str]) -> dict[str, Any] | None:
    """Return a Spark version's part of the first lock that has the wanted connectors."""
    for lock in locks:
        if version in lock and lock[version]["connectors"] == wanted:
            return lock[version]
    return None


def _keep_previous_checksums(part: dict[str, Any], previous: connectors.Lock) -> dict[str, Any]:
    """Return a part with the previous checksums. A release never changes, so a jar with another checksum must fail its download."""
    known: dict[str, str] = {}
    for previous_part in previous.values():
        known |= previous_part["jars"]
    return part | {"jars": {path: known.get(path, sha256) for path, sha256 in part["jars"].items()}}


def _module_from_jar_path(path: str) -> _Module:
    """Return the module of a jar's path in a repository."""
    *group, name, _version, _file = path.split("/")
    return _Module(".".join(group), name)


def _inspect_spark_archive(cache: Path, version: str, ivy_jar: Path) -> _Spark:
    """Describe a cached Spark, and extract its Ivy to `ivy_jar`."""
    classes = {}
    with tarfile.open(cache / f"spark-{version}.tar", "r:") as archive:
        facts = spark_layout.detect_component_versions(archive.getnames())
        for member in archive:
            stream = archive.extractfile(member) if re.fullmatch(r"jars/[^/]+\.jar", member.name) else None
            if stream is None:
                continue
            name = member.name.removeprefix("jars/")
            if name.startswith("ivy-"):
                ivy_jar.write_bytes(stream.read())
            classes[name] = _list_jar_classes(stream)
    return _Spark(version, facts["scala_version"], facts.get("hadoop_version", ""), classes)


def _list_jar_classes(file: Path | IO[bytes]) -> set[str]:
    try:
        with zipfile.ZipFile(file) as archive:
            return {name for name in archive.namelist() if name.endswith(".class") and not name.endswith("-info.class")}
    except zipfile.BadZipFile:
        raise ArtifactError(f"{file.name} is not a jar. Check spark_maven_repositories.") from None


def _link_ivy_cache(work: Path, cache: Path, repositories: Sequence[str]) -> None:
    """Give Ivy a lasting cache. Each list of repositories has its own, because Ivy reaches all repositories under the relay's name."""
    key = " ".join(map(artifacts.strip_url_secrets, repositories))
    downloads = cache / "ivy" / hashlib.sha256(key.encode()).hexdigest()[:16]
    downloads.mkdir(parents=True, exist_ok=True)
    (work / "cache").symlink_to(downloads)


def _connector_dependencies(wanted: Sequence[str], spark: _Spark) -> list[_Dependency]:
    """Return the releases for the entries of spark_connectors. A user's coordinates replace a connector's release of the same module."""
    if "s3" in wanted and not spark.hadoop_version:
        raise ArtifactError(f"This build of Spark {spark.version} has no Hadoop. Remove s3, and use the S3 jars of your Hadoop.")
    placeholders = {
        "spark": spark.version,
        "minor": connectors.minor_version(spark.version),
        "scala": connectors.minor_version(spark.scala_version),
        "hadoop": spark.hadoop_version,
    }
    names = [entry for entry in wanted if ":" not in entry]
    coordinates = [entry for entry in wanted if ":" in entry]
    dependencies = {}
    for entry in (*names, *coordinates):
        for text in connectors.maven_coordinates_template(entry, spark.version).format(**placeholders).split():
            dependency = _parse_coordinates(text)
            dependencies[dependency.module, dependency.classifier] = dependency
    return list(dependencies.values())


def _parse_coordinates(text: str) -> _Dependency:
    group, name, version, *classifier = text.split(":")
    return _Dependency(_Module(group, name), version, *classifier)


def _retrieve_missing_jars(
    dependencies: Sequence[_Dependency], spark: _Spark, repositories: Sequence[str], work: Path
) -> tuple[dict[str, Path], set[_Module]]:
    """Return the jars that Spark lacks by their paths in the repository, and the modules that Spark already has.

    Ivy runs again after each new exclusion, so that the dependencies of the excluded module are omitted too.
    """
    excluded = {_Module("*", spark_extras.strip_jar_version(name)) for name in spark.classes if name.startswith(_SPARK_MODULES)}
    while True:
        files = _run_ivy(_build_ivy_xml(dependencies, excluded), repositories, work)
        redundant = {
            _module_from_jar_path(path)
            for path, file in files.items()
            if _spark_provides_library(spark, _module_from_jar_path(path), _list_jar_classes(file))
        }
        if redundant <= excluded:
            return files, excluded
        excluded |= redundant


def _spark_provides_library(spark: _Spark, module: _Module, classes: set[str]) -> bool:
    """Return whether Spark has a jar's library, in any release or under another name."""
    in_spark: set[str] = set()
    for name, spark_classes in spark.classes.items():
        common = classes & spark_classes
        # Unrelated libraries can have the same name. Only a jar without classes is identified by its name alone.
        if spark_extras.strip_jar_version(name) == module.name and (common or not classes):
            return True
        in_spark |= common
    return len(in_spark) > _REDUNDANT_SHARE * len(classes)


def _warn_about_excluded_jars(wanted: Sequence[str], excluded: Collection[_Module], version: str) -> None:
    names = {module.name for module in excluded}
    for entry in wanted:
        if ":" in entry and _parse_coordinates(entry).module.name in names:
            warn(f"spark_connectors: {entry} is not installed, because Spark {version} already has its classes.")


def _build_ivy_xml(dependencies: Sequence[_Dependency], excluded: Collection[_Module]) -> str:
    """Return the content of ivy.xml."""
    rows = []
    for dependency in dependencies:
        module = dependency.module
        # spark-hadoop-cloud depends on the connectors of all clouds. Comet's jar includes its libraries.
        transitive = "false" if module.name.startswith(("spark-hadoop-cloud", _COMET_MODULE)) else "true"
        attributes = f'org="{module.group}" name="{module.name}" rev="{dependency.version}" force="true" transitive="{transitive}"'
        artifact = f'<artifact name="{module.name}" type="jar" m:classifier="{dependency.classifier}"/>' if dependency.classifier else ""
        excluded_group = EXCLUDED_GROUPS.get(f"{module.group}:{module.name}:{dependency.version}")
        exclusion = f'<exclude org="{excluded_group}"/>' if excluded_group else ""
        rows.append(f"<dependency {attributes}>{artifact}{exclusion}</dependency>")
    rows += [f'<exclude org="{module.group}" module="{module.name}"/>' for module in sorted(excluded)]
    return _MODULE.format(dependencies="\n".join(rows))


def _run_ivy(module: str, repositories: Sequence[str], work: Path) -> dict[str, Path]:
    """Run Ivy in the directory `work`, and return each jar by its path in the repository. `module` is the content of ivy.xml."""
    command = [_find_java(), "-jar", _IVY_JAR, "-settings", "settings.xml", "-warn", "-symlink", "-retrieve", _LAYOUT]
    retrieved = work / "jars"
    shutil.rmtree(retrieved, ignore_errors=True)
    (work / "ivy.xml").write_text(module)
    with maven_relay.run_relay(repositories) as relay:
        (work / "settings.xml").write_text(_SETTINGS.replace("{url}", relay.url))
        try:
            done = subprocess.run(command, cwd=work, capture_output=True, text=True, errors="replace", timeout=TIMEOUT_S, check=False)
        except subprocess.TimeoutExpired:
            raise ArtifactError(f"The downloads did not finish within {TIMEOUT_S} s. Set spark_maven_repositories to a mirror.") from None
    atomic_files.sync_tree((work / "cache").resolve())  # Ivy reuses its cached files without verifying them.
    if done.returncode or relay.failures:
        for descriptor in work.glob("cache/*/*/ivy*"):  # Ivy records a module whose POM it could not read as having no dependencies.
            descriptor.unlink()
        raise ArtifactError(_describe_ivy_failure(done, relay.failures, repositories))
    return {str(file.relative_to(retrieved)): file for file in sorted(retrieved.rglob("*.jar"))}


def _find_java() -> str:
    java = shutil.which(f"{os.environ.get('JAVA_HOME')}/bin/java") or shutil.which("java")
    if not java:
        raise ArtifactError("The controller needs Java 8 or later to resolve new connectors. Install it, such as default-jre-headless.")
    return java


def _describe_ivy_failure(done: subprocess.CompletedProcess[str], failures: Mapping[str, str], repositories: Sequence[str]) -> str:
    """Return the error message for a run of Ivy. `failures` has the error of each repository that failed."""
    unresolved = dict.fromkeys(re.findall(r":: (\S+#.*)", done.stdout))
    sentences = ["; ".join(unresolved) or (done.stdout + done.stderr)[-500:].strip()]
    sentences += [f"{url}: {reason}" for url, reason in failures.items()]
    sentences.append(f"Check the coordinates and spark_maven_repositories ({', '.join(map(artifacts.strip_url_secrets, repositories))})")
    message = ". ".join(sentences) + "."
    return f"{message} {artifacts.OFFLINE_HINT}" if failures else message
