"""Runs a master as a process, with signal handlers, resource limits and an exit code."""

from __future__ import annotations

import asyncio
import json
import logging
import resource
import signal

from ..coordination.api import Engine, Misconfigured
from ..coordination.factory import make_engine
from ..settings import MasterSettings
from ..util.systemd import Notifier
from .daemon import Master

log = logging.getLogger(__name__)


async def run_master(settings: MasterSettings, engine: Engine | None = None) -> int:
    """Run a master until SIGTERM or SIGINT. Return the exit code: 0, 1 if a port cannot be bound, or 2 for a configuration error."""
    loop = asyncio.get_running_loop()
    stop = loop.create_future()
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft != resource.RLIM_INFINITY and soft != hard:  # Each worker needs a descriptor, and the usual soft limit is only 1024.
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    signals = (signal.SIGTERM, signal.SIGINT)

    def handle_stop_signal(number: signal.Signals) -> None:
        log.info("event=signal name=%s", number.name)
        if not stop.done():
            stop.set_result(None)

    for number in signals:
        loop.add_signal_handler(number, handle_stop_signal, number)
    notifier = Notifier()
    try:
        if not settings.cluster_secret:
            raise Misconfigured(
                "no cluster secret: write one to a file that only this user can read, and set spark.sparkd.secretFile to that file"
            )
        master = Master(settings, engine or make_engine(settings.recovery), notifier)
        await master.start()
        notifier.send_watchdog_keepalives(loop)
        await asyncio.wait([stop, master.ended], return_when=asyncio.FIRST_COMPLETED)
        await master.stop()
        if not stop.done():
            raise master.ended.result()
    except Misconfigured as error:
        log.error("event=misconfigured why=%s", json.dumps(str(error)))
        return 2
    except OSError as error:
        log.error("event=cannot_start why=%s", json.dumps(error.strerror or str(error)))
        return 1
    finally:
        notifier.close()
        for number in signals:
            loop.remove_signal_handler(number)
    return 0
