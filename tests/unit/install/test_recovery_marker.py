"""Only the first master marks an empty recovery directory, and a master's unit does not start without the marker file."""

import getpass
import json
import shlex
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible.module_utils.testing import patch_module_args
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.quoting import quote_unit_script
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.unit_paths import RECOVERY_MARKER
from ansible_collections.spark_ha.standalone.plugins.modules import recovery_marker


def mark(directory: Path, capsys: pytest.CaptureFixture[str], **more: Any) -> dict[str, Any]:
    arguments = {"directory": str(directory), "user": getpass.getuser(), "group": "root", **more}
    with patch_module_args(arguments), pytest.raises(SystemExit):
        recovery_marker.main()
    return dict(json.loads(capsys.readouterr().out))


def test_other_masters_need_the_marker_of_the_first_master(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert "does not share" in mark(tmp_path, capsys)["msg"]
    assert mark(tmp_path, capsys, create=True, _ansible_check_mode=True)["changed"]
    assert not list(tmp_path.iterdir())
    assert [mark(tmp_path, capsys, create=create)["changed"] for create in (True, True, False)] == [True, False, False]


def test_any_master_marks_an_existing_cluster(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "cluster").write_text('{"cluster_id": "abc"}')
    assert mark(tmp_path, capsys)["changed"]
    assert (tmp_path / RECOVERY_MARKER).exists()


def test_the_unit_fails_without_the_marker(tmp_path: Path) -> None:
    marker = tmp_path / "my recovery"
    guard = yaml.safe_load((ROOT / "roles/spark_master/vars/main.yml").read_text())["_spark_master_guard"]
    command = shlex.split(quote_unit_script(guard.replace("sleep 2", "true"), marker=marker))
    failed = subprocess.run(command, capture_output=True, text=True, check=False)
    assert failed.returncode == 1 and f"{marker} is missing" in failed.stderr
    marker.touch()
    subprocess.run(command, check=True)
