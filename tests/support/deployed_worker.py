"""Gives a loopback worker the environment that jobs inherit from a deployed worker.

integration/conftest.py applies `configure` to each worker of a LocalCluster. integration/test_spark_env.py compares the result with the
files that Ansible renders. Workers also inherit the test run's variables, such as PATH, TMPDIR and JAVA_TOOL_OPTIONS.
"""

from __future__ import annotations

import shutil
import sys
from collections.abc import Mapping
from pathlib import Path

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings import spark_config

#: These inventory variables are empty, so spark-env.sh omits them. A test passes addresses, ports and sizes as flags.
EMPTY_VARIABLES = (
    "cluster_address",
    "scala_home",
    "spark_hadoop_conf_dir",
    "spark_hadoop_home",
    "spark_master_port",
    "spark_master_webui_port",
    "spark_public_dns",
    "spark_work_dir",
    "spark_worker_cores",
    "spark_worker_memory",
    "spark_worker_port",
    "spark_worker_webui_port",
)


def scratch_dir(directory: Path) -> Path:
    """Return SPARK_LOCAL_DIRS of the worker whose files are in `directory`."""
    return directory / "local"


def configure(directory: Path, environ: Mapping[str, str]) -> None:
    """Write spark-env.sh and java-opts for a worker that starts with `environ`. As on a host, `environ` overrides spark-env.sh."""
    conf_dir = Path(environ["SPARK_CONF_DIR"])
    log_dir = directory / "log"
    for path in (conf_dir, log_dir, scratch_dir(directory)):
        path.mkdir(parents=True, exist_ok=True)
    variables = dict.fromkeys(EMPTY_VARIABLES, "") | {
        "cluster_java_home": _java_home(environ),
        "cluster_scala_line": _scala_version(environ),
        "cluster_secure": False,
        "spark_conf_dir": str(conf_dir),
        "spark_daemons": "sparkd",
        "spark_environment": {},
        "spark_local_dir": [scratch_dir(directory)],
        "spark_log_dir": str(log_dir),
        "spark_log_level": "info",
        "spark_python": sys.executable,
        "spark_short_lease_ms": 0,
        "spark_silence_restarts_drivers": False,
        "spark_silence_timeout_s": 0,
    }
    # LocalCluster sets this variable for its daemons, but the jobs of a deployed worker do not inherit it.
    lines = ["unset PYTHONUNBUFFERED"]
    for section in spark_config.spark_env_sections(variables).values():
        lines += [spark_config.format_shell_default(name, value) for name, value in section.items()]
    (conf_dir / "spark-env.sh").write_text("\n".join(lines) + "\n")
    (conf_dir / spark_config.JAVA_OPTS_FILE).write_text(spark_config.JAVA_OPTS)


def _java_home(environ: Mapping[str, str]) -> str:
    java = shutil.which("java", path=environ.get("PATH"))
    return str(Path(java).resolve().parent.parent) if java else ""


def _scala_version(environ: Mapping[str, str]) -> str:
    home = environ.get("SPARK_HOME")
    jar = next(Path(home).glob("jars/spark-core_*.jar"), None) if home else None
    return jar.name.removeprefix("spark-core_").partition("-")[0] if jar else ""
