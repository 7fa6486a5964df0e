"""Examines the URLs of indexes and packages, and removes and restores their logins. No I/O."""

from __future__ import annotations

from collections.abc import Iterable
from urllib.parse import SplitResult, unquote, urlsplit


def _split_url(url: str) -> SplitResult:
    """Return the parts of a URL, which are empty if the URL is invalid. uv reports such a URL without its password."""
    try:
        return urlsplit(url)
    except ValueError:
        return urlsplit("")


def is_url(location: str) -> bool:
    """Return whether a location is a URL, as opposed to a path."""
    return bool(_split_url(location).scheme)


def decoded_path(url: str) -> str:
    """Return the decoded path of a URL."""
    return unquote(_split_url(url).path)


def select_urls_with_logins(locations: Iterable[str]) -> tuple[str, ...]:
    """Return the HTTP URLs that have a login."""
    candidates = (location.removeprefix("git+") for location in locations)
    return tuple(url for url in candidates if remove_login(url) != url)


def remove_login(url: str) -> str:
    """Return an HTTP URL without its login. Other URLs are unchanged, because ssh needs the user name."""
    parts = _split_url(url)
    if parts.scheme not in ("http", "https") or "@" not in parts.netloc:
        return url
    return parts._replace(netloc=parts.netloc.rpartition("@")[2]).geturl()


def add_login(url: str, logins: Iterable[str]) -> str:
    """Return a URL with the login of the most similar URL in `logins` that has the same scheme, host and port."""
    parts = _split_url(url)
    candidates = {}
    for login in logins:
        address = _split_url(remove_login(login))
        if address.scheme == parts.scheme and address.netloc == parts.netloc:
            candidates[address.path] = _split_url(login).netloc
    if not candidates:
        return url
    closest = max(candidates, key=lambda path: _common_prefix_length(path, parts.path))
    return parts._replace(netloc=candidates[closest]).geturl()


def _common_prefix_length(first: str, second: str) -> int:
    length = 0
    for left, right in zip(first, second, strict=False):
        if left != right:
            break
        length += 1
    return length
