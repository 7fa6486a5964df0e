"""The drill's test application reads the same data from the driver's JVM as from the REST API, which a secure cluster protects."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path

import pytest
from pyspark_apps import environment, spark_home

pytestmark = pytest.mark.slow

FILES = Path(__file__).resolve().parents[3] / "roles/drill/files"
PROGRAM = """\
import json, sys, urllib.request
import load
from pyspark import SparkContext

context = SparkContext()
context.parallelize(range(4), 2).count()
context._jsc.sc().listenerBus().waitUntilEmpty()


def api(context, what):
    url = f"{context.uiWebUrl}/api/v1/applications/{context.applicationId}/{what}"
    return json.load(urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url))


results = [[query(context, what) for what in ("executors", "stages/0?details=true")] for query in (api, load.query_status_store)]
with open(sys.argv[1], "w") as file:
    json.dump(results, file)
"""


def test_the_status_store_has_the_format_of_the_rest_api(tmp_path: Path) -> None:
    home = spark_home(tmp_path)
    (tmp_path / "program.py").write_text(PROGRAM)
    options = ["--master=local[1]", "--conf=spark.ui.enabled=true", "--conf=spark.ui.port=0", f"--py-files={FILES}/load.py"]
    command = [str(home / "bin/spark-submit"), *options, str(tmp_path / "program.py"), str(tmp_path / "out")]
    done = subprocess.run(command, env=environment(home, tmp_path / "conf"), cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    (api_executors, api_stages), (executors, stages) = json.loads((tmp_path / "out").read_text())
    assert [(one["id"], one["isActive"]) for one in executors] == [("driver", True)] and len(stages[0]["tasks"]) == 2
    assert api_executors[0]["hostPort"] == executors[0]["hostPort"]
    assert api_stages[0]["tasks"] == stages[0]["tasks"]
