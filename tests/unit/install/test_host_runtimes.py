"""The sources of a host's Python and Java, and the preflight rules for its operating system."""

import hashlib
import io
import sys
import tarfile
from pathlib import Path
from typing import Any

import pytest
from ansible.utils.display import Display
from runtime_hosts import (
    DEBIAN_21,
    DEBIAN_25,
    JAVA_ARCHIVE,
    PROGRAMS,
    PYTHON_ARCHIVE,
    UNPACKED,
    OldRocky,
    cluster,
    host,
    need,
    problems,
    shell,
    wanted,
)
from support.preflight_samples import complete

from ansible_collections.spark_ha.standalone.plugins.filter.java_versions import packaged_java_home
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes import paths_probe
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.request import StorageRequest
from ansible_collections.spark_ha.standalone.plugins.modules.ssh_user_key import choose_key_type
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software import runtimes, survey
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import connectors, runtime_versions, system


@pytest.mark.parametrize(
    ("release", "python3", "python", "java"),
    [
        ("rhel 8.10", "3.6", "python3.12", "java-21-openjdk-headless"),
        ("almalinux 9.4", "3.9", "python3.12", "java-21-openjdk-headless"),
        ("rocky 10.0", "", "python3", "java-21-openjdk-headless"),
        ("amzn 2023", "3.9", "python3.12", "java-21-amazon-corretto-headless"),
        ("sles 15.6", "3.6", "python311", "java-21-openjdk-headless"),
        ("debian 12", "", "python3", "openjdk-17-jre-headless"),
        ("debian 13", "", "python3", "openjdk-21-jre-headless"),
        ("fedora 30", "3.7", "python3.12", "java-21-openjdk-headless"),
    ],
)
def test_a_package_is_preferred_to_an_archive(release: str, python3: str, python: str, java: str) -> None:
    found, request = host(release, python3), wanted(**PYTHON_ARCHIVE, **JAVA_ARCHIVE)
    assert runtimes.plan_python_installation(found, request).source_description == f"the package {python}"
    assert runtimes.plan_java_installation(found, request).source_description == f"the package {java}"


def test_a_release_candidate_is_not_used() -> None:
    found = host("ubuntu 22.04", "3.10", pythons={"/usr/bin/python3.11": ["3.11", "a pre-release"]})
    assert runtimes.plan_python_installation(found, wanted()).uses_pinned_build
    (problem,) = problems(found, required=need(cluster_bundle="/srv/bundle"))
    assert problem.variable == "python_archive" and "/usr/bin/python3.11 is 3.11 a pre-release" in problem.problem
    assert runtimes.plan_python_installation(found, wanted(**PYTHON_ARCHIVE)).expected_path == UNPACKED


def test_a_debian_host_keeps_its_python_and_java() -> None:
    found = host("debian 13", "3.13", javas={DEBIAN_25: "25", "/usr/lib/jvm/jdk-21": "21", DEBIAN_21: "21"})
    assert runtimes.plan_python_installation(found, wanted(), "/opt/venv/bin/python").found == "/usr/bin/python3"
    assert runtimes.plan_java_installation(found, wanted()).found == DEBIAN_21 == packaged_java_home([17, 21, 25], "Debian", 13, "x86_64")
    assert runtimes.plan_java_installation(found, wanted(java_version=25)).found == DEBIAN_25
    assert runtimes.plan_java_installation({**found, "java_link": DEBIAN_25}, wanted()).found == DEBIAN_25


def test_a_host_that_uses_an_archive_follows_its_checksum() -> None:
    old = "/opt/spark-ha/python-000000000000/bin/python3"
    found = host("rocky 9", "3.9", python_link=old, pythons={old: ["3.12", ""]})
    plan = runtimes.plan_python_installation(found, wanted(**PYTHON_ARCHIVE))
    assert (plan.found, plan.expected_path) == ("", UNPACKED)
    assert runtimes.plan_python_installation(found, wanted()).found == old


@pytest.mark.parametrize("link", ["", "/usr/bin/python3"], ids=["new host", "deployed host"])
@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({"spark_version": "3.5.9"}, "3.12"),
        ({"spark_version": "4.0.4", "spark_python": survey.PYTHON_LINK}, "3.12"),
        ({"spark_version": "4.1.4"}, "3.14"),
        ({"spark_extra_versions": ["3.5.9"]}, "3.14"),
        ({"spark_version": "3.5.9", "python_version": "3.14"}, "3.14"),
        ({"spark_version": "3.5.9", "spark_python": "/opt/venv/bin/python"}, "3.14"),
    ],
)
def test_a_python_that_is_too_new_for_spark_version_is_not_selected(variables: dict[str, Any], expected: str, link: str) -> None:
    found = host("ubuntu 26.04", "3.14", python_link=link)
    plan = runtimes.plan_python_installation(found, wanted(**variables))
    assert runtimes.planned_version("python", found, plan) == expected


def test_python_version_selects_the_package() -> None:
    found = host("rocky 9", "3.9", pythons={"/usr/bin/python3.12": ["3.12", ""]})
    assert runtimes.plan_python_installation(found, wanted(python_version=3.11)).expected_path == "/usr/bin/python3.11"


@pytest.mark.parametrize(
    ("found", "required", "variable", "text", "warning"),
    [
        (host("debian 13", "3.13"), need(spark_version="3.5.9"), "java_archive", "packages only Java 21 or 25", False),
        (host("debian 13", "3.13"), need(spark_extra_versions=["3.5.9"]), "java_archive", "Java 17 for Spark 4.3 and 3.5", False),
        (host("debian 12", "3.11"), need(java_version=21), "java_archive", "packages only Java 17", False),
        (host("arch 1", "3.13", programs=PROGRAMS), need(), "java_archive", "none of apt-get, dnf and zypper", False),
        (host("arch 1", "3.13", programs=PROGRAMS[1:]), need(**JAVA_ARCHIVE), "packages", "lacks these packages", False),
        (host("centos 7", systemd="219"), need(), "systemd", "239", False),
        (host("centos 7", glibc="2.17"), need(), "glibc", "2.28", False),
        (host("rocky 9", "3.9"), need("/usr/bin/python3"), "spark_python", "PySpark 4.3 requires Python 3.11", False),
        (host("ubuntu 26.04", "3.14"), need(spark_extra_versions=["3.5.9"]), "spark_python", "PySpark 3.5 does not support", True),
        (host("ubuntu 26.04", "3.14"), need(spark_version="3.5.9", cluster_bundle="/b"), "python_archive", "3.12 or 3.13, but", False),
        (host("rocky 9"), need() | {"debian_sources": {"zookeeper_source": "package"}}, "zookeeper_source", "Debian or Ubuntu", False),
        (host("debian 12", "3.11"), need(**PYTHON_ARCHIVE), "python_archive", "not used", True),
    ],
)
def test_host_problems(found: dict[str, Any], required: dict[str, Any], variable: str, text: str, warning: bool) -> None:
    (problem,) = problems(found, required=required)
    assert (problem.variable, problem.warning) == (variable, warning)
    assert text in problem.problem


def test_an_old_interpreter_in_the_inventory_is_rejected() -> None:
    assert problems(host("rocky 9", "3.9")) == []
    (problem,) = problems(host("rocky 9", "3.9"), host("rocky 9", "3.9"), interpreter="/usr/bin/python3")
    assert (problem.variable, problem.hosts) == ("ansible_python_interpreter", ("h0", "h1"))


def test_an_interpreter_in_a_private_directory_is_a_warning(tmp_path: Path) -> None:
    tmp_path.chmod(0o700)
    python = tmp_path / "python3"
    python.symlink_to(sys.executable)
    measured = survey.parse_survey(shell(survey.build_survey_script([str(python)], root=str(tmp_path)), tmp_path).stdout) or {}
    found = host("debian 12", "3.11", pythons={str(python): measured["pythons"][str(python)]})
    (problem,) = problems(found, interpreter=str(python))
    assert problem.warning and "not accessible to other users" in problem.problem


def test_new_hosts_get_the_versions_that_all_hosts_can_use():
    hosts = cluster(host("debian 12", "3.11"), host("rocky 9", "3.9"), host("rocky 9", "3.9"))
    assert runtime_versions.version_overrides_by_host(*hosts) == {"python": {"h1": "3.11", "h2": "3.11"}, "java": {"h1": "17", "h2": "17"}}
    assert list(runtime_versions.check_mixed_versions(*hosts)) == []


def test_a_preinstalled_java_does_not_separate_equal_hosts():
    hosts = cluster(host("debian 13", "3.13"), host("debian 13", "3.13", javas={DEBIAN_25: "25"}), host("debian 12", "3.11"))
    assert runtime_versions.version_overrides_by_host(*hosts) == {"python": {}, "java": {"h1": "21"}}
    python, java = runtime_versions.check_mixed_versions(*hosts)
    assert python.warning and "3.11 on h2, 3.13 on h0 and h1" in python.problem
    assert java.warning and "17 on h2, 21 on h0 and h1" in java.problem


def test_equal_hosts_keep_their_preferred_or_installed_versions():
    for found in (host("rocky 9", "3.9"), host("debian 13", "3.13", javas={DEBIAN_25: "25"})):
        assert runtime_versions.version_overrides_by_host(*cluster(found, found)) == {"python": {}, "java": {}}


def test_deployed_hosts_keep_their_versions_and_new_hosts_follow_them():
    with_25 = host("debian 13", "3.13", javas={DEBIAN_25: "25"}, java_link=DEBIAN_25)
    with_21 = host("debian 13", "3.13", javas={DEBIAN_21: "21"}, java_link=DEBIAN_21)
    new = host("debian 13", "3.13")
    hosts = cluster(with_25, with_25, with_21, new, new)
    assert runtime_versions.version_overrides_by_host(*hosts)["java"] == {"h3": "25", "h4": "25"}
    assert [problem.variable for problem in runtime_versions.check_mixed_versions(*hosts)] == ["java_version"]


def test_a_host_of_a_release_without_links_keeps_its_java():
    needs, probes = cluster(host("debian 12", "3.11"), host("ubuntu 24.04", "3.12", javas={DEBIAN_21: "21"}))
    probes["h1"]["facts"] = {"layout": {"has_spark": True}}
    assert runtime_versions.version_overrides_by_host(needs, probes)["java"] == {}


def test_new_hosts_follow_another_hosts_java_home():
    needs, probes = cluster(host("debian 13", "3.13"), host("debian 13", "3.13"))
    needs["h0"] = need() | {"java_home": "/opt/jdk"}
    probes["h0"]["facts"] = {"java": "25.0.1", "layout": {"has_spark": False}}
    assert runtime_versions.version_overrides_by_host(needs, probes)["java"] == {"h1": "25"}


def test_a_jre_is_used_through_a_path_that_survives_updates():
    versioned = "/usr/lib/jvm/java-21-openjdk-21.0.5.0.11-2.el9.x86_64"
    found = host("rocky 9", javas={versioned: "21", "/usr/lib/jvm/jre-21-openjdk": "21"})
    assert runtimes.plan_java_installation(found, wanted()).found == "/usr/lib/jvm/jre-21-openjdk"
    assert problems(found) == []
    assert problems(found, required=need() | {"java_home": "/usr/lib/jvm/java-1.21.0-openjdk-amd64"}) == []
    (problem,) = problems(found, required=need() | {"java_home": versioned})
    assert (problem.variable, problem.warning) == ("java_home", True)


def test_only_untested_platforms_get_a_note() -> None:
    releases = ("debian 12", "rocky 9.4", "rhel 9.2", "sles 15.6", "fedora 44")
    notes = system.untested_platform_notes({f"h{number}": {"survey": host(release)} for number, release in enumerate(releases)})
    assert len(notes) == 3 and "(h1 and h2)" in notes[0]
    assert all(label in note for label, note in zip(("simulated", "from documentation", "not listed"), notes, strict=True))


def test_check_mode_stops_everywhere_only_if_a_master_lacks_python() -> None:
    probes: dict[str, dict[str, Any]] = {"a": {"python_pending": True}, "b": {}}
    assert system.hosts_unpredictable_in_check_mode(probes, {"spark_masters": ["b"]}) == ["a"]
    assert system.hosts_unpredictable_in_check_mode(probes, {"spark_masters": ["a"]}) == ["a", "b"]


@pytest.mark.parametrize(("mode", "label", "count"), [("1", "default_t", 1), ("1", "usr_t", 0), ("0", "default_t", 0)])
def test_selinux_labels(mode: str, label: str, count: int) -> None:
    required = need() | {"labelled": {"spark_install_root": "/data/spark"}}
    found = problems(host("rocky 9", selinux=mode, labels={"/data/spark": label}), required=required)
    assert len(found) == count
    assert all("semanage fcontext -a -t usr_t '/data/spark(/.*)?'" in problem.fix for problem in found)


def test_an_active_fapolicyd_is_a_warning(tmp_path: Path) -> None:
    for service, count in (("fapolicyd", 1), ("other", 0)):
        output = shell(
            survey.build_survey_script(root=str(tmp_path)), tmp_path, systemctl=f'[ "$*" = "is-active --quiet {service}" ]'
        ).stdout
        found = problems(host("rocky 9", fapolicyd=survey.parse_survey(output)["fapolicyd"]))
        assert [(problem.variable, problem.warning) for problem in found] == [("fapolicyd", True)] * count


def test_the_survey_reports_interpreters_and_jres(tmp_path: Path) -> None:
    (tmp_path / "java-0").mkdir()
    (tmp_path / "java-0/bin").symlink_to(tmp_path / "mocks")
    command = survey.build_survey_script([sys.executable, "python", "absent"], root=str(tmp_path))
    mocks = {
        "python": "exit 2",
        "java": "echo 'openjdk version \"21.0.4\" 2024' >&2",
        "systemctl": "exit 3",
    }
    output = shell(command, tmp_path, **mocks).stdout
    found = survey.parse_survey(f"Welcome{output}".replace("\n", "\r\n")) or {}
    assert found["pythons"][sys.executable][0] == "{}.{}".format(*sys.version_info)
    assert found["pythons"]["python"] == ["", "broken"] and "absent" not in found["pythons"]
    assert found["javas"][f"{tmp_path}/java-0"] == "21"
    assert survey.parse_survey(output[: len(output) // 2]) is None


def test_the_python_link_is_inspected_at_its_future_target(tmp_path: Path) -> None:
    request = {"accounts": [{"user": "nobody", "group": "nogroup", "uses": [{"path": survey.PYTHON_LINK}]}]}
    python = str(tmp_path.resolve() / "python3.12")
    storage = system.storage_facts_with_python_link(
        paths_probe.probe_storage_paths(system.add_python_target_to_request(complete(StorageRequest, request), python)), python
    )
    assert storage["paths"][survey.PYTHON_LINK]["real"] == python


def test_addresses_without_python() -> None:
    output = (
        "spark-ha-names a a.example.com\r\n1: lo    inet 127.0.0.1/8 scope host lo\r\n2: eth0    inet 192.0.2.1/24 brd\r\n"
        "3: eth1    inet 198.51.100.1/24 brd\r\ndefault via 198.51.100.254 dev eth1 proto dhcp\r\n"
    )
    facts = survey.parse_address_facts(output)
    assert (facts["ansible_fqdn"], facts["ansible_default_ipv4"]["address"]) == ("a.example.com", "198.51.100.1")
    assert facts["ansible_eth0"]["ipv4"]["address"] == "192.0.2.1"


@pytest.mark.parametrize("member", ["bin/java", "jdk-21/bin/java", "./a/b/bin/java", "jdk-21/bin/other"])
def test_an_archive_is_unpacked_linked_and_removed(tmp_path: Path, member: str) -> None:
    archive, root = tmp_path / "java archive", tmp_path / "root"
    with tarfile.open(archive, "w:gz") as tar:
        entry = tarfile.TarInfo(member)
        entry.mode = 0o700
        tar.addfile(entry, io.BytesIO())
    dest, digest = root / "java-0123456789ab", hashlib.sha256(archive.read_bytes()).hexdigest()
    assert "checksum" in shell(runtimes.unpack_command(str(archive), "0" * 64, str(dest), "java"), tmp_path).stdout
    done = shell("umask 077; " + runtimes.unpack_command(str(archive), digest, str(dest), "java"), tmp_path)
    if member.endswith("other"):
        assert "no bin/java" in done.stdout and list(root.iterdir()) == []
        return
    shell(runtimes.replace_symlink_command(str(dest), f"{root}/java"), tmp_path)
    assert (root / "java/bin/java").stat().st_mode & 0o777 == 0o755
    (root / "java-notes").touch()
    assert len(shell(runtimes.remove_runtimes_command(str(root), check_mode=True), tmp_path).stdout.split()) == 2
    assert dest.exists()
    shell(runtimes.remove_runtimes_command(str(root), check_mode=False), tmp_path)
    assert [path.name for path in root.iterdir()] == ["java-notes"]


def test_the_next_package_is_tried_and_nothing_is_installed_twice() -> None:
    rocky = OldRocky()
    assert [rocky.find_or_install_runtime("python", wanted()) for _ in range(2)] == ["/usr/bin/python3.11"] * 2
    assert rocky.installs == ["python3.12", "python3.11"]


class HostWithoutTimeZones(OldRocky):
    """A host whose Python finds time zones only after tzdata is installed."""

    def run_shell_command(self, command: str) -> tuple[int, str]:
        if command.startswith(UNPACKED):
            return 0, "spark-ha|changed" if self.installs else "spark-ha|PYTHONTZPATH"
        if "install tzdata" not in command or self.error:
            return 1, self.error
        self.installs.append("tzdata")
        return 0, ""


@pytest.mark.parametrize("release", ["debian 12", "rocky 9"])
def test_missing_time_zones_are_installed_and_a_failure_is_a_warning(release: str, monkeypatch: pytest.MonkeyPatch) -> None:
    warnings: list[str] = []
    monkeypatch.setattr(Display(), "warning", warnings.append)
    minimal = HostWithoutTimeZones()
    minimal.state = host(release)
    minimal.repair_python_ca_and_tz_paths(UNPACKED, install_missing=True)
    assert "could not install tzdata" in warnings[0] and "has no time zones" in warnings[1]

    warnings.clear()
    minimal.error = ""
    minimal.repair_python_ca_and_tz_paths(UNPACKED, install_missing=True)
    assert minimal.result["msg"].startswith("installed tzdata; set the paths") and warnings == []


def test_a_temporary_error_selects_no_other_version():
    rocky = OldRocky()
    rocky.error = "Error: Failed to download metadata for repo 'appstream'"
    with pytest.raises(ValueError, match="Failed to download metadata"):
        rocky.find_or_install_runtime("python", wanted())
    assert rocky.installs == ["python3.12"]


def test_the_archive_replaces_a_failed_package_and_the_error_is_printed(monkeypatch):
    warnings = []
    monkeypatch.setattr(Display(), "warning", warnings.append)
    monkeypatch.setattr(OldRocky, "_install_user_archive", lambda _self, _kind, _wanted, plan: plan.archive)
    rocky = OldRocky()
    rocky.error = "Error: Failed to download metadata for repo 'appstream'"
    assert rocky.find_or_install_runtime("python", wanted(**PYTHON_ARCHIVE)) == UNPACKED
    assert rocky.installs == ["python3.12"] and rocky.error in warnings[0]


@pytest.mark.parametrize(("selected", "installed"), [("3.11", "3.12"), ("3.12", "3.11")])
def test_the_clusters_version_replaces_an_installed_one_if_its_package_exists(selected, installed):
    rocky = OldRocky(selected_python=selected)
    rocky.state["pythons"][f"/usr/bin/python{installed}"] = [installed, ""]
    assert rocky.find_or_install_runtime("python", wanted()) == "/usr/bin/python3.11"
    assert rocky.installs == [f"python{selected}"]


def test_check_mode_installs_nothing() -> None:
    rocky = OldRocky(check_mode=True)
    rocky.find_or_install_runtime("python", wanted())
    rocky.install_packages(["tar", "procps", "openssh-client"])
    assert rocky.installs == []
    assert rocky.result == {"changed": True, "msg": "would install the package python3.12; would install procps-ng, openssh-clients"}


def test_a_failed_installation_names_the_archive_and_hides_passwords() -> None:
    with pytest.raises(ValueError, match=r"java-21-openjdk-headless.*java-17-openjdk-headless.*set java_archive") as error:
        OldRocky().find_or_install_runtime("java", wanted())
    assert "secret" not in str(error.value)


def test_fips_mode_selects_an_ecdsa_key_and_keeps_it(tmp_path: Path) -> None:
    flag = tmp_path / "fips_enabled"
    (tmp_path / "id_ecdsa.pub").write_text("ecdsa-sha2-nistp256 KEY alice@laptop\n")
    assert choose_key_type(tmp_path, "spark@a", False, flag) == "ed25519"
    assert choose_key_type(tmp_path, "spark@a", True, flag) == "ecdsa"
    assert choose_key_type(tmp_path, "alice@laptop", False, flag) == "ecdsa"
    flag.write_text("1\n")
    assert choose_key_type(tmp_path, "spark@a", False, flag) == "ecdsa"


def test_only_a_host_that_runs_the_native_engine_needs_a_newer_glibc() -> None:
    versions = {"old": "2.28", "oldest accepted": "2.30", "new": "2.100", "master": "2.28"}
    probes = {name: {"survey": host("rhel 8.10", glibc=version)} for name, version in versions.items()} | {"unreachable": {}}
    needs = {name: {"native_engine": name != "master"} for name in probes}
    (problem,) = connectors.check_native_engine_glibc(needs, probes)
    assert (problem.hosts, problem.variable, problem.warning) == (("old",), "spark_connectors", False)
