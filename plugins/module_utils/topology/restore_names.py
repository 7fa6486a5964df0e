"""Restore the cluster's names in /etc/hosts at boot.

Depending on manage_etc_hosts, cloud-init replaces /etc/hosts or appends a loopback line at each boot. User data overrides any setting on
the host, and the templates belong to the cloud-init package. A unit therefore repairs the file afterwards, whichever program changed it.
"""

from __future__ import annotations

import json
import sys
from pathlib import Path

from .etc_hosts import Entry, render_hosts_file


def restore_hosts_file(hosts_file: Path, saved_file: Path) -> bool:
    """Apply the saved names to the hosts file, and return whether the file changed."""
    saved = json.loads(saved_file.read_text(encoding="utf-8"))
    before = hosts_file.read_text(encoding="utf-8", errors="surrogateescape")
    after = render_hosts_file(before, [Entry(line.split()[0], tuple(line.split()[1:])) for line in saved["lines"]], saved["own_names"])
    if after != before:
        # Writing in place preserves a bind mount, a symlink and the SELinux label.
        with hosts_file.open("r+", encoding="utf-8", errors="surrogateescape") as file:
            file.write(after)
            file.truncate()
    return bool(after != before)


if __name__ == "__main__" and restore_hosts_file(Path(sys.argv[1]), Path(sys.argv[2])):
    sys.stdout.write(f"Restored the cluster's names in {sys.argv[1]}\n")
