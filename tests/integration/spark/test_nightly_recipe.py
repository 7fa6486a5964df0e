"""The commands of the nightly job in docs/streams.md run unchanged, against real daemons and Spark."""

from __future__ import annotations

import os
import re
import subprocess
import sys
import textwrap
from datetime import date, timedelta
from pathlib import Path

from http_receiver import receiving
from pyspark_apps import spark_home
from support.project import ROOT

from sparkd.up import LocalCluster

SECTION = (ROOT / "docs/streams.md").read_text().partition("## Schedule a nightly job")[2]
FAILING_DAY = "2000-01-01"
PROPERTIES = {"spark.sparkd.uploads.minFreeSpace": "1m"}
PYPROJECT = '[project]\nname = "shop"\nversion = "1"\nrequires-python = ">=3.11"\n'
PROGRAM = f"""import os, sys
print(*sys.argv[1:], os.environ["SPARKD_SCHEDULE"], os.environ["SPARKD_SCHEDULED_TIME"])
sys.exit(7 if os.environ["SPARKD_SCHEDULED_DATE"] == "{FAILING_DAY}" else 0)
"""


def test_the_recipe_creates_a_schedule_that_runs_the_project(tmp_path: Path) -> None:
    project = tmp_path / "shop"
    for name, text in {"pyproject.toml": PYPROJECT, "shop/__init__.py": "", "shop/daily.py": PROGRAM}.items():
        (project / name).parent.mkdir(parents=True, exist_ok=True)
        (project / name).write_text(text)
    create, test = (textwrap.dedent(block) for block in re.findall(r"(?s)```sh\n(.*?)```", SECTION)[:2])
    daemon_environ = {**os.environ, "SPARK_HOME": str(spark_home(tmp_path / "spark")), "PYSPARK_PYTHON": sys.executable}
    with (
        LocalCluster(tmp_path / "cluster", masters=1, workers=1, recovery="none", properties=PROPERTIES, environ=daemon_environ) as cluster,
        receiving() as (url, heartbeats),
    ):
        host, port = cluster.rest[0]
        environ = os.environ | {"SPARKD_MASTERS": f"{host}:{port}", "XDG_CACHE_HOME": str(tmp_path / "cache")}
        environ["PATH"] = f"{Path(sys.executable).parent}:{environ['PATH']}"

        def run(command: str, code: int = 0) -> str:
            done = subprocess.run(["sh", "-c", command], cwd=project, env=environ, capture_output=True, text=True, timeout=300, check=False)
            assert done.returncode == code, done.stderr
            return done.stdout

        assert "The schedule nightly was created" in run(create)
        run("sparkd schedule pause nightly")  # The test may run at 02:00.
        day, scheduled = re.fullmatch(r"--day (\S+) nightly (\S+)T0[23]:00:00\+0[12]:00\n", run(test)).groups()
        assert date.fromisoformat(scheduled) - date.fromisoformat(day) == timedelta(days=1)
        assert "It stays paused" in run(create.replace("--retries 2", "--retries 0"))
        assert run(f"sparkd schedule run nightly --for {FAILING_DAY} --follow", 7).endswith(f"{FAILING_DAY}T02:00:00+01:00\n")
        assert [one["state"] for one in cluster.client().schedule("nightly")["runs"]] == ["FAILED", "FINISHED"]

        (tmp_path / "url").touch(0o600)
        (tmp_path / "url").write_text(url)
        check = f"sparkd check --schedule nightly --heartbeat-url-file {tmp_path}/url"
        assert "paused" in run(check, 1) and not heartbeats
        run("sparkd schedule resume nightly")
        run(check)
        assert len(heartbeats) == 1
