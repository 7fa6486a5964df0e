"""The archive of a job's files, from the worker's script to the client's target."""

import io
import json
import os
import tarfile

import pytest

from sparkd.client import ClientError, fetching, logs
from sparkd.client.projects.files import select_working_dir_files
from sparkd.commands.common import UsageError
from sparkd.commands.fetch import resolve_local_targets
from sparkd.commands.submit import parser as submit_parser
from sparkd.commands.submit.results import Results
from sparkd.processes import job_files


def write(directory, files):
    for name, text in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)


@pytest.fixture
def job(tmp_path):
    write(tmp_path, {"1/job/data/in.csv": "in", "1/job/stdout": "", "1/job/kept": "", "1/stdout": "log", "secret": "secret"})
    job_files.record_staged_files(tmp_path / "1", tmp_path / "1/job")
    return tmp_path / "1/job"


def response(job, *arguments):
    job_files.write_listing_or_archive(out := io.BytesIO(), str(job.parent), *arguments)
    head, _, body = out.getvalue().partition(b"\n")
    return json.loads(head), body


def test_an_archive_can_be_resumed_anywhere_and_restores_all_files(job, tmp_path):
    files = {"_SUCCESS": "", "city=São Paulo/" + "x" * 200: "a" * 512, ".part.crc": "b" * 700, "line\nbreak\udcff": "c"}
    write(job / "out", files)
    head, body = response(job, "out")
    assert head["size"] == len(body)
    for offset in (*range(0, len(body), 256), *range(1, len(body), 511)):
        assert response(job, "out", str(offset)) == (head, body[offset:])
    assert fetching.extract_archive(io.BytesIO(body), tmp_path / "got", pytest.fail) == (4, 1213)
    assert {name: (tmp_path / "got" / name).read_text() for name in files} == files


def test_no_link_is_followed_out_of_the_jobs_directory(job, tmp_path):
    write(job, {"out/v1/a": "a"})
    for name, target in {"input": "../data/in.csv", "latest": "v1", "file": tmp_path / "secret", "up": "../..", "loop": "../out"}.items():
        (job / "out" / name).symlink_to(target)
    os.mkfifo(job / "out/pipe")
    fetching.extract_archive(io.BytesIO(response(job, "out")[1]), got := tmp_path / "got", (skipped := []).append)
    assert sorted(path.name for path in got.iterdir()) == ["input", "latest", "v1"]
    assert ((got / "input").read_text(), (got / "latest/a").read_text(), len(skipped)) == ("in", "a", 4)
    assert [response(job, name)[0].get("status") for name in ("out/file", "out/up/stdout", "../stdout", "absent")] == [422, 422, 422, 404]
    job.rename(job.with_name("moved"))
    job.symlink_to(tmp_path)
    assert response(job, "secret")[0]["status"] == response(job)[0]["status"] == 422


def test_changes_name_whole_data_sets_and_no_more_than_necessary_also_after_a_restart(job):
    write(job, dict.fromkeys(("kept", "data/day=1/part-0", "data/._SUCCESS.crc", "out/a/b", "out/c", "__pycache__/a.pyc"), "new"))
    write(job, {f"plots/daily/{day}.png": "" for day in range(30)})
    (job / "stdout").unlink()
    (job / "data/in.csv").unlink()
    (job / "spark-warehouse").mkdir()
    job_files.record_staged_files(job.parent, job)
    assert response(job)[0] == {"new": ["data", "out/a/b", "out/c", "plots/daily"], "changed": ["kept", "stdout"], "more": False}


@pytest.mark.parametrize("name", ["../escaped", "{}/escaped", "link/escaped"])
def test_the_client_writes_nothing_outside_the_target(tmp_path, name):
    with tarfile.open(fileobj=(body := io.BytesIO()), mode="w") as tar:
        for path, kind in ((".", tarfile.DIRTYPE), ("link", tarfile.SYMTYPE), (name.format(tmp_path), tarfile.REGTYPE)):
            member = tarfile.TarInfo(path)
            member.type, member.linkname = kind, ".."
            tar.addfile(member)
    with pytest.raises((ClientError, FileNotFoundError)):
        fetching.extract_archive(io.BytesIO(body.getvalue()), tmp_path / "got", print)
    assert list(tmp_path.rglob("*")) == [tmp_path / "got"]


def test_a_target_that_cannot_be_replaced_restores_the_others(job, tmp_path, monkeypatch):
    write(tmp_path / "laptop", old := {"data/old": "old", "file": "not a directory"})
    monkeypatch.setattr(fetching, "_Download", lambda *given: io.BytesIO(response(job, given[3])[1]))
    (tmp_path / "laptop/broken").symlink_to("absent")
    with pytest.raises(FileExistsError):
        fetching.fetch_files(None, "", {"data": tmp_path / "laptop/data", "kept": tmp_path / "laptop/broken/kept"}, True, print)
    assert {path.name: path.read_text() for path in (tmp_path / "laptop").rglob("*") if path.is_file()} == {
        "old": "old",
        "file": old["file"],
    }


@pytest.mark.parametrize("path", ["", ".", "..", "../other", "/srv/out", "elsewhere", "elsewhere/out", "kept/out", "data/.."])
def test_a_target_must_be_below_the_project(job, path):
    (job / "elsewhere").symlink_to(job.parent)
    with pytest.raises(UsageError):
        resolve_local_targets([path], str(job), True)


def test_targets_are_normalized_and_may_be_empty_directories(job):
    (job / "out/empty").mkdir(parents=True)
    assert resolve_local_targets(["out/a", "./out/", str(job / "b"), "b"], str(job), False) == {"b": job / "b", "out": job / "out"}


def test_an_output_is_not_uploaded_but_its_ignored_parent_is(tmp_path):
    write(tmp_path, {".gitignore": "reports", "reports/a": "", "reports/b": "", "out/a": "", "output": ""})
    assert sorted(select_working_dir_files(tmp_path, print, ["out", "reports/a"])) == [".gitignore", "output", "reports/"]


@pytest.mark.parametrize("placeholder", ["out/.gitkeep", "out/.gitignore", "out/daily/.keep"])
def test_a_placeholder_creates_the_output_directory_and_survives_the_fetch(job, tmp_path, monkeypatch, placeholder):
    monkeypatch.setattr(fetching, "_Download", lambda *given: io.BytesIO(response(job, given[3])[1]))
    root = tmp_path / "laptop"
    write(root, {placeholder: "*"})
    assert set(select_working_dir_files(root, print, ["out"])) == {"out/", f"{placeholder.rpartition('/')[0]}/"}

    def fetch(overwrite):
        fetching.fetch_files(None, "", resolve_local_targets(["out"], str(root), overwrite), overwrite, print)
        return {str(path.relative_to(root)): path.read_text() for path in root.rglob("*") if path.is_file()}

    for name, overwrite in (("out/monday", False), ("out/tuesday", True)):
        write(job, {name: "rows"})
        assert fetch(overwrite) == {placeholder: "*", name: "rows"}
        (job / name).unlink()
    with pytest.raises(ClientError, match="wrote no file"):
        fetch(overwrite=True)
    (root / "out/tuesday").unlink()
    write(job, {placeholder: "of the job", "out/a": ""})
    with pytest.raises(ClientError, match="would replace"):
        fetch(overwrite=False)
    assert fetch(overwrite=True) == {placeholder: "of the job", "out/a": ""}


@pytest.mark.parametrize(
    ("stderr", "has_hint"),
    [
        (b"FileNotFoundError: [Errno 2] No such file or directory: 'out/report.csv'", True),
        (b"OSError: Cannot save file into a non-existent directory: 'out'", True),
        (b"FileNotFoundError: [Errno 2] No such file or directory: 'layout.csv'", False),
        (b"KeyError: 'out'", False),
    ],
)
def test_a_placeholder_is_suggested_only_if_the_job_missed_its_output_directory(tmp_path, monkeypatch, capsys, stderr, has_hint):
    monkeypatch.setattr(logs, "read_chunk", lambda *_: logs.Chunk(1, 1, "FAILED", True, stderr))
    results = Results(submit_parser.parse_command_line([]))
    results.targets = {"out": tmp_path}
    results.fetch_and_report_results(None, {"id": "driver", "state": "FAILED"})
    assert ("out/.gitkeep" in capsys.readouterr().err) == has_hint
