"""A host without a suitable Python or package gets the pinned build."""

import hashlib
import subprocess
import sys
import tarfile
from pathlib import Path

import pytest
from ansible.utils.display import Display
from runtime_hosts import PYTHON_ARCHIVE, UNPACKED, OldRocky, cluster, host, need, problems, wanted

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software import python_builds
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software import runtimes, survey
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import runtime_versions

UBUNTU = host("ubuntu 22.04", "3.10")


def pinned_python(version, machine="x86_64"):
    return f"/opt/spark-ha/python-pinned-{python_builds.archive_checksum(version, machine).removeprefix('sha256:')[:12]}/bin/python3"


@pytest.mark.parametrize("machine", ["x86_64", "aarch64"])
def test_ubuntu_22_passes_preflight_with_the_build_for_its_architecture(machine):
    ubuntu = UBUNTU | {"machine": machine}
    assert problems(ubuntu) == []
    assert runtimes.plan_python_installation(ubuntu, wanted()).expected_path == pinned_python("3.12", machine)
    assert runtimes.plan_python_installation(ubuntu, wanted(python_version="3.13")).expected_path == pinned_python("3.13", machine)


def test_another_architecture_needs_an_archive():
    (problem,) = problems(UBUNTU | {"machine": "s390x"})
    assert problem.variable == "python_archive"


def test_the_users_archive_takes_precedence():
    assert runtimes.plan_python_installation(UBUNTU, wanted(**PYTHON_ARCHIVE)).expected_path == UNPACKED
    deployed = host("ubuntu 22.04", python_link=pinned_python("3.12"), pythons={pinned_python("3.12"): ["3.12", ""]})
    assert runtimes.plan_python_installation(deployed, wanted(**PYTHON_ARCHIVE)).expected_path == UNPACKED
    deployed["pythons"][UNPACKED] = ["3.13", ""]
    assert runtimes.plan_python_installation(deployed, wanted(**PYTHON_ARCHIVE)).found == UNPACKED


def test_a_controller_with_a_bundle_names_the_build_instead_of_downloading_it():
    (problem,) = problems(UBUNTU, required=need(cluster_bundle="/srv/bundle"))
    assert (
        python_builds.archive_urls("3.12", "x86_64")[0] in problem.fix and python_builds.archive_checksum("3.12", "x86_64") in problem.fix
    )
    assert problems(UBUNTU, required=need(cluster_bundle="/srv/bundle", **PYTHON_ARCHIVE)) == []


@pytest.mark.parametrize("bundle", ["", "/srv/bundle"])
@pytest.mark.parametrize("build", [pinned_python("3.12"), "/opt/spark-ha/python-pinned-000000000000/bin/python3"])
def test_a_host_keeps_a_current_or_former_build_when_another_python_is_installed(build, bundle):
    deployed = host("ubuntu 22.04", python_link=build, pythons={build: ["3.12", ""], "/usr/bin/python3.11": ["3.11", ""]})
    assert runtimes.plan_python_installation(deployed, wanted(cluster_bundle=bundle)).found == build
    assert runtimes.plan_python_installation(deployed, wanted(cluster_bundle=bundle, python_version="3.11")).found == "/usr/bin/python3.11"


def test_a_host_moves_to_the_distributions_python_of_the_same_version():
    build = pinned_python("3.12")
    upgraded = host("ubuntu 24.04", "3.12", python_link=build, pythons={build: ["3.12", ""]})
    assert runtimes.plan_python_installation(upgraded, wanted()).found == "/usr/bin/python3"


def test_the_build_follows_the_other_hosts_version():
    # Preflight has already unpacked the default build on the second host.
    unpacked = host("ubuntu 22.04", pythons={pinned_python("3.12"): ["3.12", ""]})
    hosts = cluster(UBUNTU, unpacked, host("debian 12", "3.11"))
    assert runtime_versions.version_overrides_by_host(*hosts)["python"] == {"h0": "3.11", "h1": "3.11"}


def test_check_mode_announces_the_build():
    ubuntu = OldRocky(check_mode=True)
    ubuntu.state = UBUNTU
    assert ubuntu.find_or_install_runtime("python", wanted()) == pinned_python("3.12")
    assert ubuntu.result["msg"].startswith("would install the pinned build of Python 3.12.")


def test_the_build_replaces_packages_that_do_not_exist(monkeypatch):
    monkeypatch.setattr(Display(), "warning", lambda _: None)
    monkeypatch.setattr(OldRocky, "_install_pinned_python", lambda _self, _wanted, plan, _fix: plan.archive)
    rocky = OldRocky()
    assert rocky.find_or_install_runtime("python", wanted(python_version="3.12")) == pinned_python("3.12")
    assert rocky.installs == ["python3.12"]


class LocalUbuntu(OldRocky):
    """A host whose commands run on this machine. Its only usable Pythons are those below `root`."""

    def __init__(self, root):
        super().__init__()
        self.root = str(root)

    @property
    def host_survey(self):
        pythons = survey.parse_survey(self.run_shell_command(survey.build_survey_script(root=self.root))[1])["pythons"]
        # The test's directory is private, which the survey reports as a defect.
        return host("ubuntu 22.04", pythons={path: [version, ""] for path, (version, _) in pythons.items() if path.startswith(self.root)})

    def run_shell_command(self, command):
        done = subprocess.run(["sh", "-c", command], capture_output=True, text=True)
        return done.returncode, done.stdout + done.stderr

    def unpack_archive(self, source, sha256, dest, program):
        return self.run_shell_command(runtimes.unpack_command(str(source), sha256, dest, program))[1]


@pytest.fixture
def local_build(tmp_path, monkeypatch):
    """Pin an archive with this Python that only the second mirror has. Return the archive and the requirements that select it."""
    version = "{}.{}".format(*sys.version_info)
    program = tmp_path / "python3"
    program.write_text(f'#!/bin/sh\nexec {sys.executable} "$@"\n')
    program.chmod(0o755)
    archive = (
        tmp_path
        / "mirror"
        / python_builds.RELEASE
        / python_builds.archive_urls(version, "x86_64")[0].rpartition("/")[2].replace("%2B", "+")
    )
    archive.parent.mkdir(parents=True)
    with tarfile.open(archive, "w:gz") as tar:
        tar.add(program, "python/bin/python3")
    monkeypatch.setattr(python_builds, "MIRRORS", ((tmp_path / "empty").as_uri(), (tmp_path / "mirror").as_uri()))
    monkeypatch.setitem(
        python_builds.SHA256, (python_builds.FULL_VERSIONS[version], "x86_64"), hashlib.sha256(archive.read_bytes()).hexdigest()
    )
    return archive, wanted(python_version=version, cluster_cache_dir=tmp_path / "cache") | {"root": str(tmp_path / "root")}


def test_the_build_is_downloaded_once_and_the_run_says_so(local_build, monkeypatch):
    _, request = local_build
    warnings = []
    monkeypatch.setattr(Display(), "warning", warnings.append)
    first, second = LocalUbuntu(request["root"]), LocalUbuntu(request["root"])
    python = first.find_or_install_runtime("python", request)
    assert subprocess.check_output([python, "-c", "print(6 * 7)"], text=True) == "42\n"
    assert "installed the pinned build" in first.result["msg"]
    assert second.find_or_install_runtime("python", request) == python and second.result == {}
    assert len(warnings) == 1 and "python-build-standalone" in warnings[0]
    assert first.run_shell_command(runtimes.remove_runtimes_command(request["root"], check_mode=False))[0] == 0
    assert not Path(request["root"]).exists()


def test_a_wrong_download_installs_nothing_and_names_the_alternative(local_build, tmp_path, monkeypatch):
    archive, request = local_build
    archive.write_text("damaged")
    monkeypatch.setattr(Display(), "warning", lambda _: None)
    with pytest.raises(ValueError, match=r"pinned build .* cannot be used: .*damaged or replaced.*Instead, set python_archive") as raised:
        LocalUbuntu(request["root"]).find_or_install_runtime("python", request)
    assert "bundle" not in str(raised.value) and not (tmp_path / "root").exists()
