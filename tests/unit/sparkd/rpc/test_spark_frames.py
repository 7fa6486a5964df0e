"""Splitting a byte stream into Spark's frames, and rejecting invalid frames."""

from __future__ import annotations

import struct

import pytest

from sparkd.rpc.spark import frames
from sparkd.rpc.spark.frames import Frame, FrameError, Parser, Request, Unsupported
from sparkd.rpc.spark.messages import Address

#: A CheckExistence("Master") request with id 7, recorded from Spark 3.5.6.
STREAM = bytes.fromhex(
    "aced00057372003d6f72672e6170616368652e737061726b2e7270632e6e657474792e527063456e64706f696e745665726966696572"
    "24436865636b4578697374656e63656c191eae8e40c01f0200014c00046e616d657400124c6a6176612f6c616e672f537472696e673b787074"
    "00064d6173746572"
)
BODY = b"\x01\x00\x09127.0.0.1\x00\x00\x1b\xa5" + b"\x01\x00\x09127.0.0.1\x00\x00\x1b\xa6" + b"\x00\x11endpoint-verifier" + STREAM
REQUEST = struct.pack(">qbqi", 21 + len(BODY), 3, 7, len(BODY)) + BODY
ME, YOU = Address("127.0.0.1", 7077), Address("127.0.0.1", 7078)


def cut(*parts: bytes, **limits: int) -> list[Frame]:
    """Feed the chunks to a parser and return all frames."""
    parser, found = Parser(**limits), []
    for part in parts:
        parser.feed(part)
        while (frame := parser.next_frame()) is not None:
            found.append(frame)
    return found


def test_a_frame_as_spark_writes_it() -> None:
    assert frames.encode_request_frame(7, frames.encode_request_body(ME, YOU, "endpoint-verifier", STREAM)) == REQUEST
    (frame,) = cut(REQUEST)
    assert frame == Frame(3, 7, BODY)
    assert frames.parse_request(frame.body) == Request(ME, YOU, "endpoint-verifier", STREAM)


def test_sender_without_an_address() -> None:
    body = frames.encode_request_body(None, YOU, "Master", STREAM)
    assert body[:1] == b"\0"
    assert frames.parse_request(body) == Request(None, YOU, "Master", STREAM)


FOUR = [
    frames.encode_request_frame(-1, b"question"),
    frames.encode_response_frame(2**63 - 1, b""),
    frames.encode_failure_frame(0, "größer"),
    frames.encode_one_way_frame(b"w"),
]
TAKEN = [Frame(3, -1, b"question"), Frame(4, 2**63 - 1, b""), Frame(5, 0, "größer".encode()), Frame(9, 0, b"w")]


def test_pipelined_frames() -> None:
    assert cut(b"".join(FOUR)) == TAKEN
    assert frames.decode_failure_text(TAKEN[2]) == "größer"


def test_fragments_cut_at_every_byte() -> None:
    data = b"".join(FOUR)
    for at in range(len(data) + 1):
        assert cut(data[:at], data[at:]) == TAKEN
    assert cut(*(data[at : at + 1] for at in range(len(data)))) == TAKEN


def test_pending_counts_buffered_bytes() -> None:
    parser = Parser()
    parser.feed(FOUR[0] + FOUR[3][:5])
    assert parser.next_frame() is not None
    assert parser.next_frame() is None
    assert parser.pending_bytes == 5


def header(length: int, kind: int, *rest: bytes) -> bytes:
    return struct.pack(">qb", length, kind) + b"".join(rest)


NUMBER = bytes(8)
BAD = {
    "a negative length": (struct.pack(">q", -1), "invalid frame size of -1 bytes"),
    "the lowest length": (struct.pack(">q", -(2**63)), "must be positive"),
    "no length": (struct.pack(">q", 0), "invalid frame size of 0 bytes"),
    "shorter than its own head": (struct.pack(">q", 8), "invalid frame size of 8 bytes"),
    "2^62": (struct.pack(">q", 2**62), "between 9 and the limit"),
    "a request without its header": (header(20, 3), "20 bytes is too small for frame type 3"),
    "a one-way without its header": (header(12, 9), "12 bytes is too small for frame type 9"),
    "a body that is longer than it says": (header(31, 3, NUMBER, struct.pack(">i", 9)), "the body size of 9"),
    "a body that is shorter than it says": (header(31, 4, NUMBER, struct.pack(">i", 11)), "the body size of 11"),
    "a negative body": (header(31, 5, NUMBER, struct.pack(">i", -1)), "the body size of -1"),
    "a one-way's body of 2 GiB": (header(23, 9, struct.pack(">i", 2**31 - 1)), "the body size of 2147483647"),
    "a type that Spark has not": (header(50, 13), "frame type 13"),
    "a negative type that Spark has not": (header(50, -2), "frame type -2"),
    "HTTP": (b"GET / HTTP/1.1\r\n", "between 9 and the limit"),
}


@pytest.mark.parametrize("name", BAD)
def test_invalid_header_is_rejected_before_the_body_arrives(name: str) -> None:
    data, why = BAD[name]
    with pytest.raises(FrameError, match=why):
        cut(data)
    with pytest.raises(FrameError, match=why):
        cut(*(data[at : at + 1] for at in range(len(data))))


def test_frames_before_an_invalid_frame_are_returned() -> None:
    parser = Parser()
    parser.feed(FOUR[0] + struct.pack(">q", -5))
    assert parser.next_frame() == TAKEN[0]
    with pytest.raises(FrameError):
        parser.next_frame()


def test_first_frame_has_a_lower_size_limit() -> None:
    small, large = frames.encode_one_way_frame(bytes(100)), frames.encode_one_way_frame(bytes(1000))
    with pytest.raises(FrameError, match="between 9 and the limit of 200"):
        cut(large, first_limit=200)
    assert len(cut(small, large, first_limit=200)) == 2
    with pytest.raises(FrameError, match="between 9 and the limit of 500"):
        cut(small, large, first_limit=200, limit=500)


@pytest.mark.parametrize(("kind", "name"), frames.OTHERS.items())
def test_block_and_file_frames_are_unsupported(kind: int, name: str) -> None:
    with pytest.raises(Unsupported, match=name) as caught:
        cut(header(100, kind))
    assert "not files or blocks" in caught.value.advice


HOST = b"\x01\x00\x03abc\x00\x00\x1b\xa5"
BAD_BODIES = {
    "nothing": b"",
    "a Java stream without a header": STREAM,
    "an address that is neither": b"\x02" + BODY[1:],
    "a host without a length": b"\x01\x00",
    "a host that is not there": b"\x01\xff\xff",
    "a host of no bytes": b"\x01\x00\x00" + BODY[3:],
    "a host that is too long": b"\x01\x01\x00" + b"a" * 256 + BODY[12:],
    "a host without its port": b"\x01\x00\x03abc\x00\x00",
    "a negative port": b"\x01\x00\x03abc\xff\xff\xff\xff" + BODY[16:],
    "a port that is too high": b"\x01\x00\x03abc\x00\x01\x00\x00" + BODY[16:],
    "a host with a line's end": b"\x01\x00\x03a\nc\x00\x00\x1b\xa5" + BODY[16:],
    "a host with a blank": b"\x01\x00\x03a c\x00\x00\x1b\xa5" + BODY[16:],
    "a host that is no text": b"\x01\x00\x03a\xffc\x00\x00\x1b\xa5" + BODY[16:],
    "a host with a surrogate": b"\x01\x00\x03\xed\xa0\x80\x00\x00\x1b\xa5" + BODY[16:],
    "no receiver": HOST,
    "no endpoint": HOST + HOST,
    "an endpoint of no bytes": HOST + HOST + b"\0\0" + STREAM,
    "half an endpoint": HOST + HOST + b"\0\x06Mas",
    "an endpoint that is too long": HOST + HOST + b"\x01\x00" + b"a" * 256 + STREAM,
}


@pytest.mark.parametrize("name", BAD_BODIES)
def test_bad_messages(name: str) -> None:
    with pytest.raises(FrameError):
        frames.parse_request(BAD_BODIES[name])


def test_truncated_message_header_is_rejected() -> None:
    head = BODY[: -len(STREAM)]
    for at in range(len(head)):
        with pytest.raises(FrameError):
            frames.parse_request(head[:at])
    assert frames.parse_request(head).stream == b""


@pytest.mark.parametrize("tag", [0xEA, 0xFB])
def test_spark_authenticate(tag: int) -> None:
    with pytest.raises(Unsupported, match=r"spark\.authenticate=false"):
        frames.parse_request(bytes([tag, 0, 0, 0, 4]) + b"user")
