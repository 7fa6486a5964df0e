"""A server that sends scripted responses in ZooKeeper's wire format."""

from __future__ import annotations

import contextlib
import socket
import struct
import threading
from collections.abc import Callable

from support.polling import DEADLINE_S

from sparkd.coordination.zookeeper import minimal_client

SESSION = 0x1234
CONNECTED = struct.pack(">iiqi16s", 0, 4000, 99, 16, bytes(16))


def stat(owner: int) -> bytes:
    """Return an encoded Stat with this ephemeralOwner."""
    return struct.pack(">qqqqiiiqiiq", 1, 1, 0, 0, 0, 0, 0, owner, 0, 0, 1)


def answer(xid: int, error: int = 0, body: bytes = b"") -> bytes:
    """Return an encoded response."""
    return struct.pack(">iqi", xid, 7, error) + body


class Server:
    """A fake server for one connection at a time. `respond(operation, xid)` returns the frames to send, or None to disconnect."""

    def __init__(self, respond: Callable[[int, int], list[bytes] | None], first: bytes = CONNECTED) -> None:
        self.respond, self.first = respond, first
        self.asked: list[int] = []
        self.socket = socket.create_server(("127.0.0.1", 0))
        self.port = self.socket.getsockname()[1]
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def close(self) -> None:
        """Stop the thread. If it stayed in accept, it could take connections from the next socket that reuses the descriptor."""
        self.socket.shutdown(socket.SHUT_RDWR)
        self.socket.close()
        self.thread.join(DEADLINE_S)

    def run(self) -> None:
        with contextlib.suppress(OSError, struct.error):
            while True:
                connection = self.socket.accept()[0]
                with connection, connection.makefile("rwb") as file, contextlib.suppress(OSError, struct.error):
                    self.talk(file)

    def talk(self, file: object) -> None:
        def frame() -> bytes:
            (length,) = struct.unpack(">i", file.read(4))  # type: ignore[attr-defined]
            return bytes(file.read(length))  # type: ignore[attr-defined]

        def send(body: bytes) -> None:
            file.write(struct.pack(">i", len(body)) + body)  # type: ignore[attr-defined]
            file.flush()  # type: ignore[attr-defined]

        assert struct.unpack_from(">iqiqi", frame())[2] == 4000, "the session timeout in ms"
        send(self.first)
        while True:
            xid, operation = struct.unpack_from(">ii", frame())
            self.asked.append(operation)
            output = self.respond(operation, xid)
            if output is None:
                return
            for body in output:
                send(body)


def usual(operation: int, xid: int) -> list[bytes]:
    """Respond as a healthy server does, with a watch notification before each response other than to authentication."""
    if operation == minimal_client._AUTH:
        return [answer(minimal_client._AUTH_XID)]
    return [answer(-1), answer(xid, 0, stat(SESSION) if operation == minimal_client._EXISTS else b"")]
