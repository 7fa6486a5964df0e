"""Tests of observer.py, which polls the masters and ZooKeeper servers."""

import json
import threading
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import observer
import pytest
from drill_pages import Log, Pages, Watch, read_json_lines
from support.drills.drill_servers import http, lines, tcp

from ansible_collections.spark_ha.standalone.plugins.module_utils.observations import parse_poll_history

PAGE = {
    "status": "ALIVE",
    "aliveworkers": 2,
    "cores": 8,
    "coresused": 1,
    "memoryused": 512,
    "activeapps": [{"id": "app-1"}],
    "activedrivers": [{"id": "driver-1"}],
}
SRVR = b"Zookeeper version: 3.9.5\nReceived: 5\nZxid: 0x100000005\nMode: follower\nNode count: 6\n"


def page(**more: Any) -> bytes:
    return json.dumps({**PAGE, **more}).encode()


def watch(out: Path, targets: list[str], looks: int) -> float:
    """Poll at 50 Hz until every target has enough samples. Return the most samples that are possible in the elapsed time."""
    stop = threading.Event()
    given = [*targets, f"--out={out}", "--interval-ms=20", "--seconds=60"]
    watching = threading.Thread(target=observer.main, args=(given, stop))
    begin = time.monotonic()
    watching.start()
    try:
        while watching.is_alive():
            asked = Counter(line.get("name") for line in read_json_lines(str(out)))
            if all(asked[target.split("=")[1]] >= looks for target in targets):
                break
            time.sleep(0.02)
    finally:
        stop.set()
        watching.join()
    return 1 + (time.monotonic() - begin) / 0.02


def test_all_targets_are_polled_and_timeouts_are_recorded(tmp_path: Path) -> None:
    out = tmp_path / "observer.jsonl"
    with http(lambda *_: (200, page())) as port, tcp(lambda asked: SRVR if asked == b"srvr" else b"?") as server:
        targets = [f"--master=a=127.0.0.1:{port}", "--master=b=127.0.0.1:9", f"--server=z=127.0.0.1:{server}", "--server=y=127.0.0.1:9"]
        most = watch(out, targets, 20)
    history = parse_poll_history(out.read_text().splitlines(), ["a", "b"])
    assert 20 <= len(history.samples["a"]) <= most
    assert {sample.status for sample in history.samples["a"]} == {"ALIVE"}
    assert history.samples["a"][0].apps == {"app-1"}
    assert {sample.status for sample in history.samples["b"]} == {None}
    first = next(line for line in lines(out, "master") if line["name"] == "a")
    assert (first["workers_cores"], first["drivers"], "epoch" in first) == (8, 1, False)
    servers = lines(out, "server")
    assert {(line["mode"], line["zxid"]) for line in servers if line["name"] == "z"} == {("follower", "0x100000005")}
    assert {line["mode"] for line in servers if line["name"] == "y"} == {None}
    assert 20 <= sum(line["name"] == "z" for line in servers) <= most
    assert all(line["begin"] <= line["end"] for line in servers)
    assert lines(out)[0]["kind"] == "start" and lines(out)[-1]["kind"] == "end"


def test_cpu_pressure_is_recorded_if_available(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    waited = iter([1.0, 1.5, None])
    monkeypatch.setattr(observer, "read_cpu_wait_s", lambda: next(waited))
    stop = threading.Event()
    monkeypatch.setattr(stop, "wait", lambda _: False)
    with (tmp_path / "log").open("w") as file:
        observer.record_cpu_pressure(Log(file), stop)
    assert [line["waited_s"] for line in lines(tmp_path / "log")] == [1.0, 1.5]


def test_drills_follow_a_driver_that_the_summary_omits() -> None:
    responses = {
        "/json/?summary=true": page(activedriverscount=100_000, completeddrivers=[], workers=[]),
        "/json/lookup/drivers?ids=driver-9": json.dumps(
            {"status": "ALIVE", "drivers": [{"id": "driver-9", "state": "SUBMITTED"}]}
        ).encode(),
    }
    with http(lambda _, path, __: (200, responses[path]) if path in responses else (503, b"")) as port:
        assert observer.query_master("127.0.0.1", port).get("drivers") == 100_000
        assert Watch(Pages({"a": ("127.0.0.1", port)}), ["driver-9"], new_ids=False).poll_state_changes() == [("driver-9", "SUBMITTED")]


def test_observer_exits_after_its_lifetime(tmp_path: Path) -> None:
    observer.main(["--master=a=127.0.0.1:9", f"--out={tmp_path}/out", "--seconds=0.1"], threading.Event())
    assert lines(tmp_path / "out")[-1]["kind"] == "end"


def test_server_that_is_not_serving_has_no_mode() -> None:
    with tcp(lambda _: b"This ZooKeeper instance is not currently serving requests\n") as port:
        output = observer.query_zookeeper_server("127.0.0.1", port)
    assert output["mode"] is None and "not currently serving" in output["error"]
    with tcp(lambda _: b"") as port:
        assert observer.query_zookeeper_server("127.0.0.1", port) == {"mode": None, "zxid": None, "error": "empty response"}


def test_leader_is_queried_for_its_epoch() -> None:
    asked: list[str] = []
    healthy: dict[str, Any] = {"status": "ALIVE", "epoch": 7}

    def reply(_: str, path: str, __: bytes) -> tuple[int, bytes]:
        asked.append(path)
        return 200, json.dumps(healthy).encode() if path == "/livez" else page(status=state)

    with http(reply) as port:
        state = "ALIVE"
        assert observer.query_master("127.0.0.1", port, epochs=True)["epoch"] == 7
        assert "epoch" not in observer.query_master("127.0.0.1", port)
        # The master may lose leadership between the two requests.
        healthy["status"] = "STANDBY"
        assert observer.query_master("127.0.0.1", port, epochs=True)["epoch"] is None
        state, asked[:] = "STANDBY", []
        assert observer.query_master("127.0.0.1", port, epochs=True)["epoch"] is None
        assert asked == ["/json/?summary=true"]


@pytest.mark.parametrize("output", [(500, b"{}"), (200, b"no JSON"), (200, b"{}"), (200, b"[]"), None])
def test_invalid_response_has_no_status(output: tuple[int, bytes] | None) -> None:
    with http(lambda *_: output) as port:
        answer = observer.query_master("127.0.0.1", port)
    assert answer["status"] is None and answer["error"]


def test_reads_are_bounded_in_size_and_time(monkeypatch: pytest.MonkeyPatch) -> None:
    with tcp(lambda _: b"x" * 200_000) as port:
        assert "more than" in observer.query_zookeeper_server("127.0.0.1", port)["error"]
    monkeypatch.setattr(observer, "WHOLE_S", 0.2)
    # The socket timeout is not under test here.
    monkeypatch.setattr(observer, "TIMEOUT_S", 60.0)

    def trickle(_: bytes) -> Iterator[bytes]:
        """Send data until the client disconnects, so that a client without a limit would never return."""
        while True:
            yield b"x"
            time.sleep(0.01)

    with tcp(trickle) as port:
        assert "incomplete response" in observer.query_master("127.0.0.1", port)["error"]


def test_targets() -> None:
    assert observer.parse_named_endpoint("a=h:1") == ("a", "h", 1)
    assert observer.parse_named_endpoint("a=[::1]:1") == ("a", "::1", 1)
    for wrong in ("h:1", "a=h", "a=:1"):
        with pytest.raises(ValueError):
            observer.parse_named_endpoint(wrong)
