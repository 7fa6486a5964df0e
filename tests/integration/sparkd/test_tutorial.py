"""Run the tutorial's sparkd commands on a local cluster, and the demo that replaces the tutorial on a machine without containers.

test_docs.py checks that the tutorial's make targets and playbooks exist.
"""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from cluster_helpers import leading
from pyspark_apps import JAVA
from spark_programs import MARGIN_S, home_of
from support import readme
from support.polling import until

from sparkd.client import rest
from sparkd.up import LocalCluster, Shape

pytestmark = pytest.mark.gate

ROOT = Path(__file__).resolve().parents[3]
#: Each block of commands, with the output that the tutorial shows for its last command.
BLOCKS = re.findall(r"(?s)```sh\n(.*?)```\s*(?:```text\n(.*?)```)?", (ROOT / "docs/tutorial.md").read_text())
#: These commands need the lab, which the local cluster replaces.
LAB_ONLY = ("make ", "ansible-playbook ", ". ")


def stable_parts(output):
    """Return the column headings, states, field names and CSV rows. Ids, hosts and times differ between runs."""
    return set(re.findall(r"(?m)\b[A-Z]{2,}\b|^[a-z_]+(?=  )|^\w+,\w+$", output))


def test_the_commands_print_what_the_tutorial_shows(tmp_path):
    environ = {**os.environ, "SPARK_HOME": str(home_of("4.3")), "JAVA_TOOL_OPTIONS": JAVA}
    shutil.copytree(ROOT / "examples/sales", tmp_path / "examples/sales", ignore=shutil.ignore_patterns("out"))
    with LocalCluster(tmp_path / "up", Shape(zookeeper=1, tokens=True), environ=environ) as cluster:
        shell = os.environ | {"SPARKD_MASTERS": ",".join(f"{host}:{port}" for host, port in cluster.rest)}
        shell |= {"SPARKD_TOKEN_FILE": str(cluster.token_key_file), "XDG_CACHE_HOME": str(tmp_path / "cache")}
        shell |= {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}

        def run(command):
            command = command.replace("/srv/shared", f"{tmp_path}/.lab/lab/shared")
            done = subprocess.run(command, shell=True, env=shell, cwd=tmp_path, capture_output=True, text=True)  # noqa: S602
            assert done.returncode == 0, f"{command}: {done.stderr}"
            return done.stdout

        def expect(command, shown):
            # A command with output in the tutorial only reads, so it can be repeated until the cluster has reached that state.
            assert stable_parts(shown), shown
            until(lambda: stable_parts(shown) <= stable_parts(run(command)), MARGIN_S, lambda: f"{command} printed:\n{run(command)}")

        first_job, first_result = readme.first_job()
        assert run(first_job).strip() == first_result
        # Only a job that uses executors registers an application with the master.
        assert [application["name"] for application in rest.connect("", shell).applications()] == ["sales report"]

        ran = set()
        for block, shown in BLOCKS:
            commands = block.splitlines()
            for command in commands:
                if command.startswith(LAB_ONLY) or command == first_job:
                    continue
                if command.startswith("ansible ") and "systemctl kill" in command:
                    cluster.kill(leading(cluster).name)
                elif assignment := re.fullmatch(r"(\w+)=\$\((.*)\)", command):
                    shell[assignment[1]] = run(assignment[2]).strip()
                elif shown and command == commands[-1]:
                    expect(command, shown)
                else:
                    run(command)
                ran |= set(re.findall(r"sparkd (\w+)", command))
        assert ran >= {"submit", "logs", "status", "state", "list", "kill"}


def test_the_spark_demo_counts_words_through_a_failover(tmp_path):
    environ = {**os.environ, "SPARK_HOME": str(home_of("4.3")), "TMPDIR": str(tmp_path)}
    command = [sys.executable, ROOT / "scripts/lib/spark_demo.py"]
    done = subprocess.run(command, env=environ, capture_output=True, text=True, timeout=MARGIN_S)
    assert done.returncode == 0, done.stdout + done.stderr
    steps = r"(app-\S+) is running tasks.*killing the leader.*is the new leader, and \1 is still RUNNING.*words are correct"
    assert re.search(steps, done.stdout, re.DOTALL), done.stdout
    assert list(tmp_path.glob("sparkd-demo-*")) == []
