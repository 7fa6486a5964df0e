"""Decide what restore.yml does with each worker, and write its report. No I/O."""

import json
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal

from ..status.rules import format_worker_reset_command
from ..status.text_table import format_table

type Action = Literal["keep", "reset", "busy", "unchecked"]
#: The registered result of an Ansible command task. It is empty if the task did not run on the host.
type Result = Mapping[str, Any]
#: The report lists at most this many drivers, because a backup can contain tens of thousands.
MAX_LISTED = 50
RELAUNCH_WARNING = "With restore_untouched, supervised drivers restart after the worker timeout. Do not submit those drivers again."
#: The secrets that `site.yml -e @BACKUP` installs. The ZooKeeper secret is not among them, because the records now in ZooKeeper are
#: readable only with the current secret.
SECRET_NAMES = {
    "cluster": "cluster secret",
    "rest": "REST key",
    "spark": "Spark secret",
    "registry": "user registry (it also differs if users were added or removed since the backup)",
    "admin": "admin password",
    "web_ca": "web CA",
    "zookeeper_ca": "ZooKeeper CA",
}


@dataclass(frozen=True, slots=True)
class Worker:
    """A worker as `sparkd reset-worker --check` describes it. `error` is set if the check failed."""

    cluster_id: str = ""
    epoch: int = 0
    running: Sequence[str] = ()
    error: str = ""


def describe_task_failure(result: Result) -> str:
    """Return why a command task did not succeed, or an empty string if it did."""
    if result.get("unreachable"):
        return "the host is unreachable"
    if result.get("rc") == 0:
        return ""
    lines = str(result.get("stderr") or result.get("msg") or "").strip().splitlines()
    if not lines:
        return "the host was not part of this run"
    # sparkd names Spark's properties, but a playbook's user sets inventory variables.
    message = lines[-1].replace("spark.deploy.zookeeper.dir", "spark_zookeeper_dir")
    return message.replace("spark.deploy.recoveryDirectory", "spark_recovery_directory")


def parse_worker_check_result(result: Result) -> Worker:
    """Return the worker that the result of `sparkd reset-worker --check --json` describes."""
    if error := describe_task_failure(result):
        return Worker(error=error)
    found = json.loads(result["stdout"])
    return Worker(found["cluster_id"], found["epoch"], found["running"])


def select_worker_action(result: Result, cluster_id: str) -> Action:
    """Return what to do with a worker when cluster `cluster_id` is restored.

    A worker that already belongs to the restored cluster is never reset. A reset would discard the worker's journal (its record of started
    processes and their results), which shows what happened after the backup was taken.
    """
    worker = parse_worker_check_result(result)
    if worker.error:
        return "unchecked"
    if worker.cluster_id in ("", cluster_id):
        return "keep"
    return "busy" if worker.running else "reset"


def highest_epoch(results: Sequence[Result], records: str) -> int:
    """Return the highest epoch (leader election number) among the workers that belong to the cluster in the backup's `records`."""
    try:
        cluster_id = json.loads(records)["cluster_id"]
    except ValueError, TypeError, KeyError:
        return 0  # The backup is malformed. Do not fail here, because `sparkd records import` rejects it later with a precise error.
    return max((worker.epoch for worker in map(parse_worker_check_result, results) if worker.cluster_id == cluster_id), default=0)


def worker_reset_report(hosts: Mapping[str, Mapping[str, Any]], cluster_id: str) -> list[str]:
    """Return the report on the workers that were reset, will be reset, or need an operator.

    Each host has `check` and `reset` (task results; `reset` is empty before the reset), `user` and `work_dir`.
    """
    lines = []
    for name, host in hosts.items():
        worker, action = parse_worker_check_result(host["check"]), select_worker_action(host["check"], cluster_id)
        manual = format_worker_reset_command(name, host["user"], host["work_dir"])
        if action == "unchecked":
            lines.append(f"{name}: not checked ({worker.error}). When the host is available, run restore.yml again with the same backup.")
        elif action == "busy":
            lines += [
                f"{name}: not reset, because it runs {', '.join(worker.running)} for cluster {worker.cluster_id}.",
                "  Wait for that work to finish and run restore.yml again with the same backup, or kill the work and reset the worker:",
                f"  {manual}",
            ]
        elif action == "reset" and not host["reset"]:
            lines.append(f"{name}: will be reset (idle worker of cluster {worker.cluster_id}).")
        elif action == "reset" and (error := describe_task_failure(host["reset"])):
            lines += [f"{name}: the reset failed ({error}). Fix the cause, then run:", f"  {manual}"]
        elif action == "reset":
            lines.append(f"{name}: reset (idle worker of cluster {worker.cluster_id}).")
    return lines or ["No worker needs a reset."]


def unknown_drivers_report(result: Result, master: str, user: str, untouched: bool = False) -> list[str]:
    """Return the report on the drivers whose state is unknown after a restore. An operator must decide whether to run them again.

    `result` is the task result of `sparkd list drivers --state UNKNOWN --json`.
    """
    where = f"on {master} as user {user}"
    if error := describe_task_failure(result):
        return [f"Could not list the drivers that need a decision ({error}).", f"Run {where}: sparkd list drivers --state UNKNOWN"]
    drivers = json.loads(result["stdout"])
    if not drivers:
        return ["No driver needs a decision."]
    rows = [
        (driver["id"], _sanitize_driver_name(driver["name"] or driver["mainclass"]), driver["worker_address"] or "none (queued)")
        for driver in drivers[:MAX_LISTED]
    ]
    omitted = [f"... and {len(drivers) - len(rows)} more: sparkd list drivers --state UNKNOWN"] if len(drivers) > len(rows) else []
    return [
        f"Drivers that need a decision: {len(drivers)}. They are UNKNOWN because they may have run or finished after the backup.",
        *format_table(("DRIVER", "NAME", "LAST WORKER"), rows),
        *omitted,
        *([RELAUNCH_WARNING] if untouched and any(driver["supervise"] for driver in drivers) else []),
        f"For each driver, {where}:",
        "  1. Check the job's output to find out whether it ran. Show its details with: sparkd status DRIVER",
        "  2. If the driver is not running on any host, close it (it does not run again): sparkd kill --give-up DRIVER",
        "  3. If the job still has to run, submit it again. Use a new --request-id, because the old id returns the closed driver.",
    ]


def differing_secrets_report(saved: Mapping[str, str], current: Mapping[str, str], path: str) -> list[str]:
    """Return the report on the secrets that differ between the backup at `path` and the hosts."""
    differing = [name for name in SECRET_NAMES if saved.get(name) and current.get(name) and saved[name] != current[name]]
    if not differing:
        return []
    stop = "ansible-playbook playbooks/stop.yml && " if {"web_ca", "zookeeper_ca"} & set(differing) else ""
    return [
        f"The hosts keep these secrets, which differ from the backup's: {', '.join(SECRET_NAMES[name] for name in differing)}. "
        "Tokens and client bundles that depend on the old secrets are rejected. "
        f"To restore the old secrets, run: {stop}ansible-playbook site.yml -e @{shlex.quote(path)}"
    ]


def _sanitize_driver_name(name: str) -> str:
    """Return a user-supplied driver name for a table cell: at most 60 characters, with "?" for each unprintable character."""
    return "".join(character if character.isprintable() else "?" for character in name[:60])
