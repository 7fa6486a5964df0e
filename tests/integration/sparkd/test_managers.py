"""A colleague repairs a failed night of the user ci, with real daemons and commands. The launcher runs all jobs as the test's account."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

from spark_programs import MARGIN_S
from support.certificates import Authority
from support.daemons import fake_launcher

from sparkd.config.users import format_user_line
from sparkd.config.values import parse_token_key
from sparkd.core.ownership import Role, User
from sparkd.core.user_tokens import KID_PREFIX, derive_user_signing_key
from sparkd.rpc.spark.auth_settings import auth_properties
from sparkd.settings import SparkAuth, TlsFiles
from sparkd.up import LocalCluster
from sparkd.util.jws import sign

# The worker needs accounts that exist on this host.
CI = User("ci", Role.SUBMITTER, account="nobody", secret="only-for-this-test-ci")
ADA = User("ada", Role.SUBMITTER, account="daemon", secret="only-for-this-test-ada", manages=("ci",))
BOB = User("bob", Role.SUBMITTER, account="daemon", secret="only-for-this-test-bob")
PASSWORD = "only-for-this-test-password"
PROGRAM = 'test -n "$DB" && test -e "$0" && echo "loaded $1" | tee report.txt || { echo "no input for $1" >&2; exit 3; }'


class Shell:
    """Runs `sparkd` with a user's token, and keeps all output."""

    def __init__(self, cluster: LocalCluster, directory: Path, user: User, ca_file: Path) -> None:
        key = derive_user_signing_key(parse_token_key(cluster.token_key_file.read_text().strip()), user)
        token = directory / f"{user.name}.token"
        token.touch(0o600)
        token.write_text(sign({"sub": user.name}, key, KID_PREFIX + user.name))
        masters = ",".join(master["rest"] for master in cluster.describe()["masters"])
        self._environ = {**os.environ, "SPARKD_MASTERS": masters, "SPARKD_TOKEN_FILE": str(token), "SPARKD_CA_FILE": str(ca_file)}
        self._directory = directory
        self.output = ""

    def __call__(self, *arguments: str, code: int = 0) -> str:
        command = [sys.executable, "-m", "sparkd.cli", *arguments]
        done = subprocess.run(
            command, env=self._environ, cwd=self._directory, capture_output=True, text=True, timeout=MARGIN_S, check=False
        )
        self.output += done.stdout + done.stderr
        assert done.returncode == code, (arguments, done.stdout, done.stderr)
        return done.stdout + done.stderr


def test_a_colleague_finds_reads_and_repeats_a_failed_night(tmp_path: Path) -> None:
    ca, users, data = Authority(tmp_path), tmp_path / "users", tmp_path / "input"
    users.touch(0o600)
    users.write_text("".join(f"{format_user_line(user)}\n" for user in (CI, ADA, BOB)))
    properties = auth_properties(SparkAuth("only-for-this-test-daemons"))
    properties |= {"spark.sparkd.separateUsers": "true", "spark.sparkd.web.usersFile": str(users)}
    shape = {"masters": 1, "workers": 1, "recovery": "filesystem", "tokens": True, "web_tls": TlsFiles(ca.file, ca.issue("web"))}
    with (
        fake_launcher.serving() as launcher,
        LocalCluster(tmp_path / "cluster", properties=properties | {"spark.sparkd.worker.launcher": launcher.socket}, **shape) as cluster,
    ):
        ci, ada, bob = (Shell(cluster, tmp_path, user, ca.file) for user in (CI, ADA, BOB))
        earlier = datetime.now(UTC) - timedelta(hours=12)  # No occurrence becomes due during the test.
        day = earlier.date().isoformat()
        options = ("--schedule", f"0 {earlier.hour} * * *", "--name", "nightly", "--timeout", "1h", "--memory", "64m")
        ci("submit", *options, "--env", f"DB={PASSWORD}", "--", "sh", "-c", PROGRAM, str(data), "{scheduled_date}", PASSWORD)
        ci("schedule", "run", "nightly", "--for", day, "--follow", code=3)

        assert "FAILED" in ada("list", "schedules")
        (night,) = json.loads(ada("schedule", "show", "nightly", "--json"))["runs"]
        failed = night["driver_id"]
        assert (night["state"], night["scheduled_time"][:10]) == ("FAILED", day)
        assert f"no input for {day}" in ada("logs", failed, "--stderr")
        assert f"no input for {day}" in ada("status", failed)

        assert "no schedules" in bob("list", "schedules") and failed not in bob("list")
        assert "belongs to another user" in bob("check", "--schedule", "nightly", code=1)
        for command in (("logs", failed), ("status", failed), ("schedule", "show", "nightly"), ("schedule", "run", "nightly")):
            bob(*command, code=1)
        assert day not in bob.output.replace(failed, "")

        data.touch()
        assert f"loaded {day}" in ada("schedule", "run", "nightly", "--for", day, "--follow")
        repeated, _ = (run["driver_id"] for run in json.loads(ada("schedule", "show", "nightly", "--json"))["runs"])
        status = json.loads(ada("status", repeated, "--json"))
        assert (status["state"], status["owner"], status["submitted_by"]) == ("FINISHED", "ci", "ada")
        assert {request["account"] for request in launcher.requests()} == {CI.account}
        ada("check", "--schedule", "nightly")

        assert "owner and operators" in ada("fetch", repeated, "report.txt", code=1)
        assert "owner and operators" in ada("schedule", "delete", "nightly", code=1)
        assert not (tmp_path / "report.txt").exists() and PASSWORD not in ada.output
        ci("fetch", repeated, "report.txt")
        assert (tmp_path / "report.txt").read_text() == f"loaded {day}\n"
