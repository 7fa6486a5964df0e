"""The leader's cache of job progress, and GET /sparkd/v1/progress.

A driver is queried only when a client requests its job's progress. The query runs in the background, and its result stays in memory.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence
from dataclasses import asdict, dataclass, replace
from functools import partial
from urllib.parse import urlencode

from aiohttp import web

from ..core.cluster import Cluster
from ..core.entities import Application
from ..core.job_progress import MAX_JOBS, JobProgress, merge_stages
from ..core.states import ExecutorState
from ..core.values import Json
from ..settings import TlsFiles
from ..util.clock import unix_time_ms
from ..util.tasks import Tasks
from .interfaces import MasterInterface
from .proxy.status_api import fetch_stages
from .responses import BadBody

#: Seconds between the starts of a cache's fetches. Frozen drivers would use up a limit on concurrent fetches, but do not affect a rate.
START_INTERVAL_S = 0.02
#: Seconds after which a result is too old to show.
EXPIRY_S = 30.0
#: A younger application is not queried. Its status API may not be ready, and a short job should not spend CPU time on loading that API.
MIN_AGE_MS = 5000


@dataclass(frozen=True, slots=True)
class _Result:
    progress: JobProgress
    fetched_s: float


def _is_recently_registered(application: Application) -> bool:
    return abs(unix_time_ms() - application.registered_ms) < MIN_AGE_MS


class ProgressCache:
    """Holds the stages of recently viewed applications. Callers must pass only applications that their client may see."""

    def __init__(
        self, fetch: Callable[[Application], Awaitable[JobProgress]], refresh_s: float, now_s: Callable[[], float] = time.monotonic
    ) -> None:
        self._fetch = fetch
        self._refresh_s = refresh_s
        self._now_s = now_s
        self._results: dict[str, _Result] = {}
        self._fetches: dict[str, asyncio.Task[None]] = {}
        self._start_lock = asyncio.Lock()
        self._tasks = Tasks("progress")

    def get_cached_progress(self, application: Application) -> JobProgress | None:
        """Return the cached stages with the current number of executors, or None if the application has ended."""
        if application.state.is_final:
            return None
        executors = sum(executor.state is ExecutorState.RUNNING for executor in application.executors.values())
        if not application.description.web_ui:
            return JobProgress(executors, problem="Spark's UI is off")
        if self._now_s() - self._last_fetch_time_s(application) < EXPIRY_S:
            return replace(self._results[application.id].progress, executors=executors)
        return JobProgress(executors, pending=True)

    def start_fetches(self, applications: Iterable[Application], limit: int = MAX_JOBS) -> None:
        """Start up to `limit` fetches. Missing and old results come first, so repeated calls update all the applications."""
        oldest_s = self._now_s() - EXPIRY_S
        self._results = {app_id: result for app_id, result in self._results.items() if result.fetched_s > oldest_s}
        outdated = {application.id: application for application in applications if self._needs_fetch(application)}
        for application in sorted(outdated.values(), key=self._last_fetch_time_s)[:limit]:
            self._fetches[application.id] = self._tasks.spawn(self._fetch_and_cache(application))

    async def fetch_and_wait(self, applications: Collection[Application], wait_s: float) -> None:
        """Call `start_fetches`, and wait up to `wait_s` for the results."""
        self.start_fetches(applications)
        fetches = [self._fetches[application.id] for application in applications if application.id in self._fetches]
        if fetches and wait_s:
            await asyncio.wait(fetches, timeout=wait_s)

    def close(self) -> None:
        """Cancel the unfinished fetches."""
        self._tasks.cancel_all()

    def _last_fetch_time_s(self, application: Application) -> float:
        result = self._results.get(application.id)
        return result.fetched_s if result else -math.inf

    def _needs_fetch(self, application: Application) -> bool:
        if not application.description.web_ui or application.state.is_final or _is_recently_registered(application):
            return False
        return application.id not in self._fetches and self._now_s() - self._last_fetch_time_s(application) >= self._refresh_s

    async def _fetch_and_cache(self, application: Application) -> None:
        try:
            async with self._start_lock:
                await asyncio.sleep(START_INTERVAL_S)
            progress = await self._fetch(application)
            self._results[application.id] = _Result(progress, self._now_s())
        finally:
            del self._fetches[application.id]


async def _fetch_running_stages(tls: TlsFiles | None, application: Application) -> JobProgress:
    return await fetch_stages(tls, application, ["active"])


async def _fetch_recent_and_running_stages(tls: TlsFiles | None, application: Application) -> JobProgress:
    """Return the newest started stages, and the running stages even if they are older."""
    newest = await fetch_stages(tls, application, ["active", "complete", "failed"])
    if not newest.truncated:
        return newest
    return merge_stages(newest, await _fetch_running_stages(tls, application))


class ProgressSource:
    """One cache for each use, so that a long list cannot delay the progress of a followed job.

    rows: the running stages, for lists of jobs. job: the running stages of one job. timeline: also its newest ended stages.
    """

    def __init__(self, daemon: MasterInterface) -> None:
        self._daemon = daemon
        tls = daemon.settings.web.tls
        self.rows = ProgressCache(partial(_fetch_running_stages, tls), refresh_s=10.0)
        self.job = ProgressCache(partial(_fetch_running_stages, tls), refresh_s=1.0)
        self.timeline = ProgressCache(partial(_fetch_recent_and_running_stages, tls), refresh_s=5.0)

    async def close(self, _: web.Application) -> None:
        """Cancel the unfinished fetches."""
        for cache in (self.rows, self.job, self.timeline):
            cache.close()

    async def fetch_progress_json(self, cluster: Cluster, ids: Sequence[str], wait_s: float) -> Json:
        """Return the body of GET progress. `cluster` is the client's view of the cluster. Raises BadBody."""
        if not 1 <= len(ids) <= MAX_JOBS:
            raise BadBody(400, f"The request has {len(ids)} id parameters. Pass from 1 to {MAX_JOBS} driver or application ids.")
        known = [job_id for job_id in ids if cluster.find_driver(job_id) or cluster.find_application(job_id)]
        applications = _find_active_applications(cluster, known)
        cache = self.job if len(ids) == 1 else self.rows
        await cache.fetch_and_wait(applications.values(), wait_s)
        jobs: dict[str, Json] = {}
        for job_id in known:
            progress = _progress_json(cache, applications[job_id]) if job_id in applications else None
            jobs[job_id] = {"url": self._job_page_url(cluster, job_id), "progress": progress}
        return {"jobs": jobs}

    def _job_page_url(self, cluster: Cluster, job_id: str) -> str:
        public_url = self._daemon.settings.web.proxy or ""
        base = public_url if "://" in public_url else self._daemon.address().web_ui
        if cluster.find_driver(job_id):
            return f"{base}/driver/?{urlencode({'driverId': job_id})}"
        return f"{base}/app/?{urlencode({'appId': job_id})}"


def _find_active_applications(cluster: Cluster, ids: Sequence[str]) -> dict[str, Application]:
    """Return the active application for each id that has one. For an active driver, this is its newest application."""
    active = cluster.applications
    applications = {job_id: active[job_id] for job_id in ids if job_id in active}
    drivers = cluster.drivers  # A client's view builds this mapping on each access.
    driver_ids = {job_id for job_id in ids if job_id in drivers}
    started = [application for application in active.values() if application.description.driver_id in driver_ids]
    for application in sorted(started, key=lambda application: application.number):
        applications[application.description.driver_id] = application
    return applications


def _progress_json(cache: ProgressCache, application: Application) -> Json:
    progress = cache.get_cached_progress(application)
    if progress is None:
        return None
    return {
        "application": application.id,
        "brief": progress.short_progress_text,
        "summary": progress.progress_summary_line,
        **asdict(progress),
    }


PROGRESS = web.AppKey("progress", ProgressSource)


def get_or_create_progress_source(app: web.Application, daemon: MasterInterface) -> ProgressSource:
    """Return the server's progress source. Creates the source if the server has none yet."""
    if PROGRESS not in app:
        app[PROGRESS] = ProgressSource(daemon)
        app.on_cleanup.append(app[PROGRESS].close)
    return app[PROGRESS]
