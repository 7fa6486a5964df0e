"""Resolves connectors with Spark's Ivy from a repository on loopback that requires a login."""

import functools
import http.server
import shutil
import subprocess
import tarfile
import threading
import zipfile
from collections import defaultdict

import pytest
from support.data_servers import spark_home

from ansible_collections.spark_ha.standalone.plugins.action.bundle_write import Contents
from ansible_collections.spark_ha.standalone.plugins.module_utils.install import spark_extras
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads import artifacts
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts import ArtifactError
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads import maven
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads.bundle_writer import BundleWriter

#: The class and the dependencies of each module in version 1. Spark has the classes Guava and Json.
MODULES = {
    "com.shop:app": ("App", "com.shop:lib com.google:guava org.other:json org.renamed:copy org.apache.spark:spark-core_2.13"),
    "com.shop:lib": ("Lib", ""),
    "com.google:guava": ("Guava", "com.google:only-for-guava"),
    "com.google:only-for-guava": ("Helper", ""),
    "org.other:json": ("OtherJson", ""),
    "org.postgresql:postgresql": ("Driver", ""),
    "org.renamed:copy": ("Json", ""),
}


def write_jar(path, name):
    path.parent.mkdir(parents=True, exist_ok=True)
    with zipfile.ZipFile(path, "w") as jar:
        jar.writestr(f"{name}.class", "")


class Repository(http.server.SimpleHTTPRequestHandler):
    #: The statuses with which the server rejects the next requests for a jar.
    refusals = ()

    def do_GET(self):
        if self.path.endswith(".jar") and Repository.refusals:
            return self.send_error(Repository.refusals.pop())
        return super().do_GET() if self.headers["Authorization"] == "Basic YWRhOmhpZGRlbg==" else self.send_error(401)


@pytest.fixture
def variables(tmp_path):
    def named(module):
        return "<groupId>{}</groupId><artifactId>{}</artifactId><version>1</version>".format(*module.split(":"))

    for module, (name, needs) in MODULES.items():
        group, artifact = module.split(":")
        write_jar(jar := tmp_path / f"maven/{group.replace('.', '/')}/{artifact}/1/{artifact}-1.jar", name)
        rows = "".join(f"<dependency>{named(other)}</dependency>" for other in needs.split())
        jar.with_suffix(".pom").write_text(f"<project>{named(module)}<dependencies>{rows}</dependencies></project>")
    for name in ("guava-33.0-jre", "json-1.8", "spark-core_2.13-4.3.0", "scala-library-2.13.1", "zookeeper-3.9"):
        write_jar(tmp_path / f"jars/{name}.jar", name.split("-")[0].title())
    shutil.copy(next(spark_home("4.3.0").glob("jars/ivy-*")), tmp_path / "jars")
    with tarfile.open(tmp_path / "spark-4.3.0.tar", "w") as spark:
        spark.add(tmp_path / "jars", "jars")
        spark.addfile(tarfile.TarInfo("python/lib/py4j-1-src.zip"))
    with http.server.HTTPServer(("127.0.0.1", 0), functools.partial(Repository, directory=tmp_path)) as server:
        threading.Thread(target=server.serve_forever).start()
        urls = [f"{tmp_path.as_uri()}/empty", f"http://ada:hidden@127.0.0.1:{server.server_port}/maven/"]
        given = {
            "spark_connectors": ["com.shop:app:jar:1", "org.postgresql:postgresql:1", "postgresql"],
            "spark_version": "4.3.0",
            "spark_maven_repositories": urls,
        }
        yield defaultdict(dict, given, cluster_cache_dir=tmp_path)
        server.shutdown()


def installed(variables, lock, cache, bundle=""):
    return [spark_extras.download_jar(jar, cache, bundle)[0].name for jar in maven.locked_jars(lock, variables["spark_maven_repositories"])]


def test_a_bundle_and_another_controller_get_the_same_jars_without_those_of_spark(variables, tmp_path, monkeypatch):
    writer = BundleWriter(tmp_path / "bundle")
    Contents(writer, tmp_path, hosts=[])._add_spark_host_downloads(variables, "4.3.0")
    writer.write_manifest_and_prune()
    monkeypatch.delattr(maven, "resolve_connectors")
    lock = maven.resolve_connector_lock(variables, {}, str(writer.directory))
    assert "hidden" not in str(lock)
    assert maven.resolve_connector_lock(variables, lock) == lock
    expected = ["com.shop@app-1.jar", "com.shop@lib-1.jar", "org.other@json-1.jar", "org.postgresql@postgresql-1.jar"]
    assert installed(variables, lock, tmp_path / "second") == expected
    write_jar(tmp_path / "maven/com/shop/lib/1/lib-1.jar", "Replaced")
    assert installed(variables, lock, tmp_path / "offline", str(writer.directory)) == expected
    with pytest.raises(ArtifactError, match="Bad checksum"):
        installed(variables, lock, tmp_path / "third")
    with pytest.raises(ArtifactError, match="does not contain the connectors kafka"):
        maven.resolve_connector_lock(variables | {"spark_connectors": ["kafka"]}, lock, str(writer.directory))


def test_a_releases_excluded_group_is_installed_only_on_request(variables, tmp_path, monkeypatch):
    monkeypatch.setitem(maven.EXCLUDED_GROUPS, "com.shop:app:1", "org.other")
    for requested in ([], ["org.other:json:1"]):
        lock = maven.resolve_connector_lock(variables | {"spark_connectors": ["com.shop:app:1", *requested]}, {})
        assert ("org.other@json-1.jar" in installed(variables, lock, tmp_path)) == bool(requested)


def test_errors_name_the_module_or_the_rejected_login(variables, tmp_path):
    with pytest.raises(ArtifactError, match=r"com\.shop.typo.1: not found") as missing:
        maven.resolve_connector_lock(variables | {"spark_connectors": ["com.shop:typo:1"]}, {})
    urls = [variables["spark_maven_repositories"][1].replace("ada", "bob"), f"{tmp_path.as_uri()}/maven"]
    with pytest.raises(ArtifactError, match="HTTP 401") as rejected:
        maven.resolve_connector_lock(variables | {"spark_maven_repositories": urls}, {})
    assert "hidden" not in f"{missing.value} {rejected.value}"


def test_a_busy_repository_is_retried_three_times(variables, tmp_path, monkeypatch):
    monkeypatch.setattr(artifacts, "RETRY_DELAYS_S", [0] * len(artifacts.RETRY_DELAYS_S))
    variables["spark_connectors"] = ["com.shop:lib:1"]
    monkeypatch.setattr(Repository, "refusals", [429] * 4)
    with pytest.raises(ArtifactError, match="HTTP 429"):
        maven.resolve_connector_lock(variables, {})
    Repository.refusals = [429, 503, 429]
    lock = maven.resolve_connector_lock(variables, {})
    Repository.refusals = [503]
    assert installed(variables, lock, tmp_path / "second") == ["com.shop@lib-1.jar"]
    assert Repository.refusals == []


@pytest.mark.parametrize("version", ["4.3.0", "3.5.9"])
def test_the_default_repository_is_the_one_that_ivy_uses(version, tmp_path):
    ivy = next(spark_home(version).glob("jars/ivy-*"))
    statement = "System.out.print(org.apache.ivy.plugins.resolver.IBiblioResolver.DEFAULT_M2_ROOT);"
    (tmp_path / "Root.java").write_text(f"class Root {{ public static void main(String[] arguments) {{ {statement} }} }}")
    root = subprocess.run(["java", "-cp", ivy, tmp_path / "Root.java"], capture_output=True, text=True, check=True).stdout
    assert f"{maven.read_maven_central_url(ivy)}/" == root


def test_a_spark_without_a_usable_ivy_is_rejected(tmp_path):
    write_jar(tmp_path / "other.jar", "Other")
    write_jar(tmp_path / "without-url.jar", "org/apache/ivy/plugins/resolver/IBiblioResolver")
    for name in ("missing.jar", "other.jar", "without-url.jar"):
        with pytest.raises(ArtifactError, match="spark_extra_jars"):
            maven.read_maven_central_url(tmp_path / name)
