"""Each guard of destroy_paths prevents a deletion. All paths, link targets and fake system directories are inside tmp_path."""

import os
import subprocess
from pathlib import Path

import pytest
from support.other_users import NOBODY

from ansible_collections.spark_ha.standalone.plugins.module_utils import system_directories
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership.host import Host
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership.takeover import LOCAL_BACKUPS
from ansible_collections.spark_ha.standalone.plugins.modules import destroy_paths, host_ownership


def clear(paths=(), emptied=(), keep=(), check_mode=False):
    removed, _ = destroy_paths.remove_installed_paths(list(map(str, paths)), [], list(map(str, emptied)), check_mode, keep)
    return removed


@pytest.fixture
def data(tmp_path):
    """A directory with one file."""
    (tmp_path / "data").mkdir()
    (tmp_path / "data/file").touch()
    return tmp_path / "data"


@pytest.fixture
def link(tmp_path, data):
    (tmp_path / "link").symlink_to(data)
    return tmp_path / "link"


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to other users")
@pytest.mark.parametrize("check_mode", [True, False])
def test_a_kept_link_is_followed_only_if_root_owns_it(link, data, check_mode):
    os.lchown(link, NOBODY, NOBODY)
    assert clear([link], keep=[f"{link}/"], check_mode=check_mode) == []
    assert (data / "file").exists()

    os.lchown(link, 0, 0)
    assert clear([link], keep=[f"{link}/"], check_mode=check_mode) == [f"{link}/file"]
    assert (data / "file").exists() == check_mode


def test_a_system_directory_is_recognized_behind_a_linked_parent(tmp_path, data, monkeypatch):
    monkeypatch.setattr(system_directories, "SHARED", frozenset({data.resolve()}))
    (tmp_path / "alias").symlink_to(tmp_path)
    assert clear([tmp_path / "alias/data"]) == []
    assert (data / "file").exists()


def test_a_relative_path_is_kept(tmp_path, data, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert clear(["data"]) == []
    assert (data / "file").exists()


@pytest.mark.parametrize("is_mount", [True, False], ids=["mount point", "kept directory"])
def test_an_emptied_directory_keeps_takeover_backups_and_recovered_files(data, monkeypatch, is_mount):
    monkeypatch.setattr(Path, "is_mount", lambda path: is_mount and path == data)
    (data / LOCAL_BACKUPS).mkdir()
    (data / "lost+found").mkdir()
    clear([data], keep=[] if is_mount else [f"{data}/"])
    assert {path.name for path in data.iterdir()} == {LOCAL_BACKUPS, "lost+found"}


def test_a_path_inside_a_kept_tree_is_kept(data):
    assert clear([data / "file"], keep=[str(data)]) == []
    assert (data / "file").exists()


def test_an_empty_install_root_stays_if_it_is_a_link_a_mount_point_or_kept(data, link, monkeypatch):
    (data / "file").unlink()
    assert clear(emptied=[link]) == []
    assert clear(emptied=[data], keep=[f"{data}/"]) == []
    monkeypatch.setattr(Path, "is_mount", lambda path: path == data)
    assert clear(emptied=[data]) == []
    assert link.is_dir()


def test_a_link_that_resembles_a_mount_point_is_removed_without_its_target(data):
    # Python 3.11 reports a link as a mount point if the target is on another file system or, as here, is the link's own directory.
    link = data / "link"
    link.symlink_to(data)
    assert clear([link]) == [str(link)]
    assert [path.name for path in data.iterdir()] == ["file"]


def test_check_mode_reports_no_change_for_an_emptied_mount_point(tmp_path, monkeypatch):
    monkeypatch.setattr(Path, "is_mount", lambda path: path == tmp_path)
    (tmp_path / "lost+found").mkdir()
    assert clear([tmp_path], check_mode=True) == []


@pytest.fixture(params=["tmpfs", "bind"])
def disk(request, data):
    """A mounted directory below `data`, with one file."""
    disk = data / "disks/first"
    disk.mkdir(parents=True)
    source = ["--bind", disk] if request.param == "bind" else ["-t", "tmpfs", "test"]
    if subprocess.run(["mount", *source, disk], check=False).returncode:
        pytest.skip("not applicable: this user or machine does not allow mounts")
    (disk / "rows").touch()
    yield disk
    subprocess.run(["umount", disk], check=True)


@pytest.mark.parametrize("is_listed", [True, False], ids=["a scratch disk", "a user's mount"])
def test_a_mount_below_a_removed_directory_is_emptied_only_if_it_is_listed(data, disk, is_listed):
    paths = [data, disk] if is_listed else [data]
    assert clear(paths, check_mode=True) == clear(paths)
    assert not (data / "file").exists()
    assert (disk / "rows").exists() != is_listed
    assert destroy_paths.find_kept_mounts(list(map(str, paths))) == ([] if is_listed else [disk])
    assert clear(paths, emptied=[disk]) == []


def test_a_home_that_contains_a_mount_is_kept(tmp_path, data, disk):
    assert not host_ownership.may_remove_home(Host(), str(data), [])
    assert host_ownership.may_remove_home(Host(), str(tmp_path / "other"), [])
