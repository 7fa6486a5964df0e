"""Event logs go to a shared directory. They are disabled on hosts that do not mount it, so that applications still start."""

import getpass
import grp
import json
import os
import pwd
import re
import sys
from pathlib import Path

import pytest
from playing import ROOT, RUNUSER, run
from support.inventories import SMALL_CLUSTER


@pytest.mark.gate
def test_event_logs_are_disabled_on_a_host_without_the_shared_directory(tmp_path: Path) -> None:
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/runuser").write_text(RUNUSER)
    (tmp_path / "bin/runuser").chmod(0o755)
    (tmp_path / "action_plugins").symlink_to(ROOT / "tests/plays/action_plugins")
    show = {"dump_spark_files": {"dest": f"{tmp_path}/{{{{ inventory_hostname }}}}.json"}, "vars": {"role_path": f"{ROOT}/roles/spark"}}
    place = {"ansible.builtin.import_role": {"name": "spark", "tasks_from": "event_log"}, "when": "inventory_hostname == 'a'"}
    its_own = {"dest": f"{tmp_path}/{{{{ inventory_hostname }}}}-server.json", "content": "{{ _spark_history_options | to_json }}"}
    server = [{"ansible.builtin.include_vars": f"{ROOT}/roles/spark_history/{part}/main.yml"} for part in ("defaults", "vars")]
    server.append({"ansible.builtin.copy": its_own})
    play = {"hosts": "all", "gather_facts": False, "environment": {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}"}}
    (tmp_path / "play.json").write_text(json.dumps([{**play, "roles": ["cluster"], "tasks": [place, show, *server]}]))
    everyone = {
        **SMALL_CLUSTER,
        **{"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False},
        **{"spark_user": getpass.getuser(), "spark_group": grp.getgrgid(os.getgid()).gr_name, "spark_history_dir": f"{tmp_path}/shared"},
        **{"java_home": "/java", "spark_rest_enabled": False},
    }
    groups = {
        "spark_history": {"hosts": {"a": {}}},
        "spark_masters": {"hosts": {"b": {}}},
        "spark_workers": {"hosts": {"c": {"spark_history_dir": f"{tmp_path}/not-mounted"}}},
    }
    (tmp_path / "hosts.json").write_text(json.dumps({**groups, "all": {"vars": everyone}}))
    code, output = run(tmp_path / "hosts.json", tmp_path / "play.json")
    assert code == 0, output
    assert (tmp_path / "shared").stat().st_mode & 0o7777 == 0o3777
    for host in "ab":
        written = json.loads((tmp_path / f"{host}.json").read_text())["/etc/spark/spark-defaults.conf"]["content"]
        assert f"spark.eventLog.enabled true\nspark.eventLog.dir file://{tmp_path}/shared\n" in written
    assert "eventLog" not in (tmp_path / "c.json").read_text()
    options = json.loads((tmp_path / "a-server.json").read_text())
    assert (options["spark.history.fs.logDirectory"], options["spark.history.fs.cleaner.enabled"]) == (f"file://{tmp_path}/shared", True)
    assert re.fullmatch(r"\d+d", options["spark.history.fs.cleaner.maxAge"])
    code, output = run(tmp_path / "hosts.json", tmp_path / "play.json")
    assert code == 0 and output.count("changed=0") == 3, output


def test_the_shared_directories_may_be_closed_to_root(tmp_path: Path, other_users) -> None:
    owner = pwd.getpwnam("daemon")
    parent = other_users.directory / "data"
    parent.mkdir(0o750)
    os.chown(parent, owner.pw_uid, owner.pw_gid)
    # Without these capabilities, the host's modules and commands have as little access as root has on NFS with root_squash.
    for name, program in (("python", sys.executable), ("sh", "/bin/sh")):
        squash = "setpriv --bounding-set=-chown,-dac_override,-dac_read_search,-fowner --inh-caps=-all"
        (tmp_path / name).write_text(f'#!/bin/sh\nexec {squash} {program} "$@"\n')
        (tmp_path / name).chmod(0o755)
    (tmp_path / "action_plugins").symlink_to(ROOT / "tests/plays/action_plugins")
    create = [{"ansible.builtin.import_role": {"name": "spark", "tasks_from": name}} for name in ("event_log", "warehouse")]
    show = {"dump_spark_files": {"dest": f"{tmp_path}/files.json"}, "vars": {"role_path": f"{ROOT}/roles/spark"}, "changed_when": False}
    (tmp_path / "play.json").write_text(
        json.dumps([{"hosts": "all", "gather_facts": False, "roles": ["cluster"], "tasks": [*create, show]}])
    )
    variables = {
        **SMALL_CLUSTER,
        "ansible_connection": "local",
        "ansible_become": False,
        "ansible_python_interpreter": f"{tmp_path}/python",
        "ansible_shell_executable": f"{tmp_path}/sh",
        "spark_user": owner.pw_name,
        "spark_group": grp.getgrgid(owner.pw_gid).gr_name,
        "spark_history_dir": f"{parent}/events",
        "spark_warehouse_dir": f"{parent}/tables",
        "spark_submit_group": "bin",
        "spark_recovery_mode": "FILESYSTEM",
        "spark_recovery_directory": f"{parent}/recovery",
        "java_home": "/java",
        "spark_rest_enabled": False,
    }
    groups = {"spark_history": {"hosts": {"a": {}}}, "spark_masters": {"hosts": {"a": {}}}, "all": {"vars": variables}}
    (tmp_path / "hosts.json").write_text(json.dumps(groups))
    for arguments, changes in ((["--check"], 3), ([], 3), ([], 0), (["--check"], 0)):
        code, output = run(tmp_path / "hosts.json", tmp_path / "play.json", *arguments)
        assert code == 0 and f"changed={changes} " in output, output
    files = json.loads((tmp_path / "files.json").read_text())
    assert "spark.eventLog.enabled true" in json.dumps(files["/etc/spark/spark-defaults.conf"])
    assert files[f"{parent}/recovery"]["shared"]
