"""The ssh modules work in a home directory whose owner may create symlinks there."""

import os
import pwd
import stat
from pathlib import Path

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.topology import user_files

NOBODY = pwd.getpwnam("nobody")


def test_a_file_is_private_and_replaced_atomically(tmp_path: Path) -> None:
    file = tmp_path / ".ssh" / "authorized_keys"
    user_files.write_user_file(file, "one\n")
    user_files.write_user_file(file, "two\n")
    assert user_files.read_user_file(file) == "two\n"
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    assert stat.S_IMODE(file.parent.stat().st_mode) == 0o700
    assert list(file.parent.iterdir()) == [file]
    assert user_files.read_user_file(tmp_path / "none") == ""


def test_a_users_symlink_cannot_redirect_root(other_users) -> None:
    secret, home = other_users.directory / "root", other_users.directory / "home"
    secret.mkdir(0o700)
    home.mkdir()
    (secret / "shadow").write_text("secret")
    (secret / "shadow").chmod(0o600)
    os.chown(home, NOBODY.pw_uid, NOBODY.pw_gid)
    (home / ".ssh").symlink_to(secret)
    (home / "known_hosts").symlink_to(secret / "shadow")
    with user_files.switch_effective_user(NOBODY):
        with pytest.raises(PermissionError):
            user_files.write_user_file(home / ".ssh" / "authorized_keys", "x")
        with pytest.raises(PermissionError):
            user_files.read_user_file(home / "known_hosts")
    assert (os.geteuid(), os.getegid()) == (0, 0)
    assert [path.name for path in secret.iterdir()] == ["shadow"]
    assert secret.stat().st_uid == 0
