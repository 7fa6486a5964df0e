"""Find the file system of a path on this host, and detect disks that are not mounted. Changes nothing."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

#: This file lists a worker's directories, and those of their mount points that neither /etc/fstab nor a mount unit configures.
DISK_RECORD = "/opt/spark-ha/disks.json"


def read_system_file(path: Path) -> str:
    """Return the text of a file that only root can change, or an empty string if it cannot be read."""
    try:
        return path.read_text(errors="replace")
    except OSError:
        return ""


def _decode_octal_escapes(field: str) -> str:
    return re.sub(r"\\([0-7]{3})", lambda match: chr(int(match[1], 8)), field)


def mounted_file_systems(mountinfo: Path) -> dict[str, dict[str, Any]]:
    """Return the type and the relevant options of each mounted file system by mount point."""
    found: dict[str, dict[str, Any]] = {"/": {"type": "", "options": []}}
    for line in read_system_file(mountinfo).splitlines():
        fields = line.split(" ")
        kind = fields[fields.index("-") + 1]
        if kind != "autofs":
            found[_decode_octal_escapes(fields[4])] = {
                "type": kind,
                "options": [name for name in fields[5].split(",") if name in ("ro", "noexec")],
            }
    return found


def mount_points() -> set[Path]:
    """Return this host's mount points, including bind mounts, which Path.is_mount does not always detect."""
    return set(map(Path, mounted_file_systems(Path("/proc/self/mountinfo"))))


def mount_points_in_directory(directory: Path) -> list[str]:
    """Return the mount points at or below a directory. A recursive removal of the directory would empty their file systems."""
    real = directory.parent.resolve() / directory.name  # A removal does not follow the directory itself if it is a link.
    return sorted(str(point) for point in mount_points() if point.is_relative_to(real))


@dataclass(frozen=True)
class ServerLocation:
    """A path on a file server, and the words of a message that introduce a command for that server."""

    path: str
    instruction: str


def locate_on_file_server(path: Path, mountinfo: Path = Path("/proc/self/mountinfo")) -> ServerLocation:
    """Return the location of a path on its NFS server. On another file system, the result has this host's path."""
    real = Path(os.path.realpath(path))
    sources = {}
    for line in read_system_file(mountinfo).splitlines():
        fields = [_decode_octal_escapes(field) for field in line.split(" ")]
        kind, source = fields[fields.index("-") + 1 :][:2]
        sources[Path(fields[4])] = source if kind in ("nfs", "nfs4") else ""
    mount = next((point for point in (real, *real.parents) if point in sources), None)
    if mount is None or not sources[mount]:
        return ServerLocation(str(path), "Run as root on the file server, with the server's path of this directory")
    server, _, export = sources[mount].partition(":/")
    # A client cannot find out where the server's NFS 4 root is.
    instruction = f"Run as root on the NFS server {server} (if it has an export with fsid=0, prefix the path with that directory)"
    return ServerLocation(str(Path("/", export, real.relative_to(mount))), instruction)


def disks_for_mount_point(mount: str, mountinfo: Path, sysfs: Path) -> list[str]:
    """Return the disks of the file system at a mount point. A file system without a block device is named by its type and number."""
    # The last mount hides earlier mounts at the same point.
    for line in reversed(read_system_file(mountinfo).splitlines()):
        fields = line.split(" ")
        if _decode_octal_escapes(fields[4]) != mount:
            continue
        number = fields[2]
        kind, source = fields[fields.index("-") + 1 :][:2]
        device = sysfs / "dev/block" / number
        if not device.exists() and source.startswith("/dev/"):  # Btrfs reports a virtual device number.
            device = sysfs / "class/block" / Path(source).resolve().name
        return sorted(_underlying_disks(device)) if device.exists() else [f"{kind} {number}"]
    return []


def _underlying_disks(link: Path) -> set[str]:
    """Return the disks that hold a block device in sysfs, such as a partition, a logical volume or a RAID array."""
    device = link.resolve()
    if (device / "partition").exists():
        device = device.parent
    return {disk for member in device.glob("slaves/*") for disk in _underlying_disks(member)} or {device.name}


def configured_mount_points(etc: Path) -> dict[str, str]:
    """Return the configured mount points, each with the file that configures it."""
    found = dict.fromkeys(read_worker_disks_file()["mounts"], DISK_RECORD)
    for fields in map(str.split, read_system_file(etc / "fstab").splitlines()):
        if len(fields) > 1 and not fields[0].startswith("#") and fields[1].startswith("/"):
            found[_decode_octal_escapes(fields[1])] = str(etc / "fstab")
    for unit in sorted((etc / "systemd/system").glob("*.mount")):
        found |= dict.fromkeys(re.findall(r"(?m)^Where=(/.*\S)", read_system_file(unit)), str(unit))
    return found


def find_path_file_system(real: str, mounts: Mapping[str, Mapping[str, Any]], expected: Mapping[str, str]) -> dict[str, Any]:
    """Return the file system of a resolved path, and the mount point that should hold the path but is not mounted."""
    mount = max((point for point in mounts if Path(real).is_relative_to(point)), key=len)
    points = {point.rstrip("/"): source for point, source in expected.items()}
    missing = next((point for point in points if len(point) > len(mount) and Path(real).is_relative_to(point)), "")
    return {"real": real, "mount": mount, **mounts[mount], "unmounted": missing, "expected_by": points.get(missing or mount, "")}


def read_worker_disks_file() -> dict[str, Any]:
    """Return the content of DISK_RECORD. Its lists are empty if the file is missing or invalid."""
    try:
        record = json.loads(Path(DISK_RECORD).read_bytes())
        return {name: list(record.get(name, ())) for name in ("directories", "mounts")}
    except (OSError, ValueError, TypeError, AttributeError):
        return {"directories": [], "mounts": []}


def directories_on_missing_disks(etc: Path = Path("/etc"), mountinfo: Path = Path("/proc/self/mountinfo")) -> dict[str, str]:
    """Map each directory of the worker whose disk is not mounted to the empty mount point."""
    paths, mounts, expected = (
        [entry["path"] for entry in read_worker_disks_file()["directories"]],
        mounted_file_systems(mountinfo),
        configured_mount_points(etc),
    )
    return {path: point for path in paths if (point := find_path_file_system(os.path.realpath(path), mounts, expected)["unmounted"])}
