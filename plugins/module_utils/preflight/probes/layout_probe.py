"""Read the host addresses, the host order, the workers' capacities and the record of the defaults from a host's deployed files."""

from __future__ import annotations

import re
from pathlib import Path

from ... import untrusted_files
from ...install.unit_paths import CAPACITY_RECORD, DEFAULTS_RECORD
from ...topology import etc_hosts
from ..schema.facts import LayoutFacts
from ..schema.request import LayoutRequest
from . import network_probe


def probe_deployed_layout(request: LayoutRequest, root: Path = Path("/")) -> LayoutFacts:
    """Return the input of layout.py and new_defaults.py.

    Only a master reports the other hosts, so the results of all hosts grow linearly with the cluster.
    """
    if not request:
        return {}

    def read_host_file(path: str) -> str:
        return str(untrusted_files.read_text_or_empty(root / path.lstrip("/")))

    def read_host_names_from_file(path: str, pattern: str) -> str:
        found = re.search(pattern, read_host_file(path))
        return " ".join(re.findall(r"([\w.-]+):\d+", found[1])) if found else ""

    # /etc/hosts may be a symlink.
    conf, addresses = request["conf_dir"], etc_hosts.managed_addresses(untrusted_files.read_text_or_empty((root / "etc/hosts").resolve()))
    own = addresses.get(request["host"].lower(), "")
    result: LayoutFacts = {
        "address": own,
        "bindable": [name for name, address in addresses.items() if address == own and network_probe.is_own_non_loopback_address(name)],
        "network_test": read_host_file(network_probe.RECORD).strip(),
        "has_spark": (root / "etc/profile.d/spark-ha.sh").exists(),
        "defaults_record": read_host_file(f"{conf}/{DEFAULTS_RECORD}"),
    }
    if request["master"]:
        result["addresses"] = " ".join(f"{name}={address}" for name, address in addresses.items())
        result["capacities"] = read_host_file(f"{conf}/{CAPACITY_RECORD}")
        result["order"] = {
            "all": " ".join(addresses),
            "spark_masters": read_host_names_from_file("/etc/profile.d/spark-ha.sh", r"SPARKD_MASTERS=(\S+)")
            or read_host_names_from_file(f"{conf}/latchkeeper.json", r'"masters": \[([^]]*)')
            or read_host_names_from_file(f"{conf}/spark-defaults.conf", r"(?m)^spark\.master (\S+)"),
            "zookeeper": read_host_names_from_file(f"{conf}/spark-env.sh", r"spark\.deploy\.zookeeper\.url=(\S+)"),
            "spark_history": read_host_names_from_file("/etc/systemd/system/spark-master.service", r"historyServerUrl=(\S+)"),
            "spark_workers": " ".join(re.findall(r"(?m)^[\w.-]+$", read_host_file(f"{conf}/workers"))),
        }
    return result
