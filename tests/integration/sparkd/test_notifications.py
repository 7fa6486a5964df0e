"""Notifications of failed runs with real daemons."""

from __future__ import annotations

import json
import sys
import urllib.request
from pathlib import Path

import pytest
from spark_programs import MARGIN_S
from support.polling import until
from support.webhooks import SECRET, Webhook, write_urls

from sparkd.up import LocalCluster

pytestmark = pytest.mark.lease

YEARLY = "0 0 1 1 *"
PASSWORD = "only-for-this-test"
FAILS_ON_REQUEST = """
import os, sys, time
while not os.path.exists(sys.argv[1]):
    time.sleep(0.01)
raise ValueError(f"cannot log in with {os.environ['DB']}")
"""


def job(*argv: str) -> dict[str, object]:
    return {"kind": "command", "argv": list(argv), "memory_mb": 64, "timeout_s": 600, "environment": {"DB": PASSWORD}}


def read(url: str) -> str:
    with urllib.request.urlopen(url, timeout=MARGIN_S) as response:  # noqa: S310
        return response.read().decode()


def test_a_failed_run_is_reported_although_leaders_die_and_another_server_hangs(tmp_path: Path) -> None:
    trigger = tmp_path / "fail-now"
    with (
        Webhook(hangs=True) as hook,
        Webhook(hangs=True) as hanging,
        LocalCluster(tmp_path / "cluster", masters=2, workers=1, recovery="filesystem") as cluster,
    ):
        urls_file = cluster.secret_file.with_name("notification-urls")
        write_urls(urls_file, team=hook.url, hanging=hanging.url)
        client = cluster.client(MARGIN_S)
        client.put_schedule("stuck", YEARLY, job("false"), notify="hanging")
        client.put_schedule("nightly", YEARLY, job(sys.executable, "-c", FAILS_ON_REQUEST, str(trigger)), notify="team")
        client.run_schedule("stuck", "first")
        until(lambda: hanging.requests)
        driver_id = client.run_schedule("nightly", "second")["id"]
        cluster.wait_driver(driver_id, "RUNNING", timeout_s=MARGIN_S)

        # The first leader dies as the run ends, and the second leader dies during its request.
        leader = cluster.leader()
        trigger.touch()
        cluster.kill(leader)
        until(lambda: hook.requests)
        hook.hangs = False
        cluster.kill(cluster.wait_alive(MARGIN_S))
        until(lambda: hook.accepted)
        run = hook.accepted[0]["run"]
        assert (run["schedule"], run["state"], run["driver_id"]) == ("nightly", "FAILED", driver_id)
        assert run["cause"].endswith("\nValueError: cannot log in with (redacted)") and PASSWORD not in json.dumps(hook.requests)
        assert driver_id in read(run["urls"][0])

        until(lambda: "schedule_notify_failed" in json.dumps(client.schedule("stuck")))
        web_ui = run["urls"][0].partition("/driver/")[0]
        shown = [read(web_ui + path) for path in ("/", "/json/", "/metrics", "/schedule/?name=stuck", "/schedule/?name=nightly")]
        shown += [json.dumps(client.schedules()), json.dumps(client.driver(driver_id)), json.dumps(hook.requests)]
        assert "no response within 10 s" in shown[3] and "cannot deliver" not in shown[4]
    written = [path.read_text(errors="replace") for path in cluster.directory.rglob("*") if path.is_file() and path != urls_file]
    assert any("event=notification_failed" in text for text in written)
    assert not [text for text in (*shown, *written) if SECRET in text]
