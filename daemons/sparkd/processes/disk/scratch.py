"""Scratch directories for blocks and shuffle files. As in Spark, each application has one set on each worker.

The directories are created with mode 0700 under each entry of SPARK_LOCAL_DIRS or spark.local.dir, or else in the application's work
directory. Executors receive them in SPARK_EXECUTOR_DIRS. They outlive individual executors, so that an external shuffle service can still
serve their files, and are removed when the application has finished and its last executor has exited.

CONTROL/run/APP/local.json lists the directories across worker restarts, and CONTROL/run/APP/over marks a finished application.
A driver has its own set. With separate users, each application has a file for the shuffle service (see `grant_directory_access`).
Source: org.apache.spark.deploy.worker.Worker (appDirectories, maybeCleanupApplication).
"""

from __future__ import annotations

import contextlib
import logging
import os
import tempfile
from collections.abc import Container, Sequence
from pathlib import Path

from ...core.values import ProcessRef
from ...settings import WorkerSettings
from ...util import shared_files
from ..files import Layout, decode_directory_name, encode_directory_name, read_json, write_private_json
from . import job_dirs, trees

log = logging.getLogger(__name__)

RECORD = "local.json"
OVER = "over"
SECRET = "shuffle-secret"  # noqa: S105 A link to the application's file in the shuffle service's directory.
RELEASED = "released-"  # The prefix of the records of released_shuffles.py.
PREFIX = "executor-"
DRIVER_PREFIX = f"{PREFIX}driver-"
GONE = ".gone"  # Suffix of directories that are being removed.


def configured_roots(settings: WorkerSettings) -> tuple[str, ...]:
    """Return SPARK_LOCAL_DIRS of a worker, or its spark.local.dir (org.apache.spark.util.Utils.getConfiguredLocalDirs)."""
    base = "" if settings.environment_is_whole else os.environ.get("SPARK_LOCAL_DIRS", "")
    named = settings.environment.get("SPARK_LOCAL_DIRS") or base or settings.local_dir
    return tuple(root.strip() for root in named.split(",") if root.strip())


def ensure_directories(layout: Layout, app_id: str, roots: Sequence[str], prefix: str = PREFIX) -> tuple[str, ...]:
    """Return the application's scratch directories, creating them if they are missing.

    `roots` holds the entries of SPARK_LOCAL_DIRS, and defaults to WORK_DIR/APP if empty. Unusable roots are skipped. Raises OSError if no
    root is usable.
    """
    known = _read_directory_list(layout.runs_dir / encode_directory_name(app_id))
    if known and all(path.is_dir() for path in known):
        return tuple(map(str, known))
    made: list[str] = []
    problem: OSError | None = None
    own = layout.root / encode_directory_name(app_id)
    for root in roots or (str(own),):
        try:
            Path(root).mkdir(parents=True, exist_ok=True)
            made.append(tempfile.mkdtemp(prefix=prefix, dir=root))
        except OSError as error:
            log.warning("event=local_dir_not_usable directory=%s why=%s", root, error.strerror)
            problem = error
    if not made and problem is not None:
        raise problem
    # A deleted directory must leave the record, or each later call would create another set.
    remaining = [path for path in known if os.path.lexists(path) or os.path.lexists(f"{path}{GONE}") or not os.access(path.parent, os.W_OK)]
    write_private_json(layout.runs_dir / encode_directory_name(app_id) / RECORD, {"directories": [*map(str, remaining), *made]})
    return tuple(made)


def shuffle_service_gid(settings: WorkerSettings) -> int | None:
    """Return the gid of a shuffle service that has one secret for each application, or None. Raises OSError."""
    return Path(settings.shuffle_secrets).stat().st_gid if settings.shuffle_secrets else None


def grant_directory_access(layout: Layout, settings: WorkerSettings, ref: ProcessRef, dirs: Sequence[str], uid: int, secret: str) -> None:
    """Let the owner's account write to scratch directories, and let the shuffle service serve an executor's files. Raises OSError.

    The service (PerAppShuffle.java) reads the application's secret from the first line of a file, and its directories from the others.
    """
    group = shuffle_service_gid(settings) if ref.kind == "executor" else None
    for path in map(Path, dirs):
        if configured_roots(settings):
            job_dirs.allow_traversal(path.parent)
        job_dirs.create_dir_with_acl(path, uid, job_dirs.WRITE, group)
    if group is not None:
        file = Path(settings.shuffle_secrets, encode_directory_name(ref.owner))
        with contextlib.suppress(FileExistsError):
            (layout.runs_dir / file.name / SECRET).symlink_to(file)
        own = [
            os.path.realpath(path)
            for path in recorded_directories(layout, ref.owner)
            if job_dirs.find_uid_with_access(path, job_dirs.WRITE) == uid
        ]
        # The directory is setgid, so the file has the service's group.
        shared_files.replace_atomically(file, "\n".join((secret, *own)), mode=0o640)


def recorded_directories(layout: Layout, app_id: str) -> tuple[Path, ...]:
    """Return the scratch directories recorded for an application."""
    return _read_directory_list(layout.runs_dir / encode_directory_name(app_id))


def has_all_directories(layout: Layout, owner: str) -> bool:
    """Return whether a driver or application has scratch directories, and none of them is missing."""
    known = recorded_directories(layout, owner)
    return bool(known) and all(path.is_dir() for path in known)


def mark_application_finished(layout: Layout, app_id: str) -> None:
    """Mark an application as finished if it has scratch directories on this worker. Raises OSError."""
    control = layout.runs_dir / encode_directory_name(app_id)
    if (control / RECORD).exists():
        (control / OVER).touch(mode=0o600)


def is_application_finished(layout: Layout, app_id: str) -> bool:
    """Return whether an application is marked as finished."""
    return (layout.runs_dir / encode_directory_name(app_id) / OVER).exists()


def is_needed_by_application(layout: Layout, app_id: str) -> bool:
    """Return whether an application has had executors on this worker and is not known to have finished."""
    return (layout.runs_dir / encode_directory_name(app_id) / RECORD).exists() and not is_application_finished(layout, app_id)


def unfinished_applications(layout: Layout) -> set[str]:
    """Return the applications that have scratch directories and are not known to have finished."""
    owners = (decode_directory_name(record.parent.name) for record in layout.runs_dir.glob(f"*/{RECORD}") if any(record.parent.glob("e*")))
    return {owner for owner in owners if not is_application_finished(layout, owner)}


def empty_driver_directories(layout: Layout, driver_id: str, launcher: str) -> None:
    """Delete the contents of a driver's scratch directories between two runs. A failure is logged. This blocks, so call it in a thread."""
    for directory in recorded_directories(layout, driver_id):
        try:
            if not trees.is_directory(directory) or directory.lstat().st_uid != os.geteuid():
                continue
            if job_dirs.find_uid_with_access(directory, job_dirs.WRITE) is None:
                for path in directory.iterdir():
                    trees.remove_tree(path)
            elif any(directory.iterdir()):
                job_dirs.delete_as_directory_account(launcher, directory, "", "-mindepth", "1")
        except (OSError, RecursionError) as error:
            log.warning("event=not_cleaned directory=%s why=%s", directory, error)


def remove_app_directories(layout: Layout, app_id: str, launcher: str = "") -> None:
    """Remove an application's scratch directories. A failure is logged, and retried at the next worker start or cleanup."""
    _remove_recorded_directories(layout, layout.runs_dir / encode_directory_name(app_id), launcher)


@job_dirs.per_account_removal_timeout()
def remove_unused_directories(layout: Layout, running: Container[str], launcher: str = "") -> None:
    """Remove the scratch directories of finished or unknown applications, except for the application ids in `running`."""
    for record in sorted(layout.runs_dir.glob(f"*/{RECORD}")):
        control = record.parent
        gone = (control / OVER).exists() or not any(control.glob("e*"))
        if gone and decode_directory_name(control.name) not in running:
            _remove_recorded_directories(layout, control, launcher)


def _read_directory_list(control: Path) -> tuple[Path, ...]:
    """Return the directories listed in local.json, or an empty tuple if the file is missing or corrupt."""
    try:
        found = read_json(control / RECORD)["directories"]
        return tuple(Path(text) for text in found if isinstance(text, str) and Path(text).name.startswith(PREFIX))
    except (OSError, ValueError, KeyError, TypeError):
        return ()


def _remove_recorded_directories(layout: Layout, control: Path, launcher: str) -> None:
    failed = False
    paths = _read_directory_list(control)
    with contextlib.suppress(OSError):
        (control / SECRET).readlink().unlink(missing_ok=True)
        (control / SECRET).unlink()
    for path in paths:
        gone = path.with_name(path.name + GONE)
        if path.is_symlink():
            continue
        try:
            if path.is_dir():  # Rename first, so that an executor that starts during the slow removal gets new directories.
                path.rename(gone)
            if not gone.is_dir() or (launcher and gone.lstat().st_uid != os.geteuid()):  # In /tmp, a job can create this name.
                continue
            if not job_dirs.remove_dir_if_account_owned(launcher, gone):
                trees.remove_tree(gone)
            log.info("event=local_dir_removed directory=%s", path)
        except (OSError, RecursionError) as error:
            failed = True
            log.warning("event=not_cleaned directory=%s why=%s", path, getattr(error, "strerror", error))
    if failed or _read_directory_list(control) != paths:
        return
    with contextlib.suppress(OSError):
        for path in (*control.glob(f"{RELEASED}*"), control / RECORD, control / OVER):
            path.unlink(missing_ok=True)
    for path in (control, layout.root / control.name):
        with contextlib.suppress(OSError):  # The directory may still contain other files.
            path.rmdir()
