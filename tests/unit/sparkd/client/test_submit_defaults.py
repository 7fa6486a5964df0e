"""`sparkd submit --py` and `--jar` apply the submitting host's configuration with spark-submit's precedence."""

from __future__ import annotations

import errno
import os
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from support.daemons.cli_masters import Masters

from sparkd import cli
from sparkd.client import access as client_access
from sparkd.client import rest as client
from sparkd.core.values import DriverDescription
from sparkd.http import descriptions
from sparkd.shared import native_engine
from sparkd.shared.secret_keys import build_redaction_pattern, redact_settings

Submit = Callable[..., DriverDescription]
Captured = pytest.CaptureFixture[str]
JAR = ("--jar", "hdfs:///app.jar", "--class", "Main")
PYTHON = ("--py", "hdfs:///job.py")


@pytest.fixture(autouse=True)
def conf(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the path of spark-defaults.conf in an otherwise unconfigured host's SPARK_HOME."""
    for name in list(os.environ):
        if name.startswith(("SPARK_", "SPARKD_")):
            monkeypatch.delenv(name)
    monkeypatch.setattr(client_access, "PROFILE", tmp_path / "profile.sh")
    monkeypatch.setenv("SPARK_HOME", str(tmp_path / "spark home"))
    monkeypatch.chdir(tmp_path)
    (tmp_path / "spark home/conf").mkdir(parents=True)
    return tmp_path / "spark home/conf/spark-defaults.conf"


@pytest.fixture
def submit() -> Iterator[Submit]:
    with Masters(1) as masters:

        def run(*argv: str) -> DriverDescription:
            assert cli.run(["submit", "--masters", masters.text, *argv]) == 0
            return masters[0].submitted[-1][0]

        yield run


@pytest.mark.parametrize("program", [JAR, PYTHON])
def test_defaults_reach_the_driver(program: tuple[str, ...], conf: Path, submit: Submit) -> None:
    conf.write_text("spark.sql.session.timeZone: Asia/Tokyo\nspark.driver.memory 2g\nspark.driver.cores=3\nspark.app.name nightly\n")
    driver = submit(*program)
    assert driver.properties["spark.sql.session.timeZone"] == "Asia/Tokyo"
    assert (driver.memory_mb, driver.cores, driver.name) == (2048, 3, "nightly")


def test_precedence_is_flag_then_conf_then_file_then_environment(conf: Path, submit: Submit, monkeypatch: pytest.MonkeyPatch) -> None:
    assert submit(*JAR).memory_mb == 1024
    monkeypatch.setenv("SPARK_DRIVER_MEMORY", "100m")
    assert submit(*JAR).memory_mb == 100
    conf.with_name("spark-env.sh").write_text("SPARK_DRIVER_MEMORY=200m\nSPARK_EXECUTOR_MEMORY=3g\nSPARK_EXECUTOR_CORES=2\n")
    driver = submit(*JAR)
    assert (driver.memory_mb, driver.properties["spark.executor.memory"], driver.properties["spark.executor.cores"]) == (200, "3g", "2")
    conf.write_text("spark.driver.memory 300m\nspark.driver.cores 3\nspark.app.name file\n")
    assert submit(*JAR).memory_mb == 300
    given = ("--conf", "spark.driver.memory=400m", "--conf", "spark.driver.cores=4", "--conf", "spark.app.name=conf")
    driver = submit(*JAR, *given)
    assert (driver.memory_mb, driver.cores, driver.name) == (400, 4, "conf")
    driver = submit(*JAR, *given, "--memory", "1gb", "--cores", "1", "--name", "flag")
    assert (driver.memory_mb, driver.cores, driver.name) == (1024, 1, "flag")
    assert [driver.properties[f"spark.{key}"] for key in ("driver.memory", "driver.cores", "app.name")] == ["1024m", "1", "flag"]


def test_conf_dir_takes_precedence_over_spark_home(conf: Path, submit: Submit, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    conf.write_text("spark.home.only 1\n")
    monkeypatch.setenv("SPARK_CONF_DIR", str(tmp_path))
    assert "spark.home.only" not in submit(*JAR).properties
    (tmp_path / conf.name).write_text("spark.x 1\n")
    assert submit(*JAR).properties["spark.x"] == "1"


def test_properties_file_replaces_the_defaults_unless_both_are_requested(conf: Path, submit: Submit) -> None:
    conf.write_text("spark.a defaults\nspark.b defaults\n")
    Path("job.conf").write_text("spark.a job\n")
    properties = submit(*JAR, "--properties-file", "job.conf").properties
    assert (properties["spark.a"], properties.get("spark.b")) == ("job", None)
    properties = submit(*JAR, "--properties-file", "job.conf", "--load-spark-defaults").properties
    assert (properties["spark.a"], properties["spark.b"]) == ("job", "defaults")


def test_non_login_shell_finds_the_deployed_defaults(conf: Path, submit: Submit, monkeypatch: pytest.MonkeyPatch) -> None:
    conf.write_text("spark.x 1\n")
    client_access.PROFILE.write_text(f"# Managed by Ansible\nexport SPARK_HOME='{conf.parents[1]}'\nexport JAVA_HOME=/opt/java\n")
    monkeypatch.delenv("SPARK_HOME")
    assert submit(*JAR).properties["spark.x"] == "1"


def test_defaults_are_found_through_spark_submit_on_the_path(conf: Path, submit: Submit, monkeypatch: pytest.MonkeyPatch) -> None:
    conf.write_text("spark.x 1\n")
    monkeypatch.delenv("SPARK_HOME")
    monkeypatch.setenv("PATH", str(Path.cwd()))
    assert "spark.x" not in submit(*JAR).properties
    script = conf.parents[1] / "bin/spark-submit"
    script.parent.mkdir()
    script.touch(mode=0o755)
    Path("spark-submit").symlink_to(script)
    assert submit(*JAR).properties["spark.x"] == "1"


def test_jar_gets_java_options_and_paths_but_python_gets_no_class_path(conf: Path, submit: Submit) -> None:
    conf.write_text(
        "spark.driver.defaultJavaOptions -Da=1\nspark.driver.extraJavaOptions -Db='x y'\n"
        "spark.driver.extraClassPath /a.jar:/b/*\nspark.driver.extraLibraryPath /lib\n"
    )
    jar, python = submit(*JAR), submit(*PYTHON)
    assert (jar.java_options, jar.class_path, jar.library_path) == (("-Da=1", "-Db=x y"), ("/a.jar", "/b/*"), ("/lib",))
    assert (python.java_options, python.class_path, python.library_path) == ((), (), ("/lib",))


def test_executors_get_the_jar_and_relative_paths_are_resolved(conf: Path, submit: Submit, tmp_path: Path) -> None:
    assert submit("--jar", "file:/app.jar", "--class", "Main").properties["spark.jars"] == "file:/app.jar"
    conf.write_text("spark.jars *.jar, s3a://bucket/c.jar,\nspark.archives env.zip#env\n")
    for name in ("b.jar", "a.jar"):
        Path(name).touch()
    properties = submit(*JAR).properties
    assert properties["spark.jars"] == f"{tmp_path}/a.jar,{tmp_path}/b.jar,s3a://bucket/c.jar,hdfs:///app.jar"
    assert properties["spark.archives"] == f"{tmp_path}/env.zip#env"


def test_file_does_not_decide_where_the_driver_runs(conf: Path, submit: Submit) -> None:
    conf.write_text("spark.master yarn\nspark.remote sc://h\nspark.driver.host laptop\nspark.submit.deployMode client\n")
    properties = submit(*JAR).properties
    assert not {"spark.master", "spark.remote", "spark.driver.host"} & set(properties)
    assert properties["spark.submit.deployMode"] == "cluster"
    assert submit(*JAR, "--conf", "spark.master=local[2]").properties["spark.master"] == "local[2]"


def test_properties_file_names_the_masters_if_nothing_else_does(conf: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    conf.write_text("spark.master spark://127.0.0.2:7077\n")
    Path("job.conf").write_text("spark.master spark://127.0.0.3:7077\n")
    targets = []
    monkeypatch.setattr(client.Client, "submit", lambda self, *_: targets.append(self.masters))
    assert cli.run(["submit", *JAR, "--properties-file", "job.conf"]) == 0
    monkeypatch.setenv("SPARKD_MASTERS", "127.0.0.4:6066")
    assert cli.run(["submit", *JAR, "--properties-file", "job.conf"]) == 0
    assert targets == [(("127.0.0.3", 6066),), (("127.0.0.4", 6066),)]


def test_ignored_settings_are_reported_without_their_values(conf: Path, submit: Submit, capsys: Captured) -> None:
    conf.write_text("fs.s3a.secret.key hunter2\nspark.driver.supervise true\n")
    driver = submit(*JAR)
    assert not driver.supervise
    assert "fs.s3a.secret.key" not in driver.properties
    warnings = capsys.readouterr().err
    assert "fs.s3a.secret.key" in warnings and "--supervise" in warnings and "hunter2" not in warnings
    assert submit(*JAR, "--supervise").supervise


@pytest.mark.parametrize("value", ['"4"', "4  # checked"])
def test_quotes_and_comments_in_the_defaults_are_a_warning(value: str, conf: Path, submit: Submit, capsys: Captured) -> None:
    conf.write_text(f"spark.cores.max {value}\n")
    assert submit(*JAR).properties["spark.cores.max"] == value
    assert f"warning: {conf}: line 1: the value of spark.cores.max " in capsys.readouterr().err


def test_command_ignores_the_defaults(conf: Path, submit: Submit) -> None:
    conf.write_text("spark.driver.memory 8g\nspark.x 1\n")
    driver = submit("--", "true")
    assert (driver.memory_mb, driver.cores, driver.properties) == (1024, 1, {})


def test_a_command_gets_the_properties_of_its_options(conf: Path, submit: Submit) -> None:
    conf.write_text("spark.x 1\n")
    Path("job.conf").write_text("spark.y 2\nspark.cores.max 9\nspark.master spark://127.0.0.1:1\n")
    driver = submit("--properties-file", "job.conf", "--total-executor-cores", "4", "--executor-memory", "2g", "--", "spark-sql")
    assert driver.properties == {"spark.y": "2", "spark.cores.max": "4", "spark.executor.memory": "2g"}


@pytest.mark.parametrize(
    ("options", "is_rejected"),
    [("--conf spark.x=1", True), ("--executor-cores 2", True), ("--env A=1 --queue default --memory 2g --repeat-writes", False)],
)
def test_an_older_leader_rejects_the_properties_of_a_command(
    options: str, is_rejected: bool, monkeypatch: pytest.MonkeyPatch, capsys: Captured
) -> None:
    monkeypatch.setattr(descriptions, "_KNOWN", descriptions._KNOWN - {"spark_commands"})
    with Masters(1) as masters:
        assert cli.run(["submit", "--masters", masters.text, *options.split(), "--", "true"]) == (1 if is_rejected else 0)
    assert ("Spark properties for a command" in capsys.readouterr().err) is is_rejected


@pytest.mark.parametrize(
    ("options", "size"),
    [
        ("--conf spark.driver.memory=4g --conf spark.driver.cores=3", (4096, 3)),
        ("--conf spark.driver.memory=600m", (1024, 1)),
        ("--conf spark.driver.memory=2g --memory 3g --conf spark.driver.cores=1 --cores 2", (3072, 2)),
    ],
)
def test_a_command_reserves_the_size_of_its_spark_driver(options: str, size: tuple[int, int], submit: Submit) -> None:
    driver = submit(*options.split(), "--", "spark-sql")
    assert (driver.memory_mb, driver.cores) == size


@pytest.mark.parametrize(("setting", "option"), [("spark.driver.memory=4g", "--memory=2g"), ("spark.driver.cores=3", "--cores=2")])
def test_a_spark_driver_that_exceeds_its_command_is_rejected(setting: str, option: str, capsys: Captured) -> None:
    assert cli.run(["submit", "--masters", "127.0.0.1:1", "--patience=0", "--conf", setting, option, "--", "spark-sql"]) == 2
    assert f"{setting} (from --conf) exceeds {option.partition('=')[0]}" in capsys.readouterr().err


@pytest.mark.parametrize("value", ["\t", " hush", "hush "])
def test_a_variable_that_spark_would_trim_is_rejected(value: str, submit: Submit, capsys: Captured) -> None:
    variable = ("--env", f"SEP={value}")
    assert cli.run(["submit", "--masters", "127.0.0.1:1", "--patience=0", *variable, *PYTHON]) == 2
    error = capsys.readouterr().err
    assert "--conf spark.executorEnv.SEP=" in error and "hush" not in error
    assert submit(*variable, "--conf", "spark.executorEnv.SEP=", *PYTHON).environment["SEP"] == value
    assert submit(*variable, "--", "true").environment["SEP"] == value


def test_a_variable_can_end_with_a_line_break(submit: Submit) -> None:
    assert submit("--env", "KEY=a b\n", *PYTHON).properties["spark.executorEnv.KEY"] == "a b\n"


def test_broken_spark_env_is_a_warning(conf: Path, submit: Submit, capsys: Captured) -> None:
    conf.write_text("spark.x 1\n")
    conf.with_name("spark-env.sh").write_text("if then\n")
    assert submit(*JAR).properties["spark.x"] == "1"
    assert "spark-env.sh" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("content", "argv", "message"),
    [
        (b"spark.driver.memory 4096", JAR, "spark.driver.memory = '4096' (from {conf})"),
        (b"spark.driver.cores 1.5", PYTHON, "spark.driver.cores = '1.5' (from {conf})"),
        (b"", (*JAR, "--conf", "spark.driver.cores=0"), "spark.driver.cores = '0' (from --conf)"),
        (b"spark.driver.extraJavaOptions -Xmx4g", JAR, "spark.driver.extraJavaOptions (from {conf}) contains -Xmx4g"),
        (b"\nspark.x \xff", JAR, "{conf}: line 2"),
        (b"", (*JAR, "--properties-file", "absent.conf"), "absent.conf cannot be read"),
        (b"", ("--load-spark-defaults", "--", "true"), "requires --jar or --py"),
        (b"", ("--conf", f"{native_engine.PROPERTY}=true", "--", "true"), "(from --conf) requires --jar, --py or --project"),
    ],
)
def test_invalid_configuration_is_rejected(content: bytes, argv: tuple[str, ...], message: str, conf: Path, capsys: Captured) -> None:
    conf.write_bytes(content)
    with Masters(1) as masters:
        assert cli.run(["submit", "--masters", masters.text, *argv]) == 2
        assert not masters[0].submitted
    assert message.format(conf=conf) in capsys.readouterr().err


def test_unreadable_defaults_are_an_error(conf: Path, capsys: Captured, monkeypatch: pytest.MonkeyPatch) -> None:
    conf.touch()
    original = Path.open

    # File modes do not restrict root, and the tests may run as root.
    def deny(path: Path, *args: Any, **kwargs: Any) -> Any:
        if path == conf:
            raise PermissionError(errno.EACCES, "Permission denied")
        return original(path, *args, **kwargs)

    monkeypatch.setattr(Path, "open", deny)
    with Masters(1) as masters:
        assert cli.run(["submit", "--masters", masters.text, *JAR]) == 2
    error = capsys.readouterr().err
    assert f"{conf} cannot be read: Permission denied" in error and "--properties-file" in error


def test_help_warns_that_supervised_attempts_can_overlap(capsys: Captured) -> None:
    with pytest.raises(SystemExit):
        cli.run(["submit", "--help"])
    assert "two attempts can run at the same time" in " ".join(capsys.readouterr().out.split())


@pytest.mark.parametrize("options", [("--env", "TZ=Asia/Tehran"), ("--env", "TZ"), ("--env-file", "job.env")])
@pytest.mark.parametrize("program", [JAR, PYTHON, ("--", "true")])
def test_a_variable_reaches_the_driver_and_the_executors(
    options: tuple[str, ...], program: tuple[str, ...], submit: Submit, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TZ", "Asia/Tehran")
    Path("job.env").write_text("TZ=Asia/Tehran\n")
    driver = submit(*options, *program)
    assert driver.environment["TZ"] == driver.properties["spark.executorEnv.TZ"] == "Asia/Tehran"


def test_the_variables_of_a_host_reach_only_the_driver(submit: Submit) -> None:
    Path("job.env").write_text("SPARK_LOCAL_DIRS=/scratch\n")
    driver = submit(*PYTHON, "--env-file", "job.env", "--env", "JAVA_HOME=/jdk", "--env", "PATH=/tools")
    assert driver.environment == {"SPARK_LOCAL_DIRS": "/scratch", "JAVA_HOME": "/jdk", "PATH": "/tools"}
    assert not [key for key in driver.properties if key.startswith("spark.executorEnv.")]


def test_conf_gives_the_executors_another_value_than_env(submit: Submit) -> None:
    driver = submit(*PYTHON, "--env", "THREADS=8", "--conf", "spark.executorEnv.THREADS=1")
    assert (driver.environment["THREADS"], driver.properties["spark.executorEnv.THREADS"]) == ("8", "1")


def test_a_value_of_env_is_hidden_whatever_its_name(submit: Submit, capsys: Captured) -> None:
    options = (*PYTHON, "--env", "DB=hunter2", "--conf", "spark.redaction.regex=mine")
    properties = submit(*options).properties
    assert "spark.executorEnv.DB=(redacted)" in redact_settings(properties)
    assert all(re.search(build_redaction_pattern(properties), name) for name in ("spark.executorEnv.DB", "mine"))
    submit(*options, "--dry-run")
    assert "spark.executorEnv.DB=(redacted)  (from --env)" in capsys.readouterr().out


@pytest.mark.parametrize(
    "value",
    [
        '"hush"',
        "'hush'",
        '""',
        "\N{LEFT DOUBLE QUOTATION MARK}hush\N{RIGHT DOUBLE QUOTATION MARK}",
        '"hush", "b"',
        '"-Dhush=1 -Db=2"',
        "hush  # checked",
        "hush\t#checked",
        '"hush" # checked',
        "hush's # checked",
        "# hush",
        "-Dhush=1 \\\n  -Db=2 # checked",
    ],
)
@pytest.mark.parametrize("key", ["spark.x", "spark.driver.extraJavaOptions"])
def test_quotes_and_comments_in_a_properties_file_are_rejected(key: str, value: str, capsys: Captured) -> None:
    Path("job.conf").write_text(f"# a comment\n{key} {value}\n")
    assert cli.run(["submit", "--masters", "127.0.0.1:1", "--patience=0", "--properties-file", "job.conf", *PYTHON]) == 2
    error = capsys.readouterr().err
    assert f"job.conf: line 2: the value of {key} " in error
    assert "hush" not in error


@pytest.mark.parametrize(
    ("line", "value"),
    [
        ('spark.driver.extraJavaOptions "-Dname=a b"', '"-Dname=a b"'),
        ('spark.driver.extraJavaOptions "-Da=1 2" "-Db=3"', '"-Da=1 2" "-Db=3"'),
        ("spark.driver.extraJavaOptions -Da=\"room #5\" -Db='c #6'", "-Da=\"room #5\" -Db='c #6'"),
        ("spark.archives https://example.org/a.zip#env", "https://example.org/a.zip#env"),
        ('spark.x Login required user="a" password="b #c";', 'Login required user="a" password="b #c";'),
        ('spark.x {"a": "b"}', '{"a": "b"}'),
        ("spark.x 'a' = 'b'", "'a' = 'b'"),
        ("spark.x #a1b2", "#a1b2"),
        ("spark.x #", "#"),
        ('spark.x "', '"'),
        (r"spark.x \"quoted\"", '"quoted"'),
        (r"spark.x Report \#5", "Report #5"),
    ],
)
def test_a_properties_file_can_have_intended_quotes_and_number_signs(line: str, value: str, submit: Submit, capsys: Captured) -> None:
    Path("job.conf").write_text(f"{line}\n")
    assert submit("--properties-file", "job.conf", *PYTHON).properties[line.split(maxsplit=1)[0]] == value
    assert not capsys.readouterr().err
