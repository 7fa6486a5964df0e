"""Verify an archive and unpack it into its own directory."""

from __future__ import annotations

import glob
import hashlib
import os
import shutil
import stat
import subprocess
import tempfile
from pathlib import Path
from typing import IO, Any

from .. import atomic_files, mounts, untrusted_files
from ..ownership.record import MARKER as MARKER

MODE = 0o755
#: Maximum number of bytes of tar's error output in a message.
ERROR_LIMIT = 2000
_DECOMPRESS = {b"\x1f\x8b": ["--gzip"], b"BZ": ["--bzip2"], b"\xfd7": ["--xz"], b"\x28\xb5": ["--zstd"]}


class UnpackError(Exception):
    """An archive could not be unpacked."""


def read_error_output_tail(errors: IO[bytes]) -> str:
    """Return the end of tar's error output, which contains the cause."""
    size = errors.seek(0, 2)
    errors.seek(max(0, size - ERROR_LIMIT))
    return errors.read().decode("utf-8", "replace").strip()


def unpack_and_hash(source: Path, into: Path, strip: int) -> str:
    """Unpack an archive with the host's tar and return its SHA-256, reading the archive once.

    Raises UnpackError with tar's error output.
    """
    digest = hashlib.sha256()
    with source.open("rb") as stream:
        head = stream.read(2)
        stream.seek(0)
        command = ["tar", "--extract", "--file=-", f"--directory={into}", f"--strip-components={strip}", *_DECOMPRESS.get(head, [])]
        command += ["--no-same-owner", "--no-same-permissions", "--delay-directory-restore"]
        # Send tar's stderr to a file. tar may print a warning for every member, which would fill a pipe and deadlock tar and this process.
        with (
            tempfile.TemporaryFile() as errors,
            subprocess.Popen(command, stdin=subprocess.PIPE, stderr=errors, umask=0o022) as tar,
        ):
            if tar.stdin is None:
                raise AssertionError("tar was started without an input pipe")
            try:
                while chunk := stream.read(1 << 20):
                    digest.update(chunk)
                    tar.stdin.write(chunk)
                tar.stdin.close()
            except BrokenPipeError:
                # tar stopped reading at the archive's end marker or on an error. Hash the rest, because the checksum covers the whole file.
                while chunk := stream.read(1 << 20):
                    digest.update(chunk)
            if tar.wait():
                output = read_error_output_tail(errors)
                raise UnpackError(f"tar could not unpack {source}: {output or f'exit code {tar.returncode}'}")
    return digest.hexdigest()


def unpacked_archive_checksum(dest: Path) -> str:
    """Return the checksum of the archive that was unpacked into a directory, or an empty string."""
    try:
        return (dest / MARKER).read_text(encoding="utf-8", errors="replace").strip()
    except OSError:
        return ""


def mark_incomplete(dest: Path) -> None:
    """Empty a directory's marker file, so that an interrupted removal leaves no valid installation. Raises OSError.

    The file still identifies the directory as this project's, and its modification time still orders the versions.
    """
    with untrusted_files.open_file(dest / MARKER, "r+b") as marker:
        before = os.fstat(marker.fileno())
        marker.truncate()
        os.utime(marker.fileno(), ns=(before.st_atime_ns, before.st_mtime_ns))
        os.fsync(marker.fileno())


def install_archive(params: dict[str, Any], check_mode: bool) -> dict[str, Any]:
    """Unpack the first valid candidate into `dest` and return the module result. Raises UnpackError, OSError."""
    dest, wanted = Path(params["dest"]), params["sha256"].strip().lower()
    if unpacked_archive_checksum(dest) == wanted:
        # Repair the mode if an earlier run created the directory under a strict umask, which made it accessible only to root.
        closed = stat.S_IMODE(dest.stat().st_mode) & MODE != MODE
        if closed and not check_mode:
            dest.chmod(MODE)
        return {"changed": closed, "needed": False}
    mount_points = mounts.mount_points_in_directory(dest)
    if mount_points:
        raise UnpackError(f"Replacing the directory would delete the files mounted at {', '.join(mount_points)}. Unmount them first.")
    if check_mode:
        return {"changed": True, "needed": False, "msg": f"would unpack {wanted[:12]} into {dest}"}
    problems = []
    os.umask(0o022)  # Unprivileged users must be able to read the files, regardless of the host's umask.
    dest.parent.mkdir(mode=0o755, parents=True, exist_ok=True)
    for leftover in dest.parent.glob(f".{glob.escape(dest.name)}.unpack-*"):
        shutil.rmtree(leftover, ignore_errors=True)  # Remove temporary directories that an interrupted run left behind.
    for source in (Path(candidate) for candidate in params["candidates"]):
        if not source.is_file():
            continue
        scratch = Path(tempfile.mkdtemp(prefix=f".{dest.name}.unpack-", dir=dest.parent))
        try:
            new = scratch / "new"
            new.mkdir(mode=0o755)
            try:
                actual = unpack_and_hash(source, new, params["strip_components"])
            except UnpackError as error:
                problems.append(str(error))
                continue
            if actual != wanted:
                problems.append(f"Bad checksum of {source}: expected sha256:{wanted}, actual sha256:{actual}")
                continue
            (new / MARKER).write_text(f"{wanted}\n", encoding="utf-8")
            atomic_files.sync_tree(new)
            if dest.exists() or dest.is_symlink():
                dest.rename(scratch / "old")
            new.rename(dest)
            atomic_files.sync_directory(dest.parent)
            return {"changed": True, "needed": False, "source": str(source)}
        finally:
            shutil.rmtree(scratch, ignore_errors=True)
    return {"changed": False, "needed": True, "problems": problems}
