"""Serve Maven repositories to Ivy on loopback, so that Ivy gets the logins, proxies and CAs of the controller's other downloads."""

import contextlib
import http.client
import http.server
import secrets
import shutil
import threading
import urllib.error
from collections.abc import Iterator, Sequence
from http import HTTPStatus

from ....module_utils.install.downloads import artifacts

READ_TIMEOUT_S = 60
#: Ivy probes each module for these files, which no connector needs.
_UNUSED_FILES = ("-sources.jar", "-src.jar", "-javadoc.jar")


class Relay(http.server.ThreadingHTTPServer):
    """The server. `failures` maps the URL of a repository to its error. After an error, the relay serves no more files."""

    def __init__(self, repositories: Sequence[str]) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.repositories = repositories
        self.failures: dict[str, str] = {}
        self.prefix = f"/{secrets.token_hex()}/"  # Other local users must not be able to use the repositories' logins.
        self.url = f"http://127.0.0.1:{self.server_port}{self.prefix}"


@contextlib.contextmanager
def run_relay(repositories: Sequence[str]) -> Iterator[Relay]:
    """Run a relay in a thread."""
    with Relay(repositories) as relay:
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        try:
            yield relay
        finally:
            relay.shutdown()


class _Handler(http.server.BaseHTTPRequestHandler):
    server: Relay

    def do_GET(self) -> None:
        relay = self.server
        if relay.failures or not self.path.startswith(relay.prefix) or self.path.endswith(_UNUSED_FILES):
            self.send_error(HTTPStatus.NOT_FOUND)
            return
        for repository in relay.repositories:
            try:
                self._forward_request(f"{repository}/{self.path.removeprefix(relay.prefix)}")
                return
            except (OSError, http.client.HTTPException, artifacts.ArtifactError) as error:
                # Only a missing file may come from the next repository. Another repository could have a forged private library.
                if not _is_not_found_error(error):
                    relay.failures[artifacts.strip_url_secrets(repository)] = artifacts.describe_transfer_error(error)
                    break
        self.send_error(HTTPStatus.NOT_FOUND)

    do_HEAD = do_GET  # noqa: N815 - The base class requires this name.

    def _forward_request(self, url: str) -> None:
        with artifacts.open_url(url, READ_TIMEOUT_S) as response:
            self.send_response(HTTPStatus.OK)
            length = response.headers.get("Content-Length")
            if length:
                self.send_header("Content-Length", length)
            self.end_headers()
            if self.command == "GET":
                shutil.copyfileobj(response, self.wfile, artifacts.CHUNK)

    def log_message(self, *_: object) -> None:
        """Log nothing."""


def _is_not_found_error(error: Exception) -> bool:
    """Return whether an error means that an http, https or file repository does not have the file."""
    if isinstance(error, urllib.error.HTTPError):
        return error.code == HTTPStatus.NOT_FOUND
    return isinstance(error, urllib.error.URLError) and isinstance(error.reason, FileNotFoundError)
