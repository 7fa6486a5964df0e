"""Submit a continuous stream of drivers during a drill. Each driver runs run.sh, which records that it ran.

With sparkd, one submission starts every second, concurrently. With the Apache daemons, each driver is a JVM, so submissions are sequential
and at least 10 s apart. Each submission gets a JSON line with its monotonic start and end times and its driver ID or error. With the Apache
daemons, a `driver` line also records the final state.

The script stops after the number of submissions in --submissions, or on SIGTERM. It then waits for the submissions in flight. If it had
received SIGUSR1 earlier, it finally sends one more submission, and records that submission in the file --new-out.
"""

from __future__ import annotations

import argparse
import signal
import threading
import time
from collections.abc import Sequence

from drill_drivers import Client, DriverRequest, add_cluster_options, fill_default_options, make_submission_client
from drill_pages import Log, Pages, Watch, monotonic_now, parse_named_endpoint

#: The maximum number of submissions that may be waiting for a response. This keeps requests from piling up while there is no leader.
UNDER_WAY_MAX = 30
#: The interval between submissions, and the timeout for a driver to finish, in seconds.
INTERVAL_S = {"sparkd": 1.0, "apache": 10.0}
FOLLOW_S = 115.0


class Submitter:
    """Submits drivers and records the outcomes."""

    def __init__(self, options: argparse.Namespace, client: Client, log: Log) -> None:
        self._options, self._client, self._log = options, client, log

    def submit_and_record(self, number: int) -> str | None:
        """Submit one driver, record the outcome, and return the driver ID."""
        key = f"{self._options.key}-{number}"
        begin = monotonic_now()
        every = self._options.supervise_every
        order = DriverRequest(key, self._options.work_s, supervise=every > 0 and number % every == 0)
        outcome = self._client.submit(order, self._options.patience_s)
        entry = {"kind": "submission", "number": number, "key": key, "begin": begin, "end": monotonic_now()}
        self._log.write_record({**entry, "wall": time.time(), **outcome.to_record_fields()})
        return outcome.driver

    def submit_concurrently(self, stop: threading.Event) -> None:
        """Start one submission per interval, without waiting for earlier submissions."""
        threads: list[threading.Thread] = []
        tick, done = time.monotonic(), 0
        while not self._should_stop(done, stop):
            threads = [thread for thread in threads if thread.is_alive()]
            if len(threads) < UNDER_WAY_MAX:
                done += 1
                threads.append(threading.Thread(target=self.submit_and_record, args=(done,)))
                threads[-1].start()
            tick = self._wait_for_next_interval(tick, done, stop)
        for thread in threads:
            thread.join()

    def submit_sequentially(self, pages: Pages, stop: threading.Event) -> None:
        """Start at most one submission per interval, each after the previous driver has ended."""
        tick, done = time.monotonic(), 0
        while not self._should_stop(done, stop):
            done += 1
            driver = self.submit_and_record(done)
            if driver:
                self.record_final_driver_state(pages, driver, f"{self._options.key}-{done}")
            tick = self._wait_for_next_interval(tick, done, stop)

    def record_final_driver_state(self, pages: Pages, driver: str, key: str) -> None:
        """Wait for a driver to end, and record its final state."""
        begin = monotonic_now()
        watch = Watch(pages, [driver], new_ids=False)
        ended = watch.wait_until_drivers_end(FOLLOW_S, lambda *_: None)
        entry = {"kind": "driver", "key": key, "driver": driver, "begin": begin, "end": monotonic_now(), "state": watch.states[driver]}
        self._log.write_record({**entry, "worker": watch.workers.get(driver, ""), "ended": ended})

    def _should_stop(self, done: int, stop: threading.Event) -> bool:
        return stop.is_set() or 0 < self._options.submissions <= done

    def _wait_for_next_interval(self, tick: float, done: int, stop: threading.Event) -> float:
        tick = max(tick + self._options.interval_s, time.monotonic())
        if not self._should_stop(done, stop):
            stop.wait(tick - time.monotonic())
        return tick


def submit_until_stopped(options: argparse.Namespace, client: Client, out: str, stop: threading.Event) -> None:
    """Submit drivers until stopped, and record them in the file `out`."""
    with open(out, "w", encoding="utf-8") as file:  # noqa: PTH123
        log = Log(file)
        log.write_begin_record()
        submitter = Submitter(options, client, log)
        if options.daemons == "sparkd":
            submitter.submit_concurrently(stop)
        else:
            submitter.submit_sequentially(Pages(dict(parse_named_endpoint(text) for text in options.page)), stop)
        log.write_end_record()


def main(arguments: Sequence[str] | None = None, stop: threading.Event | None = None) -> None:
    """Parse the options and submit drivers until stopped."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", required=True, help="output file for the JSON lines")
    parser.add_argument("--new-out", help="output file for the final submission that SIGUSR1 requests")
    parser.add_argument("--key", required=True, help="prefix of the submission keys, unique per drill")
    parser.add_argument("--work-s", type=float, default=1.5, help="how long each command runs")
    parser.add_argument("--interval-s", type=float, default=0, help="seconds between submissions (default: sparkd 1, Apache 10)")
    parser.add_argument("--patience-s", type=float, default=60.0, help="how long a submission waits for a leader")
    parser.add_argument("--submissions", type=int, default=0, help="stop after this many submissions (0: unlimited)")
    parser.add_argument("--supervise-every", type=int, default=0, metavar="N", help="supervise every Nth driver (0: none)")
    add_cluster_options(parser)
    options = parser.parse_args(arguments)
    try:
        options = fill_default_options(options)
        client = make_submission_client(options)
    except (OSError, ValueError) as problem:
        parser.error(str(problem))
    options.interval_s = options.interval_s or INTERVAL_S[options.daemons]
    one_more = threading.Event()
    if stop is None:
        stop = threading.Event()
        for number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(number, lambda *_: stop.set())
        if options.new_out:
            signal.signal(signal.SIGUSR1, lambda *_: one_more.set())
    submit_until_stopped(options, client, options.out, stop)
    if one_more.is_set():
        last = {"key": f"{options.key}-new", "submissions": 1, "supervise_every": 0}
        submit_until_stopped(argparse.Namespace(**{**vars(options), **last}), client, options.new_out, threading.Event())


if __name__ == "__main__":
    main()
