"""Tests that the sandboxes of the units that run jobs allow what jobs need."""

import re

import pytest
from support import project


@pytest.mark.parametrize("daemons", ["sparkd", "apache"])
def test_worker_unit_does_not_block_gpus(daemons: str) -> None:
    """In some systemd versions, each of these settings restricts a service to pseudo-devices such as /dev/null."""
    text = (project.ROOT / f"templates/systemd/spark-worker.{daemons}.service.j2").read_text()
    assert not re.findall(r"^(?:PrivateDevices|ProtectClock|DevicePolicy|DeviceAllow)=.*", text, re.MULTILINE)
    assert "\nCapabilityBoundingSet=\n" in text and "\nNoNewPrivileges=true\n" in text


@pytest.mark.parametrize("unit", ["spark-worker.sparkd", "spark-worker.apache", "spark-connect"])
def test_jobs_can_write_below_a_setgid_directory(unit: str) -> None:
    """RestrictSUIDSGID rejects the chmod that Hadoop runs on each new directory, for example in the warehouse."""
    assert "\nRestrictSUIDSGID=" not in (project.ROOT / f"templates/systemd/{unit}.service.j2").read_text()


def test_the_launcher_repeats_the_sandbox_and_limits_of_the_worker() -> None:
    worker, job = (
        set(re.findall(r"(?m)^(?:Protect|Restrict|Private|Device|NoNew|Limit|Tasks|OOM|ReadWrite)\w*=.*", path.read_text()))
        for path in (project.ROOT / f"templates/systemd/spark-{name}.service.j2" for name in ("worker.sparkd", "launcher@"))
    )
    assert worker - job == {"PrivateTmp=no", "ProtectControlGroups=true", "OOMScoreAdjust=-500"}
    assert job - worker == {"ProtectProc=invisible", "TasksMax=25%"}
