"""Faults of masters, hosts, networks and disks, and the choice of the host that fails."""

import contextlib
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from labs import run, until

DROP_ALL_PACKETS = """nft -f - <<END
table inet host_loss {
  chain input { type filter hook input priority 0; iif != lo drop; }
  chain output { type filter hook output priority 0; oif != lo drop; }
}
END"""
#: Writes as fast as the disk allows for one minute, as a large shuffle does.
SPILL = """cd /var/lib/spark
end=$(($(date +%s) + 60))
while [ "$(date +%s)" -lt $end ]; do dd if=/dev/zero of=spill bs=1M count=3072 status=none; done
rm spill"""
#: A term starts with the full lease of 9 s.
TERM_START_S = 10

NEITHER, MASTER, ZOOKEEPER, BOTH = ROLES = ("neither leader", "the leading master", "only ZooKeeper's leader", "both leaders")
#: The command of each fault that affects only a master's process.
MASTER_FAULTS = {"crash": "systemctl kill --signal=KILL --kill-who=main spark-master", "stop": "systemctl stop spark-master"}


@contextlib.contextmanager
def power_cut(lab, host):
    """Cut a host's power, and yield the time of the cut. Afterwards, boot the host.

    The container remains until the end, and still answers ARP. The other hosts therefore get no early error, as behind a router.
    """
    cut_time = float(lab.on_host(host, f"{DROP_ALL_PACKETS}\ndate +%s.%N"))
    run("podman", "pause", host)
    try:
        yield cut_time
    finally:
        run("podman", "unpause", host)
        run("podman", "kill", host)
        run("podman", "wait", host)
        run("podman", "start", host)


def isolate(lab, host, seconds):
    lab.on_host(host, f"{DROP_ALL_PACKETS}\nsleep {seconds}; nft delete table inet host_loss")


def spill(lab):
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda host: lab.on_host(host, SPILL), lab.hosts))


def prepare_stalled_fsyncs(lab):
    """Make every new process on the hosts load stall_fsync.c."""
    run("cc", "-shared", "-fPIC", "-o", lab.shared / "stall_fsync.so", Path(__file__).with_name("stall_fsync.c"))
    for host in lab.hosts:
        lab.on_host(host, "cp -n /srv/shared/stall_fsync.so /usr/lib; echo /usr/lib/stall_fsync.so > /etc/ld.so.preload")


def stall_fsyncs(lab):
    """Block every fsync on all hosts for 6 s, five times."""
    marker = lab.shared / "stall-fsync"
    for _ in range(5):
        marker.touch()
        try:
            time.sleep(6)
        finally:
            marker.unlink()
        time.sleep(2)


def slow_fsyncs(lab):
    """Delay every fsync on all hosts by 2 s, for 40 s."""
    marker = lab.shared / "slow-fsync"
    marker.touch()
    try:
        time.sleep(40)
    finally:
        marker.unlink()


def zookeeper_leader(lab):
    """Return the host of ZooKeeper's leader, or None unless both followers are connected to its peer port."""
    for host in lab.hosts:
        if len(lab.on_host(host, "ss -Htn state established sport = :2888").splitlines()) == 2:
            return host
    return None


def wait_for_standbys(lab):
    until(lambda: len(lab.client.call("GET", "/leader")["masters"]) == len(lab.hosts), "all masters to join the election")


def choose_victim(lab, role):
    """Return a host with one of the ROLES. Start a new term first, so that an earlier fault does not affect the lease."""
    zookeeper_host = until(lambda: zookeeper_leader(lab), "the ensemble")
    wait_for_standbys(lab)
    while True:
        lab.on_host(lab.leader(), "systemctl restart spark-master")
        master_host = lab.leader()
        wait_for_standbys(lab)
        if (master_host == zookeeper_host) == (role == BOTH):
            break
    time.sleep(TERM_START_S)
    if role == NEITHER:
        return next(host for host in lab.hosts if host not in (master_host, zookeeper_host))
    return zookeeper_host if role == ZOOKEEPER else master_host
