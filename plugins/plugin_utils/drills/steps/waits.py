"""Build the steps in which a drill waits for a condition. Times are in seconds. No I/O."""

from ....module_utils.drills.scene import Scene, Wait

#: The timeout for starting a daemon on a busy host.
START_S = 120.0
#: The timeout for another master to take over after the old leader's session has expired.
TAKEN_OVER_S = 30.0


def recovery_timeout_s(scene: Scene) -> float:
    """Return the recovery timeout, after which the drill continues even if the cluster has not recovered."""
    return float(scene.settings.get("recover_s", 180))


def build_other_leader_wait(scene: Scene, not_host: str = "") -> Wait:
    """Wait until a master other than `not_host` leads. The default for `not_host` is the original leader.

    Some drills keep the old leader down until this wait ends. The timeout is short so that a failed takeover does not cause a long outage.
    """
    return Wait(
        "leads", min(recovery_timeout_s(scene), float(scene.settings["session_s"]) + TAKEN_OVER_S), {"not_host": not_host or scene.leader}
    )


def build_leader_wait(scene: Scene, host: str = "") -> Wait:
    """Wait until `host` leads, or any master if `host` is empty."""
    return Wait("leads", recovery_timeout_s(scene), {"host": host} if host else {})


def build_standby_wait(host: str, must: bool = False) -> Wait:
    """Wait until the master on `host` reports STANDBY."""
    return Wait("status", START_S, {"host": host, "status": "STANDBY"}, must)


def build_worker_count_wait(scene: Scene, count: int, timeout_s: float = 0.0) -> Wait:
    """Wait until the leader lists exactly `count` ALIVE workers."""
    return Wait("workers", timeout_s or recovery_timeout_s(scene), {"count": count})


def build_zookeeper_serving_wait(count: int) -> Wait:
    """Wait until exactly `count` ZooKeeper servers are serving."""
    return Wait("servers", START_S, {"serving": count})


def build_no_leader_wait(seconds: float) -> Wait:
    """Wait until no master has reported ALIVE for `seconds`."""
    return Wait("nobody", seconds + 60, {"s": seconds})


def build_executor_move_wait(scene: Scene, host: str) -> Wait:
    """Wait until all executors of the test application run on hosts other than `host`."""
    return Wait("moved", START_S, {"places": list(dict.fromkeys([host, scene.spark_address_of_host(host)]))})


def build_job_or_submission_wait(part: str, count: int, timeout_s: float = 60.0) -> Wait:
    """Wait for `count` more completed jobs or acknowledged submissions. `part` is "jobs" or "submissions"."""
    return Wait(part, timeout_s, {"more": count})
