"""ports.py ADDRESS: verify that no listening TCP port of this host serves a client without credentials.

Prints one line per port, and exits with 1 if a port is unprotected or unknown. The cluster must use the default ports.
The exceptions are the health checks in HEALTH, and redirects from HTTP to HTTPS.
"""

from __future__ import annotations

import contextlib
import http.client
import ipaddress
import re
import socket
import ssl
import struct
import subprocess
import sys
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

WEB_CA = "/etc/spark-ha/tls/web-ca.pem"
TIMEOUT_S = 30
HEALTH = {8080: ("/livez", "/readyz", "/leader", "/standby"), 8081: ("/livez", "/readyz"), 6066: ("/v1/submissions/readyz",)}
PAGES = ("/", "/json/", "/metrics", "/live", "/log/", "/api/v1/applications", "/history-server/", "/sparkd/v1/drivers")
REQUESTS = (
    *(("GET", path) for path in (*PAGES, "/v1/submissions/status/driver-1", "/jobs/job/kill/?id=0")),
    *(("POST", path) for path in ("/app/kill/", "/driver/kill/", "/v1/submissions/create", "/v1/submissions/killall")),
)
RPC_REQUEST, RPC_FAILURE = 3, 5
LISTEN = "0A"

Address = tuple[str, int]


class UnprotectedError(Exception):
    """A port did not reject a client without credentials."""


def listeners() -> Iterator[Address]:
    """Yield the local address of each listening TCP socket."""
    for table in filter(Path.exists, (Path("/proc/net/tcp"), Path("/proc/net/tcp6"))):
        for fields in map(str.split, table.read_text().splitlines()[1:]):
            if fields[3] == LISTEN:
                words, _, port = fields[1].partition(":")
                address = ipaddress.ip_address(b"".join(struct.pack("=I", int(word, 16)) for word in re.findall(".{8}", words)))
                yield str(getattr(address, "ipv4_mapped", None) or address), int(port, 16)


def request(address: Address, method: str, path: str, tls: bool) -> tuple[int, str]:
    """Return the status and the Location header of an HTTP request without credentials."""
    if tls:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(WEB_CA)
        connection = http.client.HTTPSConnection(*address, timeout=TIMEOUT_S, context=context)
    else:
        connection = http.client.HTTPConnection(*address, timeout=TIMEOUT_S)
    with contextlib.closing(connection):
        connection.request(method, path)
        response = connection.getresponse()
        return response.status, response.getheader("Location", "")


def reply(address: Address, message: bytes, tls: bool = False, timeout_s: float = TIMEOUT_S) -> bytes:
    """Send a message and return the first reply, or nothing if the server closes the connection. Raises TimeoutError."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with (
        socket.create_connection(address, timeout_s) as plain,
        contextlib.suppress(ssl.SSLError, ConnectionError),
        context.wrap_socket(plain) if tls else plain as connection,
    ):
        connection.sendall(message)
        return connection.recv(65536)
    return b""


def redirect(address: Address, rejections: tuple[int, ...] = ()) -> str:
    """Verify that plain HTTP is redirected to HTTPS, or rejected with one of the statuses in `rejections`."""
    for method, path in REQUESTS:
        status, location = request(address, method, path, tls=False)
        if status not in rejections and not (300 <= status < 400 and location.startswith("https://")):
            raise UnprotectedError(f"{method} {path} over plain HTTP returned {status}")
    return "only redirects to HTTPS"


def login(address: Address) -> str:
    """Verify that one of sparkd's HTTP servers responds only to health checks."""
    redirect(address, rejections=(400,))
    for method, path in REQUESTS:
        if (status := request(address, method, path, tls=True)[0]) not in (401, 403):
            raise UnprotectedError(f"{method} {path} returned {status}")
    for path in HEALTH[address[1]]:
        if (status := request(address, "GET", path, tls=True)[0]) not in (200, 503):
            raise UnprotectedError(f"the health check {path} returned {status}")
    return f"requires credentials, except for {', '.join(HEALTH[address[1]])}"


def client_certificate(message: bytes, address: Address) -> str:
    """Verify that a server responds to `message` neither in plain text nor over TLS without a client certificate."""
    if received := reply(address, message, tls=True):
        raise UnprotectedError(f"responded over TLS with {received[:60]!r}")
    # A TLS server may wait for the rest of what it takes for a handshake, or send an alert record (type 21).
    with contextlib.suppress(TimeoutError):
        if (received := reply(address, message, timeout_s=2)) and received[0] != 21:
            raise UnprotectedError(f"responded in plain text with {received[:60]!r}")
    return "requires a client certificate"


def rpc_request() -> bytes:
    """Return a frame of Spark's RPC with a request that is not a handshake."""
    body = bytes(16)
    frame = struct.pack(">Bqi", RPC_REQUEST, 1, len(body)) + body
    return struct.pack(">q", 8 + len(frame)) + frame


def unused(address: Address) -> str:
    """Verify that the worker's port, which only Apache's masters use, closes the connection without a response."""
    if received := reply(address, rpc_request()):
        raise UnprotectedError(f"responded with {received[:200]!r}")
    return "closes the connection"


def spark_rpc(address: Address) -> str:
    """Verify that Spark's RPC rejects a request without a handshake, and names authentication as the reason."""
    received = reply(address, rpc_request())
    if received[8:9] != bytes([RPC_FAILURE]) or not re.search(rb"(?i)authenticat|challenge", received):
        raise UnprotectedError(f"responded with {received[:200]!r}")
    return "requires Spark's secret"


def ssh(address: Address) -> str:
    """Verify that sshd rejects a login without a key or a password."""
    options = ["BatchMode=yes", "PreferredAuthentications=none", "StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null"]
    command = ["ssh", *(f"-o{option}" for option in options), f"spark@{address[0]}", "true"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    if "Permission denied" not in done.stderr:
        raise UnprotectedError(f"ssh exited with {done.returncode}: {done.stderr}")
    return "requires a key or a password"


def pyspark(address: Address) -> str:
    """Verify that a port between a PySpark driver and its JVM does not run a Py4J command without the driver's token."""
    # The accumulator server accepts only one connection, which the JVM may already hold.
    with contextlib.suppress(TimeoutError):
        if (received := reply(address, b"r\nu\njava\nrj\ne\n".ljust(200, b"\n"), timeout_s=5)) and b"Authentication error" not in received:
            raise UnprotectedError(f"responded with {received[:60]!r}")
    return "requires the driver's token"


def python_workers(address: Address) -> str:
    """Verify that an executor's Python daemon rejects a wrong token."""
    with socket.create_connection(address, TIMEOUT_S) as connection:
        connection.sendall(struct.pack(">i", 5) + b"wrong")
        # The response is the process id, followed by a text with its length.
        if not (received := connection.makefile("rb").read(11)).endswith(b"err"):
            raise UnprotectedError(f"responded with {received!r}")
    return "requires the executor's token"


HTTPS = partial(client_certificate, b"GET / HTTP/1.0\r\n\r\n")
#: Each entry is (ports, description, check).
KNOWN: tuple[tuple[range | tuple[int, ...], str, Callable[[Address], str]], ...] = (
    ((22,), "sshd", ssh),
    ((2181,), "ZooKeeper clients", partial(client_certificate, b"srvr")),
    ((2888, 3888), "ZooKeeper peers", partial(client_certificate, bytes(8))),
    ((6066,), "REST API", login),
    ((7077,), "master", spark_rpc),
    ((7078,), "worker", unused),
    ((7337,), "shuffle service", spark_rpc),
    ((8080,), "master web UI", login),
    ((8081,), "worker web UI", login),
    ((18080,), "history server", HTTPS),
    (range(20000, 21000), "driver", spark_rpc),
    (range(21000, 22000), "block manager", spark_rpc),
    (range(22000, 23000), "application UI over HTTP", redirect),
    (range(23000, 24000), "application UI", HTTPS),
)


def holder(port: int) -> str:
    """Return the command line of the application or daemon that listens on a port, or an empty string."""
    # In a container, only the owner of a process may inspect its sockets.
    query = ["ss", "-Htlnp", f"sport = :{port}"]
    users = set(subprocess.check_output(["ps", "-C", "java", "-o", "user:32="], text=True).split())
    listing = "".join(subprocess.check_output(["runuser", "-u", user, "--", *query], text=True) for user in users)
    pid = re.search(r"pid=(\d+)", listing)
    return Path(f"/proc/{pid[1]}/cmdline").read_text() if pid else ""


def identify(bound: str, port: int) -> tuple[str, Callable[[Address], str]]:
    """Return the description and the check of a port. Raises UnprotectedError for an unknown port."""
    for ports, description, check in KNOWN:
        if port in ports:
            return description, check
    command = holder(port)
    if "org.apache.spark.deploy.history.HistoryServer" in command:
        return "history server over HTTP", redirect
    if "pyspark.daemon" in command and ipaddress.ip_address(bound).is_loopback:
        return "Python workers on loopback", python_workers
    if re.search("application.py|steady.py|pyspark-shell", command) and ipaddress.ip_address(bound).is_loopback:
        return "PySpark on loopback", pyspark
    raise UnprotectedError(f"unknown port of {command[:200] or 'another user'!r}")


def main() -> int:
    """Check every port, and return the exit code."""
    failed = False
    targets = {(sys.argv[1] if ipaddress.ip_address(bound).is_unspecified else bound, port) for bound, port in listeners()}
    for address in sorted(targets, key=lambda address: address[1]):
        try:
            description, check = identify(*address)
            print(f"{address[1]} {description}: {check(address)}")
        except (UnprotectedError, OSError, http.client.HTTPException) as error:
            print(f"{address[1]} FAILED: {error!r}")
            failed = True
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
