"""Reads and decodes the files that users write. Every read has a size limit, so that a wrong path cannot exhaust the memory.

Files that Spark, Java or bash also read must be decoded as those programs decode them. config/files.py has their parsers.
"""

from __future__ import annotations

from pathlib import Path

#: The maximum size in bytes of a file with settings or secrets.
SETTINGS_LIMIT = 1 << 20
#: The maximum size in bytes of a file that a tool can generate, such as a lock file or a bundle of certificates.
GENERATED_LIMIT = 32 << 20


class TextFileError(ValueError):
    """A file is too large or cannot be decoded. The message does not quote the file, which may contain secrets."""


class EncodingError(TextFileError):
    """A file cannot be decoded. `valid_start` is the text before the first invalid byte, if that position is known."""

    def __init__(self, path: Path, valid_start: str | None = None) -> None:
        message = f"{path} is not UTF-8 text. Save it as UTF-8."
        if valid_start is not None:
            line = _normalize_line_endings(valid_start).count("\n") + 1
            message += f" The first invalid byte is in line {line}."
        super().__init__(message)


def read_first_bytes(path: Path, limit: int) -> bytes:
    """Return a file's first `limit` bytes, and one more byte if the file is larger. Raises OSError."""
    with path.open("rb") as file:
        return file.read(limit + 1)


def read_bytes(path: Path, limit: int = SETTINGS_LIMIT) -> bytes:
    """Return the content of a file or a pipe. Raises TextFileError, OSError."""
    data = read_first_bytes(path, limit)
    if len(data) > limit:
        raise TextFileError(f"{path} is larger than {limit >> 20} MiB, the limit for a configuration file. Check the path.")
    return data


def read_text(path: Path, limit: int = SETTINGS_LIMIT) -> str:
    """Return a file's text, with Unix line ends. A byte-order mark can select UTF-16. Raises TextFileError, OSError."""
    import webencodings  # Ansible also imports this module where the library is not installed.

    try:
        text: str = webencodings.decode(read_bytes(path, limit), "utf-8", errors="strict")[0]
    except UnicodeDecodeError as error:
        raise EncodingError(path, error.object[: error.start].decode(error.encoding)) from None
    if "\0" in text:  # UTF-16 without a byte-order mark is often valid UTF-8.
        raise EncodingError(path, text.partition("\0")[0])
    return _normalize_line_endings(text)


def _normalize_line_endings(text: str) -> str:
    return text.replace("\r\n", "\n").replace("\r", "\n")


def has_undecodable_bytes(text: str) -> bool:
    """Return whether an argument or a variable had bytes that Python could not decode, and has replaced with surrogates (PEP 383)."""
    return any("\udc80" <= letter <= "\udcff" for letter in text)
