"""Tests of file collection: size limits, name validation and truncation reports."""

import base64
import io
import os
import subprocess
import zlib
from pathlib import Path
from typing import Any

import pytest
from ansible.errors import AnsibleActionFail
from support.drills.drill_observations import acted

from ansible_collections.spark_ha.standalone.plugins.action import drill_collect as action
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host import transfer
from ansible_collections.spark_ha.standalone.plugins.modules import drill_collect as module
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills import controller


def packed(data: bytes) -> str:
    return base64.b64encode(zlib.compress(data)).decode()


def test_file_survives_a_round_trip() -> None:
    assert b"".join(transfer.decompress_base64_in_chunks(packed(b"a\nb\0"))) == b"a\nb\0"
    assert b"".join(transfer.decompress_base64_in_chunks(packed(b""))) == b""
    data = os.urandom(3 << 20) + bytes(5 << 20)
    text, size, longer = transfer.compress_file_to_base64(io.BytesIO(data), 1 << 30)
    assert (b"".join(transfer.decompress_base64_in_chunks(text)) == data, size, longer) == (True, 8 << 20, False)
    assert max(map(len, transfer.decompress_base64_in_chunks(text))) <= transfer.PIECE_BYTES


@pytest.mark.parametrize(("limit", "kept", "longer"), [(0, 0, True), (999, 999, True), (1000, 1000, False), (1001, 1000, False)])
def test_oversized_file_is_truncated_and_flagged(limit: int, kept: int, longer: bool, tmp_path: Path) -> None:
    text, size, reported = transfer.compress_file_to_base64(io.BytesIO(b"x" * 1000), limit)
    assert (len(b"".join(transfer.decompress_base64_in_chunks(text))), size, reported) == (kept, kept, longer)
    (tmp_path / "observer.jsonl").write_bytes(b"x" * 1000)
    assert module.read_and_compress_file(str(tmp_path / "observer.jsonl"), limit) == (text, size, reported)
    (tmp_path / "link").symlink_to("observer.jsonl")
    assert module.read_and_compress_file(str(tmp_path / "link"), limit) is None


def test_a_host_cannot_fill_the_controller(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(transfer, "LIMIT_BYTES", 1000)
    assert len(b"".join(transfer.decompress_base64_in_chunks(packed(b"x" * 1000)))) == 1000
    with pytest.raises(transfer.TransferError, match="longer than 1000"):
        list(transfer.decompress_base64_in_chunks(packed(b"x" * 1001)))


@pytest.mark.parametrize("text", ["no base64!", base64.b64encode(b"no zlib").decode(), packed(b"x" * 99)[:8], "", 5])
def test_invalid_data_is_rejected(text: Any) -> None:
    with pytest.raises(transfer.TransferError, match="cannot be unpacked"):
        list(transfer.decompress_base64_in_chunks(text))


@pytest.mark.parametrize("name", ["", "../x", "a/b", ".hidden", "x" * 101, "a b"])
def test_file_name_cannot_escape_its_directory(name: str) -> None:
    with pytest.raises(transfer.TransferError):
        transfer.validate_file_name(name)


def test_file_names_from_the_role_are_valid() -> None:
    assert transfer.validate_file_name("ran-spark-82.example.org.jsonl") == "ran-spark-82.example.org.jsonl"


def collects(directory: Path, answer: dict[str, Any]) -> dict[str, Any]:
    """Run the action on a host's result, requesting the observer's file and a master's journal."""

    class Answered(action.ActionModule):
        def _execute_module(self, *_args: Any, **_more: Any) -> dict[str, Any]:
            return {"logs": {}, **answer}

    asked = {"directory": str(directory), "files": {"observer.jsonl": "/var/lib/drill/observer.jsonl"}, "units": ["spark-master.service"]}
    reported: dict[str, Any] = acted(Answered, asked, {"inventory_hostname": "c"})
    return reported


def test_requested_files_are_written_and_truncation_is_reported(tmp_path: Path) -> None:
    sent = {"files": {"observer.jsonl": packed(b"1")}, "logs": {"spark-master.service": packed(b"2")}, "truncated": ["observer.jsonl"]}
    reported = collects(tmp_path, sent)
    assert (tmp_path / "observer.jsonl").read_bytes() == b"1"
    assert (tmp_path / "logs" / "c" / "spark-master.service").read_bytes() == b"2"
    variables = {"ansible_play_hosts_all": ["b", "c"], "hostvars": {"b": {}, "c": {"__drill_collected": reported}}}
    assert controller.partially_fetched_files(variables, "__drill_collected") == ["observer.jsonl of c"]


@pytest.mark.parametrize("part", ["files", "logs"])
def test_unrequested_file_is_rejected(part: str, tmp_path: Path) -> None:
    sent = {"files": {"observer.jsonl": packed(b"1")}, part: {"ran-other.jsonl": packed(b"2")}}
    with pytest.raises(AnsibleActionFail, match=r"'ran-other.jsonl', which was not requested"):
        collects(tmp_path, sent)
    assert list(tmp_path.iterdir()) == []


def test_polling_lines_are_filtered_from_the_zookeeper_log(monkeypatch: pytest.MonkeyPatch) -> None:
    """Twenty lines per second would otherwise push the fault out of the retained log."""
    asked = b"now h zookeeper[1]: INFO [NIO-3] NIOServerCnxn: Processing srvr command from /10.0.0.1:43596\n"
    output = b"".join(b"line %d\n%s" % (number, 20 * asked) for number in range(2000))
    monkeypatch.setattr(subprocess, "run", lambda *_args, **_more: subprocess.CompletedProcess([], 0, output, b""))
    kept = module.read_unit_journal("zookeeper.service", 0.0).splitlines()
    assert kept == [b"line %d" % number for number in range(500, 2000)]
