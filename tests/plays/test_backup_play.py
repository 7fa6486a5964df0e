"""backup.yml and restore.yml --check with the real `sparkd records`, on a recovery directory of this machine."""

import json
import sys
from dataclasses import replace
from pathlib import Path

import pytest
from playing import ROOT, run
from support.inventories import SMALL_CLUSTER
from unreachable import failing_ssh

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.backup import access, file
from sparkd import cli
from sparkd.coordination import backup
from sparkd.coordination.batch import RecordIndex
from sparkd.coordination.counter import Counter
from sparkd.coordination.filesystem.directory import RecoveryDirectory
from sparkd.core.effects import Write
from sparkd.core.values import Epoch
from sparkd.processes.control_dir import find_worker_directories
from sparkd.processes.files import State, load_state, save_state

SECRET = "c5b2f0a1d3e4"


class Site:
    """A stopped master on this machine and its recovery directory."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.extra: dict[str, object] = {}
        (path / "secrets").mkdir()
        (path / "secrets/cluster.secret").write_text(f"{SECRET}\n")
        (path / "conf").mkdir()
        (path / "state/sparkd").mkdir(parents=True)
        lines = ("spark.deploy.recoveryMode FILESYSTEM", f"spark.deploy.recoveryDirectory {path}/recovery", f"spark.sparkd.stateDir {path}")
        (path / "conf/spark-defaults.conf").write_text("\n".join([*lines, ""]))
        (path / "sparkd").write_text(f'#!/bin/sh\nexec {sys.executable} -m sparkd.cli "$@"\n')
        (path / "sparkd").chmod(0o755)
        everyone = {
            **SMALL_CLUSTER,
            "ansible_connection": "local",
            "ansible_become": False,
            "ansible_python_interpreter": sys.executable,
            "cluster_name": "mine",
            "spark_recovery_mode": "FILESYSTEM",
            "spark_state_dir": f"{path}/state",
            "spark_conf_dir": f"{path}/conf",
            "sparkd_secrets_dir": f"{path}/secrets",
        }
        (path / "hosts.json").write_text(json.dumps({"all": {"vars": everyone}, "spark_masters": {"hosts": {"here": {}}}}))

    def hold(self, state: str) -> None:
        """Write a driver with this state to the store."""
        counter = Counter(self.path / "recovery")
        counter.create_directory()
        assert counter.lock.try_acquire_lock()
        directory = RecoveryDirectory(counter.directory, counter.increment_epoch().number)
        directory.load_records()
        directory.append_to_journal(RecordIndex().encode_writes([Write("driver", "driver-1", {"state": state})]), "r")
        directory.close_journal()
        counter.lock.release_lock()

    def play(self, name: str, *arguments: str, **extra: object) -> tuple[int, str]:
        given = {"cluster_sparkd": f"{self.path}/sparkd", "ansible_become": False, **self.extra, **extra}
        code, output = run(self.path / "hosts.json", ROOT / "playbooks" / name, "-e", json.dumps(given), "-v", *arguments)
        assert SECRET not in output, "the output must not contain the secret"
        return code, " ".join(output.split())


@pytest.fixture
def site(tmp_path: Path) -> Site:
    return Site(tmp_path)


def test_backup_and_restore_with_and_without_a_vault_password(site: Site, tmp_path: Path) -> None:
    """A plain backup prints a warning. An encrypted backup can be read only with its vault password."""
    site.hold("SUBMITTED")
    plain, vault = tmp_path / "backups/plain.json", tmp_path / "vault.json"
    code, output = site.play("backup.yml", backup_file=str(plain))
    assert code == 0, output[-1500:]
    assert "in plain text" in output
    assert plain.stat().st_mode & 0o777 == 0o600
    assert SECRET in plain.read_text()
    (tmp_path / "password").write_text("opens it\n")
    password = ("--vault-password-file", str(tmp_path / "password"))
    code, output = site.play("backup.yml", *password, backup_file=str(vault))
    assert (code, "in plain text" in output) == (0, False), output
    assert vault.read_text().startswith("$ANSIBLE_VAULT;")
    code, output = site.play("restore.yml", "--check", *password, restore_from=str(vault))
    assert code != 0, "the cluster is still active"
    assert "holds an active cluster" in output
    assert "driver-1" in output
    assert "(spark_zookeeper_dir, spark_recovery_directory)" in output
    (tmp_path / "recovery").rename(tmp_path / "lost")
    code, output = site.play("restore.yml", "--check", *password, restore_from=str(vault))
    assert code == 0, output[-1500:]
    assert "1 SUBMITTED" in output
    assert "would replace: an empty state store" in output
    assert not (tmp_path / "recovery").exists()
    code, output = site.play("restore.yml", "--check", restore_from=str(vault))
    assert code != 0
    assert "is encrypted" in output


def test_a_secure_backup_sets_the_variables_of_all_secrets(site: Site, tmp_path: Path) -> None:
    site.hold("FINISHED")
    for name, text in (("spark.secret", "spark"), ("admin.password", "admin"), ("users", "hashes"), ("web.pem", "ca\n")):
        (tmp_path / "secrets" / name).write_text(f"{SECRET}-{text}")
    site.extra = {"cluster_secure": True, **dict.fromkeys(("cluster_secure_secrets_dir", "cluster_ca_dir"), f"{tmp_path}/secrets")}
    code, output = site.play("backup.yml", backup_file=str(tmp_path / "backup.json"))
    assert code == 0, output[-1500:]
    saved = json.loads((tmp_path / "backup.json").read_text())
    assert [saved[name] for name in ("spark_auth_secret", "spark_admin_password", "certificates_web_ca")] == [
        f"{SECRET}-{text}" for text in ("spark", "admin", "ca\n")
    ]
    assert saved["secrets"] == {}
    (tmp_path / "recovery").rename(tmp_path / "lost")
    (tmp_path / "secrets/web.pem").write_text("another")
    code, output = site.play("restore.yml", "--check", restore_from=str(tmp_path / "backup.json"))
    assert code == 0 and "differ from the backup's: web CA." in output, output[-1500:]


@pytest.mark.gate
def test_the_plan_names_idle_and_unreachable_workers(site: Site, tmp_path: Path) -> None:
    site.hold("SUBMITTED")
    assert site.play("backup.yml", backup_file=str(tmp_path / "backup.json"))[0] == 0
    (tmp_path / "recovery").rename(tmp_path / "lost")
    layout, state = find_worker_directories(tmp_path / "work"), State("worker-1", Epoch("rebuilt", 1))
    layout.create_directories()
    save_state(layout, state)
    inventory = json.loads((tmp_path / "hosts.json").read_text())
    inventory["spark_workers"] = {"hosts": {"idle": {}, "down": {"ansible_connection": "ssh", "ansible_ssh_executable": f"{tmp_path}/ssh"}}}
    (tmp_path / "hosts.json").write_text(json.dumps(inventory))
    (tmp_path / "ssh").write_text("#!/bin/sh\nexit 255\n")
    (tmp_path / "ssh").chmod(0o755)
    code, output = site.play("restore.yml", "--check", restore_from=str(tmp_path / "backup.json"), spark_work_dir=str(layout.root))
    assert code == 0, output[-1500:]
    assert "idle: will be reset (idle worker of cluster rebuilt)" in output
    assert "down: not checked (the host is unreachable)" in output
    assert load_state(layout) == state


@pytest.mark.gate
def test_invalid_backup_and_restore_requests_are_rejected(site: Site, tmp_path: Path) -> None:
    site.hold("FINISHED")
    broken = tmp_path / "broken.json"
    broken.write_text('{"what": "backup of a spark-ha cluster", "format": 1, "cluster"')
    damaged = tmp_path / "damaged.json"
    damaged.write_text(file.encode(file.Backup("mine", "", {"cluster": SECRET})).replace(SECRET, "damaged"))
    for extra, reported in (
        ({"restore_from": str(damaged)}, "the checksum does not match"),
        ({}, "-e restore_from=FILE"),
        ({"restore_from": str(tmp_path / "none")}, "No such file"),
        ({"restore_from": str(broken)}, "truncated"),
        ({"restore_from": str(broken), "spark_daemons": "apache"}, "Java objects"),
    ):
        code, output = site.play("restore.yml", "--check", **extra)
        assert code != 0
        assert reported in output, output
    code, output = site.play("backup.yml", backup_file=str(broken))
    assert code != 0
    assert "already exists" in output


def test_backup_uses_any_reachable_master(site: Site, tmp_path: Path) -> None:
    site.hold("FINISHED")
    (tmp_path / "ssh").write_text("#!/bin/sh\nexit 255\n")
    (tmp_path / "ssh").chmod(0o755)
    inventory = json.loads((tmp_path / "hosts.json").read_text())
    down = {"ansible_connection": "ssh", "ansible_ssh_executable": f"{tmp_path}/ssh"}
    inventory["spark_masters"]["hosts"] = {"down": down, "here": {}}
    (tmp_path / "hosts.json").write_text(json.dumps(inventory))
    code, output = site.play("backup.yml", backup_file=str(tmp_path / "backup.json"))
    assert SECRET in (tmp_path / "backup.json").read_text(), output
    assert code == 4, "Ansible's exit code for an unreachable host"
    code, output = site.play("backup.yml", backup_file=str(tmp_path / "backup.json"))
    assert code != 0 and "already exists" in output


@pytest.mark.gate
def test_backup_falls_back_to_the_first_deployed_master(site: Site, tmp_path: Path) -> None:
    site.hold("FINISHED")
    (tmp_path / "home/bin").mkdir(parents=True)
    (tmp_path / "home/bin/sparkd").symlink_to(tmp_path / "sparkd")
    inventory = json.loads((tmp_path / "hosts.json").read_text())
    deployed = {"sparkd_home": f"{tmp_path}/home"}
    inventory["spark_masters"]["hosts"] = {"empty": {"sparkd_home": f"{tmp_path}/none"}, "second": deployed, "another": deployed}
    (tmp_path / "hosts.json").write_text(json.dumps(inventory))
    arguments = (tmp_path / "hosts.json", ROOT / "playbooks/backup.yml", "-e", f"backup_dir={tmp_path}/backups")
    code, output = run(*arguments, "--limit", "empty")
    assert code == 2 and "No master can read the records" in output and "not deployed" in output, output
    assert not (tmp_path / "state/sparkd/last-backup.json").exists()
    code, output = run(*arguments)
    assert code == 0 and "The backup uses second. empty: sparkd cannot run" in output, output
    (written,) = (tmp_path / "backups").iterdir()
    assert f"changed: [second] {written}" in output
    assert json.loads((tmp_path / "state/sparkd/last-backup.json").read_text())["max_age_s"] == 2 * 86400


@pytest.mark.gate
def test_only_old_backups_of_this_cluster_are_deleted_and_only_after_a_success(site: Site, tmp_path: Path) -> None:
    site.hold("FINISHED")
    folder = tmp_path / "backups"
    assert site.play("backup.yml", backup_file=f"{folder}/mine-20200103-000000.json")[0] == 0
    saved, records = file.parse_and_verify_backup((folder / "mine-20200103-000000.json").read_text())

    def variant(cluster: str = "mine", **changes: object) -> str:
        return file.encode(replace(saved, cluster=cluster, records=backup.encode(replace(records, made_ms=1, **changes)).decode()))

    others = {
        "mine-before-upgrade.json": variant(),
        "mine-2-20200101-000000.json": variant("mine-2"),
        "mine-20190101-000000.json": variant("other"),
        "mine-20190102-000000.json": variant(cluster_id="same-name"),
        "mine-20190103-000000.json": "unrelated",
    }
    for name, text in {**others, "mine-20200101-000000.json": variant(), "mine-20200102-000000.json": variant()}.items():
        (folder / name).write_text(text)
    before, recorded = set(folder.iterdir()), tmp_path / "state/sparkd/last-backup.json"
    recorded.unlink()
    assert site.play("backup.yml", backup_file=f"{folder}/mine-20200103-000000.json", backup_keep=1)[0] != 0
    assert "would delete" in site.play("backup.yml", "--check", backup_dir=str(folder), backup_keep=1)[1]
    assert set(folder.iterdir()) == before and not recorded.exists()
    code, output = site.play("backup.yml", backup_dir=str(folder), backup_keep=2)
    assert code == 0, output
    assert {path.name for path in before - set(folder.iterdir())} == {"mine-20200101-000000.json", "mine-20200102-000000.json"}
    assert len(set(folder.iterdir()) - before) == 1


def test_a_file_is_verified_without_connecting_to_a_host(site: Site, tmp_path: Path) -> None:
    path = tmp_path / "backup.json"
    records = backup.encode(backup.Backup("id", 1, 1, led=True, mode="ZOOKEEPER", raws={})).decode()
    path.write_text(file.encode(file.Backup("mine", records, {"cluster": SECRET})))
    site.extra = {"ansible_connection": "ssh", "ansible_ssh_executable": failing_ssh(tmp_path), "backup_verify": str(path)}
    code, output = site.play("backup.yml")
    assert code == 0 and "is a valid backup of mine" in output, output
    path.write_text(path.read_text().replace(SECRET, "damaged"))
    code, output = site.play("backup.yml")
    assert code == 2 and f"backup_verify={path}: the checksum does not match" in output, output
    assert not (tmp_path / "ssh.log").exists()


@pytest.mark.gate
def test_a_daily_backup_is_read_on_the_controller_or_on_any_master(site: Site, tmp_path: Path) -> None:
    site.hold("{{ SUBMITTED }}")  # The records contain users' text, which Ansible must not evaluate.
    properties = f"{tmp_path}/conf/spark-defaults.conf"
    assert cli.run(["records", "export", f"{tmp_path}/daily", "--keep", "1", "--properties-file", properties]) == 0
    (daily,) = tmp_path.glob("daily/*.json")
    (tmp_path / "recovery").rename(tmp_path / "lost")
    inventory = json.loads((tmp_path / "hosts.json").read_text())
    inventory["spark_masters"]["hosts"]["second"] = {}
    (tmp_path / "hosts.json").write_text(json.dumps(inventory))
    for host in ("", "second"):
        code, output = site.play("restore.yml", "--check", restore_from=str(daily), restore_host=host)
        assert code == 0, output[-1500:]
        assert "without secrets" in output
        assert "would replace: an empty state store" in output
    code, output = site.play("restore.yml", "--check", restore_from=str(daily), restore_host="third")
    assert code != 0
    assert "restore_host=third is not a master" in output
    with pytest.raises(ValueError, match="contains no secrets"):
        access.extract_revocations_and_logins(json.loads(daily.read_text()))


@pytest.mark.parametrize(("options", "days"), [((), 0), (("-e", "backup_keep=14"), 2)])
def test_with_daily_backups_only_a_scheduled_backup_becomes_old(site: Site, tmp_path: Path, options: tuple[str, ...], days: int) -> None:
    site.hold("FINISHED")
    code, output = site.play("backup.yml", *options, backup_dir=f"{tmp_path}/backups", spark_backup_timer=True)
    assert code == 0, output
    assert json.loads((tmp_path / "state/sparkd/last-backup.json").read_text())["max_age_s"] == days * 86400
