"""Delete a dead master's election znode (its latch), so that a standby takes over before the ZooKeeper session expires.

    python -m sparkd.fence /run/sparkd/latch.json [--secret-file FILE]

systemd runs this command as ExecStopPost. The command reads the file in which the master recorded its process and its latch
(latch_record.py). It deletes the latch only if the recorded process is dead and the recorded session still owns the znode. The process is
identified by pid, start time and boot id. The command gives up after 3 s. If the master used TLS, the record also names the TLS files.

The exit code is 0 except for usage errors, because the unit has already stopped. The command's startup time delays the failover, so keep
imports minimal and do not import kazoo.
"""

from __future__ import annotations

import os
import sys
import time
from pathlib import Path
from typing import NoReturn

from .coordination.zookeeper import latch_record, minimal_client

LIMIT_S = 3.0
#: Seconds to wait for the process to disappear from /proc after its supervisor has reported it dead.
GRACE_S = 0.5
#: The ZooKeeper session timeout in seconds that this command requests for its own session. The server may increase it.
SESSION_S = 4.0
#: Initial timeout for opening a session, and timeout for requests within a session, in seconds.
FIRST_WAIT_S, RESPONSE_TIMEOUT_S = 0.5, 1.0
#: The masters' ZooKeeper user name. It must match USER in coordination/zookeeper/kazoo_patches.py.
USER = "sparkd"
USAGE = "usage: sparkd fence RECORD [--secret-file FILE]"
HELP = f"""{USAGE}

Delete a dead master's latch from ZooKeeper, so that a standby takes over before the session expires. The service manager runs
this command after a master stops. The latch of a running master is never deleted.

  RECORD              the latch record that the master wrote (spark.sparkd.latchRecord)
  --secret-file FILE  the file with the ZooKeeper secret (spark.sparkd.zookeeper.secretFile)

The command prints its result and gives up after {LIMIT_S:g} s. The exit code is 2 for a usage error, and otherwise 0."""


def delete_dead_master_latch(
    record_path: Path, secret: str = "", limit_s: float = LIMIT_S, session: minimal_client.Session | None = None
) -> tuple[str, str]:
    """Delete the election znode (latch) named in the file `record_path` if its master is dead, and return (result, detail).

    The result is "fenced", "already gone", "nothing recorded", "another boot", "process alive", "denied" or "given up". This function
    never raises an exception: if it fails, ZooKeeper removes the latch when the session expires. `session` is an open
    ZooKeeper session, which is tried first.
    """
    end = time.monotonic() + limit_s
    try:
        record = latch_record.load(record_path)
        boot = latch_record.read_boot_id()
    except (OSError, latch_record.BadRecord) as error:
        return "nothing recorded", str(error)
    if record.boot != boot:
        return "another boot", record.latch
    if not _wait_for_process_exit(record, min(GRACE_S, limit_s)):
        return "process alive", f"pid {record.pid}"
    try:
        return _delete_latch(record, secret, end, session)
    except Exception as error:
        return "given up", f"{type(error).__name__} {error}"


def delete_latch_and_log_result(
    record_path: Path, secret: str = "", limit_s: float = LIMIT_S, session: minimal_client.Session | None = None
) -> str:
    """Run `delete_dead_master_latch`, print a log line with the result, and return the result."""
    began = time.monotonic()
    result, detail = delete_dead_master_latch(record_path, secret, limit_s, session)
    print(f"event=fence result={result!r} detail={detail!r} took_s={time.monotonic() - began:.3f}", flush=True)
    return result


def _wait_for_process_exit(record: latch_record.LatchRecord, grace_s: float) -> bool:
    end = time.monotonic() + grace_s
    while latch_record.read_process_start_ticks(record.pid) == record.start:
        if time.monotonic() > end:
            return False
        time.sleep(0.005)
    return True


def _delete_latch(
    record: latch_record.LatchRecord, secret: str, end: float, prepared: minimal_client.Session | None = None
) -> tuple[str, str]:
    """Delete the dead master's election znode, trying each ZooKeeper server in turn until the time `end` (time.monotonic).

    The connection timeout grows after each failure.
    """
    order, wait_s = minimal_client.shuffled_server_addresses(record.zookeeper), FIRST_WAIT_S
    problem, number, delete_sent = "ZooKeeper did not respond", 0, False
    tls = None
    while (now := time.monotonic()) < end:
        if prepared is not None:
            session, prepared = prepared, None
            if not _wait_for_server_to_catch_up(session, min(end, now + FIRST_WAIT_S)):
                continue
        else:
            if record.tls is not None and tls is None:
                from .util.tls import client_context

                tls, wait_s = client_context(*record.tls), wait_s * minimal_client.TLS_TIMEOUT_FACTOR
            host, port = order[number % len(order)]
            number += 1
            try:
                session = minimal_client.Session(host, port, SESSION_S, secret, USER, min(end, now + wait_s), tls)
            except minimal_client.Lost as error:
                problem, wait_s = str(error), wait_s * 1.25
                time.sleep(0.005 if number % len(order) else 0.05)
                continue
        try:
            # Use a short timeout, so that the loop soon tries the next server if this server hangs.
            # It is harmless if this server still deletes the node later.
            session.set_deadline(min(end, time.monotonic() + RESPONSE_TIMEOUT_S))
            if session.read_owner_session_id(record.latch) != _to_signed_int64(record.session):
                return "fenced" if delete_sent else "already gone", record.latch
            delete_sent = True  # The delete may succeed even if its response is lost.
            return "fenced" if session.delete_znode(record.latch) else "already gone", record.latch
        except minimal_client.Denied:
            return "denied", "the ZooKeeper secret does not match the ACL of the election directory"
        except minimal_client.Lost as error:
            problem = str(error)
        finally:
            session.close()
    return "given up", problem


def _wait_for_server_to_catch_up(session: minimal_client.Session, end: float) -> bool:
    """Wait until the server of an older session has applied all transactions. On failure, close the session and return False.

    A lagging server could report a recently created latch as missing. Opening a new session is itself a transaction.
    """
    try:
        session.set_deadline(end)
        session.query_latest_zxid()
    except (minimal_client.Lost, minimal_client.Denied):
        session.close()
        return False
    return True


def _to_signed_int64(number: int) -> int:
    """Convert a session id to its wire form, a signed 64-bit integer."""
    number &= 0xFFFFFFFFFFFFFFFF
    return number - (1 << 64) if number >> 63 else number


def main(arguments: list[str]) -> int:
    """Run the command."""
    if "--help" in arguments or "-h" in arguments:
        print(HELP)
        return 0
    secret_file = None
    if len(arguments) == 3 and arguments[1] == "--secret-file":
        secret_file = Path(arguments[2])
    elif len(arguments) != 1 or arguments[0].startswith("-"):
        print(USAGE, file=sys.stderr)
        return 2
    secret = ""
    if secret_file is not None:
        try:
            secret = secret_file.read_text(encoding="utf-8").strip()
        except OSError as error:
            print(f"event=fence secret_file={secret_file} why={error.strerror!r}", file=sys.stderr)
    delete_latch_and_log_result(Path(arguments[0]), secret)
    return 0


def entry() -> NoReturn:
    """Run the command and exit immediately, without the time that interpreter shutdown takes."""
    code = main(sys.argv[1:])
    sys.stdout.flush()
    sys.stderr.flush()
    os._exit(code)


if __name__ == "__main__":
    entry()
