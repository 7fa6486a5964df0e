"""Read a leader's applications, and connect to it as another peer."""

from __future__ import annotations

import asyncio

from support.daemons.gateway_harness import LINES, Driver

from sparkd.core.entities import Application
from sparkd.master.daemon import Master
from sparkd.rpc.spark import codec, frames
from sparkd.rpc.spark import messages as sm


def app(master: Master, app_id: str) -> Application:
    cluster = master.cluster()
    assert cluster is not None
    found = cluster.find_application(app_id)
    assert found is not None
    return found


def apps(master: Master) -> list[str]:
    cluster = master.cluster()
    assert cluster is not None
    return list(cluster.applications)


class Intruder:
    """A client on another host that claims a driver's address."""

    def __init__(self, driver: Driver) -> None:
        self.driver = driver
        self.messages: list[object] = []

    async def connect(self, master: Master) -> Intruder:
        reader, self.writer = await asyncio.open_connection("127.0.0.1", master.address().port, local_addr=("127.0.0.2", 0))
        self.listening = asyncio.create_task(self._listen(reader))
        return self

    async def _listen(self, reader: asyncio.StreamReader) -> None:
        parser = frames.Parser()
        while data := await reader.read(65536):
            parser.feed(data)
            while (frame := parser.next_frame()) is not None:
                self.messages.append(codec.decode(frames.parse_request(frame.body).stream, LINES)[0])

    def send(self, message: sm.Message) -> None:
        stream = codec.encode(message, LINES.newest_version)
        self.writer.write(frames.encode_one_way_frame(frames.encode_request_body(self.driver.env.me, None, "Master", stream)))

    def register(self, description: sm.AppDescription) -> None:
        self.send(sm.RegisterApplication(description, self.driver.env.endpoint_ref("AppClient")))
