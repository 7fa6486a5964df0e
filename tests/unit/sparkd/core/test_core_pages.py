"""Tests for /json/, parsed by the project's strict reader, and for the text of `sparkd explain`."""

from __future__ import annotations

import json

from support.daemons.core_harness import CoreHarness, a_driver, an_app

from probes import pages
from sparkd.core import events
from sparkd.core.values import Policy, ProcessReport


def page(harness: CoreHarness) -> pages.MasterPage:
    return pages.parse_master_status(
        json.dumps({"url": "spark://h:7077", "status": "ALIVE", **harness.cluster.state_as_spark_json()}).encode()
    )


def test_json_matches_sparks_format() -> None:
    harness = CoreHarness()
    worker = harness.add_worker("w1", cores=4, memory_mb=4096, web_ui="http://host:8081")
    harness.add_worker("w2", cores=2)
    done, runs = harness.submit(a_driver(name="first")), harness.submit(a_driver(2, 1024, name="second"))
    waits = harness.submit(a_driver(64, environment={"PASSWORD": "hidden"}))
    app_id = harness.register_app(an_app("shell", cores=1, max_cores=1, user="me"))
    harness.sync()
    harness.exit(worker, harness.driver(done).process_ref, 0)
    harness.sync()
    harness.disconnect(harness.workers["w2"])
    seen = page(harness)
    assert [(entry.id, entry.state, entry.cores, entry.web_ui) for entry in seen.workers] == [
        ("w1", "ALIVE", 4, "http://host:8081"),
        ("w2", "UNKNOWN", 2, ""),
    ]
    assert (seen.cores, seen.memory_mb) == (4, 4096)  # Only ALIVE workers count.
    assert [(entry.id, entry.state, entry.main_class) for entry in seen.completed_drivers] == [(done, "FINISHED", "first")]
    assert [(entry.id, entry.state, entry.worker) for entry in seen.active_drivers] == [
        (runs, "RUNNING", "w2"),
        (waits, "SUBMITTED", "None"),
    ]
    assert [(entry.id, entry.name, entry.cores, entry.user) for entry in seen.active_apps] == [(app_id, "shell", 1, "me")]
    state = harness.cluster.state_as_spark_json()
    assert "hidden" not in json.dumps(state) and "PASSWORD" not in json.dumps(state)
    assert state["aliveworkers"] == 1
    driver = state["activedrivers"][0]  # type: ignore[index]
    assert (driver["starttime"], driver["submitdate"]) == ("1700001000000", "Tue Nov 14 22:30:00 UTC 2023")
    fields = {
        "id",
        "starttime",
        "name",
        "cores",
        "user",
        "memoryperexecutor",
        "memoryperslave",
        "resourcesperexecutor",
        "resourcesperslave",
    }
    assert set(state["activeapps"][0]) == fields | {"submitdate", "state", "duration"}  # type: ignore[index]


def test_duration_is_taken_from_the_callers_clock_and_ends_with_the_application() -> None:
    harness = CoreHarness()
    app_id = harness.register_app()
    begin = harness.now.wall_ms
    assert harness.cluster.state_as_spark_json(begin + 1500)["activeapps"][0]["duration"] == 1500  # type: ignore[index]
    harness.time += 10
    harness.handle(events.UnregisterApplication(app_id))
    assert harness.cluster.state_as_spark_json(begin + 99_000)["completedapps"][0]["duration"] == 10_000  # type: ignore[index]


def assert_explains(harness: CoreHarness, entity_id: str, *values: str) -> str:
    """Assert that the explanation of an entity contains these ids, numbers and keywords, and return the explanation."""
    text = " ".join(harness.cluster.explain_entity_state(entity_id))
    assert not [value for value in values if value not in text], text
    return text


def test_explain_says_why_a_driver_is_queued() -> None:
    harness = CoreHarness()
    first = harness.submit(a_driver(2))
    second = harness.submit(a_driver(2))
    assert_explains(harness, first, "No worker", "ALIVE")
    assert "ahead" not in " ".join(harness.cluster.explain_entity_state(second))  # Without workers, the first driver may never fit.
    harness.add_worker("w1", cores=1)
    assert_explains(harness, first, "the largest has 1 core(s)", "4096 MiB")
    harness.add_worker("w2", cores=3)
    assert_explains(harness, second, "1 of 2 ALIVE", "busy", "w2 has 1 core(s)")
    assert_explains(harness, first, "w2 (host:7001)", "not reported")


def test_driver_state_history_survives_failovers() -> None:
    harness = CoreHarness()
    harness.add_worker("w1")
    driver_id = harness.submit(a_driver(supervise=True))
    harness.sync()
    harness.disconnect(harness.workers["w1"])
    assert_explains(harness, driver_id, "timeout is 60 s")
    harness.pass_time(61)
    harness.failover()
    assert_explains(harness, driver_id, "attempt 2", "for 1 core(s)", "requeued because worker w1", "heartbeat for 60 s")
    assert_explains(harness, driver_id, "SUBMITTED -> RUNNING, attempt 1 assigned to w1", "RUNNING -> RELAUNCHING, attempt 1: worker w1")


def test_explain_says_how_to_resolve_an_unknown_driver() -> None:
    harness = CoreHarness()
    harness.add_worker("w1")
    driver_id = harness.submit()
    harness.kill(driver_id)
    assert_explains(harness, driver_id, "kill was requested")
    harness.disconnect(harness.workers["w1"])
    harness.pass_time(61)
    assert_explains(harness, driver_id, "sparkd kill --give-up")
    assert_explains(harness, "w1", "UNKNOWN", "sparkd kill --give-up", driver_id)


def test_explain_finished_drivers_workers_and_applications() -> None:
    harness = CoreHarness(Policy(max_executor_retries=1))
    harness.add_worker("w1")
    driver_id = harness.submit()
    report = ProcessReport(harness.driver(driver_id).process_ref, "FAILED", 1, 512, seq=1, exit_code=3, message="it fell")
    harness.handle(events.ProcessChanged("w1", report))
    assert_explains(harness, driver_id, "FAILED after 1 attempt", "final", "code 3", "it fell")
    app_id = harness.register_app(an_app(cores=1, max_cores=2))
    assert_explains(harness, app_id, "core limit: 0 core(s)", "needs 1")
    harness.handle(events.RequestExecutors(1, app_id, ((0, 2),)))
    assert_explains(harness, app_id, "2 executor(s)", "requested")
    assert_explains(harness, "w1", "2 of 4 core(s)")
    harness.handle(events.WorkerDecommissioned("w1"))
    assert_explains(harness, "w1", "no new work")
    harness.handle(events.UnregisterApplication(app_id, "KILLED", "by hand"))
    assert_explains(harness, app_id, "KILLED", "final", "by hand")
    assert harness.cluster.explain_entity_state("nobody") == ()


def test_unconfirmed_counts_during_recovery() -> None:
    harness = CoreHarness()
    harness.add_worker("w1")
    harness.register_app()
    harness.failover()
    assert harness.cluster.count_unconfirmed_entities() == (1, 1)
    assert_explains(harness, "w1", "0 s ago", "DEAD after 60 s")
    harness.connect(harness.workers["w1"])
    harness.handle(events.ApplicationConfirmed(next(iter(harness.cluster.applications))))
    assert harness.cluster.count_unconfirmed_entities() == (0, 0)


def test_explain_names_the_users_of_the_needed_capacity() -> None:
    harness = CoreHarness()
    harness.add_worker("w1", cores=8, memory_mb=8192)
    greedy = harness.register_app(an_app("etl", cores=1, user="ann"))
    harness.sync()
    waiting = harness.register_app(an_app("report", cores=1))
    assert_explains(harness, waiting, f"{greedy} (etl, user ann, no core limit", "spark.cores.max")
    assert_explains(harness, harness.submit(a_driver()), "8 core(s) and 4096 MiB")
    harness = CoreHarness(Policy(default_cores=4))
    harness.add_worker("w1", cores=4)
    harness.submit(a_driver(cores=1, name="job"))
    harness.register_app(an_app("etl", cores=1))
    assert "no core limit" not in assert_explains(harness, harness.submit(a_driver()), "(etl) has 3 core(s)", "(job) has 1 core(s)")
