"""Real Spark Connect servers with the role's settings, HAProxy with the project's configurations, and PySpark clients."""

from __future__ import annotations

import contextlib
import json
import os
import shlex
import shutil
import signal
import subprocess
import sys
import sysconfig
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import jinja2
import pytest
from ansible.plugins.filter.urlsplit import split_url
from pyspark_apps import environment
from support.inventories import PLAIN

from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import probe, settings
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.java_text import format_spark_properties
from sparkd.up import free_ports

ROOT = Path(__file__).resolve().parents[3]
JAR = ROOT / "roles/spark_connect/files/cache-cleaner.jar"
#: pandas 2 has no wheels for Python 3.15, so the client has pandas 3, as a host with that Python does.
CLIENT_PACKAGES = ("grpcio", "grpcio-status", "googleapis-common-protos", "pandas>=3,<4", "pyarrow", "zstandard", "pyyaml")
#: The client evaluates one expression per input line, and prints the result or the error.
CLIENT = """\
import json, sys, traceback
from pyspark import StorageLevel
from pyspark.sql import SparkSession
from pyspark.sql.functions import udf

spark = SparkSession.builder.getOrCreate()
for line in sys.stdin:
    try:
        print(json.dumps(eval(line)), flush=True)
    except Exception as error:
        traceback.print_exc()
        print(json.dumps(f"error: {error}"), flush=True)
"""


def client_python() -> Path:
    """Return the Python of a cached virtual environment with the libraries that PySpark needs for Spark Connect."""
    cache = Path(os.environ.get("SPARK_HA_CACHE") or Path.home() / ".cache" / "spark-ha")
    # All checkouts share the cache, and PySpark rejects a worker whose minor Python version differs from the client's.
    directory = cache / f"connect-client-{sysconfig.get_python_version()}"
    if not (directory / "complete").exists():
        subprocess.run([sys.executable, "-m", "venv", directory], check=True)
        subprocess.run([directory / "bin/python", "-m", "pip", "install", "--quiet", "--no-compile", *CLIENT_PACKAGES], check=True)
        (directory / "complete").touch()
    return directory / "bin/python"


def host_variables(name: str, secure: bool) -> dict[str, Any]:
    """Return the variables of a Connect host, with free ports."""
    port, local_port = free_ports(2)
    return {
        **PLAIN,
        **{"inventory_hostname": name, "cluster_address": "127.0.0.1", "cluster_secure": secure},
        **{"spark_connect_port": port, "spark_connect_local_port": local_port, "spark_connect_memory": "600m"},
        **{"spark_connect_cores": 1, "spark_connect_queue": "adhoc", "spark_connect_idle_timeout_s": 5},
        "spark_connect_properties": {} if secure else {"spark.connect.grpc.binding.address": "127.0.0.1"},
    }


def render(template: str, **variables: Any) -> str:
    """Render a file from templates/."""
    engine = jinja2.Environment(loader=jinja2.FileSystemLoader(ROOT / "templates"), trim_blocks=True, keep_trailing_newline=True)  # noqa: S701
    engine.filters["quote"] = lambda value: shlex.quote(str(value))
    engine.filters["to_json"] = json.dumps
    engine.filters["urlsplit"] = split_url
    return engine.get_template(template).render(cluster_name="test", cluster_packages_dir="/opt/spark-ha/packages", **variables)


class Processes(contextlib.ExitStack):
    """Starts processes with their logs in one directory, and kills their process groups on exit."""

    def __init__(self, home: Path, directory: Path) -> None:
        super().__init__()
        self.home, self.directory = home, directory

    def logs(self) -> str:
        """Return the end of each log, for failure messages."""
        return "\n".join(f"{path.name}:\n{path.read_text(errors='replace')[-2500:]}" for path in self.directory.glob("*.log"))

    def _start(self, name: str, command: Sequence[object], **options: Any) -> subprocess.Popen[str]:
        log = self.enter_context((self.directory / f"{name}.log").open("w"))
        options = {"stdout": log, "stderr": log, "cwd": self.directory, **options}
        process = self.enter_context(subprocess.Popen(list(map(str, command)), text=True, start_new_session=True, **options))

        @self.callback
        def kill() -> None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)

        return process

    def haproxy(self, name: str, configuration: str) -> None:
        """Start HAProxy on loopback."""
        program = shutil.which("haproxy") or shutil.which("/usr/sbin/haproxy") or pytest.skip("no HAProxy: install the package haproxy")
        path = self.directory / f"{name}.cfg"
        path.write_text(configuration.replace("bind :", "bind 127.0.0.1:"))
        self._start(name, [program, "-db", "-f", path])

    def server(self, variables: Mapping[str, Any], defaults: Mapping[str, str], token: str = "") -> subprocess.Popen[str]:
        """Start a server with its watchdog, as the unit does."""
        conf = self.directory / variables["inventory_hostname"]
        environ = environment(self.home, conf, defaults) | ({probe.TOKEN_VARIABLE: token} if token else {})
        merged = conf / "spark.conf"
        own = settings.server_properties({**variables, "_spark_connect_jar": str(JAR)})
        merged.write_text((conf / "spark-defaults.conf").read_text() + format_spark_properties(own))
        watchdog = shlex.join([sys.executable, "-I", probe.__file__, str(settings.server_port(variables)), "3"])
        script = f"{watchdog} & exec {shlex.join(settings.server_command(str(self.home), str(merged)))}"
        return self._start(conf.name, ["sh", "-c", script], env=environ, cwd=conf)

    def client(self, name: str, bundle: Path) -> Client:
        """Start a PySpark client in a shell that has sourced the bundle's connect.sh."""
        paths = [self.home / "python", *self.home.glob("python/lib/py4j-*.zip")]
        environ = {"PATH": os.environ["PATH"], "PYTHONPATH": os.pathsep.join(map(str, paths))}
        command = ["bash", "-c", '. "$0" && exec "$@"', bundle / "connect.sh", client_python(), "-c", CLIENT]
        return Client(self._start(name, command, env=environ, stdin=subprocess.PIPE, stdout=subprocess.PIPE))


class Client:
    """A PySpark process with one session, named `spark`."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self._process = process

    def evaluate(self, expression: str) -> Any:
        """Return the value of a Python expression, or its error as a text that starts with "error:"."""
        assert self._process.stdin and self._process.stdout
        self._process.stdin.write(f"{expression}\n")
        self._process.stdin.flush()
        return json.loads(self._process.stdout.readline() or '"error: the client has exited"')
