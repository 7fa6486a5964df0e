"""`sparkd records export|show|import`: back up the state store to a file, inspect a backup, or restore it."""

from __future__ import annotations

import argparse
import os
import sys
import time
from pathlib import Path
from typing import TYPE_CHECKING

from ..core import schedule_records
from .common import Failure, UsageError, create_command_parser, integer_argument_type, print_json, print_stderr, replace_control_characters
from .epoch import NUMBER_MOST

if TYPE_CHECKING:
    from ..coordination.backup import Backup
    from ..settings import RecoverySettings

EPILOG = """examples:
  sparkd records export /var/backups/cluster.json     # masters can keep running
  sparkd records export /var/backups/daily --keep 14  # add a file to a directory
  sparkd records show /var/backups/cluster.json
  sparkd records import /var/backups/cluster.json     # stop all masters first, or use --check

The file contains driver submissions, including any secrets in their environment, so only its owner can read it.

After an import, drivers and executors keep running. A driver that was unfinished in the backup may have run since the export,
so it is UNKNOWN until its worker reports it or you run `sparkd kill --give-up`, after which the job does not run again.
Schedules are blocked until `sparkd schedule resume`. With --untouched, queued drivers stay queued, and schedules continue."""


def run(argv: list[str]) -> int:
    """Export, show or import a store's records."""
    options = create_command_parser("records", "Back up or restore the state store that this host's master is configured to use.", EPILOG)
    options.add_argument("what", choices=("export", "show", "import"), help="write, summarize or restore a backup")
    options.add_argument("file", metavar="FILE", help="backup file, or - for standard output or input")
    options.add_argument(
        "--keep",
        type=integer_argument_type(1),
        metavar="N",
        help="export: treat FILE as a directory, and keep N verified backups of each cluster id in it",
    )
    options.add_argument("--check", action="store_true", help="import: show the outcome without changing the state store")
    options.add_argument(
        "--untouched",
        action="store_true",
        help="import: confirm that there has been no leader since the export, so queued drivers can run",
    )
    options.add_argument("--resume", action="store_true", help="import: succeed without a change if this backup is already restored")
    options.add_argument(
        "--above",
        type=integer_argument_type(0, NUMBER_MOST),
        default=0,
        metavar="NUMBER",
        help="import: the highest epoch that a worker has seen",
    )
    options.add_argument(
        "--ignore-application",
        action="append",
        default=[],
        metavar="NAME",
        help="import: an application whose records may be lost",
    )
    options.add_argument("--properties-file", default="", metavar="FILE", help="read Spark properties from FILE, not spark-defaults.conf")
    options.add_argument("--json", action="store_true", help="show, import: print the output as JSON")
    args = options.parse_args(argv)
    if args.what != "import" and (args.check or args.untouched or args.resume or args.above):
        raise UsageError(f"{args.what}: --resume, --above, --check and --untouched apply only to import")
    if args.ignore_application and args.what != "import":
        raise UsageError("--ignore-application applies only to import")
    if args.keep and (args.what != "export" or args.file == "-"):
        raise UsageError("--keep applies only to an export to a directory")
    if args.what == "show":
        _print_backup_summary(_load_backup(args.file), args.json)
        return 0
    from ..config.loader import load_recovery_settings

    settings = load_recovery_settings(["--properties-file", args.properties_file] if args.properties_file else [], os.environ)
    from ..coordination import backup_io
    from ..coordination.backup import describe_missing_uploads, is_restored_from_backup
    from ..uploads.store import stored_hashes, uploads_directory

    if args.what == "export":
        _export_backup(settings, args.file, args.keep)
        return 0
    backup = _load_backup(args.file)
    if args.untouched and backup.led:
        raise UsageError("--untouched: a leader was active during the export, so queued drivers may have run since. Omit this option")
    before = backup_io.read_backup_from_store(settings)
    already_restored = args.resume and is_restored_from_backup(before, backup)
    outcome = (
        ["this backup is already restored: the store is unchanged"] if already_restored else _import_backup(settings, backup, before, args)
    )
    missing = describe_missing_uploads(before if already_restored else backup, stored_hashes(uploads_directory(settings)))
    _print_backup_summary(
        backup, args.json, already_restored=already_restored, outcome=outcome, ignored=args.ignore_application, missing_uploads=missing
    )
    if not args.json:
        print("\n".join(outcome + missing))
    return 0


def _export_backup(settings: RecoverySettings, name: str, keep: int | None) -> None:
    """Write the store's records to the file `name`, or with `keep` to a new file in the directory `name`."""
    from ..coordination import backup_io, backup_rotation

    backup = backup_io.read_backup_from_store(settings)
    if not backup.cluster_id:
        raise Failure("the state store contains no cluster, so no backup was written")
    if keep:
        for line in backup_rotation.save_and_rotate_backups(Path(name), backup, keep):
            print_stderr(replace_control_characters(line))
    else:
        _save_backup(backup, name)


def _import_backup(settings: RecoverySettings, backup: Backup, before: Backup, args: argparse.Namespace) -> list[str]:
    """Replace the store's current records (`before`) with the backup, unless --check is set. Return a description of the outcome."""
    from ..coordination import backup_io

    backup_io.check_store_overwritable(before, stopped=not args.check, cluster_id=backup.cluster_id, ignored=args.ignore_application)
    last_epoch = max(args.above, before.number if before.cluster_id == backup.cluster_id else 0)
    if args.untouched and last_epoch > backup.number:
        raise UsageError(
            f"--untouched (restore_untouched): the backup ends at epoch {backup.number}, but the cluster has reached epoch {last_epoch}, "
            "so queued drivers may have run since. Restore without this option"
        )
    kept = None
    if before.raws and not args.check:
        kept = settings.state_dir / f"replaced-{time.strftime('%Y%m%d%H%M%S')}.json"
        _save_backup(before, str(kept))
    if not args.check:
        backup_io.restore_backup_to_store(settings, backup, args.untouched, last_epoch, args.ignore_application)
    previous = f"{len(before.raws)} records of cluster {before.cluster_id}, no unfinished work" if before.raws else "an empty state store"
    outcome = [f"{'would replace' if args.check else 'replaced'}: {previous}{f', saved to {kept}' if kept else ''}"]
    if not args.untouched and any(schedule_records.effective_record_kind(*key) == schedule_records.KIND for key in backup.raws):
        outcome.append("a restored schedule starts no run until you run `sparkd schedule resume NAME`, or submit the schedule again")
    return [*outcome, "a leader is using this state store; stop all masters before the import"] if before.led and not args.json else outcome


def _load_backup(name: str) -> Backup:
    """Read a backup. Raises Failure, OSError."""
    from ..coordination import backup

    if name == "-":
        raw = sys.stdin.buffer.read(backup.LIMIT + 1)
    else:
        with Path(name).open("rb") as file:
            raw = file.read(backup.LIMIT + 1)
    try:
        return backup.decode(raw)
    except backup.BadBackup as error:
        raise Failure(f"{'the input' if name == '-' else name}: {error}. Nothing was changed") from None


def _save_backup(found: Backup, name: str) -> None:
    """Write a backup to a new file, or to stdout for "-". Raises Failure if the file exists, or OSError."""
    from ..coordination import backup

    try:
        raw = backup.encode(found)
    except backup.BadBackup as error:
        raise Failure(str(error)) from None
    if name == "-":
        sys.stdout.buffer.write(raw)
        sys.stdout.buffer.flush()
        return
    path = Path(name)
    path.parent.mkdir(mode=0o750, parents=True, exist_ok=True)
    try:
        handle = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o600)
    except FileExistsError:
        raise Failure(f"{name} already exists; choose another file name") from None
    try:
        with os.fdopen(handle, "wb") as file:
            file.write(raw)
            file.flush()
            os.fsync(file.fileno())
    except BaseException:
        path.unlink(missing_ok=True)  # A partial file must not be mistaken for a backup.
        raise
    print_stderr(f"saved {len(found.raws)} records to {name}")


def _print_backup_summary(found: Backup, as_json: bool, **more_fields: object) -> None:
    from ..coordination import backup

    if as_json:
        fields = ("cluster_id", "number", "made_ms", "led", "mode")
        alive = backup.active_record_ids(found.decoded_records())
        print_json(
            {name: getattr(found, name) for name in fields}
            | {"records": len(found.raws), "living": alive, "summary": backup.format_summary(found)}
            | more_fields
        )
        return
    for line in backup.format_summary(found):
        print(replace_control_characters(line))
