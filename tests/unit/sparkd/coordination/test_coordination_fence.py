"""Fencing with a fake ZooKeeper: `sparkd fence`, the fence process, the latch record, and the standby's probe."""

import contextlib
import os
import signal
import socket
import subprocess
import sys
from dataclasses import replace
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from scripted_zookeeper import SESSION, Server, usual
from support.certificates import Authority
from support.daemons.leading_engine import ZOOKEEPER, leading
from support.memory_zookeeper import MemoryZooKeeper
from support.polling import until

from sparkd import cli, fence
from sparkd.coordination.api import MasterAddress
from sparkd.coordination.zookeeper import client, engine, latch_record
from sparkd.coordination.zookeeper.minimal_client import _AUTH, _DELETE
from sparkd.settings import TlsFiles

#: The command `sparkd master --fence` with a daemon that only waits.
MASTER = """
import sys, types
from sparkd import fence
from sparkd.commands import daemons
from sparkd.master import fence_process
fence_process.LIMIT_S = fence.GRACE_S = 30
sys.modules["sparkd.master.run"] = types.SimpleNamespace(run_master=lambda _: input("started\\n"))
daemons.run_master_command(["-h", "127.0.0.1", "--fence"])
"""


@pytest.fixture
def host(tmp_path):
    """A server, a secret file, and a function that writes the latch record of a process."""
    record, secret = tmp_path / "latch.json", tmp_path / "secret"
    secret.touch(0o600)
    secret.write_text("s" * 32)

    def save(pid, **changes):
        identity = {"pid": pid, "start": latch_record.read_process_start_ticks(pid), "boot": latch_record.read_boot_id()} | changes
        latch_record.save(record, latch_record.LatchRecord(session=SESSION, latch="/a-latch-1", zookeeper=address, **identity))

    with contextlib.closing(Server(usual)) as server:
        address = f"127.0.0.1:{server.port}"
        yield SimpleNamespace(requests=server.asked, address=address, record=record, secret=secret, save=save)


@pytest.mark.parametrize(
    ("changes", "expected"),
    [({}, set()), ({"start": 1, "boot": "earlier"}, set()), ({"start": 1}, {_AUTH, _DELETE})],
    ids=["running", "another_boot", "pid_reused"],
)
def test_command_deletes_only_the_latch_of_a_dead_master_of_this_boot(host, monkeypatch, changes, expected):
    monkeypatch.setattr(fence, "GRACE_S", 0.0)
    monkeypatch.setattr(fence, "delete_latch_and_log_result", partial(fence.delete_latch_and_log_result, limit_s=30))
    host.save(os.getpid(), **changes)
    assert cli.run(["fence", str(host.record), "--secret-file", str(host.secret)]) == 0
    assert set(host.requests) & {_AUTH, _DELETE} == expected


def test_fence_process_outlives_the_signals_to_its_unit_and_deletes_the_latch(host, tmp_path):
    (tmp_path / "spark-defaults.conf").write_text(f"""
        spark.deploy.recoveryMode ZOOKEEPER
        spark.deploy.zookeeper.url {host.address}
        spark.sparkd.latchRecord {host.record}
        spark.sparkd.secretFile {host.secret}
        spark.sparkd.zookeeper.secretFile {host.secret}
    """)
    environment = {"SPARK_CONF_DIR": str(tmp_path), "HOME": str(tmp_path), "PYTHONPATH": str(Path(fence.__file__).parents[1])}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", MASTER], env=environment, process_group=0, **pipes) as master:
        try:
            assert master.stdout.readline() == b"started\n"
            (helper,) = Path(f"/proc/{master.pid}/task/{master.pid}/children").read_text().split()
            until(lambda: "(sleeping)" in Path(f"/proc/{helper}/status").read_text())
            host.save(master.pid)
            for number in (signal.SIGTERM, signal.SIGABRT):  # systemd sends these for a stop and for a watchdog timeout.
                os.kill(int(helper), number)
            master.kill()
            until(lambda: latch_record.read_process_start_ticks(int(helper)) is None)
        finally:
            os.killpg(master.pid, signal.SIGKILL)
    assert {_AUTH, _DELETE} <= set(host.requests)
    assert not host.record.exists()


async def test_master_connects_with_its_credentials_and_records_its_latch_for_the_fence(tmp_path, monkeypatch):
    zookeeper, ca = MemoryZooKeeper(), Authority(tmp_path)
    zookeeper.install(monkeypatch)
    monkeypatch.setattr(client, "Client", Mock(wraps=client.Client))
    tls = TlsFiles(ca.file, ca.issue("master"))
    settings = replace(ZOOKEEPER, zookeeper_secret="s", zookeeper_tls=tls, latch_record=tmp_path / "latch.json")
    async with leading(engine.ZookeeperEngine(settings)):
        record = latch_record.load(settings.latch_record)
        assert zookeeper.nodes[record.latch].ephemeralOwner == record.session
    assert (record.pid, record.start) == (os.getpid(), latch_record.read_process_start_ticks(os.getpid()))
    assert (record.zookeeper, record.tls) == (settings.zookeeper_url, (tls.ca_file, tls.key_file))
    *_, secret, context = client.Client.call_args.args
    assert (secret, context.check_hostname, len(context.get_ca_certs())) == ("s", True, 1)


async def test_standby_probes_whether_the_leaders_port_is_open():
    with socket.socket() as port:
        port.bind(("127.0.0.1", 0))
        leader = MasterAddress(*port.getsockname())
        assert not await engine._accepts_tcp_connections(leader, 30)
        port.listen()
        assert await engine._accepts_tcp_connections(leader, 30)
