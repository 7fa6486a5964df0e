"""The commands of docs/pipeline.md run unchanged on the project in examples/pipeline, against real daemons and Spark."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from decimal import Decimal
from pathlib import Path

import pyarrow.parquet
import pytest
from http_receiver import receiving
from spark_programs import home_of
from support.project import ROOT

from sparkd.up import LocalCluster

DEPLOY, BACKFILL, REPAIR, ROLLBACK = re.findall(r"(?s)```sh\n(.*?)```", (ROOT / "docs/pipeline.md").read_text())
GIT_USER = {f"GIT_{role}_{field}": "ci@example.com" for role in ("AUTHOR", "COMMITTER") for field in ("NAME", "EMAIL")}


def revenue_of_berlin(data: Path) -> dict[str, Decimal]:
    rows = pyarrow.parquet.read_table(data / "revenue").to_pylist()
    assert len(rows) == 2 * len({row["day"] for row in rows})
    return {row["day"]: row["revenue"] for row in rows if row["city"] == "Berlin"}


@pytest.mark.gate
def test_the_guide_deploys_backfills_repairs_and_rolls_back(tmp_path: Path) -> None:
    project, data = shutil.copytree(ROOT / "examples/pipeline", tmp_path / "shop"), tmp_path / "data"
    data.mkdir()
    daemon_environ = {**os.environ, "SPARK_HOME": str(home_of("4.3")), "PYSPARK_PYTHON": sys.executable}
    with receiving() as (url, notifications):
        (tmp_path / "urls").touch(0o600)
        (tmp_path / "urls").write_text(f"ops {url}\n")
        properties = {"spark.sparkd.uploads.minFreeSpace": "1m", "spark.sparkd.notificationUrlsFile": str(tmp_path / "urls")}
        with LocalCluster(tmp_path / "cluster", masters=1, workers=1, recovery="none", properties=properties, environ=daemon_environ) as up:
            host, port = up.rest[0]
            environ = os.environ | GIT_USER | {"SPARKD_MASTERS": f"{host}:{port}", "XDG_CACHE_HOME": str(tmp_path / "cache")}
            environ |= {"PATH": f"{Path(sys.executable).parent}:{environ['PATH']}", "SHOP_DATA": str(data), "data": str(data)}

            def run(commands: str, code: int = 0) -> str:
                done = subprocess.run(["sh", "-ec", commands], cwd=project, env=environ, capture_output=True, text=True, check=False)
                assert done.returncode == code, done.stdout + done.stderr
                return done.stdout

            run("git init && git add . && git commit -m 'Add the pipeline'")
            assert "The schedule shop was created" in run(DEPLOY)
            run("sparkd schedule pause shop")  # The test may run at 02:00.
            run(BACKFILL, 1)
            assert revenue_of_berlin(data) == {"2026-12-01": Decimal("7.5"), "2026-12-03": Decimal("14.5")}
            assert len(notifications) == 1

            assert "no successful run for 2026-12-03T02:00:00+01:00 (FAILED)" in run(REPAIR)
            expected = {"2026-12-01": Decimal("7.5"), "2026-12-02": Decimal(11), "2026-12-03": Decimal("14.5")}
            assert revenue_of_berlin(data) == expected
            repaired = up.client().schedule("shop")
            assert repaired["failures"] == [] and repaired["runs"][0]["executor_memory"]["used_mb"] > 0
            assert run(f"sparkd logs {repaired['runs'][0]['driver_id']}") == "Stage report for 2026-12-02\n"

            faulty = run("sed -i 's/quantity \\*/quantity +/' shop/stages.py && git commit -qam 'Break the revenue' && ./deploy.sh")
            assert "changed git commit" in faulty and "changed project files" in faulty
            run("sparkd schedule run shop --for 2026-12-04 --follow")
            assert revenue_of_berlin(data) != expected
            run(ROLLBACK)
            assert revenue_of_berlin(data) == expected
            assert up.client().schedule("shop")["digest"] == repaired["digest"]
