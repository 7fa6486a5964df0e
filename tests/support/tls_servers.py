"""An HTTP server with optional TLS, and a host's credentials, for testing the probes of a secure cluster."""

from __future__ import annotations

import shutil
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from socket import SHUT_RDWR, socket
from ssl import CERT_REQUIRED, SSLContext

from sparkd.util.tls import server_context
from support.certificates import Authority

TOKEN = "header.claims.signature"


@dataclass
class Served:
    """A running server. `authorizations` has the Authorization header of each request."""

    port: int = 0
    authorizations: list[str | None] = field(default_factory=list)
    connections: list[socket] = field(default_factory=list)

    @property
    def endpoint(self) -> str:
        return f"127.0.0.1:{self.port}"

    def disconnect(self) -> None:
        """Close the most recent connection."""
        socket.shutdown(self.connections[-1], SHUT_RDWR)


def write_access(directory: Path, ca: Authority) -> Path:
    """Write the files of /etc/spark-ha/access to `directory`, and return it."""
    directory.mkdir()
    client = ca.issue("client", server=False)
    for name in ("web", "zookeeper"):
        shutil.copy(ca.file, directory / f"{name}-ca.pem")
        shutil.copy(client, directory / f"{name}.pem")
    (directory / "token").write_text(TOKEN + "\n")
    return directory


def mutual_context(ca: Authority) -> SSLContext:
    """Return the context of a server that requires a client certificate."""
    context = server_context(ca.issue("server"), ca.file)
    context.verify_mode = CERT_REQUIRED
    return context


@contextmanager
def serve(body: bytes, context: SSLContext | None = None, needs_token: bool = False) -> Iterator[Served]:
    """Respond to each GET request with `body`, or with 401 if the request lacks a required token."""
    served = Served()

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def setup(self) -> None:
            super().setup()
            served.connections.append(self.connection)

        def do_GET(self) -> None:
            served.authorizations.append(self.headers["Authorization"])
            self.send_response(401 if needs_token and self.headers["Authorization"] != f"Bearer {TOKEN}" else 200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def handle(self) -> None:
            # Like aiohttp and Jetty, reject a TLS handshake on a plain port without waiting for the end of a line.
            if self.rfile.peek(1).startswith(b"\x16"):  # type: ignore[attr-defined]
                self.wfile.write(b"HTTP/1.0 400 Bad Request\r\n\r\n")
            else:
                # A client may close the connection before the response, and the server would print a traceback after the test.
                with suppress(OSError):
                    super().handle()

        def log_message(self, *_arguments: object) -> None:
            return

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        if context:
            server.socket = context.wrap_socket(server.socket, server_side=True)
        served.port = server.server_port
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
        thread.start()
        try:
            yield served
        finally:
            server.shutdown()
            thread.join()
