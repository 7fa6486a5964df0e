"""A minimal Spark Worker RPC endpoint that runs inside a shim, for executors and DriverWrapper.

org.apache.spark.deploy.worker.WorkerWatcher connects to {{WORKER_URL}}, queries endpoint-verifier for "Worker", and exits its JVM when the
connection closes. This file may import only the standard library. shim.py loads it by path, which adds about 1 MB to the shim.

With spark.authenticate, the JVM would start with a handshake, and would exit when the handshake fails. The port is then reserved, but
accepts no connections. WorkerWatcher ignores a refused connection, and the kernel still kills the JVM if the shim dies (PR_SET_PDEATHSIG).
"""

from __future__ import annotations

import os
import select
import socket
import time

FRAME = 64 * 1024  # Maximum size of an RPC frame in bytes.
PEERS = 16  # Maximum number of connections.
TRUE = bytes.fromhex("aced0005737200116a6176612e6c616e672e426f6f6c65616ecd207280d59cfaee0200015a000576616c7565787001")  # Boolean.TRUE
REFUSAL = b"java.lang.IllegalStateException: only endpoint-verifier is served here"


class Verifier:
    """A loopback listener and its connections.

    A frame starts with an int64 length, which includes itself, and an int8 type. An RpcRequest (type 3) and its responses (types 4 and 5)
    continue with an int64 request id, an int32 body length and the body.
    """

    def __init__(self, listening: bool = True) -> None:
        """Bind a free port, and listen on it unless `listening` is false. Raises OSError."""
        self.listening = listening
        self.listener = socket.socket()
        self.listener.setblocking(False)
        self.listener.bind(("127.0.0.1", 0))
        if listening:
            self.listener.listen(PEERS)
        self.url = f"spark://Worker@127.0.0.1:{self.listener.getsockname()[1]}"
        self.peers: dict[int, socket.socket] = {}  # Keyed by file descriptor.
        self.unread: dict[int, bytearray] = {}
        self.verified: set[int] = set()

    def handle_readable_socket(self, fd: int, poll: select.poll) -> None:
        """Handle a readable descriptor. Never raises. A peer that sends invalid data is disconnected."""
        if fd == self.listener.fileno():
            try:
                peer, _ = self.listener.accept()
            except BlockingIOError:
                return
            except OSError:  # The host is out of file descriptors. The connection stays pending, so sleep to avoid a busy loop.
                time.sleep(0.05)
                return
            if find_peer_uid(peer) not in (-1, os.getuid()):  # Another local user could otherwise occupy all slots and block the executor.
                peer.close()
                return
            if len(self.peers) >= PEERS:  # Close the oldest connection that has not sent a valid request yet.
                oldest = next((old for old in self.peers if old not in self.verified), -1)
                if oldest < 0:
                    peer.close()
                    return
                self.disconnect_peer(oldest, poll)
            peer.setblocking(False)
            self.peers[peer.fileno()], self.unread[peer.fileno()] = peer, bytearray()
            poll.register(peer.fileno(), select.POLLIN)
        elif fd in self.peers:
            try:
                good = self.read_and_answer_requests(fd)
            except (OSError, IndexError, ValueError):
                good = False
            if not good:
                self.disconnect_peer(fd, poll)

    def disconnect_peer(self, fd: int, poll: select.poll) -> None:
        """Disconnect one peer."""
        poll.unregister(fd)
        self.peers.pop(fd).close()
        del self.unread[fd]
        self.verified.discard(fd)

    def read_and_answer_requests(self, fd: int) -> bool:
        """Read available bytes and respond to complete frames. Return False to disconnect. Raises OSError, IndexError, ValueError."""
        try:
            data = self.peers[fd].recv(FRAME)
        except (BlockingIOError, InterruptedError):
            return True
        unread = self.unread[fd]
        unread += data
        while len(unread) >= 8:
            length = int.from_bytes(unread[:8], "big", signed=True)
            if not 9 <= length <= FRAME:
                return False
            if len(unread) < length:
                break
            frame = bytes(unread[:length])
            del unread[:length]
            if frame[8] == 3:
                known = parse_endpoint_name(frame[21:]) == b"endpoint-verifier"
                body = TRUE if known else REFUSAL
                answer = bytes((4 if known else 5,)) + frame[9:17] + len(body).to_bytes(4, "big") + body
                answer = (8 + len(answer)).to_bytes(8, "big") + answer
                if self.peers[fd].send(answer) != len(answer):
                    return False  # The send buffer is full, so the peer is not reading responses.
                if known:
                    self.verified.add(fd)
            elif frame[8] not in (4, 5, 9):  # Responses and one-way messages are ignored, and any other type is invalid.
                return False
        return bool(data)


def find_peer_uid(peer: socket.socket) -> int:
    """Return the uid of the peer of a loopback connection, or -1 if /proc/net does not list the connection."""
    try:
        ends = [f"{where[1]:04X}" for where in (peer.getpeername(), peer.getsockname())]
        for name in ("tcp", "tcp6"):  # Java uses IPv6 sockets even for IPv4 connections.
            with open(f"/proc/net/{name}", encoding="ascii") as file:  # noqa: PTH123 pathlib would cost every shim 2 MB
                for line in file:
                    fields = line.split(None, 8)
                    if [field[-4:] for field in fields[1:3]] == ends and fields[3] == "01":
                        return int(fields[7])
    except (OSError, ValueError, IndexError):
        pass
    return -1


def parse_endpoint_name(request: bytes) -> bytes:
    """Return the endpoint name in a RequestMessage. Raises IndexError, ValueError.

    The name follows two addresses. Each is either a 0 byte, or a 1 byte followed by a host name and an int32 port.
    """
    at = 0
    for _ in range(2):
        if request[at] > 1:
            raise ValueError
        at += 7 + int.from_bytes(request[at + 1 : at + 3], "big") if request[at] else 1
    return request[at + 2 : at + 2 + int.from_bytes(request[at : at + 2], "big")]
