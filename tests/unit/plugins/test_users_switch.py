"""The switch to separate users removes or rejects what earlier jobs have left behind. No test sends a real signal."""

import os
import pwd
import signal
import subprocess
from pathlib import Path
from unittest.mock import Mock

import pytest
import yaml
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.modules import users_switch

UID = 61004
as_root = pytest.mark.usefixtures("other_users")


def account(home: Path, uid: int = UID) -> pwd.struct_passwd:
    return pwd.struct_passwd(("spark", "x", uid, uid, "", str(home), "/bin/bash"))


def create(path: Path, text: str = "") -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    return path


@as_root
@pytest.mark.parametrize("name", ["spool/cron/crontabs/spark", "spool/cron/spark", "spool/cron/atjobs/a01", "lib/systemd/linger/spark"])
def test_scheduled_commands_of_the_account_are_rejected_and_kept(tmp_path: Path, name: str) -> None:
    for other in ("crontabs/root", "atjobs/a02"):
        create(tmp_path / "var/spool/cron" / other)
    assert not users_switch.account_switch_blockers(account(tmp_path), tmp_path)
    os.chown(path := create(tmp_path / "var" / name), UID, UID)
    (problem,) = users_switch.account_switch_blockers(account(tmp_path), tmp_path)
    assert f"mv --backup=numbered {path} /root/" in problem and path.exists()


@pytest.mark.parametrize("how", ["root", "sudo", "su"])
def test_the_account_with_which_ansible_logs_in_is_rejected(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, how: str) -> None:
    monkeypatch.setenv("SUDO_UID", str(UID if how == "sudo" else 1))
    create(tmp_path / "proc/self/loginuid", str(UID if how == "su" else 1))
    (problem,) = users_switch.account_switch_blockers(account(tmp_path, 0 if how == "root" else UID), tmp_path)
    assert "ansible_user" in problem


def test_the_fix_for_a_closed_warehouse_opens_it_and_keeps_its_tables_private(tmp_path: Path) -> None:
    table = create(tmp_path / "ware house/table/part").parent
    table.chmod(0o755)
    table.parent.chmod(0o3770)
    (problem,) = users_switch.warehouse_problems(str(table.parent))
    subprocess.run(["sh", "-c", problem.partition("as root: ")[2]], check=True)
    assert [path.stat().st_mode & 0o7777 for path in (table.parent, table)] == [0o3777, 0o750]
    assert not any(map(users_switch.warehouse_problems, (str(table.parent), str(tmp_path / "missing"), "")))


@as_root
def test_the_signal_is_sent_only_with_the_uid_of_the_account(monkeypatch: pytest.MonkeyPatch) -> None:
    def kill(*arguments: int) -> None:
        assert (os.getresuid(), arguments) == ((UID,) * 3, (-1, signal.SIGKILL))

    monkeypatch.setattr(os, "kill", kill)
    assert users_switch.kill_user_processes(UID) and not users_switch.kill_user_processes(UID + 1)


def test_start_up_files_are_saved_and_replaced_until_none_returns(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    home, kills = tmp_path / "home", []
    for name in (".bashrc", ".ssh/authorized_keys", ".config/systemd/user/a.service", ".aws/credentials", "../skel/.bashrc"):
        create(home / name, name)

    def kill_all(uid: int) -> bool:
        kills.append(uid)
        return len(kills) != 2 or bool(create(home / ".bashrc", "again"))

    monkeypatch.setattr(users_switch, "kill_user_processes", kill_all)
    saved = Path(users_switch.kill_processes_and_reset_dotfiles(account(home, os.geteuid()), tmp_path / "skel"))
    assert {str(path.relative_to(home)): path.read_text() for path in home.rglob("*") if path.is_file()} == {
        ".bashrc": "../skel/.bashrc",
        ".aws/credentials": ".aws/credentials",
        f"{saved.name}/.bashrc": ".bashrc",
        f"{saved.name}/.bashrc.1": "again",
        f"{saved.name}/.ssh-authorized_keys": ".ssh/authorized_keys",
        f"{saved.name}/.config-systemd/user/a.service": ".config/systemd/user/a.service",
    }
    assert len(kills) == 3
    monkeypatch.setattr(users_switch, "kill_user_processes", lambda _: False)
    with pytest.raises(OSError, match="keep returning"):
        users_switch.kill_processes_and_reset_dotfiles(account(home, os.geteuid()))


def test_the_switch_checks_before_it_changes_a_host_and_resets_after_the_stop() -> None:
    first, *_, last = yaml.safe_load((ROOT / "roles/spark_master/tasks/switch_security.yml").read_text())
    assert first["users_switch"]["user"] == last["users_switch"]["user"] and first["check_mode"] and "check_mode" not in last


@pytest.mark.parametrize(
    ("check_mode", "before", "after", "warehouse", "resets"),
    [
        (False, [], [], [], 1),
        (True, [], [], [], 0),
        (False, ["cron"], [], [], 0),
        (False, [], ["cron"], [], 1),
        (False, [], [], ["mode"], 0),
    ],
)
def test_only_a_real_run_without_problems_resets_the_account(tmp_path, monkeypatch, check_mode, before, after, warehouse, resets):
    module, reset = Mock(params={"user": "spark", "warehouse": ""}, check_mode=check_mode), Mock()
    monkeypatch.setattr(pwd, "getpwnam", lambda _: account(tmp_path))
    monkeypatch.setattr(users_switch, "AnsibleModule", lambda **_: module)
    monkeypatch.setattr(users_switch, "account_switch_blockers", lambda _: after if reset.called else before)
    monkeypatch.setattr(users_switch, "warehouse_problems", lambda _: warehouse)
    monkeypatch.setattr(users_switch, "kill_processes_and_reset_dotfiles", reset)
    monkeypatch.delattr(users_switch, "kill_user_processes")
    users_switch.main()
    assert (reset.call_count, module.fail_json.called) == (resets, bool(before or after or warehouse))
