"""host_verify with real shells and a miniature Spark. The current user stands in for both accounts."""

import os
import sys
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.verify import probe, rules
from ansible_collections.spark_ha.standalone.plugins.modules.host_verify import verify_installation


class Host:
    """A directory with Spark, Java, a configuration and a login profile."""

    def __init__(self, root: Path) -> None:
        self.root = root
        for name in ("spark", "old"):
            self.write(f"{name}/bin/spark-submit", "#!/bin/sh\n")
            self.write(f"{name}/bin/load-spark-env.sh", f'set -a; : "${{SPARK_CONF_DIR:={root}/conf}}"; . "$SPARK_CONF_DIR/spark-env.sh"\n')
            self.write(f"{name}/python/pyspark/__init__.py", "")
        for major in (8, 17, 21):
            self.write(f"java{major}/bin/java", f"#!/bin/sh\necho 'openjdk version \"{'1.8' if major == 8 else major}.0\"' >&2\n")
        self.write("conf/spark-env.sh", f': "${{JAVA_HOME:={root}/java17}}" "${{PYSPARK_PYTHON:={sys.executable}}}"\n')
        self.write("conf/spark-defaults.conf", "")
        self.write("conf/log4j2.properties", "")
        self.profile("")
        self.request = probe.Request("spark", f"{root}/spark", f"{root}/conf", [17, 21], [], "test-worker.service", [f"{root}/work", ""])

    def write(self, name: str, text: str) -> None:
        """Write an executable file."""
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)

    def profile(self, more: str) -> None:
        """Write a login profile that ends with ``more``."""
        start = f"echo Welcome; unset JAVA_HOME; export SPARK_HOME={self.root}/spark PATH=/usr/bin:/bin:{self.root}/spark/bin"
        self.write(".bash_profile", f"{start}\n{more}\n")

    def verify(self) -> dict[str, Any]:
        """Run the verification."""
        return dict(verify_installation(self.request, self.root / "record.json"))


@pytest.fixture
def host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Host:
    monkeypatch.setattr(probe, "find_account", lambda name: probe.Account(name, os.geteuid(), os.getegid(), (), str(tmp_path)))
    monkeypatch.setattr(probe, "unit_main_pid", lambda _: os.getpid())
    monkeypatch.setattr(probe, "_find_private_parent_dir", lambda _: "")
    monkeypatch.setattr(probe, "PAM_ENVIRONMENT", str(tmp_path / "environment"))
    return Host(tmp_path)


def test_a_host_is_verified_only_after_a_change(host: Host) -> None:
    assert host.verify() == {"verified": True, "problems": [], "warnings": []}
    assert not host.verify()["verified"]
    assert verify_installation(host.request, host.root / "record.json", repeat=True)["verified"]
    host.write("conf/extra.xml", "")
    assert host.verify()["verified"]
    assert not list(host.root.rglob(".spark-ha-verify*"))


def test_a_failed_host_is_verified_again(host: Host) -> None:
    host.write("spark/python/pyspark/__init__.py", "raise ImportError('needs a newer Python')")
    for _ in range(2):
        assert "cannot import pyspark" in host.verify()["problems"][0]
    host.write("spark/python/pyspark/__init__.py", "")
    assert host.verify() == {"verified": True, "problems": [], "warnings": []}


@pytest.mark.parametrize(
    ("line", "kind", "text"),
    [
        ("export SPARK_HOME=~/old", "problems", "old instead of"),
        ("PATH=/usr/bin:/bin", "problems", "spark-submit is not found"),
        ("export SPARK_CONF_DIR=~/old", "problems", "Spark reads"),
        ("export JAVA_HOME=~/java8", "problems", "uses Java 8"),
        ("export JAVA_HOME=~/missing", "problems", "does not run"),
        ("export PYSPARK_PYTHON=/missing/python", "problems", "cannot import pyspark"),
        ("exit", "problems", "did not load"),
        ("export JAVA_HOME=~/java21", "warnings", "uses Java 21"),
        ("PATH=~/old/bin:$PATH", "warnings", "precedes"),
    ],
)
def test_login_profiles_that_shadow_the_installation(host: Host, line: str, kind: str, text: str) -> None:
    host.profile(line)
    result = host.verify()
    assert text in result[kind][0] and bool(result["problems"]) == (kind == "problems")


def test_variables_from_pam_are_part_of_the_login(host: Host) -> None:
    host.write("environment", f'# A comment.\nSPARK_CONF_DIR="{host.root}/old"\n')
    assert f"Spark reads {host.root}/old instead" in host.verify()["problems"][0]


def test_a_python_inside_an_application_archive_is_not_tested(host: Host) -> None:
    host.write("conf/spark-defaults.conf", "spark.pyspark.python ./environment/bin/python\n")
    assert not host.verify()["problems"]


def test_unreadable_configuration_fails(host: Host) -> None:
    (host.root / "conf/log4j2.properties").unlink()
    assert "cannot read" in host.verify()["problems"][0]


def test_a_copy_of_the_configuration_without_secrets_is_accepted(host: Host) -> None:
    host.write("conf/without-secrets/spark-env.sh", (host.root / "conf/spark-env.sh").read_text() + "echo a warning >&2\n")
    host.profile("export SPARK_CONF_DIR=~/conf/without-secrets")
    assert not host.verify()["problems"]


def test_only_files_of_the_spark_group_count_as_protected() -> None:
    assert rules.is_restricted_to_spark_group(0o100640, 7, 7)
    assert not rules.is_restricted_to_spark_group(0o100600, 7, 7) and not rules.is_restricted_to_spark_group(0o100640, 0, 7)


def test_an_unwritable_directory_fails(host: Host) -> None:
    host.write("a file", "")
    host.request = replace(host.request, directories=[f"{host.root}/a file/work"])
    [problem] = host.verify()["problems"]
    assert problem.startswith(f"The worker cannot write to {host.root}/a file/work: Not a directory")


def test_the_verification_is_repeated_while_the_worker_is_stopped(host: Host, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(probe, "unit_main_pid", lambda _: 0)
    assert "outside the sandbox" in host.verify()["warnings"][0]
    assert host.verify()["verified"]


def test_directories_from_the_configuration_files_are_included() -> None:
    defaults = rules.parse_spark_defaults("spark.eventLog.enabled true\nspark.eventLog.dir file:///logs\n")
    assert rules.worker_directories(["/work", ""], {"SPARK_LOCAL_DIRS": "/a,/b"}, defaults) == ["/work", "/a", "/b", "/logs"]
    assert not rules.worker_directories([], {}, defaults | {"spark.eventLog.dir": "hdfs://h/logs"})


@pytest.mark.parametrize(
    ("worker", "connect", "kind"), [("w.service", "", "problems"), ("", "c.service", "problems"), ("", "", "warnings")]
)
def test_the_warehouse_needs_the_marker_of_another_host(host: Host, worker: str, connect: str, kind: str) -> None:
    host.request = replace(host.request, worker_unit=worker, connect_unit=connect, warehouse=f"{host.root}/tables", warehouse_peer="b")
    host.write("tables/.spark-ha-shared-a", "")
    result = host.verify()
    assert "is not shared with b" in result[kind][0] and bool(result["problems"]) == (kind == "problems")
    host.write("tables/.spark-ha-shared-b", "")
    assert host.verify() == {"verified": True, "problems": [], "warnings": []}
    assert not host.verify()["verified"]
    (host.root / "tables").rename(host.root / "unmounted")
    (host.root / "tables").mkdir()
    assert host.verify()[kind]


def test_the_jobs_of_separate_users_must_be_able_to_create_tables(host: Host) -> None:
    host.write("a file", "")
    host.request = replace(host.request, job_user="spark-ha", warehouse=f"{host.root}/a file/tables")
    assert [problem.partition(" in ")[0] for problem in host.verify()["problems"]] == ["spark-ha cannot create tables"]


def test_both_services_must_be_able_to_write_to_the_warehouse(host: Host) -> None:
    host.write("a file", "")
    host.request = replace(host.request, connect_unit="c.service", warehouse=f"{host.root}/a file/tables")
    assert [problem.partition(" cannot write")[0] for problem in host.verify()["problems"]] == ["The worker", "The Connect server"]


@pytest.mark.parametrize(
    ("mode", "parent_mode", "has_marker", "finding"),
    [
        (0o3770, 0o755, True, "tables has the uid 995, the gid 995 and the mode 3770, but spark has the uid 994"),
        (0o755, 0o755, True, "tables has the uid 995, the gid 995 and the mode 0755"),
        (0o3777, 0o750, True, "mount has the uid 995, the gid 995 and the mode 0750"),
        (0o3770, 0o755, False, "is not shared with b"),
    ],
)
def test_wrong_ownership_is_not_reported_as_a_missing_mount(other_users, public_directory, mode, parent_mode, has_marker, finding):
    warehouse = public_directory / "mount/tables"
    warehouse.mkdir(parents=True)
    if has_marker:
        (warehouse / ".spark-ha-shared-b").touch()
    for directory, directory_mode in ((warehouse, mode), (warehouse.parent, parent_mode)):
        os.chown(directory, 995, 995)
        directory.chmod(directory_mode)
    request = probe.Request("spark", "", str(public_directory), worker_unit="w.service", warehouse=str(warehouse), warehouse_peer="b")
    verification = probe.Verification(request)
    assert not verification._verify_warehouse_is_usable(probe.Account("spark", 994, 994, (), "/"))
    (problem,) = verification.found.problems
    assert finding in problem
