"""With spark.ui.reverseProxy, the leader serves a real application's web UI and its executor logs."""

from __future__ import annotations

import os
import re
import urllib.request
from pathlib import Path

import pytest
from interop_auth import LocalCluster
from pyspark_apps import Application, spark_home
from spark_programs import MARGIN_S

from sparkd.up import HOST

pytestmark = pytest.mark.interop

PROXY = {"spark.ui.reverseProxy": "true"}


def test_the_leader_proxies_an_applications_web_ui(tmp_path: Path) -> None:
    home = spark_home(tmp_path / "spark")
    environ = {**os.environ, "SPARK_HOME": str(home)}
    with LocalCluster(
        tmp_path / "cluster", masters=1, workers=1, cores=1, memory_mb=1200, recovery="filesystem", properties=PROXY, environ=environ
    ) as cluster:
        cluster.wait_alive(workers=1)
        leader = f"http://{HOST}:{cluster.ports.masters[0].web}"

        def page(path: str) -> str:
            with urllib.request.urlopen(leader + path, timeout=60) as answer:  # noqa: S310 the leader is http
                return str(answer.read().decode(errors="replace"))

        (tmp_path / "application").mkdir()
        (tmp_path / "application" / "page").touch()  # This file enables the program's web UI.
        application = Application(home, tmp_path / "application", cluster.master_url, PROXY | {"spark.cores.max": "1"})
        try:
            app_id = application.wait(MARGIN_S)
            assert application.do("total", timeout_s=MARGIN_S) == 499_500
            assert f'href="/proxy/{app_id}/"' in page("/")
            jobs = page(f"/proxy/{app_id}/")
            assert "Spark Jobs" in jobs, jobs[:2000]
            links = re.findall(rf'(?:href|src)="(/proxy/{app_id}/[^"]+\.(?:css|js))"', jobs)
            assert links and page(links[0]), jobs[:2000]
            executors = page(f"/proxy/{app_id}/api/v1/applications/{app_id}/executors")
            (stderr,) = re.findall(r'"stderr" : "([^"]+)"', executors)
            assert stderr.startswith("/proxy/worker-") and "CoarseGrainedExecutorBackend" in page(stderr.replace("&amp;", "&"))
            assert application.stop() == 0
        finally:
            application.kill()
