"""Submit the job that reads and writes local paths."""

import subprocess
import sys

from pyspark_apps import JAVA
from spark_programs import MARGIN_S

PROPERTIES = {"spark.executor.memory": "512m", "spark.driver.memory": "512m", "spark.task.maxFailures": 1, "spark.ui.enabled": "false"}
PROPERTIES |= {"spark.driver.extraJavaOptions": JAVA, "spark.executor.extraJavaOptions": JAVA}
OPTIONS = [word for key, value in PROPERTIES.items() for word in ("--conf", f"{key}={value}")]


def submit(cluster, files, *arguments, exit_code=0):
    """Run a project. Its driver takes the only core of a worker, so its executors are on other workers."""
    for name, text in files.items():
        (cluster.laptop / name).parent.mkdir(parents=True, exist_ok=True)
        (cluster.laptop / name).write_text(text)
    command = [sys.executable, "-m", "sparkd.cli", "submit", "--masters", "{}:{}".format(*cluster.rest[0]), "--follow", *OPTIONS]
    command += ["--working-dir", ".", "--py", "main.py", *arguments]
    done = subprocess.run(command, cwd=cluster.laptop, capture_output=True, text=True, timeout=2 * MARGIN_S)
    assert done.returncode == exit_code, done.stderr[-6000:]
    return done
