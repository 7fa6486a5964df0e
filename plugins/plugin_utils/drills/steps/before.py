"""Setup steps that move the Spark leader or the ZooKeeper leader to the host that a drill needs. No I/O.

The steps run before the test applications start. Moving the ZooKeeper leader can cause a Spark failover, so one round of setup moves only
one of the two leaders. The drill role then plans again, and repeats this until no setup steps remain.
"""

from ....module_utils.drills.host import faults
from ....module_utils.drills.scene import Scene, Step, Wait
from . import waits as wait_steps


def preferred_leader_host(scene: Scene) -> str:
    """Return a master whose host runs no worker, preferring the leader. If there is no such master, return the leader."""
    free: list[str] = [name for name in scene.masters if name not in scene.workers]
    led: str = scene.leader
    return led if not free or led in free else free[0]


def leader_move_steps(scene: Scene, wanted: str) -> list[Step]:
    """Return steps that make the master on the host `wanted` the leader.

    A restarted master goes to the back of the election queue. The steps restart the other standbys and then the leader, which leaves
    `wanted` at the front.
    """
    if wanted == scene.leader:
        return []
    steps: list[Step] = []
    for name in (*(one for one in scene.standbys if one != wanted), scene.leader):
        last = name == scene.leader
        moved = faults.build_restart_fault(
            scene, faults.MASTER, name, "restart the leader" if last else "restart a standby so that it is elected later"
        )
        steps.append(moved)
        if last:
            steps.append(Wait("leads", wait_steps.recovery_timeout_s(scene), {"host": wanted}, must=True))
        steps += [wait_steps.build_standby_wait(name, must=True), faults.build_rollback_step(moved, "ensure that the master is running")]
    return steps


def leader_off_workers_steps(scene: Scene) -> list[Step]:
    """Return steps that move leadership to a master whose host runs no worker."""
    return leader_move_steps(scene, preferred_leader_host(scene))


def zookeeper_leader_off_host_steps(scene: Scene, host: str) -> list[Step]:
    """Return steps that move the ZooKeeper leader off a host. This needs at least three managed servers."""
    if scene.ensemble_leader != host or len(scene.servers) < 3:
        return []
    moved = faults.build_restart_fault(scene, faults.ZOOKEEPER, host, "restart the ZooKeeper leader")
    return [
        moved,
        wait_steps.build_zookeeper_serving_wait(len(scene.servers)),
        faults.build_rollback_step(moved, "ensure that the server is running"),
    ]


def zookeeper_leader_to_host_steps(scene: Scene, host: str) -> list[Step]:
    """Return steps that move the ZooKeeper leader to a host. This needs exactly three servers, including that host.

    ZooKeeper elects the server with the most recent state. The steps stop the current leader, wait for an election, and then stop the
    third server. When the old leader returns, it has missed an election and is out of date, so the server on `host` wins.
    """
    if scene.ensemble_leader == host or len(scene.servers) != 3 or host not in scene.servers:
        return []
    first = scene.ensemble_leader or next(name for name in scene.servers if name != host)
    second = next(name for name in scene.servers if name not in (host, first))
    one, two = (faults.build_stop_fault(scene, faults.ZOOKEEPER, name, "stop a server to force an election") for name in (first, second))
    return [
        one,
        wait_steps.build_zookeeper_serving_wait(2),
        two,
        faults.build_rollback_step(one, "start the first server as a follower"),
        wait_steps.build_zookeeper_serving_wait(2),
        faults.build_rollback_step(two, "start the second server as a follower"),
        wait_steps.build_zookeeper_serving_wait(3),
    ]


def leaders_on_separate_hosts_steps(scene: Scene) -> list[Step]:
    """Return steps that put the Spark leader on a host without a worker, and the ZooKeeper leader on another host."""
    return zookeeper_leader_off_host_steps(scene, preferred_leader_host(scene)) or leader_off_workers_steps(scene)


def leaders_on_same_host_steps(scene: Scene) -> list[Step]:
    """Return steps that put the Spark leader and the ZooKeeper leader on the same host without a worker."""
    return zookeeper_leader_to_host_steps(scene, preferred_leader_host(scene)) or leader_off_workers_steps(scene)
