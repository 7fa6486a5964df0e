"""Unreliable servers and a running proxy for the client's tests."""

from __future__ import annotations

import asyncio
import json
import socket
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from support.polling import DEADLINE_S

from sparkd.client.proxy import Proxy, serve
from sparkd.client.rest import (
    Address,
    Answer,
    Token,
    request,
)
from sparkd.localcluster.spec import free_ports


def closed_port() -> tuple[str, int]:
    """Return a loopback address whose port is closed."""
    return ("127.0.0.1", free_ports(1)[0])


class ResponseDropper:
    """A fake master that reads the first `cuts` requests and closes the connection without responding."""

    def __init__(self, cuts: int) -> None:
        self.left = cuts
        self.seen: list[dict[str, Any]] = []
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = ("127.0.0.1", int(self.listener.getsockname()[1]))
        self._thread = threading.Thread(target=self._serve, daemon=True)
        self._thread.start()

    def _serve(self) -> None:
        while True:
            try:
                connection, _ = self.listener.accept()
            except OSError:
                return
            with connection, connection.makefile("rb") as stream:
                if b"/readyz " in stream.readline():  # A client with a token first checks whether the port requires TLS.
                    connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
                    continue
                length = 0
                while (line := stream.readline()) not in (b"\r\n", b""):
                    if line.lower().startswith(b"content-length:"):
                        length = int(line.split(b":")[1])
                self.seen.append(json.loads(stream.read(length) or b"{}"))
                self.left -= 1
                if self.left < 0:
                    body = b'{"id":"driver-1","message":""}'
                    connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
        self._thread.join(DEADLINE_S)


KEY = bytes(range(32))
CREATE = {
    "action": "CreateSubmissionRequest",
    "appResource": "/a.jar",
    "mainClass": "Main",
    "appArgs": [],
    "clientSparkVersion": "4.3.0",
    "environmentVariables": {},
    "sparkProperties": {"spark.app.name": "n", "spark.driver.memory": "64m"},
}


@contextmanager
def proxy(
    masters: list[Address], patience_s: float = 10.0, token: Token | None = None, tls: ssl.SSLContext | None = None, **options: Any
) -> Iterator[Address]:
    """Run a proxy on a background event loop and yield its address."""
    loop = asyncio.new_event_loop()
    stop, ready = asyncio.Event(), asyncio.Event()
    address = closed_port()
    work = serve(Proxy(masters, token or Token(key=KEY), patience_s, tls, **options), *address, ready, stop)
    thread = threading.Thread(target=loop.run_until_complete, args=(work,), daemon=True)
    thread.start()
    asyncio.run_coroutine_threadsafe(ready.wait(), loop).result(DEADLINE_S)
    try:
        yield address
    finally:
        loop.call_soon_threadsafe(stop.set)
        thread.join(DEADLINE_S)
        loop.close()


def create(address: Address, headers: dict[str, str] | None = None) -> Answer:
    return request(address, "POST", "/v1/submissions/create", CREATE, headers)
