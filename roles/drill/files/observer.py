"""Poll every master and ZooKeeper server until SIGTERM, and write a JSON line per sample.

A sample is the result of one poll. It shows the target's state at some instant between the request (`begin`) and the response (`end`).
Each target is polled by its own thread. All threads use this host's monotonic clock, so samples of different targets can be ordered. Each
poll opens a new connection, as a new client would. Needs Python 3.11 and only the standard library.

On a secure cluster, a TLS handshake per poll would slow down the failover that the drill measures. The observer therefore keeps its
connections to the masters open, and polls ZooKeeper less often.
"""

from __future__ import annotations

import argparse
import codecs
import http.client
import json
import os
import pwd
import signal
import socket
import ssl
import threading
import time
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from drill_pages import LIMIT_BYTES, SUMMARY_PATH, Credentials, Log, monotonic_now, tls_context

#: The socket timeout, and the deadline for the complete response, in seconds.
TIMEOUT_S = 1.0
WHOLE_S = 2.0
PAGE_BYTES = LIMIT_BYTES
WORD_BYTES = 64 * 1024
#: When a sparkd master reports this state, a second request fetches its epoch, the number of the election that it won.
ALIVE = "ALIVE"
#: The minimum seconds between two polls of a ZooKeeper server over TLS. The server closes the connection after each command, and each
#: handshake costs it up to 70 ms of CPU time.
TLS_SERVER_INTERVAL_S = 1.0
#: The codecs that Python imports on first use: for host names, for /proc/pressure/cpu, and for the encodings that `json.loads` detects.
CODECS = ("idna", "punycode", "ascii", "utf-8-sig", "utf-16-be", "utf-16-le", "utf-32-be", "utf-32-le")

Answer = dict[str, Any]


def send_and_read_response(host: str, port: int, question: bytes, limit: int, context: ssl.SSLContext | None = None) -> bytes:
    """Send a request and read until the peer closes. Raise OSError, or ValueError if the response is too large or too slow."""
    end = time.monotonic() + WHOLE_S
    with (
        socket.create_connection((host, port), timeout=TIMEOUT_S) as plain,
        context.wrap_socket(plain, server_hostname=host) if context else plain as connection,
    ):
        connection.sendall(question)
        return read_all(connection.recv, limit, end)


def read_all(read: Callable[[int], bytes], limit: int, end: float) -> bytes:
    """Read until the data ends. Raise OSError, or ValueError after `limit` bytes or the monotonic time `end`."""
    parts, size = [], 0
    while part := read(65536):
        parts.append(part)
        size += len(part)
        if size > limit:
            raise ValueError(f"more than {limit} bytes")
        if time.monotonic() > end:
            raise ValueError(f"incomplete response after {WHOLE_S:g} s")
    return b"".join(parts)


def fetch_json(host: str, port: int, path: str) -> Any:
    """Fetch JSON with HTTP/1.0, so that the server closes the connection and does not use chunks. Raises OSError or ValueError."""
    named = f"[{host}]" if ":" in host else host
    raw = send_and_read_response(
        host, port, f"GET {path} HTTP/1.0\r\nHost: {named}:{port}\r\nConnection: close\r\n\r\n".encode(), PAGE_BYTES
    )
    head, parted, body = raw.partition(b"\r\n\r\n")
    status = head.split(None, 2)[1:2]
    if not parted or not head.startswith(b"HTTP/") or status != [b"200"]:
        raise ValueError(f"HTTP {status[0].decode('ascii', 'replace')[:20]}" if parted and status else "no HTTP response")
    return json.loads(body)


class TlsSession:
    """A persistent connection to one master of a secure cluster."""

    def __init__(self, host: str, port: int, credentials: Credentials) -> None:
        self._connection = http.client.HTTPSConnection(host, port, timeout=TIMEOUT_S, context=credentials.context)
        self._headers = credentials.auth_headers

    def fetch_json(self, path: str) -> Any:
        """Fetch JSON. Raises OSError or ValueError."""
        if self._connection.sock is not None:
            try:
                return self._send_get_request(path)
            except (ConnectionError, ssl.SSLError):
                # The master has closed the connection. Only a new connection shows whether the master is down.
                pass
        return self._send_get_request(path)

    def close(self) -> None:
        """Close the connection. The next request opens a new connection."""
        self._connection.close()

    def _send_get_request(self, path: str) -> Any:
        end = time.monotonic() + WHOLE_S
        try:
            self._connection.request("GET", path, headers=self._headers)
            with self._connection.getresponse() as response:
                body = read_all(response.read1, PAGE_BYTES, end)
        except (OSError, ValueError):
            self.close()
            raise
        except http.client.HTTPException as error:
            self.close()
            raise ValueError(f"invalid HTTP response: {type(error).__name__}") from None
        if response.status != http.client.OK:
            raise ValueError(f"HTTP {response.status}")
        return json.loads(body)


def query_master(host: str, port: int, epochs: bool = False, session: TlsSession | None = None) -> Answer:
    """Return a master's state, or an error. If `epochs` is true, also read an ALIVE master's epoch from sparkd's /livez."""
    try:
        page = session.fetch_json(SUMMARY_PATH) if session else fetch_json(host, port, SUMMARY_PATH)
        answer = {
            "status": str(page["status"]),
            "alive_workers": int(page["aliveworkers"]),
            "workers_cores": int(page["cores"]),
            "cores_used": int(page["coresused"]),
            "memory_used_mb": int(page["memoryused"]),
            "apps": [str(app["id"]) for app in page["activeapps"]],
            "drivers": int(page.get("activedriverscount", len(page["activedrivers"]))),
        }
    except (OSError, ValueError, KeyError, TypeError) as error:
        return {"status": None, "error": f"{type(error).__name__}: {error}"[:200]}
    if epochs:
        answer["epoch"] = query_leader_epoch(host, port, session) if answer["status"] == ALIVE else None
    return answer


def query_leader_epoch(host: str, port: int, session: TlsSession | None = None) -> Any:
    """Return the leader's epoch as reported by /livez, or None if the master is not ALIVE or does not respond."""
    try:
        page = session.fetch_json("/livez") if session else fetch_json(host, port, "/livez")
        return page["epoch"] if page["status"] == ALIVE else None
    except (OSError, ValueError, KeyError, TypeError):
        return None


def query_zookeeper_server(host: str, port: int, context: ssl.SSLContext | None = None) -> Answer:
    """Return a ZooKeeper server's mode and last transaction ID. The mode is None if the server is not serving."""
    try:
        text = send_and_read_response(host, port, b"srvr", WORD_BYTES, context).decode("utf-8", "replace")
    except (OSError, ValueError) as error:
        return {"mode": None, "zxid": None, "error": f"{type(error).__name__}: {error}"[:200]}
    fields = {name.strip(): value.strip() for name, parted, value in (line.partition(":") for line in text.splitlines()) if parted}
    if "Mode" not in fields:
        return {"mode": None, "zxid": None, "error": " ".join(text.split())[:200] or "empty response"}
    return {"mode": fields["Mode"], "zxid": fields.get("Zxid")}


def poll_and_record_samples(kind: str, name: str, ask: Callable[[], Answer], interval_s: float, log: Log, stop: threading.Event) -> None:
    """Poll once per interval. If a response takes longer than the interval, the missed polls are skipped instead of made up."""
    tick = time.monotonic()
    while not stop.is_set():
        begin = time.monotonic()
        answer = ask()
        log.write_record({"kind": kind, "name": name, "begin": round(begin, 4), "end": round(time.monotonic(), 4), **answer})
        tick = max(tick + interval_s, time.monotonic())
        stop.wait(tick - time.monotonic())


def read_cpu_wait_s() -> float | None:
    """Return the cumulative seconds in which at least one process waited for a CPU, or None if the kernel does not report it.

    The value is the "total" field, in microseconds, on the first line of /proc/pressure/cpu: https://docs.kernel.org/accounting/psi.html
    """
    try:
        with open("/proc/pressure/cpu", encoding="ascii") as file:  # noqa: PTH123
            return int(file.readline().rpartition("total=")[2]) / 1e6
    except (OSError, ValueError):
        return None


def record_cpu_pressure(log: Log, stop: threading.Event) -> None:
    """Record the cumulative CPU wait time once per second."""
    while (waited := read_cpu_wait_s()) is not None and not stop.wait(1.0):
        log.write_record({"kind": "pressure", "at": monotonic_now(), "waited_s": waited})


def parse_named_endpoint(text: str) -> tuple[str, str, int]:
    """Return name, host and port of ``name=host:port``; raise ValueError."""
    name, _, endpoint = text.partition("=")
    host, _, port = endpoint.rpartition(":")
    if not (name and host):
        raise ValueError(f"{text!r} is not name=host:port")
    return name, host.strip("[]"), int(port)


def switch_user(name: str) -> None:
    """Give up root's privileges. Linux then prevents other processes of the user `name` from reading this process's memory."""
    # The user may be unable to read this interpreter's library, so nothing may be imported after the switch.
    for codec in CODECS:
        codecs.lookup(codec)
    account = pwd.getpwnam(name)
    os.initgroups(name, account.pw_gid)
    os.setgid(account.pw_gid)
    os.setuid(account.pw_uid)


def main(arguments: Sequence[str] | None = None, stop: threading.Event | None = None) -> None:
    """Watch until SIGTERM, SIGINT or the end of --seconds."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--master", action="append", type=parse_named_endpoint, required=True, metavar="NAME=HOST:PORT", help="web UI; repeatable"
    )
    parser.add_argument(
        "--server", action="append", type=parse_named_endpoint, default=[], metavar="NAME=HOST:PORT", help="ZooKeeper; repeatable"
    )
    parser.add_argument("--epochs", action="store_true", help="also record the leader's epoch (sparkd only)")
    parser.add_argument("--out", required=True, help="output file for the JSON lines")
    parser.add_argument("--interval-ms", type=float, default=50.0)
    parser.add_argument("--seconds", type=float, default=900.0, help="maximum run time in seconds")
    parser.add_argument("--web-access", type=Path, metavar="DIR", help="use TLS for the masters, with web-ca.pem and token in DIR")
    parser.add_argument("--zookeeper-access", type=Path, metavar="DIR", help="use TLS, with zookeeper-ca.pem and zookeeper.pem in DIR")
    parser.add_argument("--user", help="switch to this user after reading the credentials")
    options = parser.parse_args(arguments)
    web, zookeeper = options.web_access, options.zookeeper_access
    try:
        credentials = Credentials.load_credentials(web / "web-ca.pem", web / "token") if web else None
        context = tls_context(zookeeper / "zookeeper-ca.pem", zookeeper / "zookeeper.pem") if zookeeper else None
    except (OSError, ValueError) as error:
        parser.error(f"cannot load the credentials in {' and '.join(str(path) for path in (web, zookeeper) if path)}: {error}")
    if options.user:
        switch_user(options.user)
    sessions = {name: TlsSession(host, port, credentials) for name, host, port in options.master} if credentials else {}
    intervals_s = {"master": options.interval_ms / 1000, "server": max(options.interval_ms / 1000, TLS_SERVER_INTERVAL_S if context else 0)}
    if stop is None:
        stop = threading.Event()
        for number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(number, lambda *_: stop.set())
    with open(options.out, "w", encoding="utf-8") as file:  # noqa: PTH123
        log = Log(file)
        log.write_record({"kind": "start", "monotonic": time.monotonic(), "wall": time.time(), "host": socket.gethostname()})
        watched = [
            ("master", name, partial(query_master, host, port, options.epochs, sessions.get(name))) for name, host, port in options.master
        ]
        watched += [("server", name, partial(query_zookeeper_server, host, port, context)) for name, host, port in options.server]
        threads = [
            threading.Thread(target=poll_and_record_samples, args=(kind, name, ask, intervals_s[kind], log, stop), daemon=True)
            for kind, name, ask in watched
        ]
        threads.append(threading.Thread(target=record_cpu_pressure, args=(log, stop), daemon=True))
        for thread in threads:
            thread.start()
        stop.wait(options.seconds)
        stop.set()
        for thread in threads:
            thread.join(2 * TIMEOUT_S)
        log.write_record({"kind": "end", "monotonic": time.monotonic(), "wall": time.time()})
    for session in sessions.values():
        session.close()


if __name__ == "__main__":
    main()
