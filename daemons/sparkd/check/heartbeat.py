"""Request a monitoring service's heartbeat URL. The URL is a secret, so no message contains any part of it."""

from __future__ import annotations

import base64
import http.client
import os
import socket
import ssl
import urllib.error
import urllib.request
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import unquote_to_bytes, urlsplit

from ..config.files import FileProblem, private_text
from ..core.schedules import name_problem
from ..shared.health import Problem, is_heartbeat_url
from ..util.background import in_background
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


def read_url(path: Path) -> str:
    """Return the URL in a file. Raises FileProblem if other users can read the file, or if its content is not a URL."""
    url = private_text(path).strip()
    if not is_heartbeat_url(url):
        raise FileProblem(f"{path} must contain one http:// or https:// URL; percent-encode spaces and non-ASCII characters")
    return url


def read_schedule_urls(path: Path) -> dict[str, str]:
    """Return the URL of each schedule in a file whose lines have the form NAME URL. Raises FileProblem."""
    urls = {}
    for number, line in enumerate(private_text(path).splitlines(), 1):
        words = line.split()
        if not words or words[0].startswith("#"):
            continue
        if len(words) != 2 or name_problem(words[0]) or not is_heartbeat_url(words[1]) or words[0] in urls:
            raise FileProblem(f"{path}, line {number}: expected NAME URL, with a unique schedule name and an http:// or https:// URL")
        urls[words[0]] = words[1]
    return urls


def send_for_schedules(urls: Mapping[str, str]) -> list[Problem]:
    """Request the URLs of schedules concurrently, so that a hung monitor delays no other heartbeat. Return the failures."""
    with ThreadPoolExecutor(CONCURRENT_REQUESTS) as threads:
        results = threads.map(lambda name: send(urls[name], f"the URL of the schedule {name}"), urls)
        return [problem for problems in results for problem in problems]


def send(url: str, source: str = "the URL in the file of --heartbeat-url-file") -> list[Problem]:
    """Send a GET request within TIMEOUT_S. Return a problem if it fails or is not counted. `source` names the URL in that problem."""
    try:
        body = in_background(lambda: _request(url)).result(TIMEOUT_S)
    except (OSError, ValueError, http.client.HTTPException) as error:
        fix = f"check {source}, and that this host can reach the URL"
        return [Problem("heartbeat_failed", "", f"the heartbeat request failed: {_describe_error(error)}", fix)]
    if body in UNCOUNTED:
        return [Problem("heartbeat_failed", "", f"the heartbeat was not counted: {UNCOUNTED[body]}", f"check {source}")]
    return []


def _request(url: str) -> bytes:
    """Return the start of the response's body."""
    parts = urlsplit(url)
    login, _, address = parts.netloc.rpartition("@")
    # Some services reject urllib's own user agent.
    request = urllib.request.Request(parts._replace(netloc=address).geturl(), headers={"User-Agent": "sparkd"})  # noqa: S310 HTTP only
    if login:
        request.add_unredirected_header("Authorization", f"Basic {base64.b64encode(unquote_to_bytes(login)).decode()}")
    with urllib.request.urlopen(request, timeout=TIMEOUT_S, context=client_context(None)) as response:  # noqa: S310 HTTP only
        return bytes(response.read(BODY_BYTES)).strip()


def _describe_error(error: object) -> str:
    """Return the kind of an error. The exception's own text can contain the URL."""
    match error:
        case urllib.error.HTTPError():
            error.close()
            return f"HTTP {error.code}"
        case urllib.error.URLError():
            return _describe_error(error.reason)
        case TimeoutError():
            return f"no response within {TIMEOUT_S:g} s"
        case ssl.SSLError():
            return f"TLS error {error.reason}"
        case socket.gaierror():
            return "the host name cannot be resolved"
        case OSError() if error.errno:
            return os.strerror(error.errno)
    return "the server or the proxy sent no valid response"
