"""Root reads and removes paths in directories that a job can change."""

import base64
import hashlib
import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from support.project import ROOT, as_ansible

from ansible_collections.spark_ha.standalone.plugins.module_utils import untrusted_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.install import master_state, quoting
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes import security_probe
from ansible_collections.spark_ha.standalone.plugins.module_utils.services import daemon_process, journal, unit, unit_rules
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit_rules import Unit
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology import user_files
from ansible_collections.spark_ha.standalone.plugins.modules import destroy_paths, drill_collect, drill_wait

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to other users")
JOB = 65534
SECRET = '{"identity": "hidden"}'


@pytest.fixture
def job(tmp_path: Path) -> Path:
    """Return a job's directory with links to the private directory of root, a FIFO, a huge file and a regular file."""
    private, directory = tmp_path / "private", tmp_path / "job"
    for path in (private, directory):
        path.mkdir()
    (private / "ca.key").write_text(SECRET)
    (directory / "link").symlink_to(private / "ca.key")
    (directory / "way").symlink_to(private)
    (directory / "file").write_text("text")
    (directory / "huge").touch()
    os.truncate(directory / "huge", 65 << 20)
    os.mkfifo(directory / "fifo")
    for path in (directory, *directory.iterdir()):
        os.lchown(path, JOB, JOB)
    return directory


def read_with_module(path: Path) -> Any:
    given = json.dumps({"ANSIBLE_MODULE_ARGS": {"src": str(path)}})
    command = [sys.executable, "-c", as_ansible("untrusted_file")]
    return json.loads(subprocess.run(command, input=given, capture_output=True, text=True, check=False).stdout)


@pytest.mark.parametrize(
    ("name", "reason"),
    [("link", "not a regular file"), ("way/ca.key", "does not follow it"), ("fifo", "not a regular file"), ("huge", "larger than")],
)
def test_no_reader_trusts_a_path_of_a_job(job: Path, name: str, reason: str, monkeypatch: pytest.MonkeyPatch) -> None:
    path = job / name
    assert reason in read_with_module(path)["msg"]
    assert unit.file_sha256(str(path)) is None
    request = {"defaults_file": "/missing", "zoo_cfg": "", "account": {}, "place_files": [str(path)], "secrets_dir": "", "state_dir": ""}
    assert security_probe.probe_security_settings(request)["store"] == ""
    monkeypatch.setattr(daemon_process, "detect_daemon_implementation", lambda _: "sparkd")
    assert daemon_process.read_recovery_mode(os.getpid(), str(path)) == "NONE"
    if name != "huge":
        assert drill_collect.read_and_compress_file(str(path), 100) is None
        assert drill_wait.read_last_lines(path, 100) == drill_wait.read_first_and_last_lines(path, 100) == []


def test_a_regular_file_and_an_administrators_links_are_read(job: Path) -> None:
    assert base64.b64decode(read_with_module(job / "file")["content"]) == b"text"
    (job.parent / "link").symlink_to("job/file")
    for name in ("way", "link"):
        os.lchown(job / name, 0, 0)
    assert untrusted_files.read_bytes(job.parent / "link") == b"text"
    assert untrusted_files.read_text_or_empty(job / "way/ca.key") == SECRET
    # The job could have renamed this link.
    assert untrusted_files.read_text_or_empty(job / "link") == ""


def test_a_file_that_becomes_a_fifo_after_the_check_is_rejected(job: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    regular = (job / "file").stat()
    with monkeypatch.context() as patch, pytest.raises(untrusted_files.UntrustedError):
        patch.setattr(os, "stat", lambda *_, **__: regular)
        untrusted_files.open_file(job / "fifo")


def test_root_hashes_only_the_paths_that_the_unit_file_names(job: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    watched, definition = job.parent / "50% settings", job.parent / "x.service"
    watched.write_text("a")
    definition.write_text(f"ExecStartPre=sha256sum '{job.parent}/50%% settings'\n")
    paths = (watched, job.parent / "private/ca.key", job / "fifo")
    (job / "stamp").write_text("".join(f"{hashlib.sha256(b'a').hexdigest()}  {path}\n" for path in paths))
    hashed: list[str] = []
    monkeypatch.setattr(unit, "file_sha256", lambda path: hashed.append(path) or hashlib.sha256(b"a").hexdigest())
    running = Unit(active_state="active", fragment_path=str(definition))

    def stale(stamp: str) -> str:
        return str(
            unit.Service({"unit": "x.service", "health": None, "watch": str(job / stamp), "name": ""}, []).find_restart_reason(running)
        )

    assert (stale("stamp"), hashed) == ("", [str(watched)])
    assert "not recorded" in stale("fifo")


def test_a_link_to_a_directory_redirects_no_removal_change_of_owner_or_search(job: Path) -> None:
    with pytest.raises(PermissionError):
        destroy_paths.remove_or_empty_path(job / "way/ca.key")
    layouts = [master_state.Layout(user, "root", job, job) for user in ("root", "nobody")]
    with pytest.raises(PermissionError):
        master_state.change_file_owners(str(job / "way"), *layouts, check=False)
    assert (job / "way/ca.key").stat().st_uid == 0
    assert journal.read_configured_secrets([str(job / "way")]) == set()


def test_a_fifo_in_the_ssh_directory_is_an_error(job: Path) -> None:
    with pytest.raises(OSError, match="not a regular file"):
        user_files.read_user_file(job / "fifo")


def test_slurp_reads_only_directories_of_root_or_runs_as_the_spark_user() -> None:
    users = {str(path.relative_to(ROOT)) for path in ROOT.glob("roles/*/tasks/*.yml") if "builtin.slurp" in path.read_text()}
    reviewed = (
        "roles/drill/tasks/observe.yml",
        "roles/wordcount/tasks/count.yml",
        "roles/monitoring/",
        "roles/client/",
        "roles/restore/tasks/read_on_master.yml",
    )
    assert [path for path in users if not path.startswith(reviewed)] == []


@pytest.mark.parametrize("path", ["/etc/spark/a.sh", "/srv/my conf/a.sh", '/srv/ada\'s/100%/$x/"ü"/a.sh'])
def test_only_paths_that_the_unit_names_are_hashed_however_they_are_quoted(path):
    unit = quoting.quote_unit_script("sha256sum {files}", files=[path, "/b"])
    assert unit_rules.select_checksums_named_in_unit({path: "1", "/etc/shadow": "2"}, unit) == {path: "1"}
