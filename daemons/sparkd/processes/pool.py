"""The process pool, which starts, monitors, restarts, terminates and adopts a worker's processes. Each process has one asyncio task.

Steps happen in this order, so that a crash at any point neither loses a process nor runs it twice:
  launch    Write launch.json, then the journal's start entry. The shim then writes started.json and runs the command.
  restart   Write the start entry for the next run before starting the shim. A journaled run that never started is started on adoption.
  kill      Write the kill request to the journal, then send the signal. The final state is KILLED regardless of the exit code.
  exit      The shim writes exit.json. The worker then writes an exit entry, which is kept until a leader acknowledges it.

A worker that has no contact with a leader for longer than the worker timeout is considered dead. The leader may then move a supervised
driver to another worker. After such a long disconnection, the worker therefore restarts no driver until a leader has accepted it again.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import logging
from collections.abc import Awaitable, Callable, Collection, Mapping
from pathlib import Path

from ..core import codec
from ..core.resources import Addresses, have_common_address
from ..core.values import ApplicationDescription, DriverDescription, ProcessRef, ProcessReport, RunAs, StoredWrites, Writes
from ..settings import WorkerSettings
from ..util.clock import unix_time_ms
from . import restart_policy as ends
from . import survivors
from .active_process import ActiveProcess, TerminationRequested
from .contact import Contact
from .control_dir import list_archived_control_dirs
from .disk import job_dirs, released_shuffles, scratch, shuffle_files, staged_files_sweep, temporary
from .files import Layout, encode_directory_name, format_write_error, read_json
from .host_health import HostHealth
from .journal import Journal, JournaledProcess
from .launcher_client import run_in_dedicated_thread
from .launching import security
from .launching.fetch_limits import FetchError, TransientFetchError
from .launching.launch import HostLaunchError, LaunchError, TransientLaunchError
from .orphan_scan import restore_live_shim_files
from .prefork import ShimLauncher
from .prepare import Preparer, launch_file_hmac, parse_resource_addresses, restore_from_launch_file, web_ui_fields, write_launch_files
from .restart_policy import RETRY_S
from .runs import (
    DELETED,
    DisconnectTimeout,
    Run,
    ShimSpec,
    Unit,
    delete_secret_files,
    has_launch_or_spec_file,
    list_run_directories,
    remove_old_runs,
)
from .sampling import Sampler
from .supervise import DISCONNECTED, LONG_RUN_S, NEVER_STARTED, TRANSIENT, UNWRITABLE, Exit, FinalState, Restart
from .write_records import WriteRecord

log = logging.getLogger(__name__)

NOTHING: Addresses = {}
ACTIVE = frozenset(("RUNNING", "LAUNCHING"))
# A shim (the parent of a driver or executor) gets the termination timeout plus this many seconds to exit. The worker then kills the shim.
KILL_GRACE_S = 2.0
# How many times the worker tries to kill a process after an unexpected error. If all tries fail, the process's cores and memory are
# released anyway.
ABORT_TRIES = 5


class _ActiveOwners:
    """The ids of the drivers and applications that have an active process. A thread can query them while processes start."""

    def __init__(self, active: Collection[ProcessRef]) -> None:
        self._active = active

    def __contains__(self, owner: object) -> bool:
        return any(ref.owner == owner for ref in list(self._active))


class Pool:
    """The drivers and executors of a worker.

    `on_report` is called with each state change of a process, after the change is written to the journal (the worker's write-ahead log).
    Some changes are not written to the journal. Their reports have the sequence number 0.
    """

    def __init__(self, settings: WorkerSettings, layout: Layout, journal: Journal, on_report: Callable[[ProcessReport], None]) -> None:
        """Create an empty pool. Call `adopt_running_processes` before any other method."""
        self.settings, self.layout, self.journal, self.on_report = settings, layout, journal, on_report
        self.preparer, self._seal = Preparer(settings, layout), launch_file_hmac(settings)
        self.preparer.on_missing_uploads = self._report_missing_uploads
        self.health = HostHealth(settings, layout, runs_java=bool(self.preparer.homes.minor_versions()))
        self.active: dict[ProcessRef, ActiveProcess] = {}
        self.finished: dict[ProcessRef, ProcessReport] = {}  # oldest first
        self.sampler = Sampler(self.active, layout.control / "usage.json")
        # This event is set as long as the worker's last contact with a leader is more recent than the worker timeout.
        self.leader_contact = asyncio.Event()
        self.contact = Contact(layout)
        self.problem = ""  # The current disk error, which is shown in the web UI.
        self.counts = {"launches": 0, "restarts": 0, "adopted": 0, "lost": 0, "fetch_failures": 0, "launch_failures": 0}
        self._display_fields: dict[str, Mapping[str, str]] = {}
        self._launcher = ShimLauncher()
        self._for_good = False
        # The directories of the drivers and executors that were already running when this worker started.
        self._live_at_startup: frozenset[Path] = frozenset()
        self._finished_apps: set[str] = set()  # Ids of finished applications that still have executors on this worker.
        self.unfinished_apps: set[str] = set()  # Ids of the applications whose scratch directories this worker still keeps.
        self._cleaning: set[ProcessRef] = set()  # Terminated processes whose own task is deleting their files.
        self._write_records: dict[ProcessRef, WriteRecord] = {}  # The active drivers that may record their writes.

    # Commands from the leader

    async def launch_driver(
        self, ref: ProcessRef, description: DriverDescription, resources: Addresses = NOTHING, run_as: RunAs | None = None
    ) -> None:
        """Start a driver attempt with the assigned resource addresses. If the attempt already exists, report its state instead."""
        report = ProcessReport(
            ref, "RUNNING", description.cores, description.memory_mb, started_ms=unix_time_ms(), resources=resources, user=description.owner
        )
        await self._launch_unless_duplicate(
            ActiveProcess(report, description, wait_s=description.backoff_s or 0.0, run_as=run_as, heap_mb=description.heap_mb)
        )

    async def launch_executor(
        self,
        ref: ProcessRef,
        cores: int,
        memory_mb: int,
        application: ApplicationDescription,
        profile_id: int = 0,
        resources: Addresses = NOTHING,
        run_as: RunAs | None = None,
        heap_mb: int | None = None,
    ) -> None:
        """Start an executor, or report its state if it already exists. As in Spark, it is LAUNCHING until its process has started."""
        report = ProcessReport(ref, "LAUNCHING", cores, memory_mb, started_ms=unix_time_ms(), resources=resources)
        self.unfinished_apps.add(ref.owner)
        await self._launch_unless_duplicate(
            ActiveProcess(report, application=application, profile_id=profile_id, run_as=run_as, heap_mb=heap_mb)
        )

    async def clean_up_finished_application(self, app_id: str) -> None:
        """Remove an application's scratch directories as soon as it has no executors on this worker."""
        self.unfinished_apps.discard(app_id)
        try:
            await asyncio.to_thread(scratch.mark_application_finished, self.layout, app_id)
        except OSError as error:
            log.warning("event=not_noted application=%s why=%s", app_id, error.strerror)
        self._finished_apps.add(app_id)
        await self._remove_scratch_if_unused(app_id)

    async def _remove_scratch_if_unused(self, app_id: str) -> None:
        if app_id in self._finished_apps and not any(ref.owner == app_id for ref in self.active):
            self._finished_apps.discard(app_id)
            await run_in_dedicated_thread(scratch.remove_app_directories, self.layout, app_id, self.settings.launcher)

    async def _launch_unless_duplicate(self, process: ActiveProcess) -> None:
        known = self.latest_report(process.ref)
        if known is not None:
            self.on_report(dataclasses.replace(known, seq=0))
            return
        early = self.journal.contents.intents.get(process.ref, "")
        self.counts["launches"] += 1
        if early:
            process.end = early
            process.ending.set()
        self._start_process_task(process, self._record_launch_and_supervise)

    async def kill_process(self, ref: ProcessRef, why: str) -> None:
        """Call `request_kill`, and wait until the kill request is in the journal."""
        self.request_kill(ref, why)
        process = self.active.get(ref)
        if process is not None and process.recording_kill is not None:
            await asyncio.shield(process.recording_kill)

    def request_kill(self, ref: ProcessRef, why: str) -> None:
        """Kill a process and report its exit. An unknown process is reported as KILLED, and a later launch of it is ignored.

        This does not wait for the disk, because a slow disk must not delay the echoes of heartbeats that follow the request.
        """
        process = self.active.get(ref)
        if process is None:
            finished = self.finished.get(ref)
            if finished is not None:
                self.on_report(dataclasses.replace(finished, seq=0))
                return
            report = ProcessReport(
                ref, "KILLED", 0, 0, ended_ms=unix_time_ms(), message=f"{why} (the process was never started on this worker)", runs=0
            )
            # `_report_final_state_and_clean_up` writes the report to the journal, and waits as long as the disk is full. Run it in a
            # separate task, so that later commands from the leader are not blocked.
            self._start_process_task(
                ActiveProcess(report, end=why), lambda unknown: self._report_final_state_and_clean_up(unknown, report.state, report.message)
            )
            return
        if not process.end and process.recording_kill is None:
            process.recording_kill = asyncio.create_task(self._journal_and_trigger_kill(process, why), name=f"kill {ref}")

    async def _journal_and_trigger_kill(self, process: ActiveProcess, why: str) -> None:
        ref = process.ref
        if process.report.state not in ACTIVE:  # The process has terminated since the request arrived.
            return
        try:
            await self.journal.append_kill_request(ref, why)
        except OSError as error:  # A full disk must not prevent the kill.
            self._record_disk_error(error)
        except Exception:  # An unexpected journal error must not prevent the kill either.
            log.exception("event=kill_not_recorded process=%s", ref)
        process.end = why
        process.ending.set()

    async def kill_unwanted_processes(self, refs: tuple[ProcessRef, ...]) -> None:
        """Kill the processes that the leader listed as unwanted when it accepted this worker's registration. They are not restarted."""
        await asyncio.gather(*(self.kill_process(ref, "no longer wanted") for ref in refs if ref in self.active))

    def renew_disconnect_timeouts(self, sent_s: float) -> None:
        """Restart the disconnect timeouts, because the leader has echoed the heartbeat that was sent at `sent_s`."""
        self.contact.record_heartbeat_echo(sent_s, [ref for ref, process in self.active.items() if process.needs_heartbeat_echo])

    async def release_stored_writes(self, stored: StoredWrites) -> None:
        """Let a waiting driver begin the writes whose record the leader has stored."""
        record = self._write_records.get(stored.ref)
        if record is not None:
            await record.create_markers(stored.writes)

    # Queries

    def needs_heartbeat_echo(self) -> bool:
        """Return whether the leader must echo the worker's heartbeats."""
        return self.contact.directory is not None and any(process.needs_heartbeat_echo for process in self.active.values())

    def resource_profile_id(self, ref: ProcessRef) -> int:
        """Return the resource profile id of an active executor, or 0 (the default profile) for any other process."""
        process = self.active.get(ref)
        return process.profile_id if process is not None else 0

    def latest_report(self, ref: ProcessRef) -> ProcessReport | None:
        """Return the latest report of a process, or None if the process is unknown."""
        process = self.active.get(ref)
        return process.report if process is not None else self.finished.get(ref)

    def used_cores_and_memory(self) -> tuple[int, int]:
        """Return the cores and the memory (MiB) in use."""
        reports = [process.report for process in self.active.values()]
        return sum(report.cores for report in reports), sum(report.memory_mb for report in reports)

    def registration_reports(self) -> tuple[ProcessReport, ...]:
        """Return the process reports that the worker sends when it registers with a leader.

        The active processes come first, followed by the journal entries that no leader has acknowledged, oldest first.
        An executor's journal entry still says LAUNCHING after the executor has started. A RUNNING report is then added at the end.
        """
        entries = self.journal.unacknowledged_reports()
        named = {entry.ref: entry.state for entry in entries}
        running = [dataclasses.replace(process.report, seq=0) for ref, process in self.active.items() if ref not in named]
        begun = [
            process.report for ref, process in self.active.items() if (named.get(ref), process.report.state) == ("LAUNCHING", "RUNNING")
        ]
        return (*running, *entries, *begun)

    def job_display_fields(self, owner: str) -> Mapping[str, str]:
        """Return the display fields of the newest process of a driver or application, or an empty mapping if the id is unknown."""
        known = self._display_fields.get(owner)
        if known is None:
            known = {}
            with contextlib.suppress(OSError, ValueError, AttributeError):
                found = (self.layout.runs_dir / encode_directory_name(owner)).glob("*/about.json")
                newest = max(found, key=lambda path: path.stat().st_mtime)
                known = {str(key): str(value) for key, value in read_json(newest).items()}
            if any(ref.owner == owner for ref in (*self.active, *self.finished)):  # Requests for unknown ids must not grow the cache.
                self._display_fields[owner] = known
        return known

    def log_directory(self, owner: str, number: int) -> Path:
        """Return the directory with a process's stdout and stderr. Raises KeyError if the process did not run on this worker."""
        refs = (ProcessRef("driver", owner, number), ProcessRef("executor", owner, number))

        def has_attempt_directory(layout: Layout) -> bool:
            return any(layout.attempt_control_dir(ref).is_dir() for ref in refs)

        # The records of the processes before `sparkd reset-worker` are in a renamed control directory.
        if has_attempt_directory(self.layout) or any(map(has_attempt_directory, list_archived_control_dirs(self.layout))):
            return self.layout.process_work_dir(owner, number)
        raise KeyError(f"{owner}/{number}")

    # Worker startup and shutdown

    async def adopt_running_processes(self) -> None:
        """Adopt the processes that the previous worker process left running."""
        living = self._live_at_startup = await self._restore_shim_files()
        for ref, known in list(self.journal.contents.known.items()):
            if known.report.state in ACTIVE:
                self._adopt_process(known)
            else:
                self.finished[ref] = known.report
        await self._adopt_unjournaled_processes(living)
        self._trim_process_history()
        self._finished_apps = {
            ref.owner for ref in self.active if ref.kind == "executor" and scratch.is_application_finished(self.layout, ref.owner)
        }
        self.unfinished_apps = await asyncio.to_thread(scratch.unfinished_applications, self.layout)
        if self.preparer.shuffle is not None:
            await self.preparer.shuffle.adopt_running_service()
        self._prefork_shim()

    async def _restore_shim_files(self) -> frozenset[Path]:
        """Restore the deleted state files of running drivers and executors, and return their directories. Retry after disk errors.

        Call this before checking whether a process is running. A process without its started.json would appear never to have started.
        """
        while True:
            try:
                living = await asyncio.to_thread(restore_live_shim_files, self.layout)
                self.problem = ""
                return living
            except OSError as error:
                self._record_disk_error(error)
                await asyncio.sleep(RETRY_S)

    def are_control_files_intact(self) -> bool:
        """Return whether the control files of all started processes exist."""
        return all(
            process.run.is_started_file_intact() and self._has_launch_file(process)
            for process in list(self.active.values())
            if process.run is not None
        )

    def _has_launch_file(self, process: ActiveProcess) -> bool:
        return not (process.description or process.application) or (self.layout.attempt_control_dir(process.ref) / "launch.json").exists()

    async def restore_control_files(self) -> None:
        """Recreate the deleted control files of active processes. Raises OSError."""
        await self._restore_shim_files()
        for process in list(self.active.values()):
            what = process.description or process.application
            if what is not None:
                await asyncio.to_thread(
                    write_launch_files, self.layout.attempt_control_dir(process.ref), process, web_ui_fields(what), self._seal
                )
                if process.ref not in self.active:  # The process terminated during the write, so remove its secrets again.
                    delete_secret_files(self.layout.attempt_control_dir(process.ref))

    async def remove_unused_files(self) -> None:
        """Remove the scratch directories, temporary directories and leftovers that no job needs any more. This can take minutes."""
        await asyncio.to_thread(scratch.remove_unused_directories, self.layout, _ActiveOwners(self.active), self.settings.launcher)
        await asyncio.to_thread(temporary.remove_unused_tmp_dirs, self.layout, self.active, self.settings.launcher)
        await run_in_dedicated_thread(
            staged_files_sweep.clean_up_terminated_processes, self.layout, self._can_remove_files, self.settings.launcher
        )
        await run_in_dedicated_thread(staged_files_sweep.clean_up_after_worker_reset, self.layout, self.settings.launcher)

    def _can_remove_files(self, ref: ProcessRef) -> bool:
        """Return whether a process has terminated, and no task uses its files. The leader may repeat a launch that is not journaled."""
        if ref in self.active or ref in self._cleaning:
            return False
        return ref in self.finished or not has_launch_or_spec_file(self.layout.attempt_control_dir(ref))

    def _adopt_process(self, known: JournaledProcess) -> None:
        process = ActiveProcess(known.report, adopted=True, wait_s=known.wait_s, end=known.end)
        self._load_launch_file(process)
        if known.end:
            process.ending.set()
        self.counts["adopted"] += 1
        log.info("event=adopted process=%s run=%d", process.ref, process.report.runs)
        self._start_process_task(process, self._supervise_process)

    async def _adopt_unjournaled_processes(self, living: Collection[Path]) -> None:
        """Resume monitoring processes that were started but are missing from the worker's journal, which was damaged or lost."""
        for attempt in sorted(self.layout.runs_dir.glob("*/[de]*")):
            if not any(attempt.glob("*/started.json")):
                continue
            try:
                body = read_json(attempt / "launch.json")
                ref = codec.decode(ProcessRef, body["ref"])
            except (OSError, ValueError, KeyError, TypeError):
                if attempt not in living:
                    continue  # The process has terminated, which is why its launch.json was removed.
                body, ref = {}, self.layout.process_ref_from_dir(attempt)
            if ref in self.journal.contents.known:
                continue
            description = body.get("description") or {}
            cores, memory_mb = int(description.get("cores", 0)), int(description.get("memory_mb", 0))
            runs = max((number for number, _, _ in list_run_directories(attempt)), default=1)
            held, user = parse_resource_addresses(body), str(description.get("owner", ""))
            report = ProcessReport(ref, "RUNNING", cores, memory_mb, started_ms=unix_time_ms(), runs=runs, resources=held, user=user)
            log.warning("event=adopted_without_journal process=%s run=%d", ref, runs)
            with contextlib.suppress(OSError):
                report = await self.journal.append_report(report)
            self._adopt_process(JournaledProcess(report))

    def stop_timeout_s(self) -> float:
        """Return how long `stop` can take: the longest grace period of a driver, and then that of its executors."""
        default_s = self.settings.driver_terminate_timeout_s
        return max((process.grace_period_s(default_s) for process in self.active.values()), default=0.0) + default_s + 2 * KILL_GRACE_S

    def evict_supervised_drivers(self, why: str) -> None:
        """Start to terminate the supervised drivers, so that the leader relaunches them on other workers."""
        self._for_good = True
        for process in self.active.values():
            if process.is_supervised:
                process.stop = why
                process.ending.set()

    async def stop_all_processes(self, why: str, timeout_s: float, for_good: bool = False) -> None:
        """Terminate all processes for a shutdown or drain, and wait up to `timeout_s` for them to exit.

        `for_good` affects processes that have not started yet. If it is true, they are reported to the leader, which schedules them
        elsewhere. If it is false, they stay in the journal and are started when this worker restarts.
        """
        self._for_good = for_good
        drivers = {ref.owner: process for ref, process in self.active.items() if ref.kind == "driver"}

        async def stop_process(process: ActiveProcess) -> None:
            if process.application is not None and (driver := drivers.get(process.application.driver_id)):
                with contextlib.suppress(TimeoutError):  # A driver needs its executors to finish its work during its grace period.
                    await asyncio.wait_for(driver.over.wait(), driver.grace_period_s(self.settings.driver_terminate_timeout_s))
            process.stop = why
            process.ending.set()
            await process.over.wait()

        waits = [asyncio.ensure_future(stop_process(process)) for process in self.active.values()]
        if waits:
            await asyncio.wait(waits, timeout=timeout_s)
            for wait in waits:
                wait.cancel()
        if self.preparer.shuffle is not None and not for_good:
            await self.preparer.shuffle.stop()

    async def detach_from_processes(self) -> None:
        """Stop monitoring all processes and leave them running."""
        tasks = [process.task for process in self.active.values() if process.task is not None]
        tasks += [process.recording_kill for process in self.active.values() if process.recording_kill is not None]
        for task in tasks:
            task.cancel()
        for record in self._write_records.values():
            record.stop_watching()
        if tasks:
            await asyncio.wait(tasks)
        for process in self.active.values():
            if process.run is not None:
                process.run.close()
        if self.preparer.shuffle is not None:
            await self.preparer.shuffle.stop_monitoring()
        await asyncio.to_thread(self._launcher.close)

    def _prefork_shim(self) -> None:
        asyncio.get_running_loop().run_in_executor(None, self._launcher.ensure_idle_shim)

    # Lifecycle of one process

    async def _record_launch_and_supervise(self, process: ActiveProcess) -> None:
        try:
            what = process.description or process.application
            if what is not None:
                self._display_fields[process.ref.owner] = web_ui_fields(what)
                await asyncio.to_thread(
                    write_launch_files,
                    self.layout.attempt_control_dir(process.ref),
                    process,
                    self._display_fields[process.ref.owner],
                    self._seal,
                )
            process.report = await self.journal.append_report(process.report, process.wait_s)
        except OSError as error:
            self._record_disk_error(error)
            why = f"{format_write_error(error, self.journal.path)}; a process cannot start without a journal entry"
            await self._report_final_state_and_clean_up(process, ends.not_started_state(process.ref), why)
            return
        self.problem = ""
        self.on_report(process.report)
        # The leader may repeat a launch command. If the worker has lost its journal, the process may then already be running.
        # `_supervise_process` therefore checks the files on disk before it starts anything.
        await self._supervise_process(process)

    def _start_process_task(self, process: ActiveProcess, work: Callable[[ActiveProcess], Awaitable[None]]) -> None:
        """Add a process to `active`, and run `work` for it in a new task. That task removes the process when it has terminated."""
        self.active[process.ref] = process
        self._open_write_record(process)
        process.task = asyncio.create_task(self._run_and_kill_process_on_error(process, work), name=f"process {process.ref}")

    def _open_write_record(self, process: ActiveProcess) -> None:
        """Track the writes of a driver that records them. Without its description, any driver may do so."""
        description = process.description
        if not (process.is_description_lost or (description is not None and description.records_writes)):
            return
        logs = self.layout.process_work_dir(process.ref.owner, process.ref.number)
        record = WriteRecord(process, logs / job_dirs.WORK if self.settings.separate_users else logs, logs)
        self._write_records[process.ref] = record
        if description is None or description.waits_for_stored_writes:
            record.start_watching(self.on_report)

    async def _close_write_record(self, process: ActiveProcess) -> Writes | None:
        """Return the writes for a process's final report, or None if they are unknown or were not recorded."""
        record = self._write_records.pop(process.ref, None)
        if record is None:
            return None
        record.stop_watching()
        writes = await record.read_final_writes()
        never_started = process.run is None and has_launch_or_spec_file(self.layout.attempt_control_dir(process.ref))
        return Writes() if writes is None and never_started else writes

    async def _run_and_kill_process_on_error(self, process: ActiveProcess, work: Callable[[ActiveProcess], Awaitable[None]]) -> None:
        """Run the task of a process. After an unexpected error, kill the process and report it as failed."""
        try:
            await work(process)
        except Exception as error:
            log.exception("event=process_task_failed process=%s", process.ref)
            # The process has already terminated and only the cleanup failed, so its reported state is still correct.
            if process.over.is_set():
                return
            message = f"internal error: {type(error).__name__}: {error}"
            if not await self._kill_after_error(process):
                message += (
                    f"; the process may still be running, check for it in {self.layout.attempt_control_dir(process.ref)}/*/started.json"
                )
                await self._kill_survivors_and_wait(process)
            await self._report_final_state_and_clean_up(
                process, "KILLED" if process.end else ends.permanent_failure_state(process.ref), message
            )

    async def _kill_after_error(self, process: ActiveProcess) -> bool:
        """Kill the current run after an unexpected error. Return False if the run's termination could not be confirmed."""
        for _ in range(ABORT_TRIES):
            try:
                if process.run is None:
                    self._attach_latest_run(process)
                if process.run is not None:
                    # Send the signal first, because `read_exit_or_start_monitoring` may raise the same error again.
                    process.run.terminate()
                    if await process.run.read_exit_or_start_monitoring() is None:
                        await self._terminate_run(process, process.run)
                return True
            except Exception:
                log.exception("event=process_abort_failed process=%s", process.ref)
                await asyncio.sleep(RETRY_S)
        return False

    async def _supervise_process(self, process: ActiveProcess) -> None:
        """Run a process, and restart it as needed, until it reaches a final state.

        The process may have been started before the worker restarted. In that case it is monitored instead of started again.
        """
        order: ShimSpec | Exit | None = None
        exit_ = await self._wait_for_adopted_run_exit(process)
        try:
            while True:
                if exit_ is None:
                    order = await self._prepare_run(process, previous=order)
                    exit_ = order if isinstance(order, Exit) else await self._start_run_and_wait(process, order)
                exit_ = await self._record_run_exit(process, exit_)
                next_ = await self._decide_restart(process, exit_)
                if isinstance(next_, FinalState):
                    await self._finalize_exited_process(process, next_, exit_)
                    return
                await self._wait_for_restart(process, next_, exit_)
                exit_ = None
        except TerminationRequested:
            await self._finalize_unstarted_process(process)
        except (FetchError, LaunchError) as error:
            await self._finalize_failed_preparation(process, error)

    async def _prepare_run(self, process: ActiveProcess, previous: ShimSpec | Exit | None) -> ShimSpec | Exit:
        """Wait until a run may start, and reuse the previous run's command if possible. Returns and raises as `_prepare_shim_spec` does."""
        await self._wait_for_conflicting_processes(process)
        # An adopted process was assigned before this worker restarted. Since then, the leader may have moved it to another
        # worker, for example after a reported launch failure. Wait for contact with a leader to avoid starting it twice.
        if process.adopted:
            await process.await_unless_terminated(self.leader_contact.wait())
        order = previous
        if not isinstance(order, ShimSpec) or not await process.await_unless_terminated(self._try_reuse_previous_launch(process, order)):
            order = await self._prepare_shim_spec(process)
        if isinstance(order, ShimSpec) and process.disconnect_timeout_s is not None:
            timeout = await process.await_unless_terminated(self._start_disconnect_timeout(process, process.disconnect_timeout_s))
            order = dataclasses.replace(order, disconnect_timeout=timeout)
        return order

    async def _record_run_exit(self, process: ActiveProcess, exit_: Exit) -> Exit:
        """Wait for a run's remaining processes, and record its stop reason and usage. Return the exit with its explanation."""
        if exit_.lost or exit_.message:  # Otherwise the shim has seen all processes exit.
            await self._kill_survivors_and_wait(process)
        if exit_.killed and process.adopted and process.may_be_retried_by_leader:
            process.stop = process.stop or "the worker was stopped or drained"  # The previous worker process had the reason.
        if exit_.lost == DISCONNECTED:
            process.stop = process.stop or "the disconnect timeout expired"
        exit_ = ends.add_oom_explanation(process, exit_)
        self.sampler.record_exit(process, exit_.cpu_s, exit_.peak_mb if exit_.oom == "limit" else 0)
        return exit_

    async def _wait_for_restart(self, process: ActiveProcess, restart: Restart, exit_: Exit) -> None:
        """Report a restart, wait for its delay, and record the next run. Raises TerminationRequested."""
        self._report_restart(process, restart, exit_)
        await asyncio.to_thread(remove_old_runs, self.layout.attempt_control_dir(process.ref))
        await process.await_unless_terminated(self._empty_driver_scratch_dirs(process.ref))
        await process.await_unless_terminated(self._wait_for_backoff_and_leader(restart.after_s))
        await process.await_unless_terminated(self._record_next_run(process, restart))

    async def _empty_driver_scratch_dirs(self, ref: ProcessRef) -> None:
        """Delete the scratch and temporary files of a driver's last run. Its packages stay, because the next run needs them."""
        if ref.kind == "driver":
            await run_in_dedicated_thread(scratch.empty_driver_directories, self.layout, ref.owner, self.settings.launcher)
            await run_in_dedicated_thread(temporary.empty_tmp_dir, self.layout.attempt_control_dir(ref), self.settings.launcher)

    async def _finalize_exited_process(self, process: ActiveProcess, final: FinalState, exit_: Exit) -> None:
        process.report = dataclasses.replace(process.report, over_limit=exit_.oom == "limit" or None)
        code = None if process.end or process.stop else exit_.code
        await self._report_final_state_and_clean_up(process, final.state, final.message, code, exit_.ended_ms)

    async def _finalize_failed_preparation(self, process: ActiveProcess, error: FetchError | LaunchError) -> None:
        movable = isinstance(error, HostLaunchError) or (
            isinstance(error, TransientLaunchError) and ends.can_retry_on_other_worker(process.ref)
        )
        final = ends.state_after_failed_preparation(process, str(error), movable, await self.health.check_now())
        await self._report_final_state_and_clean_up(process, final.state, final.message)

    async def _start_disconnect_timeout(self, process: ActiveProcess, seconds: float) -> DisconnectTimeout:
        """Wait for a new echo. If the leader has given up the attempt in the meantime, its kill request precedes that echo."""
        if self.contact.directory is None:
            raise HostLaunchError("the worker has no directory in memory for --disconnect-timeout; see its log")
        contact_s = await self.contact.wait_for_heartbeat_echo()
        if process.recording_kill is not None:
            await asyncio.shield(process.recording_kill)
        return DisconnectTimeout(seconds, str(self.contact.contact_file_path(process.ref)), contact_s)

    async def _try_reuse_previous_launch(self, process: ActiveProcess, order: ShimSpec) -> bool:
        """Empty the temporary directory for a restart. Return False if the restart needs a new preparation. Raises HostLaunchError."""
        if await self.preparer.read_inherited_defaults(process) != process.prepared_defaults:
            return False
        if order.fetched is not None and not order.fetched.exists():
            return False
        if not await asyncio.to_thread(scratch.has_all_directories, self.layout, process.ref.owner):
            return False
        return bool(
            await run_in_dedicated_thread(temporary.empty_tmp_dir, self.layout.attempt_control_dir(process.ref), self.settings.launcher)
        )

    async def _prepare_shim_spec(self, process: ActiveProcess) -> ShimSpec | Exit:
        """Return a process's command, or the failure if the start is retried. Raises FetchError, LaunchError, TerminationRequested."""
        try:
            return await process.await_unless_terminated(self.preparer.prepare_shim_spec(process))
        except (FetchError, LaunchError) as error:
            self.counts["fetch_failures" if isinstance(error, FetchError) else "launch_failures"] += 1
            if isinstance(error, HostLaunchError) or not ends.should_retry_start(
                process, isinstance(error, TransientFetchError | TransientLaunchError)
            ):
                raise
            return Exit(error=str(error)[:4000], error_code=TRANSIENT, ended_ms=unix_time_ms())
        finally:
            self._report_missing_uploads(process, False)

    def _report_missing_uploads(self, process: ActiveProcess, missing: bool) -> None:
        if missing != bool(process.report.awaits_uploads):
            process.report = dataclasses.replace(process.report, awaits_uploads=missing or None, seq=0)
            self.on_report(process.report)

    async def _kill_survivors_and_wait(self, process: ActiveProcess) -> None:
        """Wait until no process of a serial or supervised driver remains, because the next run, attempt or driver starts afterwards."""
        if not (
            process.is_description_lost
            or process.is_supervised
            or (process.description and process.description.forbids_overlapping_attempts)
        ):
            return
        control, logged = process.run.control if process.run else self.layout.attempt_control_dir(process.ref), None
        while True:
            try:
                left = await run_in_dedicated_thread(
                    survivors.kill_surviving_processes, control, self.layout.process_work_dir(process.ref.owner, process.ref.number)
                )
            except OSError as error:
                left = str(error)
            if not left:
                return
            if left != logged:
                log.warning("event=waiting_for_processes process=%s remaining=%r", process.ref, logged := left)
            await asyncio.sleep(RETRY_S)

    async def _wait_for_adopted_run_exit(self, process: ActiveProcess) -> Exit | None:
        """If the process was started before the worker restarted, wait for it and return its exit. Return None if it never started."""
        attempt = self.layout.attempt_control_dir(process.ref)
        # A process that was started before the worker restarted may still be running although its files were deleted. Scan /proc to
        # restore the files. A newly launched process does not need this slow scan.
        if not self._attach_latest_run(process) and (process.adopted or attempt in self._live_at_startup):
            await self._restore_shim_files()
            self._attach_latest_run(process)
        if process.run is None:
            return None if has_launch_or_spec_file(attempt) else Exit(lost=DELETED, ended_ms=unix_time_ms())
        exit_ = await process.run.read_exit_or_start_monitoring() or await self._wait_for_exit_or_terminate(process, process.run)
        if exit_.error_code == NEVER_STARTED:
            log.info("event=never_started process=%s run=%d", process.ref, process.report.runs)
            return None
        return exit_

    def _attach_latest_run(self, process: ActiveProcess) -> bool:
        """Set `process.run` to the newest run directory. Return False if the current run has no directory."""
        runs = list_run_directories(self.layout.attempt_control_dir(process.ref))
        if not runs or runs[-1][0] < process.report.runs:
            return False
        number, _, control = runs[-1]
        # Take the run number (the count of starts) from the directory name. The report's number is too low if journal records were lost.
        process.report = dataclasses.replace(process.report, runs=number)
        process.run = Run(control, self.layout)
        return True

    async def _start_run_and_wait(self, process: ActiveProcess, order: ShimSpec) -> Exit:
        """Start one run and wait for its exit. A disk error is returned as an Exit with the error code UNWRITABLE."""
        attempt = self.layout.attempt_control_dir(process.ref)
        tries = [try_number for number, try_number, _ in list_run_directories(attempt) if number == process.report.runs]
        run = process.run = Run(attempt / f"{process.report.runs}-{max(tries, default=0) + 1}", self.layout)
        log.info("event=start process=%s run=%d", process.ref, process.report.runs)
        # Do not let a cancellation interrupt the start. The worker could otherwise lose track of a process that is half started.
        starting = asyncio.ensure_future(run.start(order, self._launcher))
        try:
            failed = await asyncio.shield(starting)
            self._prefork_shim()
        except OSError as error:
            return Exit(error=format_write_error(error, run.control), error_code=UNWRITABLE, ended_ms=unix_time_ms())
        if failed is not None and failed.error_code == UNWRITABLE:
            # The command could not start because the disk is not writable. Do not call `run.find`, which would wait until it can record
            # the failure on disk. A kill request would be delayed for just as long.
            return dataclasses.replace(failed, ended_ms=unix_time_ms())
        exit_ = await run.read_exit_or_start_monitoring() or await self._wait_for_exit_or_terminate(process, run)
        if failed is not None and exit_.error_code == NEVER_STARTED:
            return dataclasses.replace(exit_, error=failed.error, error_code=failed.error_code)
        return exit_

    async def _wait_for_exit_or_terminate(self, process: ActiveProcess, run: Run) -> Exit:
        """Wait for a started run to exit, and terminate it if a kill or stop request arrives."""
        if process.report.state == "LAUNCHING":
            process.report = dataclasses.replace(process.report, state="RUNNING", seq=0)
            self.on_report(process.report)
        ended = asyncio.ensure_future(run.wait_for_exit())
        requested = asyncio.ensure_future(process.ending.wait())
        try:
            await asyncio.wait((ended, requested), return_when=asyncio.FIRST_COMPLETED)
            return ended.result() if ended.done() else await self._terminate_run(process, run, ended)
        finally:
            ended.cancel()
            requested.cancel()

    async def _terminate_run(self, process: ActiveProcess, run: Run, ended: asyncio.Future[Exit] | None = None) -> Exit:
        """Terminate a running process. If it does not exit in time, kill its parent process (the shim).

        `ended` is the caller's `run.wait()` task, if there is one.
        """
        ended = ended or asyncio.ensure_future(run.wait_for_exit())
        try:
            run.terminate()
            await asyncio.wait((ended,), timeout=process.grace_period_s(self.settings.driver_terminate_timeout_s) + KILL_GRACE_S)
            if not ended.done():
                log.warning("event=shim_does_not_react process=%s action=killed", process.ref)
            # Without pidfd support, `kill` first verifies the pid in /proc, and sends nothing if that read fails. So repeat the call.
            while not ended.done():
                run.kill()
                await asyncio.wait((ended,), timeout=RETRY_S)
            return ended.result()
        finally:
            ended.cancel()

    async def _decide_restart(self, process: ActiveProcess, exit_: Exit) -> FinalState | Restart:
        """Decide whether to restart a process that has exited.

        A process that fails soon after its start may indicate a host problem, such as a full disk. The host is then checked first,
        so that the report to the leader can name the cause.
        """
        if exit_.error or (exit_.code and exit_.ended_ms - exit_.started_ms < LONG_RUN_S * 1000):
            await self.health.check_now()
        if exit_.lost:
            self.counts["lost"] += 1
            log.warning("event=lost process=%s run=%d why=%s", process.ref, process.report.runs, exit_.lost)
        return ends.decide_after_exit(process, exit_, self.health.why)

    def _report_restart(self, process: ActiveProcess, next_: Restart, exit_: Exit) -> None:
        log.info("event=exit process=%s run=%d how=%r again_in_s=%g", process.ref, process.report.runs, next_.message, next_.after_s)
        message = f"{next_.message}; restarting after {next_.after_s:g} s"
        process.report = dataclasses.replace(process.report, message=message, exit_code=exit_.code, backoff_s=next_.after_s)
        self.on_report(dataclasses.replace(process.report, seq=0))

    async def _wait_for_backoff_and_leader(self, seconds: float) -> None:
        await asyncio.sleep(seconds)
        await self.leader_contact.wait()

    async def _record_next_run(self, process: ActiveProcess, next_: Restart) -> None:
        """Write the journal entry for the next run, waiting if necessary until the disk is writable."""
        runs = process.report.runs + 1
        report = dataclasses.replace(process.report, runs=runs, started_ms=unix_time_ms(), exit_code=None, message="", backoff_s=None)
        process.report = await self._journal_and_report(report, next_.next_s)
        process.wait_s = next_.next_s
        self.counts["restarts"] += 1

    async def _wait_for_conflicting_processes(self, process: ActiveProcess) -> None:
        """Wait for conflicting processes on this worker to terminate.

        These are earlier launches of the same driver, and processes that still hold a GPU or other resource assigned to `process`.
        """
        for other in list(self.active.values()):
            if other.ref.kind == "driver" and other.ref.owner == process.ref.owner and other.ref.number < process.ref.number:
                await process.await_unless_terminated(other.over.wait())
            elif other is not process and other.run is not None and have_common_address(other.report.resources, process.report.resources):
                log.warning("event=resource_in_use process=%s by=%s", process.ref, other.ref)
                await process.await_unless_terminated(other.over.wait())

    async def _finalize_unstarted_process(self, process: ActiveProcess) -> None:
        """Handle a kill or stop request for a process that is not running, because it has not started yet or is waiting for a restart."""
        if process.end:
            await self._report_final_state_and_clean_up(process, "KILLED", process.end)
        elif process.is_supervised and process.report.message:  # The driver is waiting for a supervised restart.
            await self._report_final_state_and_clean_up(process, "RELAUNCHING", f"{process.stop} ({process.report.message})")
        elif self._for_good:
            await self._report_final_state_and_clean_up(process, ends.not_started_state(process.ref), process.stop)
        else:  # Record no final state. The worker then starts the process after its own restart.
            process.over.set()

    async def _report_final_state_and_clean_up(
        self, process: ActiveProcess, state: str, message: str, code: int | None = None, ended_ms: int = 0
    ) -> None:
        writes = await self._close_write_record(process)
        sample = self.sampler.usage.get(process.ref)
        usage = sample.without_live_measurements() if sample else None
        report = dataclasses.replace(
            process.report, state=state, message=message[:4000], exit_code=code, ended_ms=ended_ms or unix_time_ms(), seq=0, usage=usage
        )
        report = dataclasses.replace(report, writes=writes, backoff_s=None, evicted=(state == "RELAUNCHING" and bool(process.stop)) or None)
        log.info("event=over process=%s state=%s run=%d exit_code=%s why=%r", report.ref, state, report.runs, code, message[:500])
        process.report = report  # A leader that queries the process during the journal write must already see the final state.
        try:
            process.report = await self._journal_and_report(report)
        except Exception:  # The process has terminated, so its cores and memory must be released even without a journal entry.
            log.exception("event=exit_not_recorded process=%s", process.ref)
            self.finished.setdefault(process.ref, report)
            asyncio.get_running_loop().call_soon(self.on_report, report)
        self._cleaning.add(process.ref)
        self.active.pop(process.ref, None)
        process.over.set()
        if process.run is not None:
            process.run.close()
        delete_secret_files(self.layout.attempt_control_dir(process.ref))
        if process.needs_heartbeat_echo and self.contact.directory is not None:
            self.contact.remove_contact_file(process.ref)
        try:
            await self._remove_process_files(process)
        finally:
            self._cleaning.discard(process.ref)

    async def _remove_process_files(self, process: ActiveProcess) -> None:
        """Remove a terminated process's files, except its logs, its program's files and the files that its application needs."""
        await run_in_dedicated_thread(temporary.remove_tmp_dir, self.layout.attempt_control_dir(process.ref), self.settings.launcher)
        await run_in_dedicated_thread(staged_files_sweep.clean_up_terminated_process, self.layout, process.ref, self.settings.launcher)
        if process.ref.kind == "driver" and process.report.runs:  # A launched driver has scratch directories of its own.
            self._finished_apps.add(process.ref.owner)
        await self._remove_scratch_if_unused(process.ref.owner)
        if process.ref.kind == "executor" and process.run is not None:
            await self._clean_up_after_executor(process.ref, process.run_as)

    async def _clean_up_after_executor(self, ref: ProcessRef, run_as: RunAs | None) -> None:
        """Remove a terminated executor's files, except those that the shuffle service still serves."""
        shuffle = self.settings.shuffle
        if shuffle is None or not shuffle.clean or (self.settings.separate_users and run_as is None):
            return
        within = await asyncio.to_thread(scratch.recorded_directories, self.layout, ref.owner)
        if within:
            auth, unit = (
                security.auth_with_owner_secret(shuffle.auth, run_as),
                Unit(self.settings.launcher, run_as.account) if run_as else None,
            )
            served = await shuffle_files.clean_up_after_executor(shuffle.port, ref.owner, ref.number, within, shuffle.keep_rdds, auth, unit)
            await asyncio.to_thread(released_shuffles.record_block_directories, self.layout, ref, served)

    async def _journal_and_report(self, report: ProcessReport, wait_s: float = 0.0) -> ProcessReport:
        """Write a report to the journal, and then pass it to `on_report`.

        A failed write is retried until it succeeds. If the process has terminated, `on_report` is also called after the first failure,
        so that a full disk does not hide the exit from the leader.
        """
        reported = False
        while True:
            try:
                stored = await self.journal.append_report(report, wait_s)
                break
            except OSError as error:
                self._record_disk_error(error)
                if not reported and report.state not in ACTIVE:
                    reported = True
                    self.on_report(report)
                await asyncio.sleep(RETRY_S)
        self.problem = ""
        if stored.state not in ACTIVE:
            self.finished.pop(stored.ref, None)
            self.finished[stored.ref] = stored
            self._trim_process_history()
        self.on_report(stored)
        return stored

    def _record_disk_error(self, error: OSError) -> None:
        problem = f"{format_write_error(error, self.layout.control)}; the worker accepts no new work until the disk is writable"
        if problem != self.problem:
            self.problem = problem
            log.error("event=disk_problem why=%s", problem)

    def _trim_process_history(self) -> None:
        """Limit the history of terminated processes by dropping the oldest.

        A process is kept until the leader has acknowledged all its reports.
        """
        waiting = {entry.ref for entry in self.journal.unacknowledged_reports()}
        for kind, limit in (("driver", self.settings.retained_drivers), ("executor", self.settings.retained_executors)):
            mine = [ref for ref in self.finished if ref.kind == kind]
            if len(mine) <= limit:
                continue
            gone = [ref for ref in mine[: len(mine) - limit + limit // 10] if ref not in waiting]
            for ref in gone:
                del self.finished[ref]
                self._display_fields.pop(ref.owner, None)
            if gone:
                task = asyncio.ensure_future(self.journal.remove_process_records(gone))
                task.add_done_callback(lambda done: done.cancelled() or done.exception())

    def _load_launch_file(self, process: ActiveProcess) -> None:
        """Load a process's description from launch.json. If the file is missing or corrupt, the process cannot be restarted."""
        with contextlib.suppress(OSError, ValueError, KeyError, TypeError):
            body = read_json(self.layout.attempt_control_dir(process.ref) / "launch.json")
            if not self._seal or ("seal" in body and body["seal"] == self._seal):
                restore_from_launch_file(process, body)
