"""The latchkeeper daemon records the master's latch session, and queries ZooKeeper no more often than necessary."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from latchkeeper import config, keeper, record, zk
from latchkeeper.rules import Latch
from probes import pages, proc
from probes.fourletter import Connection, parse_cons

CONS = " /10.0.0.1:{port}[1](queued=0,recved=3,sent=3,sid=0x{sid:x},lop=PING,est=1,to=6000,lcxid=0x1,lzxid=0x2,lresp=1,llat=0)\n"
OWN = Latch("_c_1-latch-0000000004", owner=0x111, czxid=7, version=0)
OTHER = Latch("_c_2-latch-0000000003", owner=0x222, czxid=6, version=0)


class Harness:
    """Fake sockets, latches and web UI for the daemon. The test process acts as the master."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, directory: Path) -> None:
        self.sockets = [proc.Socket("10.0.0.1", 40000, "10.0.0.9", 2181, 1)]
        self.latches = [OTHER, OWN]
        self.cons = {"10.0.0.9": CONS.format(port=40000, sid=0x111) + CONS.format(port=40001, sid=0x222)}
        self.asked = 0
        (directory / "pid").write_text(f"{os.getpid()}\n")
        self.config = config.Config(
            recovery_mode="ZOOKEEPER",
            page="h1:8080",
            zookeeper="h1:2181",
            record=str(directory / "master.json"),
            pid_file=str(directory / "pid"),
        )
        monkeypatch.setattr(proc, "connections_to_ports", lambda pid, ports: self.sockets)
        monkeypatch.setattr(zk, "list_client_connections", self.clients)
        monkeypatch.setattr(keeper.Keeper, "list_latches", lambda _: self.latches)
        monkeypatch.setattr(pages, "read_master", self.page)
        self.url = "spark://h1:7077"

    def clients(self, servers: list[tuple[str, int]]) -> dict[tuple[str, int], list[Connection]]:
        self.asked += 1
        return {server: parse_cons(self.cons[server[0]]) for server in servers}

    def page(self, endpoint: str, timeout_s: float) -> pages.MasterPage:
        if not self.url:
            raise pages.PageError("not yet")
        return pages.MasterPage(self.url, "ALIVE", (), 0, 0, 0, 0, (), (), (), ())


@pytest.fixture
def harness(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Harness:
    return Harness(monkeypatch, tmp_path)


def test_the_latch_is_recorded_and_cons_is_not_repeated(harness: Harness) -> None:
    subject = keeper.Keeper(harness.config)
    assert subject.poll_and_record_latch() == keeper.CHECK_S
    held = record.load(harness.config.record)
    assert held is not None
    assert (held.pid, held.session, held.node, held.czxid, held.url) == (os.getpid(), 0x111, OWN.name, 7, "spark://h1:7077")
    for _ in range(3):
        assert subject.poll_and_record_latch() == keeper.CHECK_S
    assert harness.asked == 1
    # A restarted daemon loads the record, but verifies it with a full lookup.
    assert keeper.Keeper(harness.config).poll_and_record_latch() == keeper.CHECK_S
    assert harness.asked == 2


def test_a_new_session_is_recorded(harness: Harness) -> None:
    subject = keeper.Keeper(harness.config)
    subject.poll_and_record_latch()
    harness.sockets = [proc.Socket("10.0.0.1", 40007, "10.0.0.9", 2181, 2)]
    harness.cons["10.0.0.9"] = CONS.format(port=40007, sid=0x333)
    harness.latches = [Latch("_c_3-latch-0000000005", owner=0x333, czxid=9, version=0)]
    subject.poll_and_record_latch()
    held = record.load(harness.config.record)
    assert held is not None
    assert held.session == 0x333


def test_a_connection_with_the_same_address_on_another_server_is_ignored(harness: Harness) -> None:
    """Two hosts that reach their local servers over loopback may both connect from 127.0.0.1:40000."""
    loopback = CONS.replace("10.0.0.1", "127.0.0.1")
    harness.cons = {"127.0.1.1": loopback.format(port=40000, sid=0x111), "10.0.0.8": loopback.format(port=40000, sid=0x222)}
    newer = Latch("_c_2-latch-0000000005", owner=0x222, czxid=8, version=0)
    harness.latches = [OWN, newer]
    harness.sockets = [proc.Socket("127.0.0.1", 40000, "127.0.1.1", 2181, 1), proc.Socket("10.0.0.1", 40003, "10.0.0.8", 2181, 2)]
    keeper.Keeper(harness.config).poll_and_record_latch()
    held = record.load(harness.config.record)
    assert held is not None
    assert held.session == 0x111


def test_a_recreated_latch_on_the_same_connection_is_recorded(harness: Harness) -> None:
    subject = keeper.Keeper(harness.config)
    subject.poll_and_record_latch()
    harness.latches = [OTHER, Latch("_c_1-latch-0000000009", owner=0x111, czxid=12, version=0)]
    subject.poll_and_record_latch()
    held = record.load(harness.config.record)
    assert held is not None
    assert held.node.endswith("0009")


def test_polling_is_frequent_until_a_session_is_found(harness: Harness) -> None:
    subject = keeper.Keeper(harness.config)
    harness.sockets = []
    assert subject.poll_and_record_latch() == keeper.SOON_S
    harness.sockets = [proc.Socket("10.0.0.1", 50000, "10.0.0.9", 2181, 1)]
    assert subject.poll_and_record_latch() == keeper.SOON_S, "connected, but under an address that no server lists"
    assert record.load(harness.config.record) is None
    Path(harness.config.pid_file).unlink()
    subject.pid = 0
    assert subject.poll_and_record_latch() == keeper.IDLE_S


def test_the_record_of_a_dead_process_stays_for_the_fence(harness: Harness) -> None:
    subject = keeper.Keeper(harness.config)
    subject.poll_and_record_latch()
    before = Path(harness.config.record).read_bytes()
    Path(harness.config.pid_file).write_text("0\n")
    subject.pid = 2**22 + 5
    assert subject.poll_and_record_latch() == keeper.IDLE_S
    assert Path(harness.config.record).read_bytes() == before


def test_the_master_url_is_added_when_it_becomes_available(harness: Harness) -> None:
    harness.url = ""
    subject = keeper.Keeper(harness.config)
    subject.poll_and_record_latch()
    harness.url = "spark://h1:7077"
    subject.poll_and_record_latch()
    held = record.load(harness.config.record)
    assert held is not None
    assert held.url == "spark://h1:7077"


@pytest.mark.parametrize("text", ["", "x", "-5", "12 13", "9" * 40])
def test_an_invalid_pid_file_matches_no_process(tmp_path: Path, text: str) -> None:
    (tmp_path / "pid").write_text(text)
    assert proc.read_stat(keeper.read_master_pid(str(tmp_path / "pid"))) is None
