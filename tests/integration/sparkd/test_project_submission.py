"""A packaged project's entry point runs on a cluster, and its code, packages and variables reach the executors."""

import os
import sys

from pyspark_apps import spark_home
from support import live_files
from support.daemons.project_jobs import run, tree
from support.daemons.wheels import wheel

from sparkd.up import LocalCluster, Shape

PYPROJECT = """\
project = {name = "shop", version = "1.5", dependencies = ["rates", "enum", "pyspark"], scripts = {shop-etl = "shop:main"}}
build-system = {requires = ["uv_build"], build-backend = "uv_build"}
"""
MODULE = """\
import importlib.metadata, os, sys, rates
def inspect(_):
    return [rates.VERSION, importlib.metadata.version("shop"), os.environ["TABLE"] == "hidden_orders"]
def main():
    from pyspark import SparkContext
    with SparkContext() as context:
        print(context.master[:8], context.getConf().get("spark.shop.region"), sys.argv[1], context.range(1).map(inspect).collect())
"""


def test_an_entry_point_runs_with_its_project_on_the_executors(tmp_path, monkeypatch):
    files = {"pyproject.toml": PYPROJECT, "src/shop/__init__.py": MODULE, ".env": "TABLE=hidden_orders", ".gitignore": ".env"}
    files["src/shop/export.py"] = "import rates; open('out/new', 'w').write(rates.VERSION)"
    root, events = tree(tmp_path / "my project", files | {"out/old": "", "out/.gitkeep": ""}), tmp_path / "events"
    events.mkdir()
    wheel(tmp_path / "wheels", "rates", "2.0", more="Requires-Python: =={}.{}.{}\n".format(*sys.version_info))
    wheel(tmp_path / "wheels", "enum")  # Neither the driver nor an executor could start if this module hid the standard library.
    environ = {**os.environ, "SPARK_HOME": str(spark_home(tmp_path / "spark")), "PYSPARK_PYTHON": sys.executable}
    with LocalCluster(tmp_path / "up", Shape(masters=1, workers=1, zookeeper=1), environ=environ) as cluster:
        for name, value in {"PIP_NO_INDEX": 1, "PIP_FIND_LINKS": tmp_path / "wheels", "XDG_CACHE_HOME": tmp_path / "cache"}.items():
            monkeypatch.setenv(name, str(value))
        submit = [sys.executable, "-m", "sparkd.cli", "submit", "--masters={}:{}".format(*cluster.rest[0]), "--follow", "--project", root]
        properties = ("shop.region=eu", "eventLog.enabled=true", "eventLog.compress=false", f"eventLog.dir={events}")
        options = ["--env-file=.env", "--memory=512m", "--executor-memory=512m", *(f"--conf=spark.{each}" for each in properties)]
        assert run(*submit, *options, "--", "shop-etl", "monday") == "spark:// eu monday [['2.0', '1.5', True]]"
        logs = b"".join(path.read_bytes() for path in (*events.rglob("*"), *live_files.find(cluster.directory, "stderr")) if path.is_file())
        assert b"spark.executorEnv.TABLE" in logs and b"hidden_orders" not in logs
        run(*submit, "--output", "out", "--overwrite", "-m", "shop.export")
        assert {path.name: path.read_text() for path in (root / "out").iterdir()} == {"new": "2.0", ".gitkeep": ""}
