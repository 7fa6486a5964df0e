"""The filter that converts paths to entries for the module host_files."""

from collections.abc import Iterable
from typing import Any


def paths_to_file_entries(paths: Iterable[str], **attributes: Any) -> list[dict[str, Any]]:
    """Return one entry per path. All entries get the same attributes, such as ``state='absent'``."""
    return [{"path": path, **attributes} for path in paths]


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {"file_entries": paths_to_file_entries}
