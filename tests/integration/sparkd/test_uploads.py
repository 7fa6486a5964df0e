"""A Python project from a client runs on a secure cluster, although the leader and its files are lost after the acknowledgement."""

import os
import shutil
import subprocess
import sys
import tarfile

from cluster_helpers import leading
from pyspark_apps import spark_home
from spark_programs import MARGIN_S
from support.daemons.secure_web import SecureWeb
from support.daemons.wheels import wheel

from sparkd.settings import TlsFiles
from sparkd.up import LocalCluster, Shape

PROGRAM = """\
import json, os, sys
from pyspark import SparkContext
from local import job

found = {"driver": job.inspect(), "config": json.load(open(sys.argv[1]))}
os.chdir("/")
context = SparkContext()
found["executor"] = context.parallelize([1], 1).map(lambda _: job.inspect()).first()
context.stop()
print(json.dumps(found))
"""
MODULE = """\
import os, dependency, extra
def inspect():
    return [dependency.VERSION, extra.NAME, open("table.csv").read(), os.environ["LAUNCHER"]]
"""
EXPECTED = '{"driver": ["2.0", "extra", "rows", "packed"], "config": 7, "executor": ["2.0", "extra", "rows", "packed"]}\n'


def test_a_project_runs_after_the_leaders_host_is_lost(tmp_path):
    files = {"my project/main.py": PROGRAM, "my project/local/job.py": MODULE, "my project/stdout": "7", "my project/r.txt": "dependency"}
    files |= {"table.csv": "rows", "extra.py": "NAME = 'extra'", "on-workers/dependency.py": "VERSION = '1.0'"}
    files["env/python"] = f'#!/bin/sh\nLAUNCHER=packed exec {sys.executable} "$@"\n'
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    with tarfile.open(tmp_path / "env.tar.gz", "w:gz") as archive:
        archive.add(tmp_path / "env", "bin")
    wheel(tmp_path / "wheels", "dependency", "2.0")
    secure = SecureWeb(tmp_path)
    shape = Shape(masters=2, workers=1, zookeeper=1, tokens=True, web_tls=TlsFiles(secure.ca.file, secure.master_key))
    python_path = os.pathsep.join(filter(None, (str(tmp_path / "on-workers"), os.environ.get("PYTHONPATH"))))
    environ = {**os.environ, "SPARK_HOME": str(spark_home(tmp_path / "spark")), "PYTHONPATH": python_path}
    with LocalCluster(tmp_path / "up", shape, environ=environ) as cluster:
        client = os.environ | {"SPARKD_MASTERS": ",".join(f"{host}:{port}" for host, port in cluster.rest)}
        client |= {"SPARKD_TOKEN_FILE": str(cluster.token_key_file), "SPARKD_CA_FILE": str(secure.ca.file)}
        client |= {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(tmp_path / "wheels"), "XDG_CACHE_HOME": str(tmp_path / "cache")}

        def sparkd(*words):
            done = subprocess.run([sys.executable, "-m", "sparkd.cli", *words], env=client, cwd=tmp_path, capture_output=True, text=True)
            assert done.returncode == 0, done.stderr
            return done.stdout

        blocker = cluster.client().submit({"kind": "command", "argv": ["sleep", str(MARGIN_S)], "cores": shape.cores}, "blocker")
        options = ["--working-dir", "my project", "--requirements", "r.txt", "--py", "main.py", "--request-id", "project"]
        options += ["--upload", "--files", "table.csv", "--py-files", "extra.py", "--archives", "env.tar.gz#environment"]
        options += ["--conf", "spark.pyspark.python=./environment/bin/python", "--memory", "512m", "--executor-memory", "512m"]
        sparkd("submit", *options, "--", "stdout")
        old = leading(cluster).name
        cluster.kill(old, restart=False)
        shutil.rmtree(cluster.directory / old / "uploads")
        cluster.client().kill(blocker)
        assert sparkd("submit", "--follow", *options, "--", "stdout") == EXPECTED
