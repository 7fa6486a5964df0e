"""Content reaches the disk before the marker file or the name that makes a later run skip its installation."""

import errno
import os
import pwd
import shutil
import subprocess
import sys
import tarfile
from pathlib import Path
from types import SimpleNamespace

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils import atomic_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.install import files_plan, unpack
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads import artifacts
from ansible_collections.spark_ha.standalone.plugins.modules import (
    destroy_paths,
    installed_versions,
    python_environments,
    sparkd_install,
    ssh_user_key,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software import runtimes

INTERPRETER = f"3.11-x86_64 {os.path.realpath(sys.executable)}"


class Flushes:
    """Records the inodes that are flushed before and after `marker` exists."""

    def __init__(self, monkeypatch, marker):
        self.marker = marker
        self.before = set()
        self.after = set()
        monkeypatch.setattr(os, "fsync", self._record)

    def _record(self, descriptor):
        flushed = self.after if self.marker.exists() else self.before
        flushed.add(os.fstat(descriptor).st_ino)

    def assert_order(self, *content):
        assert [path for path in (*content, self.marker) if path.stat().st_ino not in self.before] == []
        assert self.marker.parent.stat().st_ino in self.after


def tree(root):
    return [path for path in (root, *root.rglob("*")) if not path.is_symlink()]


def fake_module(**params):
    def run_command(command, check_rc=False):
        done = subprocess.run(command, check=check_rc, capture_output=True, text=True)
        return done.returncode, done.stdout, done.stderr

    return SimpleNamespace(params=params, check_mode=False, _diff=False, run_command=run_command)


@pytest.fixture
def dest(tmp_path):
    return tmp_path / "opt" / f"{python_environments.PREFIX}1"


@pytest.fixture
def params(tmp_path, dest):
    """The arguments that install a small archive in `dest`."""
    source = tmp_path / "source"
    (source / "lib").mkdir(parents=True)
    (source / "lib/sample.py").write_text("VALUE = 1\n")
    (source / "lib/dangling").symlink_to("missing")
    (source / "bin").mkdir()
    (source / "bin/java").touch(0o755)
    archive = tmp_path / "sample.tar"
    with tarfile.open(archive, "w") as tar:
        tar.add(source, ".")
    return {"dest": str(dest), "sha256": artifacts.file_digest(archive), "candidates": [str(archive)], "strip_components": 0}


def test_an_archive_is_flushed_before_it_gets_its_name(monkeypatch, params, dest):
    flushes = Flushes(monkeypatch, dest)
    unpack.install_archive(params, False)
    flushes.assert_order(*tree(dest))


def test_a_failed_flush_installs_nothing(monkeypatch, params, dest):
    def fail(_path):
        raise OSError(errno.EIO, "disk failure")

    monkeypatch.setattr(atomic_files, "sync_file", fail)
    with pytest.raises(OSError, match="disk failure"):
        unpack.install_archive(params, False)
    assert list(dest.parent.iterdir()) == []


@pytest.mark.parametrize("content", [b"", b"\0" * 65, b"\xff"])
def test_a_damaged_marker_causes_a_new_installation(params, dest, content):
    dest.mkdir(parents=True)
    (dest / unpack.MARKER).write_bytes(content)
    unpack.install_archive(params, False)
    assert (dest / "lib/sample.py").exists()


def test_sparkd_is_flushed_before_it_is_marked_as_compiled_and_not_again(monkeypatch, params, dest):
    monkeypatch.setattr(sparkd_install, "apply_plan", lambda *_: files_plan.Outcome())
    module = fake_module(**params, home=str(dest.parent / "current"), python=sys.executable)
    flushes = Flushes(monkeypatch, dest / ".compiled")
    sparkd_install.install_and_activate_sparkd(module)
    flushes.assert_order(*tree(dest / "lib/__pycache__"))
    rerun = Flushes(monkeypatch, dest)
    assert not sparkd_install.install_and_activate_sparkd(module)["changed"]
    assert not rerun.after


def test_an_interrupted_environment_is_compiled_again_and_flushed_before_its_marker(monkeypatch, params, dest):
    unpack.install_archive(params, False)
    python_environments.finalize_virtual_environment(fake_module(), dest, INTERPRETER)
    (dest / python_environments.STAMP).unlink()
    [bytecode] = dest.rglob("*.pyc")
    size = bytecode.stat().st_size
    os.truncate(bytecode, size // 2)
    flushes = Flushes(monkeypatch, dest / python_environments.STAMP)
    python_environments.finalize_virtual_environment(fake_module(), dest, INTERPRETER)
    flushes.assert_order(*tree(dest))
    assert bytecode.stat().st_size == size


def test_an_environment_is_incomplete_during_a_relink_and_a_removal(params, dest):
    def states():
        report = python_environments.collect_environment_state(fake_module(locks=False), dest.parent, INTERPRETER)
        return [state for state in ("installed", "linked", "complete") if report[state]]

    unpack.install_archive(params, False)
    (dest / python_environments.STAMP).write_text(INTERPRETER)
    assert states() == ["installed", "linked", "complete"]
    with pytest.raises(subprocess.CalledProcessError):
        python_environments.finalize_virtual_environment(fake_module(), dest, "3.11-x86_64 false")
    assert states() == ["installed", "linked"]
    unpack.mark_incomplete(dest)
    assert states() == ["installed"]


def prune(monkeypatch, dest):
    module = fake_module(root=dest.parent, prefix=python_environments.PREFIX, wanted=[], keep=0, elsewhere={}, dry_run=False)
    monkeypatch.setattr(installed_versions, "AnsibleModule", lambda **_: module)
    installed_versions.main()


def destroy(_monkeypatch, dest):
    destroy_paths.remove_installed_paths([], [str(dest)], [], False)


@pytest.mark.parametrize("remove", [prune, destroy])
def test_an_interrupted_removal_leaves_no_valid_installation(monkeypatch, params, dest, remove):
    unpack.install_archive(params, False)
    marker = dest / unpack.MARKER
    os.utime(marker, (1, 1))
    flushes = Flushes(monkeypatch, marker)
    with monkeypatch.context() as patch:
        patch.setattr(shutil, "rmtree", lambda *_, **__: sys.exit())
        with pytest.raises(SystemExit):
            remove(patch, dest)
    assert marker.stat().st_ino in flushes.after
    assert marker.stat().st_mtime == 1
    assert unpack.install_archive(params, False)["changed"]


def test_a_download_is_flushed_before_its_record_and_not_again(monkeypatch, tmp_path, params):
    arguments = (tmp_path / "cache", [Path(params["candidates"][0]).as_uri()], params["sha256"])
    flushes = Flushes(monkeypatch, tmp_path / "cache/sample.tar.json")
    artifacts.fetch_into_cache(*arguments)
    flushes.assert_order(tmp_path / "cache/sample.tar")
    rerun = Flushes(monkeypatch, tmp_path)
    artifacts.fetch_into_cache(*arguments)
    assert not rerun.after


def test_a_configuration_file_is_flushed_only_when_it_is_written(monkeypatch, tmp_path):
    plan = [files_plan.Wanted(tmp_path / "myid", content="1\n", owner=tmp_path.owner(), group=tmp_path.group())]
    flushes = Flushes(monkeypatch, tmp_path / "myid")
    files_plan.apply_plan(plan, check=True)
    assert not flushes.before
    files_plan.apply_plan(plan, check=False)
    flushes.assert_order()
    rerun = Flushes(monkeypatch, tmp_path)
    files_plan.apply_plan(plan, check=False)
    assert not rerun.after


def test_an_ssh_key_is_flushed_before_it_gets_its_name(monkeypatch, tmp_path):
    key = tmp_path / "id_ed25519"
    flushes = Flushes(monkeypatch, key)
    ssh_user_key.create_key(pwd.getpwuid(os.getuid()), key, "ed25519", "")
    flushes.assert_order(key.with_suffix(".pub"))


def run_with_sync(command, directory, script):
    """Run a shell command in `directory`, with a script in place of the program sync, and return the exit code."""
    # Without --data, the sync of Rust's coreutils flushes all file systems.
    (directory / "sync").write_text(f'#!/bin/sh\n[ "$1" = --data ] || exit 2\nshift\n{script}\n')
    (directory / "sync").chmod(0o755)
    return subprocess.run(["/bin/sh", "-c", command], cwd=directory, env={"PATH": f"{directory}:/usr/bin:/bin"}, check=False).returncode


def test_a_runtime_has_its_name_only_while_it_is_complete_on_disk(tmp_path, params, dest):
    command = runtimes.unpack_command(params["candidates"][0], params["sha256"], str(dest), "java")
    assert run_with_sync(command, tmp_path, "exit 1") != 0
    assert not dest.exists()
    assert run_with_sync(command, tmp_path, f'log=before; [ -e "{dest}" ] && log=after; stat -c %i "$@" >>$log') == 0
    assert set((tmp_path / "before").read_text().split()) == {str(path.stat().st_ino) for path in tree(dest)}
    assert int((tmp_path / "after").read_text()) == dest.parent.stat().st_ino
    assert run_with_sync(runtimes.atomic_remove_command(str(dest)), tmp_path, "find opt -name java >remaining") == 0
    assert (tmp_path / "remaining").read_text() == "opt/.unpack-discarded/bin/java\n"
    assert list(dest.parent.iterdir()) == []
