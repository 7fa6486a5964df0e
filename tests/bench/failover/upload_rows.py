"""Measures uploads on a secure cluster with the short session timeout. The requirements come from the package index."""

from __future__ import annotations

import os
import re
import subprocess
import sys
import time
from pathlib import Path

import security_rows

REPEATS = 5
PYPROJECT = """\
project = {name = "shop", version = "1.0", dependencies = ["pandas", "pyarrow"]}
build-system = {requires = ["setuptools"], build-backend = "setuptools.build_meta"}
"""


def peak_mib(pid: int) -> float:
    return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) / 1024


def epoch(cluster) -> int:
    return max(answer.body["epoch"]["number"] for answer in cluster.client().each("/leader").values() if answer.body["epoch"])


def measure(directory: Path) -> dict[str, list[float]]:
    """Return the values of each row. The drivers ask for more cores than a worker has, so that only the submissions are measured."""
    (project := directory / "project").mkdir(parents=True)
    (project / "main.py").write_text("import pandas\n")
    (project / "requirements.txt").write_text("pandas\npyarrow\n")
    with (directory / "large.bin").open("wb") as file:
        file.writelines(os.urandom(1 << 20) for _ in range(1024))
    with security_rows.secure_cluster(directory / "up", {"spark.sparkd.zookeeper.sessionTimeout": "1500ms"}, workers=1) as cluster:
        ca_file, token = security_rows.credentials(cluster)
        command = [sys.executable, "-m", "sparkd.cli", "submit", "--ca-file", ca_file, "--token-file", token, "--cores", "99"]
        command += ["--masters", ",".join(f"{host}:{port}" for host, port in cluster.rest), "--py", "main.py"]

        def submit(*options: str) -> float:
            began, environ = time.monotonic(), os.environ | {"XDG_CACHE_HOME": str(directory / "cache")}
            subprocess.run([*command, *options], cwd=project, env=environ, check=True, stdout=subprocess.DEVNULL)
            return time.monotonic() - began

        pid, first_epoch = cluster.child(cluster.leader()).pid, epoch(cluster)
        before = peak_mib(pid)
        found = {"upload-time": [submit("--upload", "--files", str(directory / "large.bin"))]}
        found |= {"upload-memory": [peak_mib(pid) - before], "upload-elections": [epoch(cluster) - first_epoch]}
        options = ("--working-dir", ".", "--requirements", "requirements.txt")
        submit(*options)
        found["upload-repeat"] = [submit(*options) - submit() for _ in range(REPEATS)]
        (project / "pyproject.toml").write_text(PYPROJECT)
        (project / "src/shop").mkdir(parents=True)

        def after_edit(number: int) -> float:
            (project / "src/shop/__init__.py").write_text(f"TAX = {number}\n")
            return submit("--project", ".")

        after_edit(-1)
        return found | {"upload-edit": [after_edit(number) - submit() for number in range(REPEATS)]}


def measure_fetch(directory: Path) -> dict[str, list[float]]:
    """Return the values of the rows for `sparkd fetch`. A new cluster keeps an upload from raising the peak first."""
    with security_rows.secure_cluster(directory / "up", {"spark.sparkd.zookeeper.sessionTimeout": "1500ms"}, workers=1) as cluster:
        ca_file, token = security_rows.credentials(cluster)
        options = ["--ca-file", ca_file, "--token-file", token, "--masters", ",".join(f"{host}:{port}" for host, port in cluster.rest)]

        def sparkd(command: str, *words: str) -> str:
            return subprocess.check_output([sys.executable, "-m", "sparkd.cli", command, *options, *words], cwd=directory, text=True)

        driver = sparkd("submit", "--wait", "--", "sh", "-c", "head -c 1G /dev/urandom >out").strip()
        pid, first_epoch = cluster.child(cluster.leader()).pid, epoch(cluster)
        before, began = peak_mib(pid), time.monotonic()
        sparkd("fetch", driver, "out")
        found = {"fetch-time": [time.monotonic() - began], "fetch-memory": [peak_mib(pid) - before]}
        assert (directory / "out").stat().st_size == 1 << 30
        return found | {"fetch-elections": [epoch(cluster) - first_epoch]}
