"""Which installed versions are removed, and which are kept because a process uses them."""

import os
import shutil
from pathlib import Path
from typing import Any

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils import mounts
from ansible_collections.spark_ha.standalone.plugins.module_utils.install import unpack
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.installed_versions import (
    Plan,
    plan_removal,
    version_in_use_warning,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.version_users import find_processes_using_versions
from ansible_collections.spark_ha.standalone.plugins.modules import installed_versions

NAMES = ["spark-4.3.0", "spark-4.2.1", "spark-4.2.0", "spark-3.5.9"]


@pytest.mark.parametrize(
    ("wanted", "keep", "in_use", "expected"),
    [
        ({"spark-4.3.0"}, 1, {}, Plan(("spark-4.2.0", "spark-3.5.9"), {})),
        ({"spark-4.3.0", "spark-3.5.9"}, 1, {}, Plan(("spark-4.2.0",), {})),
        ({"spark-4.2.0"}, 1, {"spark-3.5.9": ["x"]}, Plan(("spark-4.2.1",), {"spark-3.5.9": ["x"]})),
        ({"spark-4.3.0"}, 3, {"spark-4.2.0": ["x"]}, Plan((), {})),
    ],
)
def test_the_newest_versions_and_those_in_use_are_kept(wanted: set[str], keep: int, in_use: dict[str, list[str]], expected: Plan) -> None:
    assert plan_removal(NAMES, wanted, keep, in_use) == expected


def test_a_version_that_stays_is_explained() -> None:
    text = version_in_use_warning("/opt/spark/spark-4.2.0", ["a", "b", "c", "d"], "spark_keep_versions")
    assert text.startswith("/opt/spark/spark-4.2.0 is kept despite spark_keep_versions, because it is still used by a, b, c and 1 more.")


def process(proc: Path, pid: int, arguments: list[str], **environment: str) -> None:
    """Create the entries of a process in a fake /proc."""
    (proc / str(pid)).mkdir(parents=True)
    (proc / str(pid) / "cmdline").write_bytes(b"".join(os.fsencode(word) + b"\0" for word in arguments))
    (proc / str(pid) / "environ").write_bytes(b"".join(os.fsencode(f"{name}={value}") + b"\0" for name, value in environment.items()))


@pytest.fixture
def root(tmp_path: Path) -> Path:
    """An install root with three versions, the last one in use."""
    for age, name in enumerate(["spark-4.2.0", "spark-4.2.1", "spark-4.3.0"]):
        (tmp_path / "opt" / name).mkdir(parents=True)
        mark = tmp_path / "opt" / name / installed_versions.MARKER
        mark.touch()
        os.utime(mark, (age, age))
    (tmp_path / "opt" / "spark-by-hand").mkdir()
    (tmp_path / "opt" / "current").symlink_to("spark-4.3.0")
    return tmp_path / "opt"


def test_processes_are_found_by_their_arguments_and_environment(root: Path, tmp_path: Path) -> None:
    proc, java = tmp_path / "proc", "/usr/lib/jvm/bin/java"
    backend = "org.apache.spark.executor.CoarseGrainedExecutorBackend"
    process(proc, 1, ["bash", "-l"], SPARK_HOME=f"{root}/current")
    process(proc, 2, [java, "-cp", f"/etc/spark/:{root}/spark-4.2.0/jars/*", backend, "--app-id", "app-1", "--cores", "1"])
    process(proc, 3, ["python3", "x.py"], PYTHONPATH=f"{root}/spark-4.2.1/python:{root}/current/python")
    process(proc, 4, [java, "-cp", f"{root}/current/jars/*", "org.apache.spark.deploy.SparkSubmit", "x.py"])
    process(proc, 7, ["/usr/bin/python3", "y.py"], PYTHONPATH=f"{root}/current/python")
    process(proc, 5, ["ls", f"/backup{root}/spark-4.2.0", f"{root}/spark-by-hand"])
    process(proc, 6, [])  # A kernel thread has no arguments.
    (proc / "self").mkdir()

    def seen(link: str) -> list[tuple[Any, ...]]:
        return [
            (user["pid"], user["version"], user["program"], user["application"], user["linked"])
            for user in find_processes_using_versions(str(root), "spark-", link, proc)
        ]

    direct = [(2, "spark-4.2.0", "CoarseGrainedExecutorBackend", "app-1", False), (3, "spark-4.2.1", "python3", "", False)]
    assert seen("") == direct
    assert seen(f"{root}/current") == [*direct, (4, "spark-4.3.0", "SparkSubmit", "", True), (7, "spark-4.3.0", "python3", "", True)]


def test_a_version_is_found_below_a_root_that_is_a_link(root: Path, tmp_path: Path) -> None:
    (tmp_path / "link").symlink_to(root)
    process(tmp_path / "proc", 2, ["java", "-cp", f"{root}/spark-4.2.0/jars/*"])
    assert [user["version"] for user in find_processes_using_versions(str(tmp_path / "link"), "spark-", proc=tmp_path / "proc")] == [
        "spark-4.2.0"
    ]


def test_a_local_or_remote_process_prevents_the_removal(root: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    here: list[dict[str, Any]] = []
    monkeypatch.setattr(installed_versions, "find_processes_using_versions", lambda *_: here)
    decide = installed_versions.plan_version_removal
    wanted = [f"{root}/current"]
    assert decide(root, "spark-", wanted, 0, {}) == Plan(("spark-4.2.1", "spark-4.2.0"), {})
    assert decide(root, "spark-", wanted, 1, {}) == Plan(("spark-4.2.0",), {})
    user = {"version": "spark-4.2.0", "pid": 7, "program": "SparkSubmit", "user": "ann"}
    assert decide(root, "spark-", wanted, 1, {"h2": [user]}) == Plan((), {"spark-4.2.0": ["SparkSubmit of ann (pid 7) on h2"]})
    here.append(user)
    assert decide(root, "spark-", wanted, 1, {}) == Plan((), {"spark-4.2.0": ["SparkSubmit of ann (pid 7)"]})


def test_processes_are_not_inspected_if_no_version_is_obsolete(root: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(installed_versions, "find_processes_using_versions", lambda *_: pytest.fail("looked at all processes"))
    shutil.rmtree(root / "spark-4.2.0")
    assert installed_versions.plan_version_removal(root, "spark-", [f"{root}/current"], 1, {}) == Plan((), {})


@pytest.mark.parametrize("mount", ["spark-4.2.0", "spark-4.2.0/data"])
def test_a_version_with_a_mount_point_is_kept(root: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mount: str) -> None:
    monkeypatch.setattr(mounts, "mount_points", lambda: {root, root / mount, root / "spark-4.2.10"})
    (tmp_path / "link").symlink_to(root)
    result = installed_versions.plan_version_removal(tmp_path / "link", "spark-", [f"{root}/current"], 0, {})
    assert result.remove == ("spark-4.2.1",)
    assert result.mounted == {"spark-4.2.0": [str(root / mount)]}


def test_a_version_with_a_mount_point_is_not_replaced(root: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mounts, "mount_points", lambda: {root / "spark-4.2.0/data"})
    with pytest.raises(unpack.UnpackError, match=r"spark-4\.2\.0/data"):
        unpack.install_archive({"dest": root / "spark-4.2.0", "sha256": "other", "candidates": []}, check_mode=False)
