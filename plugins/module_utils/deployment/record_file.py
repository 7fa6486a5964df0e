"""Read and write the deployment record on a host.

Stored by 0.5.0 or earlier: an installation without a record, or with the record of a later release. The file therefore also describes the
installation, and is stale if that has changed.
"""

from __future__ import annotations

import json
import os
from pathlib import Path

from .. import atomic_files
from ..untrusted_files import read_text_or_empty
from .records import HostDeployment, Record, parse_sparkd_release

FILE = "opt/spark-ha/deployment.json"
SPARKD_COMMAND = "usr/local/bin/sparkd"
#: Every host has one of these files. Their templates name FILE in a comment, which an older release removes when it rewrites them.
PROFILES = ("etc/profile.d/spark-ha.sh", "etc/profile.d/zookeeper.sh")


def read_record(root: Path = Path("/")) -> HostDeployment:
    """Return the host's release and record. A damaged or unreadable record counts as missing."""
    try:
        stored = json.loads(read_text_or_empty(root / FILE))
        record = Record(
            release=str(stored["release"]),
            settings=str(stored["settings"]),
            change=int(stored["change"]),
            expected=dict(stored["expected"]),
        )
        is_stale = stored["installation"] != _installation_fingerprint(root)
    except (ValueError, KeyError, TypeError):
        return HostDeployment(release=parse_sparkd_release(_active_sparkd_directory_name(root)), record=None, stale=False)
    if is_stale:
        return HostDeployment(release=parse_sparkd_release(_active_sparkd_directory_name(root)), record=None, stale=True)
    return HostDeployment(release=record["release"], record=record, stale=False)


def write_record(record: Record, private: bool, root: Path = Path("/")) -> None:
    """Store the record, unless the file already has it. Only root can read a `private` record. Raises OSError."""
    file = root / FILE
    text = json.dumps({**record, "installation": _installation_fingerprint(root)}, indent=1, sort_keys=True) + "\n"
    if text != read_text_or_empty(file):
        mode = 0o600 if private else 0o644
        # chmod overrides a restrictive umask, because the status of an open cluster runs without sudo.
        atomic_files.write(file, text.encode(), mode, durable=True, prepare=lambda temporary: temporary.chmod(mode))


def _installation_fingerprint(root: Path) -> dict[str, object]:
    return {
        "sparkd": _active_sparkd_directory_name(root),
        "profiles": [path for path in PROFILES if FILE in read_text_or_empty(root / path)],
    }


def _active_sparkd_directory_name(root: Path) -> str:
    """Return the name of the active sparkd installation, which includes its release and checksum, or an empty string."""
    name = Path(os.path.realpath(root / SPARKD_COMMAND)).parent.parent.name
    return name if parse_sparkd_release(name) else ""
