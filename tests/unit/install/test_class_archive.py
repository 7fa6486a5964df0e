"""The build and the selection of the class data archive, with scripts in place of Java and Spark."""

import getpass
import json
import os
import pwd
import shutil
import subprocess
import sys
import tempfile
import zipfile
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from ansible.module_utils.testing import patch_module_args
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import archive_build
from ansible_collections.spark_ha.standalone.plugins.modules import class_archives
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.rules import Cluster, Host, evaluate_health
from sparkd.processes.launching import java
from sparkd.rpc.spark.messages import Command
from sparkd.shared import class_archive

HOOK = ROOT / "templates/class_archive.sh"
SUBMIT = "org.apache.spark.deploy.SparkSubmit"
FLAGS = ["-XX:+VerifySharedSpaces", "-XX:+UnlockDiagnosticVMOptions", "-XX:ArchiveRelocationMode=0", "-Xlog:cds*=off"]
#: The archive is a copy of the class list. Without -Xshare:dump, the script prints its arguments.
JAVA = '#!/bin/sh\ncase $* in *-Xshare:dump*) cp classes new.jsa ;; *) printf "%s\\0" "$@" ;; esac\n'
TRAINING = '#!/bin/sh\nprintf "uid/$(id -u) id: 1\\nEvil id: 2 super: 1 source: /tmp/evil.jar\\n" >../loaded\n'


def write(path: Path, text: str = "") -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


@dataclass
class Installation:
    root: Path

    def __post_init__(self) -> None:
        self.home, self.java, self.conf = (str(self.root / name) for name in ("spark", "jdk/bin/java", "conf"))
        self.jars = f"{self.home}/jars/*"
        self.archived = f"{self.home}/class-archive/conf.jar:{self.jars}:{self.conf}/"

    def build(self, user: str = "") -> Path:
        archive_build.build_class_archive(self.java, self.home, self.conf, "python3", user or getpass.getuser())
        return class_archive.archive_path(self.java, self.home, self.conf)

    def argv(self, *options: str, class_path: tuple[str, ...] = (), memory_mb: int = 512, **environment: str) -> list[str]:
        """Return the command line that the worker builds."""
        environment = {"JAVA_HOME": str(self.root / "jdk"), "SPARK_CONF_DIR": self.conf} | environment
        command = Command("Main", (), class_path_entries=class_path, java_opts=options)
        return java.build_command_line(command, memory_mb, self.home, environment, "/private")[0]

    def is_unchanged(self, argv: list[str]) -> bool:
        return argv[1] == "-cp" and argv[2].endswith(f"{self.conf}/:{self.jars}")


@pytest.fixture
def host(public_directory: Path) -> Installation:
    files = {"jdk/bin/java": JAVA, "jdk/lib/modules": "", "jdk/lib/server/libjvm.so": "", "conf/log4j2.properties": ""}
    for path, text in (files | {"spark/bin/spark-submit": TRAINING, "spark/jars/spark-core_2.12-3.5.9.jar": ""}).items():
        write(public_directory / path, text)
    return Installation(public_directory)


def test_the_archive_is_added_before_the_users_options(host: Installation) -> None:
    assert host.is_unchanged(host.argv())
    archive = host.build()
    class_path = f"{host.archived}:/hadoop"
    expected = [f"-XX:SharedArchiveFile={archive}", *FLAGS, "-cp", class_path, "-Xmx512M", "-Xlog:gc", "Main"]
    assert host.argv("-Xlog:gc", HADOOP_CONF_DIR="/hadoop")[1:] == expected


@pytest.mark.parametrize(
    "option",
    [
        "-Xshare:on",
        "-XX:SharedArchiveFile=own.jsa",
        "-Djava.system.class.loader=Own",
        "@options",
        "-XX:+UseZGC",
        "-XX:+UseCompactObjectHeaders",
        "-Xmx32g",
    ],
)
def test_an_incompatible_option_turns_the_archive_off(host: Installation, option: str) -> None:
    host.build()
    assert host.is_unchanged(host.argv(option))
    assert host.is_unchanged(host.argv(JAVA_TOOL_OPTIONS=f"-ea {option}"))


def test_a_users_class_path_or_a_large_heap_turns_the_archive_off(host: Installation) -> None:
    host.build()
    assert host.argv(class_path=("/user.jar",))[1:3] == ["-cp", f"/user.jar:{host.conf}/:{host.jars}"]
    assert [host.is_unchanged(host.argv(memory_mb=gib * 1024)) for gib in (31, 32)] == [False, True]


def test_another_configuration_directory_or_a_class_in_it_turns_the_archive_off(host: Installation) -> None:
    host.build()
    (host.root / "link").symlink_to(host.conf)
    assert host.argv(SPARK_CONF_DIR=f"{host.root}/link")[2:6] == FLAGS
    assert host.argv(SPARK_CONF_DIR=str(host.root))[1:3] == ["-cp", f"{host.root}/:{host.jars}"]
    write(Path(host.conf, "org/apache/spark/SparkEnv.class"))
    assert host.is_unchanged(host.argv())


@pytest.mark.parametrize("name", ["JAVA_HOME", "SPARK_CONF_DIR", "PATH", "class path", "UNRELATED"])
def test_the_worker_accesses_no_path_that_a_separate_user_chose(host: Installation, name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    selections = []
    monkeypatch.setattr(class_archive, "add_archive_options", lambda _, options, *__: selections.append(options) or options)
    command = Command("Main", (), class_path_entries=("/chosen",) if name == "class path" else ())
    trusted = {"SPARK_CONF_DIR": host.conf}
    java.build_command_line(command, 512, host.home, trusted | {name: "/chosen"}, "/private", trusted)
    assert bool(selections) == (name == "UNRELATED")


def test_the_first_jar_lists_the_configuration_and_spark_4s_logging_jar(host: Installation) -> None:
    for name in ("spark-core_2.13-4.3.0.jar", "slf4j-api-2.jar"):
        write(Path(host.home, "jars", name))
    host.build()
    with zipfile.ZipFile(Path(host.home, class_archive.FIRST_JAR)) as jar:
        manifest = jar.read("META-INF/MANIFEST.MF").decode().replace("\n ", "")
    assert manifest.endswith(f"\nClass-Path: file://{host.conf}/ file://{host.home}/jars/slf4j-api-2.jar\n")
    assert host.argv()[6:8] == ["-cp", host.archived]


def test_an_archive_that_java_rejects_is_not_installed(host: Installation) -> None:
    write(Path(host.java), JAVA + "case $* in *-Xshare:on*) exit 1 ;; esac\n")
    with pytest.raises(archive_build.BuildError, match="-Xshare:on"):
        host.build()
    assert host.is_unchanged(host.argv())


@pytest.mark.parametrize("changed", ["jdk/lib/modules", "jdk/lib/server/libjvm.so", "spark/jars/new.jar"])
def test_a_stale_archive_is_unused_and_is_replaced(host: Installation, changed: str) -> None:
    assert not class_archive.is_archive_stale(host.home)
    old = host.build()
    assert not class_archive.is_archive_stale(host.home)
    write(host.root / changed, "new")
    assert class_archive.is_archive_stale(host.home) and host.is_unchanged(host.argv())
    new = host.build()
    assert new != old and {path.name for path in new.parent.iterdir()} == {new.name, "conf.jar", "built-with.json"}
    assert not class_archive.is_archive_stale(host.home)


def test_the_status_warns_about_a_stale_archive() -> None:
    hosts = [Host(name, frozenset({"spark_workers"}), {"address": name, "stale_archive": name == "old"}) for name in ("old", "new")]
    warnings = evaluate_health(Cluster("lab", "sparkd", "4.3.0", "NONE", "spark://a:7077"), hosts)["warnings"]
    assert [text.partition(",")[0] for text in warnings if "class data archive" in text] == ["jobs start more slowly on old"]


def test_the_training_job_is_unprivileged_and_supplies_only_class_names(other_users, host: Installation) -> None:
    os.umask(0o077)
    archive = host.build("nobody")
    assert archive.read_text() == f"uid/{pwd.getpwnam('nobody').pw_uid} id: 1\n"
    states = [path.stat() for path in (archive.parent, *archive.parent.iterdir())]
    assert [(state.st_uid, state.st_mode & 0o777) for state in states] == [(0, 0o755), *[(0, 0o444)] * 3]


@pytest.fixture
def warnings(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    texts: list[str] = []
    monkeypatch.setattr(class_archives.AnsibleModule, "warn", lambda _, text: texts.append(text))
    return texts


@pytest.fixture
def changed(host: Installation, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> Callable[..., bool]:
    """A function that runs the module, and returns whether it reported a change."""
    monkeypatch.setattr(archive_build, "LOCK_FILE", str(host.root / "lock"))

    def run_module(**more: Any) -> bool:
        arguments = {"homes": [host.home], "java_home": str(host.root / "jdk"), "python": "python3", "conf_dir": host.conf}
        with patch_module_args(arguments | more), pytest.raises(SystemExit) as ended:
            class_archives.main()
        assert ended.value.code == 0
        return bool(json.loads(capsys.readouterr().out)["changed"])

    return run_module


# Other tests have left threads in this process. The module's own process has none.
@pytest.mark.filterwarnings("ignore:This process .* is multi-threaded:DeprecationWarning")
@pytest.mark.parametrize("succeeds", [True, False])
def test_the_next_call_waits_for_a_background_build_and_reports_its_failure(
    host: Installation, changed: Callable[..., bool], warnings: list[str], succeeds: bool
) -> None:
    gate = host.root / "gate"
    training = TRAINING if succeeds else "echo OutOfMemoryError >&2; exit 3"
    write(Path(host.home, "bin/spark-submit"), f"#!/bin/sh\nuntil test -e {gate}; do sleep 0.05; done\n{training}")
    assert changed(wait=False)
    assert changed(wait=False)  # The run after an interruption does not wait here either.
    assert not class_archive.has_current_archive(host.java, host.home, host.conf)
    gate.touch()
    assert not changed()
    assert class_archive.has_current_archive(host.java, host.home, host.conf) == succeeds
    assert ["exited with code 3: OutOfMemoryError" in text for text in warnings] == ([] if succeeds else [True])


def test_the_module_builds_once_and_only_warns_about_problems(
    host: Installation, changed: Callable[..., bool], warnings: list[str]
) -> None:
    assert [changed(_ansible_check_mode=True), changed(), changed(), changed(_ansible_check_mode=True)] == [True, True, False, False]
    assert changed(_ansible_check_mode=True, changed_paths=[f"{host.home}/jars/extra.jar"])
    assert not warnings
    write(Path(host.home, "jars/extra.jar"))
    write(Path(host.home, "bin/spark-submit"), "#!/bin/sh\necho OutOfMemoryError >&2\nexit 3\n")
    assert not changed() and "the training job exited with code 3: OutOfMemoryError" in warnings[0]
    assert len(list(Path(host.home, class_archive.DIRECTORY).iterdir())) == 3 and class_archive.is_archive_stale(host.home)


def through_hook(host: Installation, *arguments: str, script: str = "spark/bin/spark-class", python: str = sys.executable) -> list[str]:
    """Return the arguments that Java gets from a script that ends like Spark's spark-class."""
    with tempfile.TemporaryDirectory(dir=host.root) as name:
        Path(name, "python3").symlink_to(python)
        shutil.copy(class_archive.__file__, name)
        write(host.root / script, '#!/usr/bin/env bash\nset -u\nexec "$@"\n')
        environment = {"PATH": os.environ["PATH"], "SPARK_HOME": host.home, "BASH_ENV": shutil.copy(HOOK, name)}
        done = subprocess.run([host.root / script, host.java, *arguments], env=environment, capture_output=True, check=True)
    assert done.stderr == b""
    return [os.fsdecode(word) for word in done.stdout.split(b"\0")[:-1]]


def test_the_hook_changes_only_the_options_of_spark_submits_jvm(host: Installation) -> None:
    archive, options = host.build(), ["-cp", f"{host.conf}/:{host.jars}"]
    rest = [SUBMIT, "", "a b\n'$x*", "\udcff", "-Xshare:off", "-cp", ""]
    expected = [f"-XX:SharedArchiveFile={archive}", *FLAGS, "-cp", host.archived, *rest]
    assert through_hook(host, *options, *rest) == expected
    assert through_hook(host, *options, *rest, script="other/spark-class") == [*options, *rest]
    assert through_hook(host, *options, *rest, python="/missing") == [*options, *rest]
    assert through_hook(host, *options, "org.apache.spark.deploy.master.Master")[:2] == options


@pytest.mark.parametrize(("content", "used"), [('"-Da=b"', True), ('"-Djava.system.class.loader=Own"', False)])
def test_the_hook_reads_argument_files(host: Installation, content: str, used: bool) -> None:
    host.build()
    write(host.root / "options", content)
    assert ("-Xlog:cds*=off" in through_hook(host, "-cp", f"{host.conf}/:{host.jars}", f"@{host.root}/options", SUBMIT)) == used
