"""The result of preflight_sizes. It is declared here because its readers are in a layer below the package preflight."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypedDict


class SizesResult(TypedDict):
    """The sizes that spark_auto_size selects."""

    offers: str  # Each worker's cores and memory in MiB, as JSON.
    properties: dict[str, str]
    record: str  # The content of unit_paths.CAPACITY_RECORD.


def computed_sizes(variables: Mapping[str, Any]) -> SizesResult:
    """Return the sizes that preflight has registered. They exist only with spark_auto_size."""
    sizes: SizesResult = variables["__preflight_sizes"]
    return sizes
