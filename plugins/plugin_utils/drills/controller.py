"""Helpers for the drill action plugins: read task results, and read and write report files on the controller."""

import hashlib
import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from ansible.release import __version__ as ansible_version

from ...module_utils import atomic_files
from ...module_utils.formatting import to_single_line
from ..preflight.model import KNOWN_GROUPS
from . import definitions
from .drill import SPARKD
from .reports import document as reports
from .reports import junit, summaries
from .reports import page as report_page
from .steps.calls import Clock
from .steps.recovery import AS_IT_WAS

#: Some faults, such as a power cut, are injected from the Ansible controller into the test cluster's containers. Their results are recorded
#: under this host name.
LAB_HOST = "localhost"
#: Ansible's special tags.
_SPECIAL_TAGS = frozenset(("all", "always", "never", "tagged", "untagged"))
#: The maximum number of bytes read from each log for the HTML report.
LOG_BYTES = 128 << 10
#: The source file that defines sparkd's version.
SPARKD_SOURCE = Path(__file__).resolve().parents[3] / "daemons" / "sparkd" / "__init__.py"
#: The file in the report directory that records the outcome of each fault of a soak test (a long drill with random faults).
TURNS = "turns.jsonl"


def task_results_by_host(variables: Mapping[str, Any], name: str, lab_name: str) -> dict[str, Mapping[str, Any]]:
    """Return the task result registered as `name` for each host, plus the controller's result registered as `lab_name`."""
    hosts = list(variables.get("ansible_play_hosts_all", ()))
    found: dict[str, Mapping[str, Any]] = {}
    for host in hosts:
        answer = variables["hostvars"][host].get(name)
        if isinstance(answer, Mapping) and not answer.get("skipped"):
            found[host] = answer
    # Ansible keeps a registered result until it is overwritten. If the task ran on no host (`found` is empty), the variable `lab_name`
    # still holds the result of an earlier task and must be ignored.
    for host in hosts[:1] if found else ():
        answer = variables["hostvars"][host].get(lab_name)
        if isinstance(answer, Mapping) and not answer.get("skipped"):
            found[LAB_HOST] = answer
    return found


def unknown_tags_error(variables: Mapping[str, Any]) -> str:
    """Return an error message if --tags contains a tag that no drill has, or an empty string."""
    why: str = definitions.unknown_tags_error(set(variables.get("ansible_run_tags") or ()) - _SPECIAL_TAGS)
    return why


def cleanup_records_and_errors(variables: Mapping[str, Any], drill_dir: str) -> tuple[list[dict[str, Any]], list[str]]:
    """Return the cleanup records for steps.jsonl, and one terminal line for each failed rollback."""
    results = task_results_by_host(variables, "__drill_healed", "__drill_lab_healed")
    for host in results.keys() & set(variables.get("ansible_play_hosts_all", ())):
        if why := _describe_failed_master_restore(
            variables["hostvars"][host].get("__drill_moved_back"), str(variables.get("inventory_dir", "inventory"))
        ):
            results[host] = {**results[host], "not_healed": [*(results[host].get("not_healed") or ()), why]}
    left = ((host, line) for host, lines in summaries.failed_rollbacks_by_host(results, drill_dir).items() for line in lines)
    return summaries.cleanup_records(results, drill_dir), [
        f"ROLLBACK FAILED: {line if host in line else f'{host}: {line}'}" for host, line in left
    ]


def _describe_failed_master_restore(answer: Any, inventory: str) -> str:
    """Return recovery instructions if the drill moved the master to another host and could not move it back, or an empty string."""
    if not isinstance(answer, Mapping) or answer.get("skipped"):
        return ""
    error = (answer.get("note") or {}).get("error") or answer.get("msg")
    if not error:
        return ""
    by_hand = f"ansible-playbook -i {inventory}/{AS_IT_WAS} site.yml"
    return f"The master could not be moved back to its original host: {to_single_line(error)}. To move it manually, run: {by_hand}"


def build_report_metadata(
    given: Mapping[str, Any], variables: Mapping[str, Any], deployment: str, zero: float | None = None
) -> reports.About:
    """Return the report metadata. `given` has the keys cluster, daemons, spark and lab.

    The report index shows only the newest report for each deployment name. For the container test cluster (the lab), that name is
    `deployment`, which identifies the lab's layout. For a real cluster it is the cluster name, so its reports do not hide the lab's.
    """
    versions = {"spark": str(given["spark"]), "ansible": ansible_version}
    if given["daemons"] == SPARKD and (known := sparkd_version()):
        versions["sparkd"] = known
    return reports.About(
        cluster=str(given["cluster"]),
        daemons=str(given["daemons"]),
        deployment=deployment if given.get("lab") else str(given["cluster"]),
        versions=versions,
        inventory_sha256=inventory_groups_hash(variables.get("groups", {})),
        time=datetime.now(UTC).isoformat(timespec="seconds"),
        zero=zero,
    )


def sparkd_version(source: Path = SPARKD_SOURCE) -> str:
    """Return the version of sparkd that this project deploys, or an empty string if it cannot be read."""
    try:
        found = re.search(r'^__version__ = "([^"]+)"', source.read_text(encoding="utf-8"), re.MULTILINE)
    except OSError, UnicodeDecodeError:
        return ""
    return found[1] if found else ""


def partially_fetched_files(variables: Mapping[str, Any], name: str) -> list[str]:
    """Return the files that the task registered as `name` fetched only partially, each as "FILE of HOST"."""
    results = {host: variables["hostvars"][host].get(name) for host in variables.get("ansible_play_hosts_all", ())}
    return [
        f"{file} of {host}" for host, answer in results.items() if isinstance(answer, Mapping) for file in answer.get("truncated") or ()
    ]


def inventory_groups_hash(groups: Mapping[str, Sequence[str]]) -> str:
    """Return a hash of the inventory's group membership, which identifies the deployment in reports."""
    kept = {name: list(groups.get(name, ())) for name in KNOWN_GROUPS}
    # Stored by 0.6.0 or earlier: reports with a hash of only four groups. Omit the other groups if empty, so that the hash stays equal.
    kept = {name: hosts for name, hosts in kept.items() if hosts or name in KNOWN_GROUPS[:4]}
    return hashlib.sha256(json.dumps(kept, sort_keys=True).encode()).hexdigest()


def write_report_files(directory: Path, report: Mapping[str, Any], logs: Mapping[str, str]) -> Path:
    """Write report.json, junit.xml and report.html, and return the path of report.json. Raises OSError."""
    directory.mkdir(parents=True, exist_ok=True)
    (directory / "report.html").write_text(report_page.render_report_page(report, logs), encoding="utf-8")
    (directory / "junit.xml").write_text(junit.render_junit_xml([report]), encoding="utf-8")
    file = directory / "report.json"
    # Write report.json last, with an atomic rename. If report.json exists, report.html and junit.xml are then complete too.
    atomic_files.write(file, json.dumps(report, indent=2).encode() + b"\n")
    return file


def read_lines(path: Path) -> list[str]:
    """Return the lines of a file, or an empty list if the file cannot be read."""
    try:
        return path.read_text(encoding="utf-8", errors="replace").splitlines()
    except OSError:
        return []


def read_recorded_files(directory: Path) -> dict[str, list[str]]:
    """Return the lines of each recorded file, by file name."""
    names = sorted(path for pattern in ("*.jsonl", "*.json", "*.log") for path in directory.glob(pattern))
    return {path.name: read_lines(path) for path in names if path.is_file()}


def read_daemon_logs(directory: Path) -> dict[str, str]:
    """Return the daemon logs, keyed by "HOST UNIT"."""
    found = {}
    for path in sorted(directory.glob("logs/*/*")):
        if path.is_file():
            with path.open("rb") as file:
                found[f"{path.parent.name} {path.name}"] = file.read(LOG_BYTES).decode("utf-8", "replace")
    return found


@dataclass(frozen=True)
class ReportFile:
    """A report and its file."""

    report: dict[str, Any]
    file: Path


def load_reports(files: Sequence[Path]) -> tuple[list[ReportFile], list[str]]:
    """Return the readable reports, and an error message for each unreadable report."""
    found, unread = [], []
    for file in files:
        try:
            found.append(ReportFile(reports.parse_report(file.read_text(encoding="utf-8")), file))
        except (OSError, ValueError, reports.ReportError) as error:
            unread.append(to_single_line(f"{file} was skipped: {error}"))
    return found, unread


def parse_clock_readings(results: Mapping[str, Any]) -> Clock:
    """Return a Clock from the clock readings that a task recorded."""
    return Clock(**{name: float(value) for name, value in results.items()})


def write_step_records(
    path: Path, seat: str, clock: Mapping[str, Any], begun: float, steps: Sequence[Mapping[str, Any]], healed: Sequence[Mapping[str, Any]]
) -> None:
    """Write the records of the drill's steps and cleanup, with times converted to the clock of the host that polls the cluster.

    An empty `clock` means that no step ran.
    """
    results: list[Mapping[str, Any]] = []
    if clock:
        known = parse_clock_readings(clock)
        begin = known.controller_to_observer_time(begun)
        results = [{"kind": "begin", "monotonic": begin, "wall": begin + known.wall - known.monotonic, "host": seat}, *steps]
    path.write_text("".join(json.dumps(line) + "\n" for line in [*results, *healed]), encoding="utf-8")


def stream_recorded_files(directory: Path) -> dict[str, Iterator[str]]:
    """Return a line iterator for each recorded file, by file name, so that large files are never fully loaded into memory."""
    names = sorted(path for pattern in ("*.jsonl", "*.json") for path in directory.glob(pattern))
    return {path.name: _stream_lines(path) for path in names if path.is_file()}


def _stream_lines(path: Path) -> Iterator[str]:
    with path.open(encoding="utf-8", errors="replace") as file:
        yield from file
