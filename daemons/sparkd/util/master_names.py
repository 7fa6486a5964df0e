"""Match the names that users give for masters. The roles use this module too."""

from __future__ import annotations

from collections.abc import Iterable


def match_master_urls(urls: Iterable[str], name: str) -> set[str]:
    """Return the spark:// URLs that match HOST, HOST:PORT or a URL."""
    wanted = "spark://" + name.lower().removeprefix("spark://")
    return {url for url in urls if wanted in (url.lower(), url.lower().rpartition(":")[0])}


def join_master_urls(urls: Iterable[str]) -> str:
    """Return one spark:// URL for several masters, sorted so that it does not change after a failover."""
    return "spark://" + ",".join(sorted({url.removeprefix("spark://") for url in urls}))
