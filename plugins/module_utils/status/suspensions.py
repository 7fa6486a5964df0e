"""Read from the masters' metrics how often the leader's lease expired recently, and warn if that is frequent. No I/O."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

#: A rolling restart of five ZooKeeper servers can suspend the leader five times. The alert SparkLeaderOftenSuspended has the same limit.
MAX_EXPECTED = 5


def parse_suspension_count(metrics: str) -> int:
    """Return a master's number of suspensions in the last 30 minutes, or 0 if the master does not report that metric."""
    match = re.search(r"(?m)^sparkd_suspensions_recent (\d+)", metrics)
    return int(match[1]) if match else 0


def find_suspension_warnings(probes: Mapping[str, Mapping[str, Any]], recovery_mode: str) -> list[str]:
    """Return a warning if suspensions are frequent. Standbys count too, because a suspension can cause a failover."""
    counts = {host: probe["suspensions"] for host, probe in probes.items() if probe.get("suspensions")}
    total = sum(counts.values())
    if total <= MAX_EXPECTED:
        return []
    symptom = f"the leader was suspended {total} times in the last 30 minutes (on {', '.join(counts)})"
    if recovery_mode != "ZOOKEEPER":
        return [f"{symptom}, because the state store responded too slowly. Move spark_recovery_directory to a less busy file system"]
    return [
        f"{symptom}, because ZooKeeper responded too slowly. Jobs are probably overloading ZooKeeper's disk. Set zookeeper_data_log_dir "
        "to a directory on another disk, or increase spark_session_timeout_ms, zookeeper_session_timeout_max_ms and zookeeper_sync_limit"
    ]
