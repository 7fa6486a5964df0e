"""A real master and a real worker follow the files of a rotation of the cluster secret without a restart."""

import asyncio
import json
from dataclasses import replace

import aiohttp.test_utils
import pytest
from support.daemons.master_harness import alive, settings, until
from support.daemons.worker_harness import settings as worker_settings
from support.daemons.worker_harness import shell, working

from sparkd.config.cluster_secret_files import ClusterSecretFiles
from sparkd.core.cluster_secrets import ACCEPTED_PREFIX, HISTORY_NAME, ClusterSecrets
from sparkd.core.revocations import fingerprint
from sparkd.core.states import MasterStatus
from sparkd.http.monitoring.health import is_ready
from sparkd.http.security import access
from sparkd.http.security.auth import Identity, worker_metrics_token
from sparkd.rpc.control import ConnectionLost, WrongSecret, connect
from sparkd.settings import RecoverySettings
from sparkd.uploads import transfer

OLD = b"the old cluster secret"
NEW = b"the new cluster secret"
BOTH = (OLD, NEW)


@pytest.fixture(autouse=True)
def quick_polls(monkeypatch):
    monkeypatch.setattr("sparkd.master.daemon.POLL_S", 0.02)
    monkeypatch.setattr("sparkd.worker.secret_fingerprints.POLL_S", 0.02)


def write(path, content):
    temporary = path.with_name("temporary")
    temporary.touch(0o600)
    temporary.write_bytes(content)
    temporary.replace(path)


def install(directory, sent, accepted=(), history=()):
    """Write a host's files. `history` lists the secrets in order, and all but the last one are retired."""
    directory.mkdir(exist_ok=True)
    write(directory / f"{ACCEPTED_PREFIX}secret", b"\n\n".join(accepted))
    write(directory / "secret", sent)
    keys = {secret: {"id": fingerprint(secret), "version": version, "end_s": 0} for version, secret in enumerate(history, 1)}
    if history:
        del keys[history[-1]]["end_s"]
        write(directory / HISTORY_NAME, json.dumps(list(keys.values())).encode())
    return directory / "secret"


async def start_master(harness, directory, sent, **files):
    file = install(directory, sent, **files)
    return await harness.master(given=replace(settings(sent), cluster_secret_file=file, recovery=RecoverySettings(state_dir=directory)))


def run_worker(directory, master, sent, accepted=()):
    given = worker_settings(directory.with_name("work"), master.address().port)
    return working(replace(given, cluster_secret=sent, cluster_secret_file=install(directory, sent, accepted)))


def stages(master):
    report = master.secret_rotation_report()
    return [report["stage"], *(worker["stage"] for worker in report["workers"])]


async def status_of(url, headers=None):
    async with aiohttp.ClientSession() as session, session.get(url, headers=headers) as response:
        return response.status


async def test_a_job_keeps_running_and_its_files_stay_available_in_every_step(harness, tmp_path):
    master = await start_master(harness, tmp_path / "master", OLD)
    await alive(master)
    async with run_worker(tmp_path / "worker", master, OLD) as worker:
        job = await master.submit(shell(f"echo $$ >> {tmp_path}/pids; while [ ! -e {tmp_path}/end ]; do sleep 0.05; done"))
        await until((tmp_path / "pids").exists, "the job")
        old_connection = await connect("127.0.0.1", master.address().port, OLD)
        steps = [
            ("master", {"sent": OLD, "accepted": BOTH}, ["ACCEPTS", "LACKS"]),
            ("worker", {"sent": OLD, "accepted": BOTH}, ["ACCEPTS", "ACCEPTS"]),
            ("master", {"sent": NEW, "accepted": BOTH}, ["SENDS", "ACCEPTS"]),
            ("worker", {"sent": NEW, "accepted": BOTH}, ["SENDS", "SENDS"]),
            ("master", {"sent": NEW, "history": BOTH}, ["COMPLETE", "SENDS"]),
            ("worker", {"sent": NEW}, ["COMPLETE", "COMPLETE"]),
        ]
        for host, files, expected in steps:
            install(tmp_path / host, **files)
            await until(lambda expected=expected: stages(master) == expected and worker.state() == "ALIVE", str(expected))
            assert await status_of(f"{master.address().rest}/sparkd/v1/drivers/{job.id}/files") == 200

        with pytest.raises(ConnectionLost):
            while True:
                await old_connection.receive()
        old_connection.abort()
        with pytest.raises(WrongSecret):
            await connect("127.0.0.1", master.address().port, OLD)
        (tmp_path / "end").touch()
        await until(lambda: master.cluster().find_driver(job.id).state == "FINISHED", "the job's end")
    assert len((tmp_path / "pids").read_text().split()) == 1


async def test_a_worker_uses_the_old_secret_for_a_master_that_missed_an_unfinished_rotation(harness, tmp_path):
    master = await start_master(harness, tmp_path / "master", OLD)
    async with run_worker(tmp_path / "worker", master, NEW, BOTH) as worker:
        await until(lambda: worker.state() == "ALIVE", "the registration")
        install(tmp_path / "worker", NEW)
        await until(lambda: "different cluster secret" in " ".join(worker.operator_warnings()), "the closed connection")


async def test_a_master_with_a_retired_secret_serves_nothing_until_that_secret_is_installed_again(harness, tmp_path):
    current = await start_master(harness, tmp_path / "current", NEW, accepted=BOTH)
    await alive(current)
    install(tmp_path / "current", NEW, history=BOTH)
    await until(lambda: current.cluster().revocations, "the retirement")
    await current.barrier()
    await current.stop()
    harness.masters.remove(current)

    # This engine cannot leave the election, like a custom engine that was written for an earlier release.
    stale = await start_master(harness, tmp_path / "stale", OLD, history=(OLD,))
    await until(lambda: "missed a rotation of the cluster secret" in stale.coordination_status().get("trouble", ""), "the objection")
    assert stale.status() is not MasterStatus.ALIVE
    assert not is_ready(stale)
    assert stale.metric_values()["recovery_records"] == 0
    install(tmp_path / "stale", OLD, history=(OLD, NEW, OLD))
    await alive(stale)


async def test_a_master_that_missed_only_the_last_step_rejects_the_old_secret(harness, tmp_path, monkeypatch):
    monkeypatch.setattr("sparkd.master.standby.PERIOD_S", 0.02)
    await alive(await start_master(harness, tmp_path / "leader", NEW, history=BOTH))
    standby = await start_master(harness, tmp_path / "standby", NEW, accepted=BOTH)
    await until(lambda: stages(standby) == ["COMPLETE"], "the retirement")
    with pytest.raises(WrongSecret):
        await connect("127.0.0.1", standby.address().port, OLD)


async def test_uploads_accept_each_secret_until_it_is_retired(harness, tmp_path):
    file = install(tmp_path / "master", OLD, BOTH)
    given = settings(OLD)
    rest = replace(given.rest, open_to_all=False, token_key=b"k" * 32)
    master = await harness.master(given=replace(given, rest=rest, cluster_secret_file=file, recovery=RecoverySettings(state_dir=tmp_path)))
    await alive(master)
    path = f"{transfer.PATH}/{'0' * 64}"

    async def is_accepted(secret):
        return await status_of(master.address().rest + path, {"Authorization": transfer.authorization_header(secret, "GET", path)}) == 404

    assert await asyncio.gather(*map(is_accepted, BOTH)) == [True, True]
    install(tmp_path / "master", NEW)
    await until(lambda: master.settings.cluster_secrets.accepted == (NEW,), "the new secret")
    assert await asyncio.gather(*map(is_accepted, BOTH)) == [False, True]


async def test_the_workers_metrics_accept_each_token_until_its_secret_is_retired():
    secrets = ClusterSecrets(OLD)
    login = access.build_worker_authenticator(secrets, lambda: True)

    async def is_accepted(secret):
        request = aiohttp.test_utils.make_mocked_request("GET", "/metrics", {"Authorization": f"Bearer {worker_metrics_token(secret)}"})
        request.transport.get_extra_info = lambda *_: None
        return isinstance(await login(request), Identity)

    secrets.replace_secrets(OLD, BOTH)
    assert await asyncio.gather(*map(is_accepted, BOTH)) == [True, True]
    secrets.replace_secrets(NEW, ())
    assert await asyncio.gather(*map(is_accepted, BOTH)) == [False, True]


@pytest.mark.parametrize(("content", "mode"), [(b"short", 0o600), (NEW, 0o644)])
def test_an_unusable_file_is_logged_once_and_changes_no_secret(tmp_path, caplog, content, mode):
    files = ClusterSecretFiles(install(tmp_path, OLD, [content]))
    (tmp_path / f"{ACCEPTED_PREFIX}secret").chmod(mode)
    assert [files.read(), files.read()] == [None, None]
    assert caplog.text.count("event=cluster_secret_not_reloaded") == 1


def test_an_accepted_secret_can_have_several_lines(tmp_path):
    wrapped = OLD + b"\n" + NEW
    assert ClusterSecretFiles(install(tmp_path, wrapped, [wrapped, NEW + b"\n"])).read() == (wrapped, [wrapped, NEW])
