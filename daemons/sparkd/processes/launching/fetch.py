"""Fetch a driver's jar or program from a local path, an HTTP URL or a Hadoop file system, within size and time limits."""

from __future__ import annotations

import asyncio
import base64
import http.client
import json
import logging
import os
import shutil
import stat
import threading
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import IO, Any, TypeVar

from ...shared.secret_keys import redact_urls, strip_url_secrets
from ...util.tls import client_context
from .fetch_limits import FetchError, FetchLimits, TransientFetchError
from .hadoop import HadoopClient

log = logging.getLogger(__name__)

T = TypeVar("T")

SIZE_LIMIT = 4 * 1024**3  # bytes
TOTAL_S = 600.0
SILENCE_S = 30.0  # A download fails if no data arrives for this long.
CHUNK = 1024 * 1024
_threads = ThreadPoolExecutor(4, "fetch")  # A dedicated pool ensures that a slow server can delay only other fetches.
NO_FILE = "there is no such file on this worker; to send it from the client, use sparkd submit --upload or --working-dir"
RESERVED_NAMES = frozenset(("stdout", "stderr"))


def target_file_name(resource: str) -> str:
    """Return the file name for a resource. Raises FetchError."""
    path = urllib.parse.unquote(urllib.parse.urlsplit(resource).path) if "://" in resource or resource.startswith("file:") else resource
    name = path.rstrip("/").rpartition("/")[2]
    if not name or name in (".", "..") or name in RESERVED_NAMES or "\0" in name or len(name.encode()) > 200:
        raise FetchError(f"cannot fetch {redact_resource_url(resource)}: it has no usable file name")
    return name


def redact_resource_url(resource: str) -> str:
    """Return a resource URL that is safe to display. The user, the password and the query string (often a signature) are removed."""
    return (strip_url_secrets(resource) if "://" in resource else resource)[:500]


def local_path(resource: str) -> Path | None:
    """Return the local path of a resource, or None if it is a remote URL. Raises FetchError."""
    scheme, colon, rest = resource.partition(":")
    if resource.startswith("/"):
        return Path(resource)
    if not colon or "/" in scheme:
        raise FetchError(f"cannot fetch {redact_resource_url(resource)}: a local path must be absolute and exist on every worker")
    if scheme.lower() in ("file", "local"):
        parts = urllib.parse.urlsplit(rest)
        if parts.netloc not in ("", "localhost") or not parts.path.startswith("/"):
            raise FetchError(f"cannot fetch {redact_resource_url(resource)}: {scheme}: URLs must have the form file:///absolute/path")
        return Path(urllib.parse.unquote(parts.path))
    return None


async def fetch(
    resource: str,
    directory: Path,
    *,
    size_limit: int = SIZE_LIMIT,
    total_s: float = TOTAL_S,
    silence_s: float = SILENCE_S,
    hadoop: HadoopClient | None = None,
    keep: bool = False,
) -> Path:
    """Fetch a resource into `directory` and return its path. As in Spark, a `local:` resource is used in place. Raises FetchError.

    `hadoop` downloads remote URLs other than http(s). With `keep`, an existing copy is used. Cancelling the call stops the download.
    """
    stop = threading.Event()
    bounds = FetchLimits(size_limit, total_s, silence_s, stop)
    task = asyncio.get_running_loop().run_in_executor(_threads, _fetch_blocking, resource, directory, bounds, hadoop, keep)
    try:
        return await asyncio.shield(task)
    except asyncio.CancelledError:
        stop.set()
        task.add_done_callback(lambda done: done.cancelled() or done.exception())
        raise


async def run_in_fetch_thread(function: Callable[..., T], *arguments: Any) -> T:
    """Call `function` in the fetch thread pool, so that a hanging file system cannot block the worker's default pool."""
    return await asyncio.get_running_loop().run_in_executor(_threads, function, *arguments)


def _fetch_blocking(resource: str, directory: Path, bounds: FetchLimits, hadoop: HadoopClient | None, keep: bool) -> Path:
    try:
        source, name = local_path(resource), target_file_name(resource)
    except ValueError:  # The message of urlsplit can quote the password.
        raise FetchError(
            f"cannot fetch {redact_resource_url(resource)}: the URL is malformed; percent-encode special characters in a login"
        ) from None
    if source is not None and resource.lower().startswith("local:"):
        if not source.is_file():
            raise FetchError(f"cannot fetch {redact_resource_url(resource)}: {NO_FILE}")
        return source
    scheme = resource.partition(":")[0].lower()
    elsewhere = source is None and scheme not in ("http", "https")
    target = directory / name
    if keep and target.is_file():
        return target
    temporary = directory / f".{name}.part"
    try:
        try:
            if elsewhere:
                if hadoop is None:
                    raise FetchError(f"{scheme}: URLs need Spark's Hadoop client, but this worker has no Spark; set SPARK_HOME")
                hadoop.download(resource, temporary, bounds)
            else:
                _copy_to_file(resource, source, temporary, bounds)
            if source is not None:
                shutil.copymode(source, temporary)
            temporary.chmod(stat.S_IMODE(temporary.stat().st_mode) | stat.S_IRUSR | stat.S_IWUSR)
            temporary.rename(target)
        finally:
            temporary.unlink(missing_ok=True)
    except (FetchError, OSError, http.client.HTTPException, ValueError) as error:
        rejected = isinstance(error, urllib.error.HTTPError) and error.code < 500 and error.code not in (408, 429)
        lasting = rejected or source is not None or bounds.left < 0 or (elsewhere and hadoop is None)
        why = str(error) if isinstance(error, FetchError) else redact_urls(_describe_error(error))
        raise (FetchError if lasting else TransientFetchError)(f"cannot fetch {redact_resource_url(resource)}: {why}") from error
    return target


def _copy_to_file(resource: str, source: Path | None, target: Path, bounds: FetchLimits) -> None:
    """Copy a local file or an HTTP response body to `target`. Raises OSError, FetchError."""
    with _open_source(resource, source, bounds) as stream, target.open("wb") as out:
        while chunk := stream.read(CHUNK):
            bounds.count_bytes_and_check_limits(len(chunk))
            out.write(chunk)
        if getattr(stream, "length", None):  # http.client raises no error for a body that is shorter than its Content-Length.
            raise FetchError("the server closed the connection before the end of the file")


def _open_source(resource: str, source: Path | None, bounds: FetchLimits) -> IO[bytes] | Any:
    """Open the source for reading. Raises OSError, FetchError."""
    if source is not None:
        # Without O_NONBLOCK, opening a FIFO would block.
        fd = os.open(source, os.O_RDONLY | os.O_NONBLOCK)
        if not stat.S_ISREG(os.fstat(fd).st_mode):
            os.close(fd)
            raise FetchError("it is not a file")
        return os.fdopen(fd, "rb")
    opener = urllib.request.OpenerDirector()
    for handler in (urllib.request.ProxyHandler(), _Http(), _Https(), _Redirect(), urllib.request.HTTPErrorProcessor(), _Errors()):
        opener.add_handler(handler)
    url, user = _split_url_credentials(resource)
    request = urllib.request.Request(url, headers={"User-Agent": "sparkd"})  # noqa: S310 only http(s) has a handler
    if user:
        request.add_unredirected_header("Authorization", "Basic " + base64.b64encode(user.encode()).decode())
    return opener.open(request, timeout=bounds.silence_s)


def _split_url_credentials(url: str) -> tuple[str, str]:
    """Return the URL without credentials, and the decoded user:password.

    urllib does not support credentials in a URL. It would treat them as part of the host name.
    """
    parts = urllib.parse.urlsplit(url)
    user, at, host = parts.netloc.rpartition("@")
    return (urllib.parse.urlunsplit(parts._replace(netloc=host)), urllib.parse.unquote(user)) if at else (url, "")


class _Http(urllib.request.HTTPHandler):
    pass


class _Https(urllib.request.HTTPSHandler):
    def __init__(self) -> None:
        super().__init__(context=client_context(None))


class _Redirect(urllib.request.HTTPRedirectHandler):
    max_redirections = 5

    def redirect_request(self, request: urllib.request.Request, *arguments: Any) -> urllib.request.Request | None:
        following = super().redirect_request(request, *arguments)
        if following is not None and (request.type, following.type) == ("https", "http"):
            urls = json.dumps(redact_resource_url(request.full_url)), json.dumps(redact_resource_url(following.full_url))
            why = "the download continues without TLS, so the file can be changed in transit; use a URL that stays on https"
            log.warning("event=insecure_redirect url=%s target=%s why=%s", *urls, json.dumps(why))
        return following


class _Errors(urllib.request.HTTPDefaultErrorHandler):
    pass


def _describe_error(error: Exception) -> str:
    if isinstance(error, urllib.error.HTTPError):
        return f"HTTP {error.code}"
    if isinstance(error, urllib.error.URLError):
        reason = error.reason
        return str(getattr(reason, "strerror", None) or reason)
    if isinstance(error, FileNotFoundError):
        return NO_FILE
    if isinstance(error, TimeoutError):
        return "the connection timed out"
    if isinstance(error, OSError):
        return error.strerror or str(error) or type(error).__name__
    return type(error).__name__
