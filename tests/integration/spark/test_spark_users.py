"""Real Spark applications on a cluster with separate users. The launcher runs all commands as the test's account."""

from __future__ import annotations

import os
from pathlib import Path

from pyspark_apps import Application, spark_home
from spark_programs import MARGIN_S
from support.daemons import fake_launcher
from support.polling import until

from sparkd.config.users import format_user_line
from sparkd.core.ownership import Role, User
from sparkd.rpc.spark.auth_settings import auth_properties
from sparkd.settings import SparkAuth
from sparkd.up import LocalCluster

# The worker needs accounts that exist on this host.
ALICE = User("alice", Role.SUBMITTER, account="nobody", secret="only-for-this-test-alice")
BOB = User("bob", Role.SUBMITTER, account="daemon", secret="only-for-this-test-bob")


def test_each_users_application_survives_a_leader_kill_until_the_user_is_removed(tmp_path: Path) -> None:
    """The restarted master has no connection to the driver, so it must authenticate with the owner's secret."""
    home, users = spark_home(tmp_path), tmp_path / "users"
    users.touch(0o600)
    users.write_text(f"{format_user_line(ALICE)}\n{format_user_line(BOB)}\n")
    shape = {"masters": 1, "workers": 1, "cores": 2, "memory_mb": 1100, "recovery": "filesystem", "tokens": True}
    with fake_launcher.serving() as launcher:
        properties = auth_properties(SparkAuth("only-for-this-test-daemons")) | {"spark.sparkd.separateUsers": "true"}
        properties |= {"spark.sparkd.web.usersFile": str(users), "spark.sparkd.worker.launcher": launcher.socket}
        with LocalCluster(tmp_path / "cluster", properties=properties, environ={**os.environ, "SPARK_HOME": str(home)}, **shape) as cluster:
            for user in (ALICE, BOB):
                run(home, tmp_path / user.name, cluster, user, users)
        accounts = [request["account"] for request in launcher.requests() if "CoarseGrainedExecutorBackend" in str(request["argv"])]
        assert accounts == [ALICE.account, BOB.account]


def run(home: Path, directory: Path, cluster: LocalCluster, user: User, users: Path) -> None:
    defaults = auth_properties(SparkAuth(user.secret))
    application = Application(home, directory, cluster.master_url, {"spark.cores.max": "1"}, defaults=defaults)
    try:
        application.wait(MARGIN_S)
        assert application.do("words", timeout_s=MARGIN_S) == {"a": 600, "rose": 600, "is": 400}
        cluster.kill("master-1")
        until(lambda: "Master has changed" in application.log.read_text(), MARGIN_S, application.output)
        cluster.wait_alive()
        running = (user.name, "RUNNING")
        until(lambda: running in [(row["user"], row["state"]) for row in cluster.client().applications()], MARGIN_S, application.output)
        assert application.do("total", timeout_s=MARGIN_S) == 499_500
        users.write_text(users.read_text().replace(format_user_line(user), f"{user.name}::removed"))
        until(lambda: f"the user {user.name} was removed" in application.log.read_text(), MARGIN_S, application.output)
    finally:
        application.kill()
