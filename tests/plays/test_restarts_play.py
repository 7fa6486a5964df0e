"""Before site.yml changes the configuration of Apache's workers, it lists the applications that would lose executors."""

import json
import subprocess
import sys
from pathlib import Path

import pytest
from playing import run
from support.inventories import SMALL_CLUSTER
from support.preflight_samples import sample_facts

SYSTEMCTL = """#!/bin/sh
printf 'LoadState=loaded\\nActiveState=active\\nUnitFileState=enabled\\nMainPID=1\\nFragmentPath=%s\\n' "$0.unit"
"""
PLAY = """
- hosts: all
  gather_facts: true
  any_errors_fatal: true
  environment: {PATH: "{{ stand_ins }}:{{ lookup('ansible.builtin.env', 'PATH') }}"}
  tasks:
    - ansible.builtin.include_role: {name: preflight, tasks_from: restarts, public: true}
"""


@pytest.mark.parametrize("accepted", [False, True])
def test_applications_that_would_lose_executors_are_listed_before_the_change(tmp_path: Path, accepted: bool) -> None:
    conf, stamp = tmp_path / "conf", tmp_path / "started-with"
    conf.mkdir()
    (conf / "spark-env.sh").write_text("SPARK_WORKER_CORES=1\n")
    stamp.write_text(subprocess.run(["sha256sum", str(conf / "spark-env.sh")], capture_output=True, text=True, check=True).stdout)
    (tmp_path / "systemctl").write_text(SYSTEMCTL)
    (tmp_path / "systemctl.unit").write_text(f"ExecStartPre=sha256sum {conf / 'spark-env.sh'} > {stamp}\n")
    (tmp_path / "systemctl").chmod(0o755)
    executor = {"version": "spark-4.3.0", "pid": 7, "program": "x", "user": "spark", "application": "app-1", "linked": False}
    master = {"status": "ALIVE", "apps": [{"id": "app-1", "name": "etl", "user": "ann"}]}
    given = {
        **SMALL_CLUSTER,
        "ansible_connection": "local",
        "ansible_become": False,
        "ansible_python_interpreter": sys.executable,
        "spark_daemons": "apache",
        "spark_install_root": str(tmp_path / "opt"),
        "spark_conf_dir": str(conf),
        "stand_ins": str(tmp_path),
        "_spark_worker_stamp": str(stamp),
        "__preflight_verdict": {"fragile": ["h"], "accept_application_loss": accepted},
        "__preflight_host": {"facts": sample_facts(daemons={"spark-worker.service": "apache"}, spark_users=[executor], master=master)},
    }
    groups = {name: {"hosts": {"h": {}}} for name in ("zookeeper", "spark_masters", "spark_workers")}
    (tmp_path / "hosts.json").write_text(json.dumps({"all": {"hosts": {"h": {}}, "children": groups}}))
    (tmp_path / "play.yml").write_text(PLAY)
    code, output = run(tmp_path / "hosts.json", tmp_path / "play.yml", "-e", json.dumps(given))
    message = " ".join(output.split())
    assert (code == 0) is accepted, output
    assert f"going to change: {conf}/spark-env.sh" in message and "app-1 (etl, user ann)" in message, output
    assert [path.name for path in conf.iterdir()] == ["spark-env.sh"]
