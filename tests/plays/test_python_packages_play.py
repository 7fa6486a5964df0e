"""The life cycle of spark_python_packages on hosts that are directories of this machine, with a private index on loopback."""

import hashlib
import json
import os
import platform
import re
import shutil
import subprocess
import sys
import zipfile
from collections.abc import Iterator
from io import BytesIO
from pathlib import Path

import pytest
from login_server import SECRET, Server, files_with_the_password
from playing import run

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts import ArtifactError
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.sparkd_tree import Target
from ansible_collections.spark_ha.standalone.plugins.module_utils.probes.pages import SUMMARY_PATH
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads import python_lock
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads.bundle_writer import BundleWriter

TARGET = Target(f"{sys.version_info.major}.{sys.version_info.minor}", platform.machine())
PLAY = """
- hosts: all
  gather_facts: false
  tasks:
    - ansible.builtin.import_role: {name: spark, tasks_from: packages, rolespec_validate: false}
    - ansible.builtin.import_role: {name: spark, tasks_from: prune_packages, rolespec_validate: false}
      when: __spark_packages.prune
"""
REPORT = "import os, sys, shapes; print(shapes.VERSION, os.environ['PYSPARK_PYTHON'], flush=True); sys.stdin.read()"


def publish(index: Server, name: str, version: str, *requires: str) -> None:
    file, info, data = f"{name}-{version}-py3-none-any.whl", f"{name}-{version}.dist-info", BytesIO()
    metadata = [f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}", *(f"Requires-Dist: {line}" for line in requires)]
    with zipfile.ZipFile(data, "w") as wheel:
        wheel.writestr(f"{name}.py", f"VERSION = '{version}'\n")
        wheel.writestr(f"{info}/METADATA", "\n".join(metadata) + "\n")
        wheel.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        wheel.writestr(f"{info}/RECORD", "")
    listing = index.files.get(f"/{name}/", b"")
    assert isinstance(listing, bytes)
    index.files |= {f"/{file}": data.getvalue(), f"/{name}/": listing + f'<a href="/{file}">{file}</a>'.encode()}


@pytest.fixture
def index(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[Server]:
    with Server(private=True) as server:
        settings = {"PIP_CONFIG_FILE": os.devnull, "PIP_INDEX_URL": server.url, "PIP_FIND_LINKS": "", "PIP_EXTRA_INDEX_URL": ""}
        for name, value in {**settings, "UV_NO_CACHE": "1", "SPARK_HA_CACHE": str(tmp_path / "cache")}.items():
            monkeypatch.setenv(name, value)
        publish(server, "shapes", "1.0", "pyspark", "armonly; platform_machine == 'aarch64'", "absent; sys_platform == 'win32'")
        publish(server, "armonly", "1.0")
        yield server


@pytest.fixture
def leader() -> Iterator[Server]:
    with Server(private=False) as server:
        server.files[SUMMARY_PATH] = json.dumps({"status": "ALIVE", "url": "spark://m:7077"}).encode()
        yield server


def deploy(tmp_path: Path, leader: Server, variables: dict[str, object], *arguments: str, workers: tuple[str, ...], code: int = 0) -> str:
    """Run the tasks for Python's packages and extra versions, and return the output in one line."""
    local = {"ansible_connection": "local", "ansible_become": False, "ansible_python_interpreter": sys.executable}
    local |= {"spark_python": sys.executable, "cluster_address": "127.0.0.1", "spark_master_webui_port": leader.server_address[1]}
    groups = {"spark_masters": {"hosts": {"m": {}}}, "spark_workers": {"hosts": {name: {} for name in workers}}}
    (tmp_path / "hosts.json").write_text(json.dumps({"all": {"vars": local}, **groups}))
    (tmp_path / "play.yml").write_text(PLAY)
    # In a delegated task, the directory must be that of the delegate.
    variables = {**variables, "cluster_packages_dir": f"{tmp_path}/{{{{ item | default(inventory_hostname) }}}}"}
    actual_code, output = run(tmp_path / "hosts.json", tmp_path / "play.yml", "-e", json.dumps(variables), *arguments)
    assert actual_code == code and SECRET not in output, output
    return " ".join(output.split())


@pytest.mark.gate
def test_life_cycle(tmp_path: Path, index: Server, leader: Server) -> None:
    def play(packages: list[str], *arguments: str, workers: tuple[str, ...] = ("w",)) -> str:
        return deploy(tmp_path, leader, {"spark_python_packages": packages}, *arguments, workers=workers)

    def environments(host: str) -> list[str]:
        return sorted(path.name for path in (tmp_path / host).glob("env-*"))

    def version(host: str, **variables: str) -> str:
        done = subprocess.run([tmp_path / host / "python3", "-c", REPORT], env=variables, input="", capture_output=True, text=True)
        return done.stdout.partition(" ")[0] or done.stderr

    play(["shapes"])
    (first,) = environments("m")
    assert (environments("w"), version("w")) == ([first], "1.0")

    publish(index, "shapes", "2.0")
    index.requests.clear()
    assert play(["shapes"]).count("changed=0") == 2 and index.requests == []
    assert re.search(r"\+ ?.?shapes.?: .2\.0", play(["shapes>=2"], "--check", "--diff")) and environments("m") == [first]

    # The driver is started as a worker starts it, and must keep its environment.
    launcher = str(tmp_path / "w/python3")
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([launcher, "-c", REPORT], env={"PYSPARK_PYTHON": launcher}, text=True, **pipes) as driver:
        assert driver.stdout and driver.stdout.readline().split() == ["1.0", f"{tmp_path}/w/{first}/bin/python3"]
        assert "on w uses it" in play(["shapes>=2"])
        assert len(environments("m")) == 2
        assert (version("w"), version("w", SPARK_HA_PACKAGES=f"{tmp_path}/w/{first}")) == ("2.0", "1.0")

        publish(index, "shapes", "3.0")
        assert "is not applied" in play(["shapes>=3"], "--limit", "new", workers=("w", "new"))
        assert (environments("new"), version("new")) == (environments("m"), "2.0")

    play(["shapes>=2"], workers=("w", "new"))
    assert first not in environments("m") and environments("m") == environments("w") == environments("new")
    assert version("w", SPARK_HA_PACKAGES=f"{tmp_path}/w/{first}") == "2.0"
    assert files_with_the_password(tmp_path) == []


def evaluate(python: Path | str, code: str, **variables: str) -> str:
    done = subprocess.run([python, "-c", code], env=variables, input="", capture_output=True, text=True)
    return (done.stdout + done.stderr).strip()


@pytest.mark.gate
def test_a_removed_version_stays_for_the_jobs_that_were_queued(tmp_path: Path, leader: Server) -> None:
    def play(versions: list[float], queued: str) -> str:
        page = {"status": "ALIVE", "url": "spark://m:7077", "activedrivers": [{"id": queued, "state": "SUBMITTED"}]}
        leader.files[SUMMARY_PATH] = json.dumps(page).encode()
        # The host's own version needs no archive, and the missing bundle would make a download fail.
        return deploy(tmp_path, leader, {"python_extra_versions": versions, "cluster_bundle": f"{tmp_path}/none"}, workers=("m",))

    root = tmp_path / "m" / TARGET.python
    play([float(TARGET.python)], "driver-1")
    assert "driver-1 was submitted before the version was removed" in play([], "driver-1")
    assert evaluate(root / "python3", "import platform; print(platform.python_version())") == platform.python_version()
    play([], "driver-2")
    assert not root.exists()


def pack_conda_python(directory: Path, version: str) -> bytes:
    """Return an archive of conda-forge's Python, whose built-in paths of CA certificates and time zones do not exist."""
    subprocess.run(["micromamba", "create", "-qy", "-p", directory / "python", "-c", "conda-forge", f"python={version}"], check=True)
    # Like python-build-standalone, the archive has no setuptools.
    command = ["tar", "-c", "--exclude=site-packages/*", "python/bin", "python/lib"]
    archive = subprocess.run(command, cwd=directory, capture_output=True, check=True).stdout
    shutil.rmtree(directory / "python")
    return archive


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("micromamba"), reason="needs micromamba")
def test_life_cycle_of_an_extra_version(tmp_path: Path, index: Server, leader: Server) -> None:
    version, other_version = [each for each in ("3.12", "3.13", "3.14") if each != TARGET.python][:2]
    index.files["/python.tar"] = pack_conda_python(tmp_path, version)
    root = tmp_path / "m" / version
    launcher = str(root / "python3")

    def play(package: str, *arguments: str, listed: str = version, workers: tuple[str, ...] = ("m",), code: int = 0) -> str:
        checksum = hashlib.sha256(index.files["/python.tar"]).hexdigest()
        entry = {"version": listed, "archive": f"{index.url.rstrip('/')}/python.tar", "checksum": checksum}
        variables = {"spark_python_packages": [package], "python_extra_versions": [entry], "spark_extra_versions": ["3.5.9"]}
        return deploy(tmp_path, leader, variables, *arguments, workers=workers, code=code)

    play("shapes", "--check")
    assert not root.exists()
    assert f"it contains Python {version}" in play("shapes", listed=other_version, code=2)
    assert f"Python {version} lacks distutils" in play("shapes")
    assert not (tmp_path / "m" / other_version).exists()
    assert evaluate(launcher, "import ssl; print(bool(ssl.create_default_context().get_ca_certs()))") == "True"
    assert evaluate(launcher, "import zoneinfo; print(zoneinfo.ZoneInfo('Asia/Tokyo'))") == "Asia/Tokyo"
    assert "changed=0" in play("shapes")
    (old_interpreter,) = root.glob("python-*")
    (old_environment,) = root.glob("env-*")

    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([launcher, "-c", REPORT], env={"PYSPARK_PYTHON": launcher}, text=True, **pipes) as driver:
        assert driver.stdout and driver.stdout.readline().split() == ["1.0", f"{old_environment}/bin/python3"]
        index.files["/python.tar"] += bytes(512)  # Padding gives the archive another checksum.
        publish(index, "shapes", "2.0")
        play("shapes>=2")
        (new_interpreter,) = set(root.glob("python-*")) - {old_interpreter}
        assert old_interpreter.exists()
        describe = "import shapes, sys; print(shapes.VERSION, sys.base_prefix)"
        assert evaluate(launcher, describe) == f"2.0 {new_interpreter}"
        assert evaluate(old_environment / "bin/python3", describe) == f"1.0 {new_interpreter}"
        assert evaluate(launcher, describe, SPARK_HA_PACKAGES=f"{tmp_path}/m/{old_environment.name}") == f"1.0 {new_interpreter}"

        play("shapes>=2", "--limit", "new", workers=("m", "new"))
        assert evaluate(tmp_path / "new" / version / old_environment.name / "bin/python3", describe).startswith("1.0 ")

    # This run must also replace a damaged interpreter.
    (new_interpreter / "bin/python3").unlink()
    play("shapes>=2")
    assert list(root.glob("python-*")) == [new_interpreter] and not old_environment.exists()
    assert evaluate(launcher, describe) == f"2.0 {new_interpreter}"


def test_a_bundle_provides_the_lock_and_the_wheels_of_each_platform(tmp_path: Path, index: Server) -> None:
    arm, intel, bundle = Target("3.12", "aarch64"), Target("3.11", "x86_64"), str(tmp_path / "bundle")
    for _ in range(2):
        writer = BundleWriter(Path(bundle))
        writer.add_python_packages(tmp_path / "connected", ["shapes"], [arm, intel])
        writer.write_manifest_and_prune()
        publish(index, "shapes", "2.0")
    index.requests.clear()
    lock = python_lock.resolve_requirements_lock(["shapes"], [arm], bundle=bundle)
    assert python_lock.locked_versions(lock, intel) == {"shapes": "1.0"}
    assert (
        b"lib/python3.12/site-packages/armonly.py"
        in Path(python_lock.build_package_archive(lock, arm, tmp_path / "offline", bundle)["path"]).read_bytes()
    )
    with pytest.raises(ArtifactError, match=r"does not contain spark_python_packages \(other\)"):
        python_lock.resolve_requirements_lock(["other"], [arm], bundle=bundle)
    assert index.requests == []


def test_a_change_keeps_other_versions_and_an_error_hides_the_login(index: Server) -> None:
    first = python_lock.resolve_requirements_lock(["shapes"], [TARGET])
    publish(index, "shapes", "2.0")
    publish(index, "other", "1.0")
    assert (
        python_lock.locked_versions(python_lock.resolve_requirements_lock(["shapes", "other"], [TARGET], first), TARGET)["shapes"] == "1.0"
    )
    with pytest.raises(ArtifactError, match=r"could not resolve spark_python_packages.*typo") as error:
        python_lock.resolve_requirements_lock(["typo"], [TARGET])
    assert SECRET not in str(error.value)


def test_an_additional_index_does_not_hide_the_files_of_the_main_index(index: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    with Server(private=False) as additional:
        monkeypatch.setenv("PIP_EXTRA_INDEX_URL", additional.url)
        monkeypatch.setenv("UV_INDEX_STRATEGY", "unsafe-best-match")  # The indexes have different files of armonly.
        publish(additional, "armonly", "1.0", "other; sys_platform == 'win32'")
        publish(additional, "own", "1.0")
        lock = python_lock.resolve_requirements_lock(["armonly", "own"], [TARGET])
    assert "own==1.0" in lock and hashlib.sha256(index.files["/armonly-1.0-py3-none-any.whl"]).hexdigest() in lock
