"""Steps for the ZooKeeper drills: lost servers, a lost quorum, lost data and slow servers. Times are in seconds. No I/O."""

from ....module_utils.drills.host import faults
from ....module_utils.drills.scene import Fault, Pause, Scene, Step
from . import waits as wait_steps

#: A slow server alternates between being paused for STOPPED_S and running for AWAKE_S.
STOPPED_S, AWAKE_S = 0.2, 0.05
SLOW_S = 20.0
AWAY_S = 20.0
GONE_S = 10.0
#: A leader may report ALIVE until its session expires. The check nobody_leads needs 5 s after that.
LEADERLESS_S = 6.0


def choose_follower_to_kill(scene: Scene) -> str:
    """Return the ZooKeeper follower to kill. Prefer the one on the Spark leader's host, as the Spark leader may be connected to it."""
    followers: list[str] = [name for name in scene.servers if name != scene.ensemble_leader]
    return next((name for name in followers if name == scene.leader), followers[0])


def _server_outage_steps(scene: Scene, down: list[Fault], why: str, seconds: float) -> list[Step]:
    back = [faults.build_rollback_step(one, "the server is started") for one in down]
    return [
        *down,
        Pause(seconds, why),
        *back,
        wait_steps.build_zookeeper_serving_wait(len(scene.servers)),
        wait_steps.build_leader_wait(scene),
        Pause(3, "the ensemble has recovered"),
    ]


def _outage_duration_s(scene: Scene, minimum_s: float) -> float:
    """Return the duration of an outage that outlasts the leader's session."""
    return max(minimum_s, float(scene.settings["session_s"]) + LEADERLESS_S)


def zookeeper_follower_loss_steps(scene: Scene) -> list[Step]:
    """Kill a follower and keep it down for longer than the session timeout."""
    down = faults.build_kill_and_keep_down_fault(
        scene, faults.ZOOKEEPER, choose_follower_to_kill(scene), what="SIGKILL of a ZooKeeper follower, which is kept down"
    )
    return _server_outage_steps(scene, [down], "the follower stays down past the session timeout", float(scene.settings["session_s"]) + 4)


def zookeeper_leader_loss_steps(scene: Scene) -> list[Step]:
    """Kill the ZooKeeper leader and keep it down for longer than the session timeout."""
    down = faults.build_kill_and_keep_down_fault(
        scene, faults.ZOOKEEPER, scene.ensemble_leader, what="SIGKILL of the ZooKeeper leader, which is kept down"
    )
    return _server_outage_steps(scene, [down], "the server stays down past the session timeout", float(scene.settings["session_s"]) + 4)


def servers_that_break_quorum(scene: Scene) -> list[str]:
    """Return the smallest set of servers whose loss breaks the quorum, with the ZooKeeper leader last."""
    count = len(scene.servers) - len(scene.servers) // 2
    return [*[name for name in scene.servers if name != scene.ensemble_leader][: count - 1], scene.ensemble_leader]


def zookeeper_quorum_loss_steps(scene: Scene) -> list[Step]:
    """Kill enough servers to break the quorum, and restart them after at least AWAY_S."""
    down = [
        faults.build_kill_and_keep_down_fault(
            scene, faults.ZOOKEEPER, name, what=f"SIGKILL of the ZooKeeper server on {name}, which is kept down", after_s=faults.SOON_S
        )
        for name in servers_that_break_quorum(scene)
    ]
    return _server_outage_steps(scene, down, "there is no quorum", _outage_duration_s(scene, AWAY_S))


def ensemble_data_loss_steps(scene: Scene) -> list[Step]:
    """Kill all servers, delete their data and restart them."""
    lost = [faults.build_zookeeper_data_loss_fault(scene, name) for name in scene.servers]
    return _server_outage_steps(scene, lost, "all ZooKeeper servers are down and empty", _outage_duration_s(scene, GONE_S))


def slow_zookeeper_steps(scene: Scene) -> list[Step]:
    """Slow down all ZooKeeper servers by pausing them repeatedly, so that each runs for only a fifth of the time."""
    slow = [faults.build_slowdown_fault(scene, faults.ZOOKEEPER, name, STOPPED_S, AWAKE_S) for name in scene.servers]
    return [
        *slow,
        Pause(SLOW_S, "the ensemble is slow"),
        *(faults.build_rollback_step(one, "the server runs at full speed again") for one in slow),
        wait_steps.build_zookeeper_serving_wait(len(scene.servers)),
    ]
