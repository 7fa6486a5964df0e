"""Tests of the detection, backup and preservation of foreign software, on a host that is simulated in a directory."""

import os
import pwd
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from unittest.mock import MagicMock

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import files_plan
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership import claims, leftovers, profiles, record, takeover
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership.host import Host
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes import foreign_probe
from ansible_collections.spark_ha.standalone.plugins.modules import destroy_paths, host_ownership, zookeeper_set_aside
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software import host_state
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import foreign
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.model import Inventory, Problem

VARIABLES = {
    **{"spark_user": "spark", "spark_group": "spark", "spark_user_home": "/home/spark", "spark_version": "4.3.0"},
    **{"spark_install_root": "/opt/spark", "spark_home": "/opt/spark/current", "spark_conf_dir": "/etc/spark", "spark_daemons": "sparkd"},
    **{"spark_state_dir": "/var/lib/spark", "spark_work_dir": "/var/lib/spark/work", "spark_local_dir": ["/var/lib/spark/local"]},
    **{"spark_log_dir": "/var/log/spark", "spark_recovery_directory": "/var/lib/spark/recovery", "scala_home": "/opt/scala/current"},
    **{"sparkd_install_root": "/opt/sparkd", "sparkd_home": "/opt/sparkd/current", "sparkd_secrets_dir": "/var/lib/spark/secrets"},
    **{"zookeeper_user": "zookeeper", "zookeeper_install_root": "/opt/zookeeper", "zookeeper_home": "/opt/zookeeper/current"},
    **{"zookeeper_conf_dir": "/etc/zookeeper", "zookeeper_data_dir": "/var/lib/zookeeper"},
}
UNIT = "/etc/systemd/system/zookeeper.service"
FOREIGN_UNIT = "# Managed by Ansible\n[Service]\nExecStart=/usr/bin/java -cp /srv/queue/lib/* ZooKeeperServerMain\n"
OLD_PROFILE = "export SPARK_HOME=/opt/spark\nexport PATH=$PATH:$SPARK_HOME/bin\n"
HEADER = "# Managed by Ansible: change the inventory and run site.yml instead.\n"
#: A value that starts with -> is the target of a link.
EARLIER_RELEASE = {
    "/opt/spark/spark-4.3.0/.artifact.sha256": "",
    "/opt/spark/spark-4.3.0/conf": "->/etc/spark",
    "/opt/spark/current": "->spark-4.3.0",
    "/opt/scala/scala-2.13.18-spark-4.3.0/bin/scala": "",
    "/opt/scala/current": "->scala-2.13.18-spark-4.3.0",
    "/etc/spark/spark-env.sh": HEADER,
    "/etc/spark/spark-defaults.conf": "",
    "/etc/profile.d/spark-ha.sh": "export SPARK_HOME=/opt/spark/current\n",
    "/etc/systemd/system/spark-master.service": "ExecStartPre=sha256sum > /run/spark-master/started-with\n",
    "/var/lib/spark/work/app-1/stdout": "",
    "/var/log/spark/master.log": "",
    "/opt/zookeeper/debian-12-package/bin/zkServer.sh": "config=/etc/zookeeper/zoo.cfg\n",
    "/opt/zookeeper/current": "->debian-12-package",
    UNIT: "ExecStartPre=sha256sum /etc/zookeeper/zoo.cfg > /run/zookeeper/started-with\nExecStart=java -cp /etc/zookeeper:x\n",
    "/etc/zookeeper/zoo.cfg": "dataDir=/var/lib/zookeeper\n4lw.commands.whitelist=cons,mntr,ruok,srvr\n",
    "/etc/zookeeper/log4j.properties": "",
    "/etc/profile.d/zookeeper.sh": "",
    "/var/lib/zookeeper/myid": "1",
    "/var/lib/zookeeper/version-2/log.1": "",
    "/etc/shadow": "spark:*:20000::::::\n",
}


@dataclass(frozen=True)
class FakeHost(Host):
    """A host whose accounts all have the uid of the test process."""

    users: dict[str, tuple[str, str, str]] = field(default_factory=dict)
    commands: list[str] = field(default_factory=list)

    def find_user(self, name: str) -> pwd.struct_passwd | None:
        return pwd.struct_passwd((name, "x", os.getuid(), os.getgid(), *self.users[name])) if name in self.users else None

    def has_group(self, name: str) -> bool:
        return name in self.users

    def put(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            self.path_under_root(name).parent.mkdir(parents=True, exist_ok=True)
            self.path_under_root(name).unlink(missing_ok=True)
            if text.startswith("->"):
                self.path_under_root(name).symlink_to(text[2:])
            else:
                self.path_under_root(name).write_text(text)

    def systemctl(self, command: Sequence[str]) -> None:
        self.commands.append(" ".join(command))


@pytest.fixture
def host(tmp_path: Path) -> FakeHost:
    return FakeHost(tmp_path.resolve())


@pytest.fixture
def deployed(host: FakeHost) -> FakeHost:
    host.put(EARLIER_RELEASE)
    host.users.update(spark=("Apache Spark", "/home/spark", "/bin/bash"), zookeeper=("", "/var/lib/zookeeper", "/usr/sbin/nologin"))
    host.path_under_root("/var/lib/zookeeper").chmod(0o750)
    host.path_under_root("/var/lib/zookeeper/myid").chmod(0o640)
    return host


def request(groups: Sequence[str] = ("zookeeper", "spark_masters", "spark_workers"), **variables: Any) -> dict[str, Any]:
    return foreign.build_probe_request(Inventory({group: ["a"] for group in groups}, {"a": VARIABLES | variables}, {}, {}, {}), "a")


def problems(host: Host, ports: dict[str, Any] | None = None, **variables: Any) -> list[Problem]:
    wanted = request(**variables)
    listeners = [{"port": int(port), "variable": "some_port", "what": "a daemon"} for port in ports or ()]
    facts = {"foreign": foreign_probe.probe_foreign_software(wanted, host), "ports": ports or {}}
    return foreign.check_software_conflicts({"a": {"foreign": wanted, "ports": listeners}}, {"a": {"facts": facts}})


def errors(host: Host, **variables: Any) -> list[str]:
    return [problem.value for problem in problems(host, **variables) if not problem.warning]


def claim(host: FakeHost, check: bool = False, **variables: Any) -> dict[str, Any]:
    return host_ownership.take_ownership_of_paths(host, request(**variables), check, host.systemctl)


def destroy(host: FakeHost, *paths: str) -> dict[str, Any]:
    owned = host_ownership.list_owned_and_foreign_items(
        host,
        {"spark": claims.build_spark_claims(VARIABLES.get, claims.SPARK_UNITS), "zookeeper": claims.build_zookeeper_claims(VARIABLES.get)},
    )
    destroy_paths.remove_installed_paths(
        [str(host.path_under_root(path)) for path in paths], [], [], False, [f"{host.root}{path}" for path in owned["foreign"]]
    )
    return owned


def contents(host: Host) -> dict[str, str]:
    return {
        path: host.symlink_target(path) or host.read_file_text(path)
        for path in host.list_directory("/", "**/*")
        if host.symlink_target(path) or host.path_under_root(path).is_file()
    }


def test_a_secure_master_claims_only_the_accounts_that_are_missing(host: FakeHost) -> None:
    host.users["analysts"] = ("", "/", "/bin/false")
    claim(host, cluster_secure=True, spark_master_user="spark-master", spark_submit_group="analysts")
    owned = record.load(host.path_under_root(record.FILE)).owned
    assert {"user:spark-master", "group:spark-master", "/var/lib/spark-master", "/etc/spark-master"} <= owned
    assert "group:analysts" not in owned


FOREIGN = [
    ({UNIT: FOREIGN_UNIT}, "zookeeper.service"),
    ({"/usr/lib/systemd/system/zookeeper.service": FOREIGN_UNIT}, "zookeeper.service"),
    ({"/run/systemd/transient/spark-worker.service": FOREIGN_UNIT}, "spark-worker.service"),
    ({"/etc/init.d/spark-master": "#!/bin/sh\n"}, "spark-master.service"),
    ({UNIT: "->queue.service", "/etc/systemd/system/queue.service": FOREIGN_UNIT}, "zookeeper.service"),
    ({UNIT: "->/dev/null"}, "zookeeper.service"),
    ({f"{UNIT}.d/user.conf": "[Service]\nUser=kafka\n"}, f"{UNIT}.d/user.conf"),
    ({"/etc/zookeeper/zoo.cfg": "# Managed by Ansible\ndataDir=/srv/zk\n"}, "/etc/zookeeper/zoo.cfg"),
    ({"/etc/spark/spark-env.sh": "# Managed by Ansible\n"}, "/etc/spark/spark-env.sh"),
    ({"/etc/profile.d/zookeeper.sh": "export ZOOKEEPER_HOME=/srv/zk\n"}, "/etc/profile.d/zookeeper.sh"),
    ({"/var/lib/zookeeper/version-2/log.1": "data"}, "/var/lib/zookeeper"),
    ({"/var/lib/spark/work/app-1/stdout": "data"}, "/var/lib/spark/work"),
    ({"/opt/spark/bin/spark-submit": "old"}, "/opt/spark"),
    ({"/opt/spark-3.5.1/bin/spark-submit": "old", "/opt/spark": "->spark-3.5.1"}, "/opt/spark"),
    ({"/opt/spark/spark-4.3.0/RELEASE": "unpacked by hand"}, "/opt/spark/spark-4.3.0"),
    ({"/opt/spark/spark-3.5.1/RELEASE": "", "/opt/spark/current": "->spark-3.5.1"}, "/opt/spark/current"),
    ({"/etc/profile.d/spark.sh": OLD_PROFILE}, "/etc/profile.d/spark.sh"),
    ({"/etc/environment": 'SPARK_CONF_DIR="/srv/conf"\n'}, "/etc/environment"),
    ({"/etc/profile": "PATH=/srv/old/sbin:$PATH\n", "/srv/old/sbin/start-master.sh": ""}, "/etc/profile"),
    ({"/usr/bin/spark-submit": "export SPARK_HOME=/usr/lib/spark\n"}, "/usr/bin/spark-submit"),
]


@pytest.mark.parametrize(("files", "named"), FOREIGN)
def test_foreign_software_stops_the_run_and_is_backed_up_with_consent(host: FakeHost, files: dict[str, str], named: str) -> None:
    host.put(files)
    before = contents(host)
    assert errors(host) == [named]
    with pytest.raises(takeover.TakeoverError):
        claim(host)
    assert errors(host, takeover_replace=True) == []
    assert claim(host, check=True, takeover_replace=True)["changed"]
    assert (contents(host), host.commands) == (before, [])

    (backup,) = claim(host, takeover_replace=True)["backups"]
    assert (contents(host) | contents(Host(Path(backup)))).items() >= before.items()
    assert problems(host) == []
    assert not foreign_probe.probe_foreign_software(request(takeover_replace=True), host)["pending"]


@pytest.mark.parametrize(("files", "named"), FOREIGN)
def test_destroy_keeps_foreign_software(host: FakeHost, files: dict[str, str], named: str) -> None:
    host.put(files)
    before = contents(host)
    locations = (
        "/etc/spark",
        "/etc/zookeeper",
        "/var/lib/spark",
        "/var/lib/zookeeper",
        "/opt/spark/current",
        "/etc/profile.d/zookeeper.sh",
    )
    assert destroy(host, UNIT, *locations)["units"] == [], named
    assert contents(host) == before


@pytest.mark.parametrize(
    "files",
    [
        {},
        {"/etc/spark/keystore.jks": "", "/etc/zookeeper/conf/zoo.cfg": ""},
        {"/opt/spark/spark-3.5.1/bin/spark-submit": ""},
        {"/var/lib/spark/.bashrc": "", "/var/lib/zookeeper/lost+found/1": ""},
        {"/var/lib/spark/recovery/cluster": "", "/var/lib/spark/recovery/epoch": ""},
        {"/var/lib/spark/recovery/app_1": "", "/proc/mounts": "disk / ext4\nserver:/x /var/lib/spark/recovery nfs4\n"},
        {"/etc/systemd/system/spark-history.service": FOREIGN_UNIT},
        {"/usr/local/bin/spark-submit": 'exec "${SPARK_HOME}"/bin/spark-class\n'},
        {"/etc/profile.d/a.sh": '# export SPARK_HOME=/old\necho "set SPARK_HOME=/old"\nexport JAVA_HOME=/jdk MY_SPARK_HOME=/old\n'},
        {"/etc/profile.d/a.sh": 'base=/opt/spark\nexport SPARK_HOME="$base/current/" SPARK_CONF_DIR=$SPARK_HOME/conf\n'},
    ],
)
def test_unrelated_files_are_accepted(host: FakeHost, files: dict[str, str]) -> None:
    host.put(files)
    assert problems(host) == []


def test_foreign_zookeeper_is_named_with_its_port_and_the_alternative(host: FakeHost) -> None:
    host.put({UNIT: FOREIGN_UNIT})
    (problem,) = problems(host, {"2181": {"unit": "zookeeper.service"}})
    assert UNIT in problem.problem and "2181" in problem.problem
    assert "zookeeper_external" in problem.fix and "takeover_replace" in problem.fix


def test_listener_is_not_trusted_by_its_unit_name(host: FakeHost) -> None:
    host.put({UNIT: FOREIGN_UNIT})
    assert errors(host, ports={"8080": {"unit": "zookeeper.service"}}, groups=["spark_masters"], takeover_replace=True) == ["8080"]
    assert errors(host, groups=["spark_masters"]) == []


@pytest.mark.parametrize(("path", "text"), [(UNIT, FOREIGN_UNIT), ("/etc/environment", 'SPARK_CONF_DIR="/srv/conf"\n')])
def test_a_backup_is_flushed_before_the_original_changes(host: FakeHost, monkeypatch: pytest.MonkeyPatch, path: str, text: str) -> None:
    flushed = set()

    def fsync(descriptor: int) -> None:
        if host.path_exists(path) and host.path_under_root(path).read_text() == text:
            flushed.add(os.fstat(descriptor).st_ino)

    host.put({path: text})
    monkeypatch.setattr(os, "fsync", fsync)
    (backup,) = claim(host, takeover_replace=True)["backups"]
    copy = Path(backup + path)
    assert {copy.stat().st_ino, copy.parent.stat().st_ino} <= flushed


def test_unit_behind_an_alias_is_stopped_and_disabled(host: FakeHost) -> None:
    host.put({UNIT: "->queue.service", "/etc/systemd/system/queue.service": FOREIGN_UNIT})
    claim(host, takeover_replace=True)
    assert {"systemctl stop -- queue.service", "systemctl disable -- queue.service"} <= set(host.commands)


def test_consent_does_not_move_shared_or_open_directories(host: FakeHost) -> None:
    host.put({"/data/postgres/base": "", "/var/lib/zookeeper/version-2/log.1": "", "/proc/7/comm": "java\n"})
    host.put({"/proc/7/fd/3": "->/var/lib/zookeeper/version-2/log.1"})
    assert errors(host, takeover_replace=True, spark_local_dir=["/data"]) == ["/data", "/var/lib/zookeeper"]


@pytest.mark.parametrize(
    "edits",
    [
        {},
        dict.fromkeys(("/etc/spark/spark-env.sh", "/etc/zookeeper/zoo.cfg", "/etc/profile.d/spark-ha.sh"), "edited\n"),
        {UNIT: FOREIGN_UNIT, "/run/zookeeper/started-with": ""},
        {"/opt/spark/current": "->elsewhere"},
        {f"{UNIT}.d/nice.conf": "[Service]\nNice=5\n", "/etc/init.d/zookeeper": ""},
    ],
)
def test_earlier_release_is_recognized(deployed: FakeHost, edits: dict[str, str]) -> None:
    deployed.put(edits)
    assert problems(deployed, {"2181": {"unit": "zookeeper.service"}}) == []
    assert foreign_probe.probe_foreign_software(request(), deployed)["accounts"] == ["user:spark", "user:zookeeper"]


def test_deployed_host_still_reports_what_is_foreign(deployed: FakeHost) -> None:
    deployed.put({"/etc/systemd/system/spark-worker.service": FOREIGN_UNIT, "/etc/profile.d/spark.sh": OLD_PROFILE})
    found = {problem.value: problem.warning for problem in problems(deployed)}
    assert found == {"spark-worker.service": False, "/etc/profile.d/spark.sh": True}


@pytest.mark.parametrize("has_record", [False, True])
def test_data_that_destroy_kept_is_recognized(deployed: FakeHost, has_record: bool) -> None:
    if has_record:
        claim(deployed)
    destroy(deployed, "/opt/*/*", "/etc/spark", "/etc/zookeeper", "/etc/systemd/system/*", "/etc/profile.d/*")
    takeover.prune_ownership_record(deployed, {name: request()[name] for name in ("spark", "zookeeper")}, check=False)
    assert [path for path in contents(deployed) if not path.startswith("/var")] == ["/etc/shadow"]
    assert problems(deployed) == []
    deployed.put({UNIT: FOREIGN_UNIT, "/etc/spark/spark-env.sh": ""})
    assert {"zookeeper.service", "/etc/spark/spark-env.sh"} <= set(errors(deployed))


def test_recorded_files_stay_ours_after_any_edit(host: FakeHost) -> None:
    claim(host)
    host.put({UNIT: FOREIGN_UNIT, "/etc/spark/spark-env.sh": "", "/var/lib/zookeeper/myid": "1"})
    assert problems(host) == []
    assert not claim(host)["changed"]


def test_destroy_keeps_what_existed_before_and_what_users_added(host: FakeHost) -> None:
    host.users["spark"] = ("", "/var/lib/spark", "/bin/sh")
    host.put({"/var/lib/spark/.profile": "theirs"})
    host.path_under_root("/var/log/spark").mkdir(parents=True)
    claim(host)
    host.put(dict.fromkeys(("/etc/spark/spark-env.sh", "/etc/spark/hive-site.xml", "/var/lib/spark/work/a", "/var/log/spark/a.log"), ""))
    assert "user:spark" not in destroy(host, "/etc/spark", "/var/lib/spark", "/var/log/spark")["accounts"]
    assert set(contents(host)) == {"/var/lib/spark/.profile", "/etc/spark/hive-site.xml", record.FILE}
    assert host.is_directory("/var/log/spark")


def test_existing_account_must_allow_ssh_logins(host: FakeHost) -> None:
    host.users["spark"] = ("", "/srv/spark", "/usr/sbin/nologin")
    assert errors(host, takeover_replace=True) == ["spark", "spark"]
    host.path_under_root("/srv/spark").mkdir(parents=True)
    assert errors(host, ssh_trust_verify=False) == []


@pytest.mark.parametrize(
    ("output", "is_ours", "steps"),
    [
        ("", False, ["group", "create"]),
        ("spark:x:9:7:Data team:/srv/spark:/bin/sh\nspark:x:7:", False, []),
        ("spark:x:9:7:Data team:/srv/spark:/bin/sh\nspark:x:7:", None, []),
        ("spark:x:9:7:Data team:/srv/spark:/bin/sh\nspark:x:7:", True, ["correct"]),
        ("spark:x:9:100::/srv/spark:/bin/sh", False, ["group", "join"]),
        ("spark:x:9:100::/srv/spark:/bin/sh\nspark:x:7:alice,spark", False, []),
    ],
)
def test_only_our_own_account_is_corrected(output: str, is_ours: bool | None, steps: list[str]) -> None:
    assert (
        host_state.plan_account_steps(output, host_state.Account("spark", "spark", "Apache Spark", "/home/spark", "/bin/bash"), is_ours)
        == steps
    )


def test_disabled_profile_keeps_its_syntax_and_other_settings() -> None:
    text = 'if true; then export SPARK_HOME=/old A=1\nfi\nexport PATH="$SPARK_HOME/bin:/keep:$SPARK_HOME/sbin"\n'
    rewritten = profiles.disable_conflicting_settings(text, "/home/a", lambda _, value: value.startswith("/old")).text
    shell = ["/bin/sh", "-c", f'{rewritten}echo "$SPARK_HOME|$A|$PATH"']
    assert subprocess.run(shell, capture_output=True, text=True, check=True, env={}).stdout == "|1|/keep\n"


def file_entry(path: Path, state: str = "file", content: str = "new") -> list[files_plan.Wanted]:
    return [files_plan.Wanted(path, state, content, owner=pwd.getpwuid(os.getuid()).pw_name, group=path.parent.group(), mode=0o644)]


def test_any_new_configuration_file_is_tracked_and_never_replaces_a_foreign_file(tmp_path: Path) -> None:
    ownership, ours, theirs = record.Record(tracked={str(tmp_path)}), tmp_path / "ours", tmp_path / "theirs"
    theirs.write_text("old")
    with pytest.raises(files_plan.PlanError, match="not created by this project"):
        files_plan.apply_plan(file_entry(theirs), False, ownership)
    files_plan.apply_plan([*file_entry(theirs, "absent"), *file_entry(ours), *file_entry(ours, content="newer")], False, ownership)
    assert (theirs.read_text(), ours.read_text(), ownership.owned) == ("old", "newer", {str(ours)})
    assert files_plan.apply_plan(file_entry(theirs), True, ownership, [str(theirs)]).diff[0]["before"] == ""


def test_diff_hides_the_previous_content_of_a_private_file(tmp_path: Path) -> None:
    path = tmp_path / "zoo.cfg"
    path.write_text("password=hunter2")
    path.chmod(0o640)
    assert "hunter2" not in str(files_plan.apply_plan(file_entry(path), True).diff)


def test_a_configuration_file_that_the_host_does_not_need_is_not_claimed_again(host: FakeHost) -> None:
    host_ownership.take_ownership_of_paths(host, request(), False)
    stored = record.load(host.path_under_root(record.FILE))
    stored.owned.remove("/etc/spark/daemon-secrets.opts")
    record.save(stored, host.path_under_root(record.FILE))
    assert not foreign_probe.probe_foreign_software(request(), host)["pending"]


@pytest.mark.parametrize(
    ("init", "cgroup", "state", "remains"),
    [
        ("0::/init.scope", "0::/system.slice/zookeeper.service", "S", True),
        ("1:name=systemd:/box/init.scope\n0::/", "1:name=systemd:/box/system.slice/zookeeper.service\n0::/", "S", True),
        ("0::/init.scope", "0::/system.slice/zookeeper.service", "Z", False),
        ("0::/init.scope", "0::/machine.slice/box.scope/system.slice/zookeeper.service", "S", False),
    ],
)
def test_data_does_not_move_while_the_stopped_unit_has_a_process(
    host: FakeHost, monkeypatch: pytest.MonkeyPatch, init: str, cgroup: str, state: str, remains: bool
) -> None:
    monkeypatch.setattr(leftovers, "EXIT_TIMEOUT_S", 0.0)
    host.put({"/etc/init.d/zookeeper": "", "/var/lib/zookeeper/version-2/log.1": "", "/proc/1/cgroup": init})
    host.put({"/proc/7/cgroup": cgroup, "/proc/7/comm": "java", "/proc/7/status": f"Name:\tjava\nState:\t{state}\n"})
    if remains:
        with pytest.raises(takeover.TakeoverError, match=r"java \(pid 7\) of zookeeper.service.*kill PID"):
            claim(host, takeover_replace=True)
        assert host.path_exists("/var/lib/zookeeper/version-2/log.1") and errors(host, takeover_replace=True) == []
        host.path_under_root("/proc/7/cgroup").unlink()
    claim(host, takeover_replace=True)
    assert not host.path_exists("/var/lib/zookeeper/version-2")


@pytest.mark.parametrize(
    ("module", "unit", "arguments"),
    [
        (
            destroy_paths,
            "spark-worker.service",
            {"paths": ["DATA"], "installed": [], "emptied": [], "keep": [], "stopped": ["spark-worker.service"]},
        ),
        (zookeeper_set_aside, "zookeeper.service", {"directories": ["DATA"]}),
    ],
)
def test_modules_keep_the_data_of_a_unit_that_has_a_process(
    host: FakeHost, monkeypatch: pytest.MonkeyPatch, module: Any, unit: str, arguments: dict[str, Any]
) -> None:
    host.put({"/data/myid": "1", "/proc/7/cgroup": f"0::/system.slice/{unit}"})
    given = {name: [str(host.path_under_root("/data"))] if value == ["DATA"] else value for name, value in arguments.items()}
    ansible = MagicMock(params=given, check_mode=False, fail_json=MagicMock(side_effect=SystemExit))
    monkeypatch.setattr(leftovers, "EXIT_TIMEOUT_S", 0.0)
    monkeypatch.setattr(module, "Host", lambda: host)
    monkeypatch.setattr(module, "AnsibleModule", lambda **_: ansible)
    with pytest.raises(SystemExit):
        module.main()
    assert unit in ansible.fail_json.call_args.kwargs["msg"] and host.path_exists("/data/myid")
