"""Evaluation of the hosts' measurements, with a fix for each problem."""

import copy
import os
import socket
import sys
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.preflight_samples import sample_facts, sample_need

from ansible_collections.spark_ha.standalone.plugins.modules import preflight_host
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import measured as preflight_measured
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import model as preflight_model

LINES = {"3.5": {"java": [17]}, "4.3": {"java": [17, 21]}}
LIMITS = preflight_measured.Limits(memory_mb=1024, disk_mb=2048, clock_skew_s=5)
NEED: dict[str, Any] = sample_need(
    ports=[{"port": 8080, "variable": "spark_master_webui_port", "what": "the master's web UI"}],
    paths=["/opt/spark", "/var/lib/spark"],
    names={},
    spark_version="4.3.0",
    java_home="",
    java_version=0,
    myid=0,
    myid_file="/var/lib/zookeeper/myid",
)
FACTS: dict[str, Any] = sample_facts(
    time=1000.0,
    root=True,
    python=[3, 11, 2],
    systemd=True,
    memory_mb=4096,
    disks=[{"path": "/opt/spark", "device": 1, "free_mb": 9000}, {"path": "/var/lib/spark", "device": 1, "free_mb": 9000}],
    ports={},
    names={},
    distribution={"id": "debian", "version": "12", "name": "Debian"},
    myid="",
    java="",
)


def judge(facts: dict[str, Any] | None = None, need: dict[str, Any] | None = None, **more: Any) -> list[preflight_model.Problem]:
    result = {"between": [999.5, 1000.5], "facts": {**copy.deepcopy(FACTS), **(facts or {})}, **more}
    found: list[preflight_model.Problem] = preflight_measured.check_host_measurements(
        {"h": sample_need(**NEED | (need or {}))}, {"h": result}, LIMITS, LINES
    )
    return found


def test_good_host() -> None:
    assert judge() == []


@pytest.mark.parametrize("unit", ["spark-master.service", "spark-worker.service", "zookeeper.service"])
def test_own_units_may_hold_ports(unit: str) -> None:
    assert judge({"ports": {"8080": {"pid": 7, "name": "java", "unit": unit}}}) == []


def test_a_hidden_port_holder_is_identified_by_its_user() -> None:
    """Without CAP_SYS_PTRACE even root cannot see which process of another user holds a socket."""
    hidden = {"pid": 0, "name": "", "unit": "", "user": "spark"}
    assert judge({"ports": {"8080": {**hidden, "units": ["spark-worker.service"]}}}) == []
    found = judge({"ports": {"8080": {**hidden, "units": ["nginx.service"]}}})
    assert "a process of user spark already listens" in found[0].problem


CASES: dict[str, tuple[dict[str, Any], dict[str, Any], str, str, str]] = {
    "no Python for sparkd": (
        {"sparkd_python": "missing", "machine": "x86_64"},
        {"sparkd_python": "/usr/bin/python3"},
        "sparkd_python",
        "The interpreter is missing",
        "remove sparkd_python",
    ),
    "a Python that sparkd does not run on": (
        {"sparkd_python": "3.9", "machine": "x86_64"},
        {"sparkd_python": "/usr/bin/python3"},
        "sparkd_python",
        "The interpreter is Python 3.9",
        "spark_daemons: apache",
    ),
    "a machine without wheels": (
        {"sparkd_python": "3.13", "machine": "riscv64"},
        {"sparkd_python": "/usr/bin/python3"},
        "spark_daemons",
        "architecture is riscv64",
        "another host",
    ),
    "memory": ({"memory_mb": 500}, {}, "preflight_min_memory_mb", "500 MiB of memory", "lower preflight_min_memory_mb"),
    "disk, once per file system": (
        {"disks": [{"path": "/a", "device": 1, "free_mb": 10}, {"path": "/b", "device": 1, "free_mb": 10}]},
        {},
        "preflight_min_disk_mb",
        "Only 10 MiB are free for /a and /b",
        "free up disk space",
    ),
    "clock behind": ({"time": 900.0}, {}, "preflight_max_clock_skew_s", "99.5 s behind", "NTP"),
    "clock ahead": ({"time": 1100.0}, {}, "preflight_max_clock_skew_s", "99.5 s ahead of", "NTP"),
    "no root": ({"root": False}, {}, "ansible_become", "need root", "sudo"),
    "no systemd": ({"systemd": False}, {}, "systemd", "require systemd", "boots with systemd"),
    "old Python": ({"python": [3, 9, 2]}, {}, "ansible_python_interpreter", "Python 3.11 or later", "remove ansible_python"),
    "port held by another service": (
        {"ports": {"8080": {"pid": 7, "name": "nginx", "unit": "nginx.service"}}},
        {},
        "spark_master_webui_port",
        "nginx (pid 7, unit nginx.service) already listens on this port, which the master's web UI needs",
        "set spark_master_webui_port of h",
    ),
    "port of a Spark started by hand": (
        {"ports": {"8080": {"pid": 7, "name": "java", "unit": ""}}},
        {},
        "spark_master_webui_port",
        "java (pid 7) already listens",
        "stop that process",
    ),
    "name that does not resolve": (
        {"names": {"p": []}},
        {"names": {"p": ""}},
        "cluster_address",
        "cannot resolve",
        "names_manage_etc_hosts",
    ),
    "name on loopback": ({"names": {"p": ["127.0.1.1"]}}, {"names": {"p": ""}}, "cluster_address", "127.0.1.1", "DNS"),
    "name with another address": (
        {"names": {"p": ["10.0.0.9"]}},
        {"names": {"p": "10.0.0.1"}},
        "cluster_address",
        "10.0.0.9, not to cluster_ip 10.0.0.1",
        "DNS",
    ),
    "java_home of another version": (
        {"java": "1.8.0_392"},
        {"java_home": "/opt/jdk8"},
        "java_home",
        "contains Java 1.8.0_392, but Spark 4.3 requires Java 17 or 21",
        "point java_home",
    ),
    "an old java_home on a host with only ZooKeeper": (
        {"java": "11.0.21"},
        {"java_home": "/opt/jdk11", "spark_version": "", "runtimes": NEED["runtimes"] | {"spark": ["4.3"]}},
        "java_home",
        "contains Java 11.0.21",
        "point java_home to a JRE 17 or 21",
    ),
    "java_home without Java": ({"java": "missing"}, {"java_home": "/opt/nothing"}, "java_home", "no bin/java", "point java_home"),
    "missing spark_python": (
        {"programs": {"/opt/conda/bin/python": ""}},
        {"programs": {"/opt/conda/bin/python": "spark_python"}},
        "spark_python",
        "This program does not exist",
        "remove spark_python",
    ),
    "/tmp mounted noexec": ({"noexec": True}, {"tmp_dir": "/tmp"}, "spark_tmp_dir", "noexec", "/var/lib/spark/tmp"),
    "changed id": ({"myid": "3"}, {"myid": 1}, "zookeeper_myid", "already has server id 3", "set zookeeper_myid: 3"),
}


@pytest.mark.parametrize("name", CASES)
def test_each_fault_gives_its_problem(name: str) -> None:
    facts, need, variable, problem, fix = CASES[name]
    found = judge(facts, need)
    assert len(found) == 1, found
    assert found[0].variable == variable
    assert problem in found[0].problem
    assert fix in found[0].fix


def test_noexec_tmp_is_only_a_warning_on_a_running_cluster() -> None:
    (found,) = judge({"noexec": True, "daemons": {"spark-worker.service": "sparkd"}}, {"tmp_dir": "/tmp", "daemons": "sparkd"})
    assert (found.variable, found.warning) == ("spark_tmp_dir", True)


def test_java_home_overrides_the_distributions_java() -> None:
    facts = {"distribution": {"id": "debian", "version": "13", "name": ""}, "java": "17.0.12"}
    assert judge(facts, {"spark_version": "3.5.9", "java_home": "/opt/jre17"}) == []


@pytest.mark.parametrize(
    ("trouble", "unreached", "fix"),
    [
        ("ssh: connect to host h port 22: No route to host", True, "--limit"),
        ("admin@h: Permission denied (publickey,password).", True, "ssh_trust_first_login_password"),
        ("Host key verification failed.", True, "known_hosts"),
        ("Offending RSA key in /a:3 Host key for h has changed and ...", True, "ssh-keygen -f /a -R h "),
        ("Missing sudo password", False, "--ask-become-pass"),
        ("sudo-rs: interactive authentication is required", False, "--ask-become-pass"),
        ("admin is not in the sudoers file.", False, "allow ansible_user"),
        ("/bin/sh: 1: sudo: not found", False, "install sudo"),
        ("sudo: unable to resolve host h: No space left on device", False, "ansible h -m"),
        ("Incorrect sudo password", False, "check the sudo password"),
        ("Timeout (22s) waiting for privilege escalation prompt:", True, "sudo responds quickly"),
        ("The module interpreter '/usr/bin/python3' was not found.", False, "remove ansible_python_interpreter"),
        ("something else", False, "ansible h -m"),
    ],
)
def test_a_failed_probe_is_reported_with_the_other_problems(trouble: str, unreached: bool, fix: str) -> None:
    measured: dict[str, dict[str, Any]] = {
        "h": {"trouble": trouble, "unreached": unreached, "between": [0, 1]},
        "g": {"between": [999, 1001], "facts": {**FACTS, "memory_mb": 1}},
    }
    found = preflight_measured.check_host_measurements({"h": NEED, "g": NEED}, measured, LIMITS, LINES)
    assert [problem.hosts for problem in found] == [("h",), ("g",)]
    assert trouble in found[0].problem
    assert fix in found[0].fix


def test_stored_server_ids_conflict_with_configured_ids() -> None:
    measured: dict[str, dict[str, Any]] = {
        host: {"between": [999, 1001], "facts": {**FACTS, "myid": kept}} for host, kept in (("a", "2"), ("b", ""))
    }
    found = preflight_measured.check_host_measurements({"a": NEED, "b": {**NEED, "myid": 2}}, measured, LIMITS, LINES)
    assert [problem.hosts for problem in found] == [("a", "b")]


@given(
    offset=st.floats(-1e4, 1e4),
    there=st.floats(0, 60),
    back=st.floats(0, 60),
)
def test_network_latency_is_not_reported_as_clock_skew(offset: float, there: float, back: float) -> None:
    """The reported skew never exceeds the real skew, and underestimates it by at most the round-trip time."""
    start = 1_000_000.0
    skew = preflight_measured.clock_skew([start, start + there + back], start + there + offset)
    assert abs(skew) <= abs(offset) + 1e-6
    assert abs(skew) >= abs(offset) - there - back - 1e-6


def test_a_listening_port_is_seen_with_its_holder() -> None:
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        server.listen()
        port = server.getsockname()[1]
        seen = preflight_host.find_port_owners([port, 1])
        assert list(seen) == [str(port)]
        assert seen[str(port)]["pid"] == os.getpid()
        assert seen[str(port)]["user"]
    assert preflight_host.find_port_owners([port]) == {}


def test_a_missing_path_is_measured_at_its_parent(tmp_path: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    # The file system is measured once, because other processes change its free space.
    monkeypatch.setattr(os, "statvfs", {tmp_path: os.statvfs(tmp_path)}.__getitem__)
    assert (
        preflight_host.measure_disk_space(str(tmp_path / "a" / "b"))["free_mb"]
        == preflight_host.measure_disk_space(str(tmp_path))["free_mb"]
    )


def test_name_resolution() -> None:
    assert preflight_host.resolve_host_names(["localhost", "no-such-name.invalid"]) == {
        "localhost": ["127.0.0.1"],
        "no-such-name.invalid": [],
    }


def test_java_release(tmp_path: Any) -> None:
    assert preflight_host.read_java_version("") == ""
    assert preflight_host.read_java_version(str(tmp_path)) == "missing"
    java = tmp_path / "bin" / "java"
    java.parent.mkdir()
    java.touch(0o755)
    (tmp_path / "release").write_text('IMPLEMENTOR="x"\nJAVA_VERSION="17.0.12"\n')
    assert preflight_host.read_java_version(str(tmp_path)) == "17.0.12"


def test_sparkd_needs_less_memory_than_a_jvm() -> None:
    limits = preflight_measured.Limits(memory_mb=0, disk_mb=2048, clock_skew_s=5)
    facts = {**copy.deepcopy(FACTS), "memory_mb": 700, "sparkd_python": "3.11", "machine": "x86_64"}
    for python, wanted in (("", 1), ("/usr/bin/python3", 0)):
        measured = {"h": {"between": [999.5, 1000.5], "facts": facts}}
        found = preflight_measured.check_host_measurements({"h": {**NEED, "sparkd_python": python}}, measured, limits, LINES)
        assert len(found) == wanted


def test_the_version_of_a_python() -> None:
    assert preflight_host.python_version(sys.executable) == f"{sys.version_info[0]}.{sys.version_info[1]}"
    assert preflight_host.python_version("/nonexistent/python3") == "missing"
    assert preflight_host.python_version("/bin/false") == "missing"
    assert preflight_host.python_version("") == ""


def test_another_daemon_implementation_is_only_a_warning() -> None:
    facts = {"daemons": {"spark-master.service": "apache", "spark-worker.service": "apache"}}
    (found,) = judge(facts, {"daemons": "sparkd"})
    assert found.warning and found.value == "sparkd" and "spark_daemons: apache" in found.fix
    assert judge(facts, {"daemons": "apache"}) == judge(facts, {"daemons": ""}) == judge({"daemons": {}}, {"daemons": "sparkd"}) == []


def test_one_java_must_support_all_spark_versions() -> None:
    assert judge({"java": "21.0.4"}, {"java_home": "/jre"}) == []
    (found,) = judge({"java": "21.0.4"}, {"java_home": "/jre", "extra_versions": ["3.5.9"]})
    assert found.variable == "java_home" and "4.3 and 3.5" in found.problem


def test_the_active_version_is_the_link_target(tmp_path: Path) -> None:
    (tmp_path / "spark-4.2.0").mkdir()
    (tmp_path / "current").symlink_to("spark-4.2.0")
    (tmp_path / "theirs").symlink_to(tmp_path)
    found = {
        name: preflight_host.installed_spark_version(str(tmp_path), f"{tmp_path}/{name}")
        for name in ("current", "theirs", "none", "spark-4.2.0")
    }
    assert found == {"current": "4.2.0", "theirs": "", "none": "", "spark-4.2.0": ""}


def test_an_unresponsive_master_yields_an_empty_result() -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        assert preflight_host.query_master(f"127.0.0.1:{closed.getsockname()[1]}") == {}
