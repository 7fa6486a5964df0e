"""The start of real jobs with and without the class data archive. The JVMs have their default options."""

from __future__ import annotations

import contextlib
import json
import subprocess
import time
from collections.abc import Iterator, Mapping
from pathlib import Path

from apache import Apache
from application_rows import SHORT_JOBS, TIMEOUT_S
from archived_homes import add_archive, cluster_of, linked_home
from ensemble import Ensemble
from spark_programs import home_of
from support.polling import until

from sparkd.client import new_request_id
from sparkd.up import LocalCluster

#: Each program writes the time of its first result to a file, with the duration of the next jobs. Neither is the training job.
PYTHON = f"""\
import json, pathlib, sys, time
from pyspark.sql import SparkSession

context = SparkSession.builder.getOrCreate().sparkContext
context.parallelize(range(1000), 8).sum()
first = time.time()
for _ in range({SHORT_JOBS} if sys.argv[2] == "client" else 0):
    context.parallelize(range(4), 4).map(str).collect()
result = [first, time.time() - first]
context.stop()
pathlib.Path(sys.argv[1]).write_text(json.dumps(result))
"""
JAVA = """\
public class Job {
    public static void main(String[] arguments) throws Exception {
        var context = new org.apache.spark.api.java.JavaSparkContext(new org.apache.spark.SparkConf());
        context.parallelize(java.util.List.of(1, 2, 3, 4), 4).count();
        long first = System.currentTimeMillis();
        context.stop();
        java.nio.file.Files.writeString(java.nio.file.Path.of(arguments[0]), "[" + first + "e-3, 0]");
    }
}
"""
TITLES = {
    "client": "PySpark application in client mode: submission until the first result",
    "jobs": f"that application's next {SHORT_JOBS} short jobs",
    "cluster": "Java application in cluster mode: submission until the first result",
    "python": "PySpark application in cluster mode: submission until the first result",
}


PROPERTIES = {"spark.cores.max": "2", "spark.driver.host": "127.0.0.1"}


def _run(kind: str, environ: Mapping[str, str], url: str, cluster: LocalCluster | None, scratch: Path) -> dict[str, float]:
    """Run one application, and return its measurements by their keys in TITLES. Raises an exception if it fails."""
    result, client = scratch / f"{new_request_id()}.json", None
    began = time.time()
    if cluster and kind == "python":
        described = {"kind": "python", "resource": str(scratch / "job.py"), "arguments": [str(result), kind], "properties": PROPERTIES}
        cluster.client().submit(described | {"memory_mb": 1024}, new_request_id())
    else:
        options = [word for key, value in PROPERTIES.items() for word in ("--conf", f"{key}={value}")]
        program = ["--deploy-mode", "cluster", "--class", "Job", "job.jar"] if kind == "cluster" else ["job.py"]
        command = [f"{environ['SPARK_HOME']}/bin/spark-submit", "--master", url, *options, *program, str(result), kind]
        client = subprocess.Popen(command, env=environ, cwd=scratch, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        until(lambda: result.exists() and result.stat().st_size, TIMEOUT_S, f"the {kind} application wrote no result")
    finally:
        time.sleep(2)  # The application's processes must not slow down the next one.
        if client:
            client.kill()
            client.wait()
    first, jobs_s = json.loads(result.read_text())
    return {kind: first - began} | ({"jobs": jobs_s} if kind == "client" else {})


def rounds(scratch: Path, count: int, with_apache: bool) -> Iterator[dict[str, dict[str, float]]]:
    """Yield the measurements of each round for "archive" (sparkd with the archive), "sparkd" (without it) and "apache"."""
    plain = linked_home(home_of("4.3"), scratch / "plain")
    archived = add_archive(linked_home(home_of("4.3"), scratch / "archived"))
    jars, tools = scratch / "plain/jars", f"{plain['JAVA_HOME']}/bin"
    (scratch / "job.py").write_text(PYTHON)
    (scratch / "Job.java").write_text(JAVA)
    subprocess.run([f"{tools}/javac", "-proc:none", "-cp", f"{jars}/*", "Job.java"], cwd=scratch, check=True)
    subprocess.run([f"{tools}/jar", "cf", "job.jar", "Job.class"], cwd=scratch, check=True)
    with contextlib.ExitStack() as stack:
        variants: list[tuple[str, Mapping[str, str], str, LocalCluster | None]] = []
        for name, environ in (("archive", archived), ("sparkd", plain)):
            cluster = stack.enter_context(cluster_of(environ, scratch / name))
            variants.append((name, environ, cluster.master_url, cluster))
        if with_apache:
            ensemble = stack.enter_context(Ensemble(jars, scratch / "ensemble", size=1))
            apache = stack.enter_context(Apache(jars, scratch / "apache", ensemble.connect, workers=1))
            variants.append(("apache", plain, f"spark://{','.join(apache.endpoints)}", None))
        for _ in range(count):
            found: dict[str, dict[str, float]] = {name: {} for name, *_ in variants}
            for kind in ("client", "cluster", "python"):
                for name, environment, url, local in variants:
                    if local or kind != "python":  # Apache's daemons cannot run Python in cluster mode.
                        found[name] |= _run(kind, environment, url, local, scratch)
            yield found
            variants.reverse()
