"""Compute a digest of the settings that concern each host, for the deployment records. No I/O."""

import hashlib
import json
from fnmatch import fnmatchcase
from pathlib import PurePosixPath

from ...module_utils.service_definitions import GROUPS, SERVICES, SPARK_GROUPS
from .model import HEARTBEAT_URL, NOTIFICATION_URLS, SCHEDULE_HEARTBEATS, Inventory

#: These variables can differ between two runs that deploy the same cluster.
IGNORED = (
    # Options of one run.
    "*_rotate",
    "*_keep_versions",
    "spark_forget_*",
    "cluster_repeat_checks",
    "sparkd_rest_overlap_s",
    # Only the playbook uses these timeouts. The masters' and workers' start timeouts are also in their units.
    "spark_connect_start_timeout_s",
    "spark_history_start_timeout_s",
    "spark_shuffle_start_timeout_s",
    "zookeeper_start_timeout_s",
    # Paths on the controller, and download sources.
    "*_cache_*",
    "*_mirror",
    "*_mirrors",
    "*_archive_checksum",
    "cluster_bundle",
    "java_archive",
    "python_archive",
    "scala_urls",
    "spark_local_file",
    "spark_maven_repositories",
    "spark_connect_balancer_dir",
    # A restore passes these secrets for one run, and the hosts keep them afterwards.
    "sparkd_*_secret",
    "sparkd_rest_key",
    "sparkd_user_registry",
    "spark_auth_secret",
    "spark_admin_password",
)

_MASTERS = ("spark_masters",)
#: The groups that each variable concerns. The first matching pattern applies, and a variable without a match concerns no host.
CONCERNED_GROUPS = {
    "cluster_*": GROUPS,
    "java_*": GROUPS,
    "python_extra_versions": SPARK_GROUPS,
    "python_*": GROUPS,
    "names_*": GROUPS,
    "certificates_extra_names": GROUPS,
    "spark_version": GROUPS,  # By default, ZooKeeper comes from Spark's jars.
    "zookeeper_tls": GROUPS,
    "zookeeper_external": GROUPS,
    "zookeeper_client_port": GROUPS,
    "spark_*_port": SPARK_GROUPS,
    "spark_worker_timeout_s": SPARK_GROUPS,
    "spark_shuffle_service": SPARK_GROUPS,
    "spark_history_dir": SPARK_GROUPS,
    "spark_history_url": _MASTERS,
    "spark_oidc_*": _MASTERS,
    "spark_backup_timer": _MASTERS,
    HEARTBEAT_URL: _MASTERS,
    SCHEDULE_HEARTBEATS: _MASTERS,
    NOTIFICATION_URLS: _MASTERS,
    "spark_queues": _MASTERS,
    "spark_max_queued_drivers_per_user": _MASTERS,
    "spark_users_take_turns": _MASTERS,
    "spark_reservation_delay_s": _MASTERS,
    "spark_preemption_grace_s": _MASTERS,
    "spark_deadlock_prevention": _MASTERS,
    **{f"{service.prefix}*": (service.group,) for service in SERVICES.values()},
    "spark_*": SPARK_GROUPS,
    "sparkd_*": SPARK_GROUPS,
    "scala_*": SPARK_GROUPS,
    "ssh_trust_enabled": SPARK_GROUPS,
    "ssh_trust_full_mesh": SPARK_GROUPS,
    "ssh_trust_extra_sources": SPARK_GROUPS,
}
#: The groups whose configuration lists the members of another group. A host keeps working with an old list of workers.
MEMBER_LISTS = {"zookeeper": GROUPS, "spark_masters": SPARK_GROUPS, "spark_history": _MASTERS}


def settings_digests_by_host(inventory: Inventory, release: str) -> dict[str, str]:
    """Return each cluster host's digest of the release, its groups, and the variables and member lists that concern it."""
    scopes = {name: _groups_affected_by_variable(name) for name in inventory.specs}
    result = {}
    for host in inventory.cluster_hosts():
        groups = {group for group in GROUPS if host in inventory.hosts_in_group(group)}
        # A template that needs facts has no value yet, so its text is compared.
        values = {**inventory.given[host], **inventory.values[host]}
        variables = {
            name: _normalize_value_for_digest(name, values.get(name)) for name, scope in scopes.items() if groups.intersection(scope)
        }
        members = {group: sorted(inventory.hosts_in_group(group)) for group, scope in MEMBER_LISTS.items() if groups.intersection(scope)}
        result[host] = _digest_json_value([release, sorted(groups), variables, members])
    return result


def _digest_json_value(value: object) -> str:
    # Keys of different types cannot be sorted, so the first conversion turns all keys into strings.
    normalized = json.loads(json.dumps(value, default=str))
    return hashlib.sha256(json.dumps(normalized, sort_keys=True).encode()).hexdigest()[:16]


def _normalize_value_for_digest(variable: str, value: object) -> object:
    """Return a variable's value without the controller's absolute directories, which differ between operators."""
    if variable in (HEARTBEAT_URL, "spark_catalog_password"):
        return bool(value)  # A user who can read a digest could otherwise test guesses of the secret.
    if variable in (SCHEDULE_HEARTBEATS, NOTIFICATION_URLS):
        return sorted(map(str, value)) if isinstance(value, dict) else []
    if variable == "spark_extra_jars" and isinstance(value, list):
        return [_strip_source_directory({"src": entry} if isinstance(entry, str) else entry) for entry in value]
    if variable == "python_extra_versions" and isinstance(value, list):
        # The checksum identifies the archive, whose URL may contain a password.
        return [{**entry, "archive": ""} if isinstance(entry, dict) else entry for entry in value]
    if variable == "spark_conf_files" and isinstance(value, dict):
        return {name: _strip_source_directory(entry) for name, entry in value.items()}
    return value


def _strip_source_directory(entry: object) -> object:
    if isinstance(entry, dict) and str(entry.get("src")).startswith("/"):
        return {**entry, "src": PurePosixPath(entry["src"]).name}
    return entry


def _groups_affected_by_variable(variable: str) -> tuple[str, ...]:
    if any(fnmatchcase(variable, pattern) for pattern in IGNORED):
        return ()
    return next((groups for pattern, groups in CONCERNED_GROUPS.items() if fnmatchcase(variable, pattern)), ())
