"""The installer's steps for directories on which root has no privileges, as on NFS with root_squash."""

import grp
import json
import os
import pwd
import stat
import subprocess
from pathlib import Path
from typing import Any

import pytest
from ansible.module_utils.testing import patch_module_args
from support.squashed_root import squash_root

from ansible_collections.spark_ha.standalone.plugins.module_utils import mounts
from ansible_collections.spark_ha.standalone.plugins.module_utils.install import files_plan, master_state
from ansible_collections.spark_ha.standalone.plugins.module_utils.untrusted_files import switch_effective_user
from ansible_collections.spark_ha.standalone.plugins.module_utils.verify import probe
from ansible_collections.spark_ha.standalone.plugins.modules import cluster_probe, destroy_paths

OWNER = pwd.getpwnam("daemon")
#: OWNER is not a member of this group, as on a server that lacks the membership.
GROUP = grp.getgrnam("bin")
OTHER = pwd.getpwnam("bin")
NOBODY = 65534
CORRECT = (OWNER.pw_uid, GROUP.gr_gid, 0o3770)


@pytest.fixture
def export(other_users) -> Path:
    return Path(other_users.directory)


def make_directory(path: Path, uid: int, mode: int, gid: int = OWNER.pw_gid) -> Path:
    path.mkdir()
    os.chown(path, uid, gid)
    path.chmod(mode)
    return path


def attributes(path: Path) -> tuple[int, int, int]:
    found = path.stat()
    return found.st_uid, found.st_gid, stat.S_IMODE(found.st_mode)


def apply_as_root(path: Path, check: bool = False, **more: Any) -> bool:
    entry = {"path": str(path), "state": "directory", "owner": OWNER.pw_name, "group": GROUP.gr_name, "mode": "3770"}
    return bool(files_plan.apply_plan([files_plan.parse_entry({**entry, "keep": True, "shared": True, **more})], check).changed)


def apply(path: Path, check: bool = False, **more: Any) -> bool:
    with squash_root():
        return apply_as_root(path, check, **more)


def run_printed_command(message: object) -> None:
    subprocess.run(["sh", "-ec", str(message).rpartition(": ")[2]], check=True)


def test_root_creates_a_local_directory(export: Path) -> None:
    assert apply_as_root(export / "a/tables")
    assert attributes(export / "a/tables") == CORRECT
    assert attributes(export / "a") == (0, 0, 0o755)
    assert not list(export.glob(".spark-ha*"))


@pytest.mark.parametrize(("uid", "mode"), [(OWNER.pw_uid, 0o750), (OTHER.pw_uid, 0o1777)])
def test_the_owner_creates_the_directory(export: Path, uid: int, mode: int) -> None:
    parent = make_directory(export / "data", uid, mode)
    path = parent / "a/tables"
    assert apply(path, check=True) and not list(parent.iterdir())
    assert apply(path)
    assert attributes(path) == CORRECT
    assert [(entry.name, entry.owner()) for entry in parent.iterdir()] == [("a", OWNER.pw_name)]
    assert not apply(path) and not apply(path, check=True)


@pytest.mark.parametrize("keep", [True, False])
@pytest.mark.parametrize("check", [True, False])
def test_a_correct_directory_below_a_private_parent_is_unchanged(export: Path, keep: bool, check: bool) -> None:
    path = make_directory(make_directory(export / "data", OWNER.pw_uid, 0o750) / "tables", OWNER.pw_uid, 0o3770, GROUP.gr_gid)
    assert not apply(path, check, keep=keep)


@pytest.mark.parametrize("uid", [OTHER.pw_uid, 0], ids=["root cannot create", "root cannot change the owner"])
def test_the_error_has_the_command_that_creates_the_directory(export: Path, uid: int) -> None:
    parent = make_directory(export / "my data", uid, 0o755)
    with pytest.raises(files_plan.PlanError, match=f"install -d -o {OWNER.pw_uid} -g {GROUP.gr_gid} -m 3770 ") as error:
        apply(parent / "a/tables")
    assert not list(parent.iterdir())
    run_printed_command(error.value)
    assert not apply(parent / "a/tables", keep=False)


def test_a_failed_creation_leaves_nothing(export: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def deny(*_: object) -> None:
        raise PermissionError

    parent = make_directory(export / "data", OWNER.pw_uid, 0o750)
    monkeypatch.setattr(os, "fchown", deny)
    with pytest.raises(files_plan.PlanError, match="install -d"):
        apply(parent / "a/tables")
    assert not list(parent.iterdir())


def test_the_remains_of_a_squashed_root_are_rejected(export: Path) -> None:
    path = make_directory(export / "tables", NOBODY, 0o755, NOBODY)
    assert apply(path, check=True)
    with pytest.raises(files_plan.PlanError, match="has the uid 65534") as error:
        apply(path)
    run_printed_command(error.value)
    assert attributes(path) == CORRECT


@pytest.mark.parametrize(("uid", "mode"), [(NOBODY, 0o1777), (OTHER.pw_uid, 0o755)])
def test_an_administrators_directory_is_kept(export: Path, uid: int, mode: int) -> None:
    assert not apply(make_directory(export / "tables", uid, mode))


def test_the_owner_corrects_the_group_and_the_mode(export: Path) -> None:
    path = make_directory(export / "recovery", OWNER.pw_uid, 0o700)
    assert apply(path, check=True, keep=False) and attributes(path) != CORRECT
    assert apply(path, keep=False) and attributes(path) == CORRECT


def test_the_error_names_a_parent_that_is_closed_to_the_owner(export: Path) -> None:
    parent = make_directory(export / "data", OTHER.pw_uid, 0o700)
    with pytest.raises(files_plan.PlanError, match=f"chmod o[+]x {parent}$"):
        apply(parent / "a/tables")


def test_the_link_of_another_user_is_rejected(export: Path) -> None:
    (export / "link").symlink_to(make_directory(export / "target", OWNER.pw_uid, 0o755))
    os.lchown(export / "link", OTHER.pw_uid, OTHER.pw_gid)
    with pytest.raises(files_plan.PlanError, match="root does not follow it"):
        apply(export / "link/tables")


def test_check_mode_needs_no_account(export: Path) -> None:
    assert apply(export / "tables", check=True, owner="no-such-user")


@pytest.mark.parametrize(
    ("path", "server", "expected"),
    [
        ("/mnt/my data/a/b", "NFS server files ", "/export/my data/a/b"),
        ("/mnt/six/a", "NFS server [fd00::1] ", "/a"),
        ("/mnt/my data/disk/a", "the file server,", "/mnt/my data/disk/a"),
    ],
)
def test_a_path_is_translated_to_the_servers_path(tmp_path: Path, path: str, server: str, expected: str) -> None:
    lines = [
        "1 0 8:1 / / rw - ext4 /dev/sda1 rw",
        r"2 1 0:50 / /mnt/my\040data rw - autofs systemd-1 rw",
        r"3 2 0:51 / /mnt/my\040data rw shared:1 - nfs4 files:/export/my\040data rw",
        r"4 3 8:2 / /mnt/my\040data/disk rw - ext4 /dev/sda2 rw",
        "5 1 0:52 / /mnt/six rw - nfs [fd00::1]:/ rw",
    ]
    (tmp_path / "mountinfo").write_text("\n".join(lines))
    location = mounts.locate_on_file_server(Path(path), tmp_path / "mountinfo")
    assert location.path == expected and server in location.instruction


def test_the_masters_user_checks_the_owners_of_the_recovery_files(export: Path) -> None:
    source = master_state.Layout(OTHER.pw_name, GROUP.gr_name, export, export)
    target = master_state.Layout(OWNER.pw_name, GROUP.gr_name, export, export)
    recovery = make_directory(export / "recovery", OWNER.pw_uid, 0o750)
    make_directory(recovery / "drivers", OTHER.pw_uid, 0o750)
    with squash_root():
        assert master_state.change_file_owners(str(recovery), source, target, check=True)
        with pytest.raises(master_state.TransferError) as error:
            master_state.change_file_owners(str(recovery), source, target, check=False)
    run_printed_command(error.value)
    with squash_root():
        assert not master_state.change_file_owners(str(recovery), source, target, check=False)


def test_destroy_warns_about_a_closed_recovery_directory(
    export: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    recovery = make_directory(export / "recovery", OWNER.pw_uid, 0o750)
    (recovery / "cluster").touch()
    (export / "unit").touch()
    warnings: list[str] = []
    monkeypatch.setattr(destroy_paths.AnsibleModule, "warn", staticmethod(warnings.append))
    arguments = {"paths": [str(recovery), f"{export}/unit"], "shared": [str(recovery)]}
    with patch_module_args(arguments), squash_root(), pytest.raises(SystemExit):
        destroy_paths.main()
    assert json.loads(capsys.readouterr().out)["removed"] == [f"{export}/unit"]
    run_printed_command(*warnings)
    assert not list(recovery.iterdir())


def test_the_status_checks_the_event_log_marker_as_the_spark_user(export: Path) -> None:
    marker = make_directory(export / "data", OWNER.pw_uid, 0o700) / "marker"
    assert cluster_probe.probe_marker_file(str(marker), OWNER.pw_name, 30) is False
    marker.touch()
    assert cluster_probe.probe_marker_file(str(marker), OWNER.pw_name, 30) is True
    assert cluster_probe.probe_marker_file(str(marker), OTHER.pw_name, 30) is False
    with switch_effective_user(OTHER):
        assert cluster_probe.probe_marker_file(str(marker), OWNER.pw_name, 30) is None


def test_the_verification_notices_a_changed_warehouse_below_a_private_parent(export: Path) -> None:
    path = make_directory(make_directory(export / "data", OWNER.pw_uid, 0o750) / "tables", OWNER.pw_uid, 0o3770)
    request = probe.Request(OWNER.pw_name, str(export), str(export), warehouse=str(path))
    with squash_root():
        before = probe.installation_fingerprint(request)
    path.chmod(0o500)
    with squash_root():
        assert probe.installation_fingerprint(request) != before


@pytest.mark.parametrize(
    ("groups_on_server", "mode", "warns"), [([GROUP.gr_gid], 0o3770, False), ([], 0o3770, True), ([], 0o3777, False), ([], 0o700, False)]
)
def test_the_verification_warns_about_an_ignored_membership(
    export: Path, monkeypatch: pytest.MonkeyPatch, groups_on_server: list[int], mode: int, warns: bool
) -> None:
    path = make_directory(export / "tables", OWNER.pw_uid, mode, GROUP.gr_gid)
    monkeypatch.setattr(probe, "_list_group_members", {GROUP.gr_gid: ["ada"]}.get)
    monkeypatch.setattr(probe, "find_account", lambda name: probe.Account(name, 1501, 1501, groups_on_server, "/"))
    verification = probe.Verification(probe.Request("spark", "", str(export), warehouse=str(path)))
    verification._check_group_can_enter_warehouse(probe.Account("spark", OWNER.pw_uid, OWNER.pw_gid, (), "/"))
    assert [warning.partition(" cannot")[0] for warning in verification.found.warnings] == (["ada"] if warns else [])
    assert verification.complete != warns
