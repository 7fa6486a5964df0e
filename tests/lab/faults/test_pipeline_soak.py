"""A scheduled job and a supervised stream write each row once while seeded faults hit one host at a time."""

import json
import os
import random
import time
from collections import Counter
from datetime import datetime

import pytest
from host_loss import faults
from http_receiver import receiving
from labs import GATEWAY, run, until

from .test_dead_host import PROJECT, VARIABLES, deploy_stream, stream_rows, submit_command

pytestmark = pytest.mark.slow

SEED = int(os.environ.get("SOAK_SEED", "1"))
DURATION_S = 30 * 60
PERIOD_S = 180
NAME = "partitions"
SCHEDULE = ["--schedule", "*/3 * * * *", "--name", NAME, "--retries", "2", "--timeout", "15m", "--disconnect-timeout", "2m"]
#: A host that returns after the short outage reports its lost attempt. The long outage outlasts the disconnect timeout.
SHORT_OUTAGE_S, LONG_OUTAGE_S = 20, 150


@pytest.fixture(scope="module")
def heartbeats(lab):
    """Deploy the cluster, and return the list of the schedule's heartbeats."""
    with receiving(GATEWAY) as (url, received):
        lab.set_variables(VARIABLES | {"monitoring_schedule_heartbeats": {NAME: url}})
        lab.deploy()
        yield received


def seconds(text):
    return int(datetime.fromisoformat(text).timestamp())


def wait_for_a_write(lab):
    """Wait until a new run is in the middle of its write, and return the run's driver."""
    earlier = set(lab.shared.glob(f"{NAME}/writing-*"))
    until(lambda: set(lab.shared.glob(f"{NAME}/writing-*")) - earlier, "the next run to write")
    return lab.client.schedule(NAME)["last_run"]["driver_id"]


def cut_power(lab, host, outage_s):
    with faults.power_cut(lab, host):
        time.sleep(outage_s)


def short_power_cut_of_the_driver(lab, _):
    cut_power(lab, lab.driver_host(wait_for_a_write(lab)), SHORT_OUTAGE_S)


def long_power_cut_of_the_driver(lab, _):
    cut_power(lab, lab.driver_host(wait_for_a_write(lab)), LONG_OUTAGE_S)


def kill_the_leader_at_a_due_time(lab, chance):
    due_s = lab.client.schedule(NAME)["next_run_ms"] / 1000
    host = lab.leader()
    time.sleep(max(0, due_s + chance.random() - time.time()))  # The leader checks its schedules once per second.
    lab.on_host(host, faults.MASTER_FAULTS["crash"])


def power_cut_of_another_host(lab, chance):
    driver_host = lab.driver_host(wait_for_a_write(lab))
    cut_power(lab, chance.choice(sorted(set(lab.hosts) - {driver_host})), SHORT_OUTAGE_S)


def crash_of_a_daemon(lab, chance):
    unit = chance.choice(("spark-worker", "zookeeper"))
    lab.on_host(lab.driver_host(wait_for_a_write(lab)), f"systemctl kill --signal=KILL --kill-who=main {unit}")


REQUIRED_FAULTS = (short_power_cut_of_the_driver, long_power_cut_of_the_driver, kill_the_leader_at_a_due_time)
OTHER_FAULTS = (power_cut_of_another_host, crash_of_a_daemon)


def wait_for_recovery(lab):
    """Wait until all hosts have returned, and the stream commits again."""
    until(lambda: sum(worker["connected"] for worker in lab.client.workers()) == len(lab.hosts), "all workers")
    faults.wait_for_standbys(lab)
    until(lambda: faults.zookeeper_leader(lab), "the ensemble")
    rows_before = len(stream_rows(lab))
    until(lambda: len(stream_rows(lab)) > rows_before, "the stream to continue")


def inject_faults(lab):
    """Inject each kind of fault once in a seeded order, and then random faults until the time is over."""
    chance = random.Random(SEED)  # noqa: S311 The order must be repeatable.
    all_faults = (*REQUIRED_FAULTS, *OTHER_FAULTS)
    pending = chance.sample(all_faults, len(all_faults))
    began = time.time()
    while pending or time.time() < began + DURATION_S:
        fault = pending.pop() if pending else chance.choice(all_faults)
        fault(lab, chance)
        print(f"{time.time() - began:5.0f} s  after {fault.__name__}", flush=True)
        wait_for_recovery(lab)


def expect_every_occurrence(lab, runs, first_s):
    """Check that each occurrence has one run, or was missed while the previous run was active."""
    drivers = [driver for driver in lab.client.drivers() if driver["name"] == NAME]
    assert sorted(driver["id"] for driver in drivers) == sorted(one["driver_id"] for one in runs if one["driver_id"])
    listed = []
    for one in runs:
        times = range(seconds(one["first_missed_time"] or one["scheduled_time"]), seconds(one["scheduled_time"]) + 1, PERIOD_S)
        listed += times
        for missed_s in times if one["state"] == "MISSED" else ():
            assert any(driver["submitted_ms"] < 1000 * missed_s < driver["ended_ms"] for driver in drivers), one
    assert listed == list(range(first_s, listed[-1] + 1, PERIOD_S))
    assert sum(driver["attempt"] > 1 for driver in drivers) >= 2, "the power cuts must have interrupted their runs"
    print("Attempts of the runs:", [driver["attempt"] for driver in drivers])


def expect_rows(lab, runs):
    """Check that each started run has finished with exactly its rows."""
    started = [one for one in runs if one["driver_id"]]
    assert {one["state"] for one in started} == {"FINISHED"}
    partitions = {f"scheduled={seconds(one['scheduled_time'])}" for one in started}
    assert {path.name for path in lab.shared.glob(f"{NAME}/rows/*=*")} == partitions
    for partition in partitions:
        lines = [line for path in lab.shared.glob(f"{NAME}/rows/{partition}/part-*") for line in path.read_text().splitlines()]
        assert sorted(json.loads(line)["value"] for line in lines) == list(range(100_000)), partition


def sends_heartbeat(lab, heartbeats):
    heartbeats.clear()
    lab.on_host("spark-a", "systemctl restart spark-heartbeat.service 2>/dev/null || true")
    return bool(heartbeats)


@pytest.mark.lab_last
def test_the_pipeline_writes_each_row_once(lab, heartbeats):
    print(f"\nRepeat this run with SEED={SEED}.")
    deploy_stream(lab, 1)
    run(*submit_command(lab, SCHEDULE, "partition.py", NAME, "{scheduled_time}"), cwd=PROJECT)
    first_s = lab.client.schedule(NAME)["next_run_ms"] // 1000
    until(lambda: stream_rows(lab), "the stream to write")
    assert sends_heartbeat(lab, heartbeats)

    inject_faults(lab)

    lab.client.pause_schedule(NAME)
    until(lambda: all(one["ended_ms"] or one["state"] == "MISSED" for one in lab.client.schedule(NAME)["runs"]), "the last run")
    runs = lab.client.schedule(NAME)["runs"][::-1]
    print("Results:", dict(Counter(one["state"] for one in runs)))
    expect_rows(lab, runs)
    expect_every_occurrence(lab, runs, first_s)
    values = sorted(row["value"] for row in stream_rows(lab))
    assert values == list(range(len(values)))
    print(f"The stream has committed {len(values)} rows, each once.")
    assert not sends_heartbeat(lab, heartbeats)
