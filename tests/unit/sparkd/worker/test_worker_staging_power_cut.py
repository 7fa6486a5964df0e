"""A driver that continues on the same worker after a power cut has complete uploads."""

import asyncio
import os
import zipfile
from pathlib import Path

import pytest
from support.daemons.worker_harness import Master, command, settings, until, working

from sparkd.core.values import Upload
from sparkd.processes import result_sync
from sparkd.processes.launching import driver, staging

UPLOADS = (Upload("directory", "project", "a" * 64, 1), Upload("packages", "packages", "b" * 64, 1))
PRINT_UPLOADS = "cat rows ../.downloads/packages/rows"


@pytest.fixture(autouse=True)
def downloads(monkeypatch):
    async def download(upload, target, *_):
        if not target.exists():
            target.parent.mkdir(exist_ok=True)
            with zipfile.ZipFile(target, "w") as archive:
                archive.writestr("rows", f"{upload.name}\n")

    monkeypatch.setattr(staging, "_download_with_retries", download)


@pytest.fixture
def flushed(monkeypatch):
    paths = set()
    monkeypatch.setattr(result_sync, "sync_path", lambda path: paths.add(Path(path)))
    return paths


def lose_unflushed_content(directory, flushed):
    for path in set(directory.rglob("*")) - flushed:
        if path.is_file():
            os.truncate(path, 0)


@pytest.mark.parametrize("shim_started", [False, True])
async def test_a_driver_that_never_started_gets_its_uploads_again(tmp_path, monkeypatch, flushed, shim_started):
    staged = asyncio.Event()

    async def block(_request):
        staged.set()
        await asyncio.Future()

    master = await Master().start()
    worker_settings = settings(tmp_path / "work", master.port)
    logs = tmp_path / "work/driver-1/1"
    with monkeypatch.context() as patch:
        patch.setattr(driver, "prepare_driver", block)
        async with working(worker_settings, "leave"):
            await master.registered()
            master.launch(command("/bin/sh", "-c", PRINT_UPLOADS, uploads=UPLOADS))
            await until(staged.is_set)
    if shim_started:  # The shim has opened the logs, but has not written started.json.
        (launch_file,) = tmp_path.rglob("launch.json")
        (launch_file.parent / "1-1").mkdir()
        (logs / "stdout").touch()
    lose_unflushed_content(logs, flushed)
    async with working(worker_settings):
        await master.report("FINISHED")
    await master.stop()
    assert (logs / "stdout").read_text() == "project\npackages\n"


async def test_a_supervised_driver_restarts_with_its_uploads_and_its_own_files(tmp_path, flushed):
    gate = tmp_path / "gate"
    script = f"if [ -e started ]; then {PRINT_UPLOADS}; else touch started; until [ -e {gate} ]; do sleep 0.05; done; exit 1; fi"
    master = await Master().start()
    worker_settings = settings(tmp_path / "work", master.port)
    logs = tmp_path / "work/driver-1/1"
    async with working(worker_settings, "leave"):
        await master.registered()
        master.launch(command("/bin/sh", "-c", script, uploads=UPLOADS, supervise=True))
        await until((logs / "job/started").exists)
    lose_unflushed_content(logs, flushed)
    gate.touch()
    async with working(worker_settings):
        assert (await master.report("FINISHED")).runs == 2
    await master.stop()
    assert (logs / "stdout").read_text() == "project\npackages\n"
