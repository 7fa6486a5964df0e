"""TLS connections to the masters, and the check whether a master requires TLS."""

from __future__ import annotations

import contextlib
import http.client
import select
import socket
import ssl
import threading
import time

#: Seconds for which an idle connection is reused. A master closes idle connections after 30 s.
IDLE_S = 10.0
#: Seconds for which a port that accepted plain HTTP is not probed again. Turning security on stops the masters for longer than this.
PLAIN_S = 5.0
TLS_REQUIRED = "This port requires TLS, so the credentials were not sent. Set SPARKD_CA_FILE or pass --ca-file, and do not use http://."

Address = tuple[str, int]

_plain_until: dict[Address, float] = {}


def route_connection_via(connection: http.client.HTTPConnection, via: Address | None) -> http.client.HTTPConnection:
    """Make a connection open its socket to `via`. The Host header and the certificate check still use the master's name."""
    if via:
        connection._create_connection = lambda _, *options: socket.create_connection(via, *options)  # type: ignore[attr-defined]
    return connection


def requires_tls(address: Address, connect_timeout_s: float, timeout_s: float) -> bool:
    """Return whether a port rejects plain HTTP. The probe is a health check without credentials. Raises OSError, HTTPException."""
    if time.monotonic() < _plain_until.get(address, 0.0):
        return False
    with contextlib.closing(http.client.HTTPConnection(*address, timeout=connect_timeout_s)) as connection:
        connection.connect()
        connection.sock.settimeout(timeout_s)
        connection.request("GET", "/v1/submissions/readyz", headers={"Connection": "close"})
        with connection.getresponse() as response:
            body = response.read(4096)
    # A web UI redirects. Status 400 alone proves nothing, because Apache's Master returns it for a path that it does not support.
    if response.getheader("Location", "").startswith("https://") or (response.status == 400 and (b"TLS" in body or b"HTTPS" in body)):
        return True
    _plain_until[address] = time.monotonic() + PLAIN_S
    return False


class TlsConnections:
    """A thread-safe pool of idle connections. They are reused, because a handshake costs more than a submission."""

    def __init__(self, context: ssl.SSLContext) -> None:
        self.context = context
        self._idle: dict[Address, list[tuple[http.client.HTTPConnection, float]]] = {}
        self._lock = threading.Lock()

    def acquire_connection(self, address: Address, connect_timeout_s: float) -> http.client.HTTPConnection:
        """Return an idle connection that is still open, or else a new connection that is not connected yet."""
        with self._lock:
            idle = self._idle.get(address, [])
            while idle:
                connection, since_s = idle.pop()
                events = select.poll()
                events.register(connection.sock, select.POLLIN)
                if time.monotonic() - since_s < IDLE_S and not events.poll(0):  # An idle socket is readable once the master closes it.
                    return connection
                connection.close()
        return http.client.HTTPSConnection(*address, timeout=connect_timeout_s, context=self.context)

    def release_connection(self, address: Address, connection: http.client.HTTPConnection) -> None:
        """Keep an open connection whose response was read completely."""
        with self._lock:
            self._idle.setdefault(address, []).append((connection, time.monotonic()))

    def close(self) -> None:
        """Close the idle connections."""
        with self._lock:
            while self._idle:
                for connection, _ in self._idle.popitem()[1]:
                    connection.close()


def tls_error_advice(error: BaseException) -> str:
    """Return a message for a TLS error that a retry cannot fix, or "" for any other error."""
    if isinstance(error, ssl.SSLCertVerificationError):
        if "mismatch" in error.verify_message:
            fix = "use a host name or address that the certificate lists"
        elif "expired" in error.verify_message or "not yet valid" in error.verify_message:
            fix = "check this host's clock, or renew the certificate"
        else:
            fix = "set SPARKD_CA_FILE or --ca-file to the cluster's CA certificate"
        return f"the master's certificate was rejected ({error.verify_message.rstrip('.')}); {fix}"
    if isinstance(error, ssl.SSLError) and error.reason in ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE"):
        return "this port does not use TLS; start the address with http:// in --masters or SPARKD_MASTERS"
    return ""
