"""Find the release of a running sparkd daemon. Changes nothing."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Sequence
from pathlib import Path

from ...deployment.records import parse_sparkd_release
from ...ownership.record import MARKER
from ...untrusted_files import read_text_or_empty


def running_sparkd_release(unit: str, command_line: Sequence[bytes], run_dir: Path = Path("/run")) -> str:
    """Return the release with which a unit's sparkd was started, or "" if the process is not a sparkd that site.yml has installed.

    The command line names only the link to the active installation, which an interrupted upgrade may already have changed. The unit's
    checksum file identifies the installation that was active at the start.
    """
    programs = [os.fsdecode(argument) for argument in command_line if argument.endswith(b"/bin/sparkd")]
    if not programs:
        return ""
    active = Path(os.path.realpath(programs[0])).parent.parent
    checksums = read_text_or_empty(run_dir / unit.removesuffix(".service") / "started-with")
    for marker in active.parent.glob(f"sparkd-*/{MARKER}"):
        if hashlib.sha256(read_text_or_empty(marker).encode()).hexdigest() in checksums:
            return parse_sparkd_release(marker.parent.name)
    return parse_sparkd_release(active.name)
