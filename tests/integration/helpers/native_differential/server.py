"""Run SQL in one JVM that has the native engine's plugin, with a native job's class path and properties."""

import contextlib
import json
import subprocess
from dataclasses import dataclass
from pathlib import Path

from s3_jobs import client_environment
from spark_runtimes import jdk_program

from sparkd.shared import native_engine

ORDINARY = {"spark.comet.enabled": "false"}
PROPERTIES = {
    "spark.sql.extensions": "QueryServer",
    "spark.sql.session.timeZone": "UTC",
    "spark.sql.shuffle.partitions": "2",
    "spark.sql.leafNodeDefaultParallelism": "1",
    "spark.sql.catalogImplementation": "in-memory",
    "spark.driver.host": "127.0.0.1",
    "spark.driver.memory": "3g",
    # The tests' JVM options select a small code cache, which the generated code of thousands of queries would fill.
    "spark.driver.extraJavaOptions": "-XX:ReservedCodeCacheSize=256m -Xms3g",
    "spark.eventLog.enabled": "false",
    # These settings only save time.
    "spark.ui.enabled": "false",
    "spark.buffer.pageSize": "1m",
    "spark.sql.artifact.isolation.enabled": "false",
    "spark.sql.codegen.aggregate.fastHashMap.capacityBit": "10",
    "spark.sql.ui.retainedExecutions": "100",
    "spark.sql.ui.explainMode": "simple",
    "spark.sql.maxPlanStringLength": "100",
    "spark.sql.codegen.cache.maxEntries": "1000",
}


@dataclass(frozen=True)
class Result:
    """A query's rows or its error. `operators` has the classes in the final plan, and `sort_columns` the positions of the sort keys."""

    error: str
    rows: list
    types: list[str]
    sort_columns: list[int]
    operators: list[str]


class Server:
    """A client of QueryServer.java. A statement's settings apply only to that statement."""

    def __init__(self, process, directory):
        self.process = process
        self.directory = directory

    def reset(self):
        """Drop all tables, and start a new session."""
        self._request("reset", "", {})

    def execute(self, sql):
        """Run a command without the engine, and return its error or an empty string."""
        return self._request("execute", sql, ORDINARY).error

    def query(self, sql, settings):
        return self._request("query", sql, settings)

    def query_if_native(self, sql, settings):
        """Run a query, or return None if its plan has no native operator."""
        result = self._request("query if native", sql, settings)
        has_run = result.error or result.types
        return result if has_run else None

    def create_view(self, name, path):
        error = self.execute(f"CREATE OR REPLACE TEMPORARY VIEW {name} USING parquet OPTIONS (path '{path}')")
        assert not error, error

    def _request(self, action, sql, settings):
        print(json.dumps({"action": action, "sql": sql, "settings": settings}), file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        assert line.startswith("{"), f"The JVM has stopped during this statement: {sql}\n{line}See {self.directory}/server.log."
        response = json.loads(line)
        return Result(response["error"], response["rows"], response["types"], response["sortColumns"], response["operators"])


@contextlib.contextmanager
def running_server(home, directory):
    """Yield a Server. `home` is a Spark from s3_jobs.install with the connector comet."""
    classes = directory / "classes"
    source = Path(__file__).with_name("QueryServer.java")
    subprocess.run([jdk_program(home, "javac"), "-proc:none", "-cp", f"{home}/jars/*", "-d", classes, source], check=True)
    command = [home / "bin/spark-submit", "--master", "local[2]", "--driver-class-path", classes, "--class", "QueryServer"]
    for key, value in (PROPERTIES | native_engine.plugin_properties({}) | {"spark.sql.warehouse.dir": directory / "warehouse"}).items():
        command += ["--conf", f"{key}={value}"]
    environ = native_engine.add_to_environment(client_environment(home), str(home))
    with (directory / "server.log").open("w") as log:
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": log}
        with subprocess.Popen([*command, "spark-internal"], cwd=directory, env=environ, encoding="utf-8", **pipes) as process:
            try:
                yield Server(process, directory)
            finally:
                process.kill()
