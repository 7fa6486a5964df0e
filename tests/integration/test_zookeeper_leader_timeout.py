"""The Java agent behind zookeeper_leader_timeout_ms, with the ZooKeeper versions of Spark 4.3 and 3.5, and with zookeeper_version."""

import subprocess
import time
from pathlib import Path

import pytest
from ensemble import Ensemble, connect
from spark_programs import home_of
from spark_runtimes import jdk_program
from zookeeper_release import fetch_release_jars

FILES = Path(__file__).resolve().parents[2] / "roles/zookeeper/files"
AGENT_OPTION = f"-javaagent:{FILES}/leader-timeout.jar=4000"
#: Without the agent, the followers would wait for an hour.
SETTINGS = {"syncLimit": "7200", "initLimit": "7200", "maxSessionTimeout": "60000"}
TIMEOUT_S = 120
WAITS_FOR_THE_AGENT = """
class Program {
    public static void main(String[] arguments) throws InterruptedException {
        for (Thread thread : Thread.getAllStackTraces().keySet()) {
            if (thread.getName().equals("leader-timeout")) {
                thread.join();
            }
        }
        System.out.println("still running");
    }
}
"""


def count_timeout_changes(server):
    return server.log.read_text().count("The timeout for ZooKeeper's leader is now 4000 ms")


def wait_for_the_agents(servers, earlier_changes):
    deadline = time.monotonic() + TIMEOUT_S
    while any(count_timeout_changes(server) == earlier_changes[server.myid] for server in servers):
        assert time.monotonic() < deadline, "the agent did not set the timeout"
        time.sleep(0.1)


def write_through(server):
    with connect(server.endpoint) as client:
        client.create("/write-", sequence=True)


@pytest.mark.parametrize(
    ("version", "source"),
    [("4.3", "spark"), pytest.param("3.5", "spark", marks=pytest.mark.interop), pytest.param("4.3", "archive", marks=pytest.mark.gate)],
)
def test_the_followers_leave_each_silent_leader(version, source, tmp_path):
    home = home_of(version)
    jars = home / "jars" if source == "spark" else fetch_release_jars()
    ensemble = Ensemble(jars, tmp_path, settings=SETTINGS)
    for server in ensemble.servers:
        server.java = jdk_program(home, "java")
        server.java_options = (AGENT_OPTION,)
    changes = dict.fromkeys((server.myid for server in ensemble.servers), 0)
    with ensemble:
        for _ in range(2):
            leader = ensemble.leader()
            wait_for_the_agents(ensemble.followers(), changes)
            changes = {server.myid: count_timeout_changes(server) for server in ensemble.servers}
            # The read in progress keeps the previous timeout, until the leader's next packet arrives.
            for follower in ensemble.followers():
                write_through(follower)
            leader.pause()
            ensemble.wait_for_quorum(timeout_s=TIMEOUT_S)
            write_through(ensemble.leader())
            leader.kill()
            leader.start()
            ensemble.wait_for_quorum(members=3)


def test_a_jvm_without_the_expected_classes_continues_with_one_warning(tmp_path):
    (tmp_path / "Program.java").write_text(WAITS_FOR_THE_AGENT)
    done = subprocess.run(["java", AGENT_OPTION, tmp_path / "Program.java"], capture_output=True, text=True, timeout=TIMEOUT_S)
    assert (done.returncode, done.stdout) == (0, "still running\n")
    assert done.stderr.count("zookeeper_leader_timeout_ms has no effect") == 1
