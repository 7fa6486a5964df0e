"""Blank and missing scratch disks."""

import json
import os
import pwd
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils import mounts
from ansible_collections.spark_ha.standalone.plugins.module_utils.install import prepare_disks, unit_paths
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install import spark_files
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import paths
from sparkd.processes.disk import job_dirs

as_root = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
NOBODY = pwd.getpwnam("nobody").pw_uid


def files(*scratch: Path | str, **probed: Any) -> list[str]:
    """Return the disk record and the script of a secure cluster's worker."""
    variables = dict.fromkeys([*spark_files.PUBLIC_PATHS, "spark_work_dir", "spark_log_dir"], "") | {
        **{"cluster_secure": True, "cluster_is_master": False, "cluster_is_worker": True, "cluster_probed_paths": probed},
        **{"spark_user": "nobody", "spark_group": "root", "spark_submit_group": "root", "spark_daemons": "sparkd"},
        **{"spark_defaults": {}, "spark_local_dir": list(map(str, scratch))},
    }
    return [entry["content"] for entry in spark_files._disk_setup_script_entries(variables)]


@as_root
def test_the_script_restores_directories_and_follows_only_links_of_root(tmp_path: Path) -> None:
    blank, changed, moved, planted, other = (tmp_path / name for name in ("my disk/a/spark", "changed", "moved", "planted", "other"))
    other.mkdir()
    job_dirs.create_dir_with_acl(changed, 12345, job_dirs.WRITE)
    moved.symlink_to("disk2/spark")
    planted.symlink_to(other)
    os.lchown(planted, NOBODY, -1)
    record, script = files(planted, planted / "below", blank, changed, moved)
    (tmp_path / "record").write_text(record)
    script = script.replace(mounts.DISK_RECORD, str(tmp_path / "record"))
    done = subprocess.run([sys.executable, "-IS", "-"], input=script, text=True, capture_output=True, check=True, umask=0o077)
    for path in (blank, changed, moved):
        assert (path.stat().st_uid, path.stat().st_mode) == (NOBODY, 0o41770) and "posix_acl" not in str(os.listxattr(path))
    assert blank.parent.stat().st_mode == 0o40755
    assert other.stat().st_uid == 0 and not list(other.iterdir()) and done.stderr.count("does not follow") == 2


@as_root
@pytest.mark.parametrize("name", ["", "spark"])
def test_only_root_can_write_below_an_empty_mount_point(tmp_path: Path, name: str) -> None:
    os.chown(tmp_path, NOBODY, -1)
    tmp_path.chmod(0o777)
    assert (
        len(prepare_disks.prepare_directories(json.loads(files(tmp_path / name)[0])["directories"], {str(tmp_path / name): str(tmp_path)}))
        == 1
    )
    assert (tmp_path.stat().st_uid, tmp_path.stat().st_mode, list(tmp_path.iterdir())) == (0, 0o40755, [])


def test_a_disk_that_was_mounted_by_hand_stays_expected(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mounts, "DISK_RECORD", str(tmp_path / "record"))
    (tmp_path / "fstab").write_text("LABEL=b /b ext4 nofail 0 0\n")
    for mounted in (["/", "/a", "/b"], ["/"]):
        table, expected = {point: {"type": "ext4"} for point in mounted}, mounts.configured_mount_points(tmp_path)
        probed = {path: mounts.find_path_file_system(path, table, expected) for path in ("/a/s", "/b/s", "/c/s")}
        (tmp_path / "record").write_text(files(*probed, **probed)[0])
        assert mounts.directories_on_missing_disks(tmp_path, tmp_path / "no-mounts") == {"/a/s": "/a", "/b/s": "/b"}


def test_only_the_work_directory_is_required() -> None:
    variables = {"spark_local_dir": ["/mnt/my disk-1"], "spark_work_dir": "/mnt/work"}
    found = unit_paths.unit_sandbox_settings(variables, "worker")
    assert (found["mounts"], found["scratch_units"]) == (["/mnt/work"], [r"mnt-my\x20disk\x2d1.mount", "mnt.mount"])
    for use in unit_paths.list_service_paths(variables, "worker"):
        facts = {"paths": {use.path: mounts.find_path_file_system(use.path, {"/": {}}, {"/mnt": "/etc/fstab"})}, "denied": {}}
        problem = paths._probed_path_problem(use, "spark", facts)
        assert problem and problem.warning == (use.variable == "spark_local_dir")
