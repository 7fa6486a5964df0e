"""Run short commands through the launcher, and check that it is available. Drivers and executors use the launcher through their shim."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import os
import subprocess
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from .runs import Unit
from .shim import CHUNK, LauncherError, LauncherLink

OUTPUT_BYTES = 8 * 2**20


def run_in_dedicated_thread(function: Callable[..., object], *arguments: object) -> asyncio.Future[object]:
    """Call a function that waits for a job's account. A job can prolong that wait, so it must not use the worker's shared thread pool."""
    thread = ThreadPoolExecutor(1)
    future = asyncio.get_running_loop().run_in_executor(thread, function, *arguments)
    thread.shutdown(wait=False)
    return future


async def run_command(unit: Unit, argv: Sequence[str], environment: Mapping[str, str], directory: Path | str) -> tuple[int, bytes]:
    """Run a command in a unit. Return its exit code, and the last OUTPUT_BYTES of its stdout and stderr. Cancelling kills the unit.

    Raises LauncherError, which is an OSError, if the command does not start or its exit status is lost.
    """
    request = {**dataclasses.asdict(unit), "argv": list(argv), "environment": dict(environment), "directory": str(directory)}
    loop, output, link = asyncio.get_running_loop(), bytearray(), LauncherLink(unit.socket)
    reader, writer = os.pipe()
    os.set_blocking(reader, False)

    def read_output_chunk() -> bool:
        with contextlib.suppress(BlockingIOError):
            if data := os.read(reader, CHUNK):
                output.extend(data)
                del output[:-OUTPUT_BYTES]
                return True
        return False

    def start_and_wait_for_exit() -> None:
        with link.socket, open(writer, "wb"):  # noqa: PTH123 a descriptor
            link.request_launch(request, [writer, writer])
            while "code" not in link.state and link.receive_responses():
                pass
            link.kill_command()
            while link.receive_responses():
                pass

    loop.add_reader(reader, read_output_chunk)
    try:
        await asyncio.shield(run_in_dedicated_thread(start_and_wait_for_exit))
        for _ in range(OUTPUT_BYTES // CHUNK):
            read_output_chunk()
    finally:
        link.kill_command()
        loop.remove_reader(reader)
        os.close(reader)
    if "code" not in link.state:
        raise LauncherError(link.LOST, host=True)
    return int(link.state["code"]), bytes(output)


@contextlib.asynccontextmanager
async def stream_command_output(unit: Unit | None, argv: Sequence[str]) -> AsyncIterator[asyncio.StreamReader]:
    """Yield the stdout of a command, which runs in a unit or else as a child process. The end of the block kills it. Raises OSError."""
    async with contextlib.AsyncExitStack() as stack:
        (reader, writer), output = os.pipe(), asyncio.StreamReader(2**19)
        with os.fdopen(writer, "wb"):
            protocol = asyncio.StreamReaderProtocol(output)
            stack.callback((await asyncio.get_running_loop().connect_read_pipe(lambda: protocol, os.fdopen(reader, "rb")))[0].close)
            if unit is None:
                child = await asyncio.to_thread(subprocess.Popen, argv, stdout=writer, stderr=subprocess.DEVNULL)
                stack.push_async_callback(run_in_dedicated_thread, child.wait)
                stack.callback(child.kill)
            else:
                discarded = os.open(os.devnull, os.O_WRONLY)
                stack.callback(os.close, discarded)
                link = LauncherLink(unit.socket)
                stack.enter_context(link.socket)
                request = {**dataclasses.asdict(unit), "argv": list(argv), "environment": {}, "directory": "/"}
                await run_in_dedicated_thread(link.request_launch, request, [writer, discarded])
        yield output


def probe_launcher(path: str) -> str:
    """Return why the launcher at the socket `path` is unavailable, or "". This call blocks, and starts a unit."""
    link = LauncherLink(path)
    try:
        with link.socket:
            link.request_launch({}, [])
    except LauncherError as error:
        return str(error)
    return ""
