"""A secure master with the default limits serves operators and workers while unauthenticated clients fill each of its listeners."""

from __future__ import annotations

import asyncio
import base64
import contextlib
import re
import resource
import ssl
from collections.abc import Iterator
from pathlib import Path

import bcrypt
import pytest
from interop_auth import SECRET
from support.certificates import Authority

from sparkd.client import request
from sparkd.client.connections import TlsConnections
from sparkd.rpc.spark.auth_settings import auth_properties
from sparkd.settings import SparkAuth, TlsFiles
from sparkd.up import LocalCluster
from sparkd.util.tls import client_context

pytestmark = pytest.mark.slow

HOST = "127.0.0.1"
#: More connections than the RPC port allows, and than the two HTTP ports allow together.
RPC_CLIENTS, WEB_CLIENTS, REST_CLIENTS = 4300, 540, 220
HEAD = b"GET /live/leader HTTP/1.1\r\nHost: master\r\n"
HEADER = b"X: " + b"\xff" * 8000 + b"\r\n"
#: The bytes that each client sends to the RPC port and to the HTTP ports, and whether it first completes a TLS handshake.
FLOODS = {
    "silent": (b"", b"", False),
    "unfinished handshakes": (b"\xa5\x01\x00\x00\x10\x00" + bytes(4000), b"\x16\x03\x01\x40\x00\x01\x01\xff\xff" + bytes(16380), False),
    "unfinished headers": ((4096).to_bytes(8, "big") + b"\x03" + bytes(4000), HEAD + HEADER * 2 + HEADER[:-2], True),
    "oversized headers": (bytes(100_000), HEAD + HEADER * 120, True),
    "not reading": (b"", (HEAD + b"a:\r\n" * 100 + b"\r\n") * 1000, True),
    "unread bodies": (b"", HEAD + HEADER * 2 + b"Content-Length: 9999999\r\n\r\n" + bytes(500_000), True),
}
#: During a flood, the master may use this multiple of its idle memory.
MAX_MEMORY_RATIO = 5


def peak_memory_mib(pid: int) -> int:
    """Return the peak resident memory of a process."""
    return int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) // 1024


@pytest.fixture
def many_files() -> Iterator[None]:
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    yield
    resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


async def fill(port: int, clients: int, data: bytes, tls: ssl.SSLContext | None, held: list[asyncio.WriteTransport]) -> None:
    """Open connections, and then send `data` on all of them at once without ever reading."""
    opened = []

    async def connect(count: int) -> None:
        for _ in range(count):
            with contextlib.suppress(OSError):
                transport, _ = await asyncio.get_running_loop().create_connection(asyncio.Protocol, HOST, port, ssl=tls)
                transport.pause_reading()
                opened.append(transport)

    await asyncio.gather(*(connect(clients // 20) for _ in range(20)))
    held += opened
    for transport in opened:
        transport.write(data)


@pytest.mark.usefixtures("many_files")
def test_operators_and_workers_are_served_during_a_flood(tmp_path: Path) -> None:
    ca, users = Authority(tmp_path), tmp_path / "users"
    users.touch(0o600)
    users.write_text(f"otto:{bcrypt.hashpw(b'password', bcrypt.gensalt(4)).decode()}:operator\n")
    login, context = {"Authorization": "Basic " + base64.b64encode(b"otto:password").decode()}, client_context(ca.file)
    properties = {**auth_properties(SparkAuth(SECRET, "gcm")), "spark.sparkd.web.usersFile": str(users)}
    shape = {"masters": 1, "workers": 1, "recovery": "filesystem", "tokens": True, "web_tls": TlsFiles(ca.file, ca.issue("daemon"))}
    with LocalCluster(tmp_path / "cluster", properties=properties, **shape) as cluster:
        master, ports = cluster.child(cluster.wait_alive(120)), cluster.ports.masters[0]
        worker = next(name for name in cluster.children if name.startswith("worker"))
        cluster.stop(worker)
        cluster.wait_alive(60, workers=0)

        def serve_others(number: int) -> None:
            client = cluster.client(patience_s=60)
            assert client.submit({"kind": "command", "argv": ["true", "x" * 50_000]}, f"request-{number}")
            with contextlib.closing(TlsConnections(context)) as tls:
                assert request((HOST, ports.web), "GET", "/json/", headers=login, tls=tls).status == 200
            cluster.start_one(worker)
            cluster.wait_alive(60)
            cluster.stop(worker)
            cluster.wait_alive(60, workers=0)

        async def flood(number: int, rpc: bytes, http: bytes, handshake: bool) -> None:
            held: list[asyncio.WriteTransport] = []
            tls = context if handshake else None
            try:
                await asyncio.gather(fill(ports.web, WEB_CLIENTS, http, tls, held), fill(ports.rest, REST_CLIENTS, http, tls, held))
                await fill(ports.port, RPC_CLIENTS, rpc, None, held)
                await asyncio.to_thread(serve_others, number)
            finally:
                for transport in held:
                    transport.abort()

        idle_mib = peak_memory_mib(master.pid)
        for number, (name, sent) in enumerate(FLOODS.items()):
            asyncio.run(flood(number, *sent))
            peak_mib = peak_memory_mib(master.pid)
            print(f"{name}: peak RSS {peak_mib} MiB, idle {idle_mib} MiB")
            assert peak_mib < MAX_MEMORY_RATIO * idle_mib, name
        log = master.log.read_text()
    assert "event=connection_evicted" in log and "Traceback" not in log
    assert log.count("\n") < 1000, "more than 25,000 connections must cause only a few lines"
