"""The recommended cluster passes the drills that lose a host, a daemon or ZooKeeper, with the default load and thresholds."""

import json

import pytest
from labs import ROOT

#: The fixture removes the lab's own directory, but a failed drill's report must remain.
REPORTS = ROOT / "reports/drills-recommended"
#: Thresholds follow from the cluster's timeouts, so a drill alone would still pass if a recommended timeout became longer.
THRESHOLDS = {
    "worker_power_cut": ("max_lost_tasks_s", 8),
    "worker_power_cut_fetch": ("max_blocked_fetch_s", 40),
    "leader_partition_server": ("max_failover_s", 14),
    "leader_partition": ("max_failover_s", 14),
    "leader_power_cut": ("max_failover_s", 14),
    "leader_power_cut_both": ("max_failover_s", 25),
}
ABANDONED_FETCH = "the driver has discarded its copy of shuffle_"
GATE_DRILLS = ["worker_power_cut_fetch", "leader_partition", "leader_power_cut", "zookeeper_quorum_loss", "queued_drivers_survive"]
#: A drill takes two to four minutes on 2 cores, so these variants of the gate's faults run weekly.
WEEKLY_DRILLS = ["worker_power_cut", "leader_hang", "leader_partition_server", "leader_power_cut_both", "worker_kill", "ensemble_data_loss"]


@pytest.fixture(scope="module", autouse=True)
def deployment(lab):
    lab.play("site.yml")


@pytest.mark.parametrize("drill", [*GATE_DRILLS, *(pytest.param(drill, marks=pytest.mark.slow) for drill in WEEKLY_DRILLS)])
def test_drill_passes(lab, drill):
    lab.play(f"playbooks/drills/{drill}.yml", "-e", json.dumps({"drill_reports": str(REPORTS)}))

    report_file = max(REPORTS.glob(f"{drill}-*/report.json"))
    report = json.loads(report_file.read_text())
    assert report["verdict"] == "passed"
    if drill in THRESHOLDS:
        assert THRESHOLDS[drill] in [(check["name"], check["bound"]) for check in report["checks"]]
    if drill == "worker_power_cut_fetch":
        # The plugin LostHosts uses Spark's internals. If a new version lacks them, the drill can still pass with Spark's own timeouts.
        assert ABANDONED_FETCH in report_file.with_name("load.log").read_text()
