"""Surveys of hosts, and a provisioner for a simulated host."""

import json
import os
import subprocess
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from support.preflight_samples import complete

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software import runtimes, survey
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import system
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.schema.results import VerdictResult
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.provision import Provisioner

LINES = {"3.5": {"java": [17]}, "4.3": {"java": [17, 21, 25]}}
PROGRAMS = ["sudo", "tar", "gzip", "ps", "ssh", "dbus"]
PYTHON_ARCHIVE = {"python_archive": "python.tar", "python_archive_checksum": "sha256:" + "a" * 64}
JAVA_ARCHIVE = {"java_archive": "java.tar", "java_archive_checksum": "sha256:" + "b" * 64}
UNPACKED = "/opt/spark-ha/python-aaaaaaaaaaaa/bin/python3"
DEBIAN_21, DEBIAN_25 = "/usr/lib/jvm/java-21-openjdk-amd64", "/usr/lib/jvm/java-25-openjdk-amd64"


def host(release: str, python3: str = "", **more: Any) -> dict[str, Any]:
    distribution, version = release.split()
    manager = {"debian": "apt-get", "ubuntu": "apt-get", "sles": "zypper"}.get(distribution, "dnf")
    found = survey.parse_survey("spark-ha|complete|1") or {}
    found |= {"distribution": distribution, "version": version, "machine": "x86_64", "systemd": "252", "glibc": "2.34"}
    found |= {"programs": [manager, *PROGRAMS], **more}
    found["pythons"] = {**({"/usr/bin/python3": [python3, ""]} if python3 else {}), **found["pythons"]}
    return found


def wanted(**variables: Any) -> dict[str, Any]:
    request: dict[str, Any] = runtimes.runtime_requirements({"spark_version": "4.3.0", **variables}.get, LINES)
    return request


def need(spark_python: str = survey.PYTHON_LINK, **variables: Any) -> dict[str, Any]:
    fixed = {"spark_version": "4.3.0", "java_home": "", "labelled": {}, "debian_sources": {}}
    return {**fixed, "runtimes": wanted(**variables), "spark_python": spark_python}


def problems(*surveys: dict[str, Any], required: Any = None, interpreter: str = "") -> list[Any]:
    probes = {f"h{number}": {"survey": found, "interpreter": interpreter} for number, found in enumerate(surveys)}
    return list(system.check_all_hosts(dict.fromkeys(probes, required or need()), probes))


def shell(command: str, directory: Path, **programs: str) -> subprocess.CompletedProcess[str]:
    """Run a command with shell scripts in place of the named programs."""
    (directory / "mocks").mkdir(exist_ok=True)
    for name, script in programs.items():
        path = directory / "mocks" / name.replace("_", "-")
        path.write_text(f"#!/bin/sh\n{script}\n")
        path.chmod(0o755)
    environment = {**os.environ, "PATH": f"{directory}/mocks:/usr/bin:/bin"}
    return subprocess.run(["/bin/sh", "-c", command], capture_output=True, text=True, check=False, env=environment)


class OldRocky(Provisioner):  # type: ignore[misc]
    """A host whose repository offers only python3.11."""

    def __init__(self, check_mode: bool = False, selected_python: str = "") -> None:
        self.error = "No match for argument in https://user:secret@mirror.example.com/"
        self.state = host("rocky 9", "3.9", programs=["dnf", "tar"])
        self.result: dict[str, Any] = {}
        self.installs: list[str] = []
        verdict = complete(VerdictResult, {"runtime_versions": json.dumps({"python": {"rocky": selected_python}, "java": {}})})
        super().__init__(SimpleNamespace(), {"inventory_hostname": "rocky", "__preflight_verdict": verdict}, self.result, check_mode)

    @property
    def host_survey(self) -> dict[str, Any]:
        return self.state

    def configured_interpreter(self) -> str:
        return ""

    def run_shell_command(self, command: str) -> tuple[int, str]:
        if " install " not in command:
            return 1, "package is not installed"
        self.installs.append(command.rpartition("install ")[2])
        if self.installs[-1] != "python3.11":
            return 1, self.error
        self.state["pythons"]["/usr/bin/python3.11"] = ["3.11", ""]
        return 0, ""


def cluster(*surveys):
    """Return the requirements and the probes of the hosts h0, h1 and so on."""
    probes = {f"h{number}": {"survey": found} for number, found in enumerate(surveys)}
    return dict.fromkeys(probes, need()), probes
