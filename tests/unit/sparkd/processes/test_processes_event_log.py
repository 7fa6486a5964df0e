"""Drivers inherit the host's event log settings, and event logging is turned off if the directory is missing."""

from __future__ import annotations

import asyncio
import threading
from pathlib import Path

import pytest

from sparkd.core.values import DriverDescription, ProcessRef, ProcessReport
from sparkd.processes.active_process import ActiveProcess
from sparkd.processes.files import Layout
from sparkd.processes.launching import event_log
from sparkd.processes.launching.event_log import event_log_properties, to_local_path
from sparkd.processes.prepare import HostLaunchError, Preparer
from sparkd.processes.runs import ShimSpec
from sparkd.settings import WorkerSettings


def test_submission_without_event_log_settings_inherits_the_host_defaults(tmp_path: Path) -> None:
    defaults = {"spark.eventLog.enabled": "true", "spark.eventLog.dir": f"file://{tmp_path}", "spark.cores.max": "3"}
    assert event_log_properties("d", {"spark.app.name": "a"}, defaults) == {
        "spark.eventLog.enabled": "true",
        "spark.eventLog.dir": f"file://{tmp_path}",
    }
    assert event_log_properties("d", {"spark.eventLog.enabled": "false"}, defaults) == {}
    assert event_log_properties("d", {}, {}) == {}
    assert event_log_properties("d", {"spark.eventLog.dir": "hdfs:///mine"}, defaults) == {"spark.eventLog.enabled": "true"}


def test_event_log_is_disabled_if_the_directory_is_missing(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    given = {"spark.eventLog.enabled": "true", "spark.eventLog.dir": str(tmp_path / "mounted")}
    assert event_log_properties("d-1", given, {}) == {"spark.eventLog.enabled": "false"}
    assert "no_event_log driver=d-1" in caplog.text
    (tmp_path / "mounted").mkdir()
    assert event_log_properties("d-1", given, {}) == {}
    assert event_log_properties("d-1", {**given, "spark.eventLog.dir": "hdfs:///logs"}, {}) == {}


def test_local_directory_parses_paths_and_urls() -> None:
    assert [to_local_path(text) for text in ("/a/b", "file:/a%20b", "file:///a", "hdfs://n/a", "s3a://b/a")] == [
        *(Path("/a/b"), Path("/a b"), Path("/a")),
        *(None, None),
    ]


def prepared(tmp_path: Path, defaults: bytes) -> ShimSpec:
    """Prepare a Python driver on a worker with the given spark-defaults.conf."""
    (tmp_path / "spark-defaults.conf").write_bytes(defaults)
    (tmp_path / "program.py").touch()
    environment = {"SPARK_CONF_DIR": str(tmp_path), "PATH": "/usr/bin:/bin"}
    settings = WorkerSettings("127.0.0.1", (), spark_home=tmp_path, environment=environment, environment_is_whole=True)
    layout = Layout(tmp_path / "work", tmp_path / "control")
    driver = DriverDescription("python", resource=str(tmp_path / "program.py"))
    process = ActiveProcess(ProcessReport(ProcessRef("driver", "d", 1), "RUNNING", 1, 512), driver)
    layout.attempt_control_dir(process.ref).mkdir(parents=True)
    return asyncio.run(Preparer(settings, layout).prepare_shim_spec(process))


def test_hanging_file_system_does_not_occupy_the_default_thread_pool(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    looked = []

    def look(_: Path) -> bool:
        looked.append(threading.current_thread().name)
        return True

    monkeypatch.setattr(event_log, "to_local_path", lambda _: type("Mounted", (), {"is_dir": look})())
    assert prepared(tmp_path, b"spark.eventLog.enabled true\n").argv
    assert len(looked) == 1 and looked[0].startswith("fetch")


def test_invalid_host_configuration_moves_the_driver_to_another_worker(tmp_path: Path) -> None:
    with pytest.raises(HostLaunchError, match="spark-defaults"):
        prepared(tmp_path, b"spark.app.name \xff\n")
