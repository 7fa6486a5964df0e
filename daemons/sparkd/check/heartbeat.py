"""Request a monitoring service's heartbeat URL. The URL is a secret, so no message contains any part of it."""

from __future__ import annotations

import http.client
import urllib.request
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from ..config.files import FileProblem, read_private_text
from ..shared.health import Problem, is_valid_heartbeat_url
from ..util.background import run_in_daemon_thread
from ..util.secret_urls import build_request_with_basic_auth, describe_error_without_url
from ..util.tls import client_context

TIMEOUT_S = 10.0
CONCURRENT_REQUESTS = 50
#: Healthchecks responds with status 200 and one of these bodies to a request that it does not count.
UNCOUNTED = {
    b"OK (not found)": "the monitor has no check with this URL",
    b"OK (rate limited)": "the monitor has received too many requests for this URL",
}
#: Only this many bytes of a response are read.
BODY_BYTES = 64


def read_heartbeat_url_file(path: Path) -> str:
    """Return the URL in a file. Raises FileProblem if other users can read the file, or if its content is not a URL."""
    url = read_private_text(path).strip()
    if not is_valid_heartbeat_url(url):
        raise FileProblem(f"{path} must contain one http:// or https:// URL; percent-encode spaces and non-ASCII characters")
    return url


def send_schedule_heartbeats(urls: Mapping[str, str]) -> list[Problem]:
    """Request the URLs of schedules concurrently, so that a hung monitor delays no other heartbeat. Return the failures."""
    with ThreadPoolExecutor(CONCURRENT_REQUESTS) as threads:
        results = threads.map(lambda name: send_heartbeat(urls[name], f"the URL of the schedule {name}"), urls)
        return [problem for problems in results for problem in problems]


def send_heartbeat(url: str, source: str = "the URL in the file of --heartbeat-url-file") -> list[Problem]:
    """Send a GET request within TIMEOUT_S. Return a problem if it fails or is not counted. `source` names the URL in that problem."""
    try:
        body = run_in_daemon_thread(lambda: _request_url(url)).result(TIMEOUT_S)
    except (OSError, ValueError, http.client.HTTPException) as error:
        fix = f"check {source}, and that this host can reach the URL"
        return [Problem("heartbeat_failed", "", f"the heartbeat request failed: {describe_error_without_url(error, TIMEOUT_S)}", fix)]
    if body in UNCOUNTED:
        return [Problem("heartbeat_failed", "", f"the heartbeat was not counted: {UNCOUNTED[body]}", f"check {source}")]
    return []


def _request_url(url: str) -> bytes:
    """Return the start of the response's body."""
    with urllib.request.urlopen(build_request_with_basic_auth(url), timeout=TIMEOUT_S, context=client_context(None)) as response:  # noqa: S310 HTTP only
        return bytes(response.read(BODY_BYTES)).strip()
