"""Compress recorded files on a host and decompress them on the controller, in chunks and with size limits."""

from __future__ import annotations

import base64
import binascii
import re
import zlib
from collections.abc import Collection, Iterator, Mapping
from typing import Any, BinaryIO

#: The maximum uncompressed file size. For scale: polling two masters and three ZooKeeper servers produces 60 MB of records per hour.
LIMIT_BYTES = 256 << 20
#: The chunk size for reading and decompressing.
PIECE_BYTES = 1 << 20
#: The file names that may be written on the controller. The names come from the drill role, and are validated as a precaution.
_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,99}")


class TransferError(Exception):
    """A host returned invalid or unexpected file data."""


def compress_file_to_base64(file: BinaryIO, limit: int) -> tuple[str, int, bool]:
    """Compress up to `limit` bytes of a file. Return the Base64 text, the number of bytes read, and whether the file was truncated."""
    packing, parts, left = zlib.compressobj(1), [], limit
    while left > 0 and (piece := file.read(min(PIECE_BYTES, left))):
        left -= len(piece)
        parts.append(packing.compress(piece))
    longer = left <= 0 and bool(file.read(1))
    return base64.b64encode(b"".join([*parts, packing.flush()])).decode(), limit - left, longer


def decompress_base64_in_chunks(text: str) -> Iterator[bytes]:
    """Yield the decompressed chunks of a packed file. Raise TransferError if it is invalid or larger than LIMIT_BYTES."""
    unpacking, size = zlib.decompressobj(), 0
    try:
        rest = base64.b64decode(text, validate=True)
        while not unpacking.eof:
            piece = unpacking.decompress(rest, PIECE_BYTES)
            rest = unpacking.unconsumed_tail
            size += len(piece)
            if not piece and not rest and not unpacking.eof:
                raise TransferError("a collected file cannot be unpacked: its end is missing")
            if size > LIMIT_BYTES:
                raise TransferError(f"a collected file is longer than {LIMIT_BYTES} bytes")
            yield piece
    except (binascii.Error, TypeError, ValueError, zlib.error) as error:
        raise TransferError(f"a collected file cannot be unpacked: {error}") from None


def validate_file_name(name: str) -> str:
    """Validate and return a file name. Raises TransferError."""
    if not _NAME.fullmatch(name):
        raise TransferError(f"{name[:80]!r} is not a valid name for a collected file")
    return name


def validate_received_files(sent: Any, wanted: Collection[str]) -> dict[str, Any]:
    """Return the files that a host sent, by name. Raise TransferError if a name is not in `wanted`.

    The files of all hosts are written to one directory, so an unexpected name could overwrite another host's file.
    """
    if not isinstance(sent, Mapping):
        raise TransferError("the host's result is not a mapping of files")
    for name in sent:
        if validate_file_name(str(name)) not in wanted:
            raise TransferError(f"the host sent {str(name)!r}, which was not requested")
    return dict(sent)
