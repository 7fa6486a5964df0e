"""The standbys' address files, from which the other masters list the standbys. The election does not depend on these files."""

from __future__ import annotations

import hashlib
import json
import logging
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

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
    """One master's access to the directory of the standbys. `update` blocks, and any thread may read `running`."""

    def __init__(self, directory: Path, clock: Callable[[], float]) -> None:
        self._directory = directory
        self._clock = clock
        self._seen: dict[str, _File] = {}

    @property
    def running(self) -> list[MasterAddress]:
        """The standbys whose files have changed recently."""
        now_s = self._clock()
        return [seen.address for seen in self._seen.values() if seen.address and seen.listed_until_s > now_s]

    def update(self, me: MasterAddress, is_standby: bool) -> None:
        """Rewrite this master's file, or remove it if the master is not a standby. Then read the files of all standbys."""
        own = self._directory / hashlib.sha256(me.url.encode()).hexdigest()[:16]
        try:
            self._directory.mkdir(mode=0o750, exist_ok=True)
            if is_standby:
                files.replace(own, _encode(me, self._clock()), durable=False)
            else:
                own.unlink(missing_ok=True)
            self._read()
        except OSError as error:  # A full disk must not affect the election.
            log.debug("event=standbys_not_updated why=%r", error.strerror)

    def _read(self) -> None:
        seen = {}
        for path in sorted(self._directory.glob("[!.]*")):
            content = files.read(path, FILE_LIMIT) or b""
            # A killed standby leaves its file behind, so only a change shows that a standby is running.
            previous = self._seen.get(path.name, _File(content))
            seen[path.name] = previous if content == previous.content else _File(content, _decode(content), self._clock() + LISTED_S)
        self._seen = seen


def _encode(me: MasterAddress, beat: float) -> bytes:
    fields = {"host": me.host, "port": me.port, "web_ui": me.web_ui, "rest": me.rest, "features": me.features, "beat": beat}
    return json.dumps(fields).encode() + b"\n"


def _decode(content: bytes) -> MasterAddress | None:
    """Return the address in a standby's file, or None if the file is invalid."""
    try:
        value = json.loads(content)
        host, web_ui, rest = (value[name] for name in ("host", "web_ui", "rest"))
        port, features = value["port"], tuple(value["features"])
    except (ValueError, TypeError, KeyError, RecursionError):
        return None
    if not all(isinstance(text, str) for text in (host, web_ui, rest, *features)) or not isinstance(port, int):
        return None
    return MasterAddress(host, port, web_ui, rest, features=features)
