"""Detect a control directory that was copied from another worker, for example with a machine image.

An image contains every file of the original, including /etc/machine-id. Only the name and the address distinguish a copy from a reboot.
"""

from __future__ import annotations

import contextlib
import logging
import os
import shutil
import socket
from pathlib import Path

from ..settings import WorkerSettings
from . import shim
from .files import Layout, Origin, State, WorkDirError, load_state, read_json
from .orphan_scan import restore_live_shim_files

log = logging.getLogger(__name__)


def current_host_identity(layout: Layout, host: str) -> Origin:
    """Return the origin of a worker that holds the directory's lock and listens on `host`. Raises OSError."""
    addresses: set[str] = set()
    with contextlib.suppress(OSError, UnicodeError):  # The worker reports the error when it binds its port.
        addresses = {str(entry[4][0]) for entry in socket.getaddrinfo(host, None)}
    lock = (layout.control / "lock").stat()
    inode = f"{lock.st_dev}:{lock.st_ino}"
    hostname = socket.gethostname().partition(".")[0]  # DHCP may add or change the domain.
    return Origin(host, tuple(sorted(addresses)), hostname, shim.boot_id(), inode, _inventory_name(host, addresses))


def _inventory_name(host: str, addresses: set[str]) -> str:
    """Return the host's inventory name if site.yml has assigned one of these addresses to `host`, or else ""."""
    with contextlib.suppress(OSError, ValueError, LookupError, TypeError):
        for words in map(str.split, read_json(Path(os.environ["SPARK_HA_NAMES_FILE"]))["lines"]):
            if words[0] in addresses and host in words[:2]:
                return os.environ["SPARK_HA_INVENTORY_NAME"]
    return ""


def is_copied_state(before: Origin, now: Origin, same_port: bool) -> bool:
    """Return whether the state that was stored at `before` belongs to another worker."""
    if before.inventory_name and now.inventory_name and before.inventory_name != now.inventory_name:
        return True  # A clone at the original's address may also have the original's host name.
    if (before.boot_id, before.inode) == (now.boot_id, now.inode):
        return False
    if before.host == now.host and set(before.addresses) & set(now.addresses):
        return before.hostname != now.hostname or not same_port
    return not now.inventory_name or before.inventory_name != now.inventory_name


def load_state_or_discard_copy(layout: Layout, settings: WorkerSettings, now: Origin) -> State | None:
    """Return the stored state, or discard the state and return None if it is a copy. Raises OSError, WorkDirError."""
    stored = load_state(layout)
    if stored is None or stored.origin is None:  # Stored by 0.3.0 or earlier: a state without an origin.
        return stored
    # Without a configured port, a copy on the same machine finds the stored port in use by the original.
    rebooted = stored.origin.boot_id != now.boot_id
    same_port = rebooted or (settings.port == stored.port if settings.port else _can_listen(now, stored.port))
    if not is_copied_state(stored.origin, now, same_port) or restore_live_shim_files(layout):
        return stored
    if not _can_listen(now, 0):  # The state must survive a DNS outage, and the time until site.yml corrects the address.
        raise WorkDirError(f"the worker cannot listen on {now.host} (SPARK_WORKER_HOST); use a name or an address of this host")
    log.warning("event=copied_state_discarded original=%s why=the worker's name or address has changed", stored.worker_id)
    attempts = list(layout.runs_dir.glob("*/[de]*"))
    for path in set(layout.control.iterdir()) - {layout.state_file, layout.control / "lock", layout.control / "lost+found"}:
        if path.is_dir() and not path.is_symlink():
            shutil.rmtree(path)
        else:
            path.unlink()
    layout.create_directories()
    # The cleanup removes only job directories that have a control directory. An empty control directory starts no process.
    for attempt in attempts:
        attempt.mkdir(mode=0o700, parents=True, exist_ok=True)
    shim.sync_directory(str(layout.control))
    layout.state_file.unlink()  # This file is removed last, so that the next start completes an interrupted removal.
    return None


def _can_listen(origin: Origin, port: int) -> bool:
    for address in origin.addresses:
        with contextlib.suppress(OSError):
            socket.create_server((address, port), family=socket.AF_INET6 if ":" in address else socket.AF_INET).close()
            return True
    return False
