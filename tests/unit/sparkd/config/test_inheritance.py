"""Executors and drivers inherit the variables that users set, but not the daemon's own variables."""

from __future__ import annotations

import os
from pathlib import Path

from support.daemons.worker_harness import SECRET, Master, command, working

from sparkd.config.child_env import inheritable_variables
from sparkd.config.loader import load_worker_settings

PEOPLES = {
    "PATH": "/opt/conda/bin:/usr/bin:/bin",
    "CONDA_PREFIX": "/opt/conda",
    "AWS_ACCESS_KEY_ID": "k",
    "AWS_SECRET_ACCESS_KEY": "s",
    "AWS_SESSION_TOKEN": "t",
    "GOOGLE_APPLICATION_CREDENTIALS": "/g.json",
    "http_proxy": "http://p:3128",
    "OMP_NUM_THREADS": "2",
    "LD_PRELOAD": "/lib/x.so",
    "PYTHONPATH": "/srv/lib",
    "SPARK_ENV_LOADED": "1",
    "SPARK_WORKER_DIR": "/w",
}
DAEMONS = (
    *("NOTIFY_SOCKET", "INVOCATION_ID", "JOURNAL_STREAM", "LISTEN_FDS", "LISTEN_PID", "LISTEN_FDNAMES", "CREDENTIALS_DIRECTORY"),
    *("WATCHDOG_USEC", "WATCHDOG_PID", "RUNTIME_DIRECTORY", "SPARKD_SECRET", "SPARKD_TOKEN_FILE", "PWD"),
    *("SPARK_WORKER_OPTS", "SPARK_DAEMON_JAVA_OPTS", "SPARK_HISTORY_OPTS", "SPARK_HA_OPTS"),
)


def test_all_but_the_daemons_own_is_inherited() -> None:
    assert inheritable_variables(PEOPLES | dict.fromkeys(DAEMONS, "x")) == PEOPLES


def test_daemon_package_is_removed_from_python_path() -> None:
    assert inheritable_variables({"PYTHONPATH": "/opt/sparkd/lib:/srv/lib"}, "/opt/sparkd/lib") == {"PYTHONPATH": "/srv/lib"}
    assert inheritable_variables({"PYTHONPATH": "/opt/sparkd/lib"}, "/opt/sparkd/lib") == {}


def test_variables_set_or_unset_in_spark_env_are_honoured(tmp_path: Path) -> None:
    (tmp_path / "spark-env.sh").write_text("PATH=/opt/conda/bin:$PATH\nexport AWS_SECRET_ACCESS_KEY=hush\nunset http_proxy\n")
    environ = {"SPARK_CONF_DIR": str(tmp_path), "PATH": "/usr/bin:/bin", "http_proxy": "http://p"}
    worker = load_worker_settings(["spark://127.0.0.1:7077"], environ)
    assert worker.environment["PATH"] == "/opt/conda/bin:/usr/bin:/bin" and worker.environment["AWS_SECRET_ACCESS_KEY"] == "hush"
    assert "http_proxy" not in worker.environment and worker.environment_is_whole
    assert "hush" not in repr(worker)


async def test_a_driver_gets_the_whole_environment_and_nothing_of_the_daemon(tmp_path: Path) -> None:
    """As under systemd, the service variables are in the daemon's environment, and the user's variables are in spark-env.sh."""
    (tmp_path / "spark-env.sh").write_text("AWS_SECRET_ACCESS_KEY=hush\nOMP_NUM_THREADS=2\nPATH=/opt/conda/bin:$PATH\n")
    environ = {**os.environ, **dict.fromkeys(DAEMONS, ""), "SPARK_CONF_DIR": str(tmp_path), "SPARKD_SECRET": SECRET.decode()}
    master = await Master().start()
    given = load_worker_settings([f"spark://127.0.0.1:{master.port}", "-d", str(tmp_path / "work"), "--webui-port", "0"], environ)
    async with working(given) as worker:
        await master.registered()
        master.launch(command("/usr/bin/env", "-0", environment={"OMP_NUM_THREADS": "7"}))
        await master.report("FINISHED")
        text = worker.read_log("driver-1", 1, "stdout", None, 1 << 20).text.decode()
        found = dict(entry.split("=", 1) for entry in text.split("\0") if entry)
        assert (found["AWS_SECRET_ACCESS_KEY"], found["OMP_NUM_THREADS"]) == ("hush", "7")
        assert found["PATH"].startswith("/opt/conda/bin:")
        assert not (set(DAEMONS) - {"PWD"}) & set(found)
        assert found["SPARK_DRIVER_LOG_URL_STDOUT"].startswith("http://127.0.0.1:")
    await master.stop()


def test_spark_local_dir_is_the_fallback_scratch_directory(tmp_path: Path) -> None:
    from sparkd.processes.disk.scratch import configured_roots

    (tmp_path / "spark-defaults.conf").write_text("spark.local.dir /a, /b\n")
    environ = {"SPARK_CONF_DIR": str(tmp_path)}
    assert configured_roots(load_worker_settings(["spark://127.0.0.1:7077"], environ)) == ("/a", "/b")
    assert configured_roots(load_worker_settings(["spark://127.0.0.1:7077"], {**environ, "SPARK_LOCAL_DIRS": "/c"})) == ("/c",)
    assert configured_roots(load_worker_settings(["spark://127.0.0.1:7077"], {})) == ()
