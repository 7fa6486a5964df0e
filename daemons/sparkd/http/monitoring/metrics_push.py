"""Periodically pushes a daemon's metrics to the sinks in metrics.properties. A sink failure is logged once, not on every attempt.

Formats: Graphite plaintext, StatsD gauges, Dropwizard's CsvReporter (one file per metric), and human-readable lines.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import re
import socket
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, TypeVar

from ...settings import Sink

log = logging.getLogger(__name__)
Gauges = Mapping[str, int | str]
T = TypeVar("T")

#: Timeout in seconds for one push to a sink.
SEND_S = 5.0
#: Maximum UDP payload in bytes, chosen to fit a typical MTU.
DATAGRAM = 1400
_SPACE = re.compile(r"\s+")


class SerialThreadRunner:
    """Runs a metrics sink's blocking calls in a thread, one call at a time. A hung disk or DNS lookup then occupies only one thread."""

    def __init__(self) -> None:
        self._running: asyncio.Future[Any] | None = None

    async def run_in_thread(self, function: Callable[..., T], *arguments: Any) -> T:
        """Call a function in a thread after the previous call has finished. Cancelling the caller does not stop the function."""
        if self._running is not None:
            await asyncio.wait({self._running})
        task: asyncio.Task[T] = asyncio.create_task(asyncio.to_thread(function, *arguments))
        self._running = task
        return await asyncio.shield(task)


async def push_periodically(sink: Sink, gauges: Callable[[], Gauges]) -> None:
    """Push the gauges to a sink once per period until the task is cancelled."""
    last_error, runner = "", SerialThreadRunner()
    while True:
        await asyncio.sleep(sink.period_s)
        found = {name: value for name, value in gauges().items() if not sink.only or re.search(sink.only, name)}
        try:
            async with asyncio.timeout(SEND_S):
                await _push_to_sink(sink, found, int(time.time()), runner)
            why = ""
        except (OSError, TimeoutError, ValueError) as error:
            why = str(error) or f"no response within {SEND_S:g} s"
        if why != last_error:
            level = logging.WARNING if why else logging.INFO
            log.log(
                level,
                "event=metrics_sink sink=%s.%s state=%s why=%s",
                sink.instance,
                sink.name,
                "lost" if why else "taken",
                json.dumps(why),
            )
        last_error = why


async def _push_to_sink(sink: Sink, gauges: Gauges, now_s: int, runner: SerialThreadRunner) -> None:
    """Push the gauges to a sink once. Raises OSError, ValueError."""
    match sink.kind:
        case "graphite":
            lines = [f"{name} {value} {now_s}\n" for name, value in _numeric_gauges(sink, gauges)]
            await (_send_over_udp if sink.udp else _send_over_tcp)(sink, lines, runner)
        case "statsd":
            await _send_over_udp(sink, [f"{name}:{value}|g\n" for name, value in _numeric_gauges(sink, gauges)], runner)
        case "csv":
            await runner.run_in_thread(append_to_csv_files, sink.directory, gauges, now_s)
        case "console":
            sys.stdout.write("".join(f"{name} = {value}\n" for name, value in sorted(gauges.items())))
            sys.stdout.flush()
        case "log":
            for name, value in sorted(gauges.items()):
                log.info("type=GAUGE, name=%s, value=%s", json.dumps(name), value)


def _numeric_gauges(sink: Sink, gauges: Gauges) -> list[tuple[str, int]]:
    """Return the numeric gauges, with the sink's prefix added to each name.

    A gauge name can contain an application name. Characters that the sink's protocol uses as separators are replaced with hyphens.
    """
    prefix = f"{sink.prefix}." if sink.prefix else ""
    separators = re.compile(r"[\s:|@]+") if sink.kind == "statsd" else _SPACE
    return [(separators.sub("-", prefix + name), value) for name, value in sorted(gauges.items()) if isinstance(value, int)]


async def _send_over_tcp(sink: Sink, lines: list[str], runner: SerialThreadRunner) -> None:
    writer = await _connect_to_first_reachable(await runner.run_in_thread(socket.getaddrinfo, sink.host, sink.port, 0, socket.SOCK_STREAM))
    try:
        writer.write("".join(lines).encode(errors="replace"))
        await writer.drain()
    finally:
        writer.close()
    await writer.wait_closed()


async def _connect_to_first_reachable(found: Sequence[tuple[Any, ...]]) -> asyncio.StreamWriter:
    """Connect to the first reachable address. Raises OSError."""
    *others, last = [address[:2] for *_, address in found]
    for host, port in others:
        with contextlib.suppress(OSError):
            return (await asyncio.open_connection(host, port))[1]
    return (await asyncio.open_connection(*last))[1]


async def _send_over_udp(sink: Sink, lines: list[str], runner: SerialThreadRunner) -> None:
    found = await runner.run_in_thread(socket.getaddrinfo, sink.host, sink.port, 0, socket.SOCK_DGRAM)
    family, kind, protocol, _, address = found[0]
    with socket.socket(family, kind, protocol) as sender:
        sender.setblocking(False)
        pending = b""
        for raw in [line.encode(errors="replace") for line in lines]:
            if pending and len(pending) + len(raw) > DATAGRAM:
                sender.sendto(pending.rstrip(b"\n"), address)
                pending = b""
            pending += raw
        if pending:
            sender.sendto(pending.rstrip(b"\n"), address)


def append_to_csv_files(directory: Path, gauges: Gauges, now_s: int) -> None:
    """Append a line to each metric's CSV file. Raises OSError."""
    for name, value in gauges.items():
        with (directory / f"{_metric_file_name(name)}.csv").open("a", encoding="utf-8") as file:
            if file.tell() == 0:
                file.write("t,value\n")
            file.write(f"{now_s},{value}\n")


def _metric_file_name(name: str) -> str:
    """Return a valid file name for a metric. A metric name can contain an application name, which may be too long or contain a slash."""
    return re.sub(r"[/\0]", "_", name).encode(errors="replace")[:250].decode(errors="ignore")
