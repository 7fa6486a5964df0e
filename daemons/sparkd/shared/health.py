"""The thresholds and messages that `sparkd check` and status.yml share. No I/O.

A function takes the fix as an argument if status.yml derives a more exact fix from the inventory and from systemd.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from urllib.parse import urlsplit

from .expiry import DAY_S
from .health_metrics import DailyBackup, Disk

GIB = 1 << 30
#: A disk is low below this fraction of free space. The alert SparkDiskNearlyFull has the same limit.
MIN_FREE_FRACTION = 0.1
#: A client cannot distinguish a stopped service from a service that fails at every start.
FIND_CAUSE = "find the cause with ansible-playbook playbooks/status.yml"
RENEW = "run ansible-playbook site.yml; if the inventory supplies the certificate, replace it first"


@dataclass(frozen=True)
class Problem:
    """A health problem and its fix. `host` is empty if the problem concerns the complete cluster.

    causes.py has the values of `faults` and `explained_by`. If the problem is omitted as a symptom, its cause reports `consequence`.
    """

    code: str
    host: str
    message: str
    fix: str
    faults: frozenset[str] = frozenset()
    explained_by: frozenset[str] = frozenset()
    consequence: str = ""

    def as_symptom_of(self, faults: Iterable[str], consequence: str = "") -> Problem:
        """Return a copy that is omitted if another problem shows one of the faults."""
        return replace(self, explained_by=frozenset(faults), consequence=consequence)

    def to_json(self) -> dict[str, str]:
        """Return the documented fields."""
        return {"code": self.code, "host": self.host, "message": self.message, "fix": self.fix}

    def __str__(self) -> str:
        """Return the problem and its fix as one line."""
        return f"{self.message}; {self.fix}"


@dataclass
class Findings:
    """The results of the health rules. A rule only adds to these lists. Only problems make the cluster unhealthy."""

    problems: list[Problem] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)

    def add_problem(self, code: str, host: str, message: str, fix: str, explained_by: Iterable[str] = ()) -> None:
        """Record a problem."""
        self.problems.append(Problem(code, host, message, fix).as_symptom_of(explained_by))


def abbreviate_list(names: Sequence[str]) -> str:
    """Return the first names of a list that may be long."""
    return ", ".join(names[:5]) + (f" and {len(names) - 5} more" if len(names) > 5 else "")


def format_iso_time(seconds: float) -> str:
    """Format a Unix time in ISO 8601 format and UTC."""
    return datetime.fromtimestamp(seconds, UTC).isoformat(timespec="seconds")


def is_valid_heartbeat_url(url: str) -> bool:
    """Return whether `sparkd check` can request a URL. Preflight applies the same rule to monitoring_heartbeat_url."""
    if not re.fullmatch(r"https?://[!-~]+", url):
        return False
    try:
        parts = urlsplit(url)
        return bool(parts.hostname) and parts.port != 0
    except ValueError:
        return False


def no_leader_problem(fix: str) -> Problem:
    """Describe a cluster without a leader."""
    return Problem("no_leader", "", "no master is ALIVE", fix)


def multiple_leaders_problem(names: Sequence[str]) -> Problem:
    """Describe a cluster with several leaders."""
    fix = (
        "kill the master that does not own the lowest latch in ZooKeeper, and it restarts as a standby: "
        "ansible HOST -b -a 'systemctl kill -s KILL spark-master'"
    )
    return Problem("two_leaders", "", f"{len(names)} masters are ALIVE: {', '.join(names)}", fix)


def master_down_problem(host: str, details: str, fix: str) -> Problem:
    """Describe a master that does not respond."""
    return Problem("master_down", host, f"the master on {host} does not respond {details}", fix)


def worker_down_problem(host: str, details: str, fix: str) -> Problem:
    """Describe a worker that does not respond."""
    return Problem("worker_down", host, f"the worker on {host} does not respond {details}", fix)


def standby_not_ready_problem(host: str, reason: str, recovery_mode: str, log_command: str) -> Problem:
    """Describe a standby that cannot take over."""
    store = "ZooKeeper" if recovery_mode == "ZOOKEEPER" else "the recovery directory"
    fix = f"check that {host} can reach {store}; check the log: {log_command}"
    return Problem("standby_not_ready", host, f"the standby on {host} cannot take over: {reason}", fix)


def retired_secret_problem(host: str) -> Problem:
    """Describe a master that missed a rotation of the cluster secret."""
    message = f"the master on {host} missed a rotation of the cluster secret, and cannot lead"
    return Problem("standby_not_ready", host, message, "run ansible-playbook site.yml, which gives the host the current secret")


def store_error_problem(host: str, status: str, error: str) -> Problem:
    """Describe an elected master that cannot write."""
    message = f"the master on {host} is {status} and cannot write to the state store: {error}"
    return Problem("master_recovering", host, message, "fix the cause, and the master resumes automatically")


def zookeeper_down_problem(host: str, details: str, fix: str) -> Problem:
    """Describe a ZooKeeper server that is down or has no quorum."""
    return Problem("zookeeper_down", host, f"the ZooKeeper server on {host} is not serving requests {details}", fix)


def worker_excluded_problem(host: str, reason: str, log_command: str) -> Problem:
    """Describe a worker that is excluded from scheduling."""
    fix = (
        "fix the cause. The worker gets new work within 5 minutes, or immediately after `systemctl restart spark-worker`, "
        f"which does not affect running drivers or executors; check the log: {log_command}"
    )
    return Problem("worker_set_aside", host, f"the worker on {host} is excluded from scheduling: {reason}", fix)


def worker_decommissioned_problem(host: str, restart_command: str) -> Problem:
    """Describe a worker that is decommissioned but not drained."""
    fix = f"when its executors and drivers have finished, restart the worker: {restart_command} (or reboot the host)"
    return Problem("worker_decommissioned", host, f"the worker on {host} is decommissioned and accepts no new work", fix)


def certificate_expiry_problem(host: str, name: str, not_after_s: float, now_s: float) -> Problem:
    """Describe a certificate that has expired or expires soon."""
    if not_after_s <= now_s:
        return Problem("certificate_expired", host, f"the certificate {name} on {host} expired at {format_iso_time(not_after_s)}", RENEW)
    return Problem("certificate_expires", host, f"the certificate {name} on {host} expires at {format_iso_time(not_after_s)}", RENEW)


def low_disk_problems(host: str, disks: Iterable[Disk]) -> list[Problem]:
    """Return a problem for the low disks of a host. Directories on file systems of one size share a line, as they are usually one disk."""
    low_by_size: dict[float, list[Disk]] = {}
    for disk in disks:
        if disk["free_bytes"] < _min_free_bytes(disk):
            low_by_size.setdefault(disk["size_bytes"], []).append(disk)
    problems = []
    for size, low in low_by_size.items():
        directories = " and ".join(dict.fromkeys(disk["directory"] for disk in low))
        free = min(disk["free_bytes"] for disk in low)
        message = f"disk space is low for {directories} on {host}: {free / GIB:.1f} of {size / GIB:.1f} GiB are free"
        fix = f"delete files or enlarge the disk, so that more than {max(map(_min_free_bytes, low)) / GIB:.1f} GiB are free"
        problems.append(Problem("disk_low", host, message, fix))
    return problems


def _min_free_bytes(disk: Disk) -> float:
    return max(MIN_FREE_FRACTION * disk["size_bytes"], disk["required_bytes"])


def old_backup_problems(last_backups: Iterable[dict[str, float] | None], now_s: float) -> list[Problem]:
    """Return a problem if the newest run of backup.yml that any master has recorded is older than its limit."""
    last = max(filter(None, last_backups), key=lambda backup: backup["timestamp"], default=None)
    if not last or not 0 < last["max_age"] < now_s - last["timestamp"]:
        return []
    age = f"{(now_s - last['timestamp']) / DAY_S:.1f} days old, and backup_max_age_days is {last['max_age'] / DAY_S:g}"
    fix = "check the scheduled job, or run ansible-playbook playbooks/backup.yml. Without a schedule, first set backup_max_age_days: 0"
    return [Problem("backup_old", "", f"the last backup is {age}", fix)]


def overdue_daily_backup_problems(host: str, backup: DailyBackup | None) -> list[Problem]:
    """Return a problem if a master reports that its daily backup is overdue."""
    if backup is None or not backup["overdue"]:
        return []
    age = "missing" if backup["age_s"] is None else f"{backup['age_s'] / DAY_S:.1f} days old"
    message = f"the daily backup on {host} is {age}"
    fix = "on that host, check the log with `journalctl -u spark-backup`, and run `systemctl restart spark-backup.timer spark-backup`"
    return [Problem("daily_backup_old", host, message, fix)]
