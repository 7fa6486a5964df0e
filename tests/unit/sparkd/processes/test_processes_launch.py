"""The command line and environment of drivers, and the restart decisions for supervised drivers."""

from __future__ import annotations

import asyncio
import dataclasses
import subprocess
import sys
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sparkd.core.values import DriverDescription, ProcessRef, ProcessReport
from sparkd.processes.active_process import ActiveProcess
from sparkd.processes.files import Layout
from sparkd.processes.launching import launch
from sparkd.processes.launching.launch import LaunchContext, LaunchError
from sparkd.processes.prepare import Preparer
from sparkd.processes.supervise import Exit, FinalState, Restart, decide_restart
from sparkd.settings import WorkerSettings
from sparkd.shared import writes_jar

REF = ProcessRef("driver", "driver-2026-0001", 2)
PLACE = LaunchContext(
    "w1",
    spark_home="/opt/spark",
    java_home="/opt/java",
    base={"PATH": "/bin", "NOTIFY_SOCKET": "/run/x", "SPARKD_SECRET": "s", "LC_ALL": "C"},
    environment={"SPARK_LOCAL_DIRS": "/fast"},
    py4j="/opt/spark/python/lib/py4j-1-src.zip",
    private="/work/.sparkd/run/d/d2",
    local_dirs="/work/d/2/local",
)


def jvm(**other: object) -> DriverDescription:
    return DriverDescription("jvm", main_class="org.Main", arguments=("a", "{{CORES}}"), memory_mb=512, **other)  # type: ignore[arg-type]


def test_a_commands_placeholders_are_filled() -> None:
    argv = ("run", "{{DRIVER_ID}}", "{{ATTEMPT}}/{{WORKER_HOST}}", "{{CORES}}:{{MEMORY}}", "{{UNKNOWN}}", "{{driver_id}}")
    plan = launch.build_driver_launch(REF, DriverDescription("command", argv=argv, cores=3, memory_mb=7), PLACE, "")
    assert plan.argv == ("run", "driver-2026-0001", "2/w1", "3:7", "{{UNKNOWN}}", "{{driver_id}}")


def test_environment_includes_submission_and_spark_variables_but_not_daemon_variables() -> None:
    description = DriverDescription("command", argv=("x",), environment={"MINE": "1", "SPARK_HOME": "/wrong", "SPARK_DRIVER_ID": "wrong"})
    environment = launch.build_driver_launch(REF, description, PLACE, "").environment
    assert environment == {
        "BASH_ENV": "/work/.sparkd/run/d/d2/submit-args.sh",
        "PATH": "/bin:/opt/spark/bin",
        "LC_ALL": "C",
        "MINE": "1",
        "SPARK_HOME": "/opt/spark",
        "JAVA_HOME": "/opt/java",
        "SPARK_LOCAL_DIRS": "/fast",
        "SPARK_DRIVER_ID": "driver-2026-0001",
        "SPARKD_ATTEMPT": "2",
        "SPARK_DIST_CLASSPATH": writes_jar.PATH,
        "PYTHONPATH": launch.PYTHON_SITE,
    }


def test_driver_receives_its_log_urls() -> None:
    place = dataclasses.replace(PLACE, web_ui="http://w1:8081")
    environment = launch.build_driver_launch(REF, DriverDescription("command", argv=("x",)), place, "").environment
    assert environment["SPARK_DRIVER_LOG_URL_STDERR"] == f"http://w1:8081/logPage/?driverId={REF.owner}&attempt=2&logType=stderr"
    assert environment["SPARK_DRIVER_LOG_URL_STDOUT"].endswith("&logType=stdout")


def test_driver_local_dir_overrides_the_worker_default() -> None:
    place = dataclasses.replace(PLACE, environment={})
    plain = launch.build_driver_launch(REF, DriverDescription("python"), place, "/d/job.py").environment
    assert plain["SPARK_LOCAL_DIRS"] == PLACE.local_dirs
    for own in (DriverDescription("python", properties={"spark.local.dir": "/big"}), jvm(java_options=("-Dspark.local.dir=/big",))):
        assert (
            "SPARK_LOCAL_DIRS"
            not in launch.build_driver_launch(REF, own, dataclasses.replace(place, spark_home=""), "/d/job.py").environment
        )


def test_submitted_java_home_is_used_if_it_exists(tmp_path: Path) -> None:
    java = tmp_path / "bin/java"
    java.parent.mkdir()
    java.touch(mode=0o755)
    for theirs, expected in ((str(tmp_path), str(tmp_path)), ("/no/such", "/opt/java")):
        description = DriverDescription("command", argv=("x",), environment={"JAVA_HOME": theirs})
        assert launch.build_driver_launch(REF, description, PLACE, "").environment["JAVA_HOME"] == expected


def test_python_path_excludes_other_spark_versions() -> None:
    given = {"PYTHONPATH": "/opt/spark-3.5/python:/opt/spark-3.5/python/lib/py4j-0-src.zip:/srv/lib:/opt/spark-3.5.9/x", "PATH": "/bin"}
    place = dataclasses.replace(PLACE, environment=given, other_homes=("/opt/spark-3.5",))
    found = launch.build_driver_launch(REF, DriverDescription("python"), place, "/d/job.py").environment["PYTHONPATH"]
    assert found == f"{launch.PYTHON_SITE}:/opt/spark/python:{PLACE.py4j}:/srv/lib:/opt/spark-3.5.9/x"


def test_a_python_driver_gets_properties_by_a_private_file() -> None:
    properties = {"spark.pyspark.python": "/usr/bin/python3.11", "spark.x": "a=b c\n", "spark.submit.deployMode": "cluster", "other": "no"}
    description = DriverDescription("python", arguments=("1",), properties=properties, memory_mb=300)
    plan = launch.build_driver_launch(REF, description, dataclasses.replace(PLACE, masters="spark://h1:7077,h2:7077"), "/d/job.py")
    assert plan.argv == ("/usr/bin/python3.11", "/d/job.py", "1")
    assert plan.environment["PYTHONPATH"] == f"{launch.PYTHON_SITE}:/opt/spark/python:/opt/spark/python/lib/py4j-1-src.zip"
    assert plan.environment["PYSPARK_SUBMIT_ARGS"] == "--properties-file /work/.sparkd/run/d/d2/spark.properties pyspark-shell"
    lines = plan.files["spark.properties"].splitlines()
    assert "spark.driver.memory=300m" in lines and "spark.x=a\\=b\\ c\\n" in lines and "spark.submit.deployMode=client" in lines
    assert not any(line.startswith("other") for line in lines)
    assert "spark.master=spark\\://h1\\:7077,h2\\:7077" in lines and "spark.driver.host=w1" in lines


@pytest.mark.parametrize(
    ("properties", "variables", "driver_python", "executor_python"),
    [
        ({}, {}, "host", "host"),
        ({}, {"PYSPARK_PYTHON": "job"}, "job", "job"),
        ({}, {"PYSPARK_DRIVER_PYTHON": "driver"}, "driver", "host"),
        ({}, {"PYSPARK_PYTHON": "job", "PYSPARK_DRIVER_PYTHON": "driver"}, "driver", "job"),
        ({"spark.pyspark.python": "job"}, {}, "job", "job"),
        ({"spark.pyspark.python": ""}, {}, "host", "host"),
        ({"spark.pyspark.python": "job"}, {"PYSPARK_PYTHON": "other", "PYSPARK_DRIVER_PYTHON": "other"}, "job", "job"),
        ({"spark.pyspark.driver.python": "driver"}, {"PYSPARK_DRIVER_PYTHON": "other"}, "driver", "host"),
        ({"spark.pyspark.driver.python": "driver", "spark.pyspark.python": "job"}, {}, "driver", "job"),
    ],
)
def test_python_is_selected_as_in_sparks_python_runner(
    properties: dict[str, str], variables: dict[str, str], driver_python: str, executor_python: str
) -> None:
    place = dataclasses.replace(PLACE, environment={"PYSPARK_PYTHON": "host"})
    plan = launch.build_driver_launch(REF, DriverDescription("python", properties=properties, environment=variables), place, "/d/job.py")
    assert (plan.argv[0], plan.environment["PYSPARK_PYTHON"]) == (driver_python, executor_python)


def test_executors_use_the_drivers_python_if_no_setting_selects_another() -> None:
    description = DriverDescription("python", properties={"spark.pyspark.driver.python": "driver"})
    assert launch.build_driver_launch(REF, description, PLACE, "/d/job.py").environment["PYSPARK_PYTHON"] == "driver"


def test_submitted_master_and_driver_host_override_the_defaults() -> None:
    place = dataclasses.replace(PLACE, masters="spark://h1:7077")
    properties = {"spark.master": "local[2]", "spark.driver.host": "10.0.0.9"}
    text = launch.build_driver_launch(REF, DriverDescription("python", properties=properties), place, "/d/job.py").files["spark.properties"]
    assert "spark.master=local[2]\n" in text and "spark.driver.host=10.0.0.9\n" in text
    named = DriverDescription("python", environment={"SPARK_LOCAL_IP": "10.0.0.8"})
    assert "spark.driver.host" not in launch.build_driver_launch(REF, named, place, "/d/job.py").files["spark.properties"]


@pytest.mark.parametrize(
    ("description", "why"),
    [
        (DriverDescription("command"), "empty"),
        (DriverDescription("command", argv=("a\0b",)), "zero byte"),
        (DriverDescription("command", argv=("a",), environment={"X": "secret\0"}), "'X'"),
        (DriverDescription("jvm"), "no main class"),
        (DriverDescription("python"), "no Python program"),
    ],
)
def test_invalid_submissions_raise_launch_errors(description: DriverDescription, why: str) -> None:
    with pytest.raises(LaunchError, match=why) as caught:
        launch.build_driver_launch(REF, description, PLACE, "")
    assert "secret" not in str(caught.value)


def test_display_fields_omit_environment_and_properties() -> None:
    description = DriverDescription("command", "n", ("echo", "a b"), environment={"S": "secret"}, properties={"p": "secret"})
    assert launch.web_ui_fields(description) == {"name": "n", "kind": "command", "command": "echo 'a b'"}
    assert launch.web_ui_fields(jvm(resource="http://x/a.jar"))["command"] == "jvm org.Main http://x/a.jar a '{{CORES}}'"
    assert "s3cret" not in launch.web_ui_fields(jvm(resource="http://u:s3cret@x/a.jar?sig=s3cret"))["command"]


@pytest.mark.parametrize(
    ("kind", "supervise", "end", "exit_", "expected"),
    [
        ("driver", False, "", Exit(0), FinalState("FINISHED", "")),
        ("driver", True, "", Exit(0), FinalState("FINISHED", "")),
        ("driver", False, "", Exit(3), FinalState("FAILED", "exit code 3")),
        ("driver", False, "", Exit(-9), FinalState("FAILED", "exit code 137 (signal 9)")),
        ("driver", True, "asked", Exit(0), FinalState("KILLED", "asked (exit code 0)")),
        ("driver", True, "asked", Exit(-15, killed=True), FinalState("KILLED", "asked (exit code 143 (signal 15))")),
        ("driver", True, "", Exit(error="cannot run x"), FinalState("ERROR", "cannot run x")),
        ("driver", False, "", Exit(lost="shim died"), FinalState("FAILED", "shim died")),
        ("driver", True, "", Exit(lost="shim died"), Restart(1.0, 2.0, "shim died")),
        ("driver", False, "", Exit(0, killed=True), FinalState("FAILED", "exit code 0")),
        ("executor", False, "", Exit(1), FinalState("EXITED", "exit code 1")),
        ("executor", False, "", Exit(lost="shim died"), FinalState("LOST", "shim died")),
        ("executor", False, "", Exit(error="cannot run x"), FinalState("FAILED", "cannot run x")),
    ],
)
def test_exit_maps_to_final_state_or_restart(kind: str, supervise: bool, end: str, exit_: Exit, expected: FinalState | Restart) -> None:
    assert decide_restart(kind, supervise, end, exit_, 0.0) == expected  # type: ignore[arg-type]


def test_backoff_doubles_and_resets_after_a_long_run() -> None:
    waits, wait = [], 1.0
    for ran_ms in (0, 0, 6000, 300_000, 300_001, 0):
        again = decide_restart("driver", True, "", Exit(1, started_ms=1000, ended_ms=1000 + ran_ms), wait)
        assert isinstance(again, Restart)
        waits.append(again.after_s)
        wait = again.next_s
    assert waits == [1.0, 2.0, 4.0, 8.0, 1.0, 2.0]


@given(st.integers(0, 60))
def test_backoff_is_capped(times: int) -> None:
    wait = 0.0
    for _ in range(times):
        again = decide_restart("driver", True, "", Exit(1), wait)
        assert isinstance(again, Restart)
        wait = again.next_s
    assert wait <= 3600.0


@pytest.mark.parametrize(
    ("submitted", "expected"),
    [("spark://h2:7077", "spark://h2:7077,h1:7077"), ("spark://elsewhere:7077", "spark://elsewhere:7077")],
)
def test_worker_completes_a_partial_master_list_of_its_own_cluster(submitted: str, expected: str, tmp_path: Path) -> None:
    (tmp_path / "jars").mkdir()
    place = dataclasses.replace(PLACE, spark_home=str(tmp_path), masters="spark://h1:7077,h2:7077")
    plan = launch.build_driver_launch(REF, jvm(properties={"spark.master": submitted}), place, "/d/app.jar")
    assert f'"-Dspark.master={expected}"' in plan.files["java.options"]


def test_python_driver_starts_with_its_py_files_and_library_path() -> None:
    properties = {"spark.submit.pyFiles": "/srv/a.zip,file:///srv/lib/b.py,hdfs:///c.zip"}
    description = DriverDescription("python", properties=properties, library_path=("/native",))
    environment = launch.build_driver_launch(REF, description, PLACE, "/d/job.py").environment
    assert environment["PYTHONPATH"] == f"{launch.PYTHON_SITE}:/opt/spark/python:{PLACE.py4j}:/srv/a.zip"
    assert environment["LD_LIBRARY_PATH"] == "/native"


@pytest.mark.parametrize("scheme", ["", "file://", "local:"])
def test_only_the_listed_py_file_is_importable(scheme: str, tmp_path: Path) -> None:
    (tmp_path / "helper.py").write_text("NAME = 'helper'")
    (tmp_path / "csv.py").write_text("raise SystemExit('shadowed')")
    (tmp_path / "job.py").write_text("import csv, helper; print(helper.NAME)")
    properties = {"spark.submit.pyFiles": f"{scheme}{tmp_path}/helper.py,{tmp_path}/missing.py", "spark.pyspark.python": sys.executable}
    description = DriverDescription("python", resource=str(tmp_path / "job.py"), properties=properties)
    layout = Layout(tmp_path / "work", tmp_path / "control")
    layout.attempt_control_dir(REF).mkdir(parents=True)
    preparer = Preparer(WorkerSettings("127.0.0.1", (), environment_is_whole=True), layout)
    for _ in range(2):  # A restarted worker prepares a supervised driver again.
        spec = asyncio.run(preparer.prepare_shim_spec(ActiveProcess(ProcessReport(REF, "RUNNING", 1, 512), description)))
    assert subprocess.check_output(spec.argv, env=spec.environment, timeout=60) == b"helper\n"
