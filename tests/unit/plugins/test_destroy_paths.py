"""Tests of the paths that destroy_paths removes and the paths that it must keep."""

from pathlib import Path
from unittest.mock import Mock

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils import system_directories
from ansible_collections.spark_ha.standalone.plugins.modules import destroy_paths


@pytest.fixture
def opt(tmp_path: Path) -> Path:
    for version in ("spark-4.3.0", "spark-3.5.9"):
        (tmp_path / version / "bin").mkdir(parents=True)
        (tmp_path / version / destroy_paths.MARKER).touch()
    (tmp_path / "spark-2.4-by-hand").mkdir()
    (tmp_path / "hadoop").mkdir()
    (tmp_path / "current").symlink_to("spark-4.3.0")
    return tmp_path


def clear(opt: Path, check_mode: bool = False) -> list[str]:
    removed, kept = destroy_paths.remove_installed_paths([f"{opt}/current", f"{opt}/gone"], [f"{opt}/spark-[0-9]*"], [str(opt)], check_mode)
    assert not kept
    return removed


def test_shared_install_root_keeps_unrelated_directories(opt: Path) -> None:
    expected = [f"{opt}/{name}" for name in ("current", "spark-3.5.9", "spark-4.3.0")]
    assert clear(opt, check_mode=True) == expected
    assert (opt / "spark-4.3.0" / "bin").is_dir()
    assert clear(opt) == expected
    assert sorted(path.name for path in opt.iterdir()) == ["hadoop", "spark-2.4-by-hand"]
    assert clear(opt) == []


@pytest.mark.parametrize("check_mode", [True, False])
def test_emptied_install_root_is_removed(opt: Path, check_mode: bool) -> None:
    (opt / "hadoop").rmdir()
    (opt / "spark-2.4-by-hand").rmdir()
    assert clear(opt, check_mode)[-1] == str(opt)
    assert opt.exists() == check_mode


def test_dangling_symlink_is_removed(tmp_path: Path) -> None:
    (tmp_path / "current").symlink_to("nowhere")
    assert destroy_paths.remove_installed_paths([f"{tmp_path}/current"], [], [], check_mode=False)[0] == [f"{tmp_path}/current"]
    assert not (tmp_path / "current").is_symlink()


@pytest.mark.parametrize(
    "path", ["/", "/opt", "/var/log/", "/usr/../opt", "/usr/local", "/etc", "/var/lib", "/root", "/home/ada", "relative"]
)
def test_system_and_home_directories_are_protected(path: str) -> None:
    assert destroy_paths.is_protected_from_removal(Path(path))


def test_protected_directory_is_kept_and_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(system_directories, "SHARED", frozenset({tmp_path}))
    assert destroy_paths.remove_installed_paths([str(tmp_path)], [], [str(tmp_path)], check_mode=False) == ([], [str(tmp_path)])
    assert tmp_path.is_dir()


def test_mount_point_is_emptied_but_kept(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "app-1").mkdir()
    (tmp_path / "lost+found").mkdir()
    monkeypatch.setattr(Path, "is_mount", lambda path: path == tmp_path)
    assert destroy_paths.remove_installed_paths([str(tmp_path)], [], [], check_mode=False)[0] == [str(tmp_path)]
    assert [path.name for path in tmp_path.iterdir()] == ["lost+found"]
    assert destroy_paths.remove_installed_paths([str(tmp_path)], [], [], check_mode=False)[0] == []


@pytest.mark.parametrize(("check_mode", "left"), [(True, {"ours", "theirs"}), (False, {"theirs"})])
def test_the_module_keeps_foreign_files_and_removes_nothing_in_check_mode(tmp_path, monkeypatch, check_mode, left):
    for name in ("ours", "theirs"):
        (tmp_path / name).touch()
    params = {"paths": [str(tmp_path)], "installed": [], "emptied": [], "shared": [], "keep": [f"{tmp_path}/theirs"], "stopped": []}
    monkeypatch.setattr(destroy_paths, "AnsibleModule", lambda **_: Mock(params=params, check_mode=check_mode))
    destroy_paths.main()
    assert {path.name for path in tmp_path.iterdir()} == left


def test_a_kept_link_does_not_redirect_the_removal_to_a_system_directory(opt, monkeypatch):
    monkeypatch.setattr(system_directories, "SHARED", frozenset({opt / "spark-4.3.0"}))
    assert destroy_paths.remove_installed_paths([f"{opt}/current"], [], [], True, [f"{opt}/current/"])[0] == []
