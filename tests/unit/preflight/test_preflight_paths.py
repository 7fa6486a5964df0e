"""Preflight rejects paths and other text that a service cannot use."""

from pathlib import Path
from typing import Any

import pytest
from support.inventories import inventory, one

from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes import paths_probe
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import paths as preflight_paths
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.model import Problem


@pytest.mark.parametrize(
    ("everyone", "variable", "fix"),
    [
        ({"spark_log_dir": "/var/log"}, "spark_log_dir", "/var/log/spark"),
        ({"spark_local_dir": ["/data1", "/var/lib/"]}, "spark_local_dir", "/var/lib/spark"),
        ({"spark_log_dir": "~/logs"}, "spark_log_dir", "starts with a slash"),
        ({"spark_log_dir": None}, "spark_log_dir", "remove the variable"),
        ({"spark_home": "/opt/spark"}, "spark_install_root", "/opt/spark-versions"),
        ({"spark_home": "/opt/s", "spark_conf_dir": "/opt/s/conf"}, "spark_conf_dir", "outside /opt/s"),
        ({"zookeeper_home": "/opt/zookeeper/"}, "zookeeper_install_root", "/opt/zookeeper-versions"),
    ],
)
def test_invalid_directories(everyone: dict[str, Any], variable: str, fix: str) -> None:
    found = one(preflight_paths.check_inventory_paths(inventory(everyone=everyone)))
    assert found.variable == variable
    assert fix in found.fix


@pytest.mark.parametrize(
    "everyone",
    [{"spark_local_dir": ["/tmp"]}, {"spark_local_dir": ["/data"]}, {"spark_install_root": "/opt"}, {"zookeeper_data_log_dir": ""}],
)
def test_valid_directories(everyone: dict[str, Any]) -> None:
    assert preflight_paths.check_inventory_paths(inventory(everyone=everyone)) == []


FILESYSTEM = {"spark_recovery_mode": "FILESYSTEM"}


@pytest.mark.parametrize(
    ("everyone", "variable", "problem"),
    [
        ({**FILESYSTEM, "spark_recovery_directory": "/tmp/recovery"}, "spark_recovery_directory", "reboot"),
        ({"zookeeper_data_dir": "/var/lib/../tmp/zk"}, "zookeeper_data_dir", "reboot"),
        ({"spark_state_dir": "/dev/shm/spark"}, "spark_state_dir", "reboot"),
        ({"java_home": "/run/jdk"}, "java_home", "reboot"),
        ({"spark_install_root": "/opt/My Spark"}, "spark_install_root", "whitespace"),
        ({"spark_work_dir": "/data/$USER"}, "spark_work_dir", "'$'"),
        ({"zookeeper_conf_dir": "/etc/a:b"}, "zookeeper_conf_dir", "colon"),
        ({"zookeeper_java_opts": "-Da='b"}, "zookeeper_java_opts", "unclosed"),
        ({"zookeeper_java_opts": "-Da=b c"}, "zookeeper_java_opts", "Word 2"),
        ({"zookeeper_operator": "a,b"}, "zookeeper_operator", "','"),
        ({"spark_worker_open_files": 0}, "spark_worker_open_files", "open files"),
    ],
)
def test_unusable_values(everyone: dict[str, Any], variable: str, problem: str) -> None:
    found = one(preflight_paths.check_inventory_paths(inventory(everyone=everyone)))
    assert (found.variable, found.warning) == (variable, False)
    assert problem in found.problem


@pytest.mark.parametrize(
    "everyone",
    [
        {"java_home": "/opt/My Java/jdk17", "zookeeper_data_dir": "/home/hadoop/zookeeper/data"},
        {"spark_work_dir": "/usr/local/spark/work", "spark_local_dir": ["/dev/shm/spark", "/data/my disk"]},
        {"spark_recovery_directory": "/tmp/unused"},
        {"zookeeper_java_opts": "--add-opens java.base/java.lang=ALL-UNNAMED -Xlog:gc:file=/var/log/zk/gc-%t.log"},
    ],
)
def test_usable_values(everyone: dict[str, Any]) -> None:
    assert preflight_paths.check_inventory_paths(inventory(everyone=everyone)) == []


@pytest.fixture
def root(public_directory: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return a directory that every user can enter, with an empty fstab and mount table. Only its subdirectory tmp is volatile."""
    (public_directory / "systemd/system").mkdir(parents=True)
    monkeypatch.setattr(preflight_paths, "VOLATILE", (f"{public_directory}/tmp",))
    return public_directory


def problems(root: Path, everyone: dict[str, Any], mounts: str = "", hosts: dict[str, dict[str, Any]] | None = None) -> list[Problem]:
    """Probe this machine for each master, and evaluate the results."""
    (root / "mountinfo").write_text(mounts)
    planned = inventory(everyone={"spark_user": "nobody", "zookeeper_user": "nobody", **everyone}, hosts=hosts)
    needs = {host: {"storage": preflight_paths.build_storage_request(planned, host)} for host in planned.hosts_in_group("spark_masters")}
    measured = {
        host: {"facts": {"storage": paths_probe.probe_storage_paths(need["storage"], root, root / "mountinfo")}}
        for host, need in needs.items()
    }
    return list(preflight_paths.check_probed_paths(needs, measured))


def test_a_configured_mount_must_be_mounted(root: Path) -> None:
    (root / "fstab").write_text(f"# comment\n/dev/sdb {root}/my\\040disk/ ext4 nofail 0 2\n/dev/sdc none swap sw\n")
    everyone = {"zookeeper_data_dir": f"{root}/my disk/zk", "zookeeper_data_log_dir": f"{root}/my disk/log"}
    assert f"{root}/my disk is not mounted" in one(problems(root, everyone)).problem
    assert problems(root, everyone, f"9 1 8:16 / {root}/my\\040disk rw shared:1 - ext4 /dev/sdb rw\n") == []


def test_the_mount_of_the_last_deployment_must_be_mounted(root: Path) -> None:
    (root / "systemd/system/spark-master.service").write_text(f"[Unit]\nX-RecoveryMount={root}/nfs\n")
    assert "is not mounted" in one(problems(root, {**FILESYSTEM, "spark_recovery_directory": f"{root}/nfs/recovery"})).problem


def test_only_the_named_mount_of_the_last_deployment_is_forgotten(root: Path) -> None:
    (root / "systemd/system/spark-master.service").write_text(f"[Unit]\nX-RecoveryMount={root}/nfs\n")
    everyone = {**FILESYSTEM, "spark_recovery_directory": f"{root}/nfs/recovery", "spark_forget_recovery_mount": "/other"}
    assert one(problems(root, everyone)).fix.endswith(f"-e spark_forget_recovery_mount={root}/nfs")
    everyone["spark_forget_recovery_mount"] = f"{root}/nfs/"
    assert problems(root, everyone) == []
    (root / "fstab").write_text(f"server:/spark {root}/nfs nfs defaults 0 0\n")
    assert "fstab" in one(problems(root, everyone)).fix


@pytest.mark.parametrize(("options", "variable", "problem"), [("ro", "spark_log_dir", "read-only"), ("rw,noexec", "java_home", "noexec")])
def test_mount_options(root: Path, options: str, variable: str, problem: str) -> None:
    assert problem in one(problems(root, {variable: f"{root}/a"}, f"9 1 8:16 / {root} {options} - ext4 /dev/sdb rw\n")).problem


def test_a_symlink_into_a_temporary_directory(root: Path) -> None:
    (root / "data").symlink_to(root / "tmp")
    assert f"resolves to {root}/tmp/zk" in one(problems(root, {"zookeeper_data_dir": f"{root}/data/zk"})).problem


def test_a_private_parent_directory(other_users, root: Path) -> None:
    (root / "hadoop").mkdir(mode=0o750)
    assert f"chmod o+x {root}/hadoop " in one(problems(root, {"zookeeper_data_dir": f"{root}/hadoop/zk"})).fix
    assert problems(root, {"zookeeper_data_dir": f"{root}/hadoop"}) == []


def test_a_missing_directory_for_the_gc_log(root: Path) -> None:
    assert "install -d" in one(problems(root, {"zookeeper_java_opts": f"-Xlog:gc*:file={root}/gc/gc-%t.log:time"})).fix


def test_masters_must_see_the_same_cluster(root: Path) -> None:
    (root / "cluster").write_text('{"cluster_id": "abc"}')
    everyone = {**FILESYSTEM, "spark_recovery_directory": str(root)}
    assert problems(root, everyone) == []
    found = one(problems(root, everyone, hosts={"spark83": {"spark_recovery_directory": f"{root}/empty"}}))
    assert "cluster abc on spark82; no cluster on spark83" in found.problem


def test_a_master_without_an_account_sees_the_shared_cluster(root: Path) -> None:
    (root / "recovery").mkdir(mode=0o750)
    (root / "recovery/cluster").write_text('{"cluster_id": "abc"}')
    assert paths_probe.read_recovery_directory_state(f"{root}/recovery", "not-created-yet", "not-created-yet")["cluster"] == "abc"


@pytest.mark.parametrize("variable", ["spark_work_dir", "spark_local_dir"])
def test_separate_users_need_acls(root: Path, variable: str) -> None:
    def found(path: str, users: bool) -> list[Problem]:
        planned = inventory(everyone={variable: [path] if variable == "spark_local_dir" else path, "spark_separate_users": users})
        request = preflight_paths.build_storage_request(planned, planned.hosts_in_group("spark_workers")[0])
        return preflight_paths.check_probed_paths(
            {"w": {"storage": request}}, {"w": {"facts": {"storage": paths_probe.probe_storage_paths(request, root, root)}}}
        )

    assert "does not support POSIX ACLs" in one(found("/proc/spark/jobs", True)).problem
    assert found("/proc/spark/jobs", False) == found(f"{root}/jobs", True) == []


@pytest.mark.parametrize(
    ("log", "scratch", "environment", "shared"),
    [
        ("", "sda1", "", True),
        ("", "sda2", "", True),
        ("", "volume", "", True),
        ("", "btrfs", "", True),
        ("", "sdb,sda2", "", True),
        ("overlay", "overlay", "", True),
        ("", "sdb", "sda2", True),
        ("", "sda2", "sdb", False),
        ("", "sdb", "", False),
        ("", "overlay", "", False),
        ("sdb", "sda1", "", False),
    ],
)
def test_one_warning_if_the_transaction_log_is_on_a_scratch_disk(
    root: Path, log: str, scratch: str, environment: str, shared: bool
) -> None:
    sysfs = root / "sys"
    for directory in ("dev/block", "class/block", "sda/sda1", "sda/sda2", "sdb", "dm-0/slaves"):
        (sysfs / directory).mkdir(parents=True)
    for partition in ("sda1", "sda2"):
        (sysfs / "sda" / partition / "partition").touch()
    for number, device in {"8:1": "sda/sda1", "8:2": "sda/sda2", "8:16": "sdb", "254:0": "dm-0"}.items():
        (sysfs / "dev/block" / number).symlink_to(sysfs / device)
    for link in ("dm-0/slaves/sda2", "class/block/btrfs"):
        (sysfs / link).symlink_to(sysfs / "sda/sda2")
    mounts = {"sda1": "8:1", "sda2": "8:2", "sdb": "8:16", "volume": "254:0", "btrfs": "0:40", "overlay": "0:41"}
    (root / "mountinfo").write_text("".join(f"9 1 {number} / {root}/{name} rw - fs /dev/{name} rw\n" for name, number in mounts.items()))
    everyone = {
        "zookeeper_data_dir": f"{root}/sda1/zk",
        "zookeeper_data_log_dir": log and f"{root}/{log}/log",
        "spark_local_dir": [f"{root}/{name}/local" for name in scratch.split(",")],
        "spark_environment": {"SPARK_LOCAL_DIRS": f"{root}/{environment}/local"} if environment else {},
    }
    planned = inventory({"zookeeper": ["a", "b", "c"], "spark_masters": ["a"], "spark_workers": ["b", "c", "d"]}, everyone)
    needs = {host: {"storage": preflight_paths.build_storage_request(planned, host)} for host in "abcd"}
    measured = {
        host: {"facts": {"storage": paths_probe.probe_storage_paths(needs[host]["storage"], root, root / "mountinfo", sysfs)}}
        for host in needs
    }
    found = [(problem.variable, problem.hosts, problem.warning) for problem in preflight_paths.check_probed_paths(needs, measured)]
    assert found == ([("zookeeper_data_log_dir", ("b", "c"), True)] if shared else [])
