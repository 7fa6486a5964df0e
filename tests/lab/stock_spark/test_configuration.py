"""The measured cluster is stock Spark, according to the hosts' running processes and files."""

import re

import pytest

from .settings import APPLICATION_DEFAULTS, DAEMON_DEFAULTS, ZOOKEEPER_DEFAULTS

#: These properties do not affect the recovery times.
UNRELATED_PROPERTIES = (
    "spark.master",
    "spark.master.rest.enabled",
    "spark.deploy.zookeeper.url",
    "spark.deploy.zookeeper.dir",
    "spark.redaction.regex",
    "spark.sql.execution.pythonUDF.arrow.enabled",
    "spark.sql.execution.pythonUDTF.arrow.enabled",
    # Spark ignores these three properties while decommissioning is off.
    "spark.storage.decommission.rddBlocks.enabled",
    "spark.storage.decommission.shuffleBlocks.enabled",
    "spark.storage.decommission.replicationReattemptInterval",
)


def related_properties(pairs):
    return {name: value for name, value in pairs if name not in UNRELATED_PROPERTIES}


@pytest.mark.parametrize("daemon", ["master", "worker"])
def test_apaches_daemons_run_with_zookeeper_recovery_and_default_timeouts(lab, daemon):
    for host in lab.hosts:
        command = lab.on_host(host, f"cat /proc/$(systemctl show -p MainPID --value spark-{daemon})/cmdline").replace("\0", " ")
        assert f"org.apache.spark.deploy.{daemon}." in command
        assert "/spark-4.3." in command
        properties = related_properties(re.findall(r"-D(spark\.[^=\s]+)=(\S*)", command))
        assert properties == DAEMON_DEFAULTS | {"spark.deploy.recoveryMode": "ZOOKEEPER"}


def test_applications_have_only_default_properties(lab):
    files = [lab.on_host(host, "cat /etc/spark/spark-defaults.conf") for host in lab.hosts]
    files.append((lab.bundles / "ada/spark-defaults.conf").read_text())
    for text in files:
        assert related_properties(re.findall(r"(?m)^(spark\.[^=\s]+)[= ](.*)", text)) == APPLICATION_DEFAULTS


def test_zookeeper_runs_with_default_timeouts(lab):
    for host in lab.hosts:
        # The unit copies its configuration to this path when the server starts.
        text = lab.on_host(host, "cat /run/zookeeper/zoo.cfg")
        assert dict(re.findall(r"(?m)^([\w.]+(?:Time|Timeout|Limit|Async))=(.*)", text)) == ZOOKEEPER_DEFAULTS


def test_no_master_is_fenced(lab):
    """Without the latchkeeper's record of the session, the master's unit neither removes a latch nor hands over."""
    for host in lab.hosts:
        assert lab.on_host(host, "systemctl show -p LoadState --value spark-latchkeeper").strip() == "not-found"
        assert "spark-latchkeeper" not in lab.on_host(host, "ls /run")
