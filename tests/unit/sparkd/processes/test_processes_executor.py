"""Command lines of executors and DriverWrapper, selection of the Spark home, and scratch directories."""

from __future__ import annotations

import dataclasses
import errno
from pathlib import Path

import pytest
from support.daemons import spark_homes

from sparkd.config.files import parse_properties, split_argument_file
from sparkd.core.values import DriverDescription, ProcessRef
from sparkd.processes.control_dir import find_worker_directories
from sparkd.processes.disk import scratch
from sparkd.processes.disk.retention import remove_expired_directories
from sparkd.processes.files import Layout
from sparkd.processes.launching import java, launch
from sparkd.processes.launching.executor import JAR, build_executor_launch
from sparkd.processes.launching.homes import Homes, NoSuchSpark
from sparkd.processes.launching.launch import LaunchContext, LaunchError
from sparkd.rpc.spark import codec
from sparkd.rpc.spark.messages import Command
from sparkd.rpc.suid.lines import SparkVersions
from sparkd.shared import writes_jar
from sparkd.shared.secret_keys import REDACTION_KEY, build_redaction_pattern

REF = ProcessRef("executor", "app-1", 3)
COMMAND = Command(
    "Main",
    (
        "--worker-url",
        "{{WORKER_URL}}",
        "--executor-id",
        "{{EXECUTOR_ID}}",
        "{{HOSTNAME}}",
        "{{CORES}}",
        "{{RESOURCE_PROFILE_ID}}",
        "x{{CORES}}",
    ),
    {"SPARK_USER": "u", "JAVA_HOME": "/its/java", "LD_LIBRARY_PATH": "/its"},
    ("/its.jar",),
    ("/lib",),
    ("-Dlog=/tmp/{{APP_ID}}-{{EXECUTOR_ID}}.log", "-Dspark.ssl.keyPassword=a b", "-Dspark.authenticate.secret=never"),
)


@pytest.fixture
def place(tmp_path: Path) -> LaunchContext:
    home = spark_homes.spark_home(tmp_path / "spark", "4.3")
    base = {"PATH": "/bin", "LD_LIBRARY_PATH": "/base", "SPARKD_SECRET": "s"}
    return LaunchContext(
        "w1", str(home), "/opt/java", base, {"HADOOP_CONF_DIR": "/hc"}, private="/p", web_ui="http://w1:8081", masters="spark://h:7077"
    )


def test_executor_command_matches_spark(place: LaunchContext) -> None:
    plan = build_executor_launch(REF, 7, 2, 512, COMMAND, place, ("/d1", "/d2"))
    home = place.spark_home
    class_path = f"/its.jar:{home}/conf:{home}/jars/slf4j-api-2.0.17.jar:{home}/jars/*:/hc:{writes_jar.PATH}:{JAR}"
    assert plan.argv == (
        *("/its/java/bin/java", "-cp", class_path, "-Xmx512M"),
        *("@/p/java.options", "Main"),
        *("--worker-url", "{{WORKER_URL}}", "--executor-id", "3", "w1", "2", "7", "x{{CORES}}"),
    )
    plugin = '"-Dspark.plugins.defaultList=sparkd.CheckpointCheck,sparkd.FetchedFiles,sparkd.LostHosts"\n'
    plugin += '"-Dspark.metrics.conf.executor.source.sparkd.class=sparkd.InitialFiles"\n'
    plugin += '"-Dsparkd.writes.local-fs=sparkd.writes.ExclusiveLocalFs"\n'
    assert plan.worker_url and plan.files == {"java.options": plugin + '"-Dlog=/tmp/app-1-3.log"\n"-Dspark.ssl.keyPassword=a b"\n'}
    url = "http://w1:8081/logPage/?appId=app-1&executorId=3&logType="
    assert plan.environment == {
        "LOCAL_DIRS": "/d1,/d2",
        "PATH": "/bin",
        "HADOOP_CONF_DIR": "/hc",
        "SPARK_HOME": home,
        "JAVA_HOME": "/its/java",
        "SPARK_USER": "u",
        "LD_LIBRARY_PATH": "/lib:/its:/base",
        "SPARK_EXECUTOR_DIRS": "/d1:/d2",
        "SPARK_LAUNCH_WITH_SCALA": "0",
        "SPARK_LOG_URL_STDERR": url + "stderr",
        "SPARK_LOG_URL_STDOUT": url + "stdout",
    }


def test_application_environment_overrides_the_inherited_environment(place: LaunchContext) -> None:
    given = {"AWS_SECRET_ACCESS_KEY": "s", "OMP_NUM_THREADS": "2", "LD_PRELOAD": "/x.so", "NOTIFY_SOCKET": "/run/n"}
    command = dataclasses.replace(COMMAND, environment={"OMP_NUM_THREADS": "8"})
    environment = build_executor_launch(REF, 0, 1, 512, command, dataclasses.replace(place, base=place.base | given), ()).environment
    assert (environment["AWS_SECRET_ACCESS_KEY"], environment["OMP_NUM_THREADS"], environment["LD_PRELOAD"]) == ("s", "8", "/x.so")
    assert not {"NOTIFY_SOCKET", "SPARKD_SECRET"} & set(environment)


@pytest.mark.parametrize("line", ["3.5", "4.0"])
def test_a_recorded_application_becomes_an_executor(place: LaunchContext, line: str) -> None:
    command = codec.decode_app_description(spark_homes.application(line).payload, SparkVersions()).command
    argv = build_executor_launch(REF, 0, 1, 512, command, place, ()).argv
    assert argv[argv.index("org.apache.spark.executor.CoarseGrainedExecutorBackend") + 1 :][2:] == (
        *("--executor-id", "3", "--hostname", "w1", "--cores", "1", "--app-id", "app-1"),
        *("--worker-url", "{{WORKER_URL}}", "--resourceProfileId", "0"),
    )
    assert "--add-opens=java.base/java.lang=ALL-UNNAMED" in argv


def test_rpc_tls_is_rejected(place: LaunchContext) -> None:
    with pytest.raises(LaunchError, match="does not support"):
        build_executor_launch(REF, 0, 1, 512, dataclasses.replace(COMMAND, java_opts=("-Dspark.ssl.rpc.enabled=TRUE",)), place, ())


def test_executor_fails_without_spark(place: LaunchContext, tmp_path: Path) -> None:
    with pytest.raises(LaunchError, match="no Spark is installed"):
        build_executor_launch(REF, 0, 1, 512, COMMAND, dataclasses.replace(place, spark_home=""), ())
    with pytest.raises(LaunchError, match="cannot be read"):
        build_executor_launch(REF, 0, 1, 512, COMMAND, dataclasses.replace(place, spark_home=str(tmp_path / "none")), ())


def test_class_path_has_no_duplicates_and_slf4j_first_on_spark_4(tmp_path: Path) -> None:
    old = str(spark_homes.spark_home(tmp_path / "old", "3.5"))
    entries = ("/a.jar", "/a.jar:/b.jar", "")
    found = java.build_class_path(entries, str(tmp_path), old, {"SPARK_DIST_CLASSPATH": "/a.jar:/d", "YARN_CONF_DIR": str(tmp_path)})
    assert found == ["/a.jar", "/b.jar", f"{tmp_path}/", f"{old}/jars/*", "/d"]


def test_java_opts_file_is_parsed(tmp_path: Path) -> None:
    assert java.read_java_opts_file(tmp_path / "java-opts") == []
    (tmp_path / "java-opts").write_text("-Da=\"b c\" '-Dd=\\e'\n\n -Df=\\\"g ''\n")
    assert java.read_java_opts_file(tmp_path / "java-opts") == ["-Da=b c", "-Dd=\\e", '-Df="g', ""]
    (tmp_path / "java-opts").write_text("-Da='b")
    with pytest.raises(java.JavaError, match="quote"):
        java.read_java_opts_file(tmp_path / "java-opts")


def test_property_escapes() -> None:
    assert java.escape_property_text("a:b#c!\\é😀") == "a\\:b\\#c\\!\\\\\\u00e9\\ud83d\\ude00"


# DriverWrapper

DRIVER = ProcessRef("driver", "driver-1", 2)


def jvm(**other: object) -> DriverDescription:
    return DriverDescription("jvm", main_class="org.Main", arguments=("a", "{{CORES}}"), memory_mb=512, **other)  # type: ignore[arg-type]


def private(plan: launch.Launch) -> list[str]:
    return split_argument_file(plan.files["java.options"])


def test_properties_keep_their_order_around_a_users_argument_file() -> None:
    options = ["-Da=1", "-Xss1m", "@/own", "-Da=2", "-javaagent:a.jar=apiKey=hidden"]
    argv, files = java.build_argv_without_secrets("/no/java", options, ["Main"], "/p")
    assert argv == ["/no/java", "-Xss1m", "@/p/java.options", "@/own", "@/p/java.options.1", "Main"]
    assert files == {"java.options": '"-Da=1"\n', "java.options.1": '"-Da=2"\n"-javaagent:a.jar=apiKey=hidden"\n'}


@pytest.mark.parametrize("value", ["\0", "\ud800"])
def test_a_property_that_cannot_be_an_argument_is_rejected(place: LaunchContext, value: str) -> None:
    with pytest.raises(LaunchError, match="zero byte or an invalid Unicode character"):
        launch.build_driver_launch(DRIVER, jvm(properties={"spark.a": value}), place, "/d/app.jar")


def test_java_8_gets_no_argument_file_and_no_secret(tmp_path: Path) -> None:
    (tmp_path / "jre/lib").mkdir(parents=True)
    (tmp_path / "jre/lib/rt.jar").touch()
    command, options = f"{tmp_path}/bin/java", ["-Da=1", f"-D{REDACTION_KEY}={build_redaction_pattern({})}"]
    assert java.build_argv_without_secrets(command, options, ["Main"], "/p") == ([command, *options, "Main"], {})
    with pytest.raises(java.JavaError, match=r"^-Dmy.apiKey has a secret, but Java 8"):
        java.build_argv_without_secrets(command, ["-Dmy.apiKey=hidden"], ["Main"], "/p")


def test_the_jvm_of_a_python_driver_gets_its_properties_from_a_file(place: LaunchContext) -> None:
    key = "spark.driver.extraJavaOptions"
    plan = launch.build_driver_launch(DRIVER, DriverDescription("python", properties={key: "-Xss1m '-Da=b c'"}), place, "/d/job.py")
    assert parse_properties(plan.files["spark.properties"])[key] == f"-Xss1m @/p/java.options.{key}"
    assert plan.files[f"java.options.{key}"] == '"-Da=b c"\n'


def test_a_jvm_driver_runs_under_driver_wrapper(place: LaunchContext) -> None:
    properties = {"spark.app.name": "n", "spark.ssl.keyPassword": 'p "q"'}
    plan = launch.build_driver_launch(
        DRIVER, jvm(properties=properties, java_options=("-Xss1m",), class_path=("/x.jar",)), place, "/d/app.jar"
    )
    home, argv = place.spark_home, list(plan.argv)
    class_path = f"/x.jar:{home}/conf:{home}/jars/slf4j-api-2.0.17.jar:{home}/jars/*:/hc:{writes_jar.PATH}"
    assert argv[:4] == ["/opt/java/bin/java", "-cp", class_path, "-Xmx512M"]
    assert {"-Dspark.app.name=n", "-Dspark.master=spark://h:7077", "-Dspark.driver.host=w1"} < set(private(plan))
    assert "-Xss1m" in argv
    assert argv[-7:] == ["@/p/java.options", launch.WRAPPER, "{{WORKER_URL}}", "/d/app.jar", "org.Main", "a", "1"]
    assert plan.worker_url and not any(part.startswith("-D") for part in argv)
    assert '"-Dspark.ssl.keyPassword=p \\"q\\""' in plan.files["java.options"].splitlines()


def test_jvm_driver_without_spark_runs_its_main_class_directly(place: LaunchContext) -> None:
    alone = dataclasses.replace(place, spark_home="", java_home="")
    plan = launch.build_driver_launch(DRIVER, jvm(library_path=("/lib1", "/lib2"), properties={"k": "v"}), alone, "/d/app.jar")
    assert plan.argv[:4] == ("java", "-cp", "/d/app.jar", "-Xmx512M") and plan.argv[-3:] == ("org.Main", "a", "1")
    assert plan.environment["LD_LIBRARY_PATH"] == "/lib1:/lib2:/base" and not plan.worker_url
    assert "-Dk=v" in private(plan) and not any("spark.master" in part for part in private(plan))


def test_driver_submitted_over_spark_rpc_uses_its_own_command(place: LaunchContext) -> None:
    whole = {"SPARK_HOME": "/theirs", "SPARK_CONF_DIR": "/theirs/conf", "SPARK_LOCAL_IP": "1.2.3.4", "JAVA_HOME": "/no/such", "MINE": "1"}
    arguments = ("{{WORKER_URL}}", "{{USER_JAR}}", "org.Main", "{{CORES}}")
    command = Command(launch.WRAPPER, arguments, whole, java_opts=(launch.MODULE_OPTIONS[0], "-Dspark.master=spark://h:7077"))
    plan = launch.build_driver_launch(DRIVER, jvm(payload=b"x"), dataclasses.replace(place, java_home=""), "/d/app.jar", command)
    assert plan.argv[0] == "java"
    assert private(plan)[-3:] == [
        "-Dspark.master=spark://h:7077",
        "-Dspark.executorEnv.SPARKD_DRIVER_ID=driver-1",
        "-Dspark.executorEnv.SPARKD_ATTEMPT=2",
    ]
    assert plan.argv[-5:] == (launch.WRAPPER, "{{WORKER_URL}}", "/d/app.jar", "org.Main", "{{CORES}}")
    assert [[*plan.argv, *private(plan)].count(option) for option in launch.MODULE_OPTIONS] == [1] * len(launch.MODULE_OPTIONS)
    assert plan.environment["MINE"] == "1" and plan.environment["SPARK_HOME"] == place.spark_home
    assert not {"SPARK_CONF_DIR", "SPARK_LOCAL_IP", "JAVA_HOME"} & set(plan.environment)
    with pytest.raises(LaunchError, match="no Spark is installed"):
        launch.build_driver_launch(DRIVER, jvm(payload=b"x"), dataclasses.replace(place, spark_home=""), "/d/app.jar", command)


# Homes


def test_spark_home_is_selected_by_minor_version(tmp_path: Path) -> None:
    new, old = spark_homes.spark_home(tmp_path / "a", "4.3"), spark_homes.spark_home(tmp_path / "b", "3.5")
    homes = Homes((new, old, tmp_path / "none"))
    assert homes.minor_versions() == ("4.3", "3.5") and homes.home_paths() == (new, old)
    assert (homes.home_for_version(""), homes.home_for_version("4.3"), homes.home_for_version("3.5")) == (new, new, old)
    with pytest.raises(NoSuchSpark, match=r"no Spark 4\.0 .*installed: 4\.3, 3\.5"):
        homes.home_for_version("4.0")
    assert Homes(()).home_for_version("") is None and Homes(()).minor_versions() == ()
    with pytest.raises(NoSuchSpark, match="installed: none"):
        Homes(()).home_for_version("4.3")


def test_spark_home_symlink_is_resolved_once(tmp_path: Path) -> None:
    """An upgrade changes the link, but running processes must keep reading the files of their own version."""
    old, new = spark_homes.spark_home(tmp_path / "old", "4.3"), spark_homes.spark_home(tmp_path / "new", "4.3")
    link = tmp_path / "current"
    link.symlink_to(old)
    homes = Homes((link,))
    link.unlink()
    link.symlink_to(new)
    assert (homes.first, homes.home_for_version("4.3"), homes.home_paths()) == (old, old, (old,))


# Scratch directories


def layout_of(tmp_path: Path, *executors: int) -> Layout:
    layout = find_worker_directories(tmp_path / "work")
    layout.create_directories()
    for number in executors:
        layout.attempt_control_dir(ProcessRef("executor", "app-1", number)).mkdir(parents=True)
    return layout


def test_directories_that_cannot_be_removed_are_remembered(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    layout = find_worker_directories(tmp_path / "work")
    (layout.runs_dir / "app-1").mkdir(parents=True)
    (made,) = scratch.ensure_directories(layout, "app-1", [str(tmp_path / "disk")])

    def read_only(*_: object) -> None:
        raise OSError(errno.EROFS, "Read-only file system")

    with monkeypatch.context() as patched:
        patched.setattr(Path, "rename", read_only)
        scratch.remove_app_directories(layout, "app-1")
        assert Path(made).exists() and (layout.runs_dir / "app-1" / scratch.RECORD).exists()
    scratch.remove_app_directories(layout, "app-1")
    assert not Path(made).exists() and not (layout.runs_dir / "app-1").exists()


def test_executors_share_scratch_directories_until_the_application_finishes(tmp_path: Path) -> None:
    layout = layout_of(tmp_path, 0)
    (tmp_path / "file").touch()
    made = scratch.ensure_directories(layout, "app-1", (str(tmp_path / "fast"), str(tmp_path / "file"), str(tmp_path / "large")))
    assert [Path(path).parent.name for path in made] == ["fast", "large"]
    assert all(Path(path).stat().st_mode & 0o777 == 0o700 for path in made)
    assert scratch.ensure_directories(layout, "app-1", ("/elsewhere",)) == made
    scratch.remove_unused_directories(layout, ())
    assert all(Path(path).is_dir() for path in made)
    scratch.mark_application_finished(layout, "app-1")
    scratch.remove_unused_directories(layout, {"app-1"})
    assert scratch.is_application_finished(layout, "app-1") and all(Path(path).is_dir() for path in made)
    scratch.remove_unused_directories(layout, ())
    assert not any(Path(path).exists() for path in made) and (tmp_path / "fast").is_dir()
    assert not scratch.is_application_finished(layout, "app-1")


def test_scratch_defaults_to_the_application_directory_and_is_removed_with_its_logs(tmp_path: Path) -> None:
    layout = layout_of(tmp_path, 0)
    (made,) = scratch.ensure_directories(layout, "app-1", ())
    assert Path(made).parent == layout.root / "app-1"
    layout.process_work_dir("app-1", 0).mkdir()
    assert remove_expired_directories(layout, (), 0.0, 1e12) == 1
    scratch.remove_unused_directories(layout, ())
    assert not (layout.root / "app-1").exists() and list(layout.runs_dir.iterdir()) == []


def test_no_usable_scratch_root_raises(tmp_path: Path) -> None:
    layout = layout_of(tmp_path, 0)
    (tmp_path / "file").touch()
    with pytest.raises(OSError, match="file"):
        scratch.ensure_directories(layout, "app-1", (str(tmp_path / "file"),))


def test_a_damaged_record_removes_nothing(tmp_path: Path) -> None:
    layout = layout_of(tmp_path)
    (tmp_path / "precious").mkdir()
    (layout.runs_dir / "app-1").mkdir()
    for text in ("{", "[]", '{"directories": 1}', f'{{"directories": [1, "{tmp_path}/precious"]}}'):
        (layout.runs_dir / "app-1/local.json").write_text(text)
        scratch.remove_app_directories(layout, "app-1")
        assert (tmp_path / "precious").is_dir()
        (layout.runs_dir / "app-1").mkdir(exist_ok=True)
