"""Render the health report as text for a terminal."""

from collections.abc import Mapping
from typing import Any

from ...module_utils.sparkd.shared.health import abbreviate_list
from .text_table import format_table


def render_report(report: Mapping[str, Any]) -> str:
    """Return the host table, the problems with their fixes, and the verdict as the last line."""
    lines = [
        f"Cluster {report['cluster']}: Spark {report['spark_version']} ({report['daemons']} daemons),"
        f" recovery {report['recovery_mode']}, {report['master_url']}",
        *_format_release_lines(report),
        "",
        *format_table(("HOST", "ROLE", "STATE", "CORES", "MEMORY", "URL"), list(_build_host_table_rows(report)), frozenset({3, 4})),
        "",
    ]
    if report["leader"]:
        lines.append(
            f"In use: {report['cores_used']} of {report['cores']} cores,"
            f" {_format_memory_size(report['memory_used_mb'])} of {_format_memory_size(report['memory_mb'])} memory;"
            f" {len(report['apps'])} applications, {report.get('driver_count', len(report['drivers']))} drivers"
        )
    if not report["left_out"] or report["ensemble"]:
        lines.append(_format_ensemble_line(report["ensemble"]))
    if report.get("certificates"):
        lines.append(f"Certificates: the first expires on {report['certificates'][0]['expires'][:10]}")
    if report.get("login"):
        lines += _format_login_lines(report["login"])
    if not report.get("secure"):
        lines.append("Security: the cluster is open, so any client that reaches a master can run code (see docs/security.md)")
    if not report.get("secure") and any(problem["code"] == "variable_missing" for problem in report["problems"]):
        del lines[1:]  # The probes had no credentials, so running services appear to be down.
    lines += [f"Note: {note}" for note in report["notes"]]
    lines += [f"Warning: {_indent_following_lines(warning)}" for warning in report.get("warnings", ())]
    if report["problems"]:
        lines += ["", "What to do:"]
        lines += [f"  - {problem['message']}\n    {_indent_following_lines(problem['fix'])}" for problem in report["problems"]]
    lines += ["", report["verdict"]]
    return "\n".join(lines)


def _indent_following_lines(text: str) -> str:
    """Indent the lines after the first, as in the list of blocked connections."""
    return text.replace("\n", "\n    ")


def _format_release_lines(report: Mapping[str, Any]) -> list[str]:
    """Return the line with the releases of the reachable hosts, or no line if no release is known."""
    hosts_by_release: dict[str | None, list[str]] = {}
    for host in report["hosts"]:
        if host["reachable"]:
            hosts_by_release.setdefault(host["release"], []).append(host["name"])
    if not any(hosts_by_release):
        return []
    if len(hosts_by_release) == 1:
        return [f"Release: spark-ha {next(iter(hosts_by_release))}"]
    listing = "; ".join(f"{release or 'unknown'} on {abbreviate_list(names)}" for release, names in hosts_by_release.items())
    return [f"Releases of spark-ha: {listing}"]


def _format_login_lines(login: Mapping[str, Any]) -> list[str]:
    def format_cat_command(path: str) -> str:
        return f"ansible {login['host']} -b -a 'cat {path}'"

    return [
        f"Log in at {login['url']} as {login['user'] or 'a user from spark_web_users'}",
        *([f"  Password: {format_cat_command(login['password_file'])}"] if login["password_file"] else []),
        f"  CA certificate for the browser: {format_cat_command(login['ca_file'])}",
    ]


def _build_host_table_rows(report: Mapping[str, Any]) -> list[tuple[str, ...]]:
    rows: list[tuple[str, ...]] = []
    for host in report["hosts"]:
        name = host["name"]
        for role in host["roles"]:
            cores = memory = ""
            if role.get("cores") is not None:
                cores = f"{role['cores_used']}/{role['cores']}"
                memory = f"{_format_memory_size(role['memory_used_mb'])}/{_format_memory_size(role['memory_mb'])}"
            rows.append((name, role["role"], role["state"], cores, memory, role["url"] or ""))
            name = ""
    return rows


def _format_ensemble_line(ensemble: Mapping[str, Any] | None) -> str:
    if ensemble is None:
        return "Ensemble: none"
    if not ensemble["checked"]:
        return "Ensemble: external, not checked"
    leader = ensemble["leader"] or "none"
    synced = f", {ensemble['synced_followers']} followers in sync" if ensemble["synced_followers"] is not None else ""
    kind = "external, " if ensemble["external"] else ""
    return f"Ensemble: {kind}{ensemble['serving']} of {ensemble['members']} servers serving, leader {leader}{synced}"


def _format_memory_size(megabytes: int) -> str:
    return f"{megabytes / 1024:.1f}G" if megabytes >= 1024 else f"{megabytes}M"
