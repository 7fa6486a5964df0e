"""A lost host costs only its own executors, and a slow host costs none. The lines with FIGURE are for docs/performance.md."""

import os
import time

import pytest

from . import faults, measurements
from .observers import Availability

#: One run tests the behaviour. The published figures are the medians of three runs.
RUNS = int(os.environ.get("HOST_LOSS_RUNS", "1"))
#: A wrong decision of the leader can take effect until the worker timeout of 15 s has passed.
AFTERMATH_S = 20


def lose_host(lab, session, victim, *, fetch=False):
    times = measurements.lose_host(lab, session, Availability(lab), victim, fetch=fetch)
    assert session.lost_hosts() == {victim}
    return times


@pytest.mark.parametrize("fault", faults.MASTER_FAULTS)
def test_the_loss_of_the_leaders_process_costs_no_executor(lab, session, fault):
    session.start("map")
    runs = []
    for _ in range(RUNS):
        victim = lab.leader()
        faults.wait_for_standbys(lab)
        runs.append(measurements.lose_master(lab, Availability(lab), victim, fault))
    session.finish()
    measurements.print_figures(fault, runs)
    assert session.lost_hosts() == set()


@pytest.mark.parametrize("role", faults.ROLES)
def test_a_job_survives_the_loss_of_a_host(lab, session, role):
    runs = []
    for _ in range(RUNS):
        session.start("map")
        runs.append(lose_host(lab, session, faults.choose_victim(lab, role)))
    measurements.print_figures(f"power cut, {role}", runs)


def test_a_job_survives_the_loss_of_the_leaders_host_after_disk_stalls(lab, session):
    session.start("map")
    victim = faults.choose_victim(lab, faults.MASTER)
    faults.stall_fsyncs(lab)
    measurements.print_figures("power cut after disk stalls", [lose_host(lab, session, victim)])


def test_a_job_survives_a_fetch_from_a_dead_host(lab, session):
    session.start("shuffle")
    victim = faults.choose_victim(lab, faults.MASTER)
    session.finish()
    measurements.print_figures("power cut before a fetch", [lose_host(lab, session, victim, fetch=True)])
    assert session.times_of("the driver has discarded its copy of shuffle_")


@pytest.mark.parametrize(
    ("before", "after"),
    [("stop", "start"), ("kill --signal STOP", "kill --signal CONT")],
    ids=["restart", "stall"],
)
def test_a_job_survives_an_outage_of_each_shuffle_service(lab, session, before, after):
    session.start("shuffle")
    session.finish()
    for host in lab.hosts:
        lab.on_host(host, f"systemctl {before} spark-shuffle")
        session.repeat()
        time.sleep(5)
        assert not session.times_of("each row once:"), "the job did not need the service"
        lab.on_host(host, f"systemctl {after} spark-shuffle")
        session.finish()
        assert not session.times_of("FetchFailed(")


@pytest.mark.parametrize("load", [faults.spill, faults.stall_fsyncs])
def test_disk_load_causes_no_failover_and_costs_no_executor(lab, session, load):
    session.start("map")
    faults.choose_victim(lab, faults.MASTER)
    with Availability(lab).observe() as availability:
        load(lab)
        time.sleep(AFTERMATH_S)
    session.finish()
    print(f"\nFIGURE {load.__name__}: {availability}")
    assert availability.failovers == 0
    assert session.lost_hosts() == set()


@pytest.mark.parametrize("lease", ["short", "full"])
def test_an_isolated_leader_costs_no_healthy_host_its_executors(lab, session, lease):
    session.start("map")
    victim = faults.choose_victim(lab, faults.MASTER)
    if lease == "full":
        faults.stall_fsyncs(lab)
    with Availability(lab).observe() as availability:
        faults.isolate(lab, victim, seconds=7)
        time.sleep(AFTERMATH_S)
    session.finish()
    print(f"\n{victim} was isolated with the {lease} lease: {availability}, hosts that lost executors: {sorted(session.lost_hosts())}")
    assert session.lost_hosts() <= {victim}


@pytest.mark.lab_last
def test_a_job_survives_the_loss_of_zookeepers_leader_with_the_sync_limit_for_a_separate_disk(lab, session):
    lab.set_variables({"zookeeper_data_log_dir": "/srv/zookeeper/log", "zookeeper_sync_limit": 3})
    lab.play("site.yml")
    for role in (faults.ZOOKEEPER, faults.BOTH):
        session.start("map")
        times = lose_host(lab, session, faults.choose_victim(lab, role))
        measurements.print_figures(f"power cut with zookeeper_sync_limit 3, {role}", [times])
