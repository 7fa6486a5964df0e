"""Run staged_files.py once for each terminated process, also if the process ended before a crash, an upgrade or `sparkd reset-worker`."""

from __future__ import annotations

import contextlib
import logging
import os
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

from ...core.values import ProcessRef
from .. import control_dir
from ..files import Layout, decode_directory_name
from ..launching import staging
from ..runs import Run, list_run_directories
from ..shim import ERRNO_SUFFIX
from . import job_dirs, scratch, staged_files, temporary, trees, working_files

log = logging.getLogger(__name__)

#: This file in a process's control directory shows that its leftovers are deleted.
DONE = "reclaimed"
#: The files of a control directory that `clean_up_after_worker_reset` needs. They contain no secrets.
_RECORDS = frozenset((DONE, temporary.RECORD, scratch.RECORD, scratch.SECRET))


def clean_up_terminated_process(layout: Layout, ref: ProcessRef, launcher: str) -> None:
    """Delete a terminated process's leftovers.

    A failure is logged, and `clean_up_terminated_processes` retries it. This blocks, so call it in a thread.
    """
    logs = layout.process_work_dir(ref.owner, ref.number)
    attempt = layout.attempt_control_dir(ref)
    if not trees.is_directory(logs):
        return
    try:
        with _preserve_mtime(logs):
            _remove_leftovers(layout, ref, launcher)
        with contextlib.suppress(FileNotFoundError), _preserve_mtime(attempt):
            (attempt / DONE).touch()
            os.utime(attempt / DONE, (0, 0))  # The newest file in this directory determines the process's age.
    except Exception as error:  # A job controls the contents of its records, and must not be able to stop a sweep.
        log.warning("event=not_cleaned directory=%s why=%r", logs, error)


def delete_unstarted_driver_files(layout: Layout, ref: ProcessRef, launcher: str) -> None:
    """Delete the files of a driver that never started, because a power cut may have truncated them. Raises OSError. This blocks."""
    logs = layout.process_work_dir(ref.owner, ref.number)
    if trees.is_directory(logs) and _was_never_started(layout.attempt_control_dir(ref), logs):
        clean_up_terminated_process(layout, ref, launcher)


@job_dirs.per_account_removal_timeout()
def clean_up_terminated_processes(layout: Layout, has_terminated: Callable[[ProcessRef], bool], launcher: str) -> None:
    """Call `clean_up_terminated_process` for each terminated process that still needs it."""
    for attempt in sorted(layout.runs_dir.glob("*/[de][0-9]*")):
        if not (attempt / DONE).exists() and has_terminated(layout.process_ref_from_dir(attempt)):
            clean_up_terminated_process(layout, layout.process_ref_from_dir(attempt), launcher)


def prune_control_files_for_reset(layout: Layout) -> None:
    """Delete the processes' control files for a reset, except those that `clean_up_after_worker_reset` needs."""
    for path in [*layout.runs_dir.glob("*/*/*"), *filter(Path.is_file, layout.runs_dir.glob("*/*"))]:
        if path.name not in _RECORDS:
            with contextlib.suppress(OSError):
                trees.remove_tree(path)


@job_dirs.per_account_removal_timeout()
def clean_up_after_worker_reset(layout: Layout, launcher: str) -> None:
    """Delete the leftovers and scratch files of the processes that ran before a reset. Their logs and outputs stay."""
    for forgotten in control_dir.list_archived_control_dirs(layout):
        temporary.remove_unused_tmp_dirs(forgotten, (), launcher)
        for control in sorted(forgotten.runs_dir.glob("*")):
            if (layout.runs_dir / control.name).exists():  # A restored cluster can use the same id again.
                continue
            scratch.remove_app_directories(forgotten, decode_directory_name(control.name), launcher)
        clean_up_terminated_processes(forgotten, lambda ref: not layout.attempt_control_dir(ref).exists(), launcher)


def _remove_leftovers(layout: Layout, ref: ProcessRef, launcher: str) -> None:
    logs = layout.process_work_dir(ref.owner, ref.number)
    directory, unit = job_dirs.writable_dir_and_launcher_unit(launcher, logs)
    kind: str = ref.kind
    if ref.kind == "driver":
        if unit is not None:
            trees.remove_tree(logs / job_dirs.UPLOADS)
        staging.remove_downloads(logs, launcher)
        paths = working_files.list_unfetched_outputs(logs)
        if _was_never_started(layout.attempt_control_dir(ref), logs):
            kind = "unstarted"
    else:
        paths = [str(path) for path in scratch.recorded_directories(layout, ref.owner)]
    arguments = (kind, str(directory.absolute()), *paths)
    if unit is None:
        staged_files.remove(*arguments)
    elif any(directory.iterdir()):
        program = f"import sys; sys.path.insert(0, sys.argv[1]); from {staged_files.__name__} import remove; remove(*sys.argv[2:])"
        job_dirs.run_removal_command(
            unit, (sys.executable, "-I", "-S", "-Xutf8", "-c", program, str(Path(__file__).parents[3]), *arguments)
        )


def _was_never_started(attempt: Path, logs: Path) -> bool:
    """Return whether the control files and the logs show that a process's command never ran."""
    if not (attempt / "about.json").exists():  # The control files may have been deleted.
        return False
    log_files = list(filter(working_files.is_kept_after_cleanup, logs.iterdir()))
    runs = list_run_directories(attempt)
    if not runs:
        return not log_files
    # The shim creates empty logs and reserves their error records before it starts the command.
    if any(path.lstat().st_size for path in log_files if path.suffix != ERRNO_SUFFIX):
        return False
    return all(number == 1 and Run(control).was_never_started() for number, _, control in runs)


@contextlib.contextmanager
def _preserve_mtime(directory: Path) -> Iterator[None]:
    """Restore a directory's modification time after the block, because the retention time starts there."""
    before = directory.stat()
    try:
        yield
    finally:
        os.utime(directory, ns=(before.st_atime_ns, before.st_mtime_ns))
