"""`sparkd master`, `sparkd worker`, `sparkd fence`."""

from __future__ import annotations

import gc
import logging
import os
import re
import sys
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, NoReturn

if TYPE_CHECKING:
    from pathlib import Path

    from ..settings import RecoverySettings

FENCE = "--fence"
#: The number of allocations between garbage collections in a master. Python's default of 700 is reached by just ten concurrent requests.
#: With that default, short-lived request objects survive several collections and are promoted to the oldest generation. They then trigger
#: full collections, which are slow because they scan the whole cluster state.
YOUNG_OBJECTS = 20_000
MASTER_HELP = """usage: sparkd master [-h HOST] [-p PORT] [--webui-port PORT] [--properties-file FILE] [--fence]

Run a master until SIGTERM. A leader hands over to a standby before it exits. With --fence, a helper process removes the
master's latch from ZooKeeper as soon as the master dies, which shortens the failover.

Like Spark's Master, it reads spark-env.sh and spark-defaults.conf in SPARK_CONF_DIR, SPARK_MASTER_OPTS and
SPARK_DAEMON_JAVA_OPTS. Run `sparkd config master` to see the effective settings."""

WORKER_HELP = """usage: sparkd worker [-c CORES] [-m MEMORY] [-d DIR] [-h HOST] [-p PORT] [--webui-port PORT] [--properties-file FILE] [spark://h1:7077,h2:7077]

Run a worker until SIGTERM, which also stops its drivers and executors. The master URL defaults to spark.master in
spark-defaults.conf.

The worker reads the same files as a master, and SPARK_WORKER_OPTS. Run `sparkd config worker` to see the effective settings."""


class _Formatter(logging.Formatter):
    """Marks the further lines of a record, so that text from a client cannot pass for a record of its own."""

    #: journald also starts a new line at a NUL byte and after 48 KiB, which is 12,288 characters of four bytes.
    _LINE = re.compile(r"[^\n\r\0]{1,8192}")

    def format(self, record: logging.LogRecord) -> str:
        return "\n| ".join(self._LINE.findall(super().format(record)))


def _configure_logging(environ: Mapping[str, str]) -> None:
    """Configure logging to write one line per record to stderr, where journald or the parent process collects it."""
    level = logging.getLevelNamesMapping().get(environ.get("SPARKD_LOG_LEVEL", "").upper(), logging.INFO)
    handler = logging.StreamHandler(sys.stderr)
    handler.setFormatter(_Formatter("%(asctime)s %(levelname)s %(message)s"))
    logging.basicConfig(level=level, handlers=[handler])
    # The log format does not use these fields, and collecting them is expensive at 1,000 records per second.
    logging.logThreads = logging.logProcesses = logging.logMultiprocessing = False
    logging._srcfile = None  # Skip the lookup of the calling source file (Logging HOWTO, Optimization).
    logging.getLogger("kazoo").setLevel(logging.WARNING)
    logging.getLogger("aiohttp.access").setLevel(logging.WARNING)


def _run_and_exit(daemon: Any) -> NoReturn:
    """Run a daemon's coroutine and exit with its exit code."""
    import asyncio

    async def main() -> NoReturn:
        code = int(await daemon or 0)
        # Exit without Python's normal shutdown; all state has already been saved. The normal shutdown would add 0.1 s to a 0.5 s change of
        # leader. On a worker, it would also wait for threads that delete shuffle files. The next worker process resumes that deletion.
        logging.shutdown()
        sys.stdout.flush()
        os._exit(code)

    asyncio.run(main())
    raise AssertionError


def _log_config_warnings(found: Any) -> None:
    """Log the configured settings that sparkd ignores or treats differently from Spark."""
    log = logging.getLogger("sparkd")
    for note in found.notes:
        log.warning("configuration note=%r", note)
    if found.without_effect:
        log.info("configuration not_applicable=%s see='sparkd config %s'", ",".join(found.without_effect), found.role)


def _start_fence_process(recovery: RecoverySettings, record: Path) -> None:
    """Fork the helper process that fences this master."""
    from ..coordination.zookeeper.layout import parse_store_location
    from ..coordination.zookeeper.tls import load_zookeeper_tls_context
    from ..master.fence_process import start_fence_process

    hosts = parse_store_location(recovery.zookeeper_url, recovery.zookeeper_dir).hosts
    start_fence_process(record, recovery.zookeeper_secret, hosts, load_zookeeper_tls_context(recovery))


def run_master_command(argv: Sequence[str]) -> int:
    """Run a master."""
    if "--help" in argv:
        print(MASTER_HELP)
        return 0
    from ..config.loader import build_master_settings, read_daemon_config

    found = read_daemon_config("master", [option for option in argv if option != FENCE], os.environ)
    settings = build_master_settings(found)
    _configure_logging(found.environ)
    _log_config_warnings(found)
    if FENCE in argv and settings.recovery.mode == "ZOOKEEPER" and settings.recovery.latch_record:
        _start_fence_process(settings.recovery, settings.recovery.latch_record)
    from ..master.run import run_master

    gc.set_threshold(YOUNG_OBJECTS)
    _run_and_exit(run_master(settings))


def run_worker_command(argv: Sequence[str]) -> int:
    """Run a worker."""
    if "--help" in argv:
        print(WORKER_HELP)
        return 0
    from dataclasses import replace

    from ..config import limits
    from ..config.loader import build_worker_settings, read_daemon_config

    found = read_daemon_config("worker", argv, os.environ)
    umask, ulimits = limits.select_changed_limits(found.limits)
    settings = replace(build_worker_settings(found), umask=umask, ulimits=ulimits)
    found.notes += limits.apply_limits(found.limits)
    _configure_logging(found.environ)
    _log_config_warnings(found)
    from ..worker.daemon import run_worker

    _run_and_exit(run_worker(settings))


def run_fence_command(argv: Sequence[str]) -> int:
    """Delete a dead master's ZooKeeper election node, so that a standby can take over before the session expires."""
    from .. import fence as work

    return int(work.main(list(argv)))
