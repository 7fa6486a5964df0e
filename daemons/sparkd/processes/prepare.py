"""Prepare a process for launch: create its directories, fetch its resource, build its command line and write its private files."""

from __future__ import annotations

import asyncio
import dataclasses
import functools
import hmac
import json
import os
import pwd
import shutil
import threading
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from ..config.child_env import environment_for_account, inheritable_variables
from ..config.files import conf_dir
from ..config.security_keys import SEPARATE_USERS
from ..core.resources import Addresses
from ..core.values import ApplicationDescription, DriverDescription, Json, RunAs
from ..rpc.java.graph import StreamError
from ..rpc.spark import codec
from ..rpc.spark.messages import AppDescription, MessageError
from ..rpc.suid.lines import SparkVersions
from ..settings import WorkerSettings
from . import job_files, survivors, write_records
from .active_process import ActiveProcess
from .disk import job_dirs, scratch, staged_files_sweep, temporary, working_files
from .files import Layout, format_write_error, write_private_json
from .launcher_client import run_in_dedicated_thread
from .launching import driver, driver_scratch, executor, host_defaults, launch, security, staging
from .launching.homes import Homes, NoSuchSpark
from .launching.launch import HostLaunchError
from .runs import PRIVATE_DIRECTORY, ShimSpec, Unit, write_private_files
from .shuffle_service import ShuffleService


class Unwritable(HostLaunchError):
    """A launch failure caused by a disk write error on this host."""


class Preparer:
    """Prepares the directories, files and command lines of a worker's drivers and executors."""

    def __init__(self, settings: WorkerSettings, layout: Layout) -> None:
        """Detect the installed Spark versions."""
        self.settings, self.layout = settings, layout
        named = (*((settings.spark_home,) if settings.spark_home else ()), *settings.spark_homes)
        self.homes = Homes(named)
        self._homes = {str(path): os.path.realpath(path) for path in named}  # Maps each configured Spark home to its real path.
        self.masters = settings.masters  # The masters in a driver's master URL.
        self.web_ui = ""  # The URL of the worker's web UI, which processes use in their log links.
        self.leader: staging.Leader = lambda: None  # Returns the master that provides uploaded files.
        self.on_missing_uploads: Callable[[ActiveProcess, bool], None] = lambda *_: None
        self.shuffle = ShuffleService(settings.shuffle, layout) if settings.shuffle is not None else None
        self._one_at_a_time = asyncio.Lock()  # Executors of the same application must not create two sets of scratch directories.
        self._closing, self._older_closed = threading.Lock(), False

    async def prepare_shim_spec(self, process: ActiveProcess) -> ShimSpec:
        """Create the working directory, fetch the resource and return the command to run. Raises launch.LaunchError, FetchError."""
        settings, logs = self.settings, self.layout.process_work_dir(process.ref.owner, process.ref.number)
        if settings.separate_users != (process.run_as is not None):
            raise HostLaunchError(
                f"{SEPARATE_USERS} is {str(settings.separate_users).lower()} on this worker, but the launch has "
                f"{'an' if process.run_as else 'no'} owner; set the same value on all masters and workers"
            )
        if process.description is not None and process.description.kind != "command" and process.description.may_be_repeated_unchecked:
            raise HostLaunchError(launch.UNCHECKED_REPETITION)
        try:
            if process.adopted and process.ref.kind == "driver":
                await run_in_dedicated_thread(staged_files_sweep.delete_unstarted_driver_files, self.layout, process.ref, settings.launcher)
            directory = await asyncio.to_thread(self._create_process_directories, process, logs)
            if process.description is not None and process.description.records_writes:
                await asyncio.to_thread(write_records.create_record, directory, self.layout.root)
            if process.description is not None and process.description.outputs:
                await asyncio.to_thread(working_files.record_unfetched_outputs, logs, process.description.outputs)
            # The defaults are read first, so that the next restart detects a change during this preparation.
            defaults = await self.read_inherited_defaults(process)
            plan, fetched = await self._prepare_launch(process, directory)
            working = staging.working_directory(process.description, directory)
            if process.application is not None and working == logs and staging.JOB_VARIABLE in plan.environment:
                working = logs / job_files.JOB  # The project's names must not collide with the logs.
                await asyncio.to_thread(working.mkdir, exist_ok=True)
            if not settings.launcher:
                await asyncio.to_thread(write_private_files, self.layout.attempt_control_dir(process.ref), plan.files)
        except OSError as error:
            raise Unwritable(format_write_error(error, logs)) from error
        except NoSuchSpark as error:  # The scheduler ignores the version of some drivers, so another worker may have it.
            raise launch.TransientLaunchError(str(error)) from error
        except (StreamError, MessageError) as error:
            raise launch.LaunchError(f"the submission cannot be decoded: {error}") from error
        process.prepared_defaults = defaults
        rotation = settings.logs_of(process.ref.kind)
        description = process.description
        environment = dict(plan.environment)
        if process.is_supervised or (description and description.forbids_overlapping_attempts):
            environment |= survivors.attempt_marker_variable(logs)
        return ShimSpec(
            argv=plan.argv,
            environment=environment,
            directory=logs,
            log_max_bytes=rotation.max_bytes,
            log_keep=rotation.keep,
            log_interval_s=rotation.interval_s,
            terminate_timeout_s=process.grace_period_s(settings.driver_terminate_timeout_s),
            worker_url=plan.worker_url,
            fetched=fetched,
            authenticated=plan.authenticated,
            working_directory=None if working == logs else working,
            unit=self._build_launcher_unit(process, plan.files) if settings.launcher else None,
            main_first=description is not None and description.kind == "python",
            results=directory if process.ref.kind == "driver" else None,
        )

    async def read_inherited_defaults(self, process: ActiveProcess) -> Mapping[str, str] | None:
        """Return the current spark-defaults.conf, or None if the process does not inherit it. Raises HostLaunchError, NoSuchSpark."""
        description = process.description
        if description is None or not description.inherits_cluster_defaults:
            return None
        return await asyncio.to_thread(
            host_defaults.read_defaults, self._context_for_reading_spark_conf(self.homes.home_for_version(description.spark_line))
        )

    def conf_directories(self) -> set[Path]:
        """Return the configuration directories from which the drivers of all installed Spark versions inherit."""
        homes = (self.homes.first, *self.homes.home_paths())
        directories = (conf_dir(launch.base_environment(self._context_for_reading_spark_conf(home), {})) for home in homes)
        return {directory for directory in directories if directory is not None}

    def _context_for_reading_spark_conf(self, home: Path | None) -> launch.LaunchContext:
        """Return a launch context that belongs to no process, for finding the configuration of a Spark home."""
        return self._build_launch_context(self.layout.control, self.layout.root, home)

    def _build_launcher_unit(self, process: ActiveProcess, files: Mapping[str, str]) -> Unit:
        account, limit_mb = process.run_as.account if process.run_as else "", process.report.memory_mb if process.heap_mb else 0
        umask = None if process.run_as else self.settings.umask  # A separate user keeps the unit's private umask.
        return Unit(self.settings.launcher, account, process.report.cores, limit_mb, files, umask, self.settings.ulimits)

    def _create_process_directories(self, process: ActiveProcess, logs: Path) -> Path:
        """Create a process's directories, and return the one that the process can write. Raises LaunchError, OSError."""
        (self.layout.attempt_control_dir(process.ref) / staged_files_sweep.DONE).unlink(missing_ok=True)
        if process.run_as is None:
            logs.mkdir(parents=True, exist_ok=True)
            return logs
        uid = _get_passwd_entry(process.run_as).pw_uid
        self.layout.root.mkdir(parents=True, exist_ok=True)
        with self._closing:
            if not self._older_closed:
                job_dirs.make_old_job_dirs_private(self.layout)
                self._older_closed = True
        job_dirs.allow_traversal(self.layout.root)
        job_dirs.create_dir_with_acl(logs.parent, uid, job_dirs.READ, scratch.shuffle_service_gid(self.settings), inherit=False)
        job_dirs.create_dir_with_acl(logs, uid, job_dirs.READ)
        job_dirs.create_dir_with_acl(logs / job_dirs.WORK, uid, job_dirs.WRITE)
        return logs / job_dirs.WORK

    def _require_assigned_resources(self, resources: Addresses) -> None:
        """Raise HostLaunchError if this worker no longer has an assigned resource address."""
        for name, addresses in resources.items():
            gone = sorted(set(addresses) - set(self.settings.resources.get(name, ())))
            if gone:
                raise HostLaunchError(f"this worker no longer has {name} {', '.join(gone)}")

    async def _prepare_launch(self, process: ActiveProcess, directory: Path) -> tuple[launch.Launch, Path | None]:
        """Return a process's command, and a path whose deletion requires a new preparation."""
        self._require_assigned_resources(process.report.resources)
        if process.application is not None:
            return await self._prepare_executor_launch(process, process.application, directory), None
        if process.description is None:
            raise launch.LaunchError("the worker restarted before the process was started, and its launch description was lost")
        description = dataclasses.replace(process.description, memory_mb=process.heap_mb or process.description.memory_mb)
        place = self._build_launch_context(
            self.layout.attempt_control_dir(process.ref), directory, self.homes.home_for_version(description.spark_line)
        )
        real_directory = await asyncio.to_thread(os.path.realpath, directory)  # A JVM's working directory has no symbolic links either.
        real_logs = await asyncio.to_thread(os.path.realpath, self.layout.process_work_dir(process.ref.owner, process.ref.number))
        place = dataclasses.replace(place, driver_dir=real_directory, log_dir=real_logs)
        if description.inherits_cluster_defaults:
            description = await asyncio.to_thread(host_defaults.add_host_defaults_to_driver, description, place)
        on_missing = functools.partial(self.on_missing_uploads, process)
        if description.uploads and process.run_as is None:
            description = await staging.download_and_stage_uploads(description, directory, self.settings, self.leader, on_missing)
        command = None
        submitted_command = None
        if description.payload:
            decoded = await asyncio.to_thread(codec.decode_driver_description, description.payload, self.rpc_formats_by_version)
            submitted_command = decoded.command
            command = (
                host_defaults.apply_defaults_to_command(decoded.command, description)
                if description.inherits_cluster_defaults
                else decoded.command
            )
            description = dataclasses.replace(description, resource=description.resource or decoded.jar_url, payload=b"")
        dirs = await self._ensure_scratch_dirs(process)
        if process.run_as is not None:
            place = await asyncio.to_thread(self._context_with_owner_account, place, process.run_as, dirs)
        local_dirs = driver_scratch.select_local_dirs(
            process.description, submitted_command, place, scratch.configured_roots(self.settings), dirs
        )
        description, command = driver_scratch.set_local_dirs_variable(description, command, local_dirs)
        place = await self._add_tmp_dir_to_context(place, process)
        auth = security.auth_with_owner_secret(self.settings.spark_auth, process.run_as)
        is_restart = process.prepared_defaults is not None
        request = driver.Request(process.ref, description, command, place, str(directory), auth, process.report.resources, is_restart)
        if process.run_as is None:
            return await driver.prepare_driver(request)
        uploads = directory.parent / job_dirs.UPLOADS
        try:
            await staging.download_uploads(description, uploads, self.settings, self.leader, on_missing)
            return await driver.prepare_as_owner(request, self._build_launcher_unit(process, {})), directory
        finally:
            await asyncio.to_thread(shutil.rmtree, uploads, ignore_errors=True)

    async def _prepare_executor_launch(self, process: ActiveProcess, application: ApplicationDescription, directory: Path) -> launch.Launch:
        place = self._build_launch_context(
            self.layout.attempt_control_dir(process.ref), directory, self.homes.home_for_version(application.spark_line)
        )
        described = await asyncio.to_thread(self._decode_app_description, application)
        dirs = await self._ensure_scratch_dirs(process)
        if process.run_as is not None:
            place = await asyncio.to_thread(self._context_with_owner_account, place, process.run_as, dirs)
        elif self.shuffle is not None and place.spark_home:
            roots = scratch.configured_roots(self.settings) or (str(self.layout.root),)
            await self.shuffle.ensure_running(place.spark_home, launch.base_environment(place, {}), roots)
        place, report = await self._add_tmp_dir_to_context(place, process), process.report
        heap_mb = process.heap_mb or report.memory_mb
        what = (process.ref, process.profile_id, report.cores, heap_mb, described.command, place, dirs, report.resources)
        return await asyncio.to_thread(executor.build_executor_launch, *what)

    async def _add_tmp_dir_to_context(self, place: launch.LaunchContext, process: ActiveProcess) -> launch.LaunchContext:
        """Return a launch context with a new temporary directory. Raises LaunchError."""
        settings, attempt, run_as = self.settings, self.layout.attempt_control_dir(process.ref), process.run_as
        path = await run_in_dedicated_thread(
            lambda: temporary.create_tmp_dir(attempt, settings, _get_passwd_entry(run_as).pw_uid if run_as else None)
        )
        if not isinstance(path, Path):
            return place
        # Hadoop's S3 client buffers its uploads in LOCAL_DIRS. They can be too large for other disks.
        buffers = {"LOCAL_DIRS": str(path)} if path.parent in map(Path, scratch.configured_roots(settings)) else {}
        environment = {**buffers, **place.environment, "TMPDIR": str(path)}
        return dataclasses.replace(place, environment=environment, tmp_dir=str(path), shared_tmp_dir=settings.tmp_dir)

    async def _ensure_scratch_dirs(self, process: ActiveProcess) -> tuple[str, ...]:
        """Return the scratch directories of a process's application or driver, creating them if necessary."""

        def create_and_share_dirs() -> tuple[str, ...]:
            prefix = scratch.DRIVER_PREFIX if process.ref.kind == "driver" else scratch.PREFIX
            dirs = scratch.ensure_directories(self.layout, process.ref.owner, scratch.configured_roots(self.settings), prefix)
            if process.run_as is not None:
                scratch.grant_directory_access(
                    self.layout, self.settings, process.ref, dirs, _get_passwd_entry(process.run_as).pw_uid, process.run_as.secret
                )
            return dirs

        async with self._one_at_a_time:
            return await asyncio.to_thread(create_and_share_dirs)

    def _context_with_owner_account(self, place: launch.LaunchContext, run_as: RunAs, dirs: Sequence[str]) -> launch.LaunchContext:
        """Return a launch context with the owner's secret, account and scratch directories. Raises LaunchError."""
        settings = self.settings
        cluster_secrets = (settings.cluster_secret, *settings.cluster_secrets.accepted)
        secrets = (*(secret.decode(errors="surrogateescape") for secret in cluster_secrets), place.auth_secret)
        environment = environment_for_account(
            inheritable_variables(place.base) | dict(place.environment), _get_passwd_entry(run_as), secrets
        )
        own = ",".join(dirs) or place.local_dirs
        return dataclasses.replace(place, base={}, environment=environment, local_dirs=own, auth_secret=run_as.secret, as_owner=True)

    def _decode_app_description(self, application: ApplicationDescription) -> AppDescription:
        if not application.payload:
            raise launch.LaunchError("the application has no Spark application description, so there is no executor command to run")
        return codec.decode_app_description(application.payload, self.rpc_formats_by_version)

    @functools.cached_property
    def rpc_formats_by_version(self) -> SparkVersions:
        """The serialization formats of Spark's RPC messages, for each Spark minor version that this worker can decode.

        A format that has to be computed from Spark's jars is cached on disk.
        """
        return SparkVersions(self.homes.home_paths(), self.layout.control / "lines")

    def _build_launch_context(self, attempt: Path, directory: Path, home: Path | None) -> launch.LaunchContext:
        settings = self.settings
        zips = sorted(home.glob("python/lib/py4j-*-src.zip")) if home is not None else []
        masters = ",".join(f"{host}:{port}" for host, port in self.masters)
        return launch.LaunchContext(
            host=settings.host,
            spark_home=str(home or ""),
            java_home=str(settings.java_home or ""),
            base={} if settings.environment_is_whole else os.environ,
            environment=settings.environment,
            other_homes=tuple(path for path, at in self._homes.items() if home is not None and at != str(home)),
            py4j=str(zips[-1]) if zips else "",
            private=PRIVATE_DIRECTORY if settings.launcher else str(attempt),
            local_dirs=str(directory / "local"),
            masters=f"spark://{masters}" if masters else "",
            web_ui=self.web_ui,
            auth_secret=settings.spark_auth.secret if settings.spark_auth is not None else "",
            check_local_writes=settings.check_local_writes,
        )


def _get_passwd_entry(run_as: RunAs) -> pwd.struct_passwd:
    try:
        return pwd.getpwnam(run_as.account)
    except KeyError:  # After a HostLaunchError, the process would move forever if all workers lack the account.
        raise launch.TransientLaunchError(
            f"the account {run_as.account} does not exist on this worker; run site.yml to create it"
        ) from None


def web_ui_fields(what: DriverDescription | ApplicationDescription) -> Mapping[str, str]:
    """Return the fields that the web UI displays for a driver or application."""
    return launch.web_ui_fields(what) if isinstance(what, DriverDescription) else executor.web_ui_fields(what)


def launch_file_hmac(settings: WorkerSettings) -> str:
    """Return the value that marks a launch.json as written with separate users, or "". Earlier jobs could forge that file's account."""
    auth = settings.spark_auth if settings.separate_users else None  # No job has ever had this secret.
    return hmac.digest(auth.secret.encode(), b"launch.json", "sha256").hex() if auth else ""


def write_launch_files(attempt: Path, process: ActiveProcess, display_fields: Mapping[str, str], seal: str = "") -> None:
    """Write launch.json durably, and about.json, which only the web UI uses. Raises OSError."""
    write_private_json(attempt / "launch.json", encode_launch_file(process) | ({"seal": seal} if seal else {}))
    (attempt / "about.json").write_text(json.dumps(display_fields))


def encode_launch_file(process: ActiveProcess) -> Json:
    """Return the contents of launch.json, which is everything that a worker needs to start the process."""
    from ..core import codec as records

    body: Json = {"ref": records.encode(process.ref)}
    if process.description is not None:
        body["description"] = records.encode(process.description)
    if process.application is not None:
        body |= {"application": records.encode(process.application), "profile_id": process.profile_id}
    if process.report.resources:
        body["resources"] = records.encode(process.report.resources)
    if process.run_as is not None:
        body["run_as"] = records.encode(process.run_as)
    if process.heap_mb:
        body["heap_mb"] = process.heap_mb
    return body


def parse_resource_addresses(body: Json) -> Addresses:
    """Return the custom resource addresses in the contents of launch.json."""
    found = body.get("resources") or {}
    return {str(name): tuple(map(str, addresses)) for name, addresses in found.items()}


def restore_from_launch_file(process: ActiveProcess, body: Json) -> None:
    """Set a process's description from the contents of launch.json. Raises ValueError, KeyError or TypeError if they are corrupt."""
    from ..core import codec as records

    process.run_as = records.decode(RunAs, body["run_as"]) if "run_as" in body else None
    process.heap_mb = int(body.get("heap_mb") or 0) or None
    if "application" in body:
        process.application = records.decode(ApplicationDescription, body["application"])
        process.profile_id = int(body.get("profile_id") or 0)
    else:
        process.description = records.decode(DriverDescription, body["description"])
