"""A helper process that removes a dead master from the leader election (fencing), so that a standby takes over immediately.

The helper is started in advance, because starting a process after the crash would take a second or more on a busy host.

`sparkd master --fence` forks this process. It sleeps until the master exits, and then does the same as `sparkd fence`.
If ZooKeeper uses TLS, the helper also keeps a session open, so that the failover does not wait for a TLS handshake.
"""

from __future__ import annotations

import itertools
import logging
import os
import select
import signal
import ssl
import time
from pathlib import Path
from typing import NoReturn

from ..coordination.zookeeper import latch_record as latchrecord
from ..coordination.zookeeper import minimal_client
from ..fence import RESPONSE_TIMEOUT_S, SESSION_S, USER, delete_latch_and_log_result

log = logging.getLogger(__name__)

#: Timeout in seconds for removing the dead master from the election. It is short because systemd waits for this process to exit before it
#: runs `sparkd fence`, which makes a second attempt.
LIMIT_S = 1.0
#: Delay in seconds before the helper tries the next server for its ZooKeeper session.
RECONNECT_S = 1.0
#: The signals that the helper process ignores. On a stop or a watchdog timeout, systemd signals all processes of the unit. The helper must
#: survive that, because its work begins only after the master has exited.
IGNORED = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGABRT)


def start_fence_process(record: Path, secret: str, hosts: str = "", tls: ssl.SSLContext | None = None) -> None:
    """Fork the helper process that removes this master from the leader election after the master exits.

    Call this before the master starts any threads. If the fork fails, the master runs without the helper. With `tls`, the helper
    connects to the ZooKeeper servers `hosts` in advance.
    """
    # The child uses a pipe to detect the master's exit. The master keeps the write end, `held`, open. When the master exits, the kernel
    # closes `held`, and the child reads EOF from `watched`. Programs that the master executes do not inherit `held`.
    watched, held = os.pipe()
    master = os.getpid()
    try:
        child = os.fork()
    except OSError as error:
        log.warning("event=no_fence_process why=%s", error.strerror)
        os.close(watched)
        os.close(held)
        return
    if child:
        os.close(watched)
        return
    os.close(held)
    _fence_after_master_exit(watched, master, record, secret, hosts, tls)


def _fence_after_master_exit(watched: int, master: int, record: Path, secret: str, hosts: str, tls: ssl.SSLContext | None) -> NoReturn:
    """Wait until the master's end of the pipe closes, delete the master's election znode (latch), and exit.

    The file `record` names the znode. After deleting the znode, this function also deletes the file, unless a new master has overwritten
    it. If ZooKeeper reports that the znode is already gone, the file is kept. That response may come from a lagging server, and
    `sparkd fence` needs the file to check again.
    """
    try:
        for number in IGNORED:
            signal.signal(number, signal.SIG_IGN)
        session = _keep_zookeeper_session_open(watched, hosts, secret, tls) if tls else None
        os.read(watched, 1)
        if delete_latch_and_log_result(record, secret, LIMIT_S, session) == "fenced" and latchrecord.load(record).pid == master:
            record.unlink()
    except (OSError, latchrecord.BadRecord):
        pass  # systemd runs `sparkd fence` next. If that fails too, the standbys wait for the ZooKeeper session to expire.
    finally:
        os._exit(0)


def _keep_zookeeper_session_open(watched: int, hosts: str, secret: str, tls: ssl.SSLContext) -> minimal_client.Session | None:
    """Keep a ZooKeeper session open until the pipe `watched` closes. Return the session, or None if no server is connected then."""
    servers = itertools.cycle(minimal_client.shuffled_server_addresses(hosts))
    session: minimal_client.Session | None = None
    while not select.select([watched], [], [], session.session_s / 3 if session else RECONNECT_S)[0]:
        end = time.monotonic() + RESPONSE_TIMEOUT_S
        try:
            if session is None:
                host, port = next(servers)
                session = minimal_client.Session(host, port, SESSION_S, secret, USER, end, tls)
            else:
                session.set_deadline(end)
                session.ping()
        except (minimal_client.Lost, minimal_client.Denied):
            if session is not None:
                session.close()
            session = None
    return session
