"""Downloads files from a driver's working directory. http/file_relay.py describes the protocol."""

from __future__ import annotations

import contextlib
import http.client
import io
import json
import os
import shutil
import tarfile
import tempfile
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlencode

from ..core.uploads import format_byte_size, is_safe_relative_path
from .connections import route_connection_via
from .projects.placeholders import find_placeholders, is_placeholder
from .rest import CONNECT_TIMEOUT_S, PREFIX, RELAY_TIMEOUT_S, Client, ClientError, Refused, user_header
from .uploads import CHUNK, PROGRESS_S

Notice = Callable[[str], None]
RETRY_S = 0.5
#: The link that marks an incomplete directory. processes/job_files.py repeats the name, because that script has no imports from sparkd.
INCOMPLETE = ".unchanged-uploads-were-deleted"


def driver_files_url_path(driver_id: str, **query: object) -> str:
    """Return the route of a driver's files, with the parameters that have a value."""
    return f"/drivers/{quote(driver_id, safe='')}/files?{urlencode({name: value for name, value in query.items() if value})}"


class _Download(io.RawIOBase):
    """The tar archive of a path, or the listing for "". Reading resumes after a failover or a worker restart, and raises ClientError."""

    def __init__(self, client: Client, driver_id: str, attempt: int | None, name: str, notice: Notice) -> None:
        self._client, self._id, self._attempt, self._name, self._notice = client, driver_id, attempt, name, notice
        self._label = name or "the list of files"
        self._connection = contextlib.ExitStack()
        self._response: http.client.HTTPResponse | None = None
        self._offset, self._size, self._version = 0, -1, ""
        self._timeout_s, self._noticed_s = RELAY_TIMEOUT_S, time.monotonic()

    def _open_download(self) -> http.client.HTTPResponse:
        client = self._client
        client.driver(self._id)  # This finds the leader, and checks that the token may be sent to its port.
        connection = (
            client.tls.acquire_connection(client.leader, CONNECT_TIMEOUT_S) if client.tls else http.client.HTTPConnection(*client.leader)
        )
        route_connection_via(connection, client.routes.get(client.leader))
        self._connection.callback(connection.close)
        connection.timeout = self._timeout_s
        path = driver_files_url_path(self._id, path=self._name, offset=self._offset, attempt=self._attempt)
        connection.request("GET", PREFIX + path, headers=client.token.header() | user_header())
        connection.sock.settimeout(self._timeout_s)
        response = self._connection.enter_context(connection.getresponse())
        if response.status != 200:
            body = json.loads(response.read(CHUNK))
            raise Refused(response.status, body, str(body.get("error")))
        if self._offset and self._version != response.getheader("ETag"):
            raise ClientError(f"{self._label} changed on the worker during the transfer. Fetch it when the job has ended.")
        self._size, self._version = self._offset + int(response.getheader("Content-Length", "")), response.getheader("ETag", "")
        return response

    def _report_progress_if_due(self, text: str, interval_s: float) -> None:
        if time.monotonic() - self._noticed_s > interval_s:
            self._noticed_s = time.monotonic()
            self._notice(f"Fetching {self._label}: {text}")

    def read(self, size: int = CHUNK) -> bytes:
        deadline_s = time.monotonic() + self._client.patience_s
        while self._offset != self._size:
            try:
                self._response = self._response or self._open_download()
                if data := self._response.read1(size):
                    self._offset += len(data)
                    if self._name:
                        self._report_progress_if_due(f"{100 * self._offset // self._size}% of {format_byte_size(self._size)}", PROGRESS_S)
                    return data
                why = "The connection was closed."
            except Refused as error:
                if error.status not in (429, 502, 503):
                    raise
                if error.status == 429:  # The user's other transfers or the worker's cleanup are making progress.
                    deadline_s = time.monotonic() + self._client.patience_s
                why = str(error)
            except (OSError, http.client.HTTPException, ValueError) as error:
                self._timeout_s *= 2 if isinstance(error, TimeoutError) else 1  # The worker may need long to list many files.
                why = f"The connection failed: {error}."
            self.close()
            if time.monotonic() > deadline_s:
                raise ClientError(f"The transfer of {self._label} made no progress for {self._client.patience_s:g} s (--patience). {why}")
            self._report_progress_if_due(f"{why} Retrying.", 2 * PROGRESS_S)
            time.sleep(RETRY_S)
        return b""

    def close(self) -> None:
        self._response = None
        self._connection.close()


def list_changed_files(client: Client, driver_id: str, notice: Notice, attempt: int | None = None) -> dict[str, Any]:
    """Return the `new` and the `changed` paths of a driver, and whether there are `more`. Raises ClientError."""
    with _Download(client, driver_id, attempt, "", notice) as listing:
        return dict(json.loads(b"".join(iter(lambda: listing.read(CHUNK), b""))))


def extract_archive(archive: io.RawIOBase, target: Path, on_skipped: Notice) -> tuple[int, int]:
    """Create `target` from an untrusted archive, and return the number of files and their bytes. Raises ClientError, OSError."""
    files, size, links = 0, 0, {}
    try:
        with tarfile.open(fileobj=archive, mode="r|", bufsize=CHUNK // 4) as tar:
            for member in tar:
                if not is_safe_relative_path(member.name):
                    raise tarfile.TarError(f"{member.name[:200]!r} is outside the requested path")
                path = target / member.name
                if member.isdir():
                    path.mkdir()
                elif member.isfile() and (source := tar.extractfile(member)):
                    with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o666 | member.mode & 0o111), "wb") as file:
                        shutil.copyfileobj(source, file, CHUNK)
                    files, size = files + 1, size + member.size
                elif member.issym() and path != target and is_safe_relative_path(member.linkname):
                    links[path] = member.linkname
                else:
                    on_skipped(member.name)
    except tarfile.TarError as error:
        raise ClientError(f"The worker sent an invalid archive: {error}.") from error
    while archive.read(CHUNK):  # The worker sends the last bytes only if no file has changed.
        pass
    for path, destination in links.items():  # Links come last, so that no file is written through one.
        path.symlink_to(destination)
    return files, size


def find_non_placeholder_file(path: Path) -> Path | None:
    """Return a file or a link at or below a path, or None if there are only directories and placeholders such as .gitkeep."""
    if path.is_dir() and not path.is_symlink():
        entries = (entry for entry in sorted(path.iterdir(), reverse=True) if not is_placeholder(entry))
        return next(filter(None, map(find_non_placeholder_file, entries)), None)
    return path if os.path.lexists(path) else None


def fetch_files(
    client: Client, driver_id: str, targets: Mapping[str, Path], overwrite: bool, notice: Notice, attempt: int | None = None
) -> bool:
    """Download each named path to its target. Either all targets are replaced, or none is. Raises ClientError, OSError.

    Return False if a copy lacks entries that cannot be fetched.
    """
    is_complete = True
    with contextlib.ExitStack() as temporary, contextlib.ExitStack() as rollback:
        staged, messages = {}, []
        for name, target in targets.items():
            nearest = next(parent for parent in target.parents if parent.exists())
            staged[target] = Path(temporary.enter_context(tempfile.TemporaryDirectory(prefix=".sparkd-fetch-", dir=nearest)))
            (staged[target] / ".gitignore").write_text("*\n")  # A killed command leaves this directory, which must not be uploaded.
            with _Download(client, driver_id, attempt, name, notice) as archive:
                files, size = extract_archive(archive, staged[target] / "new", (skipped := list[str]()).append)
            if skipped:
                why = f"{name} has special files or links to other directories, which cannot be fetched: {', '.join(skipped[:5])}."
                remedy = "Fetch the links' targets"
                if all(Path(path).name == INCOMPLETE for path in skipped):
                    why = f"{name} is incomplete, because the worker has deleted the uploaded files that the job did not change."
                    remedy = f"Fetch the paths that `sparkd fetch {driver_id}` lists"
                if find_non_placeholder_file(target) or not files:
                    raise ClientError(f"{why} {remedy}, or get the other files with `sparkd fetch --to NEW_DIRECTORY`.")
                messages.append(f"warning: {why}")
                is_complete = False
            _copy_placeholder_files(name, target, staged[target] / "new", overwrite)
            messages.append(f"Fetched {files} file{'' if files == 1 else 's'} ({format_byte_size(size)}) to {target}")
        for target, directory in staged.items():
            if not overwrite and find_non_placeholder_file(target):
                raise ClientError(f"{target} has received files in the meantime. Move them, or pass --overwrite.")
            target.parent.mkdir(parents=True, exist_ok=True)
            moves = [(target, directory / "old")] if os.path.lexists(target) else []
            for source, destination in [*moves, (directory / "new", target)]:
                rollback.callback(_undo_rename, source, destination)
                source.rename(destination)
        rollback.pop_all()
    for message in messages:
        notice(message)
    return is_complete


def _copy_placeholder_files(name: str, target: Path, fetched: Path, overwrite: bool) -> None:
    """Copy the placeholders of a target into its replacement. Only `overwrite` lets a fetched file replace a placeholder."""
    placeholders = find_placeholders(target)
    # The upload creates such a directory, so its existence does not show that the job wrote any output.
    if placeholders and not find_non_placeholder_file(fetched):
        raise Refused(404, {}, f"The job wrote no file to {name}.")
    for placeholder in placeholders:
        copy = fetched / placeholder.relative_to(target)
        if copy.is_file() and copy.read_bytes() == placeholder.read_bytes():
            continue
        try:
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.touch(exist_ok=False)
        except (FileExistsError, NotADirectoryError):
            if not overwrite:
                raise ClientError(f"The fetched {name} would replace {placeholder}. Move that file, or pass --overwrite.") from None
        else:
            shutil.copy2(placeholder, copy)


def _undo_rename(source: Path, destination: Path) -> None:
    if os.path.lexists(destination) and not os.path.lexists(source):
        destination.rename(source)
