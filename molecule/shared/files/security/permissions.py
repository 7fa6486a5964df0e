"""permissions.py DRIVER: verify that an account that may not submit cannot read this host's job output, and that a submitter can read logs.

Prints the number of paths of each kind that exists on this host.
"""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

PATTERNS = {
    "driver log": ["var/lib/spark/work/{driver}/*/std*"],
    "working file": ["var/lib/spark/work/{driver}/*/ready"],
    "executor log": ["var/lib/spark/work/app-*/*/std*"],
    # The random part of the name has eight characters. A wider pattern would also match the directories of drivers.
    "executor scratch": ["var/lib/spark/local/executor-????????/blockmgr-*"],
    "driver scratch": [
        "var/lib/spark/local/executor-driver-*/blockmgr-*",
        "var/lib/spark/local/blockmgr-*",
        "var/lib/spark/work/{driver}/**/blockmgr-*",
        "tmp/blockmgr-*",
    ],
    "event log": ["run/molecule-application/app-*", "srv/shared/spark-history/app-*"],
    "daemon log": ["var/log/spark/*"],
}


def readable(user: str, paths: list[str]) -> list[str]:
    """Return the paths that a user can read."""
    script = 'for path; do if test -r "$path"; then echo "$path"; fi; done'
    return subprocess.check_output(["runuser", "-u", user, "--", "sh", "-c", script, "sh", *paths], text=True).splitlines()


def main() -> int:
    """Check every kind of path, and return the exit code."""
    problems = []
    for kind, patterns in PATTERNS.items():
        if paths := [str(path) for pattern in patterns for path in Path("/").glob(pattern.format(driver=sys.argv[1]))]:
            print(f"{kind}: {len(paths)}")
            problems += [f"FAILED: the user nobody can read {path}" for path in readable("nobody", paths)]
            if kind in ("driver log", "executor log") and readable("submitter", paths) != paths:
                problems.append(f"FAILED: a submitter cannot read every {kind}")
    print(*problems, sep="\n")
    return int(bool(problems))


if __name__ == "__main__":
    sys.exit(main())
