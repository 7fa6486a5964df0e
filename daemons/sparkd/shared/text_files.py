"""Decodes the files that users write. No I/O.

Files that Spark, Java or bash also read must be read as those programs read them. config/files.py has their readers.
"""

from __future__ import annotations

from pathlib import Path


class EncodingError(ValueError):
    """A file cannot be decoded. The message does not quote the file, which may contain secrets."""

    def __init__(self, path: Path) -> None:
        super().__init__(f"{path} is not UTF-8 text. Save it as UTF-8.")


def decode(data: bytes, path: Path) -> str:
    """Return the text of the file `path`, with Unix line ends. A byte-order mark can select UTF-16. Raises EncodingError."""
    import webencodings  # Ansible also imports this module where the library is not installed.

    try:
        text: str = webencodings.decode(data, "utf-8", errors="strict")[0]
    except UnicodeDecodeError:
        raise EncodingError(path) from None
    if "\0" in text:  # UTF-16 without a byte-order mark is often valid UTF-8.
        raise EncodingError(path)
    return text.replace("\r\n", "\n").replace("\r", "\n")
