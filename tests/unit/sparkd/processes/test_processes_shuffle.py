"""Cleanup of a terminated executor's unserved files, and the shuffle service that a worker starts itself."""

from __future__ import annotations

import asyncio
import dataclasses
import json
import os
import signal
import struct
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.polling import DEADLINE_S

from sparkd.config.loader import load_worker_settings
from sparkd.localcluster.spec import free_ports
from sparkd.processes import shuffle_service
from sparkd.processes.disk import shuffle_files
from sparkd.processes.disk.shuffle_files import clean_up_after_executor, parse_directories_response, remove_unserved_files
from sparkd.processes.files import Layout
from sparkd.processes.launching import java
from sparkd.processes.runs import ShimSpec
from sparkd.processes.shuffle_service import ShuffleService
from sparkd.processes.supervise import Exit
from sparkd.rpc.spark import frames
from sparkd.settings import ShuffleSettings

URL = "spark://127.0.0.1:7077"
KEPT = ("0c/shuffle_0_1_0.data", "0c/shuffle_0_1_0.index")
LEFT = ("0d/rdd_3_1", "11/temp_shuffle_8a", "11/broadcast_1")


def texts(values: Sequence[str]) -> bytes:
    return struct.pack(">i", len(values)) + b"".join(struct.pack(">i", len(value)) + value.encode() for value in values)


def answer(executor: str, paths: Sequence[str]) -> bytes:
    """Encode a LocalDirsForExecutors message as Spark 4.3 does."""
    return b"\x0b" + texts([executor]) + struct.pack(">ii", 1, len(paths)) + texts(paths)


def executor_files(root: Path) -> Path:
    home = root / "executor-1" / "blockmgr-1"
    for name in (*KEPT, *LEFT):
        (home / name).parent.mkdir(parents=True, exist_ok=True)
        (home / name).write_text("12345")
    return home


def left(home: Path) -> set[str]:
    return {str(path.relative_to(home)) for path in home.rglob("*") if path.is_file()}


@pytest.mark.parametrize(("keep_rdds", "expected", "size"), [(False, KEPT, 15), (True, (*KEPT, "0d/rdd_3_1"), 10)])
def test_only_served_files_are_kept(tmp_path: Path, keep_rdds: bool, expected: tuple[str, ...], size: int) -> None:
    home = executor_files(tmp_path)
    assert remove_unserved_files([str(home)], [home.parent], keep_rdds) == size
    assert left(home) == set(expected)


def test_cleanup_works_through_a_symlinked_scratch_directory(tmp_path: Path) -> None:
    home = executor_files(tmp_path / "disk")
    (tmp_path / "data").symlink_to(tmp_path / "disk")
    assert remove_unserved_files([str(home)], [tmp_path / "data" / "executor-1"], False) == 15
    assert left(home) == set(KEPT)


def test_cleanup_skips_directories_outside_the_scratch_space(tmp_path: Path) -> None:
    home = executor_files(tmp_path)
    (tmp_path / "mine").mkdir()
    (tmp_path / "mine" / "link").symlink_to(home)
    for path in (home, tmp_path / "mine/../executor-1/blockmgr-1", tmp_path / "mine/link", tmp_path / "mine"):
        assert remove_unserved_files([str(path)], [tmp_path / "mine"], False) == 0
    assert left(home) == {*KEPT, *LEFT}


def test_service_is_queried_for_executor_directories(tmp_path: Path) -> None:
    home = executor_files(tmp_path)
    asked = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        parser = frames.Parser()
        while (frame := parser.next_frame()) is None:
            parser.feed(await reader.read(100))
        asked.append(frame.body)
        known = frame.body.endswith(b"\0\0\0\x017")
        writer.write(
            frames.encode_response_frame(frame.request_id, answer("7", [str(home)]))
            if known
            else frames.encode_failure_frame(1, "not registered")
        )
        writer.close()

    async def history() -> None:
        server = await asyncio.start_server(serve, "127.0.0.1", 0)
        port = server.sockets[0].getsockname()[1]
        await clean_up_after_executor(port, "app-1", 8, [home.parent], False)
        assert left(home) == {*KEPT, *LEFT}
        await clean_up_after_executor(port, "app-1", 7, [home.parent], False)
        server.close()
        await clean_up_after_executor(port, "app-1", 7, [home.parent], False)  # An unreachable service must not raise an error.

    asyncio.run(history())
    assert left(home) == set(KEPT)
    assert asked[-1] == b"\x0a" + struct.pack(">i", 5) + b"app-1" + texts(["7"])


@given(st.binary(max_size=60))
def test_any_response_is_parsed_or_raises_value_error(data: bytes) -> None:
    for body in (data, b"\x0b" + data):
        try:
            assert all(isinstance(path, str) for path in parse_directories_response(body))
        except ValueError as refusal:
            assert str(refusal)


def test_service_is_started_if_absent_and_stops_with_the_worker(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    program = "import socket,sys,time\ns=socket.create_server(('127.0.0.1',int(sys.argv[1])))\nwhile 1: s.accept()[0].close()"
    free = free_ports(1)[0]
    built = {}

    def command_line(command: object, memory: int, *others: object) -> tuple[list[str], dict[str, str]]:
        built.update(command=command, memory=memory, environment=others[1])
        return [sys.executable, "-c", program, str(free)], {}

    monkeypatch.setattr(java, "build_command_line", command_line)
    monkeypatch.setattr(shuffle_service, "RESTART_DELAY_S", 0.1)
    layout = Layout(tmp_path / "work", tmp_path / "control")
    layout.create_directories()

    async def history() -> None:
        first = ShuffleService(ShuffleSettings(free, properties=(("spark.shuffle.y", "2"),)), layout)
        await first.adopt_running_service()
        environment = {"SPARK_SHUFFLE_OPTS": "-Dspark.shuffle.x=1 -Xss1m", "SPARK_DAEMON_MEMORY": "300m", "PATH": "/usr/bin:/bin"}
        await asyncio.gather(*(first.ensure_running("/spark", environment, ("/a", "/b")) for _ in range(3)))
        assert await shuffle_files.is_service_listening(free)
        await first.stop_monitoring()  # Simulate a worker restart.
        second = ShuffleService(ShuffleSettings(free), layout)
        await second.adopt_running_service()
        assert await shuffle_files.is_service_listening(free)
        os.kill(json.loads((tmp_path / "control/shuffle/1/started.json").read_text())["pid"], signal.SIGKILL)
        async with asyncio.timeout(DEADLINE_S):  # An adopted service must also be restarted, because running executors need it.
            while not (tmp_path / "control/shuffle/2/started.json").exists() or not await shuffle_files.is_service_listening(free):
                await asyncio.sleep(0.05)
        await second.stop()
        assert not await shuffle_files.is_service_listening(free)

    asyncio.run(history())
    options = built["command"].java_opts  # type: ignore[attr-defined]
    assert f"-Dspark.shuffle.service.port={free}" in options and "-Xss1m" in options and "-Dspark.shuffle.x=1" in options
    assert "-Dspark.shuffle.y=2" in options
    assert built["memory"] == 300 and built["environment"]["SPARK_LOCAL_DIRS"] == "/a,/b"  # type: ignore[index]
    assert sorted(path.name for path in (tmp_path / "control/shuffle").glob("[0-9]*")) == ["1", "2"]


async def test_service_that_is_still_starting_stops_with_the_worker(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(java, "build_command_line", lambda *_: (["/bin/sleep", "60"], {}))
    layout = Layout(tmp_path / "work", tmp_path / "control")
    layout.create_directories()
    service = ShuffleService(ShuffleSettings(free_ports(1)[0]), layout)
    starting = asyncio.create_task(service.ensure_running("/spark", {"PATH": "/usr/bin:/bin"}, ("/a",)))
    started = tmp_path / "control/shuffle/1/started.json"
    while not started.exists():
        await asyncio.sleep(0.01)
    starting.cancel()  # The executor launch is cancelled.
    await asyncio.wait({starting})
    await service.stop()
    assert json.loads((tmp_path / "control/shuffle/1/exit.json").read_text())["signal"] == 15


def test_crash_looping_service_keeps_only_its_last_run_directories(tmp_path: Path) -> None:
    layout = Layout(tmp_path / "work", tmp_path / "control")
    home = tmp_path / "control/shuffle"

    async def history() -> None:
        service = ShuffleService(ShuffleSettings(free_ports(1)[0]), layout)
        for _ in range(4):
            await service._start(ShimSpec(("/bin/true",), {}, home, 1000, 1, 1.0))
        await service.stop_monitoring()

    asyncio.run(history())
    assert sorted(path.name for path in home.glob("[0-9]*")) == ["3", "4"]


async def test_exited_service_is_not_restarted_twice(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shuffle_service, "RESTART_DELAY_S", 0.0)
    started: list[object] = []

    class Ended:
        async def wait_for_exit(self) -> Exit:
            return Exit(code=1)

    service: Any = ShuffleService(ShuffleSettings(free_ports(1)[0]), Layout(tmp_path / "work", tmp_path / "control"))

    async def start(order: object) -> None:
        started.append(order)

    service._start, service._order = start, "order"
    async with service._one_at_a_time:  # An executor launch starts the service at the same time.
        again = asyncio.create_task(service._restart_after_exit(Ended()))
        await asyncio.sleep(0.1)
        service._run = "its"
    await again
    assert started == []
    await service._restart_after_exit(Ended())
    assert started == ["order"]


def test_externally_managed_service_is_not_started(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async def never(*_: object) -> bool:
        raise AssertionError("it looks")

    monkeypatch.setattr(shuffle_service, "is_service_listening", never)
    layout = Layout(tmp_path / "work", tmp_path / "control")
    asyncio.run(ShuffleService(ShuffleSettings(7337, start=False), layout).ensure_running("/spark", {}, ()))


def test_service_receives_the_shuffle_properties_of_the_worker() -> None:
    reported = ("shuffle.service.enabled=true", "shuffle.service.index.cache.size=200m", "network.timeout=5s", "worker.timeout=30")
    text = " ".join(f"-Dspark.{option}" for option in reported)
    found = load_worker_settings([URL], {"SPARK_WORKER_OPTS": text}).shuffle
    assert found is not None and dict(found.properties) == {
        "spark.shuffle.service.enabled": "true",
        "spark.shuffle.service.index.cache.size": "200m",
        "spark.network.timeout": "5s",
    }


def test_settings_of_the_service() -> None:
    def given_as(**options: str) -> ShuffleSettings | None:
        text = " ".join(f"-Dspark.{name.replace('_', '.')}={value}" for name, value in options.items())
        found = load_worker_settings([URL], {"SPARK_WORKER_OPTS": text}).shuffle
        return found and dataclasses.replace(found, properties=())

    assert given_as() is None and given_as(shuffle_service_enabled="false") is None
    assert given_as(shuffle_service_enabled="true") == ShuffleSettings(7337, True, True, False)
    assert given_as(shuffle_service_enabled="true", shuffle_service_port="7400", storage_cleanupFilesAfterExecutorExit="false") == (
        ShuffleSettings(7400, True, False, False)
    )
    assert given_as(shuffle_service_enabled="true", sparkd_worker_startShuffleService="false", shuffle_service_port="x") == (
        ShuffleSettings(7337, False, True, False)
    )
