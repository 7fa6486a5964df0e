"""A secure lab with separate users and recipes of docs/data.md. The servers listen on this machine's address in the lab's network."""

import contextlib
import json
import os
import re
import secrets
import shutil
import subprocess
import sys
import time
from pathlib import Path

import data_servers
import pytest
from data_servers import NO_METADATA, ROOT

from sparkd.client import rest

HERE, SHARED, GATEWAY = Path(__file__).parent, ROOT / ".lab/lab/shared/data", "192.168.88.1"
QUICK = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"


def run(*command, cwd=ROOT, **options):
    done = subprocess.run(list(map(str, command)), cwd=cwd, capture_output=True, text=True, **options)
    assert done.returncode == 0, done.stdout[-6000:] + done.stderr[-6000:]
    print(done.stderr[-2000:])
    return done.stdout


def until(condition):
    for _ in range(300):
        if found := condition():
            return found
        time.sleep(1)
    pytest.fail("the wait timed out")


def container(address):
    return "spark" + re.search(r"192\.168\.88\.(\d+)", str(address))[1]


class Lab:
    """A cluster. `variables` replace the lab's, `groups` are added to its inventory, and `sizes` are options for each job."""

    def __init__(self, directory, stack, headings, variables, groups, sizes):
        self.directory = directory
        self.sizes = sizes
        self.password = secrets.token_hex()
        self.project = shutil.copytree(HERE / "project", directory / "project")
        self.s3 = stack.enter_context(data_servers.seaweedfs(directory, GATEWAY))
        tables = ["CREATE TABLE orders AS SELECT id, id % 5 AS day FROM generate_series(0, 99999) id"]
        tables += ["CREATE DATABASE iceberg", "CREATE DATABASE metastore"]
        self.database = stack.enter_context(data_servers.postgresql(directory / "postgresql.log", GATEWAY, self.password, tables))
        self.recipes = data_servers.recipes(headings, self.s3, {"db.example.com": self.database})
        defaults = variables.get("spark_defaults", {}) | self.recipes["spark_defaults"]
        variables = variables | self.recipes | {"spark_defaults": defaults}
        variables |= {"cluster_secure": True, "spark_separate_users": True, "vault_catalog_password": self.password}
        variables["spark_web_users"] = {"ada": {"role": "submitter", "grants": ["history", "connect"]}, "bob": {"role": "submitter"}}
        variables |= {"spark_history_memory": "768m", "spark_silence_timeout_s": 15, "zookeeper_sync_limit": 20}
        variables["spark_environment"] = NO_METADATA | {"JAVA_TOOL_OPTIONS": QUICK}
        (directory / "groups.json").write_text(json.dumps({"all": {"children": groups}}))
        (directory / "variables.json").write_text(json.dumps(variables))
        self.play("site.yml")
        self.play("playbooks/client.yml", "-e", f"client_name=ada client_dir={directory}/ada")
        self.play("playbooks/client.yml", "-e", f"client_name=bob client_dir={directory}/bob")
        environ = json.loads(self.shell(sys.executable, "-c", "import json, os; print(json.dumps(dict(os.environ)))"))
        self.client = rest.connect("", environ)

    def play(self, *arguments, cwd=ROOT):
        inventories = ["-i", ROOT / "inventory/lab", "-i", self.directory / "groups.json"]
        return run("ansible-playbook", *inventories, "-e", f"@{self.directory}/variables.json", *arguments, cwd=cwd)

    def shell(self, *command, bundle="ada", scripts=("env.sh",), **environ):
        script = "".join(f". {self.directory}/{bundle}/{name} && " for name in scripts) + 'exec "$@"'
        environ = os.environ | NO_METADATA | {"JAVA_TOOL_OPTIONS": QUICK, "SPARK_LOCAL_IP": GATEWAY} | environ
        return run("bash", "-c", script, "bash", *command, cwd=self.project, env=environ)

    def submit(self, *arguments, bundle="ada"):
        return self.shell("sparkd", "submit", *self.sizes, "--working-dir", ".", *arguments, bundle=bundle).strip()

    def get(self, path, bundle="ada"):
        script = 'curl -sS --cacert "$SPARKD_CA_FILE" -H "Authorization: Bearer $(cat "$SPARKD_TOKEN_FILE")" "$0"'
        return self.shell("sh", "-c", script, f"https://{self.leader()[0]}:8080{path}", bundle=bundle)

    def leader(self):
        self.client.workers()
        return self.client.leader

    def succeeded(self, driver):
        until(lambda: self.client.driver(driver)["ended_ms"])
        assert self.client.driver(driver)["state"] == "FINISHED", self.shell("sparkd", "status", driver)
        return self.shell("sparkd", "logs", driver)

    def wait_for_workers(self):
        until(lambda: sum(worker["state"] == "ALIVE" for worker in self.client.workers()) == 2)


@contextlib.contextmanager
def deployed(directory, headings, variables, groups=(), sizes=()):
    """Yield a `Lab` on new hosts."""
    with contextlib.ExitStack() as stack:
        if os.environ.get("KEEP_LAB"):
            stack.callback(run, "podman", "kill", "spark82", "spark83", "spark84")
        else:
            assert not SHARED.exists(), "these tests need a new lab: run make down"
            stack.callback(run, "make", "down")
        run("scripts/lab", "up", "-i", "inventory/lab", "-e", f"spark_job_limits={variables.get('spark_job_limits', False)}")
        yield Lab(directory, stack, headings, variables, dict(groups), sizes)
