"""Codec for Java's modified UTF-8 (java.io.DataInput).

U+0000 is encoded as C0 80. A character above U+FFFF is encoded as a surrogate pair, with three bytes per surrogate. A lone surrogate is
legal in both Java and Python strings.
"""

from __future__ import annotations

import re

_ASTRAL = re.compile("[\U00010000-\U0010ffff]")


def decode(raw: bytes) -> str:
    """Decode modified UTF-8. Raises ValueError. Unlike Java's reader, this rejects overlong encodings, which no writer produces."""
    if raw.isascii():
        return raw.decode("ascii")
    if max(raw) >= 0xF0:  # Modified UTF-8 has no four-byte sequences.
        raise ValueError("not modified UTF-8")
    # Java encodes NUL as C0 80. A plain replace is safe, because the byte C0 occurs in no other sequence.
    text = raw.replace(b"\xc0\x80", b"\x00").decode("utf-8", "surrogatepass")
    if b"\xed" in raw:  # Surrogates start with ED. The round trip through UTF-16 joins each pair into one character.
        text = text.encode("utf-16-be", "surrogatepass").decode("utf-16-be", "surrogatepass")
    return text


def encode(text: str) -> bytes:
    """Encode a string as modified UTF-8."""
    raw = text.encode("ascii") if text.isascii() else _ASTRAL.sub(_to_surrogate_pair, text).encode("utf-8", "surrogatepass")
    return raw.replace(b"\x00", b"\xc0\x80") if b"\x00" in raw else raw


def _to_surrogate_pair(found: re.Match[str]) -> str:
    offset = ord(found[0]) - 0x10000
    return chr(0xD800 + (offset >> 10)) + chr(0xDC00 + (offset & 0x3FF))
