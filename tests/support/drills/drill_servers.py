"""Fake masters and ZooKeeper servers for testing the drill programs."""

from __future__ import annotations

import json
import socketserver
import ssl
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

FILES = Path(__file__).resolve().parents[3] / "roles" / "drill" / "files"

Reply = tuple[int, bytes]


@contextmanager
def serving(server: socketserver.BaseServer) -> Iterator[None]:
    """Run a server in a thread, and close the thread and the socket afterwards."""
    thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
    thread.start()
    try:
        yield
    finally:
        server.shutdown()
        server.server_close()
        thread.join()


@contextmanager
def http(reply: Callable[[str, str, bytes], Reply | None]) -> Iterator[int]:
    """Serve the result of reply(method, path, body). If it is None, close the connection without a response."""

    class Handler(BaseHTTPRequestHandler):
        def answer(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            output = reply(self.command, self.path, body)
            if output is None:
                return
            self.send_response(output[0])
            self.send_header("Content-Length", str(len(output[1])))
            self.end_headers()
            self.wfile.write(output[1])

        do_GET = do_POST = answer  # noqa: N815

        def log_message(self, *_arguments: object) -> None:
            return

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    with serving(server):
        yield server.server_port


@contextmanager
def tcp(answer: Callable[[bytes], bytes | Iterator[bytes]], context: ssl.SSLContext | None = None) -> Iterator[int]:
    """Send one response per connection after the first read, as a ZooKeeper server does. The response may be sent in parts."""

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            output = answer(self.request.recv(1024))
            # The client may already have closed the connection.
            with suppress(OSError):
                for part in (output,) if isinstance(output, bytes) else output:
                    self.request.sendall(part)

    socketserver.ThreadingTCPServer.allow_reuse_address = True
    server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler)
    if context:
        server.socket = context.wrap_socket(server.socket, server_side=True)
    with serving(server):
        yield int(server.server_address[1])


class Clock:
    """A fake time module whose clock only advances in sleep(), so that tests do not depend on machine load."""

    time = staticmethod(time.time)

    def __init__(self) -> None:
        self._now = 0.0

    def monotonic(self) -> float:
        return self._now

    def sleep(self, seconds: float) -> None:
        self._now += seconds


class Cluster:
    """A fake master with workers. Drivers start in order when capacity is free. Except for blockers, they finish after two polls."""

    def __init__(self, *cores: int) -> None:
        self.status = "ALIVE"
        self.cores = {f"w{number}": many for number, many in enumerate(cores, 1)}
        self.rows: dict[str, dict[str, Any]] = {}
        self.bodies: list[dict[str, Any]] = []
        self.killed: list[str] = []
        #: Overrides the REST response with (status, body) or with a lost response.
        self.instead: list[Reply | None] = []
        #: Set when the first submission is accepted.
        self.taken = threading.Event()
        #: The master becomes ALIVE after rejecting this many distinct submissions. 0 disables that.
        self.heals_after = 0
        self._refused: set[bytes] = set()
        self._lock = threading.Lock()

    def free(self, worker: str) -> int:
        return self.cores[worker] - sum(
            int(row["cores"]) for row in self.rows.values() if row["worker"] == worker and row["state"] == "RUNNING"
        )

    def page(self) -> dict[str, Any]:
        with self._lock:
            for row in self.rows.values():
                if row["state"] == "RUNNING" and "blocker" not in row["key"]:
                    row["looks"] += 1
                    if row["looks"] > 2:
                        row["state"] = "FINISHED"
            self.schedule()
            active = [row for row in self.rows.values() if row["state"] in ("SUBMITTED", "RUNNING")]
            return {
                "status": self.status,
                "workers": [{"id": worker, "state": "ALIVE", "coresfree": self.free(worker), "memoryfree": 1024} for worker in self.cores],
                "aliveworkers": len(self.cores),
                "cores": sum(self.cores.values()),
                "coresused": 0,
                "memoryused": 0,
                "activeapps": [],
                # Spark lists drivers from a map, so their order is arbitrary.
                "activedrivers": active[::-1],
                "completeddrivers": [row for row in self.rows.values() if row not in active],
            }

    def schedule(self) -> None:
        for row in self.rows.values():
            if row["state"] == "SUBMITTED":
                worker = next((worker for worker in self.cores if self.free(worker) >= row["cores"]), None)
                if worker is not None:
                    row |= {"worker": worker, "state": "RUNNING"}

    def reply(self, method: str, path: str, body: bytes) -> Reply | None:
        if path.partition("?")[0] == "/json/":
            return 200, json.dumps(self.page()).encode()
        with self._lock:
            if self.instead:
                return self.instead.pop(0)
            if self.status != "ALIVE":
                output = f"Current state is not alive: {self.status}. Can only accept driver submissions in ALIVE state."
                self._refused.add(body)
                if len(self._refused) == self.heals_after:
                    self.status = "ALIVE"
                return 200, json.dumps({"success": False, "message": output}).encode()
            if path.startswith("/v1/submissions/kill/"):
                driver = path.rpartition("/")[2]
                self.killed.append(driver)
                self.rows[driver]["state"] = "KILLED"
                return 200, json.dumps({"success": True}).encode()
            asked = json.loads(body)
            self.bodies.append(asked)
            driver = f"driver-{len(self.rows) + 1:04}"
            cores = int(asked["sparkProperties"]["spark.driver.cores"])
            key = asked["sparkProperties"]["spark.app.name"]
            self.rows[driver] = {
                "id": driver,
                "state": "SUBMITTED",
                "cores": cores,
                "worker": "None",
                "key": key,
                "looks": 0,
                "mainclass": asked["mainClass"],
            }
            self.schedule()
            self.taken.set()
            return 200, json.dumps({"success": True, "submissionId": driver}).encode()


@contextmanager
def sparkd_leader(respond: Callable[[str, Any], Any] = lambda _path, _body: {"id": "driver-1"}) -> Iterator[str]:
    """Serve the JSON value of respond(path, JSON body) as sparkd's REST API. Yield the value for the option --rest."""

    def reply(_method: str, path: str, body: bytes) -> Reply:
        return 200, json.dumps(respond(path, json.loads(body or "null"))).encode()

    with http(reply) as port:
        yield f"a=127.0.0.1:{port}"


def spark_home(directory: Path, submit: str = "exit 1") -> Path:
    """Create a fake Spark installation with jars and the given spark-submit script."""
    (directory / "jars").mkdir(parents=True)
    (directory / "jars" / "big.jar").write_bytes(b"x" * 100)
    (directory / "jars" / "small.jar").write_bytes(b"x")
    (directory / "bin").mkdir()
    program = directory / "bin" / "spark-submit"
    program.write_text(f"#!/bin/sh\n{submit}\n")
    program.chmod(0o755)
    return directory


def lines(path: Path, *kinds: str) -> list[dict[str, Any]]:
    """Return a file's records of the given kinds."""
    found = [json.loads(line) for line in path.read_text().splitlines()]
    return [line for line in found if not kinds or line["kind"] in kinds]
