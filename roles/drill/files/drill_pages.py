"""Read drivers and workers from the masters' JSON endpoints, and write JSON lines. Needs Python 3.11 and only the standard library."""

from __future__ import annotations

import http.client
import json
import os
import socket
import ssl
import threading
import time
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, TextIO
from urllib.parse import quote

#: The request timeout in seconds, and the maximum response size.
TIMEOUT_S = 2.0
LIMIT_BYTES = 128 * 1024 * 1024
#: With summary=true, sparkd lists only a limited number of drivers. The Apache Master ignores the parameter.
SUMMARY_PATH = "/json/?summary=true"
#: The maximum number of driver IDs in one lookup request. The IDs are part of the URL, and the master limits the request line to 8 kB.
LOOKUP_IDS = 100
#: States that a driver never leaves.
FINAL = frozenset({"FINISHED", "FAILED", "KILLED", "ERROR"})
#: The state recorded for a driver that no leader has listed for NOT_LISTED_S seconds.
NOT_LISTED, NOT_LISTED_S = "not listed", 10.0
#: The Apache daemons relaunch a lost supervised driver under a new ID, and leave the original in this state.
RELAUNCHING = "RELAUNCHING"

Endpoint = tuple[str, int]


class Log:
    """A thread-safe writer of JSON lines."""

    def __init__(self, file: TextIO) -> None:
        self._file, self._lock = file, threading.Lock()

    def write_record(self, entry: Mapping[str, Any]) -> None:
        """Append a line and flush it, because other processes follow the file."""
        line = json.dumps(entry, separators=(",", ":"))
        with self._lock:
            self._file.write(line + "\n")
            self._file.flush()

    def write_begin_record(self) -> None:
        """Write a record with both the monotonic time and the wall-clock time, so that readers can convert between them."""
        self.write_record({"kind": "begin", "monotonic": monotonic_now(), "wall": time.time(), "host": socket.gethostname()})

    def write_end_record(self) -> None:
        """Write the record that marks the file as complete."""
        self.write_record({"kind": "end", "monotonic": monotonic_now(), "wall": time.time()})


def monotonic_now() -> float:
    """Return CLOCK_MONOTONIC in seconds, rounded for the records."""
    return round(time.monotonic(), 4)


def read_json_lines(path: str) -> list[dict[str, Any]]:
    """Return the JSON objects in a file, skipping invalid lines. Return an empty list if the file does not exist."""
    found = []
    try:
        with open(path, encoding="utf-8") as file:  # noqa: PTH123
            for line in file:
                try:
                    entry = json.loads(line)
                except ValueError:
                    continue
                if isinstance(entry, dict):
                    found.append(entry)
    except FileNotFoundError:
        return []
    return found


def parse_named_endpoint(text: str) -> tuple[str, Endpoint]:
    """Return name and (host, port) of ``name=host:port``; raise ValueError."""
    name, _, endpoint = text.partition("=")
    host, _, port = endpoint.rpartition(":")
    if not (name and host):
        raise ValueError(f"{text!r} is not name=host:port")
    return name, (host.strip("[]"), int(port))


def tls_context(ca_file: str | Path, key_file: str | Path = "") -> ssl.SSLContext:
    """Return a client's context that trusts only the CA in `ca_file`. Raises OSError."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(ca_file)
    if key_file:
        context.load_cert_chain(key_file)
    return context


@dataclass(frozen=True)
class Credentials:
    """The TLS context and the token for the masters of a secure cluster."""

    context: ssl.SSLContext
    token: str = field(repr=False)

    @classmethod
    def load_credentials(cls, ca_file: str | Path, token_file: str | Path) -> Credentials:
        """Read the CA certificate and the token. Raises OSError or ValueError."""
        token = Path(token_file).read_text(encoding="ascii", errors="replace").strip()
        # http.client would quote an invalid header value in its error message, and the drill's report includes such messages.
        if not (token and token.isascii() and token.isprintable()):
            raise ValueError(f"{token_file} does not contain a token; run site.yml to replace it")
        return cls(tls_context(ca_file), token)

    @property
    def auth_headers(self) -> dict[str, str]:
        """The HTTP headers that authenticate a request."""
        return {"Authorization": f"Bearer {self.token}"}


@dataclass(frozen=True)
class Page:
    """One master's JSON response. If the request failed, `status` is None and `error` has the reason."""

    status: str | None
    error: str | None = None
    drivers: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    workers: tuple[Mapping[str, Any], ...] = ()
    truncated: bool = False  # The master has more drivers than it listed.

    def free_capacity_by_worker(self) -> list[tuple[str, int, int]]:
        """Return (id, free cores, free MiB) of the workers that are ALIVE, most cores first."""
        rows = [(str(row["id"]), int(row["coresfree"]), int(row["memoryfree"])) for row in self.workers if str(row.get("state")) == "ALIVE"]
        return sorted(rows, key=lambda row: (-row[1], row[0]))


def _http_get(endpoint: Endpoint, path: str, timeout_s: float, credentials: Credentials | None) -> tuple[int, bytes]:
    """Return the status and the body of a GET request."""
    connection = (
        http.client.HTTPSConnection(*endpoint, timeout=timeout_s, context=credentials.context)
        if credentials
        else http.client.HTTPConnection(*endpoint, timeout=timeout_s)
    )
    try:
        connection.request("GET", path, headers={"Connection": "close", **(credentials.auth_headers if credentials else {})})
        response = connection.getresponse()
        return response.status, response.read(LIMIT_BYTES)
    finally:
        connection.close()


def fetch_master_status(endpoint: Endpoint, timeout_s: float = TIMEOUT_S, credentials: Credentials | None = None) -> Page:
    """Fetch a master's state, drivers and workers."""
    try:
        status, raw = _http_get(endpoint, SUMMARY_PATH, timeout_s, credentials)
        if status != http.client.OK:
            return Page(None, f"HTTP {status}")
        page = json.loads(raw)
        rows: list[Mapping[str, Any]] = [*page["activedrivers"], *page["completeddrivers"]]
        truncated = page.get("activedriverscount", 0) + page.get("completeddriverscount", 0) > len(rows)
        return Page(str(page["status"]), None, {str(row["id"]): row for row in rows}, tuple(page["workers"]), truncated)
    except (OSError, http.client.HTTPException, ValueError, KeyError, TypeError) as error:
        return Page(None, f"{type(error).__name__}: {error}"[:200])


def fetch_missing_drivers(endpoint: Endpoint, page: Page, ids: Iterable[str], credentials: Credentials | None = None) -> Page | None:
    """Return the leader's response (`page`), completed with the drivers in `ids`.

    The leader may have truncated its driver list. Any missing drivers are then fetched by ID. Return None if that request fails.
    """
    missing = [driver for driver in ids if driver not in page.drivers] if page.truncated else []
    drivers = dict(page.drivers)
    try:
        for start in range(0, len(missing), LOOKUP_IDS):
            query = ",".join(quote(driver, safe="") for driver in missing[start : start + LOOKUP_IDS])
            found = json.loads(_http_get(endpoint, f"/json/lookup/drivers?ids={query}", TIMEOUT_S, credentials)[1])
            if found["status"] != "ALIVE":
                return None
            drivers |= {str(row["id"]): row for row in found["drivers"]}
    except (OSError, http.client.HTTPException, ValueError, KeyError, TypeError):
        return None
    return replace(page, drivers=drivers)


class Pages:
    """A client for the JSON endpoints of all masters."""

    def __init__(self, endpoints: Mapping[str, Endpoint], credentials: Credentials | None = None) -> None:
        self.endpoints, self.credentials = dict(endpoints), credentials

    def query_all_masters(self) -> dict[str, Page]:
        """Query all masters in parallel, and return their responses by name."""
        found: dict[str, Page] = {}

        def fetch_and_store_status(name: str, endpoint: Endpoint) -> None:
            found[name] = fetch_master_status(endpoint, credentials=self.credentials)

        threads = [threading.Thread(target=fetch_and_store_status, args=item, daemon=True) for item in self.endpoints.items()]
        for thread in threads:
            thread.start()
        for thread in threads:
            # A master that sends its response slowly must not delay the other results indefinitely.
            thread.join(2 * TIMEOUT_S)
        return {name: found.get(name, Page(None, "incomplete response")) for name in self.endpoints}

    def find_leader(self) -> tuple[str, Page] | None:
        """Return the name and response of the first ALIVE master, or None."""
        return next(((name, page) for name, page in self.query_all_masters().items() if page.status == "ALIVE"), None)


def describe_master_statuses(pages: Mapping[str, Page]) -> str:
    """Describe each master's status or error in one line."""
    return "; ".join(f"{name}: {page.status or page.error}" for name, page in pages.items())


class Watch:
    """Tracks driver states by polling the leader.

    The Apache daemons relaunch a supervised driver under a new ID. If `new_ids` is true, the new ID is tracked as well.
    """

    def __init__(self, pages: Pages, drivers: Iterable[str], new_ids: bool) -> None:
        self._pages, self._new_ids = pages, new_ids
        self.states: dict[str, str] = dict.fromkeys(drivers, "")
        self.workers: dict[str, str] = {}
        self._missing: dict[str, float] = {}
        self._before: dict[str, str] = {}

    def original_driver_id(self, driver: str) -> str:
        """Return the original ID of a driver that may have been relaunched."""
        while driver in self._before:
            driver = self._before[driver]
        return driver

    def poll_state_changes(self) -> list[tuple[str, str]]:
        """Poll the leader and return each change as (ID, state). Return an empty list if there is no leader."""
        leader = self._pages.find_leader()
        if leader is None:
            return []
        name, page = leader
        complete = (
            fetch_missing_drivers(self._pages.endpoints[name], page, self.unfinished_drivers(), self._pages.credentials)
            if page.truncated
            else page
        )
        return [] if complete is None else self.update_driver_states(complete, time.monotonic())

    def update_driver_states(self, page: Page, at: float) -> list[tuple[str, str]]:
        """Apply a leader's response from the monotonic time `at`, and return the changes."""
        changes = []
        for driver in self.unfinished_drivers():
            row = page.drivers.get(driver)
            if row is not None:
                self._missing.pop(driver, None)
                state = str(row.get("state"))
                if row.get("worker") not in (None, "", "None"):
                    self.workers[driver] = str(row["worker"])
            elif at - self._missing.setdefault(driver, at) >= NOT_LISTED_S:
                state = NOT_LISTED
            else:
                continue
            if state != self.states[driver]:
                self.states[driver] = state
                changes.append((driver, state))
                if state == RELAUNCHING and self._new_ids:
                    self._track_relaunched_driver(driver, page)
        return changes

    def _track_relaunched_driver(self, before: str, page: Page) -> None:
        """Start tracking the new ID under which the Apache Master relaunched the driver `before`.

        The Master does not link the two IDs. Assume that the new driver is the newest active, untracked driver with the same main class.
        """
        program = page.drivers[before].get("mainclass")
        new = [
            driver
            for driver, row in page.drivers.items()
            if driver not in self.states and row.get("mainclass") == program and row.get("state") not in FINAL
        ]
        if new:
            self.states[max(new)] = ""
            self._before[max(new)] = before

    def unfinished_drivers(self) -> list[str]:
        """Return the drivers that have not ended."""
        ended = FINAL | {NOT_LISTED} | ({RELAUNCHING} if self._new_ids else set())
        return [driver for driver, state in self.states.items() if state not in ended]

    def wait_until_drivers_end(self, timeout_s: float, on_change: Callable[[str, str], None], every_s: float = 0.5) -> bool:
        """Poll until all drivers have ended, calling `on_change` for each change. Return false on a timeout."""
        end = time.monotonic() + timeout_s
        while True:
            for driver, state in self.poll_state_changes():
                on_change(driver, state)
            if not self.unfinished_drivers():
                return True
            if time.monotonic() > end:
                return False
            time.sleep(every_s)


def environment_with_overrides(**more: str) -> dict[str, str]:
    """Return this process's environment plus the non-empty variables in `more`."""
    return {**os.environ, **{name: value for name, value in more.items() if value}}
