"""Fuzzer for the parsers of Spark's frames, Java streams, RPC messages, handshakes and ciphers. Run it with `make fuzz`.

    python tests/fuzz/fuzz_rpc.py [--inputs 1000000] [--seed N] [--only INPUT]

A seed and an input number always produce the same bytes, and --only replays one input with its traceback. The run fails on any exception
other than FrameError, StreamError, MessageError and AuthError, on an input that exceeds its CPU limit (SLOW_RATIO) or hangs, and on memory
growth. A stream that the reader accepts must also produce the same graph after a round trip through the writer. A handshake must never
succeed between different secrets, and AES-GCM must never return modified data.
"""

from __future__ import annotations

import argparse
import contextlib
import faulthandler
import gc
import math
import os
import secrets
import sys
import time
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from random import Random
from types import SimpleNamespace
from unittest import mock

from sparkd.rpc.java import reader

ROOT = Path(__file__).resolve().parents[2]
for folder in (ROOT / "daemons", ROOT / "tests"):
    sys.path.insert(0, str(folder))

from support.daemons.java_graphs import difference, random_graph, recorded

from sparkd.rpc.java.graph import StreamError
from sparkd.rpc.java.reader import deserialize
from sparkd.rpc.java.writer import serialize
from sparkd.rpc.spark import auth_engine, ciphers, codec, frames, sasl
from sparkd.rpc.spark.frames import AuthError, FrameError
from sparkd.rpc.spark.handshake import ClientHandshake, ServerHandshake
from sparkd.rpc.spark.messages import Address, MessageError
from sparkd.rpc.suid.lines import SparkVersions
from sparkd.settings import SparkAuth

SLOW_RATIO = 50  # One input may use this multiple of the CPU time that reading LARGE bytes of valid streams takes.
HANG_S = 60  # After this many seconds on one input, the fuzzer prints a traceback and exits with code 1.
GROWTH = 64 * 1024 * 1024  # Maximum memory growth in bytes after the first 5% of the inputs.
LARGE = 256 * 1024  # Maximum input size in bytes.
ROUND_TRIP = 4  # One in this many accepted streams is written and read again.

_BYTES = bytes(range(0x70, 0x7F)) + b"\x00\x01\x02\x03\x0c\x12\x7f\x80\xff\xc0\xed\xf0IJLZ["
_NUMBERS = [number.to_bytes(size, "big") for size in (2, 4, 8) for number in (0, 1, 0x7F, 0xFF, 0x7FFF, 0xFFFF)]
_NUMBERS += [number.to_bytes(4, "big") for number in (0x7FFFFFFF, 0x80000000, 0xFFFFFFFF, 1_000_000, 0x7DFFFF)]
_NUMBERS += [(0x7E0000 + handle).to_bytes(4, "big") for handle in range(12)]
_NUMBERS += [b"\xff" * 8, b"\x7f" + b"\xff" * 7, (16 * 1024 * 1024).to_bytes(8, "big")]


class BrokenError(AssertionError):
    """The fuzzer found a defect. The message identifies the input."""


@dataclass
class Statistics:
    """Statistics of one fuzzer run."""

    outcomes: Counter[str] = field(default_factory=Counter)
    slowest_s: float = 0.0
    slowest: int = 0


class Fuzzer:
    """Generates and runs the inputs for one seed."""

    def __init__(self, seed: int) -> None:
        self.seed = seed
        self.figures = Statistics()
        self._lines = SparkVersions()
        self._recorded = [path.read_bytes() for path in recorded()]
        self._cpu_limit_s = self._measure_cpu_limit()
        self._targets = (self._stream, self._stream, self._message, self._frames, self._handshake, self._records)

    @cached_property
    def _corpus(self) -> list[bytes]:
        random = Random(self.seed)  # noqa: S311
        return self._recorded * 10 + [serialize(random_graph(random, random.randint(1, 12))) for _ in range(300)]

    def _measure_cpu_limit(self) -> float:
        """Return the CPU seconds that one input may use on this machine."""
        streams = self._recorded * math.ceil(LARGE / sum(map(len, self._recorded)))
        began = time.process_time()
        for stream in streams:
            reader.deserialize(stream)  # The fuzzer's own tests replace the global `deserialize`.
        return SLOW_RATIO * (time.process_time() - began) * LARGE / sum(map(len, streams))

    def run(self, number: int) -> None:
        """Run one input. Raises BrokenError."""
        random = Random(f"{self.seed}:{number}")  # noqa: S311
        target = random.choice(self._targets)
        began = time.process_time()
        try:
            outcome = target(random, number)
        except (StreamError, FrameError, MessageError, AuthError) as error:
            if not str(error).isprintable() or len(str(error)) > 600:
                raise BrokenError(f"input {number} of seed {self.seed}: an error that no log should have") from error
            outcome = f"{target.__name__.strip('_')} {type(error).__name__}"
        except BrokenError:
            raise
        except BaseException as error:
            raise BrokenError(f"input {number} of seed {self.seed}: {type(error).__name__} in {target.__name__.strip('_')}") from error
        took = time.process_time() - began
        if took > self._cpu_limit_s:
            raise BrokenError(f"input {number} of seed {self.seed}: {took:.1f} s of CPU in {target.__name__.strip('_')}")
        if took > self.figures.slowest_s:
            self.figures.slowest_s, self.figures.slowest = took, number
        self.figures.outcomes[outcome] += 1

    def _stream(self, random: Random, number: int) -> str:
        stream = self._mutated(random, random.choice(self._corpus))
        graph = deserialize(stream)
        if number % ROUND_TRIP == 0:
            try:
                again = serialize(graph)
                why = difference(graph, deserialize(again))
            except StreamError as error:
                raise BrokenError(f"input {number} of seed {self.seed}: accepted, but not when it was written again: {error}") from error
            if why is not None or serialize(deserialize(again)) != again:
                raise BrokenError(f"input {number} of seed {self.seed}: another graph when written and read again: {why}")
        return "stream accepted"

    def _message(self, random: Random, number: int) -> str:
        codec.decode(self._mutated(random, random.choice(self._recorded)), self._lines)
        return "message accepted"

    def _frames(self, random: Random, number: int) -> str:
        wire = b""
        for _ in range(random.randint(1, 3)):
            stream = random.choice(self._recorded)
            if random.random() < 0.3:
                stream = self._mutated(random, stream)
            body = frames.encode_request_body(random.choice((None, Address("h", 1))), Address("localhost", 7077), "Master", stream)
            kind = random.randint(0, 3)
            if kind == 0:
                wire += frames.encode_request_frame(random.getrandbits(63), body)
            elif kind == 1:
                wire += frames.encode_one_way_frame(body)
            else:
                wire += frames.encode_response_frame(1, stream) if kind == 2 else frames.encode_failure_frame(2, "why\udcff")
        if random.random() < 0.7:
            head = random.choice((len(wire), 120))  # Mutate the header more often, because it holds the length fields.
            wire = self._mutated(random, wire[:head]) + wire[head:]
        parser = frames.Parser(limit=LARGE * 2, first_limit=LARGE)
        fed = found = 0
        while fed < len(wire):
            size = random.choice((1, 7, 100, 5000, len(wire)))
            parser.feed(wire[fed : fed + size])
            fed += size
            while (frame := parser.next_frame()) is not None:
                found += 1
                if frame.type in (frames.RPC_REQUEST, frames.ONE_WAY):
                    codec.decode(frames.parse_request(frame.body).stream, self._lines)
                elif frame.type == frames.RPC_FAILURE:
                    frames.decode_failure_text(frame)
            if parser.pending_bytes > fed:
                raise BrokenError(f"input {number} of seed {self.seed}: the parser holds more than it was fed")
        return "frames accepted" if found else "frames incomplete"

    def _handshake(self, random: Random, number: int) -> str:
        """Run a handshake between a client and a server with random settings, and damage some of the messages."""
        auth = _random_auth(random, "secret")
        client_auth = auth if random.random() < 0.6 else _random_auth(random, random.choice(("secret", "other")))
        with _seeded(random):
            client, server = ClientHandshake(client_auth), ServerHandshake(auth)
            for _ in range(4):
                data = client.take_outgoing_bytes()
                if client.done:
                    frame = frames.encode_request_frame(1, b"a message")
                    data = frame if client.cipher is None else client.cipher.encrypt(frame)
                if not server.done:
                    server.receive(self._damaged(random, data))
                if not client.done:
                    client.receive(self._damaged(random, server.take_outgoing_bytes()))
                if (client.done or server.done) and client_auth.secret != auth.secret:
                    raise BrokenError(f"input {number} of seed {self.seed}: a handshake succeeded with the wrong secret")
        return "handshake accepted" if client.done and server.done else "handshake incomplete"

    def _damaged(self, random: Random, data: bytes) -> bytes:
        """Return the data intact, or mutated, or with a mutated body behind a valid frame header."""
        choice = random.random()
        if choice < 0.6:
            return data
        if choice < 0.7 or len(data) < 21:
            return self._mutated(random, data)
        body = self._mutated(random, data[21:])
        return (21 + len(body)).to_bytes(8, "big") + data[8:17] + len(body).to_bytes(4, "big") + body

    def _records(self, random: Random, number: int) -> str:
        key = random.randbytes(random.choice((16, 32)))
        sent = [random.randbytes(random.choice((1, 200, 200, ciphers.PLAIN_BYTES, 70_000))) for _ in range(random.randint(1, 2))]
        with _seeded(random):
            wire = b"".join(map(ciphers.GcmCipher(key).encrypt, sent))
        head = random.choice((len(wire), 40))
        wire = self._mutated(random, wire[:head]) + wire[head:]
        cipher, step = ciphers.GcmCipher(key), random.choice((97, 5000, LARGE))
        for at in range(0, len(wire), step):
            plain = cipher.decrypt(wire[at : at + step])
            # Spark's format cannot detect that a whole record was dropped or repeated, so only each record's contents are checked.
            for frame in sorted(sent, key=len, reverse=True):
                for start in range(0, len(frame), ciphers.PLAIN_BYTES):
                    plain = plain.replace(frame[start : start + ciphers.PLAIN_BYTES], b"")
            if plain or cipher.pending >= ciphers.SEGMENT_BYTES:
                raise BrokenError(f"input {number} of seed {self.seed}: the cipher returned modified data or buffered too much")
        return "records incomplete" if cipher.pending else "records accepted"

    def _mutated(self, random: Random, whole: bytes) -> bytes:
        data = bytearray(whole)
        for _ in range(random.choice((0, 1, 1, 1, 2, 3, 6))):
            size = len(data)
            if not size:
                break
            at = random.randrange(size)
            kind = random.randrange(9)
            if kind == 0:
                data[at] ^= 1 << random.randrange(8)
            elif kind == 1:
                data[at] = random.choice(_BYTES)
            elif kind == 2:
                number = random.choice(_NUMBERS)
                data[at : at + len(number)] = number
            elif kind == 3:
                data[at:at] = random.choice(_BYTES).to_bytes(1, "big")
            elif kind == 4:
                del data[at : at + random.choice((1, 2, 5, 40))]
            elif kind == 5:  # Splice in bytes from another sample or from this one.
                other = random.choice((random.choice(self._corpus), bytes(data)))
                begin = random.randrange(len(other))
                data[at:at] = other[begin : begin + random.choice((3, 20, 200, 2000))]
            elif kind == 6 and random.random() < 0.3:
                piece = bytes(data[at : at + random.choice((1, 3, 6, 30))])
                data[at:at] = piece * min(random.choice((10, 300, 5000)), (LARGE - min(size, LARGE)) // len(piece))
            elif kind == 7:  # Insert a back-reference to a different handle.
                found = data.find(b"\x71\x00\x7e", at)
                if 0 <= found < size - 5:
                    data[found + 4] = random.randrange(min(256, 2 + size // 20))
            elif random.random() < 0.2:
                del data[at:]
        return bytes(data[:LARGE])


def _random_auth(random: Random, secret: str) -> SparkAuth:
    return SparkAuth(secret, random.choice(("gcm", "ctr", "sasl")), random.choice((1, 2)), random.random() < 0.5)


@contextlib.contextmanager
def _seeded(random: Random) -> Iterator[None]:
    """Take keys, salts and nonces from `random`, so that an input can be replayed."""
    with contextlib.ExitStack() as stack:
        for module in (auth_engine, ciphers, sasl):
            stack.enter_context(mock.patch.object(module, "os", SimpleNamespace(urandom=random.randbytes)))
        yield


def resident() -> int:
    """Return this process's resident memory in bytes."""
    gc.collect()
    return int(Path("/proc/self/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")


def main() -> int:
    parser = argparse.ArgumentParser(description="Broken frames, streams and messages against what reads them.")
    parser.add_argument("--inputs", type=int, default=1_000_000)
    parser.add_argument("--seed", type=int, default=None)
    parser.add_argument("--only", type=int, default=None, help="run this input alone")
    options = parser.parse_args()
    fuzzer = Fuzzer(secrets.randbelow(1 << 32) if options.seed is None else options.seed)
    if options.only is not None:
        fuzzer.run(options.only)
        print(dict(fuzzer.figures.outcomes))
        return 0
    print(f"seed {fuzzer.seed}, {options.inputs} inputs", flush=True)
    began, step, first = time.monotonic(), max(1, options.inputs // 20), 0
    for number in range(1, options.inputs + 1):
        if number % 100 == 1:
            faulthandler.dump_traceback_later(HANG_S, exit=True)
        try:
            fuzzer.run(number)
        except BrokenError as broken:
            print(
                f"{broken}\n  cause: {broken.__cause__!r:.500}\n  again: python tests/fuzz/fuzz_rpc.py --seed {fuzzer.seed} --only {number}"
            )
            return 1
        if number % step == 0 or number == options.inputs:
            now = resident()
            first = first or now
            took = time.monotonic() - began
            figures = fuzzer.figures
            print(
                f"{number:8} inputs  {took:6.0f} s  {number / took:6.0f}/s  {now >> 20} MiB  slowest {figures.slowest_s * 1e3:.0f} ms"
                f" (input {figures.slowest})",
                flush=True,
            )
            if now - first > GROWTH:
                print(f"memory grew from {first >> 20} to {now >> 20} MiB")
                return 1
    faulthandler.cancel_dump_traceback_later()
    for outcome, count in sorted(fuzzer.figures.outcomes.items()):
        print(f"{count:8}  {outcome}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
