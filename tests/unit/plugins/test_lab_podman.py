"""The decisions of the lab modules about containers and conflicting networks."""

import json
from collections import defaultdict
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils import lab_podman as lab
from ansible_collections.spark_ha.standalone.plugins.modules import lab_host


def container(status: str = "running", name: str = "lab", spec: str = "abc") -> dict[str, Any]:
    return {"Config": {"Labels": {lab.LABEL_LAB: name, lab.LABEL_SPEC: spec}}, "State": {"Status": status}}


@pytest.mark.parametrize(
    ("found", "action"),
    [
        (None, "create"),
        (container(), "probe"),
        (container("paused"), "unpause"),
        (container("exited"), "start"),
        (container("created"), "start"),
        (container("removing"), "recreate"),
        (container(spec="another image"), "recreate"),
        (container("exited", spec="another image"), "recreate"),
    ],
)
def test_the_action_for_each_container_state(found: dict[str, Any] | None, action: str) -> None:
    assert lab.select_container_action(found, "spark82", "lab", "abc")[0] == action


def test_a_container_of_another_lab_is_rejected_with_the_labs_name() -> None:
    with pytest.raises(lab.LabError, match=r"spark82.*belongs to the lab 'molecule'.*Rename the host"):
        lab.select_container_action(container(name="molecule"), "spark82", "lab", "abc")


def test_a_foreign_container_is_rejected() -> None:
    with pytest.raises(lab.LabError, match="something else"):
        lab.select_container_action({"Config": {"Labels": None}, "State": {"Status": "running"}}, "spark82", "lab", "abc")


def test_ulimit_is_capped_at_the_callers_hard_limit() -> None:
    assert lab.format_ulimit("nofile", 20000, 524288) == "nofile=20000:20000"
    assert lab.format_ulimit("nofile", -1, 524288) == "nofile=524288:524288"
    assert lab.format_ulimit("nproc", 96365, 32768) == "nproc=32768:32768"


@pytest.mark.parametrize(("version", "runc", "expected"), [("v1", True, ["--runtime", "runc"]), ("v1", False, []), ("v2", True, [])])
def test_runtime(version: str, runc: bool, expected: list[str]) -> None:
    assert lab.container_runtime_args(version, runc) == expected


NETWORKS = [
    {"name": "podman", "subnets": [{"subnet": "10.88.0.0/16"}]},
    {"name": "spark-ha-lab", "subnets": [{"subnet": "192.168.88.0/24"}]},
    {"name": "six", "subnets": [{"subnet": "fd00::/64"}]},
    {"name": "none", "subnets": None},
]


@pytest.mark.parametrize(
    ("name", "subnet", "expected"),
    [
        ("spark-ha-lab", "192.168.88.0/24", []),
        ("spark-ha-other", "192.168.88.128/25", ["spark-ha-lab"]),
        ("spark-ha-other", "192.168.0.0/16", ["spark-ha-lab"]),
        ("spark-ha-other", "192.168.89.0/24", []),
    ],
)
def test_overlapping(name: str, subnet: str, expected: list[str]) -> None:
    assert [n["name"] for n in lab.find_overlapping_networks(NETWORKS, name, subnet)] == expected


def test_volumes_name_directories_of_this_machine() -> None:
    found = lab.parse_volume_sources("spark85", ["/work/x:/srv/shared", "/cache:/var/cache:ro"])
    assert found == [Path("/work/x"), Path("/cache")]


@pytest.mark.parametrize("volume", ["shared:/srv/shared", "./x:/srv/shared", "/srv/shared", "/x:srv", ""])
def test_a_volume_needs_two_absolute_paths(volume: str) -> None:
    with pytest.raises(lab.LabError, match=r"spark85.*/source/on/this/machine:/target"):
        lab.parse_volume_sources("spark85", [volume])


def test_only_bridges_that_no_network_uses_are_stale() -> None:
    address = {"addr_info": [{"local": "192.168.88.1"}]}
    interfaces = [
        {"ifname": "podman1", **address},
        {"ifname": "podman2", **address},
        {"ifname": "eth0", **address},
        {"ifname": "podman3", "addr_info": [{"local": "10.1.0.1"}]},
        {"ifname": "podman4"},
    ]
    assert lab.find_stale_bridges(interfaces, "192.168.88.0/24", ["podman1"]) == ["podman2"]


def test_the_images_tag_follows_its_inputs(tmp_path: Path) -> None:
    (tmp_path / "Containerfile").write_text("FROM scratch\n")
    before = lab.directory_digest(tmp_path)
    assert before == lab.directory_digest(tmp_path)
    (tmp_path / "Containerfile").chmod(0o755)
    executable = lab.directory_digest(tmp_path)
    (tmp_path / "rootfs").mkdir()
    (tmp_path / "rootfs" / "hosts").write_text("127.0.0.1 localhost\n")
    assert len({before, executable, lab.directory_digest(tmp_path)}) == 3
    assert lab.digest_build_inputs("bookworm", ["a"]) != lab.digest_build_inputs("trixie", ["a"])


def test_an_error_includes_the_last_line_of_podmans_output() -> None:
    podman = lab.Podman(lambda argv: (125, "", "warning\nError: no space left on device\n"))
    with pytest.raises(lab.LabError, match=r"starting host spark82 failed: Error: no space left"):
        podman("run", "image", what="starting host spark82")
    assert podman.inspect_object("container", "spark82") is None
    assert not podman.try_command("exec", "spark82", "true")


def test_removal_is_retried_if_the_container_exits_during_the_kill() -> None:
    there = {"spark82", "spark83"}
    improper = "Error: cannot remove container c43 as it could not be stopped: sending SIGKILL: container state improper: stopped\n"

    def run(argv: list[str]) -> tuple[int, str, str]:
        assert argv[:2] == ["podman", "rm"]
        if "spark83" in there:
            there.remove("spark83")
            return 125, "", improper
        there.clear()
        return 0, "", ""

    lab.Podman(run).remove_containers("spark82", "spark83")
    assert not there


def test_a_failed_removal_names_the_container() -> None:
    podman = lab.Podman(lambda argv: (125, "", "Error: device or resource busy\n"))
    with pytest.raises(lab.LabError, match=r"removing spark82, spark83 failed: Error: device or resource busy"):
        podman.remove_containers("spark82", "spark83")


@pytest.mark.parametrize("apparmor", [True, False])
def test_a_host_is_unconfined_if_the_machine_has_apparmor(apparmor: bool) -> None:
    info = json.dumps({"host": {"cgroupVersion": "v2", "security": {"apparmorEnabled": apparmor}}})
    arguments = lab_host.podman_run_arguments(SimpleNamespace(params=defaultdict(str)), lab.Podman(lambda _: (0, info, "")))
    assert ("--security-opt apparmor=unconfined" in " ".join(arguments)) == apparmor


@pytest.mark.parametrize(("version", "remounts"), [("v1", True), ("v2", False)])
def test_a_host_remounts_its_cgroups_only_with_version_1(version, remounts):
    info = json.dumps({"host": {"cgroupVersion": version, "security": {"apparmorEnabled": False}}})
    arguments = lab_host.podman_run_arguments(SimpleNamespace(params=defaultdict(str)), lab.Podman(lambda _: (0, info, "")))
    assert ("--entrypoint" in arguments) == remounts


def test_a_failing_sandbox_is_reported_with_its_journal() -> None:
    podman = lab.Podman(lambda argv: (226, "", "") if "systemd-run" in argv else (0, "Failed at step NAMESPACE", ""))
    with pytest.raises(lab.LabError, match=r"(?s)spark82 cannot start.*AppArmor.*NAMESPACE"):
        lab.require_systemd_sandbox(podman, "spark82", "admin")


@pytest.mark.parametrize(
    ("rules", "advice"),
    [
        ("-P FORWARD DROP\n-A FORWARD -j DOCKER-USER", "iptables -I DOCKER-USER"),
        ("-P FORWARD DROP\n-A FORWARD -j ufw-before-forward", "iptables -I FORWARD"),
        ("-P FORWARD ACCEPT\n-A FORWARD -j DOCKER-USER", "DNS"),
    ],
)
def test_an_unreachable_repository_is_reported_with_its_likely_cause(rules: str, advice: str) -> None:
    def warning(failed_url: str) -> str:
        return lab.probe_apt_repository(lambda argv: (0, failed_url if argv[0] == "podman" else rules, ""), "spark82", 5)

    assert warning("") == ""
    assert advice in warning("http://mirror/InRelease\n").partition("http://mirror/InRelease")[2]
