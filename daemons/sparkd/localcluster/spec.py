"""The specification of a local cluster: the number of processes of each kind, and their ports."""

from __future__ import annotations

import contextlib
import os
import random
import socket
import threading
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal

from ..settings import TlsFiles

Recovery = Literal["zookeeper", "filesystem", "none"]
HOST = "127.0.0.1"
#: This range is below Linux's ephemeral ports, so an outgoing connection cannot take a port after it has been chosen.
PORTS = (20000, 32000)


class UpError(Exception):
    """The local cluster failed to start, or its specification is invalid. The message explains what to do."""


def is_free(port: int) -> bool:
    """Return whether a loopback port is free."""
    try:
        socket.create_server((HOST, port)).close()
    except OSError:
        return False
    return True


class _Reservations:
    """Hands out ports from blocks that this process has reserved, so that no two processes choose the same port.

    A chosen port is unbound until its daemon has started, and again during a restart. A block is reserved by binding its first port for
    UDP, which does not affect TCP. The kernel releases the reservations when the process exits.
    """

    BLOCK_PORTS = 100
    #: Older blocks are released, so that a long-running process does not reserve the entire range.
    KEPT_BLOCKS = 10

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._descriptors: list[int] = []
        self._unused: list[int] = []

    def allocate_ports(self, count: int) -> list[int]:
        """Return `count` distinct free ports. Raises UpError."""
        found: list[int] = []
        with self._lock:
            while len(self._descriptors) > self.KEPT_BLOCKS:
                os.close(self._descriptors.pop(0))
            while len(found) < count:
                if not self._unused:
                    self._reserve_port_block()
                if is_free(port := self._unused.pop(0)):
                    found.append(port)
        return found

    def _reserve_port_block(self) -> None:
        blocks = range(*PORTS, self.BLOCK_PORTS)
        for first in random.sample(blocks, len(blocks)):
            with socket.socket(type=socket.SOCK_DGRAM) as reservation, contextlib.suppress(OSError):
                reservation.bind((HOST, first))
                self._descriptors.append(reservation.detach())
                self._unused = list(range(first, first + self.BLOCK_PORTS))
                return
        raise UpError(f"no free ports on {HOST} between {PORTS[0]} and {PORTS[1]}; stop other local clusters, or pass --base-port")


_RESERVATIONS = _Reservations()


def free_ports(count: int) -> list[int]:
    """Return `count` distinct free ports from blocks that this process has reserved. Raises UpError."""
    return _RESERVATIONS.allocate_ports(count)


@dataclass(frozen=True, slots=True)
class Shape:
    """The size and settings of a local cluster. Each worker offers `cores` and `memory_mb`, regardless of the host's capacity."""

    masters: int = 2
    workers: int = 2
    recovery: Recovery = "zookeeper"
    zookeeper: int = 3
    cores: int = 4
    memory_mb: int = 2048
    tokens: bool = False  # Whether the REST API requires a bearer token.
    properties: Mapping[str, str] = field(default_factory=dict)  # Extra Spark properties for masters and workers.
    zookeeper_tls: TlsFiles | None = None  # If set, ZooKeeper accepts only TLS. Its servers and the masters all use these files.
    web_tls: TlsFiles | None = None  # If set, all daemons serve HTTPS with these files.

    def check(self) -> None:
        """Raise UpError if the settings are invalid."""
        if self.masters < 1 or self.workers < 0:
            raise UpError(
                f"invalid cluster size: --masters must be at least 1 (got {self.masters}), and --workers at least 0 (got {self.workers})"
            )
        if self.recovery == "none" and self.masters > 1:
            raise UpError(
                f"--recovery none supports only one master, but --masters is {self.masters}; use --masters 1 or another recovery mode"
            )
        if self.recovery == "zookeeper" and self.zookeeper < 1:
            raise UpError("ZooKeeper recovery needs at least one server: set --zookeeper to 1 or 3, or use --recovery filesystem")


@dataclass(frozen=True, slots=True)
class Master:
    """A master's ports."""

    name: str
    port: int
    rest: int
    web: int


@dataclass(frozen=True, slots=True)
class Worker:
    """A worker's ports."""

    name: str
    port: int
    web: int


class Ports:
    """The ports of all processes of a local cluster.

    If `base` is given, the ports are consecutive from `base`. Otherwise the standard ports are used if `usual` is true and they are free.
    In all other cases, arbitrary free ports are chosen.
    """

    def __init__(self, shape: Shape, base: int | None = None, usual: bool = False) -> None:
        servers = shape.zookeeper if shape.recovery == "zookeeper" else 0
        wanted = 3 * servers + 3 * shape.masters + 2 * shape.workers
        self.moved = False
        if base is not None:
            if not 1024 <= base <= 65536 - wanted:
                raise UpError(f"--base-port {base} is out of range: use 1024 to {65536 - wanted}")
            numbers = list(range(base, base + wanted))
            taken = [port for port in numbers if not is_free(port)]
            if taken:
                raise UpError(
                    f"--base-port {base} needs {wanted} consecutive free ports, but these are in use: {', '.join(map(str, taken))}. "
                    "Choose another base port"
                )
        else:
            numbers = self._standard_ports(shape, servers) if usual else []
            if not numbers or not all(map(is_free, numbers)):
                self.moved = bool(numbers)
                numbers = free_ports(wanted)
        each = iter(numbers)
        self.zookeeper = [(next(each), next(each), next(each)) for _ in range(servers)]
        self.masters = [Master(f"master-{n}", next(each), next(each), next(each)) for n in range(1, shape.masters + 1)]
        self.workers = [Worker(f"worker-{n}", next(each), next(each)) for n in range(1, shape.workers + 1)]

    @staticmethod
    def _standard_ports(shape: Shape, servers: int) -> list[int]:
        zookeeper = [port for n in range(servers) for port in (2181 + n, 2888 + n, 3888 + n)]
        masters = [port for n in range(shape.masters) for port in (7077 + n, 6066 + n, 8080 + 10 * n)]
        return [*zookeeper, *masters, *(port for n in range(shape.workers) for port in (7177 + n, 8180 + n))]
