"""Backfills and repairs on real daemons."""

from __future__ import annotations

import subprocess
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from support.polling import until

from sparkd.up import LocalCluster

#: Each run appends its date to a file, and then waits until the test has allowed that many runs to end.
PROGRAM = 'echo "$1" >> "$0/started"; while [ "$(wc -l < "$0/started")" -gt "$(cat "$0/allowed")" ]; do sleep 0.1; done'
#: Each run records a write as Spark does, and appends its date to a file. The test makes it fail before or after that write.
APPENDING_PROGRAM = """
[ -e "$0/fail-before-$1" ] && exit 1
echo "write $0/rows" >> "$SPARKD_WRITES_FILE"
echo "$1" >> "$0/rows"
[ ! -e "$0/fail-after-$1" ]
"""


@pytest.mark.gate
def test_ten_days_run_once_while_the_leader_is_killed_twice_and_an_occurrence_becomes_due(tmp_path: Path) -> None:
    def started() -> list[str]:
        return (tmp_path / "started").read_text().split()

    def end_runs(count: int) -> None:
        (tmp_path / "next").write_text(str(count))
        (tmp_path / "next").replace(tmp_path / "allowed")

    (tmp_path / "started").touch()
    end_runs(2)
    with LocalCluster(tmp_path / "cluster", masters=2, workers=1, recovery="filesystem") as cluster:
        client = cluster.client()
        due = (datetime.now(UTC) + timedelta(seconds=70)).replace(second=0, microsecond=0)
        days = [(due.date() - timedelta(days=back)).isoformat() for back in range(10, -1, -1)]
        job = {"kind": "command", "argv": ["sh", "-c", PROGRAM, str(tmp_path), "{scheduled_date}"], "memory_mb": 64, "timeout_s": 600}
        client.put_schedule("nightly", f"{due.minute} {due.hour} * * *", job)
        masters = ",".join(f"{host}:{port}" for host, port in cluster.rest)
        command = ["schedule", "run", "nightly", "--masters", masters, "--for", f"{days[0]}..{days[9]}"]
        subprocess.run([sys.executable, "-m", "sparkd.cli", *command], check=True)

        until(lambda: len(started()) == 3)
        cluster.kill(cluster.leader())
        until(lambda: client.schedule("nightly")["due_time"], timeout_s=120)
        end_runs(6)
        until(lambda: len(started()) == 7)
        end_runs(100)
        cluster.kill(cluster.leader())
        until(lambda: [run["state"] for run in client.schedule("nightly")["runs"]] == ["FINISHED"] * 11)
        assert started() == [*days[:3], days[10], *days[3:10]]
        assert len(client.drivers()) == 11 and client.schedule("nightly")["backfills"] == []


def test_a_repair_appends_a_date_again_only_with_the_option(tmp_path: Path) -> None:
    def rows() -> list[str]:
        return (tmp_path / "rows").read_text().split()

    days = ["2020-01-01", "2020-01-02", "2020-01-03"]
    faults = [tmp_path / f"fail-before-{days[1]}", tmp_path / f"fail-after-{days[2]}"]
    for fault in faults:
        fault.touch()
    with LocalCluster(tmp_path / "cluster", masters=2, workers=1, recovery="filesystem") as cluster:
        masters = ",".join(f"{host}:{port}" for host, port in cluster.rest)

        def run(*options: str) -> subprocess.CompletedProcess[str]:
            command = [sys.executable, "-m", "sparkd.cli", "schedule", "run", "nightly", "--masters", masters, "--wait", *options]
            return subprocess.run(command, capture_output=True, text=True, check=False)

        argv = ["sh", "-c", APPENDING_PROGRAM, str(tmp_path), "{scheduled_date}"]
        cluster.client().put_schedule("nightly", "0 2 * * *", {"kind": "command", "argv": argv, "memory_mb": 64, "timeout_s": 600})
        cluster.client().pause_schedule("nightly")
        assert run("--for", f"{days[0]}..{days[2]}").returncode == 1
        assert rows() == [days[0], days[2]]
        for fault in faults:
            fault.unlink()
        cluster.kill(cluster.leader())

        rejected = run("--failed")
        assert rejected.returncode == 1 and days[2] in rejected.stderr and days[1] not in rejected.stderr
        assert "--failed --repeat-writes" in rejected.stderr and str(tmp_path)[:40] in rejected.stderr
        assert run("--for", days[0]).returncode == 1
        assert run("--for", days[1]).returncode == 0
        assert sorted(rows()) == days

        assert run("--failed", "--repeat-writes").returncode == 0
        assert sorted(rows()) == [*days, days[2]]
