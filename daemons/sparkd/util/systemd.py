"""systemd's notification protocol (sd_notify(3)). Sends datagrams to $NOTIFY_SOCKET, or does nothing if that variable is not set."""

from __future__ import annotations

import asyncio
import logging
import os
import socket
from collections.abc import Mapping

log = logging.getLogger(__name__)

#: The interval between watchdog keep-alives, as a fraction of systemd's WatchdogSec. Three keep-alives are sent per watchdog period, so
#: systemd does not restart the daemon if one is lost or late.
WATCHDOG_SHARE = 1 / 3


class Notifier:
    """Connection to the service manager."""

    def __init__(self, environment: Mapping[str, str] | None = None) -> None:
        """Read the socket address and the watchdog interval from `environment` (default: os.environ)."""
        given = os.environ if environment is None else environment
        self._address = given.get("NOTIFY_SOCKET", "")
        self._socket: socket.socket | None = None
        self._timer: asyncio.TimerHandle | None = None
        self.watchdog_s = _read_watchdog_interval_s(given)
        if self._address[:1] in ("/", "@"):
            self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_CLOEXEC)
            self._socket.setblocking(False)

    def _send_notification(self, *lines: str) -> None:
        if self._socket is None:
            return
        address = "\0" + self._address[1:] if self._address.startswith("@") else self._address
        try:
            self._socket.sendto("\n".join(lines).encode(), address)
        except OSError as error:  # A failed notification must not stop the daemon.
            log.debug("event=notify_failed why=%s", error)

    def notify_ready(self, status: str) -> None:
        """Notify systemd that the daemon has bound its ports and is ready."""
        self._send_notification("READY=1", f"STATUS={_to_status_line(status)}")

    def notify_status(self, status: str) -> None:
        """Set the line that `systemctl status` shows."""
        self._send_notification(f"STATUS={_to_status_line(status)}")

    def notify_stopping(self) -> None:
        """Report that the daemon is shutting down."""
        self._send_notification("STOPPING=1")

    def extend_timeout(self, seconds: float) -> None:
        """Request at least this much more time for the current shutdown."""
        self._send_notification(f"EXTEND_TIMEOUT_USEC={seconds * 1e6:.0f}")

    def send_watchdog_keepalives(self, loop: asyncio.AbstractEventLoop) -> None:
        """Send watchdog keep-alives from the event loop, so that systemd restarts the unit if the loop hangs."""
        if self._socket is None or self.watchdog_s is None:
            return
        self._send_notification("WATCHDOG=1")
        self._timer = loop.call_later(self.watchdog_s * WATCHDOG_SHARE, self.send_watchdog_keepalives, loop)

    def close(self) -> None:
        """Stop sending keep-alives and close the socket."""
        if self._timer is not None:
            self._timer.cancel()
        if self._socket is not None:
            self._socket.close()
            self._socket = None


def _read_watchdog_interval_s(given: Mapping[str, str]) -> float | None:
    """Return WatchdogSec in seconds, or None if the watchdog is not enabled for this process (sd_watchdog_enabled(3))."""
    interval, process = given.get("WATCHDOG_USEC", ""), given.get("WATCHDOG_PID", "")
    if not interval.isdecimal() or int(interval) == 0 or (process and process != str(os.getpid())):
        return None
    return int(interval) / 1e6


def _to_status_line(text: str) -> str:
    return " ".join(text.split())[:200]
