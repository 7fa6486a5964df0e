"""The time of the last backup, from the file on a master through its metrics to the status."""

from __future__ import annotations

import json
import time
from collections import Counter
from pathlib import Path
from unittest.mock import Mock

import pytest
from prometheus_client import generate_latest
from support.daemons.http_fakes import FakeMaster
from support.project import require_controller_python

from sparkd.config.loader import load_master_settings
from sparkd.coordination import backup_directory
from sparkd.http.monitoring.last_backup import FILE_NAME
from sparkd.http.monitoring.metrics import MasterCollector
from sparkd.settings import MasterSettings, RecoverySettings
from sparkd.shared import health_metrics

NOW_S, DAY_S = 1_800_000_000, 86400


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (json.dumps({"time_s": NOW_S, "max_age_s": 2 * DAY_S}), {"timestamp": NOW_S, "max_age": 2 * DAY_S}),
        *((text, None) for text in (None, "", "[]", '{"time_s": "x"}')),
    ],
)
async def test_the_probe_reads_the_recorded_time_from_the_metrics(tmp_path: Path, text: str | None, expected: object) -> None:
    if text is not None:
        (tmp_path / FILE_NAME).write_text(text)
    master = FakeMaster(MasterSettings("m", recovery=RecoverySettings(state_dir=tmp_path)))
    collector = MasterCollector(master, Counter(), Mock(old_key_requests=0))
    await collector.refresh_measurements()
    await collector._last_backup._task  # On a busy machine, refresh may return before the read has ended.
    assert health_metrics.parse_health_metrics(generate_latest(collector).decode())["last_backup"] == expected


@pytest.mark.parametrize(("ages", "limit", "warnings"), [([], 2, 0), ([1], 2, 0), ([3], 2, 1), ([3, 1], 2, 0), ([3, 4], 2, 1), ([3], 0, 0)])
def test_an_old_backup_is_only_a_warning(ages: list[int], limit: int, warnings: int) -> None:
    require_controller_python()
    from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.rules import Cluster, Host, evaluate_health

    def report(probes: list[dict]) -> dict:
        hosts = [Host(f"h{number}", frozenset(), {"address": "h", **probe}) for number, probe in enumerate(probes)]
        return evaluate_health(Cluster("c", "sparkd", "4.3.0", "NONE", "spark://h"), hosts, NOW_S)

    found = report([{"last_backup": {"timestamp": NOW_S - age * DAY_S, "max_age": limit * DAY_S}} for age in ages])
    assert len(found["warnings"]) == warnings
    assert found["problems"] == report([{} for _ in ages])["problems"]


@pytest.mark.parametrize(("days", "grace_s", "overdue"), [(1, -1, False), (3, -1, True), (None, -1, True), (None, DAY_S, False)])
async def test_a_master_reports_its_daily_backup(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, days: int | None, grace_s: int, overdue: bool
) -> None:
    monkeypatch.setattr(backup_directory, "STARTUP_GRACE_S", grace_s)
    if days:
        (tmp_path / backup_directory.backup_file_name("cluster", time.time() - days * DAY_S)).touch()
    environ = {backup_directory.ENVIRONMENT_VARIABLE: str(tmp_path), "SPARKD_SECRET": "only-for-this-test-secret"}
    collector = MasterCollector(FakeMaster(load_master_settings(["--host", "127.0.0.1"], environ)), Counter(), Mock(old_key_requests=0))
    await collector.refresh_measurements()
    await collector._last_backup._task
    age_s = pytest.approx(days * DAY_S, abs=3600) if days else None
    assert health_metrics.parse_health_metrics(generate_latest(collector).decode())["daily_backup"] == {"age_s": age_s, "overdue": overdue}
