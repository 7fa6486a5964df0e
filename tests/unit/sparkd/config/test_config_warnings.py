"""A daemon warns about keys that do not have the same effect in sparkd as in Spark."""

from __future__ import annotations

from pathlib import Path

import pytest

from sparkd.config.loader import (
    build_master_settings,
    build_worker_settings,
    load_master_settings,
    load_worker_settings,
    read_daemon_config,
)
from sparkd.config.sources import ParsedConfig
from sparkd.settings import LogLimits

URL = "spark://127.0.0.1:7077"


def notes(role: str, argv: list[str], environ: dict[str, str]) -> ParsedConfig:
    found = read_daemon_config(role, argv, environ)  # type: ignore[arg-type]
    assert not found.problems
    return found


@pytest.mark.parametrize(
    ("option", "reported"),
    [
        ("-Dspark.ssl.rpc.enabled=true", "is unencrypted"),
        ("-Djava.security.auth.login.config=/etc/jaas.conf", "does not support SASL"),
    ],
)
def test_ineffective_security_key_warns_but_allows_startup(option: str, reported: str) -> None:
    environ = {"SPARK_DAEMON_JAVA_OPTS": option}
    found = notes("master", ["-h", "127.0.0.1"], environ)
    assert len(found.notes) == 1 and reported in found.notes[0] and "SPARK_DAEMON_JAVA_OPTS" in found.notes[0]
    assert [mistake.name for mistake in found.unprotected] == [option[2:].partition("=")[0]]
    assert load_master_settings(["-h", "127.0.0.1"], environ).port == 7077


def test_harmless_value_causes_no_warning() -> None:
    found = notes("worker", [URL], {"SPARK_DAEMON_JAVA_OPTS": "-Dspark.ssl.rpc.enabled=false", "SPARK_WORKER_INSTANCES": "1"})
    assert (found.notes, found.unprotected, found.without_effect) == ([], [], [])


def test_jvm_property_causes_a_warning(tmp_path: Path) -> None:
    assert notes("worker", [URL], {"SPARK_WORKER_OPTS": "-Dorg.example.x=1 -Dspark.rpc.io.threads=4"}).notes == [
        "-Dorg.example.x in SPARK_WORKER_OPTS: not applicable, because the daemons do not run on a JVM"
    ]


def test_application_settings_in_a_properties_file_cause_no_warning(tmp_path: Path) -> None:
    (tmp_path / "spark-defaults.conf").write_text(
        "spark.metrics.conf.*.sink.x y\nspark.network.timeout 300s\nspark.ui.port 5000\nspark.ssl.rpc.enabled true\n"
    )
    found = notes("worker", [URL], {"SPARK_CONF_DIR": str(tmp_path)})
    assert [note.split()[0] for note in found.notes] == ["spark.ssl.rpc.enabled"] and not found.without_effect
    found = notes("worker", [URL], {"SPARK_WORKER_OPTS": "-Dspark.metrics.conf=/m -Dspark.network.timeout=300s"})
    assert not found.notes and found.without_effect == ["spark.network.timeout"]


def test_warning_omits_secret_values() -> None:
    found = notes("master", ["-h", "127.0.0.1"], {"SPARK_DAEMON_JAVA_OPTS": "-Djavax.net.ssl.keyStorePassword=hush"})
    assert "keyStorePassword" in found.notes[0] and "hush" not in found.notes[0]
    assert "hush" not in found.missing[0]


def test_secret_is_masked_under_any_wildcard_key() -> None:
    names = ("spark.ssl.keyPassword", "spark.authenticate.secret", "javax.net.ssl.trustStorePassword", "spark.metrics.conf.*.sink.x.token")
    found = notes("master", ["-h", "127.0.0.1"], {"SPARK_DAEMON_JAVA_OPTS": " ".join(f"-D{name}=hush" for name in names)})
    assert [found.settings[name].display_value for name in names] == ["(secret)"] * len(names)
    assert found.settings["spark.metrics.conf.*.sink.x.token"].text == "hush"  # The sink still receives the real value.


def test_flag_overrides_a_file_with_a_warning_where_spark_differs(tmp_path: Path) -> None:
    (tmp_path / "spark-defaults.conf").write_text("spark.worker.ui.port 8090\n")
    environ = {"SPARK_CONF_DIR": str(tmp_path)}
    found = notes("worker", [URL, "--webui-port", "8091"], environ)
    assert build_worker_settings(found).web.port == 8091
    assert "'8091' (from flag --webui-port) takes precedence; Apache's daemons would use '8090'" in found.notes[0]
    assert "(from environment) takes precedence" in notes("worker", [URL], {**environ, "SPARK_WORKER_WEBUI_PORT": "8091"}).notes[0]
    assert notes("worker", [URL, "--webui-port", "8090"], environ).notes == []


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("", LogLimits(16 << 20, 4)),
        ("strategy=size", LogLimits(1 << 20, 80)),
        ("strategy=size maxSize=10m maxRetainedFiles=3", LogLimits(10 << 20, 3)),
        ("strategy=size maxSize=5", LogLimits(81920, 500)),
        ("strategy=time", LogLimits(16 << 20, 4, 86400)),
        ("strategy=time time.interval=hourly maxRetainedFiles=24", LogLimits(16 << 20, 24, 3600)),
        ("strategy=time time.interval=7", LogLimits(16 << 20, 4, 60)),
    ],
)
def test_executor_log_rotation_follows_the_spark_settings(options: str, expected: LogLimits) -> None:
    text = " ".join(f"-Dspark.executor.logs.rolling.{option}" for option in options.split())
    worker = load_worker_settings([URL], {"SPARK_WORKER_OPTS": text})
    assert worker.logs_of("executor") == expected and worker.logs_of("driver") == LogLimits(16 << 20, 4)


@pytest.mark.parametrize("options", ["strategy=often", "strategy=size maxSize=much", "strategy=time time.interval=weekly"])
def test_invalid_log_rotation_warns_but_allows_startup(options: str) -> None:
    text = " ".join(f"-Dspark.executor.logs.rolling.{option}" for option in options.split())
    found = notes("worker", [URL], {"SPARK_WORKER_OPTS": text})
    assert build_worker_settings(found).logs_of("executor") == LogLimits(16 << 20, 4)
    assert "has no effect; allowed: " in found.notes[0]


@pytest.mark.parametrize(("url", "expected"), [("http://h9:18080/", "http://h9:18080"), ("http://h9:18080/?showIncomplete=true", "")])
def test_invalid_history_server_url_allows_startup(url: str, expected: str) -> None:
    found = notes("master", ["-h", "127.0.0.1"], {"SPARK_MASTER_OPTS": f"-Dspark.master.ui.historyServerUrl={url}"})
    assert build_master_settings(found).web.history_url == expected
    assert [note.split()[0] for note in found.notes] == ([] if expected else ["spark.master.ui.historyServerUrl"])


def test_spark_env_trace_is_reported_without_secrets(tmp_path: Path) -> None:
    (tmp_path / "spark-env.sh").write_text("set -x\nexport A_PASSWORD=hush B=2\nexport SPARK_WORKER_OPTS='-Dspark.worker.timeout=30'\n")
    reported = notes("worker", [URL], {"SPARK_CONF_DIR": str(tmp_path), "PATH": "/usr/bin:/bin"}).notes
    assert any("A_PASSWORD=(secret)" in note for note in reported) and any("timeout=30" in note for note in reported)
    assert "hush" not in " ".join(reported)
