"""Preflight checks the controller's libraries and directories."""

from pathlib import Path
from typing import Any

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads import artifacts
from ansible_collections.spark_ha.standalone.plugins.plugin_utils import controller
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.model import Inventory, Problem


def check(**variables: Any) -> list[Problem]:
    return list(controller.find_controller_problems(Inventory({"spark_masters": ["a"]}, {"a": variables}, {}, {}, {})))


@pytest.mark.parametrize(("version", "rejected"), [("43.0.0", True), ("49.0.0", False), ("99.0.0", False)])
def test_an_old_library_is_rejected_only_if_it_is_needed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, version: str, rejected: bool
) -> None:
    (tmp_path / f"cryptography-{version}.dist-info").mkdir()
    (tmp_path / f"cryptography-{version}.dist-info/METADATA").write_text(f"Name: cryptography\nVersion: {version}\n")
    monkeypatch.syspath_prepend(tmp_path)
    assert [(item.variable, item.value) for item in check(cluster_secure=True)] == [("cryptography", version)] * rejected
    assert check(cluster_secure=False) == []


def test_each_missing_library_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(controller.metadata, "distributions", lambda name: [])
    problems = check(cluster_secure=True, ssh_trust_first_login_password="x", spark_python_packages=["pandas"])
    assert {item.variable for item in problems} == {*controller.NEEDED_BY, "pip"}


def test_a_missing_pip_is_an_error_unless_the_downloads_may_exist(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert check(cluster_cache_dir=str(tmp_path)) == []
    monkeypatch.setattr(controller.metadata, "distributions", lambda name: [])
    (problem,) = check(cluster_cache_dir=str(tmp_path))
    assert (problem.variable, problem.warning) == ("pip", False)
    assert "-m ensurepip" in problem.fix and "uv pip install" in problem.fix
    (problem,) = check(cluster_cache_dir=str(tmp_path), cluster_bundle="/srv/bundle")
    assert problem.warning
    (tmp_path / "wheels").mkdir()
    (problem,) = check(cluster_cache_dir=str(tmp_path))
    assert problem.warning


def test_pip_is_a_requirement() -> None:
    assert any(line.startswith("pip>=") for line in controller.REQUIREMENTS.read_text().splitlines())


def test_an_unwritable_directory_is_reported_with_its_variable(tmp_path: Path) -> None:
    (tmp_path / "file").touch(0o777)  # Root can write to every directory, so a file is the obstacle.
    blocked, new = tmp_path / "file/cache", str(tmp_path / "new/cache")
    (problem,) = check(cluster_cache_dir=str(blocked))
    assert problem.variable == "cluster_cache_dir" and "SPARK_HA_CACHE" in problem.fix
    with pytest.raises(ValueError, match="monitoring_dir"):
        controller.require_writable_directory(str(blocked), "monitoring_dir")
    with pytest.raises(artifacts.ArtifactError, match="cluster_cache_dir"), artifacts.cache_lock(blocked, "spark"):
        pass
    assert check(cluster_cache_dir=new) == [] and controller.require_writable_directory(new, "monitoring_dir") == new
