"""However a driver is started, its append does not publish the tasks of a crashed append."""

import json
import shlex
import shutil
import uuid

import pytest
from client_runtimes import client_environ
from labs import GATEWAY, run

from .pythons import PANDAS_FOR_3_15, PROGRAMS, new_project


@pytest.fixture
def table(lab):
    """The hosts' path of a table in which a crashed write has left a committed task. The test must append the ids from 0 to 99."""
    directory = lab.shared_directory(uuid.uuid4().hex)
    (directory / "_temporary/0/task_1").mkdir(parents=True)
    (directory / "_temporary/0/task_1/part-crashed.json").write_text('{"id": 0}\n')
    run("chmod", "-R", "a+rwX", directory)
    yield directory
    lines = [line for path in directory.glob("part-*") for line in path.read_text().splitlines()]
    assert sorted(json.loads(line)["id"] for line in lines) == list(range(100))


def on_hosts(table):
    return f"/srv/shared/{table.name}"


def environment_of(project):
    return client_environ(project / ".venv")


def test_a_driver_in_cluster_mode(lab, table):
    lab.submit("--wait", "--upload", "--py", PROGRAMS / "append.py", "--", on_hosts(table))


def test_a_driver_in_client_mode_on_a_host(lab, table):
    shutil.copy(PROGRAMS / "append.py", table / "_append.py")
    command = f"spark-submit --driver-class-path /tmp {on_hosts(table)}/_append.py {on_hosts(table)}"
    lab.on_host("spark-c", shlex.join(["runuser", "-l", "spark-ada", "-s", "/bin/bash", "-c", command]))


def test_a_driver_with_a_client_bundle(lab, table, tmp_path):
    # This machine has the shared directory at another path than the executors.
    project = new_project(tmp_path, "3.15", "pyspark")
    options = {"PYSPARK_SUBMIT_ARGS": f"--master local[1] --conf spark.driver.host={GATEWAY} pyspark-shell"}
    run(*lab.bundle_command("python3", "append.py", table), cwd=project, env=environment_of(project) | options)


def test_a_connect_server(lab, table, tmp_path):
    project = new_project(tmp_path, "3.15", "pyspark-client", PANDAS_FOR_3_15)
    run(*lab.bundle_command("python3", "append.py", on_hosts(table), scripts=("connect.sh",)), cwd=project, env=environment_of(project))
