"""Puts a driver's uploads, --files and --archives into its working directory.

A driver with uploads runs in the subdirectory `job` of its process directory, so that no name in a project can collide with the logs.
The executors get the project and its packages from the driver, as entries of spark.archives. ProjectFiles.java then provides
the files under the same paths as on the driver.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import itertools
import json
import logging
import random
import threading
import time
from collections.abc import Awaitable, Callable, Mapping
from pathlib import Path
from typing import Any

from ...config.driver_properties import PATH_KEYS
from ...coordination.api import MasterAddress
from ...core.uploads import validate_uploads
from ...core.values import DriverDescription, Upload
from ...settings import WorkerSettings
from ...uploads import archives, transfer
from ...uploads.store import Incoming, TransferError
from ...util.tls import client_context
from ..disk import job_dirs, staged_files, trees
from ..job_files import JOB, STAGED
from ..result_sync import DOWNLOADS
from . import fetch
from .event_log import to_local_path
from .fetch_limits import FetchError, FetchLimits, TransientFetchError
from .hadoop import HadoopClient

log = logging.getLogger(__name__)

#: The executors' environment variable with the working directory of a driver that has uploads.
JOB_VARIABLE = "SPARKD_JOB_DIR"
#: This property starts DriverFiles.java in a driver, so that executors can compare their copies with the driver's files.
DRIVER_FILES_PROPERTY = "spark.metrics.conf.driver.source.sparkd-uploads.class"
#: The directories into which Spark unpacks the project and its packages on an executor. The project comes first on PYTHONPATH.
ON_EXECUTOR = {"directory": staged_files.PROJECT, "packages": staged_files.PACKAGES}
#: Maximum bytes that one archive may unpack to.
UNPACKED_LIMIT = 16 << 30
#: A driver fails if the leader has not provided an uploaded file for this many seconds. Time without a leader does not count.
MISSING_S = 600.0

Leader = Callable[[], MasterAddress | None]
#: Called with True while the masters lack an upload, and with False when the download ends.
OnMissing = Callable[[bool], object]


def working_directory(description: DriverDescription | None, directory: Path) -> Path:
    """Return the working directory of the process whose logs are in `directory`."""
    return directory / JOB if description is not None and description.uploads else directory


async def download_and_stage_uploads(
    description: DriverDescription, directory: Path, settings: WorkerSettings, leader: Leader, on_missing: OnMissing = lambda _: None
) -> DriverDescription:
    """Download and unpack a driver's uploads, and return the description with their paths. Raises FetchError, OSError.

    The function can be repeated after a worker restart, and then keeps the files that exist.
    """
    return await stage_uploads(
        description,
        directory,
        lambda upload, path: _download_with_retries(upload, path, settings, leader, on_missing),
        settings.environment,
    )


async def download_uploads(
    description: DriverDescription, directory: Path, settings: WorkerSettings, leader: Leader, on_missing: OnMissing = lambda _: None
) -> None:
    """Download a driver's uploads into `directory`, named by their hashes. Raises FetchError, OSError."""
    if why := validate_uploads(description.uploads):
        raise FetchError(why)
    for upload in description.uploads:
        await _download_with_retries(upload, directory / upload.sha256, settings, leader, on_missing)


async def stage_uploads(
    description: DriverDescription, directory: Path, get: Callable[[Upload, Path], Awaitable[None]], host: Mapping[str, str]
) -> DriverDescription:
    """Implement `download_and_stage_uploads`. `get` writes an upload to a path, and `host` is the worker's environment."""
    if why := validate_uploads(description.uploads):
        raise FetchError(why)
    job, downloads = directory / JOB, directory / DOWNLOADS
    await fetch.run_in_fetch_thread(_rename_incomplete_job_dir, directory)
    shipped, own_path, executor_path = [], [], []
    for upload in sorted(description.uploads, key=lambda each: each.kind):  # The kind "directory" comes first, because it creates `job`.
        if upload.kind == "file":
            await get(upload, job / upload.name)
            continue
        archive, target = downloads / f"{ON_EXECUTOR[upload.kind]}.zip", job if upload.kind == "directory" else downloads / upload.kind
        await get(upload, archive)
        await _unpack_archive(archive, target, upload.name)
        shipped.append(f"{archive.as_uri()}#{ON_EXECUTOR[upload.kind]}")
        own_path.append(str(target))
        executor_path.append(ON_EXECUTOR[upload.kind])
    await fetch.run_in_fetch_thread(lambda: job.mkdir(exist_ok=True))
    properties, environment = dict(description.properties), dict(description.environment)
    for key in properties.keys() & PATH_KEYS:
        properties[key] = ",".join(_to_absolute_path(item, job) for item in properties[key].split(",") if item)
    if shipped:
        if properties.get("spark.master", "").startswith("local["):  # The tasks run in the driver, and need no copy.
            shipped, executor_path = [], own_path
        for values, key, first in ((environment, "PYTHONPATH", own_path), (properties, "spark.executorEnv.PYTHONPATH", executor_path)):
            values[key] = _join_nonempty(":", *first, values.get(key, host.get("PYTHONPATH")))
    if shipped:
        properties["spark.archives"] = _join_nonempty(",", properties.get("spark.archives"), *shipped)
    properties[f"spark.executorEnv.{JOB_VARIABLE}"] = str(await fetch.run_in_fetch_thread(job.resolve))
    properties[DRIVER_FILES_PROPERTY] = "sparkd.uploads.DriverFiles"
    resource = description.resource
    if resource and (path := to_local_path(resource)) and not path.is_absolute():
        resource = "local:" + (job / path).as_uri().removeprefix("file:")  # A local: resource is used in place, next to its modules.
    return dataclasses.replace(description, resource=resource, properties=properties, environment=environment)


def _rename_incomplete_job_dir(directory: Path) -> None:
    """Rename a working directory whose uploads were deleted. An attempt can run again after a restore or the loss of the journal."""
    if (directory / staged_files.STRIPPED).exists():
        with contextlib.suppress(FileNotFoundError):
            (directory / JOB).rename(directory / f"{JOB}.{time.time_ns()}")
        (directory / STAGED).unlink(missing_ok=True)
        (directory / staged_files.STRIPPED).unlink()


def _join_nonempty(separator: str, *parts: str | None) -> str:
    return separator.join(filter(None, parts))


def _to_absolute_path(item: str, job: Path) -> str:
    """Resolve a relative path, which would break if the program changed its directory. Spark accepts a suffix #NAME only on a URI."""
    name, separator, alias = item.partition("#")
    path = to_local_path(name)
    if path is None or path.is_absolute():
        return item
    return f"{(job / path).as_uri()}#{alias}" if separator else str(job / path)


async def stage_files_and_archives(description: DriverDescription, directory: Path, hadoop: HadoopClient | None) -> None:
    """Link spark.files into the working directory, and unpack spark.archives there. Existing names are kept. Raises OSError.

    A file that cannot be fetched is skipped, because Spark supports further kinds of URLs and reports its own errors.
    """
    here = working_directory(description, directory)
    items = [(key, item) for key in ("spark.files", "spark.archives") for item in description.properties.get(key, "").split(",") if item]
    for number, (key, item) in enumerate(items):
        resource, _, alias = item.partition("#")
        try:
            target = here / fetch.target_file_name(alias or resource)
            if alias in ON_EXECUTOR.values() or await fetch.run_in_fetch_thread(lambda path: path.exists() or path.is_symlink(), target):
                continue
            source = fetch.local_path(resource)
            if source is None or key == "spark.files":  # The driver gets a copy, because it may write to this name.
                downloads = directory / DOWNLOADS / str(number)
                await fetch.run_in_fetch_thread(downloads.mkdir, 0o777, True, True)
                source = await fetch.fetch(str(source or resource), downloads, hadoop=hadoop)
            if not await fetch.run_in_fetch_thread(source.is_file):
                raise FetchError(f"{source} is not a file on this worker")
            await (
                fetch.run_in_fetch_thread(target.symlink_to, source)
                if key == "spark.files"
                else _unpack_archive(source, target, fetch.redact_resource_url(resource))
            )
        except (FetchError, ValueError, PermissionError) as error:
            if isinstance(error.__cause__, archives.BadArchive) and description.uploads:
                raise
            why = str(error) if isinstance(error, FetchError) else type(error).__name__  # Other messages can quote a password.
            log.warning("event=file_not_staged directory=%s property=%s why=%s", directory, key, json.dumps(why))


def remove_downloads(directory: Path, launcher: str = "") -> None:
    """Delete the packages and archives of a driver that has ended. They can be much larger than its logs. Raises OSError."""
    if not job_dirs.delete_as_directory_account(launcher, directory / job_dirs.WORK, DOWNLOADS):
        trees.remove_tree(directory / DOWNLOADS)


async def _run_in_cancellable_thread(function: Callable[[threading.Event], Any]) -> None:
    """Run a function in a thread. Its argument is set when the caller is cancelled."""
    stop = threading.Event()
    try:
        await fetch.run_in_fetch_thread(function, stop)
    finally:
        stop.set()


async def _unpack_archive(archive: Path, target: Path, name: str) -> None:
    def unpack_if_missing(stop: threading.Event) -> None:
        if not target.exists():
            archives.unpack(archive, target, FetchLimits(UNPACKED_LIMIT, fetch.TOTAL_S, 0.0, stop).count_bytes_and_check_limits)

    try:
        await _run_in_cancellable_thread(unpack_if_missing)
    except (archives.BadArchive, FetchError, FileExistsError, FileNotFoundError, IsADirectoryError, NotADirectoryError) as error:
        raise FetchError(f"cannot unpack {name}: {error}") from error


async def _download_with_retries(upload: Upload, target: Path, settings: WorkerSettings, leader: Leader, on_missing: OnMissing) -> None:
    """Download a file from the leader, which fetches it from another master if necessary. Retries through failovers."""

    def download_if_missing(stop: threading.Event) -> None:
        if master is not None and not target.exists():
            target.parent.mkdir(parents=True, exist_ok=True)
            tls = client_context(settings.web.tls.ca_file if settings.web.tls else None) if master.rest.startswith("https:") else None
            with contextlib.closing(Incoming(target, upload.sha256, upload.size, durable=False)) as incoming:
                transfer.download_file(master.rest, tls, secret, upload.sha256, incoming, stop.is_set)

    failed_s = 0.0
    for attempt in itertools.count():
        master, began_s = leader(), time.monotonic()
        # A leader that missed an unfinished rotation accepts only the old secret.
        secrets = settings.cluster_secrets.accepted_secrets_current_first()
        secret = secrets[attempt % len(secrets)]
        try:
            if master is not None and master.rest:
                await _run_in_cancellable_thread(download_if_missing)
                on_missing(False)
                return
        except TransferError as error:
            if isinstance(error, transfer.NotFound):
                on_missing(True)
            if not failed_s:
                log.warning("event=upload_not_downloaded file=%s why=%s", target, json.dumps(str(error)))
            failed_s += time.monotonic() - began_s + 1
            if failed_s > MISSING_S:
                why = "no running master has it; submit the job again" if isinstance(error, transfer.NotFound) else error
                kind = FetchError if isinstance(error, transfer.NotFound) else TransientFetchError
                raise kind(f"cannot download the uploaded file {upload.name}: {why}") from error
        await asyncio.sleep(random.uniform(0.5, 1.5))  # noqa: S311 This only spreads the retries of many workers.
