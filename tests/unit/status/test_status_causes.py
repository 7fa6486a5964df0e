"""The status reports a cause first, and omits the symptoms that the cause explains."""

import json

import pytest
from support.status_samples import GROUPS, SHARED, codes, master, probes

from ansible_collections.spark_ha.standalone.plugins.module_utils.services.excerpt import last_failure_lines
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared.network_rules import FailedConnection
from ansible_collections.spark_ha.standalone.plugins.modules.cluster_probe import is_in_restart_loop
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.rules import Host, evaluate_health

RUNNING = {"load": "loaded", "active": "active", "sub": "running"}
STOPPED = {"load": "loaded", "active": "inactive", "sub": "dead"}
REFUSED = {"serving": False, "error": "Connection refused", "allowed": True}
LOOKING = {"serving": False, "error": "not part of a quorum", "allowed": True, "looking": True}
NO_RESPONSE = {"web_url": "http://x", "error": "Connection refused"}
BLOCKED = [FailedConnection("a", destination, "3888", "timed out", is_listening=True, is_zookeeper=True) for destination in "bc"]
UNITS = ("zookeeper.service", "spark-master.service", "spark-worker.service")


def running_cluster():
    cluster = probes()
    for probe in cluster.values():
        probe["units"] = dict.fromkeys(UNITS, RUNNING)
    return cluster


def without_quorum():
    cluster = running_cluster()
    for probe in cluster.values():
        probe["zookeeper"] = LOOKING
        probe["master"] = probe["master"] and master("STANDBY")
    return cluster


def restarting(error):
    return RUNNING | {"restarting": True, "restarts": 7, "error": error}


def report(cluster, failed_connections=(), **addresses):
    hosts = [Host(name, GROUPS[name], probe, **addresses) for name, probe in cluster.items()]
    return evaluate_health(SHARED, hosts, failed_connections=failed_connections, build_firewall_fix=lambda _: "allow it")


def with_own_name(probe, name, resolved, own, can_bind):
    names = {name: {"addresses": resolved, "connects": False}}
    network = {"addresses": own, "listeners": {}, "names": names, "is_managed": True, "can_bind": can_bind}
    probe |= {"address": name, "ports": {"master": 7077}, "network": network}


def test_a_blocked_port_replaces_the_symptoms_of_a_lost_quorum():
    result = report(without_quorum(), BLOCKED)
    assert codes(result) == ["port_blocked"]
    assert result["verdict"] == (
        "NOT HEALTHY: new TCP connections from a to b, c (port 3888) are blocked, and a failover needs them: "
        "a -> b: 3888 (timed out); a -> c: 3888 (timed out); the cluster has no leader"
    )


def test_a_blocked_port_does_not_explain_a_stopped_server():
    cluster = without_quorum()
    cluster["c"] |= {"zookeeper": REFUSED, "units": cluster["c"]["units"] | {"zookeeper.service": STOPPED}}
    assert [(problem["code"], problem["host"]) for problem in report(cluster, BLOCKED)["problems"]] == [
        ("port_blocked", ""),
        ("zookeeper_down", "c"),
    ]


@pytest.mark.parametrize(("version", "text"), [(1, "missed a rotation"), (2, "cannot take over")])
def test_a_blocked_port_hides_no_standby_while_there_is_a_leader(version, text):
    cluster = running_cluster()
    cluster["a"]["secret_versions"] = {"cluster": 2}
    cluster["b"] |= {"secret_versions": {"cluster": version}, "master": master("STANDBY") | {"not_ready": "HTTP 503"}}
    blocked, standby = report(cluster, BLOCKED)["problems"]
    assert (blocked["code"], text in standby["message"]) == ("port_blocked", True)


@pytest.mark.parametrize(("wrong_name", "expected"), [("a", ["name_resolution", "port_blocked"]), ("b", ["name_resolution"])])
def test_a_wrong_name_explains_only_the_failed_connections_to_its_host(wrong_name, expected):
    cluster = running_cluster()
    with_own_name(cluster[wrong_name], wrong_name, ["10.0.0.2"], ["10.0.0.22"], can_bind=False)
    assert codes(report(cluster, BLOCKED[:1])) == expected


def test_a_port_that_no_failover_needs_is_a_warning():
    shuffle = FailedConnection("b", "c", "7337", "refused", is_listening=True, is_zookeeper=False, is_needed_in_failover=False)
    result = report(running_cluster(), [shuffle])
    assert (result["healthy"], result["warnings"]) == (True, ["new TCP connections from b to c (port 7337) are blocked\nallow it"])


def test_no_fix_starts_a_running_service():
    problems = report(without_quorum())["problems"]
    assert "zookeeper_no_quorum" in [problem["code"] for problem in problems]
    assert [problem for problem in problems if "start.yml" in problem["fix"]] == []


@pytest.mark.parametrize(
    ("error", "discards_data"),
    [
        ("ERROR Unable to load database on disk java.io.IOException: Found null in currentEpoch", True),
        ("ERROR Unable to load database on disk java.io.FileNotFoundException: currentEpoch (Permission denied)", False),
        ("ERROR Unable to load database on disk java.io.IOException: No space left on device", False),
        ("", False),
    ],
)
def test_a_restarting_server_is_quoted_and_loses_its_data_only_with_evidence(error, discards_data):
    cluster = running_cluster()
    cluster["c"] |= {"zookeeper": REFUSED, "units": cluster["c"]["units"] | {"zookeeper.service": restarting(error)}}
    (problem,) = report(cluster)["problems"]
    assert (problem["code"], problem["host"]) == ("zookeeper_down", "c")
    assert "keeps restarting (7 restarts)" in problem["message"]
    assert problem["message"].endswith(error)
    assert ("damaged data" in problem["fix"]) == discards_data


def test_a_restarted_server_that_waits_for_a_quorum_does_not_keep_restarting():
    cluster = without_quorum()
    cluster["c"]["units"] = cluster["c"]["units"] | {"zookeeper.service": restarting("killed")}
    assert "keeps restarting" not in str(report(cluster)["problems"])


def test_a_new_address_explains_the_restarts_of_its_host():
    cluster = running_cluster()
    cluster["b"] |= {"master": NO_RESPONSE, "worker": NO_RESPONSE, "zookeeper": REFUSED, "units": dict.fromkeys(UNITS, restarting("bind"))}
    with_own_name(cluster["b"], "b", ["10.0.0.2"], ["10.0.0.22", "127.0.0.1"], can_bind=False)
    (problem,) = report(cluster)["problems"]
    assert problem["message"] == "on b, b resolves to 10.0.0.2, but the address of b is 10.0.0.22"


def test_a_leader_without_names_is_not_reported_as_lost():
    cluster = running_cluster()
    cluster["a"] |= {"master": NO_RESPONSE, "zookeeper": REFUSED}
    with_own_name(cluster["a"], "a", [], ["10.0.0.1"], can_bind=True)
    assert report(cluster)["verdict"] == "NOT HEALTHY: on a, a does not resolve"


@pytest.mark.parametrize(("ssh_address", "warnings"), [("10.0.0.1", 0), ("203.0.113.1", 0), ("a.example.com", 0), ("10.1.0.1", 1)])
def test_another_address_in_the_inventory_is_a_warning_if_site_would_write_it(ssh_address, warnings):
    cluster = running_cluster()
    with_own_name(cluster["a"], "a", ["10.0.0.1"], ["10.0.0.1", "10.1.0.1"], can_bind=True)
    result = report(cluster, ssh_address=ssh_address)
    assert (result["healthy"], len(result["warnings"])) == (True, warnings)


@pytest.mark.parametrize(
    ("restarts", "state", "started_s", "expected"),
    [
        (7, "active/running", 995, True),
        (7, "activating/auto-restart", 100, True),
        (7, "activating/auto-restart-queued", 100, True),
        (7, "activating/start-pre", 0, True),
        (0, "activating/start-pre", 0, False),
        (7, "active/running", 100, False),
        (1, "active/running", 995, False),
        (7, "inactive/dead", 995, False),
    ],
)
def test_only_recent_and_repeated_restarts_count(restarts, state, started_s, expected):
    active, sub = state.split("/")
    values = {"NRestarts": str(restarts), "ActiveState": active, "SubState": sub, "ExecMainStartTimestampMonotonic": f"{started_s}000000"}
    assert is_in_restart_loop(values, now_s=1000) == expected


EXIT = "x.service: Main process exited, code=exited, status=1/FAILURE"


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        (
            ["INFO -XX:+ExitOnOutOfMemoryError", "12:00 ERROR Unable to load", "java.io.IOException: empty", "ERROR Exiting", EXIT],
            ["ERROR Unable to load", "java.io.IOException: empty"],
        ),
        (
            ["INFO starting", "start.sh: java: not found", EXIT, "x.service: Failed with result 'exit-code'."],
            ["start.sh: java: not found", EXIT],
        ),
    ],
)
def test_the_error_comes_from_the_latest_start_that_failed(lines, expected):
    starts = {"older": ["ERROR another cause", EXIT], "failed": lines, "current": ["INFO starting"]}
    entries = [{"__REALTIME_TIMESTAMP": "1", "INVOCATION_ID": start, "MESSAGE": line} for start in starts for line in starts[start]]
    assert last_failure_lines("\n".join(map(json.dumps, entries))) == expected


def test_the_error_is_the_last_before_the_exit_and_has_its_root_cause():
    final = ["ERROR Unable to load database", "java.io.IOException: failed", "Caused by: java.nio.file.AccessDeniedException: log.1"]
    lines = [(0, "ERROR an earlier problem"), *((60, line) for line in (*final, EXIT))]
    entries = [{"__REALTIME_TIMESTAMP": str(time_s * 10**6), "INVOCATION_ID": "a", "MESSAGE": line} for time_s, line in lines]
    assert last_failure_lines("\n".join(map(json.dumps, entries))) == final
