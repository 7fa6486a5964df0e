"""A lost host costs only its own executors, and a slow host costs none. The lines with FIGURE are for docs/performance.md."""

import os
import time
from concurrent.futures import ThreadPoolExecutor, wait

import pytest
from labs import until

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


def expect_no_failed_fetch(session):
    session.finish()
    assert not session.times_of("FetchFailed(")
    assert session.lost_hosts() == set()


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
def test_a_job_that_fetches_from_a_host_survives_its_loss(lab, session, role):
    runs = []
    for _ in range(RUNS):
        session.start("shuffle")
        victim = faults.choose_victim(lab, role)
        session.finish()
        runs.append(lose_host(lab, session, victim, fetch=True))
        assert session.times_of("the driver has discarded its copy of shuffle_")
    measurements.print_figures(f"power cut, {role}", runs)


def test_a_job_survives_the_loss_of_the_leaders_host_after_disk_stalls(lab, session):
    session.start("map")
    victim = faults.choose_victim(lab, faults.MASTER)
    faults.stall_fsyncs(lab)
    measurements.print_figures("power cut after disk stalls", [lose_host(lab, session, victim)])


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
        expect_no_failed_fetch(session)


def test_a_job_survives_a_stopped_executor(lab, session):
    session.start("shuffle")
    session.finish()
    # The other executors fetch each new job's broadcast variables from one another.
    (pid,) = lab.on_host("spark-a", "pgrep --full '^[^ ]*java .*CoarseGrainedExecutorBackend'").split()
    lab.on_host("spark-a", f"kill -STOP {pid}")
    session.repeat()
    time.sleep(10)
    lab.on_host("spark-a", f"kill -CONT {pid}")
    expect_no_failed_fetch(session)


def test_a_job_survives_a_short_network_outage_of_zookeepers_leader(lab, session):
    session.start("shuffle")
    victim = faults.choose_victim(lab, faults.ZOOKEEPER)
    session.finish()
    with Availability(lab).observe() as availability, ThreadPoolExecutor() as pool:
        outage = pool.submit(faults.isolate, lab, victim, seconds=2)
        time.sleep(0.5)
        session.repeat()
        outage.result()
        time.sleep(AFTERMATH_S)
    expect_no_failed_fetch(session)
    print(f"\nFIGURE network outage of 2 s: {availability}")
    assert faults.zookeeper_leader(lab) == victim


def test_zookeeper_starts_without_its_java_agent(lab):
    jar = "/opt/spark-ha/zookeeper-leader-timeout.jar"
    lab.on_host("spark-a", f"mv {jar} {jar}.moved; systemctl restart zookeeper")
    until(lambda: faults.zookeeper_leader(lab), "all servers to join the ensemble")
    assert "zookeeper_leader_timeout_ms has no effect" in lab.on_host("spark-a", "journalctl -t zookeeper")
    lab.on_host("spark-a", f"mv {jar}.moved {jar}; systemctl restart zookeeper")


@pytest.mark.parametrize("load", [faults.spill, faults.stall_fsyncs, faults.slow_fsyncs])
def test_disk_load_causes_no_failover_and_costs_no_executor(lab, session, load):
    session.start("shuffle")
    faults.choose_victim(lab, faults.MASTER)
    session.finish()
    with Availability(lab).observe() as availability, ThreadPoolExecutor() as pool:
        disk_load = pool.submit(load, lab)
        while not wait([disk_load], timeout=5).done:
            assert session.lost_hosts() == set()
            session.repeat()
            expect_no_failed_fetch(session)
        disk_load.result()
        time.sleep(AFTERMATH_S)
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
