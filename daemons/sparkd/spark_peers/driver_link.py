"""The master's link to one application's driver: its connections and its undelivered messages."""

from __future__ import annotations

import asyncio
from collections import deque
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from ..core.ownership import prefix_key_with_owner
from ..rpc.spark import messages as sm

if TYPE_CHECKING:
    from ..rpc.spark.env import Peer

#: The name of the driver endpoint that receives messages from the master (StandaloneAppClient.start).
ENDPOINT = "AppClient"
#: Initial and maximum seconds between connection attempts to a driver. Random jitter shortens each delay by up to half.
RETRY_S, RETRY_MAX_S = 0.1, 2.0
#: Maximum number of notifications that are buffered for a driver that has not acknowledged the leader.
KEPT = 10_000


class Pending(NamedTuple):
    """An application registration that is held until this master becomes the leader."""

    since: float  # The arrival time (time.monotonic).
    peer: Peer  # The sender's connection.
    message: sm.RegisterApplication  # While the registration is held, the executor command is omitted to save memory.
    stream: bytes  # The serialized message.


@dataclass(slots=True, eq=False)
class DriverLink:
    """The master's connections to the driver at one address.

    `peers` lists the connections, newest last. `app_id` is empty until the application has an id.
    """

    address: sm.Address
    user: str = field(default="", kw_only=True)  # The application's owner. Each user has separate links, even for the same address.
    app_id: str = ""
    peers: list[Peer] = field(default_factory=list)
    owner: Peer | None = None  # The connection on which the driver registered or acknowledged the leader.
    #: Messages that are buffered until the driver acknowledges the new leader. Each entry also lists the hosts that were sent the message.
    waiting: deque[tuple[sm.Message, frozenset[str]]] = field(default_factory=lambda: deque(maxlen=KEPT))
    dialling: asyncio.Task[None] | None = None
    retry_s: float = RETRY_S
    reconnect_timer: asyncio.TimerHandle | None = None  # Runs while the driver is disconnected. On expiry, the application is finished.
    pending: Pending | None = None  # The latest registration received while this master could not accept it.
    version_task: asyncio.Task[None] | None = None  # Detects the driver's Spark version.

    @property
    def user_scoped_address(self) -> str:
        """The driver's address, scoped to its user."""
        return prefix_key_with_owner(self.user, str(self.address))

    def newest_open_connection(self) -> Peer | None:
        """Return the newest open connection, or None."""
        return next((peer for peer in reversed(self.peers) if not peer.is_closing), None)

    def cancel_reconnect_timer(self) -> None:
        """Cancel the reconnect timeout, if it is running."""
        if self.reconnect_timer is not None:
            self.reconnect_timer.cancel()
            self.reconnect_timer = None

    def newest_connection_per_host(self) -> list[Peer]:
        """Return the newest open connection from each remote host.

        Normally there is only the driver's host. Other hosts appear if another client falsely claims this driver's address.
        """
        return list({peer.host: peer for peer in self.peers if not peer.is_closing}.values())

    def send(self, message: sm.Message, keep: bool) -> None:
        """Send a message to every host whose connection claims this driver's address.

        The real driver may not have connected yet. If `keep` is true, the message is also buffered, so that `send_buffered_messages` can
        deliver it later.
        """
        open_peers = self.newest_connection_per_host()
        for peer in open_peers:
            peer.send(ENDPOINT, message)
        if keep:
            self.waiting.append((message, frozenset(peer.host for peer in open_peers)))

    def send_buffered_messages(self, peer: Peer) -> None:
        """Send the buffered messages to `peer`, which is now known to be the driver. Messages already sent to its host are skipped."""
        while self.waiting:
            message, sent_to = self.waiting.popleft()
            if peer.host not in sent_to:
                peer.send(ENDPOINT, message)


def parse_address(text: str) -> sm.Address | None:
    """Parse host:port. Return None if the text is not a valid address."""
    host, colon, port = text.rpartition(":")
    return sm.Address(host, int(port)) if host and colon and port.isascii() and port.isdigit() and 0 < int(port) < 65536 else None
