"""Verified downloads from mirrors or from an offline bundle, and a cache that tolerates interrupted and concurrent runs.

A URL may contain user:password. Messages and cache records must therefore use `strip_url_secrets`, which removes the credentials.
Spark-specific code is in `spark_layout`.
"""

from __future__ import annotations

import base64
import contextlib
import fcntl
import glob
import hashlib
import hmac
import http.client
import json
import os
import re
import shutil
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any

from ansible.module_utils.common.warnings import warn

from ... import atomic_files
from ...sparkd.shared.secret_keys import redact_urls, split_url
from ...sparkd.shared.secret_keys import strip_url_secrets as strip_url_secrets

CHUNK = 1 << 20
#: The seconds to wait before each retry of a request that a busy server has rejected. Maven Central limits the rate of requests.
RETRY_DELAYS_S = (1, 3, 9)
_BUSY = (http.HTTPStatus.TOO_MANY_REQUESTS, http.HTTPStatus.SERVICE_UNAVAILABLE)
_DIGEST_LENGTHS = {64: "sha256", 128: "sha512"}
_HEX = re.compile(r"[0-9a-fA-F]+")
#: The file in a bundle that lists all other files, in the format of sha256sum.
MANIFEST = "SHA256SUMS"
CACHE_FIX = "set cluster_cache_dir or the environment variable SPARK_HA_CACHE to a writable directory."
OFFLINE_HINT = (
    "If the controller has no network access, run playbooks/bundle.yml with this inventory on a connected machine, "
    "copy the bundle to the controller, and set cluster_bundle to its directory."
)


class ArtifactError(Exception):
    """An artifact could not be downloaded, verified or cached. The message gives the cause and the fix."""


@dataclass(frozen=True, slots=True)
class Checksum:
    """An expected digest."""

    algorithm: str
    digest: str

    def __str__(self) -> str:
        """Return ``algorithm:digest``."""
        return f"{self.algorithm}:{self.digest}"


def parse_checksum(text: str) -> Checksum:
    """Parse a checksum of the form ``sha512:<hex>``, ``sha256:<hex>`` or bare hex digits.

    Raises ArtifactError for any other text.
    """
    algorithm, _, digest = text.strip().rpartition(":")
    digest = digest.strip().lower()
    known = _DIGEST_LENGTHS.get(len(digest)) if _HEX.fullmatch(digest) else None
    if known is None or (algorithm and algorithm.strip().lower().replace("-", "") != known):
        raise ArtifactError(f"'{text}' is not a checksum. Write sha512:<128 hex digits> or sha256:<64 hex digits>.")
    return Checksum(known, digest)


def parse_checksum_file(text: str, filename: str) -> Checksum:
    """Return the checksum of `filename` from the text of a .sha512 or .sha256 file.

    Apache's releases use all of these: ``<hex>  <file>`` and ``<hex> *<file>`` (sha512sum), ``SHA512 (<file>) = <hex>``
    (BSD, openssl), ``<file>: ABCD EF01 ...`` in groups over several lines (gpg --print-md), and the bare digits.
    Raises ArtifactError if the text has no digest for that file.
    """
    body = text.replace("\r", "")
    for line in body.splitlines():
        coreutils = re.fullmatch(r"\\?([0-9a-fA-F]{128}|[0-9a-fA-F]{64})[ \t]+[ *]?(\S.*)", line.strip())
        bsd = re.fullmatch(r"SHA-?(?:256|512) ?\((.+)\) ?= ?([0-9a-fA-F]+)", line.strip(), re.IGNORECASE)
        named = (coreutils[2], coreutils[1]) if coreutils else (bsd[1], bsd[2]) if bsd else None
        if named and named[0].strip().rsplit("/", 1)[-1] == filename:
            return parse_checksum(named[1])
    # The gpg format is the file name, a colon, and groups of hex digits.
    start = body.find(f"{filename}:")
    grouped = body[start + len(filename) + 1 :] if start >= 0 else body
    digits = re.match(r"[\s0-9a-fA-F]+", grouped)
    compact = re.sub(r"\s+", "", digits[0]) if digits else ""
    rest = grouped[digits.end() :].strip() if digits else grouped
    if len(compact) in _DIGEST_LENGTHS and (start >= 0 or not rest):
        return parse_checksum(compact)
    raise ArtifactError(f"No SHA-512 or SHA-256 checksum of {filename} was found in: {body.strip()[:200]!r}")


def file_digest(path: Path, algorithm: str = "sha256") -> str:
    """Return the hex digest of a file."""
    with path.open("rb") as stream:
        return hashlib.file_digest(stream, algorithm).hexdigest()


def verify_file(path: Path, expected: Checksum, origin: str) -> None:
    """Raise ArtifactError if the file does not have the expected checksum. ``origin`` names the file in the message."""
    actual = file_digest(path, expected.algorithm)
    if not hmac.compare_digest(actual, expected.digest):
        raise ArtifactError(
            f"Bad checksum of {origin}: expected {expected}, actual {expected.algorithm}:{actual}. "
            "The file was damaged or replaced in transit, or the configured checksum belongs to another file."
        )


def split_url_credentials(url: str) -> tuple[str, tuple[str, str] | None]:
    """Return the URL without its login, and the decoded (user, password) if it has a login.

    Raises ArtifactError if the host or port is invalid, which an unescaped character in the password can cause.
    """
    scheme, authority, rest = split_url(url)
    login, _, address = authority.rpartition("@")
    if not re.fullmatch(r"(\[[^\]]+\]|[^\s:\[\]]*)(:\d*)?", address):
        raise ArtifactError(f"{strip_url_secrets(url)} has an invalid host or port. In a login, write / as %2F, ? as %3F and # as %23.")
    user, _, password = login.partition(":")
    return f"{scheme}{address}{rest}", (urllib.parse.unquote(user), urllib.parse.unquote(password)) if login else None


def url_file_name(url: str) -> str:
    """Return the name of the file that a URL refers to."""
    return url.strip().rpartition("/")[2] if "?" not in url else strip_url_secrets(url).rpartition("/")[2]


def redact_url_credentials(text: str) -> str:
    """Hide the login and the query string of each URL in another program's output."""
    redacted: str = redact_urls(re.sub(r"://[^\s?]*@", "://***@", text), "***")
    return redacted


class _Login(urllib.request.BaseHandler):
    """Adds the login to requests for one server, so that a redirect to another server does not receive the password."""

    def __init__(self, url: str, login: tuple[str, str]) -> None:
        self._server = self._url_origin(url)
        self._header = "Basic " + base64.b64encode(":".join(login).encode()).decode()

    @staticmethod
    def _url_origin(url: str) -> tuple[str, str | None, int]:
        parts = urllib.parse.urlsplit(url)
        return parts.scheme, parts.hostname, parts.port or (443 if parts.scheme == "https" else 80)

    def http_request(self, request: urllib.request.Request) -> urllib.request.Request:
        """Return the request, with the login if the request is for the same server or its HTTPS port."""
        scheme, host, port = self._url_origin(request.full_url)
        if self._server == (scheme, host, port) or (self._server == ("http", host, 80) and (scheme, port) == ("https", 443)):
            request.add_unredirected_header("Authorization", self._header)
        return request

    https_request = http_request


class _Redirect(urllib.request.HTTPRedirectHandler):
    """Warns if a download continues without TLS."""

    def redirect_request(self, request: urllib.request.Request, *arguments: Any) -> urllib.request.Request | None:
        """Return the request that follows a redirect."""
        following = super().redirect_request(request, *arguments)
        if following is not None and (request.type, following.type) == ("https", "http"):
            warn(
                f"{strip_url_secrets(request.full_url)} redirects to {strip_url_secrets(following.full_url)}, which has no TLS. "
                "Use another mirror."
            )
        return following


def open_url(url: str, timeout: float) -> http.client.HTTPResponse:
    """Open an http, https or file URL, with basic authentication if it has a login. The timeout in seconds applies to each read.

    A request to a busy server is retried. Raises ArtifactError for an invalid URL, and OSError (including urllib's errors) otherwise.
    """
    for delay_s in RETRY_DELAYS_S:
        try:
            return _open_url_without_retry(url, timeout)
        except urllib.error.HTTPError as error:
            if error.code not in _BUSY:
                raise
            error.close()
        time.sleep(delay_s)
    return _open_url_without_retry(url, timeout)


def _open_url_without_retry(url: str, timeout: float) -> http.client.HTTPResponse:
    address, login = split_url_credentials(url)
    if not address.lower().startswith(("http://", "https://", "file:")):
        raise ArtifactError(f"'{strip_url_secrets(url)}' is not an http, https or file URL.")
    try:
        # By default, urllib also reads the system's proxy settings on macOS, which crashes a forked Ansible worker.
        proxies = urllib.request.ProxyHandler(urllib.request.getproxies_environment())
        opener = urllib.request.build_opener(proxies, _Redirect(), *([_Login(address, login)] if login else []))
        request = urllib.request.Request(address, headers={"User-Agent": "spark-ha"})  # noqa: S310 - scheme checked above
        response: http.client.HTTPResponse = opener.open(request, timeout=timeout)
    except (ValueError, http.client.InvalidURL):
        # Do not include the original exception's message, which can contain the URL's query or a part of the password.
        raise ArtifactError(f"{strip_url_secrets(url)} is not a valid URL, or redirects to an invalid URL.") from None
    return response


def describe_transfer_error(error: Exception) -> str:
    """Return a short reason for a failed transfer."""
    if isinstance(error, urllib.error.HTTPError):
        hint = " (check the login in the URL: https://USER:PASSWORD@HOST/...)" if error.code in (401, 403) else ""
        return f"HTTP {error.code} {redact_url_credentials(str(error.reason))}{hint}"
    if isinstance(error, urllib.error.URLError):
        return str(error.reason)
    return str(error) or type(error).__name__


def _not_found_hint(reason: str) -> str:
    """Return advice if `reason` says that the server does not have the file, and an empty string otherwise."""
    if "HTTP 404" not in reason:
        return ""
    return (
        "The server does not have this file, so check the version and the URL. Apache's mirrors keep only current releases. "
        "For an older release, end spark_mirrors or zookeeper_mirrors with https://archive.apache.org/dist. "
    )


def fetch_text(urls: Sequence[str], timeout: float = 15.0) -> tuple[str, str]:
    """Return (text, url) from the first URL that responds. At most 1 MiB is read, which is enough for a checksum file.

    Raises ArtifactError with each URL's error if all requests fail.
    """
    reasons = []
    for url in urls:
        try:
            with contextlib.closing(open_url(url, timeout)) as response:
                return response.read(CHUNK).decode("utf-8", "replace"), strip_url_secrets(url)
        except (OSError, http.client.HTTPException) as error:
            reasons.append(f"{strip_url_secrets(url)}: {describe_transfer_error(error)}")
    raise ArtifactError("No checksum could be fetched. " + "; ".join(reasons))


def fetch_origin_checksum(urls: Sequence[str], suffix: str = ".sha512", timeout: float = 15.0) -> Checksum:
    """Download and return a file's checksum from the origin server, which is the last entry of `urls`. Raises ArtifactError.

    The other URLs are mirrors and are not used here. A mirror that serves a modified file could also serve a matching checksum.
    """
    name = url_file_name(urls[0])
    address, separator, query = urls[-1].partition("?")
    split_url_credentials(
        urls[-1]
    )  # Raise an error for a malformed user:password in the URL now, before the checksum suffix is added to it.
    try:
        text, _ = fetch_text([f"{address}{suffix}{separator}{query}"], timeout)
    except ArtifactError as error:
        variable = "zookeeper_checksum" if "zookeeper" in name else "spark_checksum (spark_extra_checksums for an additional version)"
        raise ArtifactError(
            f"{error}. {_not_found_hint(str(error))}"
            f"The checksum of {name} is read only from the last URL in the list of mirrors, which is the origin. "
            f"To download from a mirror while the origin is unreachable, set {variable}. {OFFLINE_HINT}"
        ) from None
    return parse_checksum_file(text, name)


def copy_verified(source: Path, dest: Path, sha256: str) -> bool:
    """Copy a file and return True, or return False and leave `dest` unchanged if the content has another digest. Raises OSError."""
    dest.parent.mkdir(parents=True, exist_ok=True)
    part = dest.with_name(f"{dest.name}.part-{os.getpid()}")
    try:
        shutil.copyfile(source, part)
        if file_digest(part) != sha256:
            return False
        part.replace(dest)
        return True
    finally:
        part.unlink(missing_ok=True)


class Bundle:
    """An offline bundle that playbooks/bundle.yml wrote. Only files that match the manifest are returned.

    All methods raise ArtifactError if the bundle is missing, incomplete or damaged.
    """

    def __init__(self, directory: str | Path) -> None:
        self.directory = Path(directory).expanduser().absolute()
        try:
            text = (self.directory / MANIFEST).read_text(encoding="utf-8", errors="replace")
        except OSError as error:
            raise ArtifactError(
                f"cluster_bundle is {directory}, but {self.directory / MANIFEST} cannot be read: {error.strerror}. Set cluster_bundle to "
                "the directory that playbooks/bundle.yml wrote, or leave it empty to download the software."
            ) from None
        self.digests: dict[str, str] = {}
        for line in text.splitlines():
            match = re.fullmatch(r"([0-9a-f]{64})  ([^/].*)", line)
            if not match or ".." in match[2].split("/"):
                raise self._damaged_bundle_error(MANIFEST, "has an invalid line")
            self.digests[match[2]] = match[1]

    def _damaged_bundle_error(self, name: str, problem: str) -> ArtifactError:
        return ArtifactError(
            f"The bundle {self.directory} (cluster_bundle) is damaged: {name} {problem}. Copy the bundle to the controller again. "
            f"To check all files, run this in the bundle's directory: sha256sum --check --quiet {MANIFEST}"
        )

    def missing_software_error(self, what: str, condition: str = "") -> ArtifactError:
        """Return the error for software that is not in the bundle. `condition` is extra text for the advice on rebuilding the bundle."""
        return ArtifactError(
            f"The bundle {self.directory} (cluster_bundle) does not contain {what}. On a connected machine, run playbooks/bundle.yml "
            f"with this inventory and this version of spark-ha{condition}. Then copy the new bundle to the controller."
        )

    def list_bundle_files(self, folder: str) -> list[str]:
        """Return the names of the files below a folder of the bundle."""
        return [name for name in self.digests if name.startswith(f"{folder}/")]

    def verified_path(self, name: str) -> Path:
        """Return the path of a listed file after verifying its content."""
        if file_digest(path := self._require_bundle_file(name)) != self.digests[name]:
            raise self._damaged_bundle_error(name, f"does not match its checksum in {MANIFEST}")
        return path

    def copy_bundle_file(self, name: str, dest: Path) -> None:
        """Copy a listed file to `dest` and verify the copy."""
        if not copy_verified(self._require_bundle_file(name), dest, self.digests[name]):
            raise self._damaged_bundle_error(name, f"does not match its checksum in {MANIFEST}")

    def _require_bundle_file(self, name: str) -> Path:
        if not (self.directory / name).is_file():
            raise self._damaged_bundle_error(name, "is missing")
        return self.directory / name

    def copy_bundled_download(self, url: str, checksum: Checksum | None, dest: Path) -> str:
        """Copy the bundled file for `url` to `dest`, and return "bundle DIRECTORY" as the file's source.

        The file is found by its name and checksum. The rest of the URL is ignored.
        """
        wanted = url_file_name(url)
        for name in self.list_bundle_files("downloads"):
            if name.rpartition("/")[2] == wanted and (
                not checksum or file_digest(self.verified_path(name), checksum.algorithm) == checksum.digest
            ):
                self.copy_bundle_file(name, dest)
                return f"bundle {self.directory}"
        raise self.missing_software_error(f"{wanted} with the checksum {checksum}" if checksum else wanted)


def _copy_response_body(response: http.client.HTTPResponse, sink: IO[bytes], url: str) -> None:
    length = response.headers.get("Content-Length")
    total = int(length) if length and length.isdigit() else None
    done = 0
    while chunk := response.read(CHUNK):
        sink.write(chunk)
        done += len(chunk)
    if total is not None and done != total:
        raise ArtifactError(f"{url}: the connection closed after {done} of {total} bytes")


def fetch_verified(
    urls: Sequence[str],
    checksum: Checksum,
    dest: Path,
    timeout: float = 60.0,
    bundle: str = "",
) -> str:
    """Download the file to `dest` from the first URL that serves the expected content, and return that URL without its login.

    The file gets its final name only after verification. A mirror is skipped if it fails or serves different content.
    The timeout is in seconds and applies to each read. With a `bundle` directory, the file is copied from the bundle and no URL
    is opened. Raises ArtifactError with each URL's error.
    """
    if not urls:
        raise ArtifactError(f"No URL to fetch {dest.name} from: the list of mirrors is empty.")
    if bundle:
        return Bundle(bundle).copy_bundled_download(urls[0], checksum, dest)
    part = dest.with_name(f"{dest.name}.part-{os.getpid()}")
    reasons = []
    dest.parent.mkdir(parents=True, exist_ok=True)
    for secret_url in urls:
        url = strip_url_secrets(secret_url)
        try:
            with contextlib.closing(open_url(secret_url, timeout)) as response, part.open("wb") as sink:
                _copy_response_body(response, sink, url)
            verify_file(part, checksum, url)
            part.replace(dest)
            return url
        except (OSError, http.client.HTTPException, ArtifactError) as error:
            reason = describe_transfer_error(error)
            reasons.append(reason if url in reason else f"{url}: {reason}")
        finally:
            part.unlink(missing_ok=True)
    raise ArtifactError(f"{dest.name} could not be fetched. {'; '.join(reasons).rstrip('.')}. {_not_found_hint(reasons[-1])}{OFFLINE_HINT}")


@contextlib.contextmanager
def cache_lock(directory: Path, name: str, timeout: float = 1800.0) -> Iterator[None]:
    """Lock one artifact in the cache, so that a concurrent run waits and then reuses the result.

    The kernel releases the lock when the process exits. Raises ArtifactError after ``timeout`` seconds.
    """
    path = directory / f".{name}.lock"
    deadline = time.monotonic() + timeout
    try:
        directory.mkdir(parents=True, exist_ok=True)
        handle = path.open("w", encoding="utf-8")
    except OSError as error:
        raise ArtifactError(f"The controller cannot write to cluster_cache_dir: {error}. Fix: {CACHE_FIX}") from error
    with handle:
        while True:
            try:
                fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
                break
            except BlockingIOError as error:
                if time.monotonic() > deadline:
                    raise ArtifactError(
                        f"Another run has held {path} for {timeout:.0f} s. To find the process, run: fuser {path}"
                    ) from error
                time.sleep(0.2)
        # This process holds the lock, so no download of this artifact is in progress. Partial files are left over from an interrupted run.
        for leftover in [*directory.glob(f"{glob.escape(name)}.*part-*"), *directory.glob(f".{glob.escape(name)}.download-*")]:
            if leftover.is_dir():
                shutil.rmtree(leftover, ignore_errors=True)
            else:
                leftover.unlink(missing_ok=True)
        yield


def fetch_into_cache(
    cache: Path, urls: Sequence[str], checksum: str, suffix: str = "", timeout: float = 60.0, *, bundle: str = ""
) -> tuple[bool, Path, str]:
    """Download a file into the cache unless it is already there. Return (whether it was downloaded, path, sha256).

    If `checksum` is empty, the checksum is downloaded from the last URL plus `suffix`. With a `bundle` directory, the file is copied
    from the bundle and no URL is opened. Raises ArtifactError.
    """
    path = cache / url_file_name(urls[0])
    if not (checksum or suffix):
        raise ArtifactError(f"No checksum of {path.name} is known. Specify it as sha256:<digest> or sha512:<digest>.")
    # `recipe` is the cache key: the user's checksum, or the list of URLs if no checksum was given.
    recipe = str(parse_checksum(checksum)) if checksum else " ".join(map(strip_url_secrets, urls))
    with cache_lock(cache, path.name):
        found = read_valid_cache_record(path)
        if found and found[1].get("recipe") == recipe:
            return False, path, found[0]
        if bundle and not checksum:
            # No checksum is downloaded here, because the file was verified against the origin server's checksum when the bundle was
            # written.
            origin = Bundle(bundle).copy_bundled_download(urls[0], None, path)
            expected = Checksum("sha256", file_digest(path))
        else:
            expected = parse_checksum(checksum) if checksum else fetch_origin_checksum(urls, suffix, min(15.0, timeout))
            origin = fetch_verified(urls, expected, path, timeout, bundle)
        sha256 = expected.digest if expected.algorithm == "sha256" else file_digest(path)
        write_cache_record(path, sha256, {"origin": f"{origin} {expected}", "recipe": recipe})
    return True, path, sha256


def write_cache_record(path: Path, sha256: str, facts: dict[str, str]) -> None:
    """Mark a cached file as complete by writing a checksum file and a JSON record of its digest, size and modification time."""
    atomic_files.sync_file(path)
    stat = path.stat()
    atomic_files.write(path.with_name(f"{path.name}.sha256"), f"{sha256}  {path.name}\n".encode(), durable=True)
    record = {"sha256": sha256, "size": stat.st_size, "mtime_ns": stat.st_mtime_ns, "facts": facts}
    atomic_files.write(path.with_name(f"{path.name}.json"), json.dumps(record, indent=1, sort_keys=True).encode() + b"\n", durable=True)


def read_valid_cache_record(path: Path) -> tuple[str, dict[str, str]] | None:
    """Return (sha256, facts) of a complete cached file, or None if the file is missing or damaged.

    An archive can be half a gigabyte, so the digest is normally taken from the JSON record that `write_cache_record` wrote. The digest is
    recomputed only if the file's size or modification time differs from that record. The hosts always verify the digest while they unpack.
    """
    try:
        record = json.loads(path.with_name(f"{path.name}.json").read_text(encoding="utf-8"))
        stat = path.stat()
        sha256, facts = str(record["sha256"]), {str(k): str(v) for k, v in record["facts"].items()}
        if (record["size"], record["mtime_ns"]) == (stat.st_size, stat.st_mtime_ns):
            return sha256, facts
    except (OSError, ValueError, KeyError, TypeError, AttributeError):
        return None
    if file_digest(path) != sha256:
        return None
    with contextlib.suppress(OSError):  # A read-only cache still works, but the digest is computed each time.
        write_cache_record(path, sha256, facts)
    return sha256, facts
