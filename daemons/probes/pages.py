"""Read the ``/json/`` endpoints of Spark's Master and Worker, with time and size limits.

Source of the fields: ``org.apache.spark.deploy.JsonProtocol`` (``writeMasterState``, ``writeWorkerState``), Spark 3.5 to 4.3.
Responses are untrusted network input, so their size, duration and field types are checked.
On a host of a secure cluster, requests use TLS and the credentials in ACCESS_DIR, which only root can read.
This module imports only the standard library, because Ansible modules also load it.
"""

from __future__ import annotations

import http.client
import json
import os
import socket
import ssl
import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, cast

#: The directory with the CA certificate (web-ca.pem), the client certificate (web.pem) and the token (token) of a secure cluster.
ACCESS_DIR = Path("/etc/spark-ha/access")
#: Maximum response size in bytes. It is enough for 200 applications, 200 drivers and 10,000 workers.
PAGE_LIMIT = 16 * 1024 * 1024
#: sparkd responds to this path with a summary whose size does not depend on the queue length.
SUMMARY_PATH = "/json/?summary=true"
#: Maximum size in bytes of a master's response. Apache's Master ignores `?summary=true` and lists every driver,
#: which takes 21 MB for 100,000 drivers.
MASTER_PAGE_LIMIT = 128 * 1024 * 1024
#: Maximum number of drivers in each list of a MasterPage. Ansible modules return these lists as results, so the lists must stay short.
LISTED_DRIVERS = 1000
QUEUED_STATES = ("SUBMITTED", "RELAUNCHING")
STATUSES = ("STANDBY", "RECOVERING", "COMPLETING_RECOVERY", "ALIVE")


class PageError(Exception):
    """The request failed, or the response does not have Spark's format. The message gives the reason."""


class PageTimeoutError(PageError):
    """The request timed out. The daemon may only be busy."""


@dataclass(frozen=True)
class WorkerEntry:
    """A worker in a master's status. Memory is in MiB.

    set_aside: the reason why a sparkd leader has excluded the worker from scheduling, or "". drained: it is drained for maintenance.
    """

    id: str
    host: str
    port: int
    web_ui: str
    state: str
    cores: int
    cores_used: int
    memory_mb: int
    memory_used_mb: int
    set_aside: str = ""
    drained: bool = False


@dataclass(frozen=True)
class AppEntry:
    """An application in a master's status."""

    id: str
    name: str
    state: str
    cores: int
    user: str
    started_ms: int = 0
    owner: str = ""


@dataclass(frozen=True)
class DriverEntry:
    """A cluster-mode driver in a master's status."""

    id: str
    state: str
    main_class: str
    worker: str
    owner: str = ""


@dataclass(frozen=True)
class MasterPage:
    """The status that a master reports at /json/. Memory is in MiB.

    The driver lists have at most LISTED_DRIVERS entries. unlisted_drivers: the number of active drivers beyond that limit.
    schedules: the owner of each schedule, by name.
    """

    url: str
    status: str
    workers: tuple[WorkerEntry, ...]
    cores: int
    cores_used: int
    memory_mb: int
    memory_used_mb: int
    active_apps: tuple[AppEntry, ...]
    completed_apps: tuple[AppEntry, ...]
    active_drivers: tuple[DriverEntry, ...]
    completed_drivers: tuple[DriverEntry, ...]
    unlisted_drivers: int = 0
    schedules: Mapping[str, str] = field(default_factory=dict)

    @property
    def active_driver_count(self) -> int:
        """The number of all active drivers."""
        return len(self.active_drivers) + self.unlisted_drivers

    @property
    def alive_workers(self) -> tuple[WorkerEntry, ...]:
        """The workers in state ALIVE."""
        return tuple(worker for worker in self.workers if worker.state == "ALIVE")


@dataclass(frozen=True)
class WorkerPage:
    """The status that a worker reports at /json/. Memory is in MiB."""

    id: str
    master_url: str
    cores: int
    cores_used: int
    memory_mb: int
    memory_used_mb: int
    executors: int
    finished_executors: int


def split_endpoint(endpoint: str) -> tuple[str, int]:
    """Return host and port of ``host:port`` or ``[v6]:port``; raise PageError for anything else."""
    host, colon, port = endpoint.rpartition(":")
    if not colon or not host or not port.isascii() or not port.isdigit() or not 0 < int(port) < 65536:
        raise PageError(f"{endpoint!r} is not host:port")
    return host.strip("[]"), int(port)


def join_endpoint(host: str, port: int) -> str:
    """Return ``host:port``, with brackets around an IPv6 address."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


class _DeadlineSocket(socket.socket):
    """A socket whose reads all share one deadline, ``end``.

    With an ordinary per-read timeout, a peer could block the caller indefinitely by sending bytes slowly.
    """

    end: float

    def recv_into(self, *arguments: Any) -> int:
        """Read into a buffer. Raises TimeoutError if the deadline passes."""
        left = self.end - time.monotonic()
        if left <= 0:
            raise TimeoutError("timed out")
        self.settimeout(left)
        return super().recv_into(*arguments)


class _DeadlineTlsSocket(_DeadlineSocket, ssl.SSLSocket):
    """A TLS socket whose reads all share one deadline."""


@dataclass(frozen=True)
class Response:
    """An HTTP response. encrypted: the server used TLS."""

    url: str
    status: int
    body: bytes
    encrypted: bool


def _load_tls_context() -> ssl.SSLContext | None:
    """Return a context with this host's credentials, or None if the host has none or this user cannot read them. Raises PageError."""
    ca_file, key_file = ACCESS_DIR / "web-ca.pem", ACCESS_DIR / "web.pem"
    if not os.access(ca_file, os.R_OK):
        return None
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    try:
        context.load_verify_locations(ca_file)
        if key_file.exists():
            context.load_cert_chain(key_file)
    except OSError as error:
        raise PageError(f"cannot load the certificates in {ACCESS_DIR}: {error}; run site.yml to replace them") from error
    return context


def _read_token() -> str:
    """Return this host's token, or "" if it has none. Raises PageError."""
    path = ACCESS_DIR / "token"
    try:
        token = path.read_text(encoding="ascii", errors="replace").strip()
    except OSError:
        return ""
    # http.client would quote an invalid header value in its error message.
    if not (token.isascii() and token.isprintable()):
        raise PageError(f"{path} does not contain a token; run site.yml to replace it")
    return token


def _connect_with_tls_fallback(host: str, port: int, end: float, context: ssl.SSLContext | None) -> _DeadlineSocket:
    """Connect before the monotonic time ``end``, with TLS if there is a context and the server supports TLS. Raises OSError."""
    plain = socket.create_connection((host, port), timeout=max(end - time.monotonic(), 0.001))
    bounded = _DeadlineSocket(plain.family, plain.type, plain.proto, plain.detach())
    bounded.settimeout(max(end - time.monotonic(), 0.001))
    if context:
        context.sslsocket_class = _DeadlineTlsSocket
        try:
            bounded = cast("_DeadlineSocket", context.wrap_socket(bounded, server_hostname=host))
        except (ssl.SSLError, ConnectionError) as error:
            bounded.close()
            # Only a TLS server sends a certificate or an alert. Any other failure may come from a daemon that still uses plain HTTP,
            # because the files and the daemons differ while cluster_secure is being switched.
            if isinstance(error, ssl.SSLCertVerificationError) or "ALERT" in str(getattr(error, "reason", "")):
                raise
            return _connect_with_tls_fallback(host, port, end, None)
    bounded.end = end
    return bounded


def send_get_request(endpoint: str, path: str, timeout_s: float, limit: int, context: ssl.SSLContext | None, token: str = "") -> Response:
    """Send a GET request, and return the response within ``timeout_s`` seconds and ``limit`` bytes.

    The token is sent only over TLS. The body is read only if the status is 200. Proxies and redirects are not supported. Raises PageError.
    """
    host, port = split_endpoint(endpoint)
    url = f"{'https' if context else 'http'}://{endpoint}{path}"
    headers = {"Accept": "application/json", "Connection": "close"}
    connection = http.client.HTTPConnection(host, port)
    try:
        connection.sock = connected = _connect_with_tls_fallback(host, port, time.monotonic() + timeout_s, context)
        encrypted = isinstance(connected, ssl.SSLSocket)
        if not encrypted:
            url = f"http://{endpoint}{path}"
        elif token:
            headers["Authorization"] = f"Bearer {token}"
        connection.request("GET", path, headers=headers)
        with connection.getresponse() as response:
            chunks, size = [], 0
            while response.status == http.client.OK and (chunk := response.read1(65536)):
                size += len(chunk)
                if size > limit:
                    raise PageError(f"{url} is larger than {limit} bytes")
                chunks.append(chunk)
            return Response(url, response.status, b"".join(chunks), encrypted)
    except TimeoutError:
        raise PageTimeoutError(f"{url} took longer than {timeout_s} s") from None
    except (OSError, http.client.HTTPException, ValueError) as error:
        raise PageError(f"{url}: {type(error).__name__}: {error}") from error
    finally:
        connection.close()


def get_with_host_credentials(endpoint: str, path: str, timeout_s: float, limit: int = PAGE_LIMIT, send_token: bool = True) -> Response:
    """Return the response for ``path`` at ``host:port``, using this host's credentials if it has any. Raises PageError."""
    context = _load_tls_context()
    return send_get_request(endpoint, path, timeout_s, limit, context, _read_token() if context and send_token else "")


def fetch_body(endpoint: str, path: str = "/json/", timeout_s: float = 2.0, limit: int = PAGE_LIMIT, send_token: bool = True) -> bytes:
    """Like `get`, but return the body, and raise PageError unless the status is 200."""
    response = get_with_host_credentials(endpoint, path, timeout_s, limit, send_token)
    if response.status != http.client.OK:
        rejected = response.encrypted and response.status in (http.client.UNAUTHORIZED, http.client.FORBIDDEN)
        hint = f": the daemon does not accept the credentials in {ACCESS_DIR}; run site.yml to replace them" if rejected else ""
        raise PageError(f"{response.url} returned HTTP {response.status}{hint}")
    return response.body


def _parse_json_object(raw: bytes) -> Mapping[str, Any]:
    try:
        value = json.loads(raw)
    except (ValueError, RecursionError) as error:
        raise PageError(f"not JSON: {error}") from error
    if not isinstance(value, dict):
        raise PageError(f"expected a JSON object, but got {type(value).__name__}")
    return value


def _string_field(entry: Mapping[str, Any], key: str, default: str | None = None) -> str:
    value = entry.get(key, default)
    if not isinstance(value, str):
        raise PageError(f"field {key!r} is {value!r}, not a string")
    return value


def _integer_field(entry: Mapping[str, Any], key: str) -> int:
    value = entry.get(key, 0)
    if isinstance(value, bool) or not isinstance(value, int):
        raise PageError(f"field {key!r} is {value!r}, not an integer")
    return value


def _object_list_field(page: Mapping[str, Any], key: str) -> list[Mapping[str, Any]]:
    value = page.get(key, [])
    if not isinstance(value, list) or not all(isinstance(entry, dict) for entry in value):
        raise PageError(f"field {key!r} is not a list of objects")
    return value


def _parse_worker_entry(entry: Mapping[str, Any]) -> WorkerEntry:
    return WorkerEntry(
        id=_string_field(entry, "id"),
        host=_string_field(entry, "host"),
        port=_integer_field(entry, "port"),
        web_ui=_string_field(entry, "webuiaddress", ""),
        state=_string_field(entry, "state"),
        cores=_integer_field(entry, "cores"),
        cores_used=_integer_field(entry, "coresused"),
        memory_mb=_integer_field(entry, "memory"),
        memory_used_mb=_integer_field(entry, "memoryused"),
        set_aside=_string_field(entry, "setaside", ""),
        drained=entry.get("drained") is True,
    )


def _parse_application_entry(entry: Mapping[str, Any]) -> AppEntry:
    return AppEntry(
        id=_string_field(entry, "id"),
        name=_string_field(entry, "name", ""),
        state=_string_field(entry, "state"),
        cores=_integer_field(entry, "cores"),
        user=_string_field(entry, "user", ""),
        owner=_string_field(entry, "owner", ""),
        started_ms=_integer_field(entry, "starttime"),
    )


def _parse_driver_entry(entry: Mapping[str, Any]) -> DriverEntry:
    return DriverEntry(
        id=_string_field(entry, "id"),
        state=_string_field(entry, "state"),
        main_class=_string_field(entry, "mainclass", ""),
        worker=_string_field(entry, "worker", ""),
        owner=_string_field(entry, "owner", ""),
    )


def parse_master_status(raw: bytes) -> MasterPage:
    """Parse a master's status. Raises PageError if a field is missing or has the wrong type, or if the status value is unknown."""
    page = _parse_json_object(raw)
    status = _string_field(page, "status")
    if status not in STATUSES:
        raise PageError(f"status {status!r} is not one of {', '.join(STATUSES)}")
    active = _object_list_field(page, "activedrivers")
    count = max(len(active), _integer_field(page, "activedriverscount"))
    if len(active) > LISTED_DRIVERS:
        active = sorted(active, key=lambda entry: entry.get("state") in QUEUED_STATES)[:LISTED_DRIVERS]
    return MasterPage(
        url=_string_field(page, "url"),
        status=status,
        workers=tuple(map(_parse_worker_entry, _object_list_field(page, "workers"))),
        cores=_integer_field(page, "cores"),
        cores_used=_integer_field(page, "coresused"),
        memory_mb=_integer_field(page, "memory"),
        memory_used_mb=_integer_field(page, "memoryused"),
        active_apps=tuple(map(_parse_application_entry, _object_list_field(page, "activeapps"))),
        completed_apps=tuple(map(_parse_application_entry, _object_list_field(page, "completedapps"))),
        active_drivers=tuple(map(_parse_driver_entry, active)),
        completed_drivers=tuple(map(_parse_driver_entry, _object_list_field(page, "completeddrivers")[-LISTED_DRIVERS:])),
        unlisted_drivers=count - len(active),
        schedules={_string_field(entry, "name"): _string_field(entry, "owner", "") for entry in _object_list_field(page, "schedules")},
    )


def parse_worker_status(raw: bytes) -> WorkerPage:
    """Parse a worker's status. Raises PageError if a field is missing or has the wrong type."""
    page = _parse_json_object(raw)
    return WorkerPage(
        id=_string_field(page, "id"),
        master_url=_string_field(page, "masterurl", ""),
        cores=_integer_field(page, "cores"),
        cores_used=_integer_field(page, "coresused"),
        memory_mb=_integer_field(page, "memory"),
        memory_used_mb=_integer_field(page, "memoryused"),
        executors=len(_object_list_field(page, "executors")),
        finished_executors=len(_object_list_field(page, "finishedexecutors")),
    )


def read_master(endpoint: str, timeout_s: float = 2.0) -> MasterPage:
    """Fetch the status of the master whose web UI is at ``host:port``. Raises PageError."""
    return parse_master_status(fetch_body(endpoint, SUMMARY_PATH, timeout_s=timeout_s, limit=MASTER_PAGE_LIMIT))


def fetch_worker_status(endpoint: str, timeout_s: float = 2.0) -> WorkerPage:
    """Fetch the status of the worker whose web UI is at ``host:port``. Raises PageError."""
    # A worker authenticates clients by their certificate, so it does not need the token.
    return parse_worker_status(fetch_body(endpoint, timeout_s=timeout_s, send_token=False))
