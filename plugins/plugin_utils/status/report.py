"""Build the health report, which is plain data in the format that ``SCHEMA`` names."""

from collections.abc import Mapping
from typing import Any

from ...module_utils.service_definitions import AUXILIARY, SERVICE_GROUPS, Service
from . import security
from .ensemble import build_external_ensemble, build_managed_ensemble, describe_server_state
from .model import MASTER, WORKER, ZOOKEEPER, ClusterView, Findings, Host

SCHEMA = "spark-ha/status/1"


def build_report(view: ClusterView, findings: Findings) -> dict[str, Any]:
    """Return the report that docs/reference/status-json.md describes."""
    cluster = view.cluster
    report: dict[str, Any] = {
        "schema": SCHEMA,
        "cluster": cluster.name,
        "daemons": cluster.daemons,
        "spark_version": cluster.spark_version,
        "recovery_mode": cluster.recovery_mode,
        "master_url": cluster.master_url,
        "secure": cluster.secure,
        "login": _build_login_entry(view),
        "certificates": security.build_certificate_entries(view.probe_results) if cluster.secure else [],
        "healthy": not findings.problems,
        "leader": view.leader.name if view.leader else None,
        "standbys": [host.name for host in view.ready_standbys],
        "cores": view.leader_state.get("cores", 0),
        "cores_used": view.leader_state.get("cores_used", 0),
        "memory_mb": view.leader_state.get("memory_mb", 0),
        "memory_used_mb": view.leader_state.get("memory_used_mb", 0),
        "apps": [{"id": app["id"], "name": app["name"], "state": app["state"]} for app in view.leader_state.get("apps", [])],
        "drivers": [{"id": driver["id"], "state": driver["state"]} for driver in view.leader_state.get("drivers", [])],
        "driver_count": view.leader_state.get("driver_count", len(view.leader_state.get("drivers", []))),
        "workers": _count_workers(view),
        "ensemble": _build_ensemble_entry(view),
        "hosts": [_build_host_entry(view, host) for host in view.hosts_within_limit],
        "left_out": [host.name for host in view.inventory if not host.asked],
        "problems": [problem.to_json() for problem in findings.problems],
        "notes": findings.notes,
        "warnings": findings.warnings,
    }
    report["verdict"] = _format_verdict(report, len(view.hosts_in_group(MASTER)))
    return report


def _build_login_entry(view: ClusterView) -> dict[str, Any] | None:
    """Return how to log in to the leader or else the first reachable master, or None on an open cluster or without such a master."""
    cluster = view.cluster
    host = view.leader or next((host for host in view.hosts_in_group(MASTER) if host.probe_section("master")), None)
    if not cluster.secure or host is None:
        return None
    return {
        "url": host.probe_section("master")["web_url"],
        "host": host.name,
        "user": "admin" if cluster.password_file else None,
        "password_file": cluster.password_file or None,
        "ca_file": cluster.ca_file,
    }


def _count_workers(view: ClusterView) -> dict[str, Any]:
    hosts = view.hosts_in_group(WORKER)
    drained = []
    missing = []
    for host in hosts:
        worker = host.probe_section("worker")
        if view.is_in_maintenance(host):
            drained.append(host.name)
        elif "id" not in worker or (view.leader and worker["id"] not in view.alive_workers):
            missing.append(host.name)
    # The leader's count would include the workers that --limit excludes.
    alive = len(view.alive_workers) if view.is_entire_group_within_limit(WORKER) else len(hosts) - len(missing) - len(drained)
    return {"expected": len(hosts), "alive": alive, "missing": missing, "drained": drained}


def _build_ensemble_entry(view: ClusterView) -> dict[str, Any] | None:
    is_external = bool(view.cluster.external)
    ensemble = build_external_ensemble(view) if is_external else build_managed_ensemble(view)
    if ensemble:
        return {
            "external": is_external,
            "checked": True,
            "members": ensemble.server_count,
            "serving": ensemble.serving_count,
            "quorum": ensemble.has_quorum,
            "leader": ensemble.leader,
            "synced_followers": ensemble.synced_followers,
            "states": dict(ensemble.states),
        }
    if is_external:
        unknown = dict.fromkeys(("serving", "quorum", "leader", "synced_followers"))
        return {"external": True, "checked": False, "members": view.cluster.external, **unknown, "states": {}}
    return None


def _build_host_entry(view: ClusterView, host: Host) -> dict[str, Any]:
    roles: list[dict[str, Any]] = []
    if ZOOKEEPER in host.groups:
        roles.append({"role": "zookeeper", "state": describe_server_state(host), "url": host.probe_section("zookeeper").get("endpoint")})
    if MASTER in host.groups:
        master = host.probe_section("master")
        roles.append(
            {"role": "master", "state": _state_or_lost_if_unreachable(host, master.get("status", "down")), "url": master.get("web_url")}
        )
    if WORKER in host.groups:
        roles.append(_build_worker_entry(view, host))
    roles += [_build_auxiliary_service_entry(view, host, service) for service in AUXILIARY if service.group in host.groups - {WORKER}]
    if host.groups.isdisjoint(SERVICE_GROUPS):
        roles.append({"role": "client", "state": _state_or_lost_if_unreachable(host, "up"), "url": None})
    release = host.probe_section("deployment").get("release") or None
    return {"name": host.name, "reachable": host.probe is not None, "release": release, "roles": roles}


def _state_or_lost_if_unreachable(host: Host, state: str) -> str:
    """Return the state, or "lost" if the host is unreachable."""
    return "lost" if host.probe is None else state


def _build_worker_entry(view: ClusterView, host: Host) -> dict[str, Any]:
    worker = host.probe_section("worker")
    url = worker.get("web_url")
    if view.cluster.secure:
        url = _build_leader_proxy_url(view, f"/proxy/{worker['id']}/") if worker.get("id") else None
    resources = {key: worker.get(key) for key in ("cores", "cores_used", "memory_mb", "memory_used_mb", "executors")}
    return {"role": "worker", "state": _describe_worker_state(view, host), "url": url, **resources}


def _describe_worker_state(view: ClusterView, host: Host) -> str:
    if view.is_in_maintenance(host):
        return "drained"
    if "id" not in host.probe_section("worker"):
        return _state_or_lost_if_unreachable(host, "down")
    return "set aside" if view.find_worker_in_leader_list(host).get("set_aside") else "up"


def _build_auxiliary_service_entry(view: ClusterView, host: Host, service: Service) -> dict[str, Any]:
    is_up = host.unit_states.get(service.main_unit, {}).get("active") == "active"
    url = None
    if service.name == "history":
        url = _build_leader_proxy_url(view, "/history-server/") if view.cluster.secure else view.cluster.history_url
    elif service.name == "connect":
        server = host.probe_section("connect")
        is_up = bool(server) and not server["error"]
        url = server.get("url")
    return {"role": service.name, "state": _state_or_lost_if_unreachable(host, "up" if is_up else "down"), "url": url or None}


def _build_leader_proxy_url(view: ClusterView, path: str) -> str | None:
    """Return the URL of a path on the leader, or None if there is no leader.

    On a secure cluster, browsers reach workers and the history server only through the leader.
    """
    leader_url = view.leader_state.get("web_url")
    return f"{leader_url}{path}" if leader_url else None


def _format_verdict(report: Mapping[str, Any], masters: int) -> str:
    """Return the one-line summary of the report."""
    if report["problems"]:
        problems = report["problems"]
        more = f" (and {len(problems) - 3} more)" if len(problems) > 3 else ""
        return "NOT HEALTHY: " + "; ".join(problem["message"] for problem in problems[:3]) + more
    if report["left_out"]:
        return f"HEALTHY: {', '.join(host['name'] for host in report['hosts'])}; --limit excludes {', '.join(report['left_out'])}"
    parts = [f"{report['leader']} leads", f"{len(report['standbys'])} of {masters - 1} standbys ready"]
    if masters == 1:
        parts[1] = "no standby"
    parts.append(f"{report['workers']['alive']} of {report['workers']['expected']} workers")
    if report["workers"]["drained"]:
        parts.append(f"out for maintenance: {', '.join(report['workers']['drained'])}")
    ensemble = report["ensemble"]
    if ensemble:
        parts.append(f"ensemble {ensemble['serving']} of {ensemble['members']}" if ensemble["checked"] else "ensemble not checked")
    return "HEALTHY: " + ", ".join(parts)
