"""The action that a unit needs, given its state and the checksums of its configuration."""

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit_rules import (
    Unit,
    Wish,
    describe_address_change,
    describe_pending_file_changes,
    describe_stale_config,
    detect_daemon_implementation,
    parse_checksum_file,
    parse_systemctl_show,
    plan_unit_action,
    would_stop_lose_drivers,
)

UP = Unit("loaded", "active", "running", "enabled", main_pid=7)
DOWN = Unit("loaded", "inactive", "dead", "enabled")
ABSENT = Unit()
WAITS = Unit("loaded", "activating", "auto-restart", "enabled", restarts=3)


@pytest.mark.parametrize(
    ("unit", "stale", "wish", "action", "enable", "reason"),
    [
        (UP, "", Wish("started"), "none", None, "its configuration is up to date"),
        (UP, "changed since its start: /etc/x", Wish("started"), "restart", None, "changed since its start: /etc/x"),
        (UP, "changed", Wish("started", only_if_stopped=True), "none", None, "it is running"),
        (UP, "", Wish("restarted"), "restart", None, "a restart was requested"),
        (UP, "", Wish("stopped", enabled=None), "stop", None, "it is running"),
        (UP, "", Wish("stopped", enabled=False), "stop", False, "it is running"),
        (DOWN, "", Wish("started"), "start", None, "it is inactive"),
        (DOWN, "", Wish("restarted"), "start", None, "it is inactive"),
        (DOWN, "", Wish("started", only_if_stopped=True), "start", None, "it is inactive"),
        (DOWN, "", Wish("stopped"), "none", None, "it is stopped"),
        (Unit("loaded", "failed", "failed", "disabled"), "", Wish("started"), "start", True, "it is failed"),
        (Unit("loaded", "failed", "failed", "enabled"), "", Wish("stopped"), "none", None, "it is stopped"),
        (WAITS, "", Wish("started"), "start", None, "it is activating"),
        (WAITS, "", Wish("stopped"), "stop", None, "it is running"),
        (ABSENT, "", Wish("started"), "start", None, "it is not installed yet"),
        (ABSENT, "", Wish("stopped", enabled=False), "none", None, "it is stopped"),
        (Unit("loaded", "active", "running", "static"), "", Wish("started"), "none", None, "its configuration is up to date"),
    ],
)
def test_decide(unit: Unit, stale: str, wish: Wish, action: str, enable: bool | None, reason: str) -> None:
    plan = plan_unit_action(unit, stale, wish)
    assert (plan.action, plan.enable, plan.reason) == (action, enable, reason)
    assert plan.has_changes == (action != "none" or enable is not None)


def test_a_reload_alone_is_no_change() -> None:
    plan = plan_unit_action(Unit("loaded", "inactive", "dead", "enabled", need_reload=True), "", Wish("stopped"))
    assert plan.reload
    assert not plan.has_changes


def test_parse_show() -> None:
    lines = ("LoadState=loaded", "ActiveState=active", "SubState=running", "UnitFileState=enabled", "NeedDaemonReload=yes", "MainPID=812")
    text = "\n".join((*lines, "NRestarts=2", "Result=success"))
    assert parse_systemctl_show(text) == Unit("loaded", "active", "running", "enabled", True, 812, 2, "success")
    assert parse_systemctl_show("") == Unit()
    assert parse_systemctl_show("MainPID=-1\nbroken\n").main_pid == 0


A, B = "a" * 64, "b" * 64


def test_parse_checksum_file() -> None:
    assert parse_checksum_file(f"{A}  /etc/spark/spark-env.sh\n{B} */etc/x y\n") == {"/etc/spark/spark-env.sh": A, "/etc/x y": B}
    for broken in ("x", f"{A}  relative/path\n", f"{A[1:]}  /etc/x\n"):
        with pytest.raises(ValueError, match="not a line of sha256sum"):
            parse_checksum_file(broken)


def test_stale_reason() -> None:
    assert describe_stale_config(UP, {"/x": A}, {"/x": A}) == ""
    assert (
        describe_stale_config(UP, {"/x": A, "/y": A}, {"/x": B, "/y": None}) == "changed since its start: /x; removed since its start: /y"
    )
    assert describe_stale_config(UP, None, {}) == "the checksums of its configuration were not recorded at its start"
    assert describe_stale_config(UP, {}, {}) == "the checksums of its configuration were not recorded at its start"
    assert describe_stale_config(Unit("loaded", "active", need_reload=True), {"/x": A}, {"/x": A}) == "its unit file changed"


@pytest.mark.parametrize(
    ("now", "bound", "moved"),
    [
        ({"10.0.0.1"}, {"10.0.0.1"}, False),
        ({"10.0.0.2"}, {"10.0.0.1"}, True),
        ({"10.0.0.2"}, {"10.0.0.1", "10.0.0.2"}, False),
        ({"10.0.0.2"}, {"0.0.0.0", "127.0.0.1"}, False),  # noqa: S104 - nothing is bound here
        ({"10.0.0.2"}, {"::"}, False),
        ({"127.0.1.1"}, {"10.0.0.1"}, False),
        (set(), {"10.0.0.1"}, False),
    ],
)
def test_a_process_on_an_outdated_address_is_detected(now: set[str], bound: set[str], moved: bool) -> None:
    assert describe_address_change("h", now, bound) == ("it listens on 10.0.0.1, but h now resolves to 10.0.0.2" if moved else "")


def test_daemon_implementations_and_driver_loss() -> None:
    assert (
        detect_daemon_implementation([b"/usr/lib/jvm/bin/java", b"-Xmx1g", b"org.apache.spark.deploy.worker.Worker", b"spark://h:7077"])
        == "apache"
    )
    assert detect_daemon_implementation([b"/usr/bin/python3", b"-I", b"/opt/sparkd/current/bin/sparkd", b"master", b""]) == "sparkd"
    assert detect_daemon_implementation([b"/usr/bin/java", b"org.apache.spark.deploy.ExternalShuffleService"]) == "", (
        "beside sparkd's worker"
    )
    assert (
        detect_daemon_implementation([b"/usr/bin/java", b"org.apache.zookeeper.server.quorum.QuorumPeerMain"])
        == detect_daemon_implementation([])
        == ""
    )
    assert [
        would_stop_lose_drivers(*kinds)
        for kinds in (("sparkd", "sparkd"), ("sparkd", "apache"), ("apache", "sparkd"), ("apache", "apache"))
    ] == [
        False,
        True,
        True,
        True,
    ]


@pytest.mark.parametrize(
    ("rewritten", "reason"),
    [
        ([], ""),
        (["/etc/spark/workers", "/opt/spark/next/"], ""),
        (["/etc/spark/spark-env.sh"], "going to change: /etc/spark/spark-env.sh"),
        (["/opt/spark/current", "/opt/spark/current/"], "going to change: /opt/spark/current/RELEASE"),
    ],
)
def test_check_mode_changes_make_a_service_stale(rewritten: list[str], reason: str) -> None:
    assert describe_pending_file_changes(["/etc/spark/spark-env.sh", "/opt/spark/current/RELEASE"], rewritten) == reason
