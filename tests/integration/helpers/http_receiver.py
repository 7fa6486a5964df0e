"""A local HTTP server that records webhooks and heartbeats."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


@contextmanager
def receiving(address: str = "127.0.0.1") -> Iterator[tuple[str, list[bytes]]]:
    """Yield the server's URL, and the list to which it appends each request's body."""
    bodies: list[bytes] = []

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            bodies.append(self.rfile.read(int(self.headers.get("Content-Length", 0))))
            self.send_response(200)
            self.end_headers()

        def do_GET(self) -> None:
            self.do_POST()

    with ThreadingHTTPServer((address, 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://{address}:{server.server_port}/ping?key=a&status=up", bodies
        finally:
            server.shutdown()
