"""The units, the configuration files and the guards of destructive tasks, rendered by Ansible from the roles' variables."""

import json
import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
import yaml
from playing import ROOT, run
from support.certificates import Authority
from support.inventories import SMALL_CLUSTER
from support.preflight_samples import sample_facts

from ansible_collections.spark_ha.standalone.plugins.filter.sparkd_secrets import add_secure_cluster_secrets, build_base_secret_set
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install import launcher
from latchkeeper import __main__ as latchkeeper
from sparkd import cli, fence
from sparkd.commands import daemons as daemon_commands
from sparkd.processes.launcher import PRIVATE_DIRECTORY
from sparkd.processes.service import SYSTEMCTL_TIMEOUT_S

UNITS = {
    "master": ("spark_master", "systemd/spark-master.{{ spark_daemons }}.service.j2"),
    "latchkeeper": ("spark_master", "systemd/spark-latchkeeper.service.j2"),
    "worker": ("spark_worker", "systemd/spark-worker.{{ spark_daemons }}.service.j2"),
    "shuffle": ("spark_shuffle", "systemd/spark-shuffle.service.j2"),
    "history": ("spark_history", "systemd/spark-history.service.j2"),
    "connect": ("spark_connect", "systemd/spark-connect.service.j2"),
    "launcher@": ("spark_worker", "systemd/spark-launcher@.service.j2"),
}
VARIABLES = {
    "java_home": "/home/hadoop/My Java/jdk17",
    "zookeeper_data_dir": "/home/hadoop/zoo keeper/100%",
    "zookeeper_source": "archive",
    "zookeeper_version": "3.7.2",
    "zookeeper_java_opts": "-Xlog:gc:file=/var/log/zk/gc-%t.log '-Da=$HOME b'",
    "zookeeper_properties": {"ssl.keyStore.password": "hunter\\2"},
    "spark_work_dir": "/usr/local/spark/work",
    "spark_history_dir": "/mnt/logs",
    "spark_history_properties": {"spark.history.store.path": "/var/lib/spark/ui"},
    "spark_recovery_mode": "FILESYSTEM",
    "spark_recovery_directory": "/mnt/shared/my recovery",
    "spark_worker_open_files": 100000,
    # spark_python is a default of the role spark, which the plays of the services do not load.
    "spark_environment": {"SPARK_LOCAL_DIRS": "/usr/local/a,/data/b", "PYSPARK_DRIVER_PYTHON": "{{ spark_python }}"},
    "spark_environment_lines": ["export A={{ spark_python }}", "export SPARK_WORKER_DIR=/usr/local/work"],
    "spark_defaults": {"spark.pyspark.python": "{{ spark_python }}"},
}
SECRETS = add_secure_cluster_secrets(
    build_base_secret_set([], {}, [], 0, 0), [], {}, [], {"ada": {"role": "submitter"}}, {"shared": True, "connect": True}
)


def task(role: str, file: str, module: str) -> dict[str, Any]:
    """Return the first task of a file that uses a module. The tests only evaluate its expressions, and never run it."""
    return next(entry for entry in yaml.safe_load((ROOT / f"roles/{role}/tasks/{file}.yml").read_text()) if module in entry)


def guards() -> dict[str, Any]:
    """Return the expressions that decide whether destroy.yml and restore.yml run, and what destroy.yml removes."""
    check = "ansible.builtin.assert"
    conditions = {
        "destroys": task("destroy", "main", check)[check]["that"],
        "restores": task("restore", "check_restorable", check)[check]["that"],
        "purges": task("destroy", "remove", "spark_users")["when"],
    }
    return {name: "{{ " + condition + " }}" for name, condition in conditions.items()} | {
        "removal": task("destroy", "remove", "destroy_paths")["destroy_paths"],
        "removed_users": task("destroy", "remove", "ansible.builtin.user")["loop"],
    }


def install(entries: list[dict[str, Any]], root: Path) -> None:
    """Write the files that lie below `root`, and the keys that the daemons need."""
    for entry in entries:
        if (path := Path(entry["path"])).is_relative_to(root) and (text := entry.get("content") or entry.get("secret_content")):
            path.parent.mkdir(parents=True, exist_ok=True)
            path.touch(0o600)
            path.write_text(text)
    web = Authority(root / "tls", "web-ca")
    web.issue("master-web")
    web.issue("host-web", client=False)
    Authority(root / "tls", "zookeeper-ca").issue("master-zookeeper")


@pytest.fixture(scope="module")
def rendered(tmp_path_factory: pytest.TempPathFactory) -> dict[str, dict[str, Any]]:
    """Return each host's units, file entries and guards. The daemons' files are installed in a temporary directory."""
    directory = tmp_path_factory.mktemp("units")
    hosts = {name: {"spark_daemons": name} for name in ("sparkd", "apache")}
    hosts["apache"]["zookeeper_java_opts"] = "-Dzookeeper.ssl.trustStore.password=hunter3"
    hosts["users"] = {"spark_daemons": "sparkd", "cluster_secure": True, "spark_separate_users": True, "spark_shuffle_service": True}
    hosts["users"] |= {"spark_recovery_mode": "ZOOKEEPER", "destroy_confirm": "another"}
    hosts["sparkd"] |= {"spark_job_limits": True, "destroy_confirm": "spark", "destroy_data": True}
    probed = {"facts": sample_facts(storage={"paths": {VARIABLES["spark_recovery_directory"]: {"mount": "/mnt/shared"}}})}
    shared = {**SMALL_CLUSTER, **VARIABLES, "ansible_connection": "local", "__preflight_host": probed}
    shared["__zookeeper_state"] = {"myid": 0, "servers": {}}
    shared["ansible_python_interpreter"] = sys.executable
    groups = {group: {"hosts": hosts} for group in ("zookeeper", "spark_masters", "spark_workers", "spark_history")}
    groups["spark_masters"] = {"hosts": {**hosts, "absent": {}}}
    for number, variables in enumerate(groups["spark_masters"]["hosts"].values(), 1):
        variables["cluster_address"] = f"127.0.0.{number}"
    (directory / "hosts.yml").write_text(yaml.safe_dump({"all": {"vars": shared}, **groups}))
    roles = dict.fromkeys(("zookeeper", *(role for role, _ in UNITS.values())), "start") | {"sparkd": "prune", "destroy": "stop"}
    # Importing a role loads its variables, even if its tasks are skipped.
    tasks: list[dict[str, Any]] = [
        {"import_role": {"name": role, "tasks_from": file, "rolespec_validate": False}, "tags": ["never"]} for role, file in roles.items()
    ]
    content = {name: "{{ lookup('template', cluster_templates ~ '/' ~ templates['" + name + "']) }}" for name in (*UNITS, "socket")}
    content |= {"secret_files": "{{ _sparkd_secret_files }}", "latchkeeper.json": "{{ _spark_master_apache_files[0] }}"}
    content["needs_latchkeeper"] = "{{ needs_latchkeeper }}"
    content["zookeeper_mode_master"] = "{{ zookeeper_mode_master }}"
    root = f"{directory}/{{{{ inventory_hostname }}}}"
    values = {
        "content": content | guards() | {"zookeeper_files": "{{ _zookeeper_files }}"},
        "templates": {name: template for name, (_, template) in UNITS.items()} | {"socket": "systemd/spark-launcher.socket.j2"},
        "cluster_templates": str(ROOT / "templates"),
        "cluster_java_home": VARIABLES["java_home"],
        "computed": {
            "socket": launcher.SOCKET,
            "script": launcher.SCRIPT,
            **dict.fromkeys(("watchdog", "server", "create_scratch", "remove_scratch"), "true"),
        },
        **{"spark_conf_dir": f"{root}/conf", "sparkd_secrets_dir": f"{root}/secrets", "cluster_secure_secrets_dir": f"{root}/master"},
        **{"cluster_tls_dir": f"{root}/tls", "sparkd_home": f"{root}/sparkd", "cluster_python": f"{root}/python"},
        "__sparkd_secrets": SECRETS,
        "__destroy_owned": {"units": ["spark-worker.service"], "accounts": ["user:spark", "group:spark-jobs"], "foreign": ["/theirs"]},
        "restore_from": "backup.json",
    }
    (directory / "values.yml").write_text(yaml.safe_dump(values))
    tasks += [
        {"set_fact": {"needs_latchkeeper": "{{ _spark_master_keeps }}"}, "vars": {"spark_recovery_mode": "ZOOKEEPER"}},
        {"set_fact": {"zookeeper_mode_master": content["master"]}, "vars": {"spark_recovery_mode": "ZOOKEEPER"}},
        {"set_fact": {"result": "{{ content }}"}},
        {"copy": {"content": "{{ result | to_json }}", "dest": f"{directory}/{{{{ inventory_hostname }}}}.json", "mode": "0600"}},
    ]
    configure = [
        {"import_role": {"name": "spark", "tasks_from": "prune", "rolespec_validate": False}, "tags": ["never"]},
        {"dump_spark_files": {"dest": f"{root}.files"}},
    ]
    plays = [
        {"hosts": names, "gather_facts": False, "tasks": steps} for names, steps in (("zookeeper", tasks), ("sparkd:users", configure))
    ]
    (directory / "play.yml").write_text(yaml.safe_dump(plays))
    (directory / "action_plugins").symlink_to(ROOT / "tests/plays/action_plugins")
    code, output = run(directory / "hosts.yml", directory / "play.yml", "-e", f"@{directory}/values.yml")
    assert code == 0, output
    found = {name: json.loads((directory / f"{name}.json").read_text()) for name in hosts}
    for units in found.values():
        units["files"] = {Path(entry["path"]).name: entry for entry in units.pop("zookeeper_files")}
        units["zookeeper"] = units["files"]["zookeeper.service"]["content"]
    for name in ("sparkd", "users"):
        found[name]["entries"] = [*json.loads((directory / f"{name}.files").read_text()).values(), *found[name]["secret_files"]]
        install(found[name]["entries"], directory / name)
    install([found["apache"]["latchkeeper.json"]], directory / "apache")
    for name in hosts:
        found[name]["root"] = directory / name
    return found


def setting(unit: str, name: str) -> str:
    return "\n".join(line.partition("=")[2] for line in unit.splitlines() if line.startswith(f"{name}="))


def test_zookeeper_can_use_a_home_directory(rendered: dict[str, dict[str, Any]]) -> None:
    unit = rendered["sparkd"]["zookeeper"]
    assert "/run/zookeeper/started-with" in unit, "zookeeper_state recognizes the unit by this path"
    assert setting(unit, "ProtectHome") == "read-only"
    assert setting(unit, "ReadWritePaths") == '"-/home/hadoop/zoo keeper/100%%" -/var/log/zk'
    assert setting(unit, "ExecStart").startswith('"/home/hadoop/My Java/jdk17/bin/java" ')
    assert ' -Xlog:gc:file=/var/log/zk/gc-%%t.log "-Da=$$HOME b" -cp ' in setting(unit, "ExecStart")


def test_zookeeper_passwords_are_only_in_protected_files(rendered: dict[str, dict[str, Any]]) -> None:
    files = rendered["apache"]["files"]
    assert " @/etc/zookeeper/secrets.opts " in setting(rendered["apache"]["zookeeper"], "ExecStart")
    assert not [name for name, entry in files.items() if "hunter" in entry.get("content", "")]
    assert "\nssl.keyStore.password=hunter\\\\2\n" in files["zoo.cfg"]["secret_content"]
    assert "hunter3" in files["secrets.opts"]["secret_content"]
    assert files["zoo.cfg"]["mode"] == files["secrets.opts"]["mode"] == "0640"


def test_old_zookeeper_gets_a_log4j_configuration(rendered: dict[str, dict[str, Any]]) -> None:
    assert {"log4j.properties", "logback.xml"} & set(rendered["sparkd"]["files"]) == {"log4j.properties"}


@pytest.mark.parametrize("daemons", ["sparkd", "apache"])
def test_spark_units_follow_the_paths(rendered: dict[str, dict[str, Any]], daemons: str) -> None:
    units = rendered[daemons]
    assert setting(units["worker"], "ReadWritePaths") == "-/usr/local/a -/usr/local/spark/work -/usr/local/work"
    assert setting(units["worker"], "LimitNOFILE") == "100000"
    assert "/data/b" in setting(units["worker"], "RequiresMountsFor").split()
    assert "-/data/b" in setting(units["shuffle"], "ReadWritePaths").split()
    assert "/mnt/logs" in setting(units["history"], "RequiresMountsFor").split()
    assert {"-/mnt/logs", "-/var/lib/spark/ui", "-/tmp"} <= set(setting(units["history"], "ReadWritePaths").split())
    assert '"/mnt/shared/my recovery"' in setting(units["master"], "RequiresMountsFor")
    assert "test -e '/mnt/shared/my recovery/.spark-ha-recovery'" in setting(units["master"], "ExecStartPre")
    assert "mountpoint -q /mnt/shared " in setting(units["master"], "ExecStartPre")


@pytest.mark.parametrize(("daemons", "jvm_daemons"), [("sparkd", []), ("apache", ["master", "worker"])])
def test_only_jvm_services_restart_after_a_java_update(rendered, daemons, jvm_daemons):
    java = "'/home/hadoop/My Java/jdk17/bin/java'"
    watching = {name for name in (*UNITS, "zookeeper") if java in setting(rendered[daemons].get(name, ""), "ExecStartPre")}
    assert watching == {"zookeeper", "shuffle", "history", "connect", *jvm_daemons}


def test_only_a_fenced_apache_master_has_the_java_agent(rendered):
    jar = "/usr/local/lib/spark-ha/latchkeeper/connect-timeout.jar"
    fenced = rendered["apache"]["zookeeper_mode_master"]
    assert f"SPARK_HA_OPTS=-javaagent:{jar}" in setting(fenced, "Environment")
    assert jar in setting(fenced, "ExecStartPre"), "a new agent must restart the master"
    assert jar not in rendered["apache"]["master"]
    assert jar not in rendered["sparkd"]["zookeeper_mode_master"]


def test_systemd_accepts_the_units(rendered: dict[str, dict[str, Any]], tmp_path: Path) -> None:
    if not shutil.which("systemd-analyze"):
        pytest.skip("systemd-analyze is not installed")
    for daemons, units in rendered.items():
        for name in (*UNITS, "zookeeper"):
            (tmp_path / f"{daemons}-{name}.service").write_text(units[name])
    command = ["systemd-analyze", "verify", "--man=no", *map(str, tmp_path.iterdir())]
    output = subprocess.run(command, capture_output=True, text=True, check=False).stderr
    assert "Command /home/hadoop/My Java/jdk17/bin/java is not executable" in output
    assert not [line for line in output.splitlines() if line.startswith(str(tmp_path))]


def test_with_separate_users_the_shuffle_service_has_its_own_account_and_the_workers_secrets(rendered: dict[str, dict[str, Any]]) -> None:
    shuffle, worker = rendered["users"]["shuffle"], rendered["users"]["worker"]
    *_, main, secrets = setting(shuffle, "ExecStart").replace('"', "").split()
    assert (setting(shuffle, "User"), setting(shuffle, "Group"), main) == ("spark-shuffle", "spark-shuffle", "PerAppShuffle")
    assert f"-Dspark.sparkd.worker.shuffleSecrets={secrets}" in setting(worker, "Environment")
    assert "shuffleSecrets" not in rendered["sparkd"]["worker"] and setting(rendered["sparkd"]["shuffle"], "User") == "spark"


def words(unit: str, name: str) -> list[str]:
    return shlex.split(setting(unit, name).removeprefix("-").replace("$$", "$"))


def arguments(command: list[str], program: Path, **environment: str) -> list[str]:
    """Run a command with a stub in place of `program`, and return the stub's arguments."""
    program.parent.mkdir(parents=True, exist_ok=True)
    program.write_text('#!/bin/sh\nprintf "%s\\n" "$@"\n')
    program.chmod(0o755)
    return subprocess.check_output(command, env=environment, text=True).splitlines()


def start(unit: str) -> Mock:
    """Give a unit's command line and environment to sparkd. Return the `settings` and the `fence` call, without running a daemon."""
    calls = Mock()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, "environ", {"PATH": os.defpath, **dict(word.split("=", 1) for word in words(unit, "Environment"))})
        for name in ("sparkd.master.run.run_master", "sparkd.worker.daemon.run_worker"):
            patch.setattr(name, calls.run)
        patch.setattr("sparkd.master.fence_process.start_fence_process", calls.fence)
        for name in ("_configure_logging", "gc"):
            patch.setattr(daemon_commands, name, Mock())
        patch.setattr(daemon_commands, "_run_and_exit", Mock(side_effect=SystemExit))
        with pytest.raises(SystemExit):
            cli.run(words(unit, "ExecStart")[1:])
    (calls.settings,) = calls.run.call_args.args
    return calls


@pytest.mark.parametrize("name", ["master", "worker", "zookeeper", "latchkeeper", "shuffle", "history", "connect"])
def test_a_service_starts_at_boot_and_after_every_exit_without_privileges(rendered, name):
    for unit in (host[name] for host in rendered.values()):
        assert (setting(unit, "Restart"), setting(unit, "StartLimitIntervalSec")) == ("always", "0")
        assert not setting(unit, "RestartPreventExitStatus")
        assert setting(unit, "WantedBy") == "multi-user.target"
        assert setting(unit, "User") not in ("", "root")
        assert setting(unit, "NoNewPrivileges") == "true"
        assert setting(unit, "ProtectSystem") in ("full", "strict")


def test_no_service_or_job_stops_with_another_unit(rendered):
    for unit in (host[name] for host in rendered.values() for name in (*UNITS, "zookeeper")):
        assert not [name for name in ("Requires", "BindsTo", "PartOf") if setting(unit, name)]


@pytest.mark.parametrize("name", ["master", "worker"])
def test_systemd_detects_a_blocked_sparkd(rendered, name):
    unit = rendered["sparkd"][name]
    assert (setting(unit, "Type"), setting(unit, "NotifyAccess")) == ("notify", "main")
    assert 0 < int(setting(unit, "WatchdogSec")) <= 60
    assert setting(unit, "KillSignal") in ("", "SIGTERM"), "a planned stop needs the daemon's signal handler"


def test_jobs_survive_a_sparkd_worker_but_not_an_apache_worker(rendered):
    modes = {name: setting(host["worker"], "KillMode") or "control-group" for name, host in rendered.items()}
    assert modes == {"sparkd": "process", "users": "process", "apache": "control-group"}
    assert int(setting(rendered["sparkd"]["worker"], "TimeoutStopSec")) > SYSTEMCTL_TIMEOUT_S


def test_an_oom_kill_of_a_job_stops_no_unit(rendered):
    assert {setting(host[name], "OOMPolicy") for host in rendered.values() for name in ("worker", "launcher@")} == {"continue"}


@pytest.mark.parametrize("name", ["zookeeper", "master", "latchkeeper"])
def test_the_services_of_the_election_have_priority_over_all_slices(rendered, name):
    for host in rendered.values():
        unit = host[name]
        assert setting(unit, "Slice") == "-.slice" and setting(unit, "MemoryLow")
        assert int(setting(unit, "CPUWeight")) > 100 and int(setting(unit, "IOWeight")) > 100
        assert int(setting(unit, "OOMScoreAdjust")) < 0


def test_daemons_do_not_swap_but_jobs_in_the_workers_unit_may(rendered):
    assert {setting(host[name], "MemorySwapMax") for host in rendered.values() for name in ("zookeeper", "master", "latchkeeper")} == {"0"}
    assert {name for name, host in rendered.items() if setting(host["worker"], "MemorySwapMax") == "0"} == {"sparkd", "users"}


def test_jobs_inherit_no_protection_from_the_oom_killer(rendered):
    """Only sparkd's shim resets the score."""
    assert not setting(rendered["apache"]["worker"], "OOMScoreAdjust") and not setting(rendered["sparkd"]["launcher@"], "OOMScoreAdjust")


def test_at_a_shutdown_the_master_hands_over_before_zookeeper_stops(rendered):
    for host in rendered.values():
        assert "zookeeper.service" in words(host["master"], "After")


def test_a_sparkd_master_is_fenced_by_its_helper_and_then_by_systemd(rendered, tmp_path, monkeypatch):
    unit, program = rendered["users"]["master"], rendered["users"]["root"] / "sparkd/bin/sparkd"
    helper = start(unit).fence
    helper.assert_called_once()
    record, secret, _, tls = helper.call_args.args
    assert (record.parent, secret) == (Path("/run", setting(unit, "RuntimeDirectory")), SECRETS["zookeeper"])
    assert tls

    (left := tmp_path / "record").touch()
    monkeypatch.setattr(fence, "delete_latch_and_log_result", Mock())
    cli.run(arguments(words(unit.replace(str(record), str(left)), "ExecStopPost"), program))
    fence.delete_latch_and_log_result.assert_called_once_with(left, secret)


def test_a_sparkd_master_records_its_recovery_mode_and_the_files_that_require_a_restart(rendered, tmp_path):
    """A rolling restart skips its checks for a master that runs in another recovery mode."""
    (runtime := tmp_path / "spark-master").mkdir()
    command = words(rendered["users"]["master"].replace(" /run/", f" {tmp_path}/"), "ExecStartPre")
    arguments(command, tmp_path / "sha256sum", PATH=str(tmp_path))
    assert (runtime / "recovery-mode").read_text().strip() == "ZOOKEEPER"
    watched = {Path(line).name for line in (runtime / "started-with").read_text().splitlines()}
    assert watched >= {"spark-master.service", "spark-env.sh", ".artifact.sha256", "zookeeper.secret", "rest.keys", "master-web.pem"}
    assert "cluster.secret" not in watched, "the master reloads the cluster secret"
    assert "users" not in watched, "adding or removing a user restarts no service"


def test_an_apache_master_hands_over_and_is_fenced_by_the_latchkeeper(rendered, monkeypatch):
    host, calls = rendered["apache"], Mock()
    assert [name for name in rendered if rendered[name]["needs_latchkeeper"]] == ["apache"]
    master, keeper = host["master"], host["latchkeeper"]
    monkeypatch.setattr(latchkeeper.stop, "stop_master", calls.stop)
    monkeypatch.setattr(latchkeeper, "run_fence", calls.fence)
    pid = 2**23  # No process can have this id.
    for name in ("ExecStop", "ExecStopPost"):
        latchkeeper.main(arguments(words(master, name), host["root"] / "python", MAINPID=str(pid))[2:])
    (config,) = calls.fence.call_args.args
    calls.stop.assert_called_once_with(config, pid)
    assert config.fence_delay_s == 2
    assert config.pid_file in setting(master, "ExecStartPost")
    assert int(setting(master, "TimeoutStopSec")) > config.handover_timeout_s + config.stop_timeout_s
    assert setting(master, "KillSignal") == "SIGKILL", "after any other signal, systemd resumes the paused leader"
    assert Path(config.record).parent == Path("/run", setting(keeper, "RuntimeDirectory"))
    assert (setting(keeper, "RuntimeDirectoryPreserve"), setting(keeper, "User")) == ("yes", setting(master, "User"))


@pytest.mark.parametrize(("name", "limits", "users"), [("sparkd", True, False), ("users", False, True)])
def test_limits_and_users_reach_the_daemons_and_the_launcher(rendered, name, limits, users):
    host = rendered[name]
    master, worker = start(host["master"]).settings, start(host["worker"]).settings
    assert (master.policy.memory_limits, master.separate_users, worker.separate_users) == (limits, users, users)
    assert len(set(worker.masters)) == 4
    assert worker.launcher == setting(host["socket"], "ListenStream")
    assert "spark-launcher.socket" in words(host["worker"], "Wants")
    assert set(words(host["launcher@"], "Delegate")) == {"cpu", "memory"}
    assert setting(host["launcher@"], "TasksMax") == ("25%" if limits else "infinity")
    assert int(setting(host["launcher@"], "UMask"), 8) == (0o077 if users else 0o022)


def test_only_the_worker_can_use_the_launcher_and_only_for_job_accounts(rendered):
    socket, job, worker = (rendered["users"][name] for name in ("socket", "launcher@", "worker"))
    _, *flags, _, peer, group = words(job, "ExecStart")
    assert setting(socket, "SocketUser") == peer == setting(worker, "User")
    assert (int(setting(socket, "SocketMode"), 8), group) == (0o600, "spark-jobs")
    assert {"-I", "-S"} <= set(flags), "root must not import code from site directories"
    assert set(words(job, "CapabilityBoundingSet")) == {"CAP_CHOWN", "CAP_KILL", "CAP_SETGID", "CAP_SETUID"}


def test_each_job_has_its_own_unit_and_private_directory(rendered):
    socket, job = rendered["users"]["socket"], rendered["users"]["launcher@"]
    assert (setting(socket, "Accept"), setting(job, "StandardInput"), setting(job, "Slice")) == ("true", "socket", "spark_jobs.slice")
    assert int(setting(socket, "MaxConnections")) > 1000
    assert setting(job, "KillMode") in ("", "mixed", "control-group"), "systemd kills the processes that evade the launcher"
    path, _, options = setting(job, "TemporaryFileSystem").partition(":")
    assert path == PRIVATE_DIRECTORY
    assert "mode=0700" in options.split(",")


@pytest.mark.parametrize("key", ["User", "Group"])
def test_with_separate_users_the_services_share_no_account(rendered, key):
    accounts = [setting(rendered["users"][name], key) for name in ("master", "worker", "shuffle", "connect", "zookeeper")]
    assert len(set(accounts)) == len(accounts)


def readers(entry: dict[str, Any]) -> set[str]:
    """Return the accounts and groups, other than root, that may read a file."""
    mode = int(entry.get("mode", "0644"), 8)
    groups = [entry.get("group", "root"), *entry.get("readers", ())] if mode & 0o040 else []
    return {entry.get("owner", "root"), *groups, *(["everyone"] if mode & 0o004 else [])} - {"root"}


@pytest.mark.parametrize(
    ("name", "secrets", "allowed"),
    [
        ("sparkd", ["cluster", "rest", "zookeeper"], {"spark"}),
        ("users", ["cluster", "daemons", "spark"], {"spark", "spark-master"}),
        ("users", ["rest", "zookeeper", "users"], {"spark-master"}),
        ("users", ["operator_token", "registry"], set()),
    ],
)
def test_only_the_daemons_that_need_a_secret_can_read_it(rendered, name, secrets, allowed):
    for secret in secrets:
        text = SECRETS[secret].strip()
        files = [entry for entry in rendered[name]["entries"] if text in entry.get("content", "") + entry.get("secret_content", "")]
        assert set.union(*map(readers, files)) == allowed, secret


def test_only_root_can_change_the_configuration(rendered):
    for entry in rendered["users"]["entries"]:
        if entry.keys() & {"content", "secret_content"}:
            assert (entry.get("owner", "root"), int(entry.get("mode", "0644"), 8) & 0o022) == ("root", 0), entry["path"]


def test_with_separate_users_jobs_cannot_list_the_directories_of_the_worker(rendered):
    modes = {entry["path"]: entry.get("mode") for entry in rendered["users"]["entries"]}
    assert [modes[path] for path in (VARIABLES["spark_work_dir"], "/var/lib/spark/local", "/home/spark")] == ["0711", "0711", "0700"]


def test_with_separate_users_an_application_creates_private_files(rendered):
    conf = rendered["users"]["root"] / "conf"
    command = ["bash", "-c", f". {conf}/spark-env.sh; umask", "spark-class", "org.apache.spark.deploy.SparkSubmit"]
    assert subprocess.check_output(command, env={"PATH": os.defpath}, umask=0o022) == b"0077\n"
    assert "spark.hadoop.fs.permissions.umask-mode 077" in (conf / "spark-defaults.conf").read_text().splitlines()


def test_on_a_secure_cluster_sudo_controls_neither_the_master_nor_zookeeper(rendered):
    host = rendered["users"]
    (text,) = (
        entry["content"] for entry in (*host["entries"], *host["files"].values()) if "sudoers" in entry["path"] and "content" in entry
    )
    alias, rule = (line for line in text.splitlines() if line and not line.startswith("#"))
    _, name, _, commands = alias.split(maxsplit=3)
    assert rule.split() == ["spark", "ALL=(root)", "NOPASSWD:", name]
    assert {command.split()[-1] for command in commands.split(",")} == {
        f"spark-{unit}.service" for unit in ("worker", "shuffle", "history")
    }


def test_destroy_needs_the_name_of_the_cluster(rendered):
    assert [name for name, host in rendered.items() if host["destroys"]] == ["sparkd"]


@pytest.mark.parametrize(("name", "destroy_data"), [("sparkd", True), ("users", False)])
def test_destroy_removes_data_and_its_own_accounts_only_on_request(rendered, name, destroy_data):
    host = rendered[name]
    data = {VARIABLES[variable] for variable in ("zookeeper_data_dir", "spark_work_dir", "spark_recovery_directory")}
    data |= {"/var/lib/spark", "/var/lib/spark-master", "/var/lib/spark-users", "/etc/spark-ha/ca"}
    assert data & set(host["removal"]["paths"]) == (data if destroy_data else set())
    assert (host["purges"], host["removed_users"]) == (destroy_data, ["spark"] if destroy_data else [])
    assert (host["removal"]["keep"], host["removal"]["stopped"]) == (["/theirs"], ["spark-worker.service"])


def test_a_restore_is_rejected_if_a_master_is_absent(rendered):
    assert rendered["sparkd"]["restores"] is False
