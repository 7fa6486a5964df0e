"""Downloads an uploaded file from a master. Masters and workers authenticate such requests with the cluster secret."""

from __future__ import annotations

import contextlib
import hmac
import http.client
import ssl
from collections.abc import Callable
from urllib.parse import urlsplit

from .store import Incoming, TransferError

PATH = "/sparkd/v1/uploads"
CHUNK = 256 * 1024
#: A download fails if no data arrives for this many seconds.
SILENCE_S = 10.0


class NotFound(TransferError):
    """The master responded that it does not have the file."""


def authorization_header(cluster_secret: bytes, method: str, path: str) -> str:
    """Return the Authorization header of a daemon's request. It is valid only for this method and path."""
    return "Sparkd " + hmac.new(cluster_secret, f"uploads {method} {path}".encode(errors="replace"), "sha256").hexdigest()


def download_file(
    rest_url: str, tls: ssl.SSLContext | None, cluster_secret: bytes, digest: str, target: Incoming, stopped: Callable[[], bool]
) -> None:
    """Download a file into `target` and commit it. Raises TransferError, or OSError if the file cannot be written."""
    path, address = f"{PATH}/{digest}", urlsplit(rest_url).netloc
    connection = (
        http.client.HTTPSConnection(address, timeout=SILENCE_S, context=tls)
        if tls
        else http.client.HTTPConnection(address, timeout=SILENCE_S)
    )
    with contextlib.closing(connection):
        response = None
        while not stopped():
            try:
                if response is None:
                    connection.request("GET", path, headers={"Authorization": authorization_header(cluster_secret, "GET", path)})
                    response = connection.getresponse()
                if response.status != 200:
                    raise (NotFound if response.status == 404 else TransferError)(f"{address} responded with HTTP {response.status}")
                chunk = response.read(CHUNK)
            except (OSError, http.client.HTTPException) as error:
                raise TransferError(f"{address}: {error}") from error
            if not chunk:
                break
            target.write_chunk(chunk)
        target.verify_and_commit()
