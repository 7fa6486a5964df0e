"""Offline bundles and mirrors with a login, against real HTTP servers. The Python packages come from pip's configured index."""

import hashlib
import io
import json
import os
import platform
import shutil
import subprocess
import sys
import tarfile
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from login_server import HEADER, SECRET, Server, files_with_the_password
from support.project import ROOT, as_ansible

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import spark_extras
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads import artifacts, wheels
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts import ArtifactError, Bundle
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.sparkd_tree import Target
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads import bundle_writer
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads.bundle_writer import BundleWriter

PLATFORM = f"{sys.version_info.major}.{sys.version_info.minor}-{platform.machine()}"
ZOOKEEPER = "/zookeeper/zookeeper-3.9.7/apache-zookeeper-3.9.7-bin.tar.gz"
SPARK_FILES = {"jars/scala-library-2.13.18.jar": b"s", "jars/zookeeper-3.9.5.jar": b"z", "python/lib/py4j-0.10.9.9-src.zip": b"p"}


@pytest.fixture
def private() -> Iterator[Server]:
    with Server(private=True) as server:
        yield server


@pytest.fixture
def public() -> Iterator[Server]:
    with Server(private=False) as server:
        yield server


def checksum(data: bytes) -> str:
    return f"sha256:{hashlib.sha256(data).hexdigest()}"


def tarball(top: str, files: dict[str, bytes]) -> bytes:
    sink = io.BytesIO()
    with tarfile.open(fileobj=sink, mode="w:gz") as archive:
        for name, data in files.items():
            info = tarfile.TarInfo(f"{top}/{name}")
            info.size = len(data)
            archive.addfile(info, io.BytesIO(data))
    return sink.getvalue()


def module(name: str, arguments: dict[str, Any], **environment: str) -> dict[str, Any]:
    given = json.dumps({"ANSIBLE_MODULE_ARGS": {**arguments, "_ansible_remote_tmp": "/tmp"}})
    command = [sys.executable, "-c", as_ansible(name)]
    done = subprocess.run(command, input=given, capture_output=True, text=True, check=False, env={**os.environ, **environment})
    assert SECRET not in done.stdout + done.stderr
    return dict(json.loads(done.stdout))


def playbook(*arguments: object, **environment: str) -> str:
    command = [str(Path(sys.executable).with_name("ansible-playbook")), "-vvv", *map(str, arguments)]
    variables = {**os.environ, **environment}
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False, stdin=subprocess.DEVNULL, env=variables)
    assert done.returncode == 0, done.stdout[-3000:] + done.stderr
    assert SECRET not in done.stdout + done.stderr
    return done.stdout


def test_a_login_follows_a_redirect_only_on_the_same_server(tmp_path: Path, private: Server, public: Server) -> None:
    private.files |= {"/a.tgz": "/moved", "/moved": f"{public.url}/blob"}
    public.files["/blob"] = b"data"
    _, path, _ = artifacts.fetch_into_cache(tmp_path, [f"{private.url}/a.tgz"], checksum(b"data"))
    assert path.read_bytes() == b"data"
    assert (private.requests, public.requests) == ([("/a.tgz", HEADER), ("/moved", HEADER)], [("/blob", None)])
    assert files_with_the_password(tmp_path) == []


@pytest.mark.parametrize(
    ("url", "cause"),
    [
        (f"http://deploy:{SECRET}@ADDRESS/a.tgz", "HTTP 401.*check the login"),
        (f"http://deploy:x@{SECRET}@ADDRESS/a.tgz", "HTTP 401"),
        (f"http://{SECRET}@ADDRESS/a.tgz", "HTTP 401"),
        (f"http://ADDRESS/a.tgz?token={SECRET}", "HTTP 401"),
        (f"http://ADDRESS/a b.tgz?token={SECRET}", "not a valid URL"),
        (f"http://deploy:{SECRET}/x@ADDRESS/a.tgz", "%2F"),
        (f"http://deploy:{SECRET}?x@ADDRESS/a.tgz", "%3F"),
        (f"deploy:{SECRET}@ADDRESS/a.tgz", "not an http"),
    ],
)
@pytest.mark.parametrize("expected", [checksum(b"data"), ""])
def test_errors_hide_the_password(tmp_path: Path, private: Server, url: str, cause: str, expected: str) -> None:
    with pytest.raises(ArtifactError, match=cause) as error:
        artifacts.fetch_into_cache(tmp_path, [url.replace("ADDRESS", private.url.rpartition("@")[2])], expected, ".sha512")
    assert SECRET not in str(error.value)


def test_a_mirror_does_not_supply_the_checksum_if_the_origin_fails(tmp_path: Path, private: Server, public: Server) -> None:
    private.files |= {ZOOKEEPER: b"modified", f"{ZOOKEEPER}.sha512": hashlib.sha512(b"modified").hexdigest().encode()}
    with pytest.raises(ArtifactError, match=r"set zookeeper_checksum.*playbooks/bundle\.yml"):
        artifacts.fetch_into_cache(tmp_path, [private.url + ZOOKEEPER, public.url + ZOOKEEPER], "", ".sha512")
    assert private.requests == []


def test_pyspark_comes_from_a_private_index_that_has_only_a_wheel_of_setuptools(tmp_path: Path, private: Server) -> None:
    setuptools = wheels.fetch_setuptools_wheel(tmp_path / "seed")
    files = {name.replace("jars/", "deps/jars/").removeprefix("python/"): data for name, data in SPARK_FILES.items()}
    files["setup.py"] = b"import setuptools; setuptools.setup(name='pyspark', version='4.3.0', packages=[])"
    files["pyproject.toml"] = b"[build-system]\nrequires = ['setuptools']\nbuild-backend = 'setuptools.build_meta'\n"
    package = tarball("pyspark-4.3.0", files)
    for name, data in {"pyspark-4.3.0.tar.gz": package, setuptools.name: setuptools.read_bytes()}.items():
        private.files |= {f"/{name.partition('-')[0]}/": f'<a href="/{name}">{name}</a>'.encode(), f"/{name}": data}
    pip = {"PIP_CONFIG_FILE": os.devnull, "PIP_INDEX_URL": private.url, "PIP_FIND_LINKS": "", "PIP_EXTRA_INDEX_URL": ""}
    arguments = {"version": "4.3.0", "cache_dir": str(tmp_path / "cache"), "checksum": checksum(package)}

    rejected = module("spark_artifact", arguments, **{**pip, "PIP_INDEX_URL": private.url.replace("deploy", "other")})
    assert "pip could not download pyspark" in rejected["msg"] and "playbooks/bundle.yml" in rejected["msg"]
    result = module("spark_artifact", arguments, **pip)
    assert result.get("scala_version") == "2.13.18", result
    assert files_with_the_password(tmp_path) == []


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a directory with an inventory and its bundle. The mirror has been shut down."""
    directory = tmp_path_factory.mktemp("site")
    with Server(private=True) as mirror:
        published = {ZOOKEEPER: b"zookeeper"}
        for version in ("4.3.0", "3.5.9"):
            published[f"/spark/spark-{version}/spark-{version}-bin-hadoop3.tgz"] = tarball(f"spark-{version}-bin-hadoop3", SPARK_FILES)
        mirror.files |= published | {f"{name}.sha512": hashlib.sha512(data).hexdigest().encode() for name, data in published.items()}
        mirror.files |= {"/scala-2.13.18.tgz": b"scala", "/x64/jdk.tgz": b"x64", "/arm/jdk.tgz": b"arm", "/driver-4.3.0.jar": b"jar"}
        mirror.files["/python.tar"] = b"python"
        extra_python = "3.12" if PLATFORM.startswith("3.14") else "3.14"
        variables = {
            # Any attempt to connect fails, and site.yml would gather facts for this address.
            "ansible_ssh_executable": "/bin/false",
            "cluster_address": "{{ ansible_facts['fqdn'] }}",
            "spark_source": "archive",
            "spark_version": "4.3.0",
            "spark_mirrors": [mirror.url],
            "spark_extra_versions": ["3.5.9"],
            "spark_extra_jars": [{"url": mirror.url + "/driver-{{ spark_version }}.jar", "checksum": checksum(b"jar")}, "own.jar"],
            "python_extra_versions": [{"version": extra_python, "archive": f"{mirror.url}/python.tar", "checksum": checksum(b"python")}],
            "zookeeper_source": "archive",
            "zookeeper_mirrors": [mirror.url],
            "scala_source": "archive",
            "scala_urls": [f"{mirror.url}/scala-VERSION.tgz"],
            "scala_checksum": checksum(b"scala"),
            "bundle_dir": str(directory / "bundle"),
            "cluster_bundle": str(directory / "bundle"),
            "bundle_host_platforms": [PLATFORM],
            "bundle_controller_platforms": [PLATFORM],
        }
        hosts = {
            name: {"java_archive": f"{mirror.url}/{name}/jdk.tgz", "java_archive_checksum": checksum(name.encode())}
            for name in ("x64", "arm")
        }
        groups = {"zookeeper": {"hosts": {"x64": {}}}, "spark_masters": {"hosts": {"x64": {}}}, "spark_workers": {"hosts": {"arm": {}}}}
        (directory / "hosts.json").write_text(json.dumps({"all": {"vars": variables, "hosts": hosts}, **groups}))
        output = playbook("-i", directory / "hosts.json", "playbooks/bundle.yml", SPARK_HA_CACHE=str(directory / "cache"))
    assert "does not contain: own.jar" in output
    return directory


@pytest.mark.gate
def test_a_bundle_has_each_hosts_downloads_and_no_password(site: Path) -> None:
    subprocess.run(["sha256sum", "--check", "--quiet", "SHA256SUMS"], cwd=site / "bundle", check=True)
    assert files_with_the_password(site) == [site / "hosts.json"]
    downloads = {(site / "bundle" / name).read_bytes() for name in Bundle(site / "bundle").list_bundle_files("downloads")}
    assert downloads == {b"zookeeper", b"scala", b"jar", b"x64", b"arm", b"python"}


def test_the_controllers_requirements_are_those_of_pyproject() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    assert list(bundle_writer.CONTROLLER) == project["dependencies"]
    assert project["requires-python"] == f">={bundle_writer.CONTROLLER_PYTHONS[0]}"


def test_the_controllers_platforms_exclude_the_older_pythons_of_hosts() -> None:
    pythons = bundle_writer.CONTROLLER_PYTHONS
    assert bundle_writer.parse_platforms("bundle_controller_platforms", [], pythons) == [
        Target("3.15", "x86_64"),
        Target("3.15", "aarch64"),
    ]
    assert Target("3.11", "x86_64") in bundle_writer.parse_platforms("bundle_host_platforms", [])
    with pytest.raises(ArtifactError, match=r"contains 3\.14-x86_64.*Choose from: 3\.15-x86_64, 3\.15-aarch64\."):
        bundle_writer.parse_platforms("bundle_controller_platforms", ["3.14-x86_64"], pythons)


@pytest.mark.gate
def test_the_controllers_packages_resolve_without_an_index(site: Path) -> None:
    requirements = list(bundle_writer.CONTROLLER)
    options = ["--dry-run", "--ignore-installed", "--no-index", f"--find-links={site}/bundle/controller"]
    requirements += tomllib.loads((ROOT / "daemons/sparkd/pyproject.toml").read_text())["project"]["dependencies"]
    subprocess.run([sys.executable, "-m", "pip", "--isolated", "install", "-q", *options, *requirements, wheels.SETUPTOOLS], check=True)


@pytest.mark.gate
def test_all_download_tasks_fill_an_empty_cache_from_the_bundle(site: Path, tmp_path: Path) -> None:
    kazoo = next((site / "bundle/wheels").glob("kazoo-*.whl"))
    steps = [
        ("spark_artifact", {"version": "4.3.0", "source": "archive", "mirrors": "{{ spark_mirrors }}"}),
        ("spark_artifact", {"version": "3.5.9", "source": "archive", "mirrors": "{{ spark_mirrors }}"}),
        ("artifact_fetch", {"urls": ["{{ zookeeper_mirrors[0] }}" + ZOOKEEPER], "checksum_suffix": ".sha512"}),
        ("artifact_fetch", {"urls": ["{{ hostvars.arm.java_archive }}"], "checksum": checksum(b"arm")}),
        ("tools_bundle", {"package": f"{ROOT}/daemons/latchkeeper", "wheel": kazoo.name, "wheel_sha256": artifacts.file_digest(kazoo)}),
        ("sparkd_tree", {"package": f"{ROOT}/daemons/sparkd", "targets": [PLATFORM]}),
    ]
    cache = tmp_path / "cache"
    tasks = [{name: {**arguments, "cache_dir": str(cache)}} for name, arguments in steps]
    local = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_pipelining": True}
    (tmp_path / "play.yml").write_text(json.dumps([{"hosts": "x64", "gather_facts": False, "vars": local, "tasks": tasks}]))
    playbook("-i", site / "hosts.json", tmp_path / "play.yml", PIP_NO_INDEX="1", PIP_FIND_LINKS="", PIP_CONFIG_FILE=os.devnull)
    for name in ("spark-4.3.0.tar", "spark-3.5.9.tar", "zookeeper-3.9.5-spark-4.3.0.tar", "apache-zookeeper-3.9.7-bin.tar.gz"):
        assert (cache / name).read_bytes() == (site / "cache" / name).read_bytes()
    assert (cache / "jdk.tgz").read_bytes() == b"arm"
    assert list(cache.glob("sparkd-*.tar")) and list(cache.glob("spark-ha-tools-*.tar"))
    (jar,) = spark_extras.parse_extra_jars([{"url": "file:///moved/driver-4.3.0.jar", "checksum": checksum(b"jar")}])
    assert spark_extras.download_jar(jar, cache, str(site / "bundle"))[0].read_bytes() == b"jar"


@pytest.mark.gate
def test_missing_software_is_named_and_not_downloaded(site: Path, tmp_path: Path, public: Server) -> None:
    bundle = str(site / "bundle")
    public.files["/scala-2.13.18.tgz"] = b"other"
    with pytest.raises(ArtifactError, match=r"does not contain scala-2.13.18.tgz with the checksum.*run playbooks/bundle\.yml"):
        artifacts.fetch_into_cache(tmp_path, [f"{public.url}/scala-2.13.18.tgz"], checksum(b"other"), bundle=bundle)
    other = Target("3.12" if PLATFORM.startswith("3.14") else "3.14", "aarch64")
    with pytest.raises(ArtifactError, match=rf"on aarch64 \(.*aiohttp.*{other} in bundle_host_platforms"):
        wheels.fetch_target_wheels(other, (ROOT / "daemons/sparkd/requirements.lock").read_text(), tmp_path, bundle)
    arguments = {"source": "archive", "mirrors": [public.url], "cache_dir": str(tmp_path), "bundle": bundle}
    assert "not contain Spark 4.2.0 (it has 3.5.9, 4.3.0)" in module("spark_artifact", {**arguments, "version": "4.2.0"})["msg"]
    assert "Spark 4.3.0 with sha256:" in module("spark_artifact", {**arguments, "version": "4.3.0", "checksum": checksum(b"x")})["msg"]
    assert public.requests == []
    with pytest.raises(ArtifactError, match="Set cluster_bundle to the directory"):
        Bundle(tmp_path)


@pytest.mark.gate
@pytest.mark.parametrize("name", ["spark-4.3.0.tar", "spark-4.3.0.tar.json"])
def test_a_damaged_file_is_rejected(site: Path, tmp_path: Path, name: str) -> None:
    bundle = shutil.copytree(site / "bundle", tmp_path / "bundle", ignore=shutil.ignore_patterns("*.whl"))
    arguments = {"version": "4.3.0", "source": "archive", "cache_dir": str(tmp_path / "cache"), "bundle": str(bundle)}
    (bundle / "spark" / name).write_bytes(b"truncated")
    assert f"spark/{name} does not match its checksum" in module("spark_artifact", arguments)["msg"]
    (bundle / "spark" / name).unlink()
    assert f"spark/{name} is missing" in module("spark_artifact", arguments)["msg"]
    assert list((tmp_path / "cache").glob("spark-*")) == []


def test_a_local_distribution_is_needed_only_to_write_the_bundle(tmp_path: Path) -> None:
    package = tmp_path / "spark.tgz"
    package.write_bytes(tarball("spark-4.3.0", SPARK_FILES))
    arguments = {"version": "4.3.0", "source": "local", "path": str(package)}
    spark = module("spark_artifact", {**arguments, "cache_dir": str(tmp_path / "connected")})["spark"]
    writer = BundleWriter(tmp_path / "bundle")
    writer.add_spark_archive(Path(spark["path"]))
    writer.write_manifest_and_prune()
    package.unlink()
    arguments |= {"cache_dir": str(tmp_path / "offline"), "bundle": str(tmp_path / "bundle")}
    assert module("spark_artifact", arguments)["spark"]["sha256"] == spark["sha256"]
    assert module("spark_artifact", arguments)["changed"] is False


def test_an_update_removes_old_files_and_another_directory_is_rejected(tmp_path: Path) -> None:
    def write(*names: str) -> bool:
        writer = BundleWriter(tmp_path / "bundle")
        for name in names:
            writer.add_cached_file(f"downloads/{name}/file", ROOT / "LICENSE")
        writer.write_manifest_and_prune()
        return writer.changed

    assert [write("a", "b"), write("a", "b"), write("b")] == [True, False, True]
    assert [path.name for path in (tmp_path / "bundle/downloads").iterdir()] == ["b"]
    with pytest.raises(ArtifactError, match="neither empty nor a bundle"):
        BundleWriter(tmp_path)
    with pytest.raises(ArtifactError, match=r"contains 3\.9-x86_64.*Choose from: 3\.11-x86_64"):
        bundle_writer.parse_platforms("bundle_host_platforms", ["3.9-x86_64"])
