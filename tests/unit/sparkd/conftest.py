"""Fixtures for the tests of sparkd."""

import asyncio
from contextlib import AsyncExitStack, asynccontextmanager

import jinja2
import pytest
from support.daemons.fake_launcher import serving
from support.daemons.gateway_harness import GatewayHarness
from support.daemons.master_harness import ATTEMPT_S
from support.daemons.peer_harness import peer_cluster
from support.daemons.ui_harness import FakeStderr
from support.polling import NEVER_S

from sparkd import audit
from sparkd.http.ui import rendering


@pytest.fixture(autouse=True)
def fresh_audit_limits():
    """Keep the rejections of one test from suppressing those of the next."""
    audit._limits.clear()


@pytest.fixture(autouse=True)
def fake_stderr(monkeypatch: pytest.MonkeyPatch) -> FakeStderr:
    """Keep the overview from requesting logs from the made-up hosts of failed drivers."""
    return FakeStderr(monkeypatch)


@pytest.fixture(scope="session", autouse=True)
def compile_templates_once(tmp_path_factory):
    """Share the web UI's compiled templates between the tests. Compiling them takes most of the time of a short test."""
    cache, create = jinja2.FileSystemBytecodeCache(tmp_path_factory.mktemp("templates")), rendering.Pages.jinja_environment.func
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(rendering.Pages.jinja_environment, "func", lambda self: create(self).overlay(bytecode_cache=cache))
        yield


@pytest.fixture
def harness():
    """A harness in which an async test starts real masters, scripted workers and fake drivers."""
    return GatewayHarness().in_use()


@pytest.fixture
def cluster():
    """A running leader, to which an async test adds fake Spark workers and applications."""
    return peer_cluster()


@pytest.fixture
@asynccontextmanager
async def ending():
    """An exit stack for an async test, which is limited to ATTEMPT_S."""
    async with asyncio.timeout(ATTEMPT_S), AsyncExitStack() as stack:
        yield stack


@pytest.fixture
def launcher():
    """A launcher that needs neither systemd nor root. See fake_launcher.py."""
    with serving() as served:
        yield served


@pytest.fixture(autouse=True)
def no_idle_timeouts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep idle connections open, so that a timeout cannot satisfy a test that waits for a server to close a connection."""
    monkeypatch.setattr("sparkd.http.server.IDLE_S", NEVER_S)
    monkeypatch.setattr("sparkd.rpc.spark.env.FIRST_FRAME_S", NEVER_S)
    monkeypatch.setattr("sparkd.rpc.spark.env.HANDSHAKE_S", NEVER_S)
