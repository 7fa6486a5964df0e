"""Loading settings from flags, options, the environment and files: precedence, and errors that prevent startup."""

from __future__ import annotations

import json
import os
from pathlib import Path

import pytest
from config_inputs import LOCAL, URL, opts, problems

from sparkd import cli
from sparkd.config import loader as config
from sparkd.config.keys import KEYS, find_key
from sparkd.config.loader import load_master_settings, load_worker_settings
from sparkd.core.values import Policy


def test_source_precedence(tmp_path: Path) -> None:
    conf = tmp_path / "conf"
    conf.mkdir()
    sources: list[tuple[str, dict[str, str], list[str]]] = [("default", {}, [])]
    (conf / "spark-defaults.conf").write_text("spark.master.ui.port 1001\n")
    environ = {"SPARK_CONF_DIR": str(conf), "PATH": "/usr/bin:/bin"}
    sources.append(("file", environ, []))
    environ = {**environ, "SPARK_MASTER_WEBUI_PORT": "1002"}
    sources.append(("environment", environ, []))
    environ = {**environ, "SPARK_DAEMON_JAVA_OPTS": "-Dspark.master.ui.port=1003"}
    sources.append(("daemon options", environ, []))
    environ = {**environ, "SPARK_MASTER_OPTS": "-Dspark.master.ui.port=1004"}
    sources.append(("master options", environ, []))
    sources.append(("flag", environ, ["--webui-port", "1005"]))
    found = [load_master_settings([*LOCAL, *argv], env).web.port for _, env, argv in sources]
    assert found == [8080, 1001, 1002, 1003, 1004, 1005]
    (conf / "spark-env.sh").write_text("SPARK_MASTER_WEBUI_PORT=1006\nunset SPARK_MASTER_OPTS SPARK_DAEMON_JAVA_OPTS\n")
    settings = load_master_settings(LOCAL, environ)
    assert settings.web.port == 1006
    assert settings.source["spark.master.ui.port"] == "environment"


def test_a_properties_file_replaces_spark_defaults(tmp_path: Path) -> None:
    (tmp_path / "spark-defaults.conf").write_text("spark.deploy.retainedDrivers 7\nspark.worker.timeout 33\n")
    other = tmp_path / "other.conf"
    other.write_text("spark.worker.timeout 2min\nnot.ours x\n")
    settings = load_master_settings([*LOCAL, "--properties-file", str(other)], {"SPARK_CONF_DIR": str(tmp_path)})
    assert (settings.policy.worker_timeout_s, settings.policy.retained_drivers) == (120.0, 2000)
    assert settings.source["spark.worker.timeout"] == str(other)
    assert "gone" in problems("master", [*LOCAL, "--properties-file", str(tmp_path / "gone")], {})[0]


def test_master_defaults_match_spark() -> None:
    master = load_master_settings(LOCAL, {})
    assert (master.port, master.web.port, master.rest.port, master.rest.enabled) == (7077, 8080, 6066, True)
    assert master.recovery.mode == "NONE"
    assert master.policy == Policy()
    assert master.recovery.latch_record == Path("/var/lib/spark/sparkd/latch.json")


def test_worker_defaults_match_spark() -> None:
    worker = load_worker_settings([URL], {})
    assert worker.masters == (("127.0.0.1", 7077), ("127.0.0.1", 7078))
    assert (worker.host, worker.port, worker.web.port) == ("127.0.0.1", 0, 8081)
    assert worker.cores == config.default_worker_cores()
    assert worker.memory_mb == config.default_worker_memory_mb()
    assert (worker.heartbeat_s, worker.worker_timeout_s, worker.cleanup_enabled, worker.cleanup_ttl_s) == (15.0, 60.0, True, 604800.0)


def test_all_worker_settings_can_be_configured(tmp_path: Path) -> None:
    environ = {
        **{"SPARK_WORKER_CORES": "3", "SPARK_WORKER_MEMORY": "2g", "SPARK_WORKER_DIR": str(tmp_path), "SPARK_WORKER_PORT": "7001"},
        **{"SPARK_WORKER_WEBUI_PORT": "7002", "SPARK_PUBLIC_DNS": "w1.example.org", "SPARK_HOME": "/opt/spark", "JAVA_HOME": "/opt/java"},
        **{"SPARK_LOCAL_DIRS": "/scratch", "SPARKD_SECRET": "x" * 20, "SPARK_WORKER_OPTS": "-Dspark.worker.cleanup.enabled=false -Xmx1g"},
    }
    worker = load_worker_settings(["-h", "w1", "-c", "4", URL], environ)
    assert (worker.host, worker.cores, worker.memory_mb, worker.port, worker.web.port) == ("w1", 4, 2048, 7001, 7002)
    assert (worker.web.public_host, worker.cleanup_enabled, worker.cluster_secret) == ("w1.example.org", False, b"x" * 20)
    assert worker.environment == {name: text for name, text in environ.items() if name not in ("SPARKD_SECRET", "SPARK_WORKER_OPTS")}
    assert load_worker_settings(["-m", "1g", URL], {**environ, "SPARK_WORKER_HOST": "w2"}).memory_mb == 1024
    assert worker.state_dir is None
    assert load_worker_settings([URL], {"SPARK_WORKER_OPTS": "-Dspark.sparkd.worker.stateDir=/state"}).state_dir == Path("/state")


def test_a_worker_without_masters_takes_spark_master(tmp_path: Path) -> None:
    (tmp_path / "spark-defaults.conf").write_text("spark.master spark://127.0.0.1:7999\n")
    assert load_worker_settings([], {"SPARK_CONF_DIR": str(tmp_path)}).masters == (("127.0.0.1", 7999),)
    assert problems("worker", [], {}) == problems("worker", [URL, URL], {})
    assert "spark://h1:7077,h2:7077" in problems("worker", ["h1:7077"], {})[0]


@pytest.mark.parametrize(
    ("properties", "key", "reported"),
    [
        ({"worker__timeout": "60x"}, "spark.worker.timeout = '60x' (from SPARK_DAEMON_JAVA_OPTS)", "us, ms, s, m, min, h or d"),
        ({"worker__timeout": "0"}, "spark.worker.timeout", "at least 1 s"),
        ({"deploy__recoveryMode": "ROCKSDB"}, "spark.deploy.recoveryMode", "use FILESYSTEM"),
        ({"deploy__recoveryMode": "raft"}, "spark.deploy.recoveryMode", "NONE, FILESYSTEM, ZOOKEEPER, CUSTOM"),
        ({"deploy__recoveryMode": "FILESYSTEM"}, "spark.deploy.recoveryDirectory", "required by spark.deploy.recoveryMode FILESYSTEM"),
        ({"deploy__recoveryMode": "CUSTOM"}, "spark.deploy.recoveryMode.factory", "module:attribute"),
        ({"deploy__recoveryMode": "ZOOKEEPER"}, "spark.deploy.zookeeper.url", "z1:2181,z2:2181"),
        ({"deploy__zookeeper__url": "z1:2181;z2"}, "spark.deploy.zookeeper.url", "comma-separated"),
        ({"deploy__zookeeper__dir": "spark"}, "spark.deploy.zookeeper.dir", "a path like /spark"),
        ({"deploy__zookeper__url": "z1"}, "spark.deploy.zookeper.url", "did you mean spark.deploy.zookeeper.url?"),
        ({"sparkd__xyzzy": "1"}, "spark.sparkd.xyzzy", "no such key"),
        ({"worker__resource__gpu__amount": "two"}, "spark.worker.resource.gpu.amount", "a whole number"),
        (
            {"worker__resource__gpu__discoveryScript": "/x"},
            "spark.worker.resource.gpu.discoveryScript",
            "needs spark.worker.resource.",
        ),
        ({"worker__resource__gpu__amuont": "1"}, "spark.worker.resource.gpu.amuont", "NAME.amount"),
        ({"authenticate": "true"}, "spark.authenticate", "needs spark.authenticate.secret"),
        ({"ssl__enabled": "true"}, "spark.ssl.enabled", "set spark.sparkd.web.tls.keyFile"),
        ({"ui__reverseProxy": "true", "ui__reverseProxyUrl": "ftp://x"}, "spark.ui.reverseProxyUrl", "a URL like"),
        ({"ui__filters": "org.example.Filter"}, "spark.ui.filters", "not supported"),
        ({"master__rest__filters": "org.example.Filter"}, "spark.master.rest.filters", "only org.apache.spark.ui.JWSFilter"),
        ({"master__rest__filters": "org.apache.spark.ui.JWSFilter"}, "spark.master.rest.filters", "secretKey"),
        ({"sparkd__rest__allowed": "10.0.0.0/99"}, "spark.sparkd.rest.allowed", "192.168.7.0/24"),
        ({"master__rest__port": "8080"}, "spark.master.rest.port", "spark.master.ui.port is also 8080"),
        ({"deploy__driverIdPattern": "d-%s"}, "spark.deploy.driverIdPattern", "in this order"),
        ({"deploy__appNumberModulo": "10"}, "spark.deploy.appNumberModulo", "from 1000"),
        ({"deploy__workerSelectionPolicy": "RANDOM"}, "spark.deploy.workerSelectionPolicy", "CORES_FREE_DESC"),
        ({"master__rest__allowedAppResourcePatterns": "a("}, "spark.master.rest.allowedAppResourcePatterns", "regular expressions"),
    ],
)
def test_errors_give_key_value_source_and_fix(properties: dict[str, str], key: str, reported: str) -> None:
    role = "worker" if "resource" in str(properties) else "master"
    found = problems(role, LOCAL if role == "master" else [URL], opts(**properties))
    assert len(found) == 1
    assert found[0].startswith(key)
    assert reported in found[0]
    assert "(from " in found[0]
    assert "\n" not in found[0]


def test_all_errors_are_reported_together() -> None:
    found = problems("master", [*LOCAL, "-p", "seven"], opts(worker__timeout="x", deploy__maxDrivers="-1"))
    assert [line.split(" ")[0] for line in found] == ["SPARK_MASTER_PORT", "spark.worker.timeout", "spark.deploy.maxDrivers"]


@pytest.mark.parametrize(
    "properties",
    [
        {"authenticate": "false", "shuffle__service__enabled": "false", "ui__filters": ""},
        {"deploy__recoveryCompressionCodec": "zstd", "deploy__recoverySerializationFilter": "!*"},
        {"master__rest__virtualThread__enabled": "false", "metrics__conf": "x", "executor__memory": "1g", "driver__cores": "many"},
        {"worker__ui__port": "not ours to judge"},
    ],
)
def test_master_ignores_irrelevant_keys(properties: dict[str, str]) -> None:
    assert load_master_settings(LOCAL, {**opts(**properties), "SPARK_DAEMON_MEMORY": "2g"}).port == 7077


def test_former_key_names_work_and_current_names_take_precedence() -> None:
    assert load_master_settings(LOCAL, opts(deploy__spreadOut="false")).policy.spread_out_apps is False
    assert load_master_settings(LOCAL, opts(deploy__spreadOut="false", deploy__spreadOutApps="true")).policy.spread_out_apps is True


def test_variable_references_are_expanded() -> None:
    environ = {
        **opts(master__ui__title="${env:WHERE} ${spark.sparkd.clusterName} ${env:GONE}", sparkd__clusterName="blue"),
        "WHERE": "here",
    }
    assert load_master_settings(LOCAL, environ).web.title == "here blue ${env:GONE}"


def test_the_secret_is_required_beyond_loopback(tmp_path: Path) -> None:
    assert load_master_settings(LOCAL, {}).cluster_secret == config.LOOPBACK_SECRET
    found = problems("master", ["-h", "m1.example.org"], {})
    assert found[0].startswith("spark.sparkd.secretFile")
    assert "openssl rand" in found[0]
    assert "m1.example.org" in problems("worker", ["spark://m1.example.org:7077", "-h", "127.0.0.1"], {})[0]
    secret = tmp_path / "secret"
    secret.write_text("s" * 32)
    secret.chmod(0o600)
    assert load_master_settings(["-h", "m1"], {**opts(sparkd__secretFile=secret), "SPARKD_SECRET": "other"}).cluster_secret == b"s" * 32
    secret.chmod(0o644)
    found = problems("master", LOCAL, opts(sparkd__secretFile=secret))
    assert "chmod 0640" in found[0]


def test_no_secret_is_shown(tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> None:
    key = "Zm9vYmFy" * 8
    environ = {
        **opts(**{"org.apache.spark.ui.JWSFilter.param.secretKey": key}),
        "SPARKD_SECRET": "hush hush hush hush",
        "PATH": "/usr/bin:/bin",
    }
    settings = load_master_settings(LOCAL, environ)
    assert settings.rest.token_key
    assert key not in repr(settings) and "hush" not in repr(settings)
    found = problems("master", LOCAL, opts(**{"org.apache.spark.ui.JWSFilter.param.secretKey": "Zm9v"}))
    assert "Zm9v" not in found[0]
    for name in list(os.environ):
        if name.startswith(("SPARK", "SPARKD")):
            monkeypatch.delenv(name)
    for name, value in environ.items():
        monkeypatch.setenv(name, value)
    assert cli.run(["config", "master", "-h", "127.0.0.1", "--json"]) == 0
    out = capsys.readouterr().out
    assert key not in out and "hush" not in out
    shown = {row["key"]: row for row in json.loads(out)["keys"]}
    assert shown["SPARKD_SECRET"]["value"] == "(secret)"
    assert shown["spark.deploy.recoveryCompressionCodec"]["state"] == "not applicable"


def test_rest_requires_loopback_or_a_token_by_default() -> None:
    assert [str(network) for network in load_master_settings(LOCAL, {}).rest.allowed] == ["127.0.0.0/8", "::1/128"]
    key = {"org.apache.spark.ui.JWSFilter.param.secretKey": "A" * 43}
    assert load_master_settings(LOCAL, opts(**key)).rest.allowed == ()
    rest = load_master_settings(LOCAL, opts(**key, sparkd__rest__allowed="10.0.0.0/8, 192.168.7.5")).rest
    assert [str(network) for network in rest.allowed] == ["10.0.0.0/8", "192.168.7.5/32"]
    assert rest.token_key == bytes(32)


def test_zookeeper_settings() -> None:
    found = load_master_settings(
        LOCAL,
        opts(deploy__recoveryMode="zookeeper", deploy__zookeeper__url="z1:2181,z2/root", deploy__zookeeper__dir="/a/b")
        | {"SPARK_MASTER_OPTS": "-Dspark.sparkd.zookeeper.sessionTimeout=4000ms"},
    ).recovery
    assert (found.mode, found.zookeeper_url, found.zookeeper_dir, found.session_timeout_s) == ("ZOOKEEPER", "z1:2181,z2/root", "/a/b", 4.0)


@pytest.mark.parametrize(
    ("argv", "reported"), [(["--web-port", "1"], "no such flag"), (["-p"], "requires a value"), (["extra"], "flags only")]
)
def test_flags(argv: list[str], reported: str) -> None:
    assert reported in problems("master", [*LOCAL, *argv], {})[0]
    assert load_master_settings(["--host=127.0.0.1", "--port=7001"], {}).port == 7001


def test_default_memory_is_total_memory_minus_one_gib(tmp_path: Path) -> None:
    meminfo, cgroup = tmp_path / "meminfo", tmp_path / "memory.max"
    meminfo.write_text("MemTotal:        8388608 kB\nMemFree: 1 kB\n")
    assert config.default_worker_memory_mb(meminfo, cgroup) == 7168
    cgroup.write_text("max\n")
    assert config.default_worker_memory_mb(meminfo, cgroup) == 7168
    cgroup.write_text(f"{4 << 30}\n")
    assert config.default_worker_memory_mb(meminfo, cgroup) == 3072
    cgroup.write_text(f"{1 << 30}\n")
    assert config.default_worker_memory_mb(meminfo, cgroup) == 512


def test_every_default_is_valid() -> None:
    for key in KEYS:
        assert key.why and not key.why.endswith(".")
        if key.default and key.state == "honoured":
            key.parse(key.default)
    assert len({key.name for key in KEYS}) == len(KEYS)


@pytest.mark.parametrize(("given", "expected"), [({}, None), ({"deploy__recoveryTimeout": "15s"}, 15.0)])
def test_recovery_timeout_setting(given: dict[str, str], expected: float | None) -> None:
    assert load_master_settings(LOCAL, opts(**given)).policy.recovery_timeout_s == expected


def test_every_spark_standalone_key_is_known() -> None:
    """The list comes from the documentation and class files of Spark 4.3.0."""
    for name in (
        *("recoveryMode", "recoveryMode.factory", "recoveryDirectory", "recoveryCompressionCodec", "recoveryTimeout", "zookeeper.url"),
        *(
            "zookeeper.dir",
            "recoverySerializationFilter",
            "driverIdPattern",
            "appIdPattern",
            "appNumberModulo",
            "spreadOutApps",
            "spreadOut",
        ),
        *("spreadOutDrivers", "workerSelectionPolicy", "defaultCores", "maxDrivers", "maxExecutorRetries", "retainedApplications"),
        "retainedDrivers",
    ):
        assert find_key(f"spark.deploy.{name}"), name
    for name in (
        *("worker.idPattern", "master.useAppNameAsAppId.enabled", "master.useDriverIdAsAppName.enabled", "worker.timeout"),
        *("dead.worker.persistence", "worker.initialRegistrationRetries", "worker.maxRegistrationRetries", "worker.resourcesFile"),
        *("worker.preferConfiguredMasterAddress", "worker.executorStateSync.maxAttempts", "standalone.executorRemoveDelayOnDisconnection"),
        *("worker.driverTerminateTimeout", "standalone.submit.waitAppCompletion", "standalone.submit.filterEnvironment"),
        *("worker.decommission.signal", "decommission.enabled", "master.ui.decommission.allow.mode", "master.rest.enabled"),
        *("master.rest.host", "master.rest.port", "master.rest.maxThreads", "master.rest.filters", "master.rest.virtualThread.enabled"),
        *("master.rest.allowedAppResourcePatterns", "master.rest.maxRequestBodySize", "master.ui.port", "master.ui.title"),
        *("master.ui.historyServerUrl", "master.ui.visibleEnvVarPrefixes", "ui.reverseProxy", "ui.reverseProxyUrl", "worker.ui.port"),
        *("worker.ui.retainedExecutors", "worker.ui.retainedDrivers", "worker.ui.compressedLogFileLengthCacheSize"),
        *("worker.cleanup.enabled", "worker.cleanup.interval", "worker.cleanup.appDataTtl", "shuffle.service.db.enabled"),
        *("shuffle.service.db.backend", "storage.cleanupFilesAfterExecutorExit", "worker.resource.gpu.amount"),
    ):
        assert find_key(f"spark.{name}"), name


def test_timeouts_for_failure_detection_reach_both_daemons():
    environment = opts(sparkd__zookeeper__tickTime="500ms", sparkd__silenceTimeout="3s", worker__timeout=12)
    master, worker = load_master_settings(LOCAL, environment), load_worker_settings([URL], environment)
    assert (master.recovery.zookeeper_tick_s, master.policy.silence_timeout_s) == (0.5, 3)
    assert master.policy.worker_timeout_s == worker.worker_timeout_s == 12
