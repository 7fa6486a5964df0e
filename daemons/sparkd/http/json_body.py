"""Encodes large JSON objects incrementally, so that the event loop can run other tasks in between (see steps.py).

An encoded body is kept as a list of byte chunks. Joining the chunks of a large body would block the event loop.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from .steps import Budget, Steps

#: The estimated CPU cost of one row is ROW_UNITS, plus 1 for every BYTES_PER_UNIT bytes of JSON. One unit is about 1 microsecond.
ROW_UNITS = 10
BYTES_PER_UNIT = 100

Chunks = list[bytes]

_encode = json.JSONEncoder(separators=(",", ":")).encode


class BodyTooLarge(Exception):
    """The response body exceeds the memory limit for this request."""


@dataclass(frozen=True, slots=True)
class JsonBody:
    """The members of a JSON object: the encoded value of each field, by field name."""

    fields: Mapping[str, Chunks]

    def chunks_without_braces(self) -> Chunks:
        """Return the encoded JSON object without its enclosing braces."""
        chunks: Chunks = []
        for name, value in self.fields.items():
            chunks += (f"{',' if chunks else ''}{_encode(name)}:".encode(), *value)
        return chunks

    def to_chunks(self) -> Chunks:
        """Return the complete object."""
        return [b"{", *self.chunks_without_braces(), b"}"]


def encode_value(value: object) -> Chunks:
    """Encode a small value in one piece."""
    return [_encode(value).encode()]


def encode_object(fields: Mapping[str, object], max_bytes: int | None = None) -> Steps[JsonBody]:
    """Encode the fields as a JSON object. A value that is an iterator becomes an array, which is encoded a few rows at a time.

    Raises BodyTooLarge as soon as the rows exceed `max_bytes`.
    """
    budget, size = Budget(), 0
    encoded: dict[str, Chunks] = {}
    for name, value in fields.items():
        if not isinstance(value, Iterator):
            encoded[name] = encode_value(value)
            continue
        chunks, pending, separator = [], ["["], ""
        for row in value:
            text = _encode(row)
            pending += (separator, text)
            separator = ","
            size += len(text)
            if max_bytes is not None and size > max_bytes:
                raise BodyTooLarge
            if budget.add_cost_and_should_yield(ROW_UNITS + len(text) // BYTES_PER_UNIT):
                chunks.append("".join(pending).encode())
                pending.clear()
                yield
        encoded[name] = [*chunks, "".join((*pending, "]")).encode()]
    return JsonBody(encoded)
