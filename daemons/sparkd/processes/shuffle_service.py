"""Run org.apache.spark.deploy.ExternalShuffleService in a separate JVM, for workers that were started manually.

Apache's Worker embeds this service. sparkd starts it before the first executor that needs it, unless its port is already served, for
example by the unit from site.yml or by sbin/start-shuffle-service.sh. The service runs under a shim, so it survives a worker restart.
"""

from __future__ import annotations

import asyncio
import json
import logging
import shutil
import time
from collections.abc import Mapping, Sequence

from ..config import files as config_files
from ..config import values as v
from ..rpc.spark.auth_settings import auth_properties
from ..rpc.spark.messages import Command
from ..settings import ShuffleSettings
from .disk.shuffle_files import is_service_listening
from .files import Layout
from .launching import java
from .launching.launch import MODULE_OPTIONS
from .runs import Run, ShimSpec, write_private_files
from .supervise import describe_exit

log = logging.getLogger(__name__)

CLASS = "org.apache.spark.deploy.ExternalShuffleService"
START_S = 120.0  # Startup timeout, long enough for a JVM on a busy host.
POLL_S = 0.1
RESTART_DELAY_S = 5.0  # Delay before the service is restarted after an exit.
TERMINATE_S = 10.0
LOG_BYTES, LOG_KEEP = 16 * 1024 * 1024, 2
AUTH_FILE = "auth.json"  # A private file with the authentication settings that the service was started with.


class ShuffleService:
    """The supervisor of the shuffle service. At most one service runs per work directory."""

    def __init__(self, settings: ShuffleSettings, layout: Layout) -> None:
        """Store the settings. Call `adopt_running_service` before any other method."""
        self._settings = settings
        self._auth = auth_properties(settings.auth)
        self._home = layout.control / "shuffle"
        self._run: Run | None = None
        self._watching: asyncio.Task[None] | None = None
        self._one_at_a_time = asyncio.Lock()
        self._order: ShimSpec | None = None

    async def adopt_running_service(self) -> None:
        """Adopt the service that a previous worker started, if it is still running."""
        last = max(self._list_run_numbers(), default=0)
        if last:
            run = Run(self._home / str(last))
            if await run.read_exit_or_start_monitoring() is None:
                self._order = self._order or await asyncio.to_thread(run.read_shim_spec)
                self._start_monitoring(run)

    async def ensure_running(self, spark_home: str, environment: Mapping[str, str], local_dirs: Sequence[str]) -> None:
        """Start the shuffle service if necessary, and wait until it listens.

        A failure is only logged. The executor that needs the service then fails to connect and reports its own error.
        """
        if not self._settings.start:
            return
        async with self._one_at_a_time:
            if self._run is None:
                await self.adopt_running_service()  # An executor launch that was cancelled may already have started the service.
            if self._order is not None and await asyncio.to_thread(self._has_auth_changed):
                # The service was adopted from a worker with another secret or cipher, so new executors could not connect to it.
                log.info("event=shuffle_service_stopping why=the authentication settings have changed")
                await self.stop()
                self._order = None
            if self._run is None and not await is_service_listening(self._settings.port):
                try:
                    self._order = await asyncio.to_thread(self._prepare_shim_spec, spark_home, environment, local_dirs)
                    await self._start(self._order)
                except (OSError, java.JavaError, config_files.FileProblem) as error:
                    log.error("event=no_shuffle_service why=%s", error)
            until = time.monotonic() + START_S
            while self._run is not None and time.monotonic() < until and not await is_service_listening(self._settings.port):
                await asyncio.sleep(POLL_S)

    async def stop(self) -> None:
        """Terminate the service when the worker shuts down."""
        await self.stop_monitoring()
        last = max(self._list_run_numbers(), default=0)
        run = Run(self._home / str(last))
        if last and await run.read_exit_or_start_monitoring() is None:
            run.terminate()
            await asyncio.wait({asyncio.ensure_future(run.wait_for_exit())}, timeout=TERMINATE_S + 1)
            run.close()

    async def stop_monitoring(self) -> None:
        """Stop monitoring the service and leave it running."""
        if self._watching is not None:
            self._watching.cancel()
            await asyncio.wait({self._watching})
        if self._run is not None:
            self._run.close()
        self._run = self._watching = None

    def _has_auth_changed(self) -> bool:
        """Return whether the service was started with other authentication settings. An unreadable file counts as unchanged."""
        try:
            return bool(json.loads((self._home / AUTH_FILE).read_text()) != self._auth)
        except FileNotFoundError:  # Stored by 0.2.0 or earlier: a running service without this file, and without authentication.
            return bool(self._auth)
        except (OSError, ValueError):
            return False

    def _list_run_numbers(self) -> list[int]:
        return [int(path.name) for path in self._home.glob("*") if path.name.isdigit()]

    def _prepare_shim_spec(self, spark_home: str, environment: Mapping[str, str], local_dirs: Sequence[str]) -> ShimSpec:
        """Return the launch spec of the service. Raises OSError, JavaError, FileProblem."""
        database = self._home / "db"  # Stores executor registrations, so that a restarted service can still serve their files.
        database.mkdir(mode=0o700, parents=True, exist_ok=True)
        given, others = config_files.parse_java_options(environment.get("SPARK_SHUFFLE_OPTS", ""), "SPARK_SHUFFLE_OPTS")
        properties = {"spark.shuffle.service.db.enabled": "true", "spark.local.dir": str(database)} | dict(self._settings.properties)
        properties |= {name: text for name, (text, _) in given.items()} | {"spark.shuffle.service.port": str(self._settings.port)}
        properties |= self._auth
        options = (*MODULE_OPTIONS, *others, *(f"-D{name}={text}" for name, text in properties.items()))
        # The service rejects executors whose directories are outside SPARK_LOCAL_DIRS (LocalDirValidator).
        own = {name: text for name, text in environment.items() if name != "SPARK_EXECUTOR_DIRS"}
        own["SPARK_LOCAL_DIRS"] = ",".join(local_dirs)
        try:
            memory = v.parse_memory_mb(environment.get("SPARK_DAEMON_MEMORY") or "1g")
        except ValueError:
            memory = 1024
        argv, files = java.build_command_line(Command(CLASS, (), java_opts=options), memory, spark_home, own, str(self._home))
        write_private_files(self._home, {**files, AUTH_FILE: json.dumps(self._auth)})
        return ShimSpec(argv, own, self._home, LOG_BYTES, LOG_KEEP, TERMINATE_S)

    async def _start(self, order: ShimSpec) -> None:
        """Remove old run directories and start the service. Raises OSError."""
        await self.stop_monitoring()
        *ended, last = sorted((0, *self._list_run_numbers()))
        for number in ended:
            await asyncio.to_thread(shutil.rmtree, self._home / str(number), ignore_errors=True)
        run = Run(self._home / str(last + 1))
        failed = await run.start(order)
        if failed is not None:
            raise OSError(failed.error)
        if await run.read_exit_or_start_monitoring() is None:
            log.info("event=shuffle_service_started port=%d log=%s", self._settings.port, self._home / "stderr")
            self._start_monitoring(run)

    def _start_monitoring(self, run: Run) -> None:
        self._run = run
        self._watching = asyncio.create_task(self._restart_after_exit(run), name="shuffle service")

    async def _restart_after_exit(self, run: Run) -> None:
        """Restart the service after it exits, because running executors depend on it."""
        exit_ = await run.wait_for_exit()
        self._run = None
        log.warning("event=shuffle_service_ended how=%r log=%s", describe_exit(exit_), self._home / "stderr")
        await asyncio.sleep(RESTART_DELAY_S)
        order = self._order
        if order is None or await is_service_listening(self._settings.port):
            return  # The next executor launch starts the service if it is still needed.
        self._watching = None  # `_watching` is the current task. Clear it, or `_start` below would cancel this task.
        try:
            async with self._one_at_a_time:
                if self._run is None:  # An executor launch may have started the service in the meantime.
                    await self._start(order)
        except OSError as error:
            log.error("event=no_shuffle_service why=%s", error)
