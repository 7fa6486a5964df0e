"""The entries of python_extra_versions, the retention of removed versions, and the repair of a moved Python."""

import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.sparkd_tree import MACHINES, PYTHONS
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software import python_extras, python_packages, python_relocation
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.python_extras import Retention
from ansible_collections.spark_ha.standalone.plugins.modules import python_environments

ARCHIVE = {"version": 3.12, "archive": "python.tar", "checksum": "a" * 64}


def test_numbers_and_repeated_versions_are_accepted() -> None:
    assert python_extras.listed_versions([3.14, "3.14", {"version": "3.11"}, ARCHIVE]) == ["3.11", "3.12", "3.14"]


@pytest.mark.parametrize(
    ("entries", "problem"),
    [
        ([3.10], "3.10 is not a supported"),
        (["3.12.4"], "3.12.4 is not a supported minor version"),
        (["https://user:password@mirror/python.tar"], ": A URL is not"),
        (["3.12", ARCHIVE], "listed twice"),
        ([{"version": "3.12", "url": "python.tar"}], r"keys \[version, url\]"),
        ([ARCHIVE | {"checksum": None}], "requires a valid checksum"),
        ([ARCHIVE | {"archive": ""}], "no archive"),
    ],
)
def test_invalid_entries(entries: list[object], problem: str) -> None:
    with pytest.raises(python_extras.EntryError, match=problem):
        python_extras.parse_entries(entries)


def test_each_supported_platform_has_its_own_default_archive() -> None:
    names = {extra.directory_name(machine) for extra in python_extras.parse_entries(PYTHONS) for machine in MACHINES}
    assert len(names) == len(PYTHONS) * len(MACHINES)


@pytest.mark.parametrize(
    ("active", "recorded", "programs", "expected"),
    [
        ([], None, [], None),
        (["new"], ["old"], [], None),
        (["old"], None, [], Retention("old was submitted before the version was removed", ["old"])),
        (["new", "old"], ["old"], [], Retention("old was submitted before the version was removed", ["old"])),
        (["app"], ["app"], [], Retention("sessions of the server on m may use it until you restart spark-connect on that host", ["app"])),
        (["app"], ["old"], [], None),
        (None, ["old"], [], Retention("no leader reported all active jobs", ["old"])),
        ([], [], ["python3"], Retention("python3 on w may use it", [])),
        (["old"], None, ["sparkd"], Retention("a worker still offers it", None)),
    ],
)
def test_retention(active: list[str] | None, recorded: list[str] | None, programs: list[str], expected: Retention | None) -> None:
    probes: dict[str, Any] = {
        "w": {"jobs": None, "extras": {"3.12": {"activated": 1, "retired_jobs": recorded, "programs": programs}}},
        "m": {"jobs": active, "applications": [{"id": "app", "name": "server on m"}], "extras": {}},
    }
    assert python_extras.find_retention_reason("3.12", probes, ["server on m"]) == expected


def test_a_failed_installation_is_not_kept_for_active_jobs() -> None:
    probe = {"jobs": ["old"], "applications": [], "extras": {"3.12": {"activated": 0, "retired_jobs": None, "programs": []}}}
    assert python_extras.find_retention_reason("3.12", {"m": probe}, []) is None


def test_only_the_recent_pythons_of_spark_3_5_need_setuptools() -> None:
    assert [python for python in ("", *PYTHONS) if python_packages.needs_setuptools(python, ["4.3.0", "3.5.9"])] == ["3.12", "3.13"]
    assert not python_packages.needs_setuptools("3.12", ["4.3.0"])


def test_an_interpreter_is_kept_for_its_link_its_environments_and_its_processes(tmp_path: Path) -> None:
    for link, name in ((python_extras.LINK, "python-a"), ("env-1/bin/python3", "python-b")):
        (tmp_path / name / "bin").mkdir(parents=True)
        (tmp_path / name / "bin/python3").touch()
        (tmp_path / link).parent.mkdir(parents=True)
        (tmp_path / link).symlink_to(tmp_path / name / "bin/python3")
    (tmp_path / "python-c").symlink_to(Path(sys.executable).resolve().parent)
    assert python_environments.unused_interpreters(tmp_path, ["python-a", "python-b", "python-c", "python-d"]) == ["python-d"]


def test_an_interpreter_is_kept_for_a_process_whose_executable_is_hidden(tmp_path: Path) -> None:
    process = tmp_path / "proc/17"
    process.mkdir(parents=True)
    (process / "maps").write_text(f"00400000-0041f000 r--p 00000000 00:30 893269 {tmp_path}/python-a/bin/python3.12\n")
    assert python_environments.unused_interpreters(tmp_path, ["python-a", "python-b"], process.parent) == ["python-b"]


def test_only_missing_data_needs_a_variable(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "Asia").mkdir()
    (tmp_path / "Asia/Tokyo").touch()
    (tmp_path / "1234abcd.0").touch()
    present = str(tmp_path)
    missing = str(tmp_path / "missing")
    monkeypatch.setattr(python_relocation, "ZONE_DIRECTORIES", (missing, present))
    monkeypatch.setattr(python_relocation, "CA_FILES", (missing,))
    assert python_relocation.required_environment_variables(missing, present, [missing, present]) == {}
    assert python_relocation.required_environment_variables(missing, missing, [missing]) == {"SSL_CERT_FILE": "", "PYTHONTZPATH": present}


def test_a_job_can_override_the_repaired_paths(tmp_path: Path) -> None:
    variables = {"SSL_CERT_FILE": "/host.pem", "PYTHONTZPATH": "/zones"}
    changes = [
        python_relocation.write_environment_pth_file(tmp_path / "paths.pth", variables, check_mode) for check_mode in (True, False, False)
    ]
    assert changes == [True, True, False]
    code = "import os, site; site.addsitedir('.'); print(os.environ['SSL_CERT_FILE'], os.environ['PYTHONTZPATH'])"
    output = subprocess.check_output([sys.executable, "-S", "-c", code], cwd=tmp_path, env={"SSL_CERT_FILE": "/job.pem"}, text=True)
    assert output == "/job.pem /zones\n"
