"""The state stores, worker directories and backups that earlier releases wrote still open. See fixtures/stored/README.md."""

import json
import os
import re
import socket
from collections.abc import Iterable
from datetime import UTC, datetime
from pathlib import Path

import pytest
from support.daemons import worker_harness
from support.daemons.async_polling import until
from support.daemons.coordination_suite import Master
from support.memory_zookeeper import MemoryZooKeeper
from support.project import require_controller_python

from sparkd.coordination import backup, backup_io
from sparkd.coordination.filesystem.engine import FilesystemEngine
from sparkd.coordination.zookeeper.engine import ZookeeperEngine
from sparkd.core.entities import Driver
from sparkd.core.recovery import recover_cluster_state
from sparkd.core.schedule_records import Schedule
from sparkd.core.values import Now, Policy, ProcessRef, StoredRecord
from sparkd.http import saved_logs
from sparkd.settings import RecoverySettings

STORED = Path(__file__).resolve().parent / "fixtures" / "stored"


def each_fixture(name: str) -> pytest.MarkDecorator:
    """Run a test with each release's fixture of this name."""
    return pytest.mark.parametrize("fixture", sorted(STORED.glob(f"*/{name}.json")), ids=lambda path: path.parent.name)


def release_of(fixture: Path) -> tuple[int, ...]:
    return tuple(map(int, fixture.parent.name.split(".")))


def read_fixture(fixture: Path) -> dict[str, str]:
    """Return the text of each file or znode, by path."""
    return {path: "\n".join(lines) for path, lines in json.loads(fixture.read_text()).items()}


def write_files(directory: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text, encoding="utf-8")


def relocate(text: str, directory: Path) -> str:
    """Move the paths of the recorded worker into a directory."""
    return re.sub(r"/tmp/stored-data/cluster/worker-1|/tmp(?=/job-)", str(directory), text)


async def load_as_leader(engine: FilesystemEngine | ZookeeperEngine) -> tuple[str, tuple[StoredRecord, ...]]:
    """Become the leader of a store, and return its cluster id and its records."""
    master = Master("a")
    master.engine = engine
    await engine.start(master.address, master)
    try:
        epoch = await master.wait_for("elected")
        loaded = await engine.load()
    finally:
        await engine.close()
    assert not loaded.set_aside
    return epoch.cluster_id, loaded.records


def check_cluster(records: Iterable[StoredRecord], fixture: Path) -> None:
    """Check that a master recovers everything that scripts/record-stored-data submits."""
    state = recover_cluster_state(Policy(), records, Now(wall_ms=1_800_000_000_000, boot_s=1000.0))
    assert not state.unreadable
    drivers = sorted([*state.completed_drivers.values(), *state.drivers.values()], key=lambda driver: driver.number)
    direct_drivers = [driver for driver in drivers if not driver.description.is_started_by_schedule]
    schedule_drivers = [driver for driver in drivers if driver.description.is_started_by_schedule]
    assert [(driver.description.name, driver.state.value, driver.exit_code, driver.request_id) for driver in direct_drivers] == [
        ("finished", "FINISHED", 0, "request-finished"),
        ("failed", "FAILED", 3, "request-failed"),
        ("running", "RUNNING", None, "request-running"),
        ("unreported", "RUNNING", None, "request-unreported"),
        ("queued", "SUBMITTED", None, "request-queued"),
    ]
    has_backfill = release_of(fixture) >= (0, 8)
    assert len(state.driver_queue) == (2 if has_backfill else 1)
    assert state.numbers.drivers == (7 if has_backfill else 5)

    (worker,) = state.workers.values()
    assert (worker.info.host, worker.info.cores, worker.info.memory_mb) == ("127.0.0.1", 2, 2048)

    running = drivers[2]
    assert running.worker_id == worker.info.id
    assert running.description.argv == ("/bin/sh", "-c", "echo $GREETING; exec sleep 600")
    assert running.description.environment == {"GREETING": "grüezi"}
    assert (running.description.cores, running.description.memory_mb, running.description.supervise) == (1, 64, True)

    schedules = {each.name: each for each in state.schedules.values()}
    if release_of(fixture) >= (0, 7):
        yearly = schedules.pop("yearly")
        assert (yearly.cron, yearly.time_zone, yearly.submission["argv"]) == ("0 2 1 7 *", "Europe/Berlin", ["/bin/sh", "-c", "true"])
    if has_backfill:
        check_backfill_and_notification(schedules.pop("repaired"), schedule_drivers)
    else:
        assert not schedule_drivers
    assert not schedules


def check_backfill_and_notification(schedule: Schedule, drivers: list[Driver]) -> None:
    """Check a schedule with a killed run, that run's unsent notification, and a backfill whose first run has a queued driver."""

    def occurrence_s(year: int) -> int:
        return int(datetime(year, 7, 1, 2, tzinfo=UTC).timestamp())

    killed, queued = drivers
    assert (killed.state.value, killed.description.argv[-1]) == ("KILLED", "echo 20200630")
    assert (queued.state.value, queued.description.argv[2:]) == ("SUBMITTED", ("echo 20210630", "--stages", "report"))
    assert schedule.submission["argv"][-1] == "echo {scheduled_date-1:%Y%m%d}"
    assert [(result.scheduled_s, result.state, result.driver_id) for result in schedule.results] == [
        (occurrence_s(2020), "KILLED", killed.id),
        (occurrence_s(2021), "", queued.id),
    ]
    assert (schedule.notify, schedule.outbox) == ("team", schedule.results[:1])

    (backfill,) = schedule.backfills
    assert backfill.times_s == (occurrence_s(2022), occurrence_s(2023))
    assert (backfill.started, backfill.arguments) == (1, ("--stages", "report"))


@each_fixture("filesystem")
async def test_a_recovery_directory_opens(fixture: Path, tmp_path: Path) -> None:
    files = read_fixture(fixture)
    write_files(tmp_path, files)
    os.utime(tmp_path / "leader", (0, 0))  # A master would watch a recent file for the heartbeats of another leader.
    cluster_id, records = await load_as_leader(FilesystemEngine(RecoverySettings(mode="FILESYSTEM", directory=tmp_path)))
    assert cluster_id == json.loads(files["cluster"])["cluster_id"]
    check_cluster(records, fixture)
    saved_stderr = [saved_logs.read_log_slice(path, "stderr", 0, 1000).text for path in tmp_path.glob("uploads/*")]
    assert saved_stderr == ([b"error\n"] if release_of(fixture) >= (0, 4) else [])


@each_fixture("zookeeper")
async def test_a_store_in_zookeeper_opens(fixture: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    zookeeper = MemoryZooKeeper()
    zookeeper.install(monkeypatch)
    znodes = read_fixture(fixture)
    for path, text in znodes.items():
        zookeeper.create(path, text.encode())
    settings = RecoverySettings(mode="ZOOKEEPER", zookeeper_url="memory:2181", zookeeper_dir="/spark", state_dir=tmp_path)
    cluster_id, records = await load_as_leader(ZookeeperEngine(settings))
    assert cluster_id == json.loads(znodes["/spark/cluster"])["cluster_id"]
    check_cluster(records, fixture)


@each_fixture("backup")
def test_a_backup_has_its_secrets(fixture: Path) -> None:
    require_controller_python()
    from ansible_collections.spark_ha.standalone.plugins.plugin_utils.backup import file as backup_file

    saved, _ = backup_file.parse_and_verify_backup(read_fixture(fixture)["backup.json"])
    names = ["cluster", "rest", "zookeeper"]
    if release_of(fixture) >= (0, 2):
        names += ["spark", "admin", "web_ca", "zookeeper_ca"]
    if release_of(fixture) >= (0, 3):
        names += ["registry"]
    assert saved.cluster == "example"
    assert saved.secrets == {name: f"example-{name}" for name in names}


@each_fixture("backup")
async def test_the_records_of_a_backup_are_restored(fixture: Path, tmp_path: Path) -> None:
    """The field `records` is the unchanged output of `sparkd records export`."""
    require_controller_python()
    from ansible_collections.spark_ha.standalone.plugins.plugin_utils.backup import file as backup_file

    exported = backup.decode(backup_file.decode(read_fixture(fixture)["backup.json"]).records.encode())
    settings = RecoverySettings(mode="FILESYSTEM", directory=tmp_path)
    backup_io.restore_backup_to_store(settings, exported, untouched=True)
    cluster_id, records = await load_as_leader(FilesystemEngine(settings))
    assert cluster_id == exported.cluster_id
    check_cluster(records, fixture)


@each_fixture("worker")
async def test_a_worker_continues_after_a_reboot(fixture: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    files = read_fixture(fixture)
    # The worker must create and delete files only below tmp_path.
    write_files(tmp_path, {name: relocate(text, tmp_path) for name, text in files.items()})
    monkeypatch.setattr(socket, "gethostname", lambda: "example")  # Under another name, the worker would discard its state as a clone's.
    state = json.loads(next(text for name, text in files.items() if name.endswith("/state.json")))
    owners = sorted(path.name for path in tmp_path.glob("work/driver-*"))
    finished, failed, running, unreported = (ProcessRef("driver", owner, 1) for owner in owners)

    master = await worker_harness.Master(state["epoch"]["cluster_id"], number=2).start()
    try:
        async with worker_harness.working(worker_harness.settings(tmp_path / "work", master.port)) as worker:

            def log(ref: ProcessRef, name: str) -> str:
                return worker.read_log(ref.owner, ref.number, name, 0, 1000).text.decode()

            assert (await master.registered()).worker.id == state["worker_id"]
            assert (await master.report("FAILED", unreported)).exit_code == 4
            reports = [worker._pool.latest_report(ref) for ref in (finished, failed)]
            assert [(report.state, report.exit_code) for report in reports] == [("FINISHED", 0), ("FAILED", 3)]
            assert (log(finished, "stdout"), log(failed, "stderr")) == ("result\n", "error\n")
            await until(lambda: log(running, "stdout") == "grüezi\ngrüezi\n", "the supervised driver runs again")
    finally:
        await master.stop()
