"""Scenes and status reports for drill tests."""

from __future__ import annotations

from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.scene import Scene

SETTINGS: dict[str, Any] = {
    "units": {"master": "spark-master.service", "worker": "spark-worker.service", "zookeeper": "zookeeper.service"},
    "drill_dir": "/var/lib/drill",
    "spark_home": "/opt/spark",
    "work_file": "/var/lib/drill/work.jsonl",
    "cluster_file": "/var/lib/drill/cluster.json",
    "wordcount": ["python3", "/var/lib/drill/shell.py", "--program=wordcount"],
    "key": "key-1",
    "recover_s": 180,
    "session_s": 6.0,
    "watchdog_s": 0,
    "worker_timeout_s": 15,
    "silence_timeout_s": 3,
    "ports": {"master_pages": {"a": 8080, "b": 8080}, "zookeeper": ["2181"], "zookeeper_peer": 2888, "zookeeper_election": 3888},
    "recovery_directory": "/srv/recovery",
    "master_directories": ["/var/log/spark", "/var/lib/spark/sparkd"],
    "zookeeper_directories": ["/var/lib/zookeeper"],
    "moved_to": "c",
}
ADDRESSES = {"a": "10.0.0.1", "b": "10.0.0.2", "c": "10.0.0.3"}


def scene(**more: Any) -> Scene:
    """Return a three-host scene: a leads, b is a standby and a worker, and c is a worker and the observer host."""
    known: dict[str, Any] = {
        "daemons": "sparkd",
        "recovery_mode": "ZOOKEEPER",
        "lab": True,
        "leader": "a",
        "seat": "c",
        "masters": ("a", "b"),
        "standbys": ("b",),
        "workers": ("b", "c"),
        "servers": ("a", "b", "c"),
        "ensemble_leader": "c",
        "addresses": ADDRESSES,
        "settings": {**SETTINGS, "watchdog_s": 20, "session_s": 4.0} if more.get("daemons", "sparkd") == "sparkd" else SETTINGS,
    }
    return Scene(**{**known, **more})


def host(name: str, *roles: str, reachable: bool = True) -> dict[str, Any]:
    """Return a host entry for a status report. A worker has 4 cores and 3 GiB."""
    sizes = {"worker": {"cores": 4, "memory_mb": 3072}}
    return {"name": name, "reachable": reachable, "roles": [{"role": role, **sizes.get(role, {})} for role in roles]}


def report(**more: Any) -> dict[str, Any]:
    """Return the status report of the same cluster, with the Apache daemons."""
    hosts = [host("a", "zookeeper", "master"), host("b", "zookeeper", "master", "worker"), host("c", "zookeeper", "worker")]
    return {
        "healthy": True,
        "verdict": "",
        "daemons": "apache",
        "leader": "a",
        "standbys": ["b"],
        "hosts": hosts,
        "workers": {"expected": 2, "alive": 1},
        "recovery_mode": "ZOOKEEPER",
        "ensemble": {"checked": True, "quorum": True, "external": False, "leader": "c", "states": dict.fromkeys("abc", "follower")},
        "cores": 8,
        "cores_used": 0,
        "memory_mb": 6144,
        "memory_used_mb": 0,
        "drivers": [],
        **more,
    }


def single(mode: str = "FILESYSTEM", **more: Any) -> dict[str, Any]:
    """One master and one worker on one host."""
    one = host("a", "master", "worker")
    one["roles"][1]["cores"] = 6
    known: dict[str, Any] = {"hosts": [one], "standbys": [], "recovery_mode": mode, "ensemble": None}
    sizes = {"cores": 6, "memory_mb": 3072, "workers": {"expected": 1, "alive": 1}}
    return report(**{**known, **sizes, **more})
