"""A cluster whose masters have fence processes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path

from sparkd.up import LocalCluster


class FencedCluster(LocalCluster):
    """A local cluster whose masters are fenced only by their own fence processes."""

    def _add_child(self, name: str, command: Sequence[str], directory: Path, environ: Mapping[str, str], fenced: bool = False) -> None:
        super()._add_child(name, [*command, "--fence"] if fenced else command, directory, environ)


def fence_processes(master: int) -> list[int]:
    """Return the ids of a master's child processes."""
    return [int(pid) for pid in Path(f"/proc/{master}/task/{master}/children").read_text().split()]
