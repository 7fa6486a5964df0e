"""The cleanup after a process deletes its unchanged dependencies, and nothing that its program wrote or that a client fetches."""

import contextlib
import io
import os
import time
from unittest.mock import Mock

import pytest
from support.daemons.project_jobs import tree
from support.polling import until

from sparkd.client import fetching
from sparkd.core.values import DriverDescription, ProcessRef, Upload
from sparkd.processes import job_files
from sparkd.processes.disk import retention, staged_files, staged_files_sweep, trees
from sparkd.processes.files import Layout
from sparkd.processes.launching import driver_scratch, staging
from sparkd.processes.launching.launch import LaunchContext

UUID = "01234567-89ab-cdef-0123-456789abcdef"
DRIVER = ProcessRef("driver", "driver-1", 1)


def files(directory):
    return {str(path.relative_to(directory)) for path, _ in trees.walk_tree(directory) if path.is_file() and path.name[0] != "."}


@pytest.fixture
def layout(tmp_path):
    layout = Layout(tmp_path / "work", tmp_path / "control")
    layout.attempt_control_dir(DRIVER).mkdir(parents=True)
    return layout


@pytest.fixture
def job(layout):
    root = tree(
        layout.process_work_dir("driver-1", 1) / "job", dict.fromkeys(("main.py", "lib/a.py", "data/input", "data/state"), "uploaded")
    )
    tree(root, {"data/input": "x" * (staged_files.SMALL_BYTES + 1)})
    job_files.record_staged_files(root.parent, root)
    return root


def test_a_driver_keeps_its_changes_and_their_listing(job):
    tree(job, {"data/state": "changed", "out/result": "new", "lib/__pycache__/a.cpython-311.pyc": ""})
    (job / "main.py").unlink()
    for _ in range(2):
        staged_files.remove("driver", str(job.parent))
        assert files(job) == {"data/state", "out/result"} and not (job / "lib").exists()
        assert job_files.summarize_changes(job.parent) == {"new": ["out/result"], "changed": ["data/state", "main.py"], "more": False}


@pytest.mark.parametrize(("written", "outputs"), [({"data/part-0": "row"}, ()), ({}, ("data",))])
def test_a_listed_directory_and_an_output_stay_complete(job, written, outputs):
    tree(job, written)
    staged_files.remove("driver", str(job.parent), *outputs)
    assert files(job) == {"data/input", "data/state", *written}


def test_the_target_of_a_result_link_stays(job):
    (job / "best").symlink_to("data/input")
    staged_files.remove("driver", str(job.parent))
    assert files(job) == {"best", "data/input"}


def test_a_rewritten_file_with_its_old_size_and_modification_time_stays(job):
    path = job / "main.py"
    before = path.stat()
    until(lambda: path.write_text("UPLOADED") and path.stat().st_ctime_ns > (job.parent / job_files.STAGED).stat().st_mtime_ns)
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
    for _ in range(2):
        staged_files.remove("driver", str(job.parent))
        assert files(job) == {"main.py"}


def test_a_directory_with_results_keeps_its_small_uploads(job):
    tree(job, {"lib/report": "new"})
    staged_files.remove("driver", str(job.parent))
    assert sorted(path.name for path in job.rglob("*")) == ["a.py", "lib", "report"]


@pytest.mark.parametrize("interruption", [None, InterruptedError])
def test_a_client_detects_a_directory_that_has_lost_files(job, tmp_path, monkeypatch, interruption):
    tree(job, {"data/state": "changed"})
    monkeypatch.setattr(staged_files, "_delete_bytecode", Mock(side_effect=interruption))
    with contextlib.suppress(InterruptedError):
        staged_files.remove("driver", str(job.parent))
    assert job_files.summarize_changes(job.parent)["new"] == []
    response, skipped = io.BytesIO(), []
    job_files.write_listing_or_archive(response, str(job.parent), "data")
    fetching.extract_archive(io.BytesIO(response.getvalue().partition(b"\n")[2]), tmp_path / "copy", skipped.append)
    assert skipped == [staged_files.INCOMPLETE] and files(tmp_path / "copy") == {"state"}


@pytest.mark.parametrize("kind", ["driver", "executor", "unstarted"])
@pytest.mark.parametrize("name", ["job", "job/data"])
def test_no_link_is_followed(job, tmp_path, kind, name):
    staged_files.record_fetched_files(job, [job / "data/input"])
    outside = (job.parent / name).rename(tmp_path / "outside")
    before = files(outside)
    for link in (name, staged_files.PACKAGES):
        (job.parent / link).symlink_to(outside)
    staged_files.remove(kind, str(job.parent))
    assert files(outside) == before


def test_a_directory_with_a_mount_is_cleaned_only_after_the_unmount(layout, job, tmp_path, monkeypatch):
    monkeypatch.setattr(trees, "MOUNTS", tmp_path / "mounts")
    trees.MOUNTS.write_text(f"/dev/sda {job}/data ext4 rw 0 0\n")
    staged_files_sweep.clean_up_terminated_processes(layout, lambda _: True, "")
    assert retention.remove_expired_directories(layout, (), 0, time.time() + 60) == 0 and (job / "data/input").exists()
    trees.MOUNTS.write_text("")
    staged_files_sweep.clean_up_terminated_processes(layout, lambda _: True, "")
    assert not files(job)


def test_the_cleanup_does_not_change_the_retention_time(layout, job):
    for path in (job.parent, layout.attempt_control_dir(DRIVER)):
        os.utime(path, (1000, 1000))
    staged_files_sweep.clean_up_terminated_processes(layout, lambda _: True, "")
    assert not files(job)
    assert [retention.remove_expired_directories(layout, (), 60, now_s) for now_s in (1059, 1060)] == [0, 1]


@pytest.mark.parametrize(("control", "kept"), [(["about.json"], False), (["about.json", "1-1/exit.json"], True), ([], True)])
def test_unrecorded_files_are_deleted_only_if_the_driver_never_started(layout, control, kept):
    logs = tree(layout.process_work_dir("driver-1", 1), {"job/file": ""})
    tree(layout.attempt_control_dir(DRIVER), dict.fromkeys(control, "{}"))
    staged_files_sweep.clean_up_terminated_process(layout, DRIVER, "")
    assert (logs / "job/file").exists() == kept


@pytest.mark.parametrize(("run", "stdout", "kept"), [("1-1", "", False), ("1-1", "output", True), ("2-1", "", True)])
def test_a_run_that_never_started_keeps_the_files_of_an_earlier_run(layout, run, stdout, kept):
    logs = tree(layout.process_work_dir("driver-1", 1), {"job/file": "", "stdout": stdout, ".stdout.errno": "\0"})
    tree(layout.attempt_control_dir(DRIVER), {"about.json": "{}", f"{run}/exit.json": '{"error_code": "never_started"}'})
    staged_files_sweep.clean_up_terminated_process(layout, DRIVER, "")
    assert (logs / "job/file").exists() == kept


async def test_an_attempt_that_runs_again_starts_in_a_new_directory(job):
    tree(job, {"result": "first"})
    staged_files.remove("driver", str(job.parent))

    async def get(_upload, target):
        tree(target.parent, {target.name: ""})

    upload = Upload(kind="file", name="main.py", sha256="0" * 64, size=0)
    await staging.stage_uploads(DriverDescription("python", uploads=(upload,)), job.parent, get, {})
    assert files(job) == {"main.py"} and list(job.parent.glob("job.*/result"))


def test_an_executor_keeps_the_files_of_its_tasks(tmp_path):
    fetched = ["a.jar", "env/lib/a", "env/changed", "__project__/main.py"]
    tree(tmp_path, dict.fromkeys(fetched, "fetched"))
    staged_files.record_fetched_files(tmp_path, [tmp_path / name for name in fetched])
    written = {"env/changed": "by a task", "__project__/new": "", "stdout": ""}
    tree(tmp_path, written | {"__packages__/a.py": "", f"{UUID}/__packages__/a.py": ""})
    for _ in range(2):
        staged_files.remove("executor", str(tmp_path))
        assert files(tmp_path) == set(written)


def rewrite_invisibly(path):
    """Change a file's content, but keep its size and modification time."""
    before = path.stat()

    def rewrite():
        path.write_text(path.read_text().upper())
        os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
        return path.stat().st_ctime_ns > started_ns + 1_000_000

    started_ns = time.time_ns()
    until(rewrite)


def test_an_executor_keeps_a_fetched_file_that_a_task_rewrote_before_a_later_download(tmp_path):
    tree(tmp_path, {"rewritten": "fetched", "unchanged": "fetched"})
    staged_files.record_fetched_files(tmp_path, [tmp_path / "rewritten", tmp_path / "unchanged"])
    rewrite_invisibly(tmp_path / "rewritten")
    tree(tmp_path, {"later": "fetched"})
    staged_files.record_fetched_files(tmp_path, [tmp_path / "later"])
    staged_files.remove("executor", str(tmp_path))
    assert files(tmp_path) == {"rewritten"}


def test_an_executor_of_release_0_6_0_loses_only_its_unchanged_downloads(tmp_path):
    tree(tmp_path, {"rewritten": "fetched", "unchanged": "fetched"})
    entries = [f"7 {path.stat().st_mtime_ns // 1_000_000} ./{path.name}\0" for path in tmp_path.iterdir()]
    (tmp_path / staged_files.FETCHED).write_text("".join(entries))
    rewrite_invisibly(tmp_path / "rewritten")
    staged_files.remove("executor", str(tmp_path))
    assert files(tmp_path) == {"rewritten"}


def test_a_staged_file_that_a_driver_rewrote_is_listed_as_changed(tmp_path):
    job = tree(tmp_path / "job", {"a/rewritten": "staged", "b/unchanged": "staged"})
    job_files.record_staged_files(tmp_path, job)
    rewrite_invisibly(job / "a/rewritten")
    assert job_files.list_all_changes(tmp_path) == ([], ["a/rewritten"])
    staged_files.remove("driver", str(tmp_path))
    assert job_files.list_all_changes(tmp_path) == ([], ["a/rewritten"])
    assert files(job) == {"a/rewritten"}


def test_an_executor_of_an_earlier_release_loses_its_unchanged_project(tmp_path):
    tree(tmp_path, {"__project__/data/input": "", "__packages__/a.py": "", "unknown.jar": ""})
    link, new = tmp_path / "data", tmp_path / "__project__/new"
    link.symlink_to("__project__/data")
    until(lambda: new.write_text("new") and new.stat().st_ctime_ns > link.lstat().st_mtime_ns)
    for _ in range(2):
        staged_files.remove("executor", str(tmp_path))
        assert files(tmp_path) == {"__project__/new", "unknown.jar"}


def test_an_executor_that_ended_during_its_startup_loses_its_downloads(tmp_path):
    kept = {"stdout": "", "hs_err_pid1.log": ""}
    tree(tmp_path, kept | {"env/lib": "", "a.jar": "", staged_files.FETCHING: "./env\0./a.jar\0./stdout\0./missing\0"})
    staged_files.remove("executor", str(tmp_path))
    assert files(tmp_path) == set(kept)


def test_an_executor_without_plugins_keeps_the_files_of_its_tasks(tmp_path):
    tree(tmp_path, {"job/__project__/from-task": ""})
    staged_files.remove("executor", str(tmp_path))
    assert files(tmp_path) == {"job/__project__/from-task"}


def test_an_executor_can_name_only_the_scratch_of_its_application(tmp_path):
    names = [f"own/spark-{UUID}", f"other/spark-{UUID}", "own/.."]
    tree(tmp_path, {f"{name}/file": "" for name in names})
    tree(tmp_path / "0", {staged_files.SCRATCH: "".join(f"{tmp_path}/{name}\0" for name in names)})
    staged_files.remove("executor", str(tmp_path / "0"), str(tmp_path / "own"))
    assert files(tmp_path) == {f"other/spark-{UUID}/file", "file"}


@pytest.mark.parametrize(
    ("submitted", "expected"),
    [
        ({}, "/a/own,/b/own"),
        ({"environment": {"SPARK_LOCAL_DIRS": "/a/, /b"}}, "/a/own,/b/own"),
        ({"properties": {"spark.local.dir": "/a"}}, "/a/own,/b/own"),
        ({"properties": {"spark.local.dir": "/c"}}, "/c"),
        ({"java_options": ("-Dspark.local.dir=/c",)}, "/c"),
        ({"properties": {"spark.local.dir": "/c"}, "environment": {"SPARK_LOCAL_DIRS": "/d"}}, "/d"),
    ],
)
def test_a_driver_gets_its_own_scratch_unless_it_names_another_directory(submitted, expected):
    description = DriverDescription("jvm", **submitted)
    assert driver_scratch.select_local_dirs(description, None, LaunchContext("w1"), ("/a", "/b"), ("/a/own", "/b/own")) == expected


@pytest.mark.parametrize(("environment", "expected"), [({}, "/a/own"), ({"SPARK_LOCAL_DIRS": "/d"}, "/d")])
def test_the_variable_of_the_worker_overrides_only_the_property(environment, expected):
    description = DriverDescription("jvm", properties={"spark.local.dir": "/Users/ada/tmp"}, environment=environment)
    place = LaunchContext("w1", environment={"SPARK_LOCAL_DIRS": "/a"})
    assert driver_scratch.select_local_dirs(description, None, place, ("/a",), ("/a/own",)) == expected
