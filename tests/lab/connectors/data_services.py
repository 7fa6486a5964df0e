"""The servers, settings and client that both connector scenarios use. The servers listen on this machine's address in the lab."""

import contextlib
import secrets
import shutil
from dataclasses import dataclass
from pathlib import Path

import pyarrow
from client_runtimes import client_environ
from labs import GATEWAY, Lab, run, until
from support import data_servers
from support.data_servers import NO_METADATA

HERE = Path(__file__).parent
QUICK = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
#: The S3 client must not query a cloud's metadata service. JVMs skip the optimizing compiler, because they share this machine's CPUs.
ENVIRONMENT = NO_METADATA | {"JAVA_TOOL_OPTIONS": QUICK}
WORKERS = ("spark-b", "spark-c")
GROUPS = {
    # With two workers, an executor that is not on the driver's host is on a known host.
    "spark_workers": {host: {} for host in WORKERS},
    # Jobs write event logs only if the cluster has a history server.
    "spark_history": {"spark-a": {}},
}
VARIABLES = {
    # The tests check which tables and credentials another user can read.
    "spark_separate_users": True,
    "spark_web_users": {"ada": {"role": "submitter", "grants": ["history", "connect"]}, "bob": {"role": "submitter"}},
}
DATABASE_SETUP = [
    "CREATE TABLE orders AS SELECT id, id % 5 AS day FROM generate_series(0, 99999) id",
    "CREATE DATABASE iceberg",
    "CREATE DATABASE metastore",
]


@dataclass
class Servers:
    s3: data_servers.S3
    #: PostgreSQL's address and password.
    database: str
    password: str
    #: The inventory variables of the deployed recipes.
    recipes: dict


@contextlib.contextmanager
def deploy_with_recipes(lab: Lab, directory: Path, headings: list[str], overrides: dict | None = None):
    """Start S3 and PostgreSQL, deploy the cluster with some recipes of docs/data.md, and yield the `Servers`."""
    password = secrets.token_hex()
    with (
        data_servers.seaweedfs(directory, GATEWAY) as s3,
        data_servers.postgresql(directory / "postgresql.log", GATEWAY, password, DATABASE_SETUP) as database,
    ):
        recipes = data_servers.recipes(headings, s3, {"db.example.com": database})
        # With separate users, preflight rejects event logs on S3.
        recipes["spark_history_dir"] = "/srv/shared/spark-history"
        lab.set_variables(recipes | {"vault_catalog_password": password, "spark_environment": ENVIRONMENT} | (overrides or {}))
        lab.deploy()
        lab.write_bundle("bob")
        yield Servers(s3, database, password, recipes)


def read_event_log(lab: Lab, application: str) -> str:
    """Return an application's event log, after Spark has finished the file."""
    path = lab.shared / f"spark-history/{application}.zstd"
    until(path.exists, "the event log")
    with pyarrow.input_stream(str(path), compression="zstd") as stream:
        return stream.read().decode()


class Laptop:
    """Runs a user's commands on this machine with the hosts' Python and Java, in a copy of the directory `project`."""

    def __init__(self, lab: Lab, directory: Path):
        self.lab = lab
        self.project = shutil.copytree(HERE / "project", directory / "project")

    def shell(self, *command, bundle="ada", scripts=("env.sh",), **variables) -> str:
        """Run a command with a client bundle and additional environment variables, and return its output."""
        environ = client_environ() | ENVIRONMENT | {"SPARK_LOCAL_IP": GATEWAY} | variables
        return run(*self.lab.bundle_command(*command, bundle=bundle, scripts=scripts), cwd=self.project, env=environ)

    def submit(self, *arguments, bundle="ada") -> str:
        return self.shell("sparkd", "submit", "--working-dir", ".", *arguments, bundle=bundle).strip()
