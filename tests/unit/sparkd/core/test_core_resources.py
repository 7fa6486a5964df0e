"""Tests for GPUs and other custom resources: assignment, release, and explanations."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest
from support.daemons.core_harness import CoreHarness, a_driver, an_app

from sparkd.core import events
from sparkd.core.entities import Executor
from sparkd.core.resources import MAX_BYTES, parse_driver_resources
from sparkd.core.states import DriverState
from sparkd.core.values import ProcessRef, ProcessReport, ResourceProfile

GPUS = {"gpu": ("0", "1", "10", "2")}


def executors(harness: CoreHarness, app_id: str) -> list[Executor]:
    return list(harness.cluster.applications[app_id].executors.values())


def free(harness: CoreHarness, worker_id: str = "w1") -> tuple[str, ...]:
    return harness.cluster.workers[worker_id].resources_free["gpu"]


def test_each_executor_gets_its_own_addresses_in_sparks_order() -> None:
    harness = CoreHarness()
    harness.add_worker("w0", cores=16, memory_mb=16384)
    harness.add_worker("w1", cores=16, memory_mb=16384, resources=GPUS)
    app_id = harness.register_app(an_app(cores=1, gpus=1, max_cores=3))
    assert [one.resources for one in executors(harness, app_id)] == [{"gpu": ("0",)}, {"gpu": ("1",)}, {"gpu": ("10",)}]
    assert free(harness) == ("2",) and not harness.cluster.workers["w0"].occupied
    plain = harness.register_app(an_app("plain", cores=16, max_cores=16))
    assert [(one.worker_id, one.resources) for one in executors(harness, plain)] == [("w0", {})]


def test_freed_addresses_are_assigned_to_waiting_work() -> None:
    harness = CoreHarness()
    worker = harness.add_worker("w1", cores=16, memory_mb=16384, resources=GPUS)
    first = harness.submit(a_driver(resource_amounts={"gpu": 3}))
    waits, small = harness.submit(a_driver(resource_amounts={"gpu": 2})), harness.submit(a_driver(resource_amounts={"gpu": 1}))
    app_id = harness.register_app(an_app(cores=1, gpus=4))
    harness.sync()
    assert [harness.driver(one).resources for one in (first, waits, small)] == [{"gpu": ("0", "1", "10")}, {}, {"gpu": ("2",)}]
    harness.exit(worker, harness.driver(first).process_ref, 0)
    harness.sync()
    assert harness.driver(waits).resources == {"gpu": ("0", "1")} and not executors(harness, app_id)
    assert harness.driver(first).resources == {"gpu": ("0", "1", "10")}  # kept after completion, as in Apache's Master
    worker.info = replace(worker.info, resources={"gpu": tuple("abcdefgh")})
    harness.connect(worker)  # The worker now has more GPUs.
    harness.sync()
    assert [one.resources for one in executors(harness, app_id)] == [{"gpu": ("a", "b", "c", "d")}, {"gpu": ("e", "f", "g", "h")}]


def test_addresses_stay_with_their_processes_through_failovers_and_restarts() -> None:
    harness = CoreHarness()
    worker = harness.add_worker("w1", cores=16, memory_mb=16384, resources=GPUS)
    driver_id, app_id = (
        harness.submit(a_driver(supervise=True, resource_amounts={"gpu": 1})),
        harness.register_app(an_app(gpus=1, max_cores=2)),
    )
    harness.sync()
    before = [one.resources for one in executors(harness, app_id)]
    harness.failover()
    assert free(harness) == ("2",), "before any worker has spoken"
    harness.connect(worker)
    harness.handle(events.ApplicationConfirmed(app_id))
    harness.sync()
    assert [one.resources for one in executors(harness, app_id)] == before and free(harness) == ("2",)
    harness.disconnect(worker)
    harness.pass_time(100.0)  # DEAD: its supervised driver is queued again, and waits for a GPU
    assert harness.driver(driver_id).state is DriverState.RELAUNCHING and harness.driver(driver_id).resources == {}
    harness.connect(worker)
    harness.sync()
    held = [address for ref in worker.running for address in worker.held[ref]["gpu"]]
    assert len(held) == len(set(held)) == 3 and harness.driver(driver_id).state is DriverState.RUNNING


def test_worker_reports_add_resources_to_records_of_an_earlier_release() -> None:
    harness = CoreHarness()
    worker = harness.add_worker("w1", cores=16, memory_mb=16384, resources=GPUS)
    driver_id, app_id = harness.submit(a_driver(resource_amounts={"gpu": 1})), harness.register_app(an_app(gpus=1, max_cores=1))
    harness.sync()
    for (kind, entity_id), text in harness.store.items():  # Simulate records from a release without this field.
        record = json.loads(text)
        if kind in ("worker", "driver", "executor"):
            del (record["info"] if kind == "worker" else record)["resources"]
        harness.store[kind, entity_id] = json.dumps(record)
    harness.failover()
    assert not harness.cluster.unreadable_records
    harness.connect(worker)
    assert harness.driver(driver_id).resources == {"gpu": ("0",)} and executors(harness, app_id)[0].resources == {"gpu": ("1",)}
    assert free(harness) == ("10", "2")
    assert json.loads(harness.store["driver", driver_id])["resources"] == {"gpu": ["0"]}
    assert json.loads(harness.store["executor", f"{app_id}.0"])["resources"] == {"gpu": ["1"]}


def test_records_without_resources_keep_their_format() -> None:
    harness = CoreHarness()
    harness.add_worker("w1")
    harness.submit()
    harness.register_app()
    assert all("resource" not in text.replace('"resource": ""', "") for text in harness.store.values())


def test_profiles_with_and_without_resources_in_one_application() -> None:
    harness = CoreHarness()
    harness.add_worker("w1", cores=16, memory_mb=16384, resources={"gpu": ("0", "1"), "fpga": ("f",)})
    app_id = harness.register_app(an_app(initial_executors=1))
    gpu, both = ResourceProfile(1, 1, 512, {"gpu": 1}), ResourceProfile(2, 1, 512, {"gpu": 1, "fpga": 1})
    harness.handle(events.RequestExecutors(1, app_id, ((1, 5), (2, 5)), (gpu, both)))
    found = [(one.profile_id, dict(one.resources)) for one in executors(harness, app_id)]
    assert found == [(0, {}), (1, {"gpu": ("0",)}), (1, {"gpu": ("1",)})]
    output = harness.cluster.explain_entity_state(app_id)
    assert "Resource profile 2 is waiting for more executors with 1 core(s) and 512 MiB, 1 fpga, 1 gpu." in output
    assert any("w1 has 13 core(s) and 14848 MiB, 1 of 1 fpga, 0 of 2 gpu free" in text for text in output)
    assert any(f"{app_id} (app, no core limit" in text and "and 2 gpu" in text for text in output)


def test_explain_names_the_missing_resources() -> None:
    harness = CoreHarness()
    driver_id, app_id = harness.submit(a_driver(resource_amounts={"gpu": 5})), harness.register_app(an_app(gpus=2))
    harness.add_worker("w1")
    assert "It requests 2 gpu per executor; no worker has any (spark.worker.resource.gpu.amount)." in harness.cluster.explain_entity_state(
        app_id
    )
    harness.add_worker("w2", resources={"gpu": ("0",)})
    assert "It requests 2 gpu per executor; the largest worker has 1 (w2 has 1, w1 has 0)." in harness.cluster.explain_entity_state(app_id)
    output = harness.cluster.explain_entity_state(driver_id)
    assert output[0].endswith("attempt 1 is waiting for 1 core(s) and 512 MiB, 5 gpu on one worker.")
    assert "It requests 5 gpu; the largest worker has 1 (w2 has 1, w1 has 0)." in output
    harness.add_worker("w3", cores=1, memory_mb=256, resources=GPUS)
    assert "None of the 1 worker(s) with 2 gpu is large enough: w3 has 1 core(s) and 256 MiB." in harness.cluster.explain_entity_state(
        app_id
    )
    assert "0 of 4 gpu are in use." in harness.cluster.explain_entity_state("w3")


def test_json_as_apaches_master_writes_it() -> None:
    harness = CoreHarness()
    harness.add_worker("w1", resources=GPUS)
    driver_id = harness.submit(a_driver(resource_amounts={"gpu": 1}))
    harness.register_app(an_app(gpus=2, max_cores=1))
    state = json.loads(json.dumps(harness.cluster.state_as_spark_json()))

    def gpu(*addresses: str) -> dict[str, object]:
        return {"gpu": {"name": "gpu", "addresses": list(addresses)}}

    (worker,), (app,), (driver,) = state["workers"], state["activeapps"], state["activedrivers"]
    assert (worker["resources"], worker["resourcesused"], worker["resourcesfree"]) == (gpu(*GPUS["gpu"]), gpu("0", "1", "10"), gpu("2"))
    assert (state["resources"], state["resourcesused"]) == ([gpu(*GPUS["gpu"])], [gpu("0", "1", "10")])
    assert app["resourcesperexecutor"] == app["resourcesperslave"] == [{"name": "gpu", "amount": 2}]
    assert (driver["id"], driver["resources"]) == (driver_id, gpu("0"))


def test_a_worker_with_too_many_resources_is_rejected() -> None:
    harness = CoreHarness()
    harness.add_worker("w1", resources={"gpu": ("x" * MAX_BYTES,)})
    harness.add_worker("w2", resources={"gpu": tuple(map(str, range(5000)))})
    assert [refused.worker_id for refused in harness.refused] == ["w1", "w2"] and not harness.cluster.workers


def test_an_application_with_many_profiles_and_long_names_stays_storable() -> None:
    harness = CoreHarness()
    harness.add_worker("w1")
    app_id = harness.register_app()
    profiles = tuple(ResourceProfile(number, 1, 512, {f"{number:064}": 1}) for number in range(1, 500))
    harness.handle(events.RequestExecutors(7, app_id, ((1, 1),), profiles))
    assert not harness.answers[-1].ok and "custom resources" in harness.answers[-1].message
    harness.handle(events.RequestExecutors(8, app_id, ((1, 1),), profiles[:100]))
    assert harness.answers[-1].ok


def test_a_process_without_a_record_keeps_its_addresses() -> None:
    harness = CoreHarness()
    worker = harness.add_worker("w1", resources=GPUS)
    reported = ProcessReport(ProcessRef("driver", "driver-9", 1), "RUNNING", 1, 512, started_ms=1, resources={"gpu": ("10",)})
    harness.handle(events.ProcessChanged(worker.info.id, reported))  # An unknown process holds its GPU until it exits.
    assert free(harness) == ("0", "1", "2")


@pytest.mark.parametrize(
    ("text", "amounts"), [("2", {"gpu": 2}), (" 1.0 ", {"gpu": 1}), ("0", {}), ("1.5", None), ("-1", None), ("", None)]
)
def test_parsing_driver_resource_amounts(text: str, amounts: dict[str, int] | None) -> None:
    properties = {"spark.driver.resource.gpu.amount": text, "spark.driver.cores": "2"}
    if amounts is None:
        with pytest.raises(ValueError, match=r"spark\.driver\.resource\.gpu\.amount"):
            parse_driver_resources(properties)
    else:
        assert parse_driver_resources(properties) == amounts
