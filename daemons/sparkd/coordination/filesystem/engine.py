"""Engine for recovery mode FILESYSTEM. The masters share a directory, and the master that holds its lock is the leader.

    lock       The lock file (files.Lock).
    cluster    The cluster id and epoch floor.
    epoch      The last epoch number, incremented under the lock.
    leader     The leader's address, for standbys. Rewritten every second.
    successor  An empty file with which a standby requests the lock from a stale leader. Each election deletes it.
    standbys/  Each standby's address, for the other masters. See standbys.py.
    records/<kind>/<id>, journal-<epoch>-<n>, set-aside/   See directory.py.

All masters must use the same directory, on a file system with working locks (a local disk on one host, or NFSv4). Masters that use separate
directories cannot detect each other. A master that holds the lock stops with an error if it detects that locks do not work. The symptom is
that another master increments the epoch or keeps updating the leader file.

The leader may act only for a limited time, its lease, after it last verified the lock and the epoch. If the file system hangs or the
process is paused, the lease expires and the master suspends its leadership.
"""

from __future__ import annotations

import asyncio
import errno
import json
import logging
import os
import threading
import time
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import TypeVar

from ...core.effects import Write
from ...core.values import Epoch
from ...settings import RecoverySettings
from ...util.clock import seconds_since_boot
from ...util.tasks import restart_on_error
from .. import files, lease
from ..api import Listener, Loaded, MasterAddress, Misconfigured, NotLeader, OutcomeUnknown, StoreUnavailable
from ..counter import Counter
from ..leadership import LeasedEngine, Term
from ..waiting import wait_until_set
from ..zookeeper import latch_record
from .directory import RecoveryDirectory
from .standbys import Standbys

log = logging.getLogger(__name__)
T = TypeVar("T")
POLL_S = 0.1
BEAT_S = 1.0
#: The equivalent of ZooKeeper's session timeout, in seconds. A leader may act for 0.75 times this value after it last verified its lock.
SESSION_S = 4.0
#: A leader file that was modified within this many seconds may belong to a running leader.
FRESH_S = 10.0
QUIET_S = 5.0
#: A stale leader releases the lock for this many seconds, so that a standby can take it.
YIELD_S = 2.0
LEADER_LIMIT = 16 * 1024
#: Files that distinguish a cluster's directory from an empty mount point. The Ansible roles create the second file.
MARKERS = ("cluster", ".spark-ha-recovery")


class FilesystemEngine(LeasedEngine[Term]):
    """Coordination engine on a shared directory. Disk operations run in order on a dedicated thread."""

    def __init__(self, settings: RecoverySettings, clock: Callable[[], float] = seconds_since_boot) -> None:
        if settings.directory is None or not settings.directory.is_absolute():
            raise Misconfigured(
                f"spark.deploy.recoveryDirectory={str(settings.directory or '')!r}: recoveryMode FILESYSTEM needs an absolute path"
            )
        self.path: Path = settings.directory
        super().__init__(str(self.path), clock)
        self.counter = Counter(self.path, "spark.deploy.recoveryDirectory")
        self._worker: files.IoThread | None = None
        self._task: asyncio.Task[None] | None = None
        self._standbys_task: asyncio.Task[None] | None = None
        self._store: RecoveryDirectory | None = None
        self._ending: RecoveryDirectory | None = None  # The previous store, until the I/O thread has closed it.
        self._writing: threading.Thread | None = None
        self._written = False
        self._stopped = asyncio.Event()
        self._saw_lock_held = False
        self._checked = False
        self._stale = False
        self._withdrawn = False
        self._successor_file = self.path / "successor"
        self._successor_waits = False
        self._standbys = Standbys(self.path / "standbys", clock)
        self._markers: set[str] = set()
        self._commits = self._beats = 0
        self._last_commit_ms = 0.0
        self._last_commit_at = 0.0
        self._problem = ""
        self._boot = latch_record.read_boot_id()

    # --- the interface ------------------------------------------------------------------------------------------------

    async def start(self, me: MasterAddress, listener: Listener) -> None:
        """Join the election. Raises Misconfigured."""
        self._me, self._listener = me, listener
        self._worker = files.IoThread("sparkd-recovery-directory")
        self._task = asyncio.create_task(restart_on_error(self._run_election_loop))
        self._standbys_task = asyncio.create_task(restart_on_error(self._maintain_standby_files))

    async def load(self) -> Loaded:
        """Read all records."""
        term = self._require_leadership()
        store = self._create_store(term.epoch)
        before, self._store = self._store, None
        if before is not None:
            before.stopping.set()
            self._ending = before

        def close_previous_and_load() -> Loaded:
            self._close_previous_store()
            return store.load_records()

        try:
            loaded = await self._run_on_io_thread(term, close_previous_and_load)
        except OSError as error:
            raise StoreUnavailable(f"{self.path}: {error.strerror}: {error.filename}") from None
        self._require_active_term(term)
        self._store = store
        return loaded

    async def commit(self, batch: Sequence[Write], request_id: str) -> None:
        """Store a batch with one append to the journal."""
        term, store = self._require_leadership(), self._store
        if store is None:
            store = self._store = self._create_store(term.epoch)
        puts = store.known.encode_writes(batch)
        began = self.clock()

        def append_if_still_leader() -> bool:
            if not self.counter.is_still_leader(term.epoch):
                return False
            store.append_to_journal(puts, request_id)
            try:
                return self.counter.is_still_leader(term.epoch)
            except OSError as error:
                raise OutcomeUnknown(f"cannot check the lock in {self.path} after a write: {error.strerror}") from None

        try:
            stored = await self._run_on_io_thread(term, append_if_still_leader)
        except OSError as error:
            raise StoreUnavailable(f"cannot write to {self.path}: {error.strerror}") from None
        if not stored:
            self._handle_lost_lock(term)
        self._require_active_term(term, ignore_lease=True)
        self._extend_lease(began, lease.lease_length_s(SESSION_S))
        self._commits += 1
        self._last_commit_at = self.clock()
        self._last_commit_ms = (self._last_commit_at - began) * 1000

    async def step_down(self) -> None:
        """Give up leadership and release the lock."""
        self._stopped.set()
        led = self._term is not None
        self._end_leadership("stepping down")
        if self._worker is not None:
            jobs = [asyncio.ensure_future(self._worker.run_on_io_thread(lambda: self._release_leader_lock(led)))]
            if self._task is not None:
                jobs.append(asyncio.ensure_future(self._task))
            await asyncio.wait(jobs, timeout=1.5)

    async def close(self) -> None:
        """Step down and stop the I/O thread."""
        await self.step_down()
        for task in (self._task, self._standbys_task):
            if task is not None:
                task.cancel()
        if self._worker is not None:
            self._worker.stop_thread()
            self._worker = None

    def set_stale(self, stale: bool) -> None:
        """Record whether this master missed a key rotation."""
        self._stale = stale

    def set_withdrawn(self, withdrawn: bool) -> None:
        """Stop or resume competing for the lock."""
        self._withdrawn = withdrawn

    def masters(self) -> tuple[MasterAddress, ...]:
        """Return the leader, this master and the other standbys."""
        masters: dict[str, MasterAddress] = {}
        for master in filter(None, (self._leader, self._me, *self._standbys.running_standbys)):
            masters.setdefault(master.url, master)
        return tuple(masters.values())

    def describe(self) -> dict[str, object]:
        """Return the engine's status fields."""
        return {
            "engine": "FILESYSTEM",
            "connected": not self._problem,
            **({"trouble": self._problem} if self._problem else {}),
            "latch": str(self.counter.lock.path) if self._term else "",
            "session": "",
            "masters": [master.url for master in self.masters()],
            **self._term_status_fields(),
            "commits": self._commits,
            "last_commit_ms": round(self._last_commit_ms, 3),
        }

    # --- leadership ---------------------------------------------------------------------------------------------------

    async def _run_on_io_thread(self, term: Term, function: Callable[[], T]) -> T:
        """Run a function on the I/O thread. Raises NotLeader if this master loses leadership first, or OSError."""
        if self._worker is None:
            raise NotLeader("the engine is closed")
        return await self._await_while_leader(term, self._worker.run_on_io_thread(function))

    def _create_store(self, epoch: Epoch) -> RecoveryDirectory:
        return RecoveryDirectory(self.path, epoch.number, partial(self.counter.is_still_leader, epoch))

    def _end_leadership(self, why: str) -> None:
        store, self._store = self._store, None
        if store is not None:
            store.stopping.set()
            self._ending = store
        super()._end_leadership(why)

    def _handle_lost_lock(self, term: Term) -> None:
        """Stop the engine because locking has failed: another master was elected, or the lock file was deleted or replaced."""
        if self._term is not term:
            return
        error = Misconfigured(
            f"locking failed in {self.path}: another master became leader while this master held the lock, or the lock file was deleted. "
            "spark.deploy.recoveryDirectory must be one directory for all masters, on a file system with working locks (local, NFSv4)"
        )
        self._report_misconfiguration(error)

    def _report_misconfiguration(self, error: Misconfigured) -> None:
        self._stopped.set()
        super()._report_misconfiguration(error)

    def _release_leader_lock(self, led: bool) -> None:
        """Close the store, remove the leader file and release the lock. Runs on the I/O thread."""
        self._close_previous_store()
        if led:
            current = read_leader_file(self.path)
            if current is not None and current[1] == self._process_identity():
                (self.path / "leader").unlink(missing_ok=True)
        self.counter.lock.release_lock()

    def _close_previous_store(self) -> None:
        """Wait for a running checkpoint, then close the previous `RecoveryDirectory` object. Runs on the I/O thread."""
        store, self._ending = self._ending, None
        if self._writing is not None:
            self._writing.join()
            self._writing = None
        if store is not None:
            store.close_journal()

    # --- the loop -----------------------------------------------------------------------------------------------------

    async def _run_election_loop(self) -> None:
        worker = self._worker
        if worker is None:
            return
        polled_at = float("-inf")
        while not self._stopped.is_set():
            term = self._term
            sent = self.clock()
            try:
                if term is None:
                    elected = None if self._withdrawn else await worker.run_on_io_thread(self._try_to_become_leader)
                    if elected is not None and not self._stopped.is_set():
                        self._begin_term(Term(elected), sent, lease.lease_length_s(SESSION_S))
                        self._report_leader_change(self._me)
                    elif self.clock() - polled_at >= 0.5 and not self._stopped.is_set():
                        polled_at = self.clock()
                        await self._poll_leader_file(worker)
                else:
                    job = asyncio.ensure_future(worker.run_on_io_thread(partial(self._run_leader_heartbeat, term.epoch)))
                    while not job.done() and self._term is term:
                        await asyncio.wait([job], timeout=max(0.01, min(0.25, self.lease_left_s())))
                        self._suspend_if_lease_expired()
                    if self._term is term and not job.result():
                        self._handle_lost_lock(term)
                    elif self._term is term:
                        self._extend_lease(sent, lease.lease_length_s(SESSION_S))
                        await self._step_down_if_stale_or_withdrawn(worker)
                self._problem = ""
            except Misconfigured as error:
                self._report_misconfiguration(error)
                return
            except OSError as error:
                why = f"{error.strerror}: {error.filename or self.path}"
                if why != self._problem:
                    self._problem = why
                    log.warning("event=waiting_for_directory why=%r", why)
                self._suspend_if_lease_expired()
            await wait_until_set(self._stopped, POLL_S if self._term is None else BEAT_S * 0.5)
            self._suspend_if_lease_expired()

    async def _poll_leader_file(self, worker: files.IoThread) -> None:
        """Read the leader file as a standby, and request the lock if only the leader is stale."""
        found = await worker.run_on_io_thread(partial(read_leader_file, self.path))
        leader = found[0] if found else None
        self._report_leader_change(leader)
        if leader is not None and leader.stale and not self._stale and not self._withdrawn:
            await worker.run_on_io_thread(self._successor_file.touch)

    async def _maintain_standby_files(self) -> None:
        """Update the standbys' files on a separate thread, so that a slow file delays no lease, commit or election."""

        def update_standby_files(is_standby: bool) -> None:
            if os.path.lexists(self.path / "leader"):  # Without that file, the directory may be an empty mount point.
                self._standbys.sync_address_files(self._me, is_standby)

        thread = files.IoThread("sparkd-standbys")
        try:
            while not self._stopped.is_set():
                await thread.run_on_io_thread(partial(update_standby_files, self._term is None and not self._withdrawn))
                await wait_until_set(self._stopped, BEAT_S * 0.5)
        finally:
            thread.stop_thread()

    async def _step_down_if_stale_or_withdrawn(self, worker: files.IoThread) -> None:
        """Release the lock for YIELD_S seconds if this leader has withdrawn, or is stale and a standby has requested the lock."""
        if self._withdrawn:
            self._end_leadership("this master has withdrawn from the election")
        elif self._successor_waits:
            self._end_leadership("this master missed a key rotation, and another master can lead")
        else:
            return
        self._report_leader_change(None)
        await worker.run_on_io_thread(partial(self._release_leader_lock, led=True))
        await wait_until_set(self._stopped, YIELD_S)

    # --- run on the I/O thread ----------------------------------------------------------------------------------------

    def _process_identity(self) -> str:
        return f"{self._boot} {os.getpid()} {id(self)}"

    def _try_to_become_leader(self) -> Epoch | None:
        """Try to take the lock and increment the epoch number. Raises Misconfigured, OSError."""
        self._check_directory_mounted()
        self.counter.create_directory()
        if not self.counter.lock.try_acquire_lock():
            self._saw_lock_held = True
            return None
        try:
            if not self._saw_lock_held and not self._checked:
                self._check_no_other_leader()
            self._checked = True
            self._successor_file.unlink(missing_ok=True)
            epoch = self.counter.increment_epoch()
            self._write_leader_file()
        except BaseException:
            self.counter.lock.release_lock()
            raise
        return epoch

    def _check_directory_mounted(self) -> None:
        """Raise OSError if the cluster's files were in the recovery directory earlier and are now missing.

        This happens if the file system is unmounted. Without this check, a standby would start a new cluster in the empty mount point.
        """
        present = {name for name in MARKERS if os.path.lexists(self.path / name)}
        self._markers |= present
        if present != self._markers:
            raise OSError(errno.ENOENT, "the cluster's files are missing; mount the recovery directory again", str(self.path))

    def _check_no_other_leader(self) -> None:
        """Check that no other host is still the leader after this master has acquired the lock.

        A running leader rewrites the leader file every second. If another host wrote that file recently, watch it for a few seconds. A
        change means that the file system's locks do not work, and raises Misconfigured. Also raises OSError.
        """
        first = read_leader_file(self.path)
        if first is None or first[1].split(" ")[0] == self._boot or time.time() - (self.path / "leader").stat().st_mtime > FRESH_S:
            return
        end = time.monotonic() + 2.5 * BEAT_S
        while time.monotonic() < end and not self._stopped.is_set():
            time.sleep(0.1)
            now = read_leader_file(self.path)
            if now is not None and now[1:] != first[1:]:
                raise Misconfigured(
                    f"locking failed in {self.path}: this master acquired the lock while {now[0].url} is still the leader. "
                    "spark.deploy.recoveryDirectory needs a file system with working locks (local, NFSv4)"
                )

    def _run_leader_heartbeat(self, epoch: Epoch) -> bool:
        """Verify the lock and epoch, refresh the leader file, and start or finish a checkpoint. Return False if leadership is lost."""
        if not self.counter.is_still_leader(epoch):
            return False
        self._successor_waits = self._stale and self._successor_file.exists()
        self._beats += 1
        if self._beats % 2 == 0:
            try:
                self._write_leader_file()
            except OSError as error:  # With a full or read-only disk, commits fail but this master remains the leader.
                log.debug("event=leader_not_written why=%r", error.strerror)
        store = self._store
        if store is not None and self._writing is None and store.is_checkpoint_due(self.clock() - self._last_commit_at > QUIET_S):
            store.begin_checkpoint()
            self._writing = threading.Thread(target=self._run_checkpoint, args=(store,), name="sparkd-record-files", daemon=True)
            self._writing.start()
        elif store is not None and self._writing is not None and not self._writing.is_alive():
            self._writing = None
            store.finish_checkpoint(self._written)
        return True

    def _run_checkpoint(self, store: RecoveryDirectory) -> None:
        """Run a checkpoint. It has its own thread because it can take long and must not block commits."""
        try:
            store.write_checkpoint()
        except (OSError, Misconfigured) as error:
            self._written = False
            if not isinstance(error, InterruptedError):
                log.warning("event=records_not_written why=%r", str(error))
        else:
            self._written = True

    def _write_leader_file(self) -> None:
        me = self._me
        fields = {
            "host": me.host,
            "port": me.port,
            "web_ui": me.web_ui,
            "rest": me.rest,
            "owner": self._process_identity(),
            "beat": self._beats,
        }
        if self._stale:
            fields["stale"] = True
        files.replace_atomically(self.path / "leader", json.dumps(fields).encode() + b"\n", durable=False)


def read_leader_file(path: Path) -> tuple[MasterAddress, str, int] | None:
    """Return the address, process identity and heartbeat count from the leader file, or None if it is missing or invalid.

    Raises OSError.
    """
    raw = files.read_with_limit(path / "leader", LEADER_LIMIT)
    try:
        value = json.loads(raw or b"")
        host, web_ui, rest, owner = (value[name] for name in ("host", "web_ui", "rest", "owner"))
        port, beat = value["port"], value["beat"]
    except (ValueError, TypeError, KeyError, RecursionError):
        return None
    if not all(isinstance(text, str) for text in (host, web_ui, rest, owner)) or not isinstance(port, int) or not isinstance(beat, int):
        return None
    return MasterAddress(host, port, web_ui, rest, stale=value.get("stale") is True), owner, beat
