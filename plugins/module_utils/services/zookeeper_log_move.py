"""Move ZooKeeper's transaction logs to a new directory, immediately before the server starts.

A server that starts without its logs silently loses every transaction after its last snapshot. During a move, a systemd drop-in therefore
runs this file as a script before every start, including a start after a crash or a reboot. At any moment, each log is complete in at
least one directory, so the next start can resume or reverse an interrupted move. This file may import only the standard library.
"""

from __future__ import annotations

import argparse
import errno
import filecmp
import json
import os
import pwd
import re
import shutil
import sys
from collections.abc import Sequence
from pathlib import Path

#: ZooKeeper keeps its files in this subdirectory of dataDir and dataLogDir.
SUBDIRECTORY = "version-2"
#: ZooKeeper ignores a file with this name.
PARTIAL_COPY = ".partial-copy"


class MoveError(Exception):
    """The logs cannot be moved safely, so the server must not start."""


def parse_zoo_cfg_path(config: str, key: str) -> Path | None:
    """Return a directory from the text of a zoo.cfg, or None if it is not set. The path may contain spaces and Unicode escapes."""
    match = re.search(rf"^[ \t]*{key}[ \t]*=[ \t]*(.*\S)", config, re.MULTILINE)
    if not match:
        return None
    # JSON has the same Unicode escapes as Java's properties files, including surrogate pairs.
    return Path(re.sub(r"(?:\\u[0-9a-f]{4})+", lambda escapes: json.loads(f'"{escapes[0]}"'), match[1]))


def configured_log_dir(config: str) -> Path | None:
    """Return the directory of the transaction logs from the text of a zoo.cfg."""
    return parse_zoo_cfg_path(config, "dataLogDir") or parse_zoo_cfg_path(config, "dataDir")


def list_logs(directory: Path) -> list[Path]:
    """Return the transaction logs of a dataLogDir."""
    if not (directory / SUBDIRECTORY).is_dir():
        return []
    # Path.glob would treat an unreadable directory as empty.
    return sorted(path for path in (directory / SUBDIRECTORY).iterdir() if path.name.startswith("log."))


def is_same_log_dir(first: Path, second: Path) -> bool:
    """Return whether two paths lead to the same logs, for example through a symlink or a bind mount."""
    try:
        return (first / SUBDIRECTORY).samefile(second / SUBDIRECTORY)
    except FileNotFoundError:
        return first == second


def move_logs(sources: Sequence[Path], target: Path) -> None:
    """Move all transaction logs of the source directories to the target directory. Raises MoveError or OSError."""
    for directory in (*sources, target):
        if not (directory / SUBDIRECTORY).is_dir():
            raise MoveError(
                f"{directory / SUBDIRECTORY} is missing. Mount its disk. If the disk is lost, follow "
                '"One ZooKeeper server has damaged data" in docs/reference/recovery.md.'
            )
    _fsync_path(target)
    for source in sources:
        if is_same_log_dir(source, target):
            continue
        for log in list_logs(source):
            _move_log(log, target / SUBDIRECTORY / log.name)
        _fsync_path(source / SUBDIRECTORY)
    for directory in (*sources, target):
        partial = directory / SUBDIRECTORY / PARTIAL_COPY
        if partial.exists():
            partial.unlink()


def _move_log(log: Path, destination: Path) -> None:
    if not destination.exists():
        _link_or_copy(log, destination)
    elif not filecmp.cmp(log, destination, shallow=False):
        raise MoveError(f"{log} and {destination} differ. Move away the file that this server did not write.")
    _fsync_path(destination.parent)
    log.unlink()


def _link_or_copy(log: Path, destination: Path) -> None:
    """Create `destination` atomically. Within one file system, this needs no free space."""
    try:
        os.link(log, destination)
    except OSError as error:
        if error.errno not in (errno.EXDEV, errno.EPERM, errno.EOPNOTSUPP):
            raise
        partial = destination.with_name(PARTIAL_COPY)
        shutil.copy2(log, partial)
        _fsync_path(partial)
        partial.rename(destination)


def _fsync_path(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _switch_to_user(user: str) -> None:
    """Drop root's privileges, because ZooKeeper's user controls the content of the directories."""
    account = pwd.getpwnam(user)
    if os.getuid() != account.pw_uid:
        os.initgroups(user, account.pw_gid)
        os.setgid(account.pw_gid)
        os.setuid(account.pw_uid)


def _require_configured_log_dir(config: Path, target: Path) -> None:
    """Raise MoveError unless the server would read its logs from `target`."""
    log_dir = configured_log_dir(config.read_text(encoding="utf-8"))
    if log_dir != target:
        raise MoveError(f"zoo.cfg names {log_dir}. Run site.yml again.")


def main() -> int:
    """Move the logs, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--user", required=True, help="ZooKeeper's user")
    parser.add_argument("--config", required=True, type=Path, help="the zoo.cfg with which the server starts")
    parser.add_argument("--target", required=True, type=Path, help="the new dataLogDir")
    parser.add_argument("sources", nargs="+", type=Path, help="the directories that may still contain logs")
    arguments = parser.parse_args()
    try:
        _switch_to_user(arguments.user)
        _require_configured_log_dir(arguments.config, arguments.target)
        move_logs(arguments.sources, arguments.target)
        # Another run of site.yml may have changed zoo.cfg during a long copy.
        _require_configured_log_dir(arguments.config, arguments.target)
    except (MoveError, OSError) as error:
        sys.stderr.write(f"ERROR: Cannot move the transaction logs to {arguments.target} (zookeeper_data_log_dir): {error}\n")
        return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
