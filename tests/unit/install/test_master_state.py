"""A master's state changes its directory and its owner when cluster_secure changes."""

import grp
import json
import os
import pwd
import shutil

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import master_state
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.master_state import PLACE_FILE, Layout

pytestmark = pytest.mark.usefixtures("other_users")
OPEN_UNIT = "[Service]\nUser=daemon\n"


@pytest.fixture
def layouts(other_users) -> tuple[Layout, Layout]:
    """Return an open layout with state, and an empty secure layout."""
    root = other_users.directory
    opened, secure = (
        Layout(user, grp.getgrgid(pwd.getpwnam(user).pw_gid).gr_name, root / user, root / f"{user}-secrets")
        for user in ("daemon", "nobody")
    )
    recovery = opened.state_dir / "recovery-sparkd"
    (recovery / "drivers").mkdir(parents=True)
    (recovery / "drivers/1").write_text("queued")
    place = {"identity": f"FILESYSTEM {recovery}", "properties": {"spark.deploy.recoveryDirectory": str(recovery)}}
    (opened.state_dir / PLACE_FILE).write_text(json.dumps(place))
    secure.state_dir.mkdir(0o750)
    for layout in (opened, secure):
        for path in (layout.state_dir, *layout.state_dir.rglob("*")):
            shutil.chown(path, layout.user, layout.group)
    return opened, secure


def test_state_moves_in_both_directions(layouts: tuple[Layout, Layout]) -> None:
    opened, secure = layouts
    for source, target in ((opened, secure), (secure, opened)):
        recovery = target.state_dir / "recovery-sparkd"
        assert master_state.needs_state_move(source, target, target is secure, OPEN_UNIT)
        master_state.move_state(source, target, str(recovery))
        assert (recovery / "drivers/1").read_text() == "queued"
        assert {path.owner() for path in target.state_dir.rglob("*")} == {target.user}
        assert json.loads((target.state_dir / PLACE_FILE).read_text())["identity"] == f"FILESYSTEM {recovery}"
        assert not list(source.state_dir.iterdir())
        assert not master_state.needs_state_move(source, target, target is secure, OPEN_UNIT)


def test_an_interrupted_move_is_repeated(layouts: tuple[Layout, Layout], monkeypatch: pytest.MonkeyPatch) -> None:
    opened, secure = layouts
    with monkeypatch.context() as patch:
        patch.setattr(os, "sync", lambda: 1 / 0)
        with pytest.raises(ZeroDivisionError):
            master_state.move_state(opened, secure, "")
    assert master_state.needs_state_move(opened, secure, True, OPEN_UNIT)
    master_state.move_state(opened, secure, "")
    assert (secure.state_dir / "recovery-sparkd/drivers/1").read_text() == "queued"


@pytest.mark.parametrize("unit", ["", "[Service]\nUser=nobody\n"])
def test_files_of_the_spark_user_are_ignored_unless_the_master_ran_as_that_user(layouts: tuple[Layout, Layout], unit: str) -> None:
    assert not master_state.needs_state_move(*layouts, True, unit)


def test_state_that_destroy_kept_is_moved(layouts: tuple[Layout, Layout]) -> None:
    opened, secure = layouts
    os.chown(opened.state_dir / PLACE_FILE, 0, 0)
    assert not master_state.needs_state_move(opened, secure, True, "[Service]\nUser=nobody\n")
    assert master_state.needs_state_move(opened, secure, True, "")
    master_state.move_state(opened, secure, "")
    assert (secure.state_dir / "recovery-sparkd/drivers/1").read_text() == "queued"
    assert not master_state.needs_state_move(opened, secure, True, "")


def test_a_linked_recovery_directory_is_not_moved(layouts: tuple[Layout, Layout]) -> None:
    opened, secure = layouts
    recovery = opened.state_dir / "recovery-sparkd"
    recovery.symlink_to(recovery.rename(opened.state_dir.parent / "shared"))
    with pytest.raises(master_state.TransferError, match="spark_recovery_directory"):
        master_state.move_state(opened, secure, "")
    assert (recovery / "drivers/1").exists()


def test_another_recovery_directory_only_changes_its_owner(layouts: tuple[Layout, Layout]) -> None:
    opened, secure = layouts
    shared = (opened.state_dir / "recovery-sparkd").rename(opened.state_dir.parent / "shared")
    (shared / "link").symlink_to(opened.state_dir / PLACE_FILE)
    assert master_state.change_file_owners(str(shared), opened, secure, check=True) and shared.owner() == opened.user
    assert master_state.change_file_owners(str(shared), opened, secure, check=False)
    assert {path.owner() for path in (shared, shared / "drivers", shared / "drivers/1")} == {secure.user}
    assert (opened.state_dir / PLACE_FILE).owner() == opened.user
    assert not master_state.change_file_owners(str(shared), opened, secure, check=False)


def test_secure_secrets_are_removed_only_after_the_open_cluster_has_its_own(layouts: tuple[Layout, Layout]) -> None:
    opened, secure = layouts
    for layout, removed in ((secure, False), (opened, True)):
        layout.secrets_dir.mkdir()
        for name in ("cluster.secret", "zookeeper.secret", "rest.key"):
            (layout.secrets_dir / name).touch()
        assert master_state.remove_secure_master_directories(secure, opened, check=False) == removed
        assert secure.secrets_dir.exists() != removed
