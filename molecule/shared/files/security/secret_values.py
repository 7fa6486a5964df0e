"""secret_values.py: print this host's secrets as a JSON object that maps each file to a secret text in it."""

from __future__ import annotations

import json
import os
import re
from pathlib import Path

#: Pattern of files -> pattern of the secrets in them. The last line of a private key's text may be short, so the second line is used.
PATTERNS = {
    "etc/spark-master/*": r"\$2[aby]\$\S{56}|^[\w.-]{16,}",
    "etc/spark-master/notification-urls": r"http\S+",
    "var/lib/spark/secrets/*": r"^[\w.-]{16,}",
    "etc/spark/operator.token": r"\S+",
    "etc/spark-ha/access/token": r"\S+",
    "etc/spark/users/*/token": r"\S+",
    "etc/spark/**/spark-defaults.conf": r"(?<=^spark\.authenticate\.secret )\S+",
    "etc/spark-ha/**/*.pem": r"BEGIN [A-Z ]*PRIVATE KEY-----\n.*\n(.*)",
}


def collect() -> dict[str, str]:
    """Return the first secret of each file that has one."""
    found = {}
    for files, pattern in PATTERNS.items():
        for path in filter(Path.is_file, Path("/").glob(files)):
            if match := re.search(pattern, path.read_text(), re.MULTILINE):
                found[str(path)] = match[match.lastindex or 0]
    return found


def files_below(*directories: str | Path) -> list[Path]:
    """Return the regular files below some directories. Unlike Path.rglob, os.walk skips a directory that a worker has just deleted."""
    paths: list[Path] = []
    for directory in directories:
        paths += [Path(parent, name) for parent, _, names in os.walk(directory) for name in names]
    return [path for path in paths if path.is_file() and not path.is_symlink()]


if __name__ == "__main__":
    print(json.dumps(collect()))
