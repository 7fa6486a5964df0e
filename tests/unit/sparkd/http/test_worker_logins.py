"""With logins and without TLS, a worker's web UI admits only the leader and Prometheus."""

from __future__ import annotations

import contextlib
import re
from collections.abc import AsyncIterator
from dataclasses import dataclass, replace
from pathlib import Path

import pytest
from support.daemons.http_fakes import ME, WORKER, Client, FakeMaster, FakeWorker, report, serving
from support.daemons.secure_web import SecureWeb, basic

from sparkd.core.events import RegisterApplication, SubmitDriver, WorkerRegistered
from sparkd.core.values import ApplicationDescription, DriverDescription
from sparkd.http.security.auth import leader_authorization, worker_metrics_token
from sparkd.processes.logs import LogSlice

SECRET = b"a cluster secret for tests"


class WorkerWithLog(FakeWorker):
    def read_output(self, owner: str, number: int, name: str, offset: int | None, length: int) -> LogSlice:
        text = b"private"[:length]
        return LogSlice(text, 0, len(text), 7)


@dataclass
class Site:
    master: FakeMaster
    leader: Client
    worker: Client
    driver_id: str


@pytest.fixture
@contextlib.asynccontextmanager
async def site(tmp_path: Path) -> AsyncIterator[Site]:
    secure = SecureWeb(tmp_path).master()
    web, rest = replace(secure.web, tls=None, proxy=None), replace(secure.rest, tls=None)
    master = FakeMaster(replace(secure, web=web, rest=rest, cluster_secret=SECRET))
    worker = WorkerWithLog(replace(FakeWorker().settings, cluster_secret=SECRET, work_dir=tmp_path), has_logins=True)
    async with serving(master) as leader_client, serving(worker) as worker_client:
        master.handle(WorkerRegistered(replace(WORKER, web_ui=f"http://127.0.0.1:{worker_client.running.web_port}")))
        driver_id = master.handle(SubmitDriver(0, DriverDescription("command", argv=("x",), memory_mb=512))).id
        master.handle(report(driver_id, "RUNNING", 1))
        yield Site(master, leader_client, worker_client, driver_id)


@pytest.mark.parametrize(
    "headers",
    [{}, basic("otto"), {"Authorization": leader_authorization(SECRET, "/output", {"owner": "another"})}],
    ids=["no credentials", "password", "header of another request"],
)
async def test_only_the_health_checks_are_open(site: Site, headers: dict[str, str]) -> None:
    paths = {re.sub(r"\{\w+\}", "x", route.resource.canonical) for route in site.worker.running._runners[0].app.router.routes()}
    assert "/logPage/download" in paths
    for path in sorted(paths):
        reply = await site.worker.web(f"{path}?driverId={site.driver_id}", headers=headers)
        assert reply.status == (200 if path in ("/livez", "/readyz") else 403), path


async def test_the_token_of_prometheus_reads_only_the_metrics(site: Site) -> None:
    headers = {"Authorization": f"Bearer {worker_metrics_token(SECRET)}"}
    assert [(await site.worker.web(path, headers=headers)).status for path in ("/metrics", "/json/")] == [200, 403]


async def test_a_browser_reaches_the_worker_through_the_leader(site: Site) -> None:
    path = f"/logPage/raw?driverId={site.driver_id}&note=a%20b%2B+c"
    reply = await site.worker.web(path, headers={"Accept": "application/xhtml+xml"})
    assert reply.headers["Location"].startswith(f"{ME.web_ui}/proxy/worker-1/logPage/raw?driverId={site.driver_id}")
    assert (await site.leader.web(f"/proxy/{WORKER.id}{path}")).status == 401
    assert (await site.leader.web(f"/proxy/{WORKER.id}{path}", headers=basic("vera"))).body == b"private"


async def test_logins_do_not_turn_on_the_proxy_for_applications(site: Site) -> None:
    description = ApplicationDescription("a", "anna", "127.0.0.1:5000", 1, web_ui=f"http://127.0.0.1:{site.worker.running.web_port}")
    app_id = site.master.handle(RegisterApplication(1, description)).id
    assert (await site.leader.web(f"/proxy/{app_id}/livez", headers=basic("vera"))).status == 404


async def test_the_leader_fetches_files_but_does_not_proxy_them(site: Site) -> None:
    fetched = await site.leader.rest(f"/sparkd/v1/drivers/{site.driver_id}/files", headers=basic("otto"))
    assert fetched.status == 410  # The worker has accepted the request, and has no directory of the job.
    proxied = await site.leader.web(f"/proxy/{WORKER.id}/files?owner={site.driver_id}&number=1&path=&offset=0", headers=basic("vera"))
    assert proxied.status == 403


async def test_the_health_report_has_the_workers_metrics(site: Site) -> None:
    reply = await site.leader.rest("/sparkd/v1/health", headers=basic("vera"))
    assert list(reply.json["workers"][WORKER.id]) == ["metrics"]


async def test_the_leader_relays_logs(site: Site) -> None:
    reply = await site.leader.rest(f"/sparkd/v1/logs/{site.driver_id}", headers=basic("vera"))
    assert reply.json["total"] == 7
    assert (await site.leader.web(f"/logs/raw?driverId={site.driver_id}", headers=basic("vera"))).body.endswith(b"private")


async def test_the_error_for_a_stopped_worker_names_the_fix(site: Site) -> None:
    await site.worker.running.close()
    reply = await site.leader.rest(f"/sparkd/v1/logs/{site.driver_id}", headers=basic("vera"))
    assert reply.json["message"].endswith("Check that the worker is running and reachable.")
