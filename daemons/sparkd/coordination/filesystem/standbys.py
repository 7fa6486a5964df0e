"""The standbys' address files, from which the other masters list the standbys. The election does not depend on these files."""

from __future__ import annotations

import hashlib
import json
import logging
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple
from urllib.parse import urlsplit

from .. import files
from ..api import MasterAddress

log = logging.getLogger(__name__)
#: A standby is listed for this many seconds after its file has changed. A modification time would depend on another host's clock.
LISTED_S = 5.0
FILE_LIMIT = 16 * 1024


class _File(NamedTuple):
    content: bytes
    address: MasterAddress | None = None
    listed_until_s: float = 0.0


class Standbys:
    """One master's access to the directory of the standbys. `sync_address_files` blocks, and any thread may read `running_standbys`."""

    def __init__(self, directory: Path, clock: Callable[[], float]) -> None:
        self._directory = directory
        self._clock = clock
        self._seen: dict[str, _File] = {}

    @property
    def running_standbys(self) -> list[MasterAddress]:
        """The standbys whose files have changed recently."""
        now_s = self._clock()
        return [seen.address for seen in self._seen.values() if seen.address and seen.listed_until_s > now_s]

    def sync_address_files(self, me: MasterAddress, is_standby: bool) -> None:
        """Rewrite this master's file, or remove it if the master is not a standby. Then read the files of all standbys."""
        own = self._directory / _address_file_name(me)
        try:
            self._directory.mkdir(mode=0o750, exist_ok=True)
            if is_standby:
                files.replace_atomically(own, _encode_address(me, self._clock()), durable=False)
            else:
                own.unlink(missing_ok=True)
        except OSError as error:  # With a full disk, this master can still list the other standbys.
            log.debug("event=standby_not_written why=%r", error.strerror)
        try:
            self._read_address_files()
        except OSError as error:
            log.debug("event=standbys_not_read why=%r", error.strerror)

    def _read_address_files(self) -> None:
        seen = {}
        for path in sorted(self._directory.glob("[!.]*")):
            try:
                content = files.read_with_limit(path, FILE_LIMIT) if path.is_file() else None
            except OSError:  # On NFS, a file can be replaced between the open and the read.
                content = None
            previous = self._seen.get(path.name)
            if content is not None:
                seen[path.name] = self._track_address_file_change(path.name, previous, content)
            elif previous is not None:
                seen[path.name] = previous
        self._seen = seen

    def _track_address_file_change(self, name: str, previous: _File | None, content: bytes) -> _File:
        """Return a file's new state. A killed standby leaves its file behind, so only a change shows that a standby is running."""
        if previous is None:
            return _File(content)
        if content == previous.content:
            return previous
        return _File(content, _decode_address(name, content), self._clock() + LISTED_S)


def _address_file_name(master: MasterAddress) -> str:
    return hashlib.sha256(master.url.encode()).hexdigest()[:16]


def _encode_address(me: MasterAddress, beat: float) -> bytes:
    fields = {"host": me.host, "port": me.port, "web_ui": me.web_ui, "rest": me.rest, "features": me.features, "beat": beat}
    return json.dumps(fields).encode() + b"\n"


def _decode_address(name: str, content: bytes) -> MasterAddress | None:
    """Return the address in a standby's file, or None if the file is invalid or has another standby's address."""
    try:
        value = json.loads(content)
        host, port, web_ui, rest, features = (value[field] for field in ("host", "port", "web_ui", "rest", "features"))
        if not isinstance(port, int) or not isinstance(features, list):
            return None
        if not all(isinstance(text, str) for text in (host, web_ui, rest, *features)):
            return None
        for url in (web_ui, rest):
            _ = urlsplit(url).port  # The health report fails on a URL for which this raises ValueError.
        address = MasterAddress(host, port, web_ui, rest, features=tuple(features))
        return address if name == _address_file_name(address) else None
    except (ValueError, TypeError, KeyError, RecursionError):
        return None
