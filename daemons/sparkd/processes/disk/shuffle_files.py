"""Remove a terminated executor's files that the shuffle service does not serve: spills, broadcasts and RDD blocks.

With an external shuffle service, executors leave all their files behind, because other executors may still read the shuffle data. Apache's
Worker embeds the service and gets each executor's directories from it directly. sparkd queries the service over RPC.
Source: org.apache.spark.network.shuffle.ExternalShuffleBlockResolver.deleteNonShuffleServiceServedFiles,
protocol.{GetLocalDirsForExecutors, LocalDirsForExecutors}.
"""

from __future__ import annotations

import asyncio
import logging
import os
import struct
from collections.abc import Sequence
from pathlib import Path

from ...rpc.spark import frames
from ...settings import SparkAuth
from ..runs import Unit
from . import job_dirs

log = logging.getLogger(__name__)

HOST = "127.0.0.1"
TIMEOUT_S = 10.0
ASK, ANSWER = 10, 11  # BlockTransferMessage.Type: GET_LOCAL_DIRS_FOR_EXECUTORS, LOCAL_DIRS_FOR_EXECUTORS
SERVED = (".index", ".data")
OF_RDDS = "rdd_"
ENTRIES_LIMIT = 4096  # Maximum array length accepted in a response.


async def is_service_listening(port: int) -> bool:
    """Return whether a TCP connection to the local shuffle service port succeeds."""
    try:
        async with asyncio.timeout(TIMEOUT_S):
            _, writer = await asyncio.open_connection(HOST, port)
            writer.close()
            return True
    except (OSError, TimeoutError):
        return False


async def query_executor_directories(port: int, app_id: str, executor: int, auth: SparkAuth | None = None) -> tuple[str, ...]:
    """Query the service for an executor's directories, which are empty if it never registered. Raises OSError, TimeoutError, ValueError."""
    request = frames.encode_request_frame(1, bytes([ASK]) + _encode_string(app_id) + struct.pack(">i", 1) + _encode_string(str(executor)))
    async with asyncio.timeout(TIMEOUT_S):
        reader, writer = await asyncio.open_connection(HOST, port)
        try:
            cipher = None
            if auth is not None:
                from ...rpc.spark import handshake  # Imported lazily, because only authenticated connections need it.

                # The service only answers queries about the application whose id was used in the handshake.
                client = handshake.ClientHandshake(auth, app_id)
                await handshake.authenticate(client, reader, writer)
                cipher = client.cipher
            writer.write(request if cipher is None else cipher.encrypt(request))
            parser = frames.Parser()
            while (frame := parser.next_frame()) is None:
                data = await reader.read(1 << 16)
                if not data:
                    raise ConnectionResetError("the shuffle service closed the connection")
                parser.feed(data if cipher is None else cipher.decrypt(data))
        finally:
            writer.close()
    return () if frame.type == frames.RPC_FAILURE else parse_directories_response(frame.body)


def parse_directories_response(answer: bytes) -> tuple[str, ...]:
    """Return the paths in a LocalDirsForExecutors message. Raises ValueError."""
    try:
        if answer[0] != ANSWER:
            raise ValueError(f"the shuffle service responded with the unexpected message type {answer[0]}")
        _, at = _decode_string_array(answer, 1)
        (count,) = struct.unpack_from(">i", answer, at)
        if not 0 <= count <= ENTRIES_LIMIT:
            raise ValueError(f"the shuffle service reported an invalid number of executors: {count}")
        return _decode_string_array(answer, at + 4 + 4 * count)[0]
    except (IndexError, struct.error):
        raise ValueError("the shuffle service's response is truncated") from None


def remove_unserved_files(found: Sequence[str], within: Sequence[Path], keep_rdds: bool) -> int:
    """Remove an executor's files that the shuffle service does not serve, and return the number of bytes freed.

    `found` lists the executor's directories. Any that is not directly inside one of the directories `within` is skipped.
    """
    removed = 0
    own = {os.path.realpath(one) for one in within}  # Executors register paths with symlinks resolved (Utils.createDirectory).
    for text in found:
        path = Path(os.path.normpath(text))
        if os.path.realpath(path.parent) not in own or path.is_symlink():
            log.warning("event=not_cleaned directory=%r why=the directory is outside the application's scratch space", text)
            continue
        for folder, _, names in os.walk(path):
            for name in names:
                if name.endswith(SERVED) or (keep_rdds and name.startswith(OF_RDDS)):
                    continue
                file = Path(folder, name)
                try:
                    size = file.lstat().st_size
                    file.unlink()
                    removed += size
                except OSError as error:
                    log.warning("event=not_cleaned file=%s why=%s", file, error.strerror)
    return removed


async def clean_up_after_executor(
    port: int, app_id: str, executor: int, within: Sequence[Path], keep_rdds: bool, auth: SparkAuth | None = None, owner: Unit | None = None
) -> list[str]:
    """Remove a terminated executor's files, except those that the shuffle service serves.

    The account of `owner` removes them, if it is given. The result then lists the executor's directories, and is otherwise empty.
    A failure is only logged. All remaining files are removed when the application finishes.
    """
    try:
        found = await query_executor_directories(port, app_id, executor, auth)
        if owner is not None:
            own = await asyncio.to_thread(lambda: {Path(os.path.realpath(one)) for one in within})
            kept = [*(f"*{suffix}" for suffix in SERVED), *([f"{OF_RDDS}*"] if keep_rdds else [])]
            conditions = ["-type", "f", *(word for pattern in kept for word in ("!", "-name", pattern))]
            paths = [text for text in map(os.path.normpath, found[: len(own)]) if Path(text).parent in own]
            await job_dirs.delete_as_account(owner.socket, owner.account, paths, conditions)
            return paths
        removed = await asyncio.to_thread(remove_unserved_files, found, within, keep_rdds)
    except (OSError, TimeoutError, ValueError) as error:
        log.warning("event=not_cleaned executor=%s/%d why=%r", app_id, executor, str(error) or "no response from the shuffle service")
        return []
    if removed:
        log.info("event=cleaned_after_executor executor=%s/%d bytes=%d", app_id, executor, removed)
    return []


def _encode_string(text: str) -> bytes:
    raw = text.encode()
    return struct.pack(">i", len(raw)) + raw


def _decode_string_array(data: bytes, at: int) -> tuple[tuple[str, ...], int]:
    """Decode a string array (org.apache.spark.network.protocol.Encoders), and return it with its end offset.

    Raises ValueError, struct.error.
    """
    (count,) = struct.unpack_from(">i", data, at)
    if not 0 <= count <= ENTRIES_LIMIT:
        raise ValueError(f"the shuffle service sent an invalid array length: {count}")
    at += 4
    texts = []
    for _ in range(count):
        (length,) = struct.unpack_from(">i", data, at)
        if not 0 <= length <= len(data) - at - 4:
            raise ValueError("the shuffle service's response is truncated")
        texts.append(data[at + 4 : at + 4 + length].decode("utf-8", "replace"))
        at += 4 + length
    return tuple(texts), at
