"""Schedules through restores, rollbacks, rotations and changes of users, and the storage of their files."""

import errno
import hashlib
import os
from dataclasses import replace

import pytest
from support.daemons.master_harness import SECRET
from support.daemons.schedule_world import ADA, BOB, JOB, NIGHTLY, OLGA, SHARED, VERA, time_of
from support.polling import until

from sparkd.client import Refused, Uploads, addresses, request
from sparkd.config.supplied_secrets import fingerprint_host_secrets
from sparkd.coordination import backup, backup_rotation
from sparkd.coordination.epoch import ClusterIdRecord
from sparkd.coordination.zookeeper import snapshot
from sparkd.core.values import FROM_HOST_PROPERTY, Upload
from sparkd.http import uploads as http_uploads
from sparkd.schedules import limits
from sparkd.settings import SparkAuth, UploadSettings
from sparkd.uploads import store, transfer

TONIGHT = time_of("02:00")
DATA = b"print('nightly')\n"
DIGEST = hashlib.sha256(DATA).hexdigest()
S3_KEY = "spark.hadoop.fs.s3a.secret.key"
PYTHON_JOB = {"kind": "python", "argv": [], "resource": "load.py"}


def status_of(send):
    with pytest.raises(Refused) as caught:
        send()
    return caught.value.status


# Restores


@pytest.mark.parametrize("action", ["resume", "deploy"])
def test_a_restored_schedule_starts_nothing_until_a_user_confirms_it(world, action):
    world.deploy()
    world.restore(world.backup(), outdated=True)
    assert world.at("12:00", day=90) == []
    assert world.problems() == {"schedule_blocked": True}
    assert status_of(lambda: world.client().run_schedule("nightly", "id")) == 409
    change = world.deploy() if action == "deploy" else world.client().resume_schedule("nightly")
    assert change["omitted_time"] == time_of("02:00", 90)
    assert world.at("12:01", day=90) == []
    assert world.at("02:00", day=91) == [time_of("02:00", 91)]


def test_a_complete_snapshot_or_an_untouched_backup_starts_the_newest_occurrence(world):
    world.deploy()
    saved = world.backup()
    world.restore(replace(saved, raws=backup.records_with_backup_time(saved)), outdated=False)
    assert world.at("12:00", day=90) == [time_of("02:00", 90)]


def test_a_store_with_only_a_schedule_is_in_use(world, tmp_path):
    def meta_records():
        saved = world.backup()
        return replace(saved, raws={key: raw for key, raw in saved.raws.items() if key[0] == "meta"})

    empty = meta_records()
    world.deploy()
    used = meta_records()
    assert (backup.find_restore_blockers(empty, "other"), backup.find_restore_blockers(used, "other")) == ([], ["schedule-nightly"])
    assert [snapshot.is_cluster_empty(ClusterIdRecord("c"), snapshot.record_kinds(one.raws)) for one in (empty, used)] == [True, False]
    assert snapshot.Snapshot("c", 1, 1, True, 0, dict(used.raws)).has_workload_records
    assert "schedules: nightly" in backup.format_summary(backup.decode(backup.encode(used)))
    backup_rotation.save_and_rotate_backups(tmp_path / "backups", used, keep=1)
    backup_rotation.save_and_rotate_backups(tmp_path / "backups", replace(empty, made_ms=used.made_ms + 86_400_000), keep=1)
    assert len(list(tmp_path.glob("backups/*.json"))) == 2


# Files


@pytest.fixture
def refreshing(monkeypatch):
    monkeypatch.setattr(http_uploads, "REFRESH_S", 0.05)


def deploy_file(world, name="nightly", data=DATA, single_copy=False):
    (world.directory / "load.py").write_bytes(data)
    with Uploads(world.client(), single_copy) as uploads:
        uploads.file(world.directory / "load.py")
        return world.client().put_schedule(name, NIGHTLY, JOB, uploads=uploads)


def names_of_file(world, host="m0"):
    return sorted(path.parent.name for path in (world.directory / host).glob(f"*/{DIGEST}"))


def expire_uploads(directory):
    """Delete the expired files as a master does whose leader lists no file as used."""
    for path in directory.glob("*"):
        os.utime(path, (0, 0))
    store.Store(directory, UploadSettings()).rescan_and_delete_expired_files()


@pytest.mark.parametrize("hard_links", [True, False])
@pytest.mark.parametrize("paused", [False, True])
def test_files_and_records_outlast_the_expiry_of_the_uploads(world, monkeypatch, hard_links, paused):
    def no_link(*_):
        raise OSError(errno.EPERM, "no hard links")

    if not hard_links:
        monkeypatch.setattr(os, "link", no_link)
    deploy_file(world)
    if paused:
        world.client().pause_schedule("nightly")
    world.stop()
    expire_uploads(world.directory / "m0/uploads")
    assert names_of_file(world) == [store.PINS]
    assert not backup.describe_missing_uploads(world.backup(), store.stored_hashes(world.directory / "m0/uploads"))
    world.start()
    assert world.at("12:00", day=4) == ([] if paused else [time_of("02:00", 4)])
    download(world)
    assert (world.directory / "downloaded").read_bytes() == DATA


def download(world):
    """Download the file as a worker does."""
    incoming = store.Incoming(world.directory / "downloaded", DIGEST, len(DATA), durable=False)
    try:
        transfer.download_file(world.leader.address().rest, None, SECRET, DIGEST, incoming, lambda: False)
    finally:
        incoming.close()


def test_a_standby_keeps_its_pins_through_a_refresh_that_omits_them(world):
    standby = world.start("m1")
    deploy_file(world)
    until(lambda: names_of_file(world, "m1") == [store.PINS, "uploads"])
    headers = {"Authorization": transfer.authorization_header(SECRET, "POST", transfer.PATH)}
    assert request(addresses(standby.address().rest)[0], "POST", transfer.PATH, {"files": {}, "last": True}, headers).status == 200
    assert store.PINS in names_of_file(world, "m1")


def test_a_blank_master_gets_the_files_and_one_copy_is_a_problem_until_then(refreshing, world):
    world.register(masters=2)
    world.start("m1")
    deploy_file(world)
    deploy_file(world, "single", single_copy=True)
    world.run(world.masters.pop().stop())
    until(lambda: world.problems() == {"schedule_files": True})
    assert world.problems("single") == {}
    world.start("blank")
    until(lambda: world.problems() == {} and names_of_file(world, "blank") == [store.PINS, "uploads"])


def test_one_copy_suffices_with_one_master(refreshing, world):
    deploy_file(world)
    until(lambda: world.leader.schedules.file_copies.counts == {DIGEST: 1})
    assert world.problems() == {}


def test_a_schedule_on_blank_masters_is_reported_and_a_deployment_repairs_it(refreshing, world):
    deploy_file(world)
    assert "nightly" in backup.describe_missing_uploads(world.backup(), set())[0]
    world.stop()
    world.start("blank")
    until(lambda: world.problems() == {"schedule_files": True})
    assert deploy_file(world)["healthy"]
    assert names_of_file(world, "blank") == [store.PINS, "uploads"]


def test_a_damaged_file_loses_both_names_and_is_fetched_from_another_master(refreshing, world):
    world.start("m1")
    deploy_file(world)
    (world.directory / "m0/uploads" / DIGEST).write_bytes(DATA.upper())
    with pytest.raises(store.TransferError):
        download(world)

    def is_repaired():
        try:
            return [path.read_bytes() for path in world.directory.glob(f"m0/*/{DIGEST}")] == [DATA, DATA]
        except FileNotFoundError:
            return False

    until(is_repaired)


def test_the_files_of_a_deleted_schedule_expire_as_other_uploads_do(refreshing, world):
    deploy_file(world)
    world.client().delete_schedule("nightly")
    until(lambda: names_of_file(world) == ["uploads"])
    world.stop()
    expire_uploads(world.directory / "m0/uploads")
    assert names_of_file(world) == []


def test_schedules_may_fill_only_half_of_the_store(stopped_world):
    world = stopped_world
    world.changes["uploads"] = UploadSettings(max_store_bytes=1000, min_free_bytes=0)
    world.start()
    deploy_file(world, data=b"a" * 300)
    deploy_file(world, data=b"b" * 300)
    with pytest.raises(Refused, match="600 B, but the limit is 500 B"):
        deploy_file(world, "second", b"c" * 300)
    assert len(list(world.directory.glob("m0/uploads/*"))) == 2, "the rejected file must not have been uploaded"


def test_the_other_limits(world, monkeypatch):
    world.deploy()
    with pytest.raises(Refused, match="Put large arguments in a file"):
        world.deploy(argv=["x" * limits.MAX_SUBMISSION_BYTES])
    monkeypatch.setattr(limits, "MAX_SCHEDULES", 1)
    with pytest.raises(Refused, match="already has 1 schedules"):
        world.deploy(name="second")
    assert world.deploy()["healthy"]
    owned = replace(world.leader.cluster().schedules["nightly"], owner="ada", uploads=(Upload("file", "a", DIGEST, 51),))
    assert "ada's schedules" in limits.schedule_limit_error(owned, {}, UploadSettings(), user_share_bytes=100, state_bytes=1 << 20)


@pytest.mark.parametrize("extra", [False, True], ids=["the default Python", "an additional Python"])
def test_a_change_of_python_is_reported_before_the_next_run(world, extra):
    world.register(extra_pythons={"/opt/python3.12": "3.12.1"})
    (world.directory / "m0/uploads").mkdir()
    (world.directory / "m0/uploads" / DIGEST).write_bytes(DATA)
    packages = [{"kind": "packages", "name": "dependencies", "sha256": DIGEST, "size": len(DATA)}]
    world.deploy(uploads=packages, **PYTHON_JOB, python_version="3.12" if extra else "")
    world.deploy(name="without-packages", **PYTHON_JOB)
    world.register(python="3.13 x86_64 2.41")
    assert world.problems() == ({} if extra else {"schedule_python": True})
    world.register(extra_pythons={})
    assert (world.problems(), world.problems("without-packages")) == ({"schedule_python": True}, {})


# Secrets and defaults


def test_a_run_gets_the_current_defaults_and_no_stored_secret(stopped_world):
    world = stopped_world
    defaults = world.directory / "portable-defaults.conf"
    defaults.write_text("spark.driver.cores 4\nspark.sql.shuffle.partitions 8\n")
    world.changes |= {"defaults_file": defaults, "spark_auth": SparkAuth("the shared secret of Spark")}
    world.start()
    world.register(secret_fingerprints=fingerprint_host_secrets({S3_KEY: "old-key"}, (), SECRET))
    properties = {S3_KEY: "old-key", FROM_HOST_PROPERTY: S3_KEY, "spark.authenticate.secret": "the shared secret of Spark"}
    world.deploy(**PYTHON_JOB, cores=1, properties=properties)
    world.register(secret_fingerprints=fingerprint_host_secrets({S3_KEY: "new-key"}, (), SECRET))
    defaults.write_text("spark.driver.cores 4\nspark.sql.shuffle.partitions 64\n")
    world.fail_over()
    world.at("02:00")
    (driver,) = world.drivers()
    assert (driver.description.cores, driver.description.properties["spark.sql.shuffle.partitions"]) == (1, "64")
    assert driver.description.inherits_cluster_defaults and S3_KEY not in driver.description.properties
    assert [secret for secret in ("old-key", "new-key", "the shared secret") if secret in world.stored_text()] == []


# Users


@pytest.fixture
def users_world(stopped_world):
    stopped_world.set_users(ADA, BOB, OLGA, VERA, SHARED)
    stopped_world.start()
    stopped_world.deploy(user=ADA)
    return stopped_world


def test_only_the_owner_updates_a_schedule(users_world):
    for user in (BOB, OLGA):
        with pytest.raises(Refused) as caught:
            users_world.deploy(user=user)
        assert caught.value.status == 409 and "ada" not in str(caught.value.body)
    users_world.at("02:00")
    assert [driver.description.owner for driver in users_world.drivers()] == ["ada"]


def test_another_submitter_sees_nothing_and_a_viewer_changes_nothing(users_world):
    bob, vera, olga = map(users_world.client, (BOB, VERA, OLGA))
    assert (bob.schedules(), len(vera.schedules())) == ([], 1)
    assert status_of(lambda: bob.schedule("nightly")) == 404
    for client, status in ((bob, 404), (vera, 403)):
        for send in (client.pause_schedule, client.resume_schedule, client.delete_schedule):
            assert status_of(lambda send=send: send("nightly")) == status
        assert status_of(lambda client=client: client.run_schedule("nightly", "id")) == status
    olga.run_schedule("nightly", "id")
    assert [(driver.description.owner, driver.description.submitted_by) for driver in users_world.drivers()] == [("ada", "olga")]
    assert olga.pause_schedule("nightly")["state"] == "PAUSED"
    olga.delete_schedule("nightly")
    assert not users_world.exists()


def test_a_removed_owners_submission_never_runs_for_a_namesake(users_world):
    world = users_world
    world.set_users(BOB, OLGA, removed=["ada"])
    world.at("01:30")
    assert "scheduled_date" not in world.stored_text()
    namesake = replace(ADA, secret="another secret")
    world.set_users(namesake, BOB, OLGA)
    assert world.client(namesake).schedules() == []
    assert status_of(lambda: world.operator.resume_schedule("nightly")) == 404
    assert world.at("02:00") == [] and world.drivers() == []
    assert world.deploy(user=BOB)["owner"] == "bob"


def test_a_new_generation_blocks_the_schedule_until_it_is_resumed(users_world):
    renewed = replace(ADA, secret="the next generation")
    users_world.set_users(renewed, OLGA)
    users_world.fail_over()
    assert users_world.at("02:00") == [] and "secret of its owner" in users_world.status()["reason"]
    # The client could also be a namesake, if the leader has missed the owner's removal.
    assert status_of(lambda: users_world.client(renewed).resume_schedule("nightly")) == 409
    users_world.operator.resume_schedule("nightly")
    assert users_world.at("02:00", day=2) == [time_of("02:00", 2)]


def test_a_revocation_lists_the_subjects_schedules_and_stops_none(users_world):
    assert users_world.operator.call("POST", "/revocations", {"subject": "ada"})["schedules"] == ["nightly"]
    assert users_world.at("02:00") == [TONIGHT]


def test_a_schedule_without_an_owner_runs_as_the_shared_user_while_that_user_is_enabled(world):
    world.deploy()
    world.set_users(OLGA, removed=["shared"])
    world.fail_over()
    assert world.at("02:00") == [] and world.problems() == {"schedule_blocked": True}
    world.set_users(OLGA, SHARED)
    assert world.at("02:01") == [TONIGHT]
    assert [driver.description.owner for driver in world.drivers()] == ["shared"]


def test_a_deployment_updates_an_owned_schedule_after_separate_users_are_turned_off(users_world):
    world = users_world
    world.policy = replace(world.policy, separate_users=False)
    world.worker = replace(world.worker, features=world.worker.features[:-1])
    world.changes = {"uploads": world.changes["uploads"]}
    world.fail_over()
    assert "turned off" in world.status()["reason"]
    assert not world.deploy()["created"]
    assert world.at("02:00") == [TONIGHT]
    assert len(world.client().schedules()) == 1
