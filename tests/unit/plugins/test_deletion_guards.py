"""The guards of the deletions that run as root. See test_destroy_guards.py for the module destroy_paths.

A test must be harmless even if its guard is broken. Keep every path and link target inside tmp_path, and fake systemctl and podman.
"""

import hashlib
import os
import subprocess
import tarfile
from pathlib import Path
from unittest.mock import Mock

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host import faults
from ansible_collections.spark_ha.standalone.plugins.module_utils.install import master_state, spark_extras, unpack
from ansible_collections.spark_ha.standalone.plugins.module_utils.lab_podman import LABEL_IMAGE, LABEL_LAB, LabError
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership import record, takeover
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership.host import Host
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit import Service
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit_rules import Unit
from ansible_collections.spark_ha.standalone.plugins.modules import installed_versions, lab_image, lab_network, service_turn, spark_users
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software import runtimes


def create(path: Path, text: str = "") -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    return path


def run_module(module, check_mode=False, **options):
    """Run a module with the defaults of its other options. Raises SystemExit if the module fails."""
    ansible = Mock(check_mode=check_mode, fail_json=Mock(side_effect=SystemExit))

    def construct(argument_spec, **_):
        ansible.params = {name: option.get("default") for name, option in argument_spec.items()} | options
        return ansible

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(module, "QuietModule" if module is spark_users else "AnsibleModule", construct)
        module.main()


class TestOldVersions:
    @pytest.fixture
    def prune(self, tmp_path, monkeypatch):
        monkeypatch.setattr(installed_versions, "find_processes_using_versions", lambda *_: [])
        return lambda **options: run_module(installed_versions, root=str(tmp_path), prefix="spark-", keep=0, **options)

    def test_only_real_version_directories_with_a_marker_are_removed(self, tmp_path, prune):
        create(tmp_path / "spark-1" / installed_versions.MARKER)
        create(tmp_path / "spark-2/unpacked-by-hand")
        create(tmp_path / "spark-tools" / installed_versions.MARKER)
        (tmp_path / "spark-3").symlink_to("spark-tools")
        prune()
        assert {path.name for path in tmp_path.iterdir()} == {"spark-2", "spark-3", "spark-tools"}

    @pytest.mark.parametrize("option", ["check_mode", "dry_run"])
    def test_a_preview_removes_nothing(self, tmp_path, prune, option):
        marker = create(tmp_path / "spark-1" / installed_versions.MARKER)
        prune(**{option: True})
        assert marker.exists()


class TestUnitFiles:
    @pytest.fixture
    def unit_file(self, tmp_path, monkeypatch):
        path = create(tmp_path / "test.service")
        monkeypatch.setattr(record, "FILE", str(tmp_path / "record"))
        monkeypatch.setattr(Service, "run_systemctl", Mock(return_value=""))
        monkeypatch.setattr(Service, "format_error_with_journal", Mock(return_value=""))
        monkeypatch.setattr(Service, "read_unit_state", lambda _: Unit("loaded", unit_file_state="enabled", fragment_path=str(path)))
        return path

    @pytest.mark.parametrize(("state", "check_mode", "kept"), [("absent", False, False), ("absent", True, True), ("stopped", False, True)])
    def test_only_a_real_run_with_the_state_absent_deletes_files(self, unit_file, state, check_mode, kept):
        run_module(service_turn, check_mode, unit=unit_file.name, state=state, files=[str(unit_file)])
        assert unit_file.exists() == kept

    def test_a_link_is_deleted_without_its_target(self, tmp_path, unit_file):
        file = create(tmp_path / "target/file")
        link = tmp_path / "link"
        link.symlink_to(file.parent)
        run_module(service_turn, unit=unit_file.name, state="absent", files=[str(link)])
        assert file.exists() and not link.is_symlink()

    @pytest.mark.parametrize("boot_state", ["enabled", "disabled"])
    def test_a_foreign_unit_is_kept(self, tmp_path, unit_file, monkeypatch, boot_state):
        monkeypatch.setattr(Service, "read_unit_state", lambda _: Unit("loaded", unit_file_state=boot_state, fragment_path=str(unit_file)))
        with pytest.raises(SystemExit):
            run_module(service_turn, unit=unit_file.name, state="absent", files=[str(unit_file)], watch=str(tmp_path / "started-with"))
        assert unit_file.exists()


class TestMasterDirectories:
    @pytest.fixture
    def opened(self, tmp_path):
        for name in ("cluster.secret", "zookeeper.secret", "rest.key"):
            create(tmp_path / "open-secrets" / name)
        return master_state.Layout("open", "open", tmp_path / "open", tmp_path / "open-secrets")

    @pytest.fixture
    def secure(self, tmp_path):
        return master_state.Layout("secure", "secure", tmp_path / "secure", tmp_path / "secure-secrets")

    @pytest.mark.parametrize(("name", "check"), [("unrelated", False), ("cluster.secret", True)])
    def test_the_secrets_directory_stays_without_our_secrets_and_in_check_mode(self, secure, opened, name, check):
        file = create(secure.secrets_dir / name)
        master_state.remove_secure_master_directories(secure, opened, check)
        assert file.exists()

    def test_remaining_state_is_kept(self, secure, opened):
        create(secure.secrets_dir / "cluster.secret")
        state = create(secure.state_dir / "recovery-sparkd/driver")
        assert master_state.remove_secure_master_directories(secure, opened, check=False)
        assert state.exists()

    def test_a_mounted_recovery_directory_is_not_moved(self, secure, opened, monkeypatch):
        state = create(opened.state_dir / "recovery-sparkd/driver")
        monkeypatch.setattr(Path, "is_mount", lambda path: path == state.parent)
        with pytest.raises(master_state.TransferError, match="mount point"):
            master_state.move_state(opened, secure, "")
        assert state.exists()


class TestUnpacking:
    @pytest.fixture
    def archive(self, tmp_path):
        """The options that unpack an archive into spark-1."""
        path = tmp_path / "archive.tgz"
        with tarfile.open(path, "w:gz") as tar:
            tar.addfile(tarfile.TarInfo("top/new"))
        sha256 = hashlib.sha256(path.read_bytes()).hexdigest()
        umask = os.umask(0o022)  # unpack.install_archive changes the umask of the process.
        yield {"dest": str(tmp_path / "spark-1"), "sha256": sha256, "candidates": [str(path)], "strip_components": 1}
        os.umask(umask)

    def test_only_the_leftovers_of_the_same_destination_are_removed(self, tmp_path, archive):
        leftover = create(tmp_path / ".spark-1.unpack-a/file")
        unrelated = create(tmp_path / ".spark-2.unpack-a/file")
        unpack.install_archive(archive, check_mode=False)
        assert unrelated.exists() and not leftover.exists()

    def test_only_a_real_run_with_a_valid_archive_replaces_an_installation(self, tmp_path, archive):
        old = create(tmp_path / "spark-1/old")
        unpack.install_archive(archive, check_mode=True)
        unpack.install_archive(archive | {"sha256": "0" * 64}, check_mode=False)
        assert old.exists()
        unpack.install_archive(archive, check_mode=False)
        assert not old.exists()

    def test_a_current_installation_is_not_replaced(self, tmp_path, archive):
        unpack.install_archive(archive, check_mode=False)
        added = create(tmp_path / "spark-1/added.jar")
        unpack.install_archive(archive, check_mode=False)
        assert added.exists()


class TestOwnership:
    @pytest.mark.parametrize("check", [True, False])
    def test_releasing_a_host_deletes_only_the_record(self, tmp_path, check):
        host = Host(tmp_path)
        backup = create(host.path_under_root(record.FILE).parent / "backups/file")
        record.save(record.Record({"user:spark"}), host.path_under_root(record.FILE))
        assert takeover.prune_ownership_record(host, {}, check)
        assert host.path_exists(record.FILE) == check
        assert backup.exists()

    def test_the_record_stays_while_it_lists_kept_data(self, tmp_path):
        host = Host(tmp_path)
        create(host.path_under_root("/kept-data/file"))
        record.save(record.Record({"/kept-data", "/removed"}), host.path_under_root(record.FILE))
        takeover.prune_ownership_record(host, {"spark": {"claims": [{"path": "/kept-data", "kind": "data"}]}}, check=False)
        assert record.load(host.path_under_root(record.FILE)).owned == {"/kept-data"}

    def test_a_takeover_keeps_the_unit_file_of_a_package(self, tmp_path, monkeypatch):
        monkeypatch.setattr(takeover, "PACKAGED", ("/packaged/",))
        host = Host(tmp_path)
        paths = ("/local/test.service", "/packaged/test.service")
        for path in paths:
            create(host.path_under_root(path))
        conflict = Mock(kind="unit", path="test.service", paths=paths, obstacle="")
        takeover.replace_foreign_files(Mock(host=host, conflicts=[conflict]), "now", systemctl=Mock())
        assert list(filter(host.path_exists, paths)) == ["/packaged/test.service"]


class TestUserFiles:
    @pytest.fixture
    def secret(self, tmp_path, monkeypatch):
        monkeypatch.setattr(record, "FILE", str(tmp_path / "record"))
        monkeypatch.setattr(spark_users.job_accounts, "HOMES", str(tmp_path / "homes"))
        monkeypatch.setattr(spark_users.job_accounts, "select_usable_accounts", lambda _, accounts, *__: accounts)
        monkeypatch.setattr(spark_users.job_accounts, "group_membership_commands", lambda *_: [])
        return create(tmp_path / "users/ada/secret")

    @pytest.mark.parametrize(("is_ours", "check_mode", "kept"), [(True, False, False), (True, True, True), (False, False, True)])
    def test_only_a_real_run_removes_the_directory_and_only_if_it_is_recorded(self, tmp_path, secret, is_ours, check_mode, kept):
        directory = str(tmp_path / "users")
        record.save(record.Record({directory} if is_ours else set()), tmp_path / "record")
        run_module(spark_users, check_mode, directory=directory)
        assert secret.exists() == kept

    def test_a_foreign_directory_is_not_cleared_for_new_accounts(self, tmp_path, secret):
        options = {"accounts": [{"user": "bob", "name": "bob"}], "content": '{"files": {"bob": {}}}', "group": "jobs"}
        with pytest.raises(SystemExit):
            run_module(spark_users, directory=str(tmp_path / "users"), **options)
        assert secret.exists()

    def test_the_directory_of_a_current_account_is_kept(self, tmp_path, secret):
        accounts = [spark_users.job_accounts.Account("ada", "ada")]
        plan = spark_users.plan_private_files(tmp_path / "users", accounts, {"files": {"ada": {}}})
        assert [entry.state for entry in plan if entry.path == secret.parent] == ["directory"]


class TestLab:
    @pytest.mark.parametrize(("labels", "containers"), [({}, ""), ({LABEL_LAB: "other"}, "host1")], ids=["foreign", "in use"])
    def test_an_overlapping_network_is_kept(self, labels, containers):
        podman = Mock(return_value=containers)
        podman.list_networks.return_value = [{"name": "other", "labels": labels, "subnets": [{"subnet": "192.0.2.0/24"}]}]
        module = Mock(params={"name": "lab", "subnet": "192.0.2.0/24"}, check_mode=False, run_command=Mock(return_value=(0, "", "")))
        with pytest.raises(LabError):
            lab_network.remove_lab_or_conflicting_networks(module=module, podman=podman, wanted=True)
        assert not any("rm" in call.args for call in podman.call_args_list)

    def test_only_the_containers_of_this_lab_are_removed(self):
        podman = Mock(side_effect=lambda *words: "ours" if f"label={LABEL_LAB}=lab" in words else "ours theirs")
        podman.list_networks.return_value = []
        lab_network.remove_lab_or_conflicting_networks(
            module=Mock(params={"name": "lab", "lab": "lab"}, check_mode=False), podman=podman, wanted=False
        )
        podman.remove_containers.assert_called_once_with("ours")

    def test_only_lab_images_are_removed(self, monkeypatch):
        podman = Mock(side_effect=lambda *words: "ours" if f"label={LABEL_IMAGE}" in words else "ours theirs")
        module = Mock(params={"state": "absent"}, check_mode=False, exit_json=Mock(side_effect=SystemExit))
        monkeypatch.setattr(lab_image, "Podman", lambda _: podman)
        monkeypatch.setattr(lab_image, "AnsibleModule", lambda **_: module)
        with pytest.raises(SystemExit):
            lab_image.main()
        podman.assert_called_with("rmi", "--force", "ours")


def test_removing_the_runtimes_keeps_a_linked_system_java(tmp_path):
    java = create(tmp_path / "system-jdk/bin/java")
    root = tmp_path / "runtimes"
    root.mkdir()
    (root / "java").symlink_to(tmp_path / "system-jdk")
    subprocess.run(["sh", "-c", runtimes.remove_runtimes_command(str(root), check_mode=False)], check=True)
    assert java.exists() and not root.exists()


def test_a_runtime_archive_with_a_wrong_checksum_replaces_nothing(tmp_path):
    old = create(tmp_path / "java/old")
    with tarfile.open(tmp_path / "archive.tar", "w") as tar:
        program = tarfile.TarInfo("bin/java")
        program.mode = 0o755
        tar.addfile(program)
    command = runtimes.unpack_command(str(tmp_path / "archive.tar"), "0" * 64, str(old.parent), "java")
    assert subprocess.run(["sh", "-c", command], check=False).returncode == 1
    assert old.exists()


def test_a_jar_that_a_user_copied_over_our_link_is_kept(tmp_path):
    ours = f"{tmp_path}/extra-jars/a.jar"
    state = Mock(jars={ours: "1"}, other_jars={f"{tmp_path}/jars/a.jar": "2"})
    _, entries = spark_extras.plan_jar_changes({}, state, [str(tmp_path)])
    assert entries == [{"path": ours, "state": "absent"}]


def test_a_drills_rollback_keeps_other_drop_ins(tmp_path):
    fault = faults.build_kill_and_keep_down_fault(Mock(systemd_unit_name=lambda _: "test.service"), faults.WORKER, "a")
    *script, _directory, name = next(command for command in fault.undo if command[-1] == faults.DROP_IN)
    ours = create(tmp_path / "drop-ins" / name)
    theirs = create(tmp_path / "drop-ins/limits.conf")
    subprocess.run([*script, ours.parent, name], check=True)
    assert theirs.exists() and not ours.exists()


def test_a_drill_deletes_zookeepers_data_only_after_the_server_has_exited(tmp_path):
    log = create(tmp_path / "version-2/log.1")
    # The server exits between the first query and the second, which records whether the data still exists.
    systemctl = "#!/bin/sh\nif [ -e queried ]; then ls version-2 >at-exit; echo 0; else touch queried; echo 7; fi\n"
    create(tmp_path / "systemctl", systemctl).chmod(0o755)
    fault = faults.build_zookeeper_data_loss_fault(
        Mock(systemd_unit_name=lambda _: "test.service", settings={"zookeeper_directories": [tmp_path]}), "a"
    )
    subprocess.run(fault.inject[-1], check=True, cwd=tmp_path, env={"PATH": f"{tmp_path}:{os.defpath}"})
    assert (tmp_path / "at-exit").read_text() == "log.1\n"
    assert not log.exists()
