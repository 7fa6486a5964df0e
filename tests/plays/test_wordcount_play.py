"""The role `wordcount` uploads its files into a directory that submitted code can change."""

import grp
import json
import os
import pwd
import shutil
from pathlib import Path

import pytest
from playing import ROOT, run

TEXT = "Größe {{ not a template }}\n\nlast line\n\n"


@pytest.fixture
def state(other_users, monkeypatch) -> Path:
    """Return a state directory that belongs to the user daemon."""
    monkeypatch.setenv("ANSIBLE_PYTHON_INTERPRETER", other_users.python)
    shutil.chown(other_users.directory, "daemon")
    return other_users.directory


def upload(folder: Path, state: Path) -> tuple[int, str]:
    (folder / "text.txt").write_text(TEXT)
    variables = {
        **{"ansible_connection": "local", "ansible_python_interpreter": os.environ["ANSIBLE_PYTHON_INTERPRETER"]},
        **{"ansible_become_method": "su", "ansible_become_flags": "-s /bin/sh"},
        **{"spark_user": "daemon", "spark_group": grp.getgrgid(pwd.getpwnam("daemon").pw_gid).gr_name},
        **{"spark_state_dir": str(state), "wordcount_text": str(folder / "text.txt")},
    }
    (folder / "hosts.json").write_text(json.dumps({name: {"hosts": {"w": variables}} for name in ("spark_masters", "spark_workers")}))
    return run(folder / "hosts.json", ROOT / "playbooks/wordcount.yml", "--skip-tags", "wordcount_run")


def test_copies_that_root_owns_are_replaced_once(tmp_path: Path, state: Path) -> None:
    examples = state / "examples"
    examples.mkdir()
    (examples / "text.txt").write_text(TEXT)
    code, output = upload(tmp_path, state)
    assert code == 0, output
    assert {path.name: path.owner() for path in examples.iterdir()} == {"text.txt": "daemon", "wordcount.py": "daemon"}
    assert (examples / "text.txt").read_text() == TEXT
    code, output = upload(tmp_path, state)
    assert code == 0 and "changed=0" in output, output


def test_a_symlink_does_not_give_away_another_directory(tmp_path: Path, state: Path) -> None:
    other = tmp_path / "other"
    other.mkdir()
    (state / "examples").symlink_to(other)
    os.chown(state / "examples", state.stat().st_uid, -1, follow_symlinks=False)
    code, output = upload(tmp_path, state)
    assert code != 0 and "root does not follow it" in output, output
    assert other.owner() == "root" and not list(other.iterdir())
