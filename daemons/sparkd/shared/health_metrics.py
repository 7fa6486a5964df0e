"""Extract the values that the health rules need from a daemon's /metrics. No I/O.

The results are plain data, because they travel as JSON: from a master to `sparkd check`, and from a host to Ansible's controller.
"""

from __future__ import annotations

import re
from typing import TypedDict


class Disk(TypedDict):
    """The file system that contains a directory. A master rejects uploads if less than `required_bytes` are free."""

    directory: str
    size_bytes: float
    free_bytes: float
    required_bytes: float


class DailyBackup(TypedDict):
    """The state of a master's backup timer. `age_s` is None if there is no backup. coordination/backup_directory.py has the limits."""

    age_s: float | None
    overdue: bool


class HealthMetrics(TypedDict):
    """One daemon's values. Times are Unix times in seconds, and a value that the daemon does not report is empty or None."""

    disks: list[Disk]
    certificates: dict[str, float]  # The expiry of each loaded file: web, web_ca, zookeeper or zookeeper_ca.
    zookeeper_serving: dict[str, bool]  # The key is the server's host:port.
    zookeeper_certificates: dict[str, float]  # The expiry of each server's certificate.
    last_backup: dict[str, float] | None  # The `timestamp` and the `max_age` of the last run of backup.yml.
    daily_backup: DailyBackup | None


def parse_health_metrics(metrics: str) -> HealthMetrics:
    """Return the values in a text in Prometheus's format."""
    return HealthMetrics(
        disks=_parse_disks(metrics),
        certificates=_parse_samples_by_label(metrics, "certificate_file_expiry_seconds"),
        zookeeper_serving={server: bool(value) for server, value in _parse_samples_by_label(metrics, "zookeeper_serving").items()},
        zookeeper_certificates=_parse_samples_by_label(metrics, "zookeeper_certificate_expiry_seconds"),
        last_backup=_parse_last_backup(metrics),
        daily_backup=_parse_daily_backup(metrics),
    )


def _parse_disks(metrics: str) -> list[Disk]:
    sizes = _parse_samples_by_label(metrics, "disk_size_bytes")
    required = _parse_unlabeled_metric(metrics, "uploads_min_free_bytes") or 0
    return [
        Disk(directory=directory, size_bytes=sizes[directory], free_bytes=free, required_bytes=required)
        for directory, free in _parse_samples_by_label(metrics, "disk_free_bytes").items()
        if sizes.get(directory)  # Some network file systems report the size 0.
    ]


def _parse_last_backup(metrics: str) -> dict[str, float] | None:
    timestamp = _parse_unlabeled_metric(metrics, "backup_timestamp_seconds")
    max_age = _parse_unlabeled_metric(metrics, "backup_max_age_seconds")
    return None if timestamp is None or max_age is None else {"timestamp": timestamp, "max_age": max_age}


def _parse_daily_backup(metrics: str) -> DailyBackup | None:
    overdue = _parse_unlabeled_metric(metrics, "daily_backup_overdue")
    return (
        None if overdue is None else DailyBackup(age_s=_parse_unlabeled_metric(metrics, "daily_backup_age_seconds"), overdue=bool(overdue))
    )


def _parse_unlabeled_metric(metrics: str, name: str) -> float | None:
    """Return the value of a metric without labels."""
    return _parse_samples_by_label(metrics, name).get("")


def _parse_samples_by_label(metrics: str, name: str) -> dict[str, float]:
    """Return a metric's values by the value of its only label."""
    pattern = rf'(?m)^sparkd_{name}(?:\{{\w+="(.*)"\}})? (\d+(?:\.\d+)?(?:e\+\d+)?)$'
    return {label: float(value) for label, value in re.findall(pattern, metrics)}
