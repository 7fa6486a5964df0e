"""Resolve spark_connectors on the controller with the Ivy in Spark's jars, and download the locked jars."""

from __future__ import annotations

import contextlib
import hashlib
import http.client
import http.server
import os
import re
import secrets
import shutil
import subprocess
import tarfile
import tempfile
import threading
import zipfile
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import IO, Any

from ansible.module_utils.common.warnings import warn

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import artifacts, connectors, spark_extras, spark_layout
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.artifacts import ArtifactError

TIMEOUT_S = 3600
_SETTINGS = """<ivysettings><settings defaultResolver="relay"/><caches defaultCacheDir="${user.dir}/cache"/>
<resolvers><ibiblio name="relay" m2compatible="true" root="{url}"/></resolvers></ivysettings>"""
_MODULE = """<ivy-module version="2.0" xmlns:m="http://ant.apache.org/ivy/maven"><info organisation="spark-ha" module="connectors"/>
<dependencies defaultconfmapping="default->default">{dependencies}</dependencies></ivy-module>"""
_LAYOUT = "jars/[orgPath]/[module]/[revision]/[artifact]-[revision](-[classifier]).[ext]"


def locked(variables: connectors.Variables, previous: connectors.Lock, bundle: str = "") -> connectors.Lock:
    """Return the lock for the Spark versions in the cache. Unchanged connectors keep their jars. Raises ArtifactError, OSError."""
    lock, offline = {}, artifacts.Bundle(bundle) if bundle else None
    bundled = (
        connectors.parse_lock(offline.verified(connectors.LOCK).read_bytes()) if offline and connectors.LOCK in offline.digests else {}
    )
    known = {path: sha256 for part in previous.values() for path, sha256 in part["jars"].items()}
    for version in map(str, (variables["spark_version"], *variables["_spark_extra_versions"])):
        wanted = connectors.of_version(variables, version)
        part = next((each[version] for each in (previous, bundled) if each.get(version, {}).get("connectors") == wanted), None)
        if wanted and offline and not part:
            raise offline.lacks(f"the connectors {', '.join(wanted)} for Spark {version}")
        if wanted:
            cache = Path(variables["cluster_cache_dir"]).expanduser().absolute()
            part = part or resolve(wanted, version, variables["spark_maven_repositories"], cache)
            # A release never changes, so a jar with another checksum than before must fail its download.
            lock[version] = part | {"jars": {path: known.get(path, sha256) for path, sha256 in part["jars"].items()}}
    return lock


def jars(lock: connectors.Lock, repositories: Sequence[str]) -> Iterator[spark_extras.Jar]:
    """Yield the locked jars as entries of spark_extra_jars. Their names include the group, because artifact names are not unique."""
    for version, part in lock.items():
        for path, sha256 in part["jars"].items():
            *group, _, _, name = path.split("/")
            first, *others = (f"{url}/{path}" for url in connectors.repository_urls(repositories, part["central"]))
            yield spark_extras.Jar(f"{'.'.join(group)}@{name}", first, artifacts.Checksum("sha256", sha256), (version,), tuple(others))


def resolve(wanted: Sequence[str], version: str, repositories: Sequence[str], cache: Path) -> dict[str, Any]:
    """Download the jars that a cached Spark lacks for the connectors into the cache, and return that version's part of the lock."""
    with artifacts.cache_lock(cache, "maven"), tempfile.TemporaryDirectory(prefix=".maven.download-", dir=cache) as made:
        work, own = Path(made), {}
        with tarfile.open(cache / f"spark-{version}.tar", "r:") as archive:
            facts = spark_layout.facts_from(archive.getnames())
            for member in archive:
                if re.fullmatch(r"jars/[^/]+\.jar", member.name) and (stream := archive.extractfile(member)):
                    if member.name.startswith("jars/ivy-"):
                        (work / "ivy.jar").write_bytes(stream.read())
                    own[member.name.removeprefix("jars/")] = _classes(stream)
        resolver = zipfile.Path(work / "ivy.jar", "org/apache/ivy/plugins/resolver/IBiblioResolver.class").read_bytes()
        central = b"".join(re.findall(rb"https://[\w.]+/maven2", resolver)[:1]).decode()  # This is Ivy's default repository.
        repositories = connectors.repository_urls(repositories, central)
        downloads = cache / "ivy" / hashlib.sha256(" ".join(map(artifacts.public_url, repositories)).encode()).hexdigest()[:16]
        downloads.mkdir(parents=True, exist_ok=True)
        (work / "cache").symlink_to(downloads)
        if "s3" in wanted and "hadoop_version" not in facts:
            raise ArtifactError(f"This build of Spark {version} has no Hadoop. Remove s3, and use the S3 jars of your Hadoop.")
        versions = {"spark": version, "minor": connectors.minor(version), "scala": connectors.minor(facts["scala_version"])}
        releases = [connectors.release(entry, version) for entry in sorted(wanted, key=lambda entry: ":" in entry)]  # The last one wins.
        coordinates = " ".join(releases).format(hadoop=facts.get("hadoop_version"), **versions)
        # Spark's own modules are excluded by name, which saves their download. Other names are ambiguous, so their classes decide.
        excluded = {("*", spark_extras.artifact(name)) for name in own if name.startswith(("spark-", "scala-", "hadoop-"))}
        everything = set().union(*own.values())
        while True:
            found, duplicates = _ivy(coordinates.split(), excluded, repositories, work), set()
            for path, file in found.items():
                (*group, module, _, _), classes = path.split("/"), _classes(file)
                namesakes = (others for name, others in own.items() if spark_extras.artifact(name) == module)
                if 10 * len(classes & everything) > 9 * len(classes) or any(classes & others or not classes for others in namesakes):
                    duplicates.add((".".join(group), module))
            if duplicates <= excluded:
                break
            excluded |= duplicates
        for entry in wanted:
            if ":" in entry and entry.split(":")[1] in {module for _, module in excluded}:
                warn(f"spark_connectors: {entry} is not installed, because Spark {version} already has its classes.")
        part = {"connectors": wanted, "central": central, "jars": {path: artifacts.digest_of(file) for path, file in found.items()}}
        for jar in jars({version: part}, [(work / "jars").as_uri()]):
            spark_extras.download(jar, cache)
        return part


def _classes(file: Path | IO[bytes]) -> set[str]:
    try:
        with zipfile.ZipFile(file) as archive:
            return {name for name in archive.namelist() if name.endswith(".class") and not name.endswith("-info.class")}
    except zipfile.BadZipFile:
        raise ArtifactError(f"{file.name} is not a jar. Check spark_maven_repositories.") from None


def _ivy(coordinates: Sequence[str], excluded: Iterable[tuple[str, str]], repositories: Sequence[str], work: Path) -> dict[str, Path]:
    """Run Ivy in the directory `work`, and return each jar by its path in the repository."""
    if not (java := shutil.which(f"{os.environ.get('JAVA_HOME')}/bin/java") or shutil.which("java")):
        raise ArtifactError("The controller needs Java 8 or later to resolve new connectors. Install it, such as default-jre-headless.")
    rows = []
    versions = {(*parts[:2], *parts[3:]): parts[2] for parts in (each.split(":") for each in coordinates)}
    for (group, module, *classifier), version in versions.items():
        transitive = str(not module.startswith("spark-hadoop-cloud")).lower()  # That module depends on the connectors of all clouds.
        artifact = "".join(f'<artifact name="{module}" type="jar" m:classifier="{name}"/>' for name in classifier)
        rows.append(
            f'<dependency org="{group}" name="{module}" rev="{version}" force="true" transitive="{transitive}">{artifact}</dependency>'
        )
    rows += [f'<exclude org="{group}" module="{module}"/>' for group, module in sorted(excluded)]
    (work / "ivy.xml").write_text(_MODULE.format(dependencies="\n".join(rows)))
    shutil.rmtree(work / "jars", ignore_errors=True)
    failures: dict[str, str] = {}
    with _relay(repositories, failures) as url:
        (work / "settings.xml").write_text(_SETTINGS.replace("{url}", url))
        command = [java, "-jar", "ivy.jar", "-settings", "settings.xml", "-warn", "-symlink", "-retrieve", _LAYOUT]
        try:
            done = subprocess.run(command, cwd=work, capture_output=True, text=True, errors="replace", timeout=TIMEOUT_S, check=False)
        except subprocess.TimeoutExpired:
            raise ArtifactError(f"The downloads did not finish within {TIMEOUT_S} s. Set spark_maven_repositories to a mirror.") from None
    if done.returncode or failures:
        for descriptor in work.glob("cache/*/*/ivy*"):  # Ivy records a module whose POM it could not read as having no dependencies.
            descriptor.unlink()
        causes = dict.fromkeys(re.findall(r":: (\S+#.*)", done.stdout) or [(done.stdout + done.stderr)[-500:].strip()])
        raise ArtifactError(
            f"{'; '.join(causes)}. {''.join(f'{url}: {why}. ' for url, why in failures.items())}Check the coordinates and "
            f"spark_maven_repositories ({', '.join(map(artifacts.public_url, repositories))}). {artifacts.OFFLINE_HINT if failures else ''}"
        )
    return {str(file.relative_to(work / "jars")): file for file in sorted((work / "jars").rglob("*.jar"))}


@contextlib.contextmanager
def _relay(repositories: Sequence[str], failures: dict[str, str]) -> Iterator[str]:
    """Serve the repositories at a secret loopback URL, so that Ivy gets the logins, proxies and CAs of the controller's other downloads."""
    prefix = f"/{secrets.token_hex()}/"

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            is_wanted = self.path.startswith(prefix) and not self.path.endswith(("-sources.jar", "-src.jar", "-javadoc.jar"))
            for url in repositories if is_wanted and not failures else ():
                try:
                    with artifacts.open_url(f"{url}/{self.path.removeprefix(prefix)}", 60) as response:
                        self.send_response(200)
                        if length := response.headers.get("Content-Length"):
                            self.send_header("Content-Length", length)
                        self.end_headers()
                        return shutil.copyfileobj(response, self.wfile, artifacts.CHUNK) if self.command == "GET" else None
                except (OSError, http.client.HTTPException, ArtifactError) as error:
                    # Only a missing file may come from the next repository. Another repository could have a forged private library.
                    if getattr(error, "code", 0) != 404 and not isinstance(getattr(error, "reason", None), FileNotFoundError):
                        failures[artifacts.public_url(url)] = artifacts.reason_of(error)
                        break
            return self.send_error(404)

        do_HEAD = do_GET  # noqa: N815 - The base class requires this name.

        def log_message(self, *_: object) -> None:
            """Log nothing."""

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}{prefix}"
        finally:
            server.shutdown()
