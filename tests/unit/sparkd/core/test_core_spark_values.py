"""Tests for how data from Spark's applications, drivers and workers appears in records, notifications and the web UI."""

from __future__ import annotations

import base64
import json

import pytest
from support.daemons.core_harness import CoreHarness, a_driver, an_app

from sparkd.core import events
from sparkd.core.codec import CodecError, decode, encode
from sparkd.core.drivers import MAX_PAYLOAD
from sparkd.core.effects import NotifyApplication
from sparkd.core.entities import Driver, Worker
from sparkd.core.values import ApplicationDescription, DriverDescription, ProcessRef, ProcessReport, WorkerInfo
from sparkd.http import views
from sparkd.http.ui import views as ui_views


def last(harness: CoreHarness, notice: str) -> NotifyApplication:
    return next(found for found in reversed(harness.notices) if found.notice == notice)


# --- records


def test_old_records_get_default_values() -> None:
    worker = encode(Worker(WorkerInfo("w", "h", 1, 2, 3)))
    driver = encode(Driver("d", 0, a_driver(), 0))
    assert worker["info"].pop("protocol") == "sparkd" and "spark_line" not in driver["description"]
    assert decode(Worker, worker).info == WorkerInfo("w", "h", 1, 2, 3, protocol="sparkd")
    found = decode(Driver, driver).description
    assert (found.spark_line, found.payload) == ("", b"")


def test_a_driver_payload_round_trips_as_base64() -> None:
    harness = CoreHarness()
    driver_id = harness.submit(a_driver(payload=b"\xac\xed\x00secret", spark_line="4.3"))
    stored = json.loads(harness.store["driver", driver_id])["description"]
    assert (base64.b64decode(stored["payload"]), stored["spark_line"]) == (b"\xac\xed\x00secret", "4.3")
    harness.failover()
    assert harness.driver(driver_id).description.payload == b"\xac\xed\x00secret"
    harness.kill(driver_id)
    assert harness.driver(driver_id).description.payload == b"" and "payload" not in harness.store["driver", driver_id]


def test_a_worker_keeps_its_protocol() -> None:
    harness = CoreHarness()
    harness.add_worker("w1", protocol="spark", spark_lines=("3.5",))
    harness.failover()
    assert harness.cluster.workers["w1"].info.protocol == "spark" and harness.cluster.workers["w1"].info.spark_lines == ("3.5",)
    record = json.loads(harness.store["worker", "w1"])
    record["info"]["protocol"] = "akka"
    with pytest.raises(CodecError, match=r"info\.protocol"):
        decode(Worker, record)


def test_payloads_are_bounded_and_never_shown() -> None:
    harness = CoreHarness()
    harness.handle(events.SubmitDriver(1, a_driver(payload=b"x" * (MAX_PAYLOAD + 1))))
    assert not harness.answers[-1].ok and str(MAX_PAYLOAD) in harness.answers[-1].message and not harness.store
    driver_id = harness.submit(a_driver(payload=b"secret"))
    app_id = harness.register_app(an_app(payload=b"secret"))
    shown = [
        repr(DriverDescription("jvm", payload=b"secret")),
        repr(ApplicationDescription("a", payload=b"secret")),
        repr(views.driver_details_json(harness.cluster, driver_id)),
        repr(views.all_applications_json(harness.cluster)),
        repr(ui_views.find_driver_row(harness.cluster, driver_id)),
        repr(ui_views.find_application_row(harness.cluster, app_id)),
        repr(harness.cluster.state_as_spark_json()),
        repr((harness.cluster.explain_entity_state(driver_id), harness.cluster.explain_entity_state(app_id))),
    ]
    assert not [text for text in shown if "secret" in text or "c2VjcmV0" in text]


# --- drivers that cannot be reached


def test_an_unreachable_driver_is_shown_until_it_responds() -> None:
    harness = CoreHarness()
    app_id = harness.register_app(an_app(address="nowhere:1"))
    harness.failover()
    why = "nowhere:1: no such host"
    outcome = harness.handle(events.ApplicationUnreachable(app_id, why))
    assert not outcome.writes and not outcome.effects and [step.cause for step in outcome.transitions]
    assert f"Its driver cannot be reached: {why}." in harness.cluster.explain_entity_state(app_id)
    row = ui_views.find_application_row(harness.cluster, app_id)
    assert row is not None and (row.problem, row.address) == (why, "nowhere:1")
    assert views.all_applications_json(harness.cluster)[0]["problem"] == why
    assert not harness.handle(events.ApplicationUnreachable(app_id, why)).transitions  # The same reason is logged only once.
    harness.handle(events.ApplicationConfirmed(app_id))
    assert (
        "reached" not in " ".join(harness.cluster.explain_entity_state(app_id))
        and views.all_applications_json(harness.cluster)[0]["problem"] == ""
    )
    harness.handle(events.ApplicationUnreachable(app_id, "x" * 9999))
    assert len(str(views.all_applications_json(harness.cluster)[0]["problem"])) == 1003  # with an ellipsis
    assert harness.register_app(an_app(address="nowhere:1")) == app_id and views.all_applications_json(harness.cluster)[0]["problem"] == ""
    assert not harness.handle(events.ApplicationUnreachable("app-x", why)).transitions


# --- where a notice points to


def test_notifications_name_the_executors_worker_even_after_its_removal() -> None:
    harness = CoreHarness()
    for name in ("w1", "w2"):
        harness.add_worker(name, port=7001 if name == "w1" else 7002)
    app_id = harness.register_app(an_app(cores=4))
    assert {notice.worker_id: notice.host for notice in harness.notices if notice.notice == "executor_added"} == {
        "w1": "host:7001",
        "w2": "host:7002",
    }
    harness.sync()
    assert last(harness, "executor_updated").host == ""  # RUNNING
    first = next(one.id for one in harness.cluster.applications[app_id].executors.values() if one.worker_id == "w1")
    harness.exit(harness.workers["w1"], ProcessRef("executor", app_id, first), 1)
    harness.sync()
    assert [notice.host for notice in harness.notices if notice.state == "EXITED"] == [""]  # The host is not at fault.
    harness.wait(lambda: len(harness.cluster.applications[app_id].executors) == 2)
    harness.handle(events.WorkerDecommissioned("w2"))
    assert (last(harness, "executor_updated").state, last(harness, "executor_updated").host) == ("DECOMMISSIONED", "host")
    harness.disconnect(harness.workers["w1"])
    harness.pass_time(61)
    assert [notice.host for notice in harness.notices if notice.state == "LOST"] == ["host"]
    removed = last(harness, "worker_removed")
    assert (removed.worker_id, removed.host) == ("w1", "host")
    harness.disconnect(harness.workers["w2"])
    newer = harness.add_worker("w3", port=7002)  # This takes w2's address, so w2 is removed in the same event.
    assert "w2" not in harness.cluster.workers and newer.connected
    assert (last(harness, "worker_removed").worker_id, last(harness, "worker_removed").host) == ("w2", "host")


def test_an_executor_reported_as_lost_is_notified_with_its_host() -> None:
    harness = CoreHarness()
    worker = harness.add_worker("w1")
    app_id = harness.register_app(an_app(cores=4))
    harness.sync()
    harness.handle(events.ProcessChanged("w1", ProcessReport(ProcessRef("executor", app_id, 0), "LOST", 4, 512, seq=9)))
    assert (last(harness, "executor_updated").state, last(harness, "executor_updated").host) == ("LOST", worker.info.host)
