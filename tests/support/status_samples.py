"""Sample responses of a healthy cluster's daemons."""

from __future__ import annotations

from typing import Any

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.rules import Cluster

GROUPS = {
    "a": frozenset({"zookeeper", "spark_masters"}),
    "b": frozenset({"zookeeper", "spark_masters", "spark_workers"}),
    "c": frozenset({"zookeeper", "spark_workers"}),
}


def worker(name: str, state: str = "ALIVE") -> dict[str, Any]:
    return {"id": f"worker-{name}", "host": name, "port": 1, "state": state}


def master(status: str, workers: tuple[str, ...] = ("b", "c")) -> dict[str, Any]:
    listed = [worker(name) for name in workers] if status == "ALIVE" else []
    numbers = {"cores": 4, "cores_used": 1, "memory_mb": 2048, "memory_used_mb": 512}
    return {"web_url": "http://x:8080", "error": None, "status": status, "workers": listed, "apps": [], "drivers": [], **numbers}


def own_worker(name: str) -> dict[str, Any]:
    numbers = {"cores": 2, "cores_used": 0, "memory_mb": 1024, "memory_used_mb": 0, "executors": 0}
    return {"web_url": "http://x:8081", "error": None, "id": f"worker-{name}", **numbers}


def server(mode: str, synced: int | None = None) -> dict[str, Any]:
    return {"endpoint": "x:2181", "error": None, "allowed": True, "serving": True, "mode": mode, "synced_followers": synced}


def probes() -> dict[str, dict[str, Any] | None]:
    units = {"spark-master.service": {"load": "loaded", "active": "active", "sub": "running"}}
    return {
        "a": {"master": master("ALIVE"), "worker": None, "zookeeper": server("follower"), "units": units, "external": []},
        "b": {"master": master("STANDBY"), "worker": own_worker("b"), "zookeeper": server("leader", 2), "units": units, "external": []},
        "c": {"master": None, "worker": own_worker("c"), "zookeeper": server("follower"), "units": {}, "external": []},
    }


def codes(result: dict[str, Any]) -> list[str]:
    return [problem["code"] for problem in result["problems"]]


SHARED = Cluster("lab", "sparkd", "4.3.0", "ZOOKEEPER", "spark://a:7077", history_url="http://a:18080", event_log_dir="/mnt/logs")

APP = {"id": "app-1", "name": "etl", "user": "ann"}
