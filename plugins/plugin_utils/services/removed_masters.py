"""Compare the masters that a master has recorded with the inventory. No I/O."""

import json
from collections.abc import Iterable
from typing import TypedDict

from ...module_utils.sparkd.util.master_names import match_master_urls


class RemovedMasters(TypedDict):
    """The recorded masters that are not in the inventory, as HOST:PORT."""

    forget: list[str]
    keep: list[str]


def find_removed_masters(record: bytes, endpoints: Iterable[str], requested: Iterable[str]) -> RemovedMasters:
    """Return the masters in the content of store.json that are not among `endpoints`. Only the `requested` masters are forgotten."""
    try:
        removed = set(map(str, json.loads(record)["masters"]))
    except ValueError, TypeError, KeyError:
        removed = set()
    for endpoint in endpoints:
        removed -= match_master_urls(removed, endpoint)
    forget: set[str] = set()
    for name in requested:
        forget |= match_master_urls(removed, str(name))
    return RemovedMasters(forget=_urls_to_endpoints(forget), keep=_urls_to_endpoints(removed - forget))


def _urls_to_endpoints(urls: Iterable[str]) -> list[str]:
    return sorted(url.removeprefix("spark://") for url in urls)
