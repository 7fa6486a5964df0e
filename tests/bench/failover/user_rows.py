"""Measures the cost of finding a connection's user by trial decryption, with the example inventory's session timeout."""

from __future__ import annotations

import asyncio
import contextlib
import statistics
import time
from pathlib import Path

import security_rows
import sparkd_rows
from support.daemons.gateway_harness import Driver, submission

from sparkd.config.users import format_user_line
from sparkd.core.ownership import Role, User
from sparkd.rpc.spark import messages as sm
from sparkd.rpc.spark.env import AskFailed
from sparkd.settings import SparkAuth
from sparkd.up import HOST, LocalCluster

USERS = 1000
#: The stream of wrong secrets lasts this many seconds, and keeps this many connections open.
STREAM_S, CONNECTIONS = 20.0, 200
#: This user is last in the file, so a master that has not seen the user yet tries all secrets.
SECRET = "the-secret-of-user-0"


def cluster_with(directory: Path, count: int) -> LocalCluster:
    directory.mkdir(parents=True)
    (file := directory / "users").touch(0o600)
    users = (User(f"user-{n}", Role.SUBMITTER, account=f"spark-{n}", secret=f"the-secret-of-user-{n}") for n in reversed(range(count)))
    file.write_text("".join(f"{format_user_line(user)}\n" for user in users))
    properties = {"spark.sparkd.separateUsers": "true", "spark.sparkd.web.usersFile": str(file)}
    return security_rows.secure_cluster(directory / "up", properties | {"spark.sparkd.zookeeper.sessionTimeout": "1500ms"}, workers=0)


async def submits(port: int, secret: str) -> bool:
    """Return whether a master accepts a submission on a new connection."""
    client = await Driver().start(auth=SparkAuth(secret))
    try:
        with contextlib.suppress(OSError, AskFailed):
            master = await client.env.connect_to_peer(sm.Address(HOST, port), client.line, 30)
            return (
                await master.send_request("Master", sm.RequestReadyz()) is True
                and (await master.send_request("Master", submission())).success
            )
        return False
    finally:
        await client.stop()


def port_of(cluster: LocalCluster, name: str) -> int:
    return sparkd_rows.rest_ports(cluster, [name])[0].port


async def failover(cluster: LocalCluster) -> float:
    """Kill the leader, and return the seconds until the other master accepts a submission."""
    leader = sparkd_rows.settle(cluster)
    port, began = port_of(cluster, sparkd_rows.others(cluster, leader)[0]), time.monotonic()
    sparkd_rows.kill_now(cluster, leader)
    async with asyncio.timeout(60):
        while not await submits(port, SECRET):
            await asyncio.sleep(0.01)
    return time.monotonic() - began


async def wrong_secrets(cluster: LocalCluster) -> dict[str, list[float]]:
    """Send wrong secrets to the leader, while a user from the same address submits once per second."""

    def epoch() -> int:
        sparkd_rows.settle(cluster)
        return max(answer.body["epoch"]["number"] for answer in cluster.client().each("/leader").values() if answer.body["epoch"])

    async def stream() -> None:
        while time.monotonic() < end:
            await submits(port, "wrong")

    before, port, seconds = epoch(), port_of(cluster, cluster.leader()), []
    await submits(port, SECRET)
    end = time.monotonic() + STREAM_S
    streams = asyncio.gather(*(stream() for _ in range(CONNECTIONS)))
    while (began := time.monotonic()) < end:
        seconds.append(time.monotonic() - began if await submits(port, SECRET) else float("inf"))
        await asyncio.sleep(1)
    await streams
    return {"users-elections": [epoch() - before], "users-connect": seconds}


def measure(directory: Path, runs: int) -> dict[str, list[float]]:
    """Return the values of each row."""
    with cluster_with(directory / "one", 1) as cluster:
        one = statistics.median(asyncio.run(failover(cluster)) for _ in range(runs))
    with cluster_with(directory / "many", USERS) as cluster:
        many = statistics.median(asyncio.run(failover(cluster)) for _ in range(runs))
        return {"users-failover": [many - one]} | asyncio.run(wrong_secrets(cluster))
