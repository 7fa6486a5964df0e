"""The watcher: a process on the controller that holds the cluster lock for as long as ansible-playbook runs."""

import json
import os
import signal
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.errors import AnsibleActionFail
from ansible.utils.display import Display

from ...module_utils import atomic_files
from ..preflight import access_advice
from . import processes, rules
from .client import Acquired, Blocked, Inherited, LockClient, LockLostError
from .rules import Holder

COMMAND_TIMEOUT_S = 30
RETRY_S = 3

display = Display()


@dataclass(frozen=True)
class LockHost:
    """A lock file's path, and a function that runs a shell command on its host and returns the output."""

    path: str
    execute: Callable[[str], str]


def confirm_lock_is_held() -> bool:
    """Return True if this playbook run holds the cluster lock, and False if it never acquired the lock. Fail if the lock may be lost.

    Action plugins call this immediately before they restart a service. It only reads the local status file of the watcher, the background
    process that renews the lock. The watcher itself cannot detect a lost lock while the hosts that store the lock are unreachable.
    This function therefore also fails if the last successful renewal is too old.
    """
    deadline = time.monotonic() + 2 * COMMAND_TIMEOUT_S
    while _status_file().exists():
        status = json.loads(_status_file().read_text())
        if status["lost"]:
            raise AnsibleActionFail(status["lost"])
        age_s = processes.boot_clock_s() - status["confirmed"]
        if rules.is_recently_renewed(age_s, status["expiry_s"]):
            return True
        if time.monotonic() > deadline:
            raise AnsibleActionFail(
                f"The cluster lock was last renewed {age_s:.0f} s ago (lock_expiry_s is {status['expiry_s']}), so another run may hold "
                "it now. Check that the master and ZooKeeper hosts are reachable, and run the playbook again."
            )
        time.sleep(processes.POLL_S)
    return False


def start_watcher(holder: Holder, hosts: Mapping[str, LockHost], wait_s: int, force: bool) -> dict[str, Any]:
    """Start the watcher, and return the task's result once the watcher has acquired the lock or has failed to."""
    _pid, reader = processes.fork_with_pipe(lambda writer: Watcher(holder, hosts).run(writer, wait_s, force))
    with os.fdopen(reader) as pipe:
        line = pipe.readline()
    if not line:
        raise AnsibleActionFail("The watcher process of the cluster lock was killed. Run the playbook again.")
    result: dict[str, Any] = json.loads(line)
    # The watcher returns its warnings as `notes`. They are displayed here, because Ansible collects warnings only in the task's process.
    for note in result.pop("notes", []):
        display.warning(note)
    return result


class Watcher:
    """Acquires the lock, renews it while the playbook's process runs, and then releases it."""

    def __init__(self, holder: Holder, hosts: Mapping[str, LockHost]) -> None:
        self._holder = holder
        self._hosts = hosts
        self._releasing = False
        paths = {name: host.path for name, host in hosts.items()}
        self._client = LockClient(holder, paths, self._run_commands_on_hosts, partial(processes.lock_holder_process_relation, holder))

    def run(self, writer: int, wait_s: int, force: bool) -> None:
        """Write the task's result to the pipe, then hold the lock until the playbook ends."""
        try:
            processes.redirect_inherited_fds_to_null()
            # Ansible sends display messages through a queue to the ansible-playbook process. After that process exits, writing to the
            # queue can block, and the lock would not be released. Turn off verbose messages to avoid this.
            display.verbosity = 0
            try:
                result = self._acquire_lock(wait_s, force)
            except Exception as error:
                result = {"failed": True, "msg": f"Could not acquire the cluster lock: {error!r}"}
            os.write(writer, json.dumps(result).encode() + b"\n")
            while (
                not result.get("failed")
                and self._client.held
                and self._sleep_while_playbook_runs(rules.renewal_interval_s(self._holder.expiry_s))
            ):
                # A temporary failure on the controller, such as a failed fork, must not end the renewals.
                with suppress(OSError):
                    self._renew_lock()
        except LockLostError as error:
            self._stop_playbook(f"This run has lost the cluster lock: {error}. Run the playbook again when the lock is free.")
        finally:
            self._releasing = True
            self._client.release()

    def _acquire_lock(self, wait_s: int, force: bool) -> dict[str, Any]:
        deadline = time.monotonic() + wait_s
        announced = ""
        while isinstance(outcome := self._client.acquire(force), Blocked):
            if time.monotonic() >= deadline or not self._sleep_while_playbook_runs(0):
                return {"failed": True, "msg": rules.lock_held_error(outcome.holder, outcome.state, wait_s)}
            if announced != outcome.holder.token:
                announced = outcome.holder.token
                display.display(
                    f"Waiting up to {wait_s} s for the cluster lock, held by {rules.describe_holder(outcome.holder, outcome.state.now)}"
                )
            # Apply `force` to the first attempt only. A retry could otherwise take the lock from a third run that has just acquired it.
            force = False
            self._sleep_while_playbook_runs(RETRY_S)
        if isinstance(outcome, Inherited):
            return {"inherited": True}

        if not isinstance(outcome, Acquired):
            return {"failed": True, "msg": access_advice.describe_lock_failure(self._client.errors)}
        errors = "; ".join(f"{host}: {error}" for host, error in sorted(self._client.errors.items()))
        notes = [f"The cluster lock is stored only on {', '.join(sorted(self._client.held))} ({errors})"] if errors else []
        if outcome.broken:
            notes.append(f"Broke the cluster lock of {rules.describe_holder(outcome.broken, self._client.holder.since)}")
            # The lock was taken from another playbook run, which may still be active. That run stops only when it next tries to renew
            # the lock, so wait for one renewal interval before continuing.
            self._sleep_while_playbook_runs(rules.renewal_interval_s(outcome.broken.expiry_s) + RETRY_S)
        self._write_status(processes.boot_clock_s())
        return {"hosts": sorted(self._client.held), "notes": notes}

    def _renew_lock(self) -> None:
        began = processes.boot_clock_s()
        if self._client.renew():
            self._write_status(began)

    def _stop_playbook(self, message: str) -> None:
        if not self._sleep_while_playbook_runs(0):
            return
        with suppress(OSError):
            self._write_status(0, message)
        display.error(message)
        # Wait 0.5 s for ansible-playbook to print the message, then send SIGINT so that it can stop its workers and clean up.
        # Send SIGKILL if it is still running 10 s later.
        for pause_s, number in ((0.5, signal.SIGINT), (10, signal.SIGKILL)):
            if self._sleep_while_playbook_runs(pause_s):
                os.kill(self._holder.pid, number)

    def _sleep_while_playbook_runs(self, seconds: float) -> bool:
        """Sleep for this time or until the playbook ends, and return whether the playbook still runs."""
        deadline = processes.boot_clock_s() + seconds
        while processes.is_holder_running(self._holder):
            if processes.boot_clock_s() >= deadline:
                return True
            time.sleep(processes.POLL_S)
        return False

    def _run_commands_on_hosts(self, commands: Mapping[str, str]) -> Iterator[tuple[str, str]]:
        calls = {host: partial(self._hosts[host].execute, command) for host, command in commands.items()}
        return processes.run_in_parallel(
            calls, COMMAND_TIMEOUT_S, lambda: not self._releasing and not processes.is_holder_running(self._holder)
        )

    def _write_status(self, confirmed: float, lost: str = "") -> None:
        status = {"confirmed": confirmed, "expiry_s": self._holder.expiry_s, "lost": lost}
        atomic_files.write(_status_file(), json.dumps(status).encode())


def _status_file() -> Path:
    """Return the watcher's status file. Ansible creates the directory for each run and removes it afterwards."""
    return Path(constants.DEFAULT_LOCAL_TMP) / "cluster-lock.json"
