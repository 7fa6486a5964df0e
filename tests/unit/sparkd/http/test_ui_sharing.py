"""The web UI, the JSON endpoints and /metrics show queues, submitters, crash loops, and the reasons why work waits."""

from __future__ import annotations

import time

from support.daemons.ui_harness import UiHarness, shared_cluster
from support.daemons.ui_reading import gauges, page, request, row, visible

from sparkd.core import events
from sparkd.core.states import MasterStatus
from sparkd.core.values import DriverDescription, Policy, Queue
from sparkd.http.ui import views as ui_views

MARKUP = "<img src=x>"


def test_queue_table_shows_limits_usage_and_waiting_work() -> None:
    text = page(shared_cluster())
    assert row(text, "queue-adhoc") == (
        "adhoc fair, preemptible 25% 4 cores, 7.5 GiB 50% 8 cores, 15 GiB 8 of 8 8 GiB of 15 GiB 2 1 waiting for executors 1"
    )
    assert row(text, "queue-etl").startswith("etl FIFO 62.5% 10 cores")


def test_queues_are_hidden_unless_configured() -> None:
    harness = UiHarness()
    harness.worker("spark84")
    driver_id, app_id = harness.submit("sleep", "60"), harness.application("report")
    for path in ("/", f"/driver/?driverId={driver_id}", f"/app/?appId={app_id}"):
        assert "Queue" not in page(harness, path)
    assert "queues" not in request(harness, "/json/").json
    assert not any(queue for _, queue in gauges(harness))


def test_drivers_show_their_queue_and_submitter() -> None:
    harness = shared_cluster()
    _, running, queued = harness.cluster.drivers
    text = page(harness)
    assert "ben unverified queue etl RUNNING" in row(text, running) and "by ben (unverified, from 10.0.0.5)" in text
    assert "10.0.0.7 queue adhoc" in row(text, queued)
    assert "Queue adhoc Submitted By 10.0.0.7" in visible(page(harness, f"/driver/?driverId={queued}"))
    listed = request(harness, "/sparkd/v1/drivers").json["drivers"]
    assert [(each["queue"], each["submitted_by"]) for each in listed[::2]] == [("etl", "alice"), ("adhoc", "10.0.0.7")]


def test_search_matches_queues_submitters_and_crash_loops() -> None:
    view = ui_views.build_cluster_view(shared_cluster().cluster)
    for text, names in (
        ("alice", ["clicks to parquet"]),
        ("crash loop", ["clicks to parquet"]),
        ("adhoc", ["report", "notebook", "backfill"]),
    ):
        jobs = ui_views.search_cluster_view(view, text).jobs
        assert [job.name for job in (*jobs.running, *jobs.queued)] == names


def test_submitters_and_queue_names_are_escaped() -> None:
    harness = UiHarness(policy=Policy(queues=(Queue(MARKUP, 50),)))
    harness.worker("spark84")
    drivers = [harness.submit("x", cores=cores, queue=MARKUP, submitted_by=MARKUP) for cores in (1, 64)]
    app_id = harness.application("report", queue=MARKUP, driver_id=MARKUP)
    for path in ("/", f"/driver/?driverId={drivers[0]}", f"/app/?appId={app_id}"):
        text = page(harness, path)
        assert MARKUP not in text and MARKUP in visible(text)


def test_driver_and_application_link_to_each_other() -> None:
    harness = shared_cluster()
    driver_id, app_id = list(harness.cluster.drivers)[1], next(iter(harness.cluster.applications))
    harness.handle(events.UnregisterApplication(app_id))
    harness.end(driver_id, "FINISHED", 0)
    assert f'href="../app/?appId={app_id}"' in page(harness, f"/driver/?driverId={driver_id}")
    assert f'href="../driver/?driverId={driver_id}"' in page(harness, f"/app/?appId={app_id}")
    assert request(harness, f"/sparkd/v1/drivers/{driver_id}").json["applications"] == [app_id]
    assert request(harness, "/sparkd/v1/applications").json["applications"][-1]["driver"] == driver_id


def test_application_does_not_link_to_an_unknown_driver() -> None:
    harness = UiHarness()
    assert "driverId=" not in page(harness, f"/app/?appId={harness.application('report', driver_id='driver-20260101000000-0099')}")


def test_waiting_application_shows_the_reason() -> None:
    harness = shared_cluster()
    _, running, waiting = harness.cluster.applications
    text = page(harness)
    assert "WAITING" in row(text, waiting) and "0 executors Queue adhoc would exceed its maximum" in row(text, waiting)
    assert "maximum" not in row(text, running)
    assert "maximum" in page(harness, f"/app/?appId={waiting}").partition('id="summary"')[0]


def test_running_application_shows_a_reason_only_below_a_core_limit() -> None:
    for max_cores, shown in ((None, False), (8, False), (12, True)):
        harness = UiHarness()
        harness.worker("spark84", cores=8)
        app_id = harness.application("report", max_cores=max_cores)
        assert ("No worker has 2 core(s)" in row(page(harness), app_id)) is shown


def test_every_waiting_driver_shows_a_reason() -> None:
    harness = UiHarness()
    harness.worker("spark84")
    drivers = [harness.submit("x", cores=8) for _ in range(ui_views.EXPLAINED_ROWS + 2)]
    assert "SUBMITTED No worker has 8 core(s) and 1024 MiB free. 8 cores" in row(page(harness), drivers[-1])


def test_core_limit_defaults_to_the_cluster_setting() -> None:
    harness = UiHarness(policy=Policy(default_cores=6))
    default, explicit = harness.application("a", max_cores=None), harness.application("b", max_cores=4)
    assert "Cores 0 of 6 spark.deploy.defaultCores" in visible(page(harness, f"/app/?appId={default}"))
    assert "Cores 0 of 4 Executor Memory" in visible(page(harness, f"/app/?appId={explicit}"))


def test_crash_loop_is_marked_and_counted() -> None:
    harness = shared_cluster()
    looping, healthy, _ = harness.cluster.drivers
    text = page(harness)
    assert "crash loop started 5 times" in row(text, looping) and "crash loop" not in row(text, healthy)
    assert "1 in a crash loop" in text
    assert [each["crash_loop"] for each in request(harness, "/sparkd/v1/drivers").json["drivers"]] == [True, False, False]
    assert gauges(harness)["sparkd_drivers_crash_looping", ""] == 1
    assert gauges(harness, MasterStatus.STANDBY)["sparkd_drivers_crash_looping", ""] == 0


def test_crash_loop_mark_expires_without_a_cluster_event() -> None:
    harness = UiHarness(time.time_ns() // 1_000_000 - 3_600_000)
    harness.worker("spark84")
    harness.restart(harness.submit("x", supervise=True), 4)
    assert "crash loop" not in page(harness)
    assert gauges(harness)["sparkd_drivers_crash_looping", ""] == 0


def test_reservations_are_listed_and_counted() -> None:
    harness = UiHarness()
    harness.worker("spark84")
    assert "Reservations" not in page(harness) and gauges(harness)["sparkd_core_preempted_executors_total", ""] == 0
    assert gauges(harness)["sparkd_core_launched_executors_total", ""] == 0
    harness.handle(events.SubmitDriver(0, DriverDescription("jvm", properties={"spark.executor.cores": "2"})))
    (driver_id,), (worker_id,) = harness.cluster.drivers, harness.cluster.workers
    assert row(page(harness), "reservation-1") == f"{driver_id} first executor {worker_id} 2 1 GiB the application to request an executor"
    assert f"2 core(s) and 1024 MiB are reserved on {worker_id}" in visible(page(harness, f"/driver/?driverId={driver_id}"))
    found = gauges(harness)
    assert [found[f"sparkd_{name}", ""] for name in ("reservations", "cores_reserved", "memory_reserved_bytes")] == [1, 2, 1 << 30]


def test_queue_metrics_and_json() -> None:
    harness = shared_cluster()
    assert {name.removeprefix("sparkd_queue_"): value for (name, queue), value in gauges(harness).items() if queue == "adhoc"} == {
        "cores_guaranteed": 4,
        "cores_maximum": 8,
        "cores_used": 8,
        "cores_preempted": 0,
        "memory_guaranteed_bytes": 7680 << 20,
        "memory_maximum_bytes": 15360 << 20,
        "memory_used_bytes": 8192 << 20,
        "memory_preempted_bytes": 0,
        "cores_measured": 0,
        "memory_measured_bytes": 0,
        "applications": 2,
        "applications_waiting": 1,
        "drivers_waiting": 1,
    }
    queues = request(harness, "/json/").json["queues"]
    assert [(each["name"], each["coresguaranteed"], each["coresused"]) for each in queues[::2]] == [("adhoc", 4, 8), ("etl", 10, 8)]
    assert request(harness, "/json/queues").json == {"queues": queues}
