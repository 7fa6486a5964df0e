"""Prepare a driver: fetch and unpack its files, and build its command line.

All of this uses paths, URLs and code that the submitter chose. With separate users it therefore runs as the owner, in a child process that
executes `main`. The child gets no secret except the owner's. The owner can forge its output, which only ever runs as that owner.
"""

from __future__ import annotations

import asyncio
import dataclasses
import json
import logging
import re
import shutil
import signal
import sys
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from ...core import codec
from ...core.values import DriverDescription, ProcessRef, Upload
from ...rpc.spark.messages import Command
from ...settings import SparkAuth
from ...shared import connectors
from ...shared.secret_keys import REDACTION_KEY, build_redaction_pattern
from .. import job_files, launcher_client, result_sync
from ..disk import job_dirs, staged_files
from ..files import format_write_error
from ..runs import PRIVATE_DIRECTORY, Unit
from ..shim import LauncherError
from . import event_log, host_defaults, launch, security, staging
from .fetch import fetch, run_in_fetch_thread
from .fetch_limits import FetchError, TransientFetchError
from .hadoop import HadoopClient, select_credential_variables
from .launch import HostLaunchError, LaunchError, TransientLaunchError

log = logging.getLogger(__name__)

REQUEST_FILE = "request.json"
_FILE_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,99}")


@dataclass(frozen=True, slots=True)
class Request:
    """The input of a driver's preparation. `command` is set if the driver was submitted over Spark's RPC."""

    ref: ProcessRef
    description: DriverDescription
    command: Command | None
    place: launch.LaunchContext
    directory: str
    auth: SparkAuth | None
    resources: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    keep_fetched: bool = False  # A change of the defaults must not replace the program, whose source may have changed or been deleted.


@dataclass(frozen=True, slots=True)
class _ConfiguredDriver:
    """A driver with this host's settings, and the host's Spark defaults and Hadoop client, if the driver uses them."""

    description: DriverDescription
    command: Command | None
    defaults: Mapping[str, str]
    hadoop: HadoopClient | None


@dataclass(frozen=True, slots=True)
class _Response:
    """The last line of the child's output."""

    plan: launch.Launch | None = None
    error: str = ""
    fetch_failed: bool = False
    transient: bool = False


async def prepare_driver(request: Request) -> tuple[launch.Launch, Path | None]:
    """Return a driver's command and the path of its jar or program. Raises LaunchError, FetchError, OSError."""
    directory = Path(request.directory)
    configured = await _add_host_spark_settings(request)
    description = configured.description
    command = configured.command
    path = None
    if description.resource:
        path = await fetch(description.resource, directory, hadoop=configured.hadoop, keep=request.keep_fetched)
        if path.parent == directory and not request.keep_fetched:
            await run_in_fetch_thread(staged_files.record_fetched_files, directory, [path])
    if description.inherits_cluster_defaults:
        usable = await run_in_fetch_thread(
            host_defaults.drop_unusable_defaults, request.ref.owner, description, configured.defaults, request.place, path
        )
        description, command = _replace_properties(description, command, usable)
    description = await _stage_driver_files(description, directory, configured.hadoop, request.keep_fetched)
    plan = await asyncio.to_thread(
        launch.build_driver_launch, request.ref, description, request.place, str(path or ""), command, request.resources
    )
    return plan, path


async def _add_host_spark_settings(request: Request) -> _ConfiguredDriver:
    """Add this host's settings for security, event logs, connectors and redaction to a driver that uses Spark."""
    description = request.description
    command = request.command
    place = request.place
    auth = request.auth
    if auth is None and security.requests_authentication(description):
        why = "the driver sets spark.authenticate=true, but this worker has no secret; it starts without authentication and encryption"
        log.warning("event=driver_security_removed driver=%s why=%s", request.ref.owner, json.dumps(why))
    if place.spark_home and description.kind != "command":
        defaults = await asyncio.to_thread(host_defaults.read_defaults, place)
        description, command = security.override_with_host_security(description, command, auth, defaults)
        description, command = await run_in_fetch_thread(_add_event_log_properties, request.ref.owner, description, command, defaults)
        description, command = await run_in_fetch_thread(_add_connector_properties, place.spark_home, description, command, defaults)
        hadoop = _build_hadoop_client(description, command, place, defaults)
    elif description.kind == "python":  # The program can use a PySpark that was installed with pip.
        defaults = await asyncio.to_thread(host_defaults.read_defaults, place) if auth is not None else {}
        description, command = security.override_with_host_security(description, command, auth, defaults)
        hadoop = None
    else:
        return _ConfiguredDriver(description, command, defaults={}, hadoop=None)
    # A submission may come without the cluster's spark-defaults.conf, or may override its pattern.
    pattern = await asyncio.to_thread(build_redaction_pattern, description.properties, defaults.get(REDACTION_KEY))
    description, command = launch.override_properties(description, command, {REDACTION_KEY: pattern})
    if place.as_owner:
        description, command = security.add_hadoop_umask(description, command, defaults)
    return _ConfiguredDriver(description, command, defaults, hadoop)


async def _stage_driver_files(
    description: DriverDescription, directory: Path, hadoop: HadoopClient | None, keep: bool
) -> DriverDescription:
    """Fetch the files that a driver's properties list. Return the description with the paths of its Python files."""
    if description.kind != "command":
        await staging.stage_files_and_archives(description, directory, hadoop)
    if description.kind == "python":
        description = await _stage_py_files(description, directory / "py-files", hadoop, keep)
    if description.uploads or description.resource:
        await run_in_fetch_thread(job_files.record_staged_files, directory, staging.working_directory(description, directory))
        if description.supervise:  # After a power cut, a supervised driver can restart with these files.
            await run_in_fetch_thread(lambda: result_sync.sync_paths(result_sync.list_tree(str(directory))))
    return description


async def prepare_as_owner(request: Request, unit: Unit) -> launch.Launch:
    """Run `prepare_driver` as the unit's account. The uploads must already be in job_dirs.UPLOADS. Raises as `prepare_driver` does."""
    program = f"import sys; sys.path.insert(0, sys.argv[1]); from {__name__} import main; main(sys.argv[2])"
    argv = (sys.executable, "-I", "-c", program, str(Path(__file__).parents[3]), f"{PRIVATE_DIRECTORY}/{REQUEST_FILE}")
    unit = dataclasses.replace(unit, files={REQUEST_FILE: json.dumps(codec.encode(request))})
    try:
        code, output = await launcher_client.run_command(unit, argv, launch.base_environment(request.place, {}), Path(request.directory))
    except LauncherError as error:
        raise (HostLaunchError if error.host else TransientLaunchError)(f"cannot prepare the driver as {unit.account}: {error}") from error
    messages, _, last = output.rstrip().rpartition(b"\n")
    if messages:
        log.warning("event=preparation_output driver=%s text=%r", request.ref.owner, messages[-2000:].decode(errors="replace"))
    try:
        response = codec.decode(_Response, json.loads(last))
    except (ValueError, RecursionError):
        why = "" if last.startswith(b"{") else f": {last[-300:].decode(errors='replace')}"  # A truncated response contains secrets.
        if code == -signal.SIGKILL and unit.memory_mb:
            why = f"; it probably exceeded the driver's memory limit of {unit.memory_mb} MiB, so raise --memory"
        raise TransientLaunchError(f"the driver's preparation as {unit.account} gave no valid result (exit code {code}){why}") from None
    if (plan := response.plan) is None:
        kinds = (TransientLaunchError, TransientFetchError) if response.transient else (LaunchError, FetchError)
        raise kinds[response.fetch_failed](response.error.encode(errors="replace").decode())
    if not plan.argv or not all(map(_FILE_NAME.fullmatch, plan.files)):
        raise LaunchError(f"the driver's preparation as {unit.account} gave an invalid command")
    launch.validate_exec_arguments(plan.argv, plan.environment)
    return dataclasses.replace(plan, authenticated=request.auth is not None)


async def _stage_uploads_and_prepare_driver(request: Request) -> _Response:
    directory = Path(request.directory)

    async def copy_upload(upload: Upload, target: Path) -> None:
        if not target.exists():
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(directory.parent / job_dirs.UPLOADS / upload.sha256, directory / ".upload.part").replace(target)

    try:
        if request.description.uploads:
            staged = await staging.stage_uploads(request.description, directory, copy_upload, request.place.environment)
            request = dataclasses.replace(request, description=staged)
        return _Response((await prepare_driver(request))[0])
    except (LaunchError, FetchError) as error:
        return _Response(
            error=str(error), fetch_failed=isinstance(error, FetchError), transient=isinstance(error, TransientFetchError | HostLaunchError)
        )
    except OSError as error:
        return _Response(error=format_write_error(error, directory), transient=True)


def main(path: str) -> None:
    """Prepare the driver that the request file describes, and print the response."""
    response = asyncio.run(_stage_uploads_and_prepare_driver(codec.decode(Request, json.loads(Path(path).read_bytes()))))
    sys.stdout.write(json.dumps(codec.encode(response)) + "\n")


async def _stage_py_files(description: DriverDescription, directory: Path, hadoop: HadoopClient | None, keep: bool) -> DriverDescription:
    """Add the URLs and .py files in spark.submit.pyFiles to the driver's PYTHONPATH, as spark-submit does. Raises FetchError, OSError.

    All .py files are collected in `directory`, so that the other files in their own directories do not become importable.
    """
    entries = list(description.class_path)
    for item in filter(None, description.properties.get("spark.submit.pyFiles", "").split(",")):
        local = event_log.to_local_path(item)
        if local is None or local.suffix == ".py":
            await asyncio.to_thread(directory.mkdir, exist_ok=True)
            # A relative path starts at the driver's working directory.
            path = directory.parent / local if local else await fetch(item, directory, hadoop=hadoop, keep=keep)
            if local is None and path.parent == directory and not keep:
                await run_in_fetch_thread(staged_files.record_fetched_files, directory.parent, [path])
            if path.suffix == ".py" and path.parent != directory:
                await asyncio.to_thread(_replace_symlink, path, directory)
            entries.append(str(directory if path.suffix == ".py" else path))
    return dataclasses.replace(description, class_path=tuple(dict.fromkeys(entries)))


def _replace_symlink(path: Path, directory: Path) -> None:
    """Create or replace a symlink to `path` in `directory`. Raises OSError."""
    link = directory / path.name
    link.unlink(missing_ok=True)
    link.symlink_to(path)


def _add_event_log_properties(
    owner: str, description: DriverDescription, command: Command | None, defaults: Mapping[str, str]
) -> tuple[DriverDescription, Command | None]:
    return launch.override_properties(description, command, event_log.event_log_properties(owner, description.properties, defaults))


def _add_connector_properties(
    home: str, description: DriverDescription, command: Command | None, defaults: Mapping[str, str]
) -> tuple[DriverDescription, Command | None]:
    """Return a driver with the properties of the connectors in its Spark home. The submitter's Spark may have other connectors."""
    listing = Path(home, connectors.INSTALLED)
    installed = listing.read_text().split() if listing.exists() else ()
    properties = connectors.add_connector_properties(description.properties, installed, defaults)
    return _replace_properties(description, command, connectors.exclude_delta_download(properties, installed))


def _replace_properties(
    description: DriverDescription, command: Command | None, wanted: Mapping[str, str]
) -> tuple[DriverDescription, Command | None]:
    """Return a driver whose properties are `wanted`."""
    current = description.properties
    description, command = launch.filter_properties(description, command, lambda key: key in wanted or key not in current)
    return launch.override_properties(description, command, {key: value for key, value in wanted.items() if current.get(key) != value})


def _build_hadoop_client(
    description: DriverDescription, command: Command | None, place: launch.LaunchContext, defaults: Mapping[str, str]
) -> HadoopClient:
    """Return a Hadoop client with this host's configuration, overridden by the submission's."""
    given = command.environment if command is not None else description.environment
    environment = launch.base_environment(place, select_credential_variables(given))
    # Apache's Worker downloads files in its own JVM, so users put file system jars on SPARK_DAEMON_CLASSPATH. Use those jars here too.
    entries = (*description.class_path, environment.get("SPARK_DAEMON_CLASSPATH", ""))
    return HadoopClient(place.spark_home, environment, {**defaults, **description.properties}, entries, launch.MODULE_OPTIONS)
