"""Masters store, copy and delete uploaded files, and accept a submission only when its files are safe."""

import asyncio
import contextlib
import hashlib
import itertools
import os
import socket
import time
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import aiohttp
import pytest
from support.daemons.async_polling import until
from support.daemons.counted_steps import steps
from support.daemons.http_fakes import ME, WORKER, FakeMaster, master_settings

from sparkd.client import Client, ClientError, Uploads
from sparkd.commands.submit import command as submit_command
from sparkd.core.events import KillDriver, SubmitDriver, WorkerRegistered
from sparkd.core.states import MasterStatus, WorkerState
from sparkd.core.uploads import needs_copy_on_standby
from sparkd.core.values import DriverDescription, Upload, WorkerInfo
from sparkd.http import uploads as routes
from sparkd.http.server import start_master_servers
from sparkd.processes.launching import staging
from sparkd.processes.launching.fetch_limits import FetchError
from sparkd.settings import RecoverySettings, UploadSettings, WorkerSettings
from sparkd.shared import disk_space
from sparkd.uploads import store
from sparkd.uploads.transfer import PATH, authorization_header

SECRET = b"s" * 32
DATA = b"data" * 200_000
DIGEST = hashlib.sha256(DATA).hexdigest()
UPLOAD = Upload("file", "data.bin", DIGEST, len(DATA))
COMMAND = {"kind": "command", "argv": ["true"]}


@dataclass
class Peer(FakeMaster):
    election: list = None
    me: object = ME

    def address(self):
        return self.me

    def masters(self):
        return self.election


@pytest.fixture
def masters(tmp_path):
    """A leader and a standby, and the file data.bin."""

    @contextlib.asynccontextmanager
    async def running():
        (tmp_path / "data.bin").write_bytes(DATA)
        election, found = [], []
        async with contextlib.AsyncExitStack() as stack:
            for number, status in enumerate((MasterStatus.ALIVE, MasterStatus.STANDBY)):
                (state := tmp_path / str(number)).mkdir()
                own = {"recovery": RecoverySettings("ZOOKEEPER", state_dir=state), "uploads": UploadSettings(1 << 20, 1 << 20, 1)}
                master = Peer(replace(master_settings(), cluster_secret=SECRET, **own), election, reported_status=status)
                servers = await start_master_servers(master)
                stack.push_async_callback(servers.close)
                master.me = replace(ME, port=number, rest=f"http://127.0.0.1:{servers.rest_port}")
                master.port, master.file = servers.rest_port, state / "uploads" / DIGEST
                election.append(master.me)
                found.append(master)
            yield SimpleNamespace(leader=found[0], standby=found[1], election=election)

    return running()


async def submit(masters, path, request_id="r", patience_s=30.0, **options):
    def run():
        client, notices = Client([("127.0.0.1", masters.standby.port), ("127.0.0.1", masters.leader.port)], patience_s=patience_s), []
        with Uploads(client, notice=notices.append, **options) as uploads:
            uploads.file(path)
            return client.submit(COMMAND, request_id, uploads=uploads), [text for text in notices if text.startswith("Uploading")]

    masters.standby.led_by = None
    return await asyncio.to_thread(run)


async def test_both_masters_have_the_file_before_the_acknowledgement_and_it_is_sent_once(masters, tmp_path):
    _, sent = await submit(masters, tmp_path / "data.bin")
    assert sent and masters.leader.file.read_bytes() == masters.standby.file.read_bytes() == DATA
    assert masters.leader.submitted[0][0].uploads == (UPLOAD,)
    assert (await submit(masters, tmp_path / "data.bin", "again"))[1] == []


@pytest.mark.parametrize("fault", ["unreachable", "unwritable", "still_copying"])
async def test_submission_is_not_accepted_while_the_standby_lacks_the_file(masters, monkeypatch, fault):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        if fault == "unreachable":
            masters.election[1] = replace(masters.standby.me, rest=f"http://127.0.0.1:{closed.getsockname()[1]}")
        elif fault == "unwritable":
            masters.standby.file.parent.touch()
        else:
            monkeypatch.setattr(routes, "COPY_WAIT_S", 0.0)
            monkeypatch.setattr(routes.Uploads, "_download_from_other_masters", lambda *_: asyncio.Event().wait())
        async with aiohttp.ClientSession(masters.leader.me.rest) as session:
            assert (await session.put(f"{PATH}/{DIGEST}", data=DATA)).status == 200
            response = await session.post("/sparkd/v1/drivers", json={"description": COMMAND | {"uploads": [asdict(UPLOAD)]}})
    assert (response.status, masters.leader.submitted) == (409, [])


async def test_without_a_standby_only_a_single_copy_is_accepted(masters, tmp_path):
    masters.election.pop()
    with pytest.raises(ClientError, match=r"No standby is running.*--single-copy"):
        await submit(masters, tmp_path / "data.bin", patience_s=1.0)
    assert not masters.leader.core.drivers
    driver_id, _ = await submit(masters, tmp_path / "data.bin", single_copy=True)
    assert await submit(masters, tmp_path / "data.bin") == (driver_id, [])  # A repeated request needs no second copy.


@pytest.mark.parametrize(
    ("shared", "running", "configured", "expected"),
    [(True, 2, [2], False), (False, 1, [1], False), (False, 1, [1, 2], True), (False, 2, [1], True), (False, 1, [], True)],
)
def test_one_copy_is_enough_with_one_master_or_a_shared_directory(shared, running, configured, expected):
    assert needs_copy_on_standby(shared, running, [replace(WORKER, masters=count) for count in configured]) is expected


async def test_limits_are_checked_before_the_transfer(masters, tmp_path):
    (tmp_path / "big").write_bytes(DATA * 2)
    with pytest.raises(ClientError, match=r"big \(1.5 MiB\).*maxJobSize"):
        await submit(masters, tmp_path / "big")
    await submit(masters, tmp_path / "data.bin")
    (tmp_path / "other").write_bytes(DATA[1:])
    with pytest.raises(ClientError, match=r"^127.0.0.1: There is no space.*maxStoreSize"):
        await submit(masters, tmp_path / "other", "other")
    assert list(masters.leader.file.parent.iterdir()) == [masters.leader.file]


async def test_wrong_content_is_not_stored_and_only_daemons_download(masters):
    url, own = f"{masters.leader.me.rest}{PATH}/{DIGEST}", {"Authorization": authorization_header(SECRET, "GET", f"{PATH}/{DIGEST}")}
    async with aiohttp.ClientSession() as session:
        assert (await session.put(url, data=DATA[::-1])).status == 422 and not list(masters.leader.file.parent.iterdir())
        assert (await session.put(url, data=DATA)).status == 200
        assert (await session.get(url)).status == (await session.post(masters.leader.me.rest + PATH, json={}, headers=own)).status == 403
        assert await (await session.get(url, headers=own)).read() == DATA


@pytest.fixture
def quick_refresh(monkeypatch):
    monkeypatch.setattr(routes, "REFRESH_S", 0.05)


async def test_masters_fetch_the_files_of_active_drivers_and_delete_the_others(quick_refresh, masters, tmp_path):
    driver_id, _ = await submit(masters, tmp_path / "data.bin")
    for master in (masters.leader, masters.standby):
        master.file.unlink()
        await until(master.file.exists)
    masters.leader.handle(KillDriver(0, driver_id))

    def expired():
        for master in (masters.leader, masters.standby):
            with contextlib.suppress(FileNotFoundError):
                os.utime(master.file, (0, 0))
        return not masters.leader.file.exists() and not masters.standby.file.exists()

    await until(expired)


async def test_refresh_is_not_completed_on_a_standby_that_missed_a_batch(quick_refresh, masters, monkeypatch):
    async def fail(_, url, files, last):
        completions.append(last)
        return {"error": "no response"}

    completions = []
    masters.leader.handle(SubmitDriver(0, DriverDescription("jvm", uploads=(UPLOAD,)), ""))
    monkeypatch.setattr(routes, "REFRESH_BATCH", 1)
    monkeypatch.setattr(routes.Uploads, "_request_standby_replication", fail)
    await until(lambda: len(completions) > 1)
    assert not any(completions)


def test_only_files_that_the_last_refresh_did_not_name_make_space(tmp_path):
    files = store.Store(tmp_path, UploadSettings(10, 30, 0))
    for name, age_s in (("used", 9000), ("old", 8000), ("newer", 7000)):
        (tmp_path / name).write_bytes(bytes(10))
        os.utime(tmp_path / name, (time.time() - age_s,) * 2)
    with pytest.raises(store.NoSpace):  # A master that has just started does not know which files are in use.
        files.make_space(1)
    assert files.touch_and_find_missing({"used": 10, "absent": 1}) == {"absent": 1}
    files.rescan_and_delete_expired_files()
    with pytest.raises(store.NoSpace):
        files.make_space(21)
    files.begin_upload("a", 10)
    assert {path.name for path in tmp_path.glob("[!.]*")} == {"used", "newer"}
    with pytest.raises(store.NoSpace):  # The file that is being received counts.
        files.make_space(11)
    files.end_upload("a")
    with pytest.raises(store.NoSpace, match="minFreeSpace"):
        store.Store(tmp_path, UploadSettings(10, 1 << 70, 1 << 60)).make_space(1)


def test_an_upload_fits_into_the_space_that_a_worker_frees_on_a_full_disk(tmp_path, monkeypatch):
    monkeypatch.setattr(store.shutil, "disk_usage", lambda _: SimpleNamespace(free=disk_space.RESERVE.size))
    files = store.Store(tmp_path, UploadSettings())
    files.make_space(512 << 20)
    with pytest.raises(store.NoSpace):
        files.make_space(513 << 20)


async def test_a_worker_gets_a_file_that_the_leader_has_lost_or_damaged(masters, tmp_path, monkeypatch):
    await submit(masters, tmp_path / "data.bin")
    masters.leader.file.write_bytes(DATA[::-1])
    description, settings = masters.leader.submitted[0][0], WorkerSettings("h", (), cluster_secret=SECRET)
    await staging.download_and_stage_uploads(description, tmp_path / "first", settings, masters.leader.address)
    assert (tmp_path / "first/job/data.bin").read_bytes() == DATA
    masters.standby.file.unlink()
    masters.leader.file.unlink()
    monkeypatch.setattr(staging, "MISSING_S", 0.0)
    with pytest.raises(FetchError, match="no running master has it"):
        await staging.download_and_stage_uploads(description, tmp_path / "second", settings, masters.leader.address)


async def test_a_worker_downloads_from_a_leader_that_has_only_the_old_cluster_secret(masters, tmp_path):
    await submit(masters, tmp_path / "data.bin")
    settings = WorkerSettings("h", (), cluster_secret=SECRET)
    settings.cluster_secrets.replace_secrets(b"the new secret", (SECRET, b"the new secret"))
    await staging.download_and_stage_uploads(masters.leader.submitted[0][0], tmp_path / "driver", settings, masters.leader.address)
    assert (tmp_path / "driver/job/data.bin").read_bytes() == DATA


async def test_a_driver_that_writes_to_one_of_its_files_does_not_change_the_original(tmp_path):
    (tmp_path / "shared.json").write_text("original")
    (directory := tmp_path / "driver").mkdir()
    await staging.stage_files_and_archives(
        DriverDescription("python", properties={"spark.files": f"/absent,{tmp_path}/shared.json"}), directory, None
    )
    assert (directory / "shared.json").read_text() == "original"
    (directory / "shared.json").write_text("changed")
    assert (tmp_path / "shared.json").read_text() == "original"


def test_only_workers_that_support_uploads_get_such_a_driver():
    master = FakeMaster()
    master.handle(WorkerRegistered(WORKER, ()))
    driver = master.core.drivers[master.handle(SubmitDriver(0, DriverDescription("jvm", uploads=(UPLOAD,)), "")).id]
    assert not driver.worker_id and "supports uploaded files" in " ".join(master.core.explain_entity_state(driver.id))
    master.handle(WorkerRegistered(replace(WORKER, id="new", port=2, features=("uploads",)), ()))
    assert driver.worker_id == "new"


@pytest.mark.parametrize("change", [{"name": "../x"}, {"name": "/x"}, {"name": "."}, {"sha256": "../x"}, {"size": -1}, {"kind": "x"}, {}])
async def test_invalid_uploads_are_rejected(masters, change):
    upload = {"kind": "file", "name": "x", "sha256": DIGEST, "size": 1}
    body = {"description": COMMAND | {"uploads": [upload, upload | {"name": "y"} | change if change else upload]}}
    async with aiohttp.ClientSession() as session:
        assert (await session.post(f"{masters.leader.me.rest}/sparkd/v1/drivers", json=body)).status == 400


async def test_a_file_is_sent_even_if_the_timeout_has_passed_before_the_transfer(masters, tmp_path, monkeypatch):
    monkeypatch.setattr("sparkd.client.uploads.time", SimpleNamespace(monotonic=itertools.count(0, 100).__next__, sleep=time.sleep))
    await submit(masters, tmp_path / "data.bin", single_copy=True)
    assert masters.leader.core.drivers


async def test_an_interrupted_upload_is_deleted_and_is_not_an_error_of_the_master(masters, caplog):
    _, writer = await asyncio.open_connection("127.0.0.1", masters.leader.port)
    writer.write(f"PUT {PATH}/{DIGEST} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: {len(DATA)}\r\n\r\ndata".encode())
    await until(lambda: any(masters.leader.file.parent.glob("*")))
    writer.close()
    await until(lambda: not any(masters.leader.file.parent.glob("*")))
    async with aiohttp.ClientSession() as session:
        assert (await session.put(f"{masters.leader.me.rest}{PATH}/{DIGEST}", data=DATA)).status == 200
    assert not [record for record in caplog.records if record.exc_info]


async def test_a_name_with_a_colon_is_not_taken_for_a_url(masters, tmp_path):
    (tmp_path / "at-12:00.py").touch()
    with Uploads(Client([("127.0.0.1", masters.leader.port)])) as uploads:
        name = await asyncio.to_thread(uploads.file, tmp_path / "at-12:00.py")
    staged = await staging.download_and_stage_uploads(
        DriverDescription("python", resource=name), tmp_path, WorkerSettings("h", ()), lambda: None
    )
    assert staged.resource == f"local://{tmp_path}/job/at-12%3A00.py"


@pytest.mark.parametrize(
    ("cwd", "options"), [("C#/a,b [1]", ["--upload"]), ("C#/a,b [1]", ["--working-dir", "."]), (".", ["--working-dir", "C#/a,b [1]"])]
)
async def test_special_characters_in_a_directory_are_not_part_of_a_file_list(masters, tmp_path, monkeypatch, cwd, options):
    (project := tmp_path / "C#/a,b [1]").mkdir(parents=True)
    for name in ("main.py", "a.csv", "b.txt"):
        (project / name).touch()
    monkeypatch.chdir(tmp_path / cwd)
    words = ["--masters", f"127.0.0.1:{masters.leader.port}", *options, "--py", "main.py", "--files", "*.csv,b.txt#c.txt"]
    assert await asyncio.to_thread(submit_command.run, words) == 0
    assert masters.leader.submitted[0][0].properties["spark.files"] == "a.csv,b.txt#c.txt"


def test_a_full_store_explains_that_recently_used_files_count(tmp_path):
    (tmp_path / "recent").write_bytes(bytes(10))
    files = store.Store(tmp_path, UploadSettings(10, 10, 0))
    files.rescan_and_delete_expired_files()
    with pytest.raises(store.NoSpace, match="used in the last 3 minutes"):
        files.make_space(1)


def old_files(directory: Path, count: int) -> list[Path]:
    """Create unused files of 10 bytes, and return them oldest first."""
    directory.mkdir(exist_ok=True)
    paths = [directory / f"{number:064x}" for number in range(count)]
    for number, path in enumerate(paths):
        path.write_bytes(bytes(10))
        os.utime(path, (time.time() - 9000 + number,) * 2)
    return paths


@pytest.mark.parametrize("spare_bytes", [1000, 0], ids=["free space", "full"])
def test_saving_a_log_does_not_slow_down_as_the_store_grows(tmp_path: Path, spare_bytes: int) -> None:
    def cost(count: int) -> int:
        old_files(tmp_path / str(count), count)
        files = store.Store(tmp_path / str(count), UploadSettings(10, 10 * count + spare_bytes, 0))
        files.rescan_and_delete_expired_files()
        counted = steps(lambda: [files.store_bytes(b"%010d" % number) for number in range(5)])
        assert len(list(files.directory.iterdir())) == count + (5 if spare_bytes else 0)
        return counted

    assert cost(200) <= 1.1 * cost(20)


def test_each_stored_file_counts_once_toward_the_quota(tmp_path: Path) -> None:
    (unused,) = old_files(tmp_path, 1)
    files = store.Store(tmp_path, UploadSettings(10, 30, 0))
    files.rescan_and_delete_expired_files()
    files.store_bytes(b"a" * 10)
    files.store_bytes(b"a" * 10)
    files.begin_upload("aborted", 10).write_chunk(bytes(5))
    files.end_upload("aborted")
    files.store_bytes(b"b" * 10)
    assert unused.exists()
    files.store_bytes(b"c" * 10)
    assert not unused.exists()
    with pytest.raises(store.NoSpace):
        files.store_bytes(b"d")


def test_changes_after_the_last_scan_neither_lose_a_used_file_nor_reject_a_new_file(tmp_path: Path) -> None:
    used, unused = old_files(tmp_path, 2)
    files = store.Store(tmp_path, UploadSettings(10, 20, 0))
    files.rescan_and_delete_expired_files()
    files.touch_and_find_missing({used.name: 10})
    first = tmp_path / files.store_bytes(b"a" * 10)
    assert used.exists() and not unused.exists()
    first.unlink()
    assert {used, tmp_path / files.store_bytes(b"b" * 10)} == set(tmp_path.iterdir())


def test_a_refresh_deletes_expired_files_and_counts_the_files_of_another_master(tmp_path: Path) -> None:
    (expired,) = old_files(tmp_path, 1)
    os.utime(expired, (time.time() - store.RETENTION_S - 1,) * 2)
    files = store.Store(tmp_path, UploadSettings(10, 20, 0))
    files.make_space(1)
    (tmp_path / "other").write_bytes(bytes(20))
    files.rescan_and_delete_expired_files()
    assert not expired.exists()
    with pytest.raises(store.NoSpace):
        files.make_space(1)


@pytest.mark.parametrize(
    ("drained", "versions"), [("", ["3.11", "3.13"]), ("new", ["3.11"]), ("old", ["3.13"]), ("old new", ["3.11", "3.13"])]
)
def test_projects_are_built_for_the_workers_in_service(drained, versions, monkeypatch):
    workers = [
        Mock(host=host, python=f"{version} x86_64 2.36", python_version=version, spark_lines=(), extra_pythons={}, drained=host in drained)
        for host, version in (("old", "3.11"), ("new", "3.13"))
    ]
    monkeypatch.setattr(routes, "_live_workers", lambda _cluster: workers)
    described = routes.Uploads.describe_limits_and_platforms(Mock(), None)
    assert [platform.split()[0] for platform in described["pythons"]] == described["python_versions"] == versions


@pytest.mark.parametrize(("state", "missing_on"), [(WorkerState.ALIVE, []), (WorkerState.UNKNOWN, []), (WorkerState.DEAD, ["b"])])
def test_dead_workers_determine_the_versions_only_if_all_workers_are_dead(state, missing_on):
    info = WorkerInfo("w", "a", 1, 1, 1024, spark_lines=("3.5",), python="3.11 x86_64 2.36")
    workers = {"a": Mock(info=info, state=state), "b": Mock(info=replace(info, host="b", spark_lines=()), state=WorkerState.DEAD)}
    described = routes.Uploads.describe_limits_and_platforms(Mock(), Mock(workers=workers))
    assert described["python_versions"] == ["3.11"]
    assert described["installed"]["sparks"] == [{"version": "3.5", "missing_on": missing_on}]


async def test_a_standby_stores_no_upload_of_a_client(masters):
    async with aiohttp.ClientSession(masters.standby.me.rest) as session:
        assert (await session.put(f"{PATH}/{DIGEST}", data=DATA)).status == 503
    assert not masters.standby.file.exists()
