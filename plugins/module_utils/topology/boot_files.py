"""Compute the files that restore the cluster's /etc/hosts entries at boot. See restore_names.py."""

from __future__ import annotations

import json
from collections.abc import Iterable

from ..host_script import HEADER, build_script
from ..service_definitions import UNITS
from . import etc_hosts, marked_block, restore_names

SAVED = "/opt/spark-ha/names.json"
SCRIPT = "/opt/spark-ha/restore-names.py"
UNIT = "/etc/systemd/system/spark-ha-names.service"
LINK = "/etc/systemd/system/multi-user.target.wants/spark-ha-names.service"

_UNIT = """\
[Unit]
Description=Restore the Spark cluster's names in /etc/hosts
# cloud-init.service is named cloud-init-network.service since cloud-init 24.3.
After=cloud-init.service cloud-init-network.service cloud-config.service network-online.target
Before={units}
RequiresMountsFor={script}

[Service]
Type=oneshot
ExecStart={python} -I {script} {path} {saved}
TimeoutStartSec=60

[Install]
WantedBy=multi-user.target
"""


def build_boot_file_contents(path: str, text: str, own_names: Iterable[str], python: str) -> dict[str, str]:
    """Return the content of each file. ``text`` is the rendered content of the hosts file at ``path``."""
    saved = {"lines": marked_block.split_managed_block(text)[1], "own_names": list(dict.fromkeys(own_names))}
    return {
        SAVED: json.dumps(saved, indent=1) + "\n",
        SCRIPT: build_script(restore_names, [etc_hosts, marked_block]),
        UNIT: HEADER + _UNIT.format(units=" ".join(UNITS), python=python, script=SCRIPT, path=path, saved=SAVED),
    }
