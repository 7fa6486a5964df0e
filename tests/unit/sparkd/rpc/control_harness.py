"""A server and a raw connection for the tests of the control protocol."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

from support.polling import DEADLINE_S

from sparkd.core.values import Epoch
from sparkd.rpc import control
from sparkd.rpc.control import Connection, ControlServer, serve
from sparkd.rpc.messages import Ack

SECRET = b"secret of the cluster"
EPOCH = Epoch("c1", 7)


@asynccontextmanager
async def acking_server(handler: control.Handler | None = None, **options: Any) -> AsyncIterator[tuple[ControlServer, asyncio.Queue[Any]]]:
    """Run a server that queues every message or error that it receives, and answers each message with an Ack."""
    received: asyncio.Queue[Any] = asyncio.Queue()

    async def listen(connection: Connection) -> None:
        try:
            while True:
                received.put_nowait(await connection.receive())
                connection.send(Ack(EPOCH, 1))
        except control.ControlError as error:
            received.put_nowait(error)
            raise

    server = await serve("127.0.0.1", 0, SECRET, handler or listen, **options)
    try:
        async with asyncio.timeout(DEADLINE_S):
            yield server, received
    finally:
        await server.close()


async def raw(server: ControlServer, data: bytes) -> bytes:
    """Send bytes, and return everything that the server sends before it closes the connection."""
    reader, writer = await asyncio.open_connection("127.0.0.1", server.port)
    try:
        writer.write(data)
        await writer.drain()
        return await reader.read()
    except ConnectionError:
        return b""
    finally:
        writer.close()
