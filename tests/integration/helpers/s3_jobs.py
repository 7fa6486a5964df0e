"""Install connectors, and run the jobs that append to S3."""

import json
import os
import shlex
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from local_path_jobs import OPTIONS
from spark_runtimes import runtime_variables
from support.data_servers import NO_METADATA, ROOT, relay, spark_home
from support.inventories import SMALL_CLUSTER

from sparkd.processes.launching import launch
from sparkd.shared import writes_jar

PLAY = """
- hosts: all
  gather_facts: false
  tasks:
    - import_role: {name: spark, tasks_from: connectors, rolespec_validate: false}
    - dump_spark_files: {dest: "{{ spark_install_root }}/files.json"}
"""
#: The ids that appends_job.py writes.
APPENDED = list(range(401_000))


def install(root, variables):
    """Install the connectors beside links to a Spark's files, write the configuration, and return the new Spark home."""
    home = root / f"spark-{variables['spark_version']}"
    subprocess.run(["cp", "-rs", spark_home(variables["spark_version"]), home], check=True)
    variables = SMALL_CLUSTER | variables
    variables |= {"spark_install_root": str(root), "spark_conf_dir": f"{root}/conf", "spark_daemons": "apache"}
    variables |= {"ansible_connection": "local", "ansible_become": False, "ansible_python_interpreter": sys.executable}
    groups = {name: {"hosts": {"localhost": variables}} for name in ("spark_masters", "spark_history", "zookeeper")}
    (root / "hosts.json").write_text(json.dumps(groups))
    (root / "play.yml").write_text(PLAY)
    environ = {**os.environ, "ANSIBLE_ACTION_PLUGINS": f"{ROOT}/tests/plays/action_plugins:{ROOT}/plugins/action"}
    command = [
        "ansible-playbook",
        "-i",
        root / "hosts.json",
        "-e",
        f"cluster_templates={ROOT}/templates cluster_java_home=/unused",
        root / "play.yml",
    ]
    subprocess.run(command, cwd=ROOT, env=environ, check=True)
    entries = json.loads((root / "files.json").read_text())
    (root / "conf").mkdir()
    for path in (root / "conf/spark-defaults.conf", home / "extra-jars/connectors"):
        path.write_text(entries[str(path)].get("content") or entries[str(path)]["secret_content"])
    exported = NO_METADATA | {"JAVA_TOOL_OPTIONS": os.environ["JAVA_TOOL_OPTIONS"]} | runtime_variables(home)
    (root / "conf/spark-env.sh").write_text("".join(f"{name}={shlex.quote(value)}\n" for name, value in exported.items()))
    return home


def client_environment(home):
    """Return the environment of a client-mode driver with a Spark from `install`, on a host of a sparkd cluster."""
    variables = {"SPARK_HOME": str(home), "SPARK_CONF_DIR": str(home.parent / "conf"), "PYSPARK_PYTHON": sys.executable}
    return writes_jar.add_to_class_path(os.environ | NO_METADATA | variables | runtime_variables(home))


def local_submit(home, master="local[1]"):
    return [home / "bin/spark-submit", "--master", master, *OPTIONS, "--conf", "spark.eventLog.enabled=false"]


def kill_and_repeat_append(home, s3, table):
    """Run killed_append_job.py twice, with a Spark from `install`. The first run must die, and the second must succeed."""
    with relay(s3) as endpoint, tempfile.TemporaryDirectory() as directory:
        command = [*local_submit(home), "--conf", f"spark.hadoop.fs.s3a.endpoint={endpoint}"]
        command += [Path(__file__).with_name("killed_append_job.py"), table]
        for expected in (-signal.SIGKILL, 0):
            done = subprocess.run(command, cwd=directory, env=client_environment(home), capture_output=True, text=True, timeout=600)
            assert done.returncode == expected, done.stdout[-3000:] + done.stderr[-3000:]


def append_twice(home, s3, table, applications, options=()):
    """Run the overlapping writes of appends_job.py in one application or in two, with a Spark from `install`. Both must succeed."""
    environ = client_environment(home) | {"PYTHONPATH": launch.PYTHON_SITE}
    with relay(s3) as endpoint, tempfile.TemporaryDirectory() as signals, ThreadPoolExecutor() as threads:
        command = local_submit(home, "local[2]" if applications == 1 else "local[1]")  # Each write has one core.
        command += [
            *options,
            "--conf",
            f"spark.hadoop.fs.s3a.endpoint={endpoint}",
            Path(__file__).with_name("appends_job.py"),
            table,
            signals,
        ]

        def run(writes):
            return subprocess.run([*command, *writes], cwd=signals, env=environ, capture_output=True, text=True, timeout=600)

        for done in threads.map(run, [["long", "short"]] if applications == 1 else [["long"], ["short"]]):
            assert done.returncode == 0, done.stdout[-3000:] + done.stderr[-3000:]
