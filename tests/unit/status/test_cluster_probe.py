from pathlib import Path

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.services import unit
from ansible_collections.spark_ha.standalone.plugins.modules import cluster_probe


def test_units_of_systemctl_show() -> None:
    text = "Id=a.service\nLoadState=loaded\nActiveState=active\nSubState=running\nNRestarts=2\nUnitFileState=enabled\nResult=success\n"
    text += "StatusText=ALIVE\n\n"
    text += "Id=b.service\nLoadState=not-found\nActiveState=inactive\nSubState=dead\nNRestarts=[not set]\n"
    units = cluster_probe.parse_units(text)
    assert units["a.service"] == {
        "load": "loaded",
        "active": "active",
        "sub": "running",
        "enabled": "enabled",
        "result": "success",
        "says": "ALIVE",
        "restarts": 2,
        "daemons": "",
        "restarting": False,
    }
    assert units["b.service"]["load"] == "not-found" and units["b.service"]["restarts"] == 0


def test_the_daemon_implementation_of_a_unit() -> None:
    lines = {
        7: [b"/usr/lib/jvm/bin/java", b"-Xmx1g", b"org.apache.spark.deploy.master.Master"],
        8: [b"/usr/bin/python3", b"-I", b"/opt/sparkd/current/bin/sparkd", b"worker"],
        9: [b"/usr/bin/java", b"org.apache.zookeeper.server.quorum.QuorumPeerMain"],
    }
    text = "".join(f"Id={pid}.service\nMainPID={pid}\n\n" for pid in (7, 8, 9, 0))
    units = cluster_probe.parse_units(text, lambda pid: lines.get(pid, []))
    assert [unit["daemons"] for unit in units.values()] == ["apache", "sparkd", "", ""]


def test_unresponsive_services_are_reported_without_failing() -> None:
    for answer in (
        cluster_probe.query_master("127.0.0.1", 9, 0.5),
        cluster_probe.query_worker("127.0.0.1", 9, 0.5),
        cluster_probe.query_zookeeper("127.0.0.1", 9, 0.5),
    ):
        assert answer["error"]


def test_the_event_log_directory_is_probed(tmp_path: Path) -> None:
    defaults, mark = tmp_path / "spark-defaults.conf", tmp_path / "mark"
    assert cluster_probe.probe_event_log_state(str(mark), str(defaults), 5) == {"here": False, "on": False}
    defaults.write_text("spark.master spark://a:7077\nspark.eventLog.enabled true\n")
    mark.touch()
    assert cluster_probe.probe_event_log_state(str(mark), str(defaults), 5) == {"here": True, "on": True}


def test_disabled_event_logs_are_not_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The same applies if spark-defaults.conf contains secrets and only Spark's group can read it."""
    defaults = tmp_path / "spark-defaults.conf"
    defaults.write_text("spark.eventLog.enabled false\n")
    assert cluster_probe.probe_event_log_state(str(defaults), str(defaults), 5) is None

    def refuse(*_: object, **__: object) -> str:
        raise PermissionError

    monkeypatch.setattr(Path, "read_text", refuse)
    assert cluster_probe.probe_event_log_state(str(defaults), str(defaults), 5) is None


def test_a_unit_is_outdated_if_a_file_that_it_names_has_changed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    settings, other = tmp_path / "settings", tmp_path / "other"
    settings.write_text("old")
    stamp = f"{unit.file_sha256(str(settings))}  {settings}\n{'0' * 64}  {other}\n"
    other.write_text("not named in the unit")
    files = {"/run/a/started-with": stamp, "/etc/systemd/system/a.service": f"ExecStartPre=sha256sum {settings}"}
    monkeypatch.setattr(unit, "read_text_or_empty", lambda path: files.get(path, ""))
    assert not unit.has_outdated_config("a.service") and not unit.has_outdated_config("b.service")
    settings.write_text("new")
    assert unit.has_outdated_config("a.service")


def test_an_updated_or_removed_java_is_reported_apart_from_the_configuration(tmp_path, monkeypatch):
    program = tmp_path / "java-17.0.1"
    program.write_text("old")
    java = tmp_path / "bin/java"
    java.parent.mkdir()
    java.symlink_to(program)
    files = {"/run/a/started-with": f"{unit.file_sha256(str(java))}  {java}\n", "/etc/systemd/system/a.service": f"sha256sum {java}"}
    monkeypatch.setattr(unit, "read_text_or_empty", lambda path: files.get(path, ""))
    assert not unit.has_replaced_java("a.service")
    program.write_text("new")
    assert unit.has_replaced_java("a.service") and not unit.has_outdated_config("a.service")
    program.unlink()
    assert unit.has_replaced_java("a.service")


def test_only_existing_directories_are_measured(tmp_path: Path) -> None:
    (disk,) = cluster_probe.measure_disks([f"{tmp_path}/missing", str(tmp_path)])
    assert disk["directory"] == str(tmp_path)
    assert 0 < disk["free_bytes"] <= disk["size_bytes"]
