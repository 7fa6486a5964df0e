"""The latch record: a local file that names the running master's ZooKeeper session and its election znode (the latch).

After the master dies, `sparkd.fence` reads the file and deletes that znode, so that a standby takes over without delay.

Keep the imports minimal, because the startup time of `python -m sparkd.fence` delays a failover.
"""

from __future__ import annotations

import json
import os
from pathlib import Path

LIMIT = 16 * 1024

#: The CA file and the key file for TLS to ZooKeeper. This module does not use settings.TlsFiles, which is slow to import.
TlsPaths = tuple[Path | None, Path | None]
_TLS_FIELDS = ("ca_file", "key_file")


class BadRecord(ValueError):
    """The file is not a valid latch record. The message gives the reason."""


class LatchRecord:
    """Identifies a master process and its znode in the leader election (its latch).

    session: the ZooKeeper session id. latch: the node's absolute path, including the chroot. zookeeper: the servers, without the chroot.
    pid, start (clock ticks since boot, from /proc/PID/stat) and boot (the boot id) together identify the process uniquely.
    tls: the files for TLS, or None if connections to ZooKeeper are unencrypted.
    """

    __slots__ = ("boot", "latch", "pid", "session", "start", "tls", "zookeeper")

    def __init__(self, *, session: int, latch: str, zookeeper: str, pid: int, start: int, boot: str, tls: TlsPaths | None = None) -> None:
        self.session = session
        self.latch = latch
        self.zookeeper = zookeeper
        self.pid = pid
        self.start = start
        self.boot = boot
        self.tls = tls

    @classmethod
    def create_for_current_process(cls, session: int, latch: str, zookeeper: str, tls: TlsPaths | None = None) -> LatchRecord:
        """Create a record for the current process."""
        pid = os.getpid()
        return cls(
            session=session,
            latch=latch,
            zookeeper=zookeeper,
            pid=pid,
            start=read_process_start_ticks(pid) or 0,
            boot=read_boot_id(),
            tls=tls,
        )


def serialize_record(record: LatchRecord) -> bytes:
    """Serialize a latch record. The session id is hexadecimal, as in the output of ZooKeeper's tools."""
    fields: dict[str, object] = {
        "session": hex(record.session),
        "latch": record.latch,
        "zookeeper": record.zookeeper,
        "pid": record.pid,
        "start": record.start,
        "boot": record.boot,
    }
    if record.tls is not None:
        fields["tls"] = {name: str(path) for name, path in zip(_TLS_FIELDS, record.tls, strict=True) if path}
    return json.dumps(fields).encode() + b"\n"


def parse(raw: bytes) -> LatchRecord:
    """Parse a latch record. Raises BadRecord."""
    try:
        value = json.loads(raw)
        session = int(value["session"], 16)
        latch, zookeeper, boot, pid, start = (value[name] for name in ("latch", "zookeeper", "boot", "pid", "start"))
        tls = _parse_tls_paths(value["tls"]) if "tls" in value else None
    except (ValueError, TypeError, KeyError, RecursionError):
        raise BadRecord("not a latch record") from None
    if not all(isinstance(text, str) and text for text in (latch, zookeeper, boot)):
        raise BadRecord("the field latch, zookeeper or boot is missing or invalid")
    if not all(isinstance(number, int) and not isinstance(number, bool) for number in (pid, start)) or pid < 2 or start < 1 or not session:
        raise BadRecord("the field pid, start or session is missing or invalid")
    if not latch.startswith("/") or "-latch-" not in latch.rpartition("/")[2]:
        raise BadRecord(f"{latch!r} is not a latch path")
    return LatchRecord(session=session, latch=latch, zookeeper=zookeeper, pid=pid, start=start, boot=boot, tls=tls)


def _parse_tls_paths(value: object) -> TlsPaths:
    """Parse the field tls. Raises TypeError."""
    if not isinstance(value, dict):
        raise TypeError("tls is not an object")
    ca_file, key_file = (Path(value[name]) if name in value else None for name in _TLS_FIELDS)
    return ca_file, key_file


def load(path: Path) -> LatchRecord:
    """Read the record. Raises OSError, BadRecord."""
    with path.open("rb") as file:
        return parse(file.read(LIMIT))


def save(path: Path, record: LatchRecord) -> None:
    """Write the record atomically, with mode 0640. There is no fsync, because the record is useless after a reboot. Raises OSError."""
    from .. import files  # The fence only reads records, and must not import asyncio.

    files.replace_atomically(path, serialize_record(record), durable=False)


def read_boot_id() -> str:
    """Return the id of this boot. Raises OSError."""
    return Path("/proc/sys/kernel/random/boot_id").read_text(encoding="ascii").strip()


def read_process_start_ticks(pid: int) -> int | None:
    """Return a process's start time in clock ticks since boot, or None if the process does not exist or is a zombie."""
    try:
        text = Path(f"/proc/{pid}/stat").read_text(encoding="utf-8", errors="replace")
    except (FileNotFoundError, ProcessLookupError):
        return None
    fields = text[text.rindex(")") + 1 :].split()
    # Linux also shows state Z if the main thread has exited while other threads still run. Check the thread count to exclude that case.
    # `fields` starts at field 3 of proc(5): index 0 is the state, 17 is num_threads, and 19 is starttime.
    return None if fields[0] in "ZX" and int(fields[17]) <= 1 else int(fields[19])
