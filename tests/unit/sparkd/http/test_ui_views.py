"""Tests the web UI's view models: rows, totals, search, paging and the page header."""

from __future__ import annotations

import dataclasses
from pathlib import Path

from hypothesis import given
from hypothesis import strategies as st
from support.daemons.ui_harness import RECOVERY, SPARK82, SPARK83, FakeMaster, UiHarness, busy_cluster

from sparkd.core import events
from sparkd.core.states import MasterStatus
from sparkd.core.values import ProcessRef, ProcessReport
from sparkd.http.ui import header as ui_head
from sparkd.http.ui import views as ui_views
from sparkd.settings import RecoverySettings


@given(st.integers(0, 1000), st.integers(-5, 50), st.integers(1, 300))
def test_pages_cover_every_row_once(total: int, number: int, per_page: int) -> None:
    rows = tuple(range(total))
    page = ui_views.paginate_rows(rows, number, per_page)
    assert 1 <= page.number <= page.pages
    assert len(page.rows) <= per_page
    assert sum((ui_views.paginate_rows(rows, each, per_page).rows for each in range(1, page.pages + 1)), ()) == rows
    assert not page.rows or page.rows[0] == page.first - 1


def test_cluster_view_is_in_display_order() -> None:
    view = ui_views.build_cluster_view(busy_cluster().cluster)
    assert [row.host for row in view.workers] == ["spark85", "spark83", "spark84", "spark86"]  # The unreachable worker comes first.
    assert [job.name for job in view.jobs.queued] == ["big join", "wide scan"]
    assert [job.name for job in view.jobs.running] == ["train the ranking model", "sleep", "clicks to parquet", "report"]
    assert [job.state for job in view.jobs.completed] == ["FINISHED", "KILLED", "FAILED", "FINISHED"]


def test_totals_count_alive_workers_only() -> None:
    harness = busy_cluster()
    totals = ui_views.compute_cluster_totals(ui_views.build_cluster_view(harness.cluster))
    assert (totals.cores, totals.cores_used) == (32, 18)
    assert (totals.jobs, totals.jobs_queued) == ({"RUNNING": 4}, 2)
    assert totals.workers["ALIVE"] == 3
    assert totals.workers["UNKNOWN"] == 1
    assert totals.workers["DEAD"] == 0


def test_find() -> None:
    view = ui_views.build_cluster_view(busy_cluster().cluster)
    assert ui_views.search_cluster_view(view, "  ") is view
    found = ui_views.search_cluster_view(view, "SPARK86")
    assert [row.host for row in found.workers] == ["spark86"]
    assert [job.driver.worker_address for job in found.jobs.running] == ["spark86:41000"] * 2
    assert [job.name for job in ui_views.search_cluster_view(view, "wide").jobs.queued] == ["wide scan"]
    assert ui_views.search_cluster_view(view, "no such thing") == ui_views.ClusterView()


def test_driver_row_contains_no_secrets() -> None:
    harness = UiHarness()
    harness.worker("spark84")
    driver_id = harness.submit("job", "--password", "hidden-1", environment={"AWS_SECRET_ACCESS_KEY": "hidden-2"})
    row = ui_views.find_driver_row(harness.cluster, driver_id)
    assert row is not None
    assert "hidden" not in repr(dataclasses.asdict(row))


def test_driver_row_in_each_state() -> None:
    harness = UiHarness(1_700_000_000_000)
    driver_id = harness.submit("sleep", "60", supervise=True)
    waiting = ui_views.find_driver_row(harness.cluster, driver_id)
    assert waiting is not None
    assert (waiting.queued, waiting.started_ms, waiting.worker_host) == (True, 0, "")
    assert ui_views.explain_job_state(harness.cluster, driver_id) == ("No worker is ALIVE.",)
    harness.wall_ms += 5000
    harness.worker("spark84")
    running = ui_views.find_driver_row(harness.cluster, driver_id)
    assert running is not None
    assert (running.state, running.worker_host, running.worker_url) == ("RUNNING", "spark84", "http://spark84:8081")
    assert running.started_ms == 1_700_000_005_000
    assert [step.state for step in running.story] == ["RUNNING"]
    harness.end(driver_id, "FAILED", -9, "killed")
    ended = ui_views.find_driver_row(harness.cluster, driver_id)
    assert ended is not None
    assert (ended.final, ended.exit_code) == (True, -9)
    assert ui_views.explain_job_state(harness.cluster, driver_id) == ()


def test_an_application_with_its_executors() -> None:
    harness = UiHarness()
    harness.worker("spark84")
    row = ui_views.find_application_row(harness.cluster, harness.application("report"))
    assert row is not None
    assert (row.cores, row.max_cores) == (4, 4)
    assert [(each.state, each.cores, each.worker_url) for each in row.executors] == [("RUNNING", 2, "http://spark84:8081")] * 2


def test_unknown_ids() -> None:
    harness = UiHarness()
    assert ui_views.find_driver_row(harness.cluster, "x") is None
    assert ui_views.find_application_row(harness.cluster, "x") is None
    assert ui_views.explain_job_state(harness.cluster, "x") == ()


def test_links_are_only_made_of_plain_urls() -> None:
    harness = UiHarness()
    worker_id = harness.worker("spark84")
    worker = harness.cluster.workers[worker_id]
    worker.info = dataclasses.replace(worker.info, web_ui="javascript:alert(1)")
    assert ui_views.worker_row(worker).web_ui == ""


def test_header_of_a_leader() -> None:
    head = ui_head.build_page_header(FakeMaster(UiHarness()))
    assert head.status == "ALIVE"
    assert [(link.name, link.role, link.me) for link in head.masters] == [
        ("spark82:7077", "leader", True),
        ("spark83:7077", "standby", False),
    ]
    assert head.all_masters_url == "spark://spark82:7077,spark83:7077"


def test_header_of_a_standby() -> None:
    head = ui_head.build_page_header(FakeMaster(UiHarness(), reported_status=MasterStatus.STANDBY, led_by=SPARK83))
    assert head.leader is not None
    assert (head.leader.name, head.leader.web_ui) == (SPARK83.host + ":7077", SPARK83.web_ui)
    assert [link.role for link in head.masters] == ["leader", "standby"]
    assert head.all_masters_url == "spark://spark82:7077,spark83:7077"  # Every master shows the same URL.


def test_a_suspended_leader_does_not_name_itself() -> None:
    head = ui_head.build_page_header(FakeMaster(UiHarness(), reported_status=MasterStatus.STANDBY, led_by=SPARK82))
    assert head.leader is None
    assert {link.role for link in head.masters} == {"unknown"}


def test_facts() -> None:
    described = {
        "zz_other": "x" * 1000,
        "lease_left_s": -1.0,
        "engine": "ZOOKEEPER",
        "connected": False,
        "last_commit_ms": 0.0,
        "latch": None,
        "server": ("spark82", 2181),
        "epoch": 0,
        "masters": ["spark://spark82:7077"],
    }
    facts = ui_head.format_election_details(described, RECOVERY)
    assert [(fact.name, fact.value) for fact in facts][:-1] == [
        ("Recovery mode", "ZOOKEEPER"),
        ("ZooKeeper servers", "spark82:2181,spark83:2181,spark84:2181"),
        ("Connected", "no"),
        ("Current server", "spark82:2181"),
        ("Latch", "none"),
        ("Lease remaining", "0.0 s"),
        ("Epoch", "none"),
        ("Last write latency", "none yet"),
    ]
    assert (facts[-1].name, len(facts[-1].value)) == ("zz other", 300)
    assert [
        fact.value
        for fact in ui_head.format_election_details({"last_commit_ms": 2.318}, RecoverySettings("FILESYSTEM", Path("/srv/spark")))
    ] == [
        "/srv/spark",
        "2.3 ms",
    ]


def test_zookeeper_secret_is_not_shown() -> None:
    recovery = dataclasses.replace(RECOVERY, zookeeper_secret="hidden")
    assert "hidden" not in repr(ui_head.format_election_details({"engine": "ZOOKEEPER"}, recovery))


def test_a_process_shows_name_and_command_only() -> None:
    report = ProcessReport(ProcessRef("driver", "driver-1", 2), "RUNNING", 1, 1024)
    row = ui_views.driver_or_executor_row(report, {"name": "n", "command": "run --token t0p", "environment": "SECRET=t1p"})
    assert (row.name, row.what) == ("n", "run --token (redacted)")
    assert "t1p" not in repr(row)


def test_log_page_offsets() -> None:
    assert ui_views.build_log_page_range(0, 100, 100, 100) == ui_views.LogPage(0, 100, 100, 100, None, None)
    assert ui_views.build_log_page_range(150, 250, 300, 100) == ui_views.LogPage(150, 250, 300, 100, 50, 250)
    assert ui_views.build_log_page_range(50, 150, 150, 100).older == 0


def test_driver_row_keeps_the_host_of_a_dead_worker() -> None:
    harness = UiHarness()
    worker_id = harness.worker("spark84")
    driver_id = harness.submit("sleep", "1")
    harness.end(driver_id, "FINISHED", 0)
    harness.handle(events.WorkerDisconnected(worker_id))
    harness.boot_s += 10_000
    harness.handle(events.Tick())
    row = ui_views.find_driver_row(harness.cluster, driver_id)
    assert row is not None
    assert row.worker_host == "spark84"
