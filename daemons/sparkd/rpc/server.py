"""The master's side of its workers' connections: registrations, messages, and commands.

A connection is merely open, or registered under a worker's id for the current term. Only `register` is listened to on the former: what else
a worker says before this leader knows it, it will tell again when it registers (its journal is kept until it is acknowledged).
"""

from __future__ import annotations

import asyncio
import json
import logging
from typing import Protocol

from .control import SILENCE_S, Connection, ConnectionLost
from .messages import Decommissioned, FromMaster, Heartbeat, Journal, Refused, Register

log = logging.getLogger(__name__)

#: Looks for silent hosts in the time that they may be silent.
LOOKS = 10
#: The kernel asks an idle peer for a sign of life after a second at the earliest; it has another one to answer.
LEAST_SILENCE_S = 2.0


class WorkerListener(Protocol):
    """Receiver of workers' messages."""

    def greeting(self) -> FromMaster:
        """Return the first message on a new connection: leading or standby."""

    def register(self, message: Register) -> FromMaster | None:
        """Take a registration. Return an answer if it is refused here: refused or standby."""

    def heartbeat(self, worker_id: str) -> None:
        """Take a heartbeat."""

    async def journal(self, worker_id: str, message: Journal) -> None:
        """Take new entries of a worker's journal. May wait, and so the worker waits too."""

    def decommissioned(self, worker_id: str) -> None:
        """Note that a worker takes no more work."""

    def gone(self, worker_id: str, silent: bool) -> None:
        """Note that a worker's connection is over, and no other has replaced it. silent: its host did not answer any more."""


class _Session:
    """One connection. worker_id is empty until it has registered in the current term."""

    __slots__ = ("address", "connection", "worker_id")

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self.worker_id = ""
        self.address = ("", 0)  # the worker's own, as it registered


class WorkerSessions:
    """All connections of workers to this master."""

    def __init__(self, listener: WorkerListener, silence_s: float = SILENCE_S) -> None:
        """silence_s: until the connection of a worker whose host is silent ends; LEAST_SILENCE_S at least."""
        self._listener, self._silence_s = listener, max(silence_s, LEAST_SILENCE_S)
        self._all: set[_Session] = set()
        self._registered: dict[str, _Session] = {}
        self._looking: asyncio.TimerHandle | None = None
        self.undelivered = 0  # commands for workers that are not connected; they are given again on registration

    def __len__(self) -> int:
        """Return how many connections there are, registered or not."""
        return len(self._all)

    def registered(self) -> int:
        """Return how many workers registered in the current term."""
        return len(self._registered)

    async def serve(self, connection: Connection) -> None:
        """Serve a connection until it ends. Raises ControlError for a message that no worker may send."""
        session = _Session(connection)
        silent = False
        connection.watch_silence(self._silence_s)
        self._all.add(session)
        if self._looking is None:
            self._look_later()
        log.info("event=worker_connected peer=%s name=%s", connection.peer, json.dumps(connection.name))
        try:
            connection.send(self._listener.greeting())
            while True:
                await self._take(session)
        except ConnectionLost as lost:
            silent = lost.silent
        finally:
            self._all.discard(session)
            worker_id = self._unregister(session)
            log.info("event=worker_disconnected peer=%s worker=%s", connection.peer, json.dumps(worker_id or connection.name))
            if worker_id:
                self._listener.gone(worker_id, silent)

    def _look_later(self) -> None:
        loop, pause_s = asyncio.get_running_loop(), self._silence_s / LOOKS
        self._looking = loop.call_later(pause_s, self._look, loop.time() + 2 * pause_s)

    def _look(self, latest: float) -> None:
        """End the connections of workers whose hosts are silent. latest: after that this host was paused, and has not listened itself."""
        self._looking = None
        if asyncio.get_running_loop().time() <= latest:
            for session in self._all:
                if (unheard_s := session.connection.unheard_s()) >= self._silence_s:
                    log.warning("event=host_silent peer=%s for_s=%.1f", session.connection.peer, unheard_s)
                    session.connection.give_up()
        if self._all:
            self._look_later()

    async def _take(self, session: _Session) -> None:
        message = await session.connection.receive()
        if isinstance(message, Register):
            self._register(session, message)
        elif not session.worker_id:
            return
        elif isinstance(message, Heartbeat):
            self._listener.heartbeat(session.worker_id)
        elif isinstance(message, Journal):
            await self._listener.journal(session.worker_id, message)
        elif isinstance(message, Decommissioned):
            self._listener.decommissioned(session.worker_id)
        else:
            log.warning("event=odd_message peer=%s t=%s", session.connection.peer, message.t)

    def _register(self, session: _Session, message: Register) -> None:
        worker_id = message.worker.id
        if session.worker_id not in ("", worker_id):
            session.connection.send(Refused(f"this connection belongs to {session.worker_id}"))
            return
        address = (message.worker.host, message.worker.port)
        other = self._registered.get(worker_id)
        if other is not None and other is not session and other.address != address and not other.connection.closing:
            # Two of one id would each be told to run what the other one has. A dead connection is found out within control.SILENCE_S.
            why = f"the worker at {other.address[0]}:{other.address[1]} has the id {worker_id} and is connected: was its directory copied?"
            log.error("event=worker_refused worker=%s peer=%s why=%s", json.dumps(worker_id), session.connection.peer, json.dumps(why))
            session.connection.send(Refused(why))
            return
        if other is not None and other is not session:  # it came back before its old connection was found dead
            log.info("event=worker_reconnected worker=%s peer=%s", json.dumps(worker_id), session.connection.peer)
            self._unregister(other)
            other.connection.close()
        session.worker_id, session.address = worker_id, address
        self._registered[worker_id] = session
        answer = self._listener.register(message)
        if answer is not None:
            self._unregister(session)
            session.connection.send(answer)

    def _unregister(self, session: _Session) -> str:
        """End a session's registration; return the worker's id if it had one."""
        worker_id, session.worker_id = session.worker_id, ""
        if worker_id and self._registered.get(worker_id) is session:
            del self._registered[worker_id]
            return worker_id
        return ""

    def send(self, worker_id: str, message: FromMaster) -> bool:
        """Send to a worker; return False if it is not connected, or does not read."""
        session = self._registered.get(worker_id)
        if session is not None and session.connection.send(message):
            return True
        self.undelivered += 1
        return False

    def refuse(self, worker_id: str, message: FromMaster) -> None:
        """Send to a worker that is not registered any more."""
        session = self._registered.get(worker_id)
        if session is not None:
            self._unregister(session)
            session.connection.send(message)

    def broadcast(self, message: FromMaster) -> None:
        """Tell all workers who leads, or that this master does not: all registrations are void."""
        self._registered.clear()
        for session in list(self._all):
            session.worker_id = ""
            session.connection.send(message)

    def invite(self, message: FromMaster) -> None:
        """Send to all workers that are not registered."""
        for session in list(self._all):
            if not session.worker_id:
                session.connection.send(message)

    def tell_all(self, message: FromMaster) -> None:
        """Send to all workers, and leave registrations as they are."""
        for session in list(self._all):
            session.connection.send(message)
