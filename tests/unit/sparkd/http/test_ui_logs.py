"""The leader's and the worker's pages and downloads of a log, read from real files."""

from __future__ import annotations

import asyncio
import contextlib
import tracemalloc
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass, replace
from pathlib import Path

import aiohttp
import pytest
from support.daemons.async_polling import until
from support.daemons.full_disk import write_log_with_gap
from support.daemons.http_fakes import WORKER, Client, FakeMaster, FakeWorker, report, serving
from support.daemons.ui_reading import visible
from support.polling import DEADLINE_S

from sparkd.core.events import SubmitDriver, WorkerRegistered
from sparkd.core.states import MasterStatus
from sparkd.core.values import DriverDescription
from sparkd.http.log_relay import READ_BYTES
from sparkd.http.ui.log_pages import LogName, file_name_for_download
from sparkd.processes.logs import LogSlice, read_log_at_absolute_offset
from sparkd.processes.shim import rotation_offset_file_path

#: The content of three log files, oldest first. Each is longer than one read.
PARTS = [b"".join(b"<b>%d %06d</b>\n" % (part, line) for line in range(20_000)) for part in range(3)]


class WorkerWithFiles(FakeWorker):
    directory: Path
    before_read: Callable[[int | None], None] | None = None

    def read_output(self, owner: str, number: int, name: str, offset: int | None, length: int) -> LogSlice:
        if self.before_read:
            self.before_read(offset)
        return read_log_at_absolute_offset(self.directory, name, 2, offset, length)


@dataclass
class Site:
    """A leader and a worker. The log of a running driver has two rotated files."""

    master: FakeMaster
    worker: WorkerWithFiles
    leader_client: Client
    worker_client: Client
    driver_id: str

    def end(self) -> None:
        self.master.handle(report(self.driver_id, "FINISHED", 2, exit_code=0))
        self.worker.runs = ()

    def url(self, server: str, form: str) -> str:
        client, path = (self.leader_client, "logs") if server == "leader" else (self.worker_client, "logPage")
        return f"http://127.0.0.1:{client.running.web_port}/{path}/{form}?driverId={self.driver_id}"

    def get(self, server: str, form: str, query: str = ""):
        return self.leader_client.session.get(self.url(server, form) + query, allow_redirects=False)


@pytest.fixture
@contextlib.asynccontextmanager
async def site(tmp_path: Path) -> AsyncIterator[Site]:
    for name, part in zip(("stdout.2", "stdout.1", "stdout"), PARTS, strict=True):
        (tmp_path / name).write_bytes(part)
    Path(rotation_offset_file_path(str(tmp_path / "stdout"))).write_text(f"{(tmp_path / 'stdout.1').stat().st_ino} {2 * len(PARTS[0])}")
    master, worker = FakeMaster(), WorkerWithFiles()
    worker.directory = tmp_path
    async with serving(master) as leader_client, serving(worker) as worker_client:
        master.handle(WorkerRegistered(replace(WORKER, web_ui=f"http://127.0.0.1:{worker_client.running.web_port}")))
        driver_id = master.handle(SubmitDriver(0, DriverDescription("command", argv=("x",), memory_mb=512))).id
        started = report(driver_id, "RUNNING", 1)
        master.handle(started)
        worker.runs = (started.report,)
        yield Site(master, worker, leader_client, worker_client, driver_id)


both_servers = pytest.mark.parametrize("server", ["leader", "worker"])


@both_servers
@pytest.mark.parametrize(("form", "disposition"), [("raw", "inline"), ("download", "attachment")])
async def test_all_rotated_files_are_sent_as_text(site: Site, server: str, form: str, disposition: str) -> None:
    site.end()
    async with site.get(server, form) as response:
        assert await response.read() == b"".join(PARTS)
        assert response.headers["Content-Disposition"] == f'{disposition}; filename="{site.driver_id}-attempt-1-stdout.txt"'
        assert response.headers["Content-Type"] == "text/plain; charset=utf-8"
        assert response.headers["X-Content-Type-Options"] == "nosniff" and "sandbox" in response.headers["Content-Security-Policy"]


@both_servers
async def test_a_deleted_beginning_is_reported(site: Site, server: str) -> None:
    site.end()
    (site.worker.directory / "stdout.2").unlink()
    async with site.get(server, "download") as response:
        notice, _, rest = (await response.read()).partition(b"\n")
        assert notice.startswith(b"[sparkd: The first 312.5 KiB of this log are missing") and rest == PARTS[1] + PARTS[2]
        assert response.headers["Content-Disposition"].endswith('-partial.txt"')
    async with site.get(server, "", "&offset=0") as response:
        text = visible(await response.text())
        assert "The first 312.5 KiB of this log are missing" in text and "<b>1 000000</b>" in text and "Older" not in text


@both_servers
async def test_output_that_a_full_disk_has_dropped_is_reported(site: Site, server: str) -> None:
    write_log_with_gap(site.worker.directory / "stdout")
    site.end()
    async with site.get(server, "download") as response:
        notice, _, rest = (await response.read()).partition(b"\n")
        assert b"No space left on device" in notice and rest == b"".join(PARTS) + b"before\n"
        assert response.headers["Content-Disposition"].endswith('-partial.txt"')
    async with site.get(server, "") as response:
        assert "No space left on device" in visible(await response.text())


@both_servers
async def test_the_download_of_a_running_process_is_marked_as_partial(site: Site, server: str) -> None:
    async with site.get(server, "download") as response:
        assert (await response.read()).startswith(b"[sparkd: The process had not ended")
        assert response.headers["Content-Disposition"].endswith('-partial.txt"')


@both_servers
@pytest.mark.parametrize("deleted", [("stdout.2",), ("stdout.2", "stdout.1", "stdout")], ids=["rotation", "cleanup"])
async def test_an_interrupted_download_fails(site: Site, server: str, deleted: tuple[str, ...]) -> None:
    def delete(offset: int | None) -> None:
        for name in deleted if offset else ():
            (site.worker.directory / name).unlink(missing_ok=True)

    site.end()
    site.worker.before_read = delete
    async with site.get(server, "download") as response:
        with pytest.raises(aiohttp.ClientPayloadError):
            await response.read()
    address = aiohttp.client.URL(site.url(server, "raw"))
    (site.worker.directory / "stdout.2").write_bytes(PARTS[0])
    reader, writer = await asyncio.open_connection(address.host, address.port)
    with contextlib.closing(writer):
        writer.write(f"GET {address.raw_path_qs} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        assert b"[sparkd: The transfer has failed" in (await asyncio.wait_for(reader.read(), DEADLINE_S))[-400:]


@both_servers
async def test_a_download_holds_only_a_few_reads_in_memory(site: Site, server: str) -> None:
    site.end()
    with (site.worker.directory / "stdout").open("ab") as file:
        file.truncate(256 * READ_BYTES)
    async with site.get(server, "") as response:  # The first request compiles the templates.
        await response.read()
    received = 0
    tracemalloc.start()
    try:
        async with site.get(server, "download") as response:
            await asyncio.sleep(0.5)  # A server that ignores a slow client would fill its buffer meanwhile.
            async for chunk in response.content.iter_any():
                received += len(chunk)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert received == 256 * READ_BYTES + 2 * len(PARTS[0])
    assert peak < received / 8


async def test_a_cancelled_download_stops_without_an_error(site: Site, caplog: pytest.LogCaptureFixture) -> None:
    with (site.worker.directory / "stdout").open("ab") as file:
        file.truncate(4096 * READ_BYTES)
    async with site.get("leader", "download") as response:
        await response.content.readexactly(READ_BYTES)
        response.close()
    await until(lambda: not site.leader_client.running._runners[0].server.connections)
    assert [record.getMessage() for record in caplog.records if record.levelname == "ERROR"] == []


async def test_a_standby_serves_no_log(site: Site) -> None:
    site.master.reported_status = MasterStatus.STANDBY
    for form in ("", "part", "raw", "download"):
        async with site.get("leader", form) as response:
            assert response.status == 503 and "not the leader" in await response.text()


@pytest.mark.parametrize(("query", "status"), [("&attempt=2", 404), ("&attempt=0", 404), ("&logType=../x", 400), ("&logType=stderr", 404)])
async def test_the_leader_rejects_an_invalid_selection(site: Site, query: str, status: int) -> None:
    for form in ("", "download"):
        async with site.get("leader", form, query) as response:
            assert response.status == status and "Content-Disposition" not in response.headers


async def test_a_log_on_an_apache_worker_opens_on_that_worker(site: Site) -> None:
    worker = site.master.core.workers[WORKER.id]
    worker.info = replace(worker.info, protocol="spark")
    async with site.get("leader", "") as response:
        assert response.headers["Location"] == f"{worker.info.web_ui}/logPage/?driverId={site.driver_id}&attempt=1&logType=stdout"


def test_a_file_name_has_only_safe_characters() -> None:
    assert file_name_for_download(LogName("executor", '../a".html\r\n', 3, "stderr"), True) == "---a--html---executor-3-stderr.txt"


async def test_the_error_for_an_unreachable_worker_links_to_the_job(site: Site) -> None:
    await site.worker_client.running.close()
    async with site.get("leader", "") as response:
        assert response.status == 502 and f'href="../driver/?driverId={site.driver_id}"' in await response.text()
