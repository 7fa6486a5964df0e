"""Directories, files and links in one call."""

import grp
import os
import pwd
from pathlib import Path
from typing import Any

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import files_plan

ME = {"owner": pwd.getpwuid(os.getuid()).pw_name, "group": grp.getgrgid(os.getgid()).gr_name}


def run(entries: list[dict[str, Any]], check: bool = False) -> files_plan.Outcome:
    return files_plan.apply_plan([files_plan.parse_entry({**ME, **entry}) for entry in entries], check)


def names(outcome: files_plan.Outcome) -> list[str]:
    return [Path(path).name for path in outcome.changed]


def test_applying_a_plan_is_idempotent(tmp_path: Path) -> None:
    entries = [
        {"path": f"{tmp_path}/etc", "state": "directory", "mode": "0750"},
        {"path": f"{tmp_path}/etc/workers", "content": "h1\n"},
        {"path": f"{tmp_path}/etc/slaves", "state": "link", "target": "workers"},
        {"path": f"{tmp_path}/old", "state": "absent"},
    ]
    (tmp_path / "old").mkdir()
    assert names(run(entries, check=True)) == ["etc", "workers", "slaves", "old"]
    assert not (tmp_path / "etc").exists()
    assert names(run(entries)) == ["etc", "workers", "slaves", "old"]
    assert (tmp_path / "etc/slaves").read_text() == "h1\n"
    assert (tmp_path / "etc").stat().st_mode & 0o777 == 0o750
    assert names(run(entries)) == []
    assert names(run(entries, check=True)) == []


def test_only_a_mode_that_differs_is_set_and_shown(tmp_path: Path) -> None:
    (tmp_path / "a").write_text("x")
    (tmp_path / "a").chmod(0o666)
    outcome = run([{"path": f"{tmp_path}/a", "content": "x", "mode": "0640"}])
    assert outcome.diff[0]["after"].endswith(" 0640\n")
    assert (tmp_path / "a").stat().st_mode & 0o777 == 0o640


def test_a_failed_validation_preserves_the_old_file(tmp_path: Path) -> None:
    path = tmp_path / "sudoers"
    path.write_text("good\n")
    with pytest.raises(files_plan.PlanError, match="was not written: 'grep -q good %s' rejected the content"):
        run([{"path": str(path), "content": "bad\n", "validate": "grep -q good %s"}])
    assert [entry.name for entry in tmp_path.iterdir()] == ["sudoers"]
    assert path.read_text() == "good\n"


def test_a_failed_validation_does_not_quote_a_secret_file(tmp_path: Path) -> None:
    with pytest.raises(files_plan.PlanError, match="line 2 is invalid") as error:
        run([{"path": f"{tmp_path}/a.sh", "secret_content": "A=1\nexport DB_PASSWORD=hidden(def\n", "validate": "/bin/bash -n %s"}])
    assert "hidden" not in str(error.value)


def test_diffs_contain_no_secrets(tmp_path: Path) -> None:
    (tmp_path / "env").write_text("KEY=old-secret\n")
    outcome = run([{"path": f"{tmp_path}/env", "secret_content": "KEY=new-secret\n", "mode": "0640"}])
    assert "secret\n" not in str(outcome.diff)
    assert "new-secret" not in str(outcome.diff)
    assert (tmp_path / "env").read_text() == "KEY=new-secret\n"


def test_a_link_with_keep_does_not_replace_a_file(tmp_path: Path) -> None:
    entry = {"path": f"{tmp_path}/start-thriftserver.sh", "state": "link", "target": "ours.sh", "keep": True}
    (tmp_path / "start-thriftserver.sh").write_text("theirs")
    assert not run([entry]).changed
    (tmp_path / "start-thriftserver.sh").unlink()
    assert run([entry]).changed and (tmp_path / "start-thriftserver.sh").readlink() == Path("ours.sh")
    assert run([{**entry, "target": "new.sh"}]).changed


def test_a_link_replaces_a_file_or_a_link_but_never_a_directory(tmp_path: Path) -> None:
    (tmp_path / "start-all.sh").write_text("Apache's")
    entry = {"path": f"{tmp_path}/start-all.sh", "state": "link", "target": "spark-service.sh"}
    assert run([entry]).diff[0]["before"] == "file\n"
    assert run([{**entry, "target": "other"}]).diff[0]["before"] == "link spark-service.sh\n"
    (tmp_path / "conf").mkdir()
    with pytest.raises(files_plan.PlanError, match="is a directory, but must be a link"):
        run([{"path": f"{tmp_path}/conf", "state": "link", "target": "/etc/spark"}])


@pytest.mark.parametrize(
    ("entry", "words"),
    [
        ({"path": "relative"}, "not an absolute path"),
        ({"path": "/x"}, "neither content nor secret_content"),
        ({"path": "/x", "state": "link"}, "no target"),
        ({"path": "/x", "content": "", "mode": "rw"}, "is not octal"),
    ],
)
def test_an_invalid_entry_is_rejected_with_the_reason(entry: dict[str, Any], words: str) -> None:
    with pytest.raises(files_plan.PlanError, match=words):
        files_plan.parse_entry(entry)


def test_an_unknown_owner_is_an_error_but_not_in_check_mode(tmp_path: Path) -> None:
    entry = {"path": f"{tmp_path}/a", "content": "x", "owner": "no-such-user"}
    assert names(run([entry], check=True)) == ["a"]
    with pytest.raises(files_plan.PlanError, match="no-such-user"):
        run([entry])
    assert list(tmp_path.iterdir()) == []


@pytest.mark.skipif(os.geteuid() != 0, reason="only root is led astray")
@pytest.mark.parametrize(
    ("entry", "refused"),
    [
        ({"path": "way", "state": "directory"}, True),
        ({"path": "way/file", "content": "x"}, True),
        ({"path": "way/kept", "state": "absent"}, True),
        # The last link is replaced or removed, not followed.
        ({"path": "way", "content": "x"}, False),
        ({"path": "way", "state": "absent"}, False),
    ],
)
def test_a_link_that_another_user_planted_is_not_followed(tmp_path: Path, entry: dict[str, Any], refused: bool) -> None:
    target = tmp_path / "target"
    target.mkdir()
    (target / "kept").touch()
    before = target.stat()
    way = tmp_path / "way"
    way.symlink_to(target)
    entry = {**entry, "path": f"{tmp_path}/{entry['path']}"}
    os.chown(way, 65534, 65534, follow_symlinks=False)
    if refused:
        with pytest.raises(files_plan.PlanError, match="chown -h root"):
            run([{**entry, "mode": "0700"}])
        os.chown(way, 0, 0, follow_symlinks=False)
        assert target.stat() == before
        run([entry])
    else:
        run([entry])
        assert (target / "kept").exists()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root distrusts links")
@pytest.mark.parametrize(
    "entry",
    [
        {"path": "way", "state": "directory"},
        {"path": "way/new", "state": "directory"},
        {"path": "way/kept", "content": ""},
        {"path": "way/new", "content": "x"},
        {"path": "way/new", "state": "link", "target": "kept"},
        {"path": "way/kept", "state": "absent"},
    ],
)
def test_a_link_that_appears_after_the_check_is_not_followed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, entry: dict[str, Any]
) -> None:
    target, way = tmp_path / "target", tmp_path / "way"
    target.mkdir()
    (target / "kept").touch()
    before = [(path, path.stat().st_mode) for path in (target, *target.iterdir())]

    def create_link(_wanted: files_plan.Wanted) -> None:
        way.symlink_to(target)
        os.chown(way, 65534, 65534, follow_symlinks=False)

    monkeypatch.setattr(files_plan, "_reject_untrusted_symlinks", create_link)
    with pytest.raises(files_plan.PlanError, match=f"chown -h root {way}"):
        run([{**entry, "path": f"{tmp_path}/{entry['path']}", "mode": "0700"}])
    assert [(path, path.stat().st_mode) for path in (target, *target.iterdir())] == before


@pytest.mark.parametrize("relative", [False, True])
def test_an_administrators_links_are_followed(tmp_path: Path, relative: bool) -> None:
    disk, state = tmp_path / "disk", tmp_path / "lib/spark"
    disk.mkdir()
    state.parent.mkdir()
    (tmp_path / "data").symlink_to("disk")
    state.symlink_to("../data" if relative else tmp_path / "data")
    entries = [
        {"path": str(state), "state": "directory", "mode": "0750"},
        {"path": f"{state}/a/b", "state": "directory", "mode": "1777"},
        {"path": f"{state}/a/b/file", "content": "x"},
    ]
    assert names(run(entries)) == ["spark", "b", "file"]
    assert not run(entries).changed and state.is_symlink()
    assert [(disk / name).stat().st_mode & 0o7777 for name in (".", "a", "a/b", "a/b/file")] == [0o750, 0o755, 0o1777, 0o644]


@pytest.mark.parametrize("target", ["unmounted", "spark"])
def test_a_dangling_or_circular_link_is_an_error_with_the_full_path(tmp_path: Path, target: str) -> None:
    (tmp_path / "spark").symlink_to(target)
    with pytest.raises(OSError, match=f"{tmp_path}/spark/work"):
        run([{"path": f"{tmp_path}/spark/work", "state": "directory"}])
    assert [path.name for path in tmp_path.iterdir()] == ["spark"]
