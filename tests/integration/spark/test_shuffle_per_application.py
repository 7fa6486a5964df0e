"""The shuffle service for separate users (PerAppShuffle.java) uses Spark's internals, so it is tested with each minor version."""

from __future__ import annotations

import asyncio
import fcntl
import os
import signal
import struct
from collections.abc import Iterator
from pathlib import Path

import pytest
from per_application_shuffle import shuffle_service
from spark_programs import LINES, MARGIN_S, home_of

from sparkd.rpc.spark import frames, handshake
from sparkd.settings import SparkAuth

OPEN_BLOCKS, REGISTER_EXECUTOR = 0, 2  # BlockTransferMessage.Type
CHUNK_REQUEST, CHUNK = 0, 1  # Message.Type
FILES = {"shuffle_0_0_0.index": struct.pack(">3q", 0, 2, 5), "shuffle_0_0_0.data": b"abcde", "rdd_1_2": b"cached"}


class RejectedError(Exception):
    """The service responded with a failure."""


@pytest.fixture(scope="module", params=LINES)
def service(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[int, Path]]:
    """Yield the port and the directory of a service that knows the applications `alice` and `bob`, and that can read all files."""
    root = tmp_path_factory.mktemp("shuffle").resolve()
    (root / "secrets").mkdir()
    for app in ("alice", "bob"):
        (root / "secrets" / app).write_text(f"secret of {app}\n{root / app}")
        blocks(root / app / "blocks")
    with shuffle_service(home_of(request.param), root) as port:
        yield port, root


def blocks(directory: Path) -> Path:
    (directory / "00").mkdir(parents=True)
    for name, content in FILES.items():
        (directory / "00" / name).write_bytes(content)
    return directory


def text(value: object) -> bytes:
    return struct.pack(">i", len(str(value).encode())) + str(value).encode()


async def fetch(port: int, directory: Path, block: str, app: str = "bob", login: str = "bob") -> bytes:
    """Register `directory` for an executor of `app`, and return a block."""
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    client, one = handshake.ClientHandshake(SparkAuth("secret of bob", "ctr"), login), struct.pack(">i", 1)

    async def send(frame: bytes) -> bytes:
        writer.write(client.cipher.encrypt(frame))
        (length,) = struct.unpack(">q", client.cipher.decrypt(await reader.readexactly(8)))
        response = client.cipher.decrypt(await reader.readexactly(length - 8))
        if response[0] not in (frames.RPC_RESPONSE, CHUNK):
            raise RejectedError(response[13:400])
        return response[13:]  # Both headers have a type, a long and an int.

    try:
        async with asyncio.timeout(MARGIN_S):
            await handshake.authenticate(client, reader, writer)
            ids, manager = text(app) + text(directory.name), text("org.apache.spark.shuffle.sort.SortShuffleManager")
            await send(frames.encode_request_frame(1, bytes([REGISTER_EXECUTOR]) + ids + one + text(directory) + one + manager))
            stream = await send(frames.encode_request_frame(2, bytes([OPEN_BLOCKS]) + ids + one + text(block)))
            return await send(struct.pack(">qb8si", 21, CHUNK_REQUEST, stream[1:9], 0))
    finally:
        writer.close()


async def test_an_application_reads_its_own_blocks(service: tuple[int, Path]) -> None:
    port, root = service
    assert [await fetch(port, root / "bob/blocks", block) for block in ("shuffle_0_0_1", "rdd_1_2")] == [b"cde", b"cached"]


@pytest.mark.parametrize("login", ["alice", "unknown", "../secrets/bob"])
async def test_a_secret_opens_only_its_own_application(service: tuple[int, Path], login: str) -> None:
    with pytest.raises(ConnectionError):
        await fetch(service[0], service[1] / "alice/blocks", "rdd_1_2", login, login)


@pytest.mark.parametrize(
    ("app", "path", "why"),
    [("alice", "alice/blocks", "not authorized"), ("bob", "alice/blocks", "outside"), ("bob", "bob/../alice/blocks", "outside")],
)
async def test_an_application_cannot_register_other_files(service: tuple[int, Path], app: str, path: str, why: str) -> None:
    with pytest.raises(RejectedError, match=why):
        await fetch(service[0], service[1] / path, "rdd_1_2", app)


@pytest.mark.parametrize("name", ["00", *(f"00/{name}" for name in FILES)])
@pytest.mark.parametrize("kind", ["link", "fifo"])
async def test_the_service_opens_only_regular_files(service: tuple[int, Path], name: str, kind: str) -> None:
    port, root = service
    directory, block = blocks(root / "bob" / f"{kind}-{Path(name).name}"), "rdd_1_2" if "rdd" in name else "shuffle_0_0_1"
    assert await fetch(port, directory, block)
    (directory / name).rename(directory / "moved")
    (directory / name).symlink_to(root / "alice/blocks" / name) if kind == "link" else os.mkfifo(directory / name)
    with pytest.raises(RejectedError):
        await fetch(port, directory, block)


async def test_the_service_does_not_wait_for_a_file(service: tuple[int, Path]) -> None:
    """A lease blocks open(2) as a FIFO does, and no earlier check of the file's type detects it."""
    port, root = service
    directory = blocks(root / "bob/leased")
    with (directory / "00/rdd_1_2").open("r+b") as file:
        fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)  # The default signal, SIGIO, would terminate the test.
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        with pytest.raises(RejectedError):
            await fetch(port, directory, "rdd_1_2")
    assert await fetch(port, directory, "rdd_1_2") == b"cached"
