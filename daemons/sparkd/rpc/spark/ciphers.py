"""Spark's transport ciphers, which encrypt every byte of a connection after the key exchange. No I/O.

Source: org.apache.spark.network.crypto.{CtrTransportCipher,GcmTransportCipher}, and AesGcmHkdfStreaming in Google's Tink library.
"""

from __future__ import annotations

import os
from typing import Protocol

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives import ciphers, hashes
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from .frames import FRAME_LIMIT, FrameError

TAG_BYTES, PREFIX_BYTES = 16, 7
SEGMENT_BYTES = 32 * 1024  # The size of a GCM segment, including its tag. Only a record's last segment can be shorter.
PLAIN_BYTES = SEGMENT_BYTES - TAG_BYTES
RECORD_LIMIT = FRAME_LIMIT + 64 * 1024  # A record holds one frame. The margin covers the header and the tags.


class Cipher(Protocol):
    """Encrypts and decrypts one connection. A cipher cannot be reused after an error."""

    def encrypt(self, frame: bytes) -> bytes:
        """Return the bytes to send for one frame."""

    def decrypt(self, data: bytes) -> bytes:
        """Add received bytes, and return the plaintext that is now available. Raises FrameError."""

    @property
    def pending(self) -> int:
        """The number of received bytes that cannot be decrypted yet."""


def hkdf(key: bytes, salt: bytes, info: bytes, size: int) -> bytes:
    """Derive `size` bytes with HKDF-SHA256."""
    return HKDF(hashes.SHA256(), size, salt, info).derive(key)


class CtrCipher:
    """AES/CTR/NoPadding, with one stream for each direction. This cipher does not detect modified data."""

    pending = 0

    def __init__(self, key: bytes, send_iv: bytes, receive_iv: bytes) -> None:
        self._sending = ciphers.Cipher(ciphers.algorithms.AES(key), ciphers.modes.CTR(send_iv)).encryptor()
        self._receiving = ciphers.Cipher(ciphers.algorithms.AES(key), ciphers.modes.CTR(receive_iv)).decryptor()

    def encrypt(self, frame: bytes) -> bytes:
        """Return the bytes to send for one frame."""
        return self._sending.update(frame)

    def decrypt(self, data: bytes) -> bytes:
        """Return the plaintext of received bytes."""
        return self._receiving.update(data)


class GcmCipher:
    """AES/GCM/NoPadding.

    The stream is a sequence of records, and each record has its own key:
      int64 record size (including this field) | int8 header size | salt (as long as the key) | nonce prefix | segments

    Each segment is verified as soon as it is complete. A peer without the key therefore cannot make the cipher buffer a whole record.
    """

    def __init__(self, key: bytes) -> None:
        self._key = key
        self._header = 1 + len(key) + PREFIX_BYTES
        self._buffer = bytearray()
        self._left = 0  # The bytes of the current record that are not decrypted yet. 0 means that a record header is next.
        self._record: AESGCM | None = None
        self._prefix, self._segment = b"", 0

    @property
    def pending(self) -> int:
        """The number of received bytes that cannot be decrypted yet."""
        return len(self._buffer)

    def encrypt(self, frame: bytes) -> bytes:
        """Return one record that contains the frame."""
        starts = range(0, len(frame), PLAIN_BYTES)
        size = (8 + self._header + len(frame) + TAG_BYTES * len(starts)).to_bytes(8, "big")
        salt, prefix = os.urandom(len(self._key)), os.urandom(PREFIX_BYTES)
        record = self._derive_record_key(salt, size)
        segments = (
            record.encrypt(_segment_nonce(prefix, number, at == starts[-1]), frame[at : at + PLAIN_BYTES], None)
            for number, at in enumerate(starts)
        )
        return b"".join((size, bytes((self._header,)), salt, prefix, *segments))

    def decrypt(self, data: bytes) -> bytes:
        """Add received bytes, and return the plaintext of the segments that are now complete. Raises FrameError."""
        buffer, plain = self._buffer, []
        buffer += data
        while (self._left or self._read_record_header()) and len(buffer) >= (size := min(self._left, SEGMENT_BYTES)):
            assert self._record is not None  # noqa: S101 Narrows the type; _read_record_header has set the key.
            try:
                plain.append(
                    self._record.decrypt(_segment_nonce(self._prefix, self._segment, size == self._left), bytes(buffer[:size]), None)
                )
            except InvalidTag:
                raise FrameError("an encrypted record is corrupt or was encrypted with another key") from None
            del buffer[:size]
            self._left -= size
            self._segment += 1
        return b"".join(plain)

    def _read_record_header(self) -> bool:
        """Consume a record's header. Return False if the header is incomplete."""
        buffer, end = self._buffer, 8 + self._header
        if len(buffer) < 9:
            return False
        size = int.from_bytes(buffer[:8], "big", signed=True)
        if not end + TAG_BYTES < size <= RECORD_LIMIT or buffer[8] != self._header:
            raise FrameError(f"an encrypted record has an invalid header, or exceeds the limit of {RECORD_LIMIT} bytes")
        if len(buffer) < end:
            return False
        self._record = self._derive_record_key(bytes(buffer[9 : end - PREFIX_BYTES]), bytes(buffer[:8]))
        self._prefix, self._segment, self._left = bytes(buffer[end - PREFIX_BYTES : end]), 0, size - end
        del buffer[:end]
        return True

    def _derive_record_key(self, salt: bytes, size: bytes) -> AESGCM:
        return AESGCM(hkdf(self._key, salt, size, len(self._key)))


def _segment_nonce(prefix: bytes, segment: int, last: bool) -> bytes:
    return prefix + segment.to_bytes(4, "big") + bytes((last,))
