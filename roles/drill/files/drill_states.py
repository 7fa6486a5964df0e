"""Record a JSON line whenever a driver changes its state or worker, until SIGTERM.

A soak test submits thousands of drivers, but the leader lists only a limited number of completed drivers. Reading the list once at the
end would miss most of them, so this script polls throughout the test.
"""

from __future__ import annotations

import argparse
import signal
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from drill_drivers import Sparkd, add_cluster_options, fill_default_options, make_status_client
from drill_pages import Log, Page, Pages, monotonic_now

#: The seconds between requests for sparkd's driver list. That list reports how often each driver was restarted; the JSON endpoint does not.
LIST_S = 15.0

Known = dict[str, dict[str, Any]]


def driver_fields_from_status_row(row: Mapping[str, Any]) -> dict[str, Any]:
    """Return a driver's state and worker from a row of the master's JSON."""
    worker = str(row.get("worker") or "")
    return {"state": str(row.get("state")), "worker": "" if worker == "None" else worker}


def driver_fields_from_rest_row(row: Mapping[str, Any]) -> dict[str, Any]:
    """Return a driver's fields from a row of sparkd's driver list."""
    return {**driver_fields_from_status_row(row), **{name: row[name] for name in ("supervise", "attempt", "runs") if name in row}}


def track_driver_changes(master: str, rows: Mapping[str, Mapping[str, Any]], at: float, known: Known) -> Iterator[dict[str, Any]]:
    """Yield a record for each driver that has changed, and update `known`."""
    for driver, fields in rows.items():
        before = known.get(driver, {})
        if any(before.get(name) != value for name, value in fields.items()):
            known[driver] = {**before, **fields}
            yield {"kind": "driver", "at": at, "master": master, "id": driver, **known[driver]}


def poll_driver_changes(pages: Pages, known: Known) -> Iterator[dict[str, Any]]:
    """Poll the leader and yield a record for each driver that has changed."""
    found: tuple[str, Page] | None = pages.find_leader()
    if found is not None:
        master, page = found
        yield from track_driver_changes(
            master, {driver: driver_fields_from_status_row(row) for driver, row in page.drivers.items()}, monotonic_now(), known
        )


def main(arguments: Sequence[str] | None = None, stop: threading.Event | None = None) -> None:
    """Poll until SIGTERM, SIGINT or the end of --seconds."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", required=True, help="output file for the JSON lines")
    parser.add_argument("--interval-s", type=float, default=2.0)
    parser.add_argument("--seconds", type=float, default=900.0, help="maximum run time in seconds")
    add_cluster_options(parser)
    options = parser.parse_args(arguments)
    try:
        options = fill_default_options(options)
        pages = make_status_client(options)
    except (OSError, ValueError) as problem:
        parser.error(str(problem))
    if stop is None:
        stop = threading.Event()
        for number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(number, lambda *_: stop.set())
    sparkd = Sparkd(options) if options.daemons == "sparkd" else None
    known: Known = {}
    end = time.monotonic() + options.seconds
    listed = time.monotonic()
    with open(options.out, "w", encoding="utf-8") as file:  # noqa: PTH123
        log = Log(file)
        log.write_begin_record()
        while not stop.is_set() and time.monotonic() < end:
            lines = list(poll_driver_changes(pages, known))
            if sparkd is not None and time.monotonic() - listed >= LIST_S:
                listed = time.monotonic()
                lines += track_driver_changes(
                    "",
                    {str(row.get("id")): driver_fields_from_rest_row(row) for row in sparkd.list_drivers_or_empty()},
                    monotonic_now(),
                    known,
                )
            for line in lines:
                log.write_record(line)
            stop.wait(options.interval_s)
        log.write_end_record()


if __name__ == "__main__":
    main()
