"""Finds a rejected login in uv's output. The client and the roles share this module. No I/O.

With an `unsafe-*` index strategy, uv treats the statuses 401 and 403 as a missing package, and takes a package of the same name from
another index. Only uv's request log shows these responses. A second resolution with another strategy would miss some of them, because it
stops at the first index that has a package, and at the first conflict.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator

from .index_conflicts import is_pytorch_index
from .secret_keys import strip_url_secrets

#: With these variables, uv writes its request log to stderr, even with --quiet.
LOG_VARIABLES = {"RUST_LOG": "uv_client=trace", "UV_LOG_CONTEXT": "0"}
#: The newest version of uv whose request log is known to have the format below.
TESTED_UV = "0.14"

_LOG_LINE = re.compile(r"(?m)^(?:TRACE|DEBUG|INFO|WARN) .*\n?")
_PAGE_REQUEST = re.compile(r"(?m)\bSending\b.*\bhttps?://\S+/`?$")
_RESPONSE = re.compile(r"\b(?P<status>[1-5]\d\d) [A-Z][A-Za-z]+\b.*?(?P<url>https?://[^\s`]+)")
_REJECTED_STATUSES = (401, 403)
_FAILED_DOWNLOAD = re.compile(r"HTTP status client error \((?P<status>40[13]) \w+\) for url \((?P<url>\S+)\)")


def strip_request_log(stderr: str) -> str:
    """Return uv's messages without the request log."""
    return _LOG_LINE.sub("", stderr)


def find_rejected_login_error(stderr: str, ignored: Collection[tuple[str, int]] = ()) -> str:
    """Return the error message for a rejected login, or "". `ignored` has pairs of an index URL and its status for a missing package."""
    allowed = {(strip_url_secrets(url).rstrip("/"), status) for url, status in ignored}
    for url, status in _find_rejections(stderr):
        # PyTorch's index has no login, and responds with 403 for a missing package.
        if (url, status) not in allowed and not (status == 403 and is_pytorch_index(url)):
            return (
                f"The index at {url} rejected the login (HTTP {status}). Put a valid login into the index's URL or ~/.netrc. "
                'If the index needs no login, see "Rejected logins" in docs/reference/project-builds.md.'
            )
    return ""


def find_unknown_log_format_error(stderr: str) -> str:
    """Return an error message if a successful run of uv logged a request to an index, but no recognizable response. Otherwise return ""."""
    log = _extract_request_log(stderr)
    if _PAGE_REQUEST.search(log) and not _RESPONSE.search(log):
        return (
            "The request log of this uv version has an unknown format, so a rejected login could go unnoticed. "
            f"Upgrade spark-ha, or run: pip install 'uv=={TESTED_UV}.*'"
        )
    return ""


def _find_rejections(stderr: str) -> Iterator[tuple[str, int]]:
    """Yield the URL without secrets and the status of each rejected download and each rejecting index."""
    for download in _FAILED_DOWNLOAD.finditer(" ".join(strip_request_log(stderr).split())):
        yield strip_url_secrets(download["url"]), int(download["status"])
    for response in _RESPONSE.finditer(_extract_request_log(stderr)):
        url = strip_url_secrets(response["url"])
        status = int(response["status"])
        # Only a package's page, INDEX/NAME/, counts here. Some stores reject a HEAD request for a file, which uv then downloads with GET.
        if status in _REJECTED_STATUSES and url.endswith("/"):
            yield url.rsplit("/", 2)[0], status


def _extract_request_log(stderr: str) -> str:
    return "".join(_LOG_LINE.findall(stderr))
