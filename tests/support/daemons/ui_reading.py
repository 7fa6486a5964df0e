"""Request the web UI's pages and metrics, and extract their text."""

from __future__ import annotations

import asyncio
import html
import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import aiohttp
from prometheus_client.parser import text_string_to_metric_families

from sparkd.core.states import MasterStatus
from support.daemons import http_fakes
from support.daemons.ui_harness import FakeMaster, FakeWorker, Served, UiHarness, serve
from support.polling import DEADLINE_S


@asynccontextmanager
async def ui_session(daemon: FakeMaster | FakeWorker) -> AsyncIterator[tuple[aiohttp.ClientSession, Served]]:
    """Serve the fake daemon's web UI, and yield a client session and the server."""
    served = await serve(daemon)
    try:
        async with aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(total=DEADLINE_S)) as session:
            yield session, served
    finally:
        await served.close()


def request(harness: UiHarness, path: str, status: MasterStatus = MasterStatus.ALIVE) -> http_fakes.Reply:
    async def send() -> http_fakes.Reply:
        async with http_fakes.serving(http_fakes.FakeMaster(core=harness.cluster, reported_status=status)) as client:
            return await (client.rest if path.startswith("/sparkd/") else client.web)(path)

    reply = asyncio.run(send())
    assert reply.status == 200
    return reply


def page(harness: UiHarness, path: str = "/") -> str:
    return request(harness, path).body.decode()


def visible(markup: str) -> str:
    return " ".join(html.unescape(re.sub(r"<[^>]*>", " ", markup)).split())


def row(markup: str, key: str) -> str:
    """Return the visible text of a table row or list item."""
    found = re.search(rf'data-key="{key}">(.*?)</(?:tr|li)>', markup, re.DOTALL)
    assert found is not None, key
    return visible(found[1])


def gauges(harness: UiHarness, status: MasterStatus = MasterStatus.ALIVE) -> dict[tuple[str, str], float]:
    """Return the samples by metric name and queue."""
    families = text_string_to_metric_families(request(harness, "/metrics", status).body.decode())
    return {(sample.name, sample.labels.get("queue", "")): sample.value for family in families for sample in family.samples}
