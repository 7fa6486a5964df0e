"""Evaluates the alert rules in examples/monitoring against synthetic time series with promtool."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path

import pytest
import yaml

ROOT = Path(__file__).resolve().parents[2]
RULES = ROOT / "examples/monitoring/rules"
#: Samples are 15 s apart. "1x40" is the value 1, repeated 40 more times.
ALWAYS, NEVER = "1x240", "0x240"

SPARKD = {
    'up{job="spark-master", daemons="sparkd", host="a", instance="a:8080"}': ALWAYS,
    'up{job="spark-master", daemons="sparkd", host="b", instance="b:8080"}': ALWAYS,
    'up{job="spark-worker", daemons="sparkd", host="w1", instance="w1:8081"}': ALWAYS,
    'up{job="spark-worker", daemons="sparkd", host="w2", instance="w2:8081"}': ALWAYS,
    'sparkd_is_leader{job="spark-master", daemons="sparkd", host="a", instance="a:8080"}': ALWAYS,
    'sparkd_is_leader{job="spark-master", daemons="sparkd", host="b", instance="b:8080"}': NEVER,
    'sparkd_is_ready{job="spark-master", daemons="sparkd", host="a", instance="a:8080"}': ALWAYS,
    'sparkd_is_ready{job="spark-master", daemons="sparkd", host="b", instance="b:8080"}': ALWAYS,
    'sparkd_is_alive{job="spark-worker", daemons="sparkd", host="w1", instance="w1:8081"}': ALWAYS,
    'sparkd_is_alive{job="spark-worker", daemons="sparkd", host="w2", instance="w2:8081"}': ALWAYS,
    'sparkd_decommissioned{job="spark-worker", daemons="sparkd", host="w1", instance="w1:8081"}': NEVER,
    'sparkd_decommissioned{job="spark-worker", daemons="sparkd", host="w2", instance="w2:8081"}': NEVER,
    'sparkd_workers_set_aside{host="a", instance="a:8080"}': NEVER,
    'sparkd_zookeeper_serving{server="z1:2181", host="a", instance="a:8080"}': ALWAYS,
    'sparkd_zookeeper_serving{server="z1:2181", host="b", instance="b:8080"}': ALWAYS,
    'sparkd_core_executor_failures_total{host="a", instance="a:8080"}': "3x240",
}
APACHE = {
    'up{job="spark-master", daemons="apache", host="a"}': ALWAYS,
    'up{job="spark-master", daemons="apache", host="b"}': ALWAYS,
    'up{job="spark-worker", daemons="apache", host="w1"}': ALWAYS,
    'metrics_master_aliveWorkers_Value{type="gauges", daemons="apache", host="a"}': ALWAYS,
    'metrics_master_aliveWorkers_Value{type="gauges", daemons="apache", host="b"}': NEVER,
}


def figures(cluster: str, healthy: Mapping[str, str], changes: Mapping[str, str]) -> dict[str, str]:
    """Return a cluster's series with `changes` applied. A key "metric host" replaces the matching series, and other keys add a series."""
    found = dict(healthy)
    for words, values in changes.items():
        name, _, host = words.partition(" ")
        fitting = [key for key in found if key.startswith(name + "{") and f'host="{host}"' in key]
        found[fitting[0] if fitting else words] = values
    return {series.replace("{", f'{{cluster="{cluster}",'): values for series, values in found.items()}


CASES: dict[str, tuple[Mapping[str, str], Mapping[str, str], list[str]]] = {
    "all is well": (SPARKD, {}, []),
    "another master leads": (
        SPARKD,
        {
            "sparkd_is_leader a": "1x20 0x220",
            "sparkd_is_leader b": "0x21 1x219",
        },
        [],
    ),
    "no leader": (SPARKD, {"sparkd_is_leader a": "1x200 0x40", "sparkd_is_ready a": "1x200 0x40"}, ["SparkNoLeader"]),
    "no master answers": (
        SPARKD,
        {"up a": "1x200 0x40", "up b": "1x200 0x40", "sparkd_is_leader a": "1x200 stale", "sparkd_is_leader b": "0x200 stale"},
        ["SparkNoLeader"],
    ),
    "two leaders": (SPARKD, {"sparkd_is_leader b": ALWAYS}, ["SparkTwoLeaders"]),
    "a standby is gone": (SPARKD, {"up b": NEVER}, ["SparkStandbyGone"]),
    "a standby is cut off from the election": (SPARKD, {"sparkd_is_ready b": NEVER}, ["SparkStandbyGone"]),
    "a ZooKeeper server is gone": (
        SPARKD,
        {"sparkd_zookeeper_serving a": NEVER, "sparkd_zookeeper_serving b": NEVER},
        ["SparkZooKeeperServerGone"],
    ),
    "one master alone does not reach a ZooKeeper server": (SPARKD, {"sparkd_zookeeper_serving b": NEVER}, []),
    "a worker is gone": (SPARKD, {"up w2": "1x100 0x140", "sparkd_is_alive w2": "1x100 stale"}, ["SparkWorkerMissing"]),
    "a worker is not registered": (SPARKD, {"sparkd_is_alive w2": NEVER}, ["SparkWorkerMissing"]),
    "a worker is out for maintenance": (SPARKD, {"sparkd_is_alive w2": NEVER, "sparkd_decommissioned w2": ALWAYS}, []),
    "a drained worker's host is off": (
        SPARKD,
        {"up w2": "1x100 0x140", "sparkd_is_alive w2": "1x50 0x50 stale", "sparkd_decommissioned w2": "0x50 1x50 stale"},
        [],
    ),
    "a worker is excluded": (SPARKD, {"sparkd_workers_set_aside a": ALWAYS}, ["SparkWorkerSetAside"]),
    "executors fail in a row": (SPARKD, {"sparkd_core_executor_failures_total a": "3x220 3+1x20"}, ["SparkExecutorsFail"]),
    "an executor fails now and then": (SPARKD, {"sparkd_core_executor_failures_total a": "0x99 1x99 2x99"}, []),
    "a supervised driver is ERROR": (SPARKD, {"sparkd_drivers_supervised_errors{}": ALWAYS}, ["SparkSupervisedDriverError"]),
    "a named job has failed": (SPARKD, {'sparkd_exclusive_job_failed{name="nightly"}': "_x200 1 stale"}, ["SparkExclusiveJobFailed"]),
    "a schedule is unhealthy": (SPARKD, {'sparkd_schedule_healthy{name="nightly"}': "1x100 0x140"}, ["SparkScheduleUnhealthy"]),
    "a schedule is paused for 3 minutes": (SPARKD, {'sparkd_schedule_healthy{name="nightly"}': "1x100 0x11 1x127"}, []),
    "a driver is in a crash loop": (SPARKD, {"sparkd_drivers_crash_looping{}": ALWAYS}, ["SparkDriverCrashLooping"]),
    "a driver had its last restart 6 minutes ago": (SPARKD, {"sparkd_drivers_crash_looping{}": "0x215 1x24"}, []),
    "a submission waits": (SPARKD, {"sparkd_drivers_waiting_oldest_seconds{}": "0+15x240"}, ["SparkSubmissionWaits"]),
    "a client uses the previous REST key": (
        SPARKD,
        {'sparkd_rest_old_key_requests_total{host="a"}': "0+1x240"},
        ["SparkRestKeyEnds"],
    ),
    "certificates expire in 15 days": (
        SPARKD,
        {'sparkd_certificate_expiry_seconds{host="a"}': "1296000x240"},
        [],
    ),
    "one certificate expires in 13 days": (
        SPARKD,
        {'sparkd_certificate_expiry_seconds{host="a"}': "9999999x240", 'sparkd_certificate_expiry_seconds{host="w1"}': "1123200x240"},
        ["SparkCertificateExpires"],
    ),
    **{
        f"backups at 0 s and {newest} s with a limit of {limit} s": (
            SPARKD,
            {
                'sparkd_backup_timestamp_seconds{host="a"}': "0x240",
                'sparkd_backup_timestamp_seconds{host="b"}': f"{newest}x240",
                'sparkd_backup_max_age_seconds{host="a"}': "600x240",
                'sparkd_backup_max_age_seconds{host="b"}': f"{limit}x240",
            },
            alerts,
        )
        for newest, limit, alerts in ((60, 600, ["SparkBackupOld"]), (3300, 600, []), (60, 0, []))
    },
    "a daily backup is overdue": (SPARKD, {'sparkd_daily_backup_overdue{host="a"}': ALWAYS}, ["SparkDailyBackupOld"]),
    "an application waits": (SPARKD, {'sparkd_applications{state="WAITING"}': ALWAYS}, ["SparkApplicationWaits"]),
    "a lost attempt blocks a name": (SPARKD, {"sparkd_exclusive_names_blocked{}": ALWAYS}, ["SparkExclusiveNameBlocked"]),
    "a driver is unknown": (SPARKD, {'sparkd_drivers{state="UNKNOWN"}': ALWAYS}, ["SparkDriverUnknown"]),
    "records cannot be read": (SPARKD, {"sparkd_records_set_aside{}": ALWAYS}, ["SparkRecordsSetAside"]),
    "a rolling restart suspends the leader": (SPARKD, {'sparkd_suspensions_recent{host="a"}': "5x240"}, []),
    "two successive leaders are suspended": (
        SPARKD,
        {'sparkd_suspensions_recent{host="a"}': "3x240", 'sparkd_suspensions_recent{host="b"}': "3x240"},
        ["SparkLeaderOftenSuspended"],
    ),
    "the store rejects writes": (SPARKD, {'sparkd_commits_failed_total{host="a"}': "0+1x240"}, ["SparkStoreRefuses"]),
    "a disk is nearly full": (
        SPARKD,
        {'sparkd_disk_free_bytes{directory="/w", host="w1"}': "9x240", 'sparkd_disk_size_bytes{directory="/w", host="w1"}': "100x240"},
        ["SparkDiskNearlyFull"],
    ),
    "apache: all is well": (APACHE, {}, []),
    "apache: no leader": (APACHE, {"metrics_master_aliveWorkers_Value a": NEVER}, ["SparkNoLeader"]),
    "apache: two leaders": (APACHE, {"metrics_master_aliveWorkers_Value b": ALWAYS}, ["SparkTwoLeaders"]),
    "apache: a standby is gone": (APACHE, {"up b": NEVER}, ["SparkStandbyGone"]),
    "apache: a worker is gone": (
        APACHE,
        {'up{job="spark-worker", daemons="apache", host="w2"}': NEVER},
        ["SparkWorkerMissing"],
    ),
    "apache: an application waits": (
        APACHE,
        {'metrics_master_waitingApps_Value{daemons="apache"}': ALWAYS},
        ["SparkApplicationWaits"],
    ),
    "apache: a ZooKeeper server is gone": (
        APACHE,
        {'up{job="zookeeper", daemons="apache"}': NEVER},
        ["SparkZooKeeperServerGone"],
    ),
    "a host's disk is nearly full": (
        {},
        {
            'node_filesystem_avail_bytes{job="node", fstype="ext4"}': "9x240",
            'node_filesystem_size_bytes{job="node", fstype="ext4"}': "100x240",
            'node_filesystem_readonly{job="node", fstype="ext4"}': NEVER,
        },
        ["SparkHostDiskNearlyFull"],
    ),
}


def program(name: str) -> str:
    """Return the path of a Prometheus program."""
    here = f"{Path(sys.executable).parent}:{os.environ['PATH']}"  # scripts/bootstrap searches the same path.
    return shutil.which(name, path=here) or pytest.skip(f"no {name}: scripts/bootstrap --dev fetches it")


def test_each_case_fires_exactly_its_alerts(tmp_path: Path) -> None:
    """Each case is a separate cluster. One promtool run evaluates all cases and reports the differences."""
    fired = 'count by (cluster, alertname) (max_over_time(ALERTS{alertstate="firing"}[1h]))'
    wanted = [f'{{alertname="{alert}", cluster="{name}"}}' for name, (_, _, alerts) in CASES.items() for alert in alerts]
    test = {
        "interval": "15s",
        "input_series": [
            {"series": name, "values": values}
            for case, (healthy, changes, _) in CASES.items()
            for name, values in figures(case, healthy, changes).items()
        ],
        "promql_expr_test": [{"expr": fired, "eval_time": "1h", "exp_samples": [{"labels": labels, "value": 1} for labels in wanted]}],
    }
    evaluated = tmp_path / "cases.yml"
    evaluated.write_text(
        json.dumps({"rule_files": [str(path) for path in RULES.glob("*.yml")], "evaluation_interval": "15s", "tests": [test]})
    )
    done = subprocess.run([program("promtool"), "test", "rules", str(evaluated)], capture_output=True, text=True, timeout=600, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_each_alert_has_a_case() -> None:
    named = {
        rule["alert"] for path in RULES.glob("*.yml") for group in yaml.safe_load(path.read_text())["groups"] for rule in group["rules"]
    }
    assert named == {alert for _, _, alerts in CASES.values() for alert in alerts}


def test_a_failed_job_is_one_alert_throughout_a_failover(tmp_path: Path) -> None:
    """The cluster has no leader in its third and fourth minute. A later run succeeds after 10 minutes."""
    inputs = [
        {"series": 'sparkd_exclusive_job_failed{cluster="one", name="nightly", owner="ada", host="a"}', "values": "1x7 stale"},
        {"series": 'sparkd_exclusive_job_failed{cluster="one", name="nightly", owner="ada", host="b"}', "values": "_x16 1x23 stale"},
    ]
    query = 'count by (name, owner) (ALERTS{alertname="SparkExclusiveJobFailed", alertstate="firing"})'
    firing = [{"labels": '{name="nightly", owner="ada"}', "value": 1}]
    checks = [{"expr": query, "eval_time": f"{minute}m", "exp_samples": firing if minute < 15 else []} for minute in range(17)]
    test = {"interval": "15s", "input_series": inputs, "promql_expr_test": checks}
    cases = tmp_path / "cases.yml"
    cases.write_text(json.dumps({"rule_files": [str(RULES / "sparkd.yml")], "evaluation_interval": "15s", "tests": [test]}))
    done = subprocess.run([program("promtool"), "test", "rules", str(cases)], capture_output=True, text=True, timeout=600, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_the_masters_panel_keeps_one_series_for_a_master_that_goes_down(tmp_path: Path) -> None:
    dashboard = json.loads((RULES.parent / "grafana/spark.json").read_text())
    (panel,) = (panel for panel in dashboard["panels"] if panel["title"] == "Masters")
    query = panel["targets"][0]["expr"].replace("$cluster", "one")
    series = figures("one", SPARKD, {"up a": "1 0", "sparkd_is_leader a": "1 stale"})
    checks = []
    for time, state in (("0s", 2), ("15s", 0)):
        samples = [{"labels": '{host="a"}', "value": state}, {"labels": '{host="b"}', "value": 1}]
        checks.append({"expr": query, "eval_time": time, "exp_samples": samples})
    inputs = [{"series": name, "values": values} for name, values in series.items()]
    cases = tmp_path / "cases.yml"
    test = {"interval": "15s", "input_series": inputs, "promql_expr_test": checks}
    cases.write_text(json.dumps({"evaluation_interval": "15s", "tests": [test]}))
    done = subprocess.run([program("promtool"), "test", "rules", str(cases)], capture_output=True, text=True, timeout=600, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
