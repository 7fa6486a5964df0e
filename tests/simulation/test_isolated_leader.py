"""The host of the leader and of the worker w0 loses its network, with the recommended timeouts and the full lease of 9 s."""

import asyncio
from dataclasses import replace
from unittest import mock

import pytest
from sim_scenario import Scenario

from sparkd.coordination.leadership import LeasedEngine
from sparkd.core import workers


class IsolatedLeader(Scenario):
    """Records the hosts whose executors the final leader has declared lost, with the seconds since the fault."""

    def __init__(self, seed, directory, isolated_s):
        super().__init__(seed, directory)
        self.isolated_s = isolated_s
        self.failed_over = False
        self.lost_after_s = {}

    def _live(self):
        sim, runtime = self.sim, self.runtime
        sim.lossy = 0.0
        sim.stops_while_speaking = 0.0
        sim.ensemble.session_s = 12.0
        sim.policy = replace(sim.policy, worker_timeout_s=15.0, silence_timeout_s=5.0)
        for node in sim.nodes:
            node.start()
        runtime.run(runtime.time + 10)

        (old_leader,) = sim.alive()
        fault_time = runtime.time
        self._isolate(old_leader, sim.hosts[0], self.isolated_s)
        with mock.patch.object(workers, "_mark_executors_lost", wraps=workers._mark_executors_lost) as lose_executors:
            runtime.run(fault_time + 35)

        (leader,) = sim.alive()
        self.failed_over = leader is not old_leader
        for call in lose_executors.call_args_list:
            state, worker, _, now = call.args
            if state is leader.master.cluster()._state:
                self.lost_after_s.setdefault(worker.info.host, now.boot_s - fault_time)


@pytest.mark.parametrize("seed", range(3))
def test_a_short_isolation_costs_no_host_its_executors(seed, tmp_path):
    scenario = IsolatedLeader(seed, tmp_path / "simulation", isolated_s=7).run()
    assert scenario.runtime.failures == []
    assert not scenario.failed_over
    assert scenario.lost_after_s == {}


@pytest.mark.parametrize("seed", range(3))
def test_the_new_leader_counts_the_silence_from_the_fault(seed, tmp_path):
    scenario = IsolatedLeader(seed, tmp_path / "simulation", isolated_s=60).run()
    assert scenario.runtime.failures == []
    assert scenario.failed_over
    assert list(scenario.lost_after_s) == ["w0"]
    # The simulated standbys wait for the session of 12 s. A silence timeout that started at the failover would add 5 s.
    assert scenario.lost_after_s["w0"] < 12 + 5


def test_without_the_confirmed_write_the_healthy_hosts_lose_their_executors(tmp_path, monkeypatch):
    monkeypatch.setattr(LeasedEngine, "wait_for_confirmed_write", lambda _: asyncio.sleep(0))
    scenario = IsolatedLeader(0, tmp_path / "simulation", isolated_s=7).run()
    assert "w1" in scenario.lost_after_s
