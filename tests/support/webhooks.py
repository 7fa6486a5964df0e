"""A webhook server on loopback that records the messages it receives."""

from __future__ import annotations

import json
import ssl
import threading
from collections.abc import Mapping
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

#: This part of each URL must appear in no output.
SECRET = "hidden-hook"


class Webhook:
    """Responds with `status`, or never if `hangs` is set. `requests` has all bodies, and `accepted` those with status 200."""

    def __init__(self, *, hangs: bool = False, context: ssl.SSLContext | None = None) -> None:
        self.hangs = hangs
        self.status = 200
        self.retry_after = ""
        self.requests: list[Any] = []
        self.accepted: list[Any] = []
        self.headers: Mapping[str, str] = {}
        self._closed = threading.Event()
        webhook = self

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                webhook._respond(self)

            def do_GET(self) -> None:
                webhook._respond(self)

            def do_CONNECT(self) -> None:  # With a status other than 200, the server acts as a proxy that rejects a tunnel.
                webhook._respond(self)

            def log_message(self, *_: object) -> None:
                pass

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        if context:
            self._server.socket = context.wrap_socket(self._server.socket, server_side=True)
        self.url = f"{'https' if context else 'http'}://127.0.0.1:{self._server.server_port}/{SECRET}"
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    def _respond(self, request: BaseHTTPRequestHandler) -> None:
        body = json.loads(request.rfile.read(int(request.headers.get("Content-Length", 0))) or "null")
        hangs, status = self.hangs, self.status
        self.headers = dict(request.headers)
        self.requests.append(body)
        if hangs:
            self._closed.wait()
            return
        if status == 200:
            self.accepted.append(body)
        request.send_response(status, f"see {self.url}")
        request.send_header("Location", self.url)
        if self.retry_after:
            request.send_header("Retry-After", self.retry_after)
        request.end_headers()
        self._closed.wait()  # The body never ends, so a client must not read it.

    def __enter__(self) -> Webhook:
        return self

    def __exit__(self, *_: object) -> None:
        self._closed.set()
        self._server.shutdown()
        self._server.server_close()


def write_urls(path: Path, **urls: str) -> None:
    """Replace a file of notification URLs atomically."""
    new = path.with_suffix(".new")
    new.touch(0o600)
    new.write_text("".join(f"{name} {url}\n" for name, url in urls.items()))
    new.replace(path)
