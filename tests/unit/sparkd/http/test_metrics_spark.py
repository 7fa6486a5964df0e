"""Tests the Spark-compatible metrics: /json/FIELD, Dropwizard JSON, and the sinks in metrics.properties."""

from __future__ import annotations

import asyncio
import json
import logging
import re
import socket
import threading
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import pytest
from support.daemons.async_polling import until
from support.daemons.http_fakes import WORKER, FakeMaster, FakeWorker, master_settings, serving
from support.polling import DEADLINE_S

from sparkd.config.loader import load_master_settings, load_worker_settings
from sparkd.config.metrics import read_sinks
from sparkd.config.sources import read_daemon_config
from sparkd.core.events import RegisterApplication, WorkerRegistered
from sparkd.core.states import MasterStatus
from sparkd.core.values import ApplicationDescription
from sparkd.http.monitoring import metrics_push as metrics_sinks
from sparkd.settings import Sink


def busy() -> FakeMaster:
    daemon = FakeMaster()
    daemon.handle(WorkerRegistered(WORKER))
    daemon.handle(RegisterApplication(1, ApplicationDescription("a shell", address="h:1")))
    return daemon


async def test_one_field_of_the_state() -> None:
    daemon = busy()
    async with serving(daemon) as client:
        whole = (await client.web("/json/")).json
        assert len(whole) == 14
        for name, value in whole.items():
            for path in (f"/json/{name}", f"/json/{name}/"):
                assert (await client.web(path)).json == {name: value}
        assert (await client.web("/json/nosuch")).json == {"nosuch": ""}
        assert "coresutilization" in (await client.web("/json/clusterutilization")).json
        daemon.reported_status = MasterStatus.STANDBY
        assert (await client.web("/json/aliveworkers")).json == {"aliveworkers": 0}


async def test_master_gauges() -> None:
    daemon = busy()
    async with serving(daemon) as client:
        for path in ("/metrics/master/json", "/metrics/master/json/"):
            found = (await client.web(path)).json
            assert found["gauges"] == {f"master.{name}": {"value": 1} for name in ("aliveWorkers", "apps", "workers")} | {
                "master.waitingApps": {"value": found["gauges"]["master.waitingApps"]["value"]}
            }
            assert set(found) == {"version", "gauges", "counters", "histograms", "meters", "timers"}
        applications = (await client.web("/metrics/applications/json")).json["gauges"]
        assert [re.sub(r"\.\d{13}\.", ".T.", name) for name in applications] == [
            f"application.a shell.T.{name}" for name in ("cores", "runtime_ms", "status")
        ]
        for path in ("/metrics/master/prometheus", "/metrics/applications/prometheus/"):
            assert b"metrics_master_aliveWorkers_Value 1.0" in (await client.web(path)).body
        daemon.reported_status = MasterStatus.STANDBY
        assert (await client.web("/metrics/applications/json")).json["gauges"] == {}


async def test_worker_gauges() -> None:
    async with serving(FakeWorker()) as client:
        gauges = (await client.web("/metrics/json")).json["gauges"]
        assert set(gauges) == {f"worker.{name}" for name in ("coresFree", "coresUsed", "executors", "memFree_MB", "memUsed_MB")}
        assert b"metrics_worker_coresFree_Value" in (await client.web("/metrics/prometheus")).body
        assert (await client.web("/json/cores")).json == (await client.web("/json/")).json


# --- metrics.properties


def configured(tmp_path: Path, text: str, environ: Mapping[str, str] | None = None) -> tuple[tuple[Sink, ...], list[str]]:
    (tmp_path / "metrics.properties").write_text(text)
    found = read_daemon_config("master", [], {"SPARK_CONF_DIR": str(tmp_path), "PATH": "/usr/bin:/bin", **(environ or {})})
    return read_sinks(found), found.notes


def test_typical_sink_configuration_is_parsed(tmp_path: Path) -> None:
    sinks, notes = configured(
        tmp_path,
        """
        *.sink.graphite.class=org.apache.spark.metrics.sink.GraphiteSink
        *.sink.graphite.host=graphite
        *.sink.graphite.port=2003
        *.sink.graphite.period=1
        *.sink.graphite.unit=minutes
        applications.sink.graphite.prefix=apps
        master.sink.csv.class=org.apache.spark.metrics.sink.CsvSink
        master.sink.csv.directory=/var/figures
        worker.sink.console.class=org.apache.spark.metrics.sink.ConsoleSink
        driver.source.jvm.class=org.apache.spark.metrics.source.JvmSource
        master.sink.prometheusServlet.class=org.apache.spark.metrics.sink.PrometheusServlet
        master.sink.prometheusServlet.path=/figures
        """,
    )
    assert notes == []
    assert [(sink.instance, sink.kind, sink.period_s, sink.prefix) for sink in sinks] == [
        ("master", "graphite", 60.0, ""),
        ("master", "csv", 10.0, ""),
        ("master", "prometheus", 10.0, ""),
        ("applications", "graphite", 60.0, "apps"),
    ]
    assert (sinks[1].directory, sinks[2].path) == (Path("/var/figures"), "/figures")


def test_spark_properties_override_the_metrics_file(tmp_path: Path) -> None:
    given = {"SPARK_MASTER_OPTS": "-Dspark.metrics.conf.*.sink.statsd.host=127.0.0.9 -Dspark.metrics.namespace=x"}
    sinks, notes = configured(tmp_path, "master.sink.statsd.class=org.apache.spark.metrics.sink.StatsdSink\n", given)
    assert (notes, [(sink.host, sink.port) for sink in sinks]) == ([], [("127.0.0.9", 8125)])


@pytest.mark.parametrize(
    ("text", "reported"),
    [
        ("class=org.apache.spark.metrics.sink.JmxSink", "not supported, because JMX needs a JVM; /metrics serves the same metrics"),
        ("class=com.example.Mine", "'com.example.Mine' is a Java class"),
        ("period=5", "no class is set"),
        ("class=org.apache.spark.metrics.sink.GraphiteSink", "needs a host and a port"),
        ("class=org.apache.spark.metrics.sink.CsvSink\nmaster.sink.x.period=often", "period 'often'"),
        ("class=org.apache.spark.metrics.sink.CsvSink\nmaster.sink.x.period=0", "must be at least 1 s"),
        ("class=org.apache.spark.metrics.sink.StatsdSink\nmaster.sink.x.port=many", "port 'many'"),
        ("class=org.apache.spark.metrics.sink.GraphiteSink\nmaster.sink.x.regex=(", "regex '('"),
        ("class=org.apache.spark.metrics.sink.PrometheusServlet\nmaster.sink.x.path=a b", "path 'a b'"),
    ],
)
def test_unsupported_sink_is_skipped_with_a_note(tmp_path: Path, text: str, reported: str) -> None:
    sinks, notes = configured(tmp_path, f"master.sink.x.{text}\n")
    assert sinks == ()
    assert len(notes) == 1
    assert notes[0].startswith(f"master.sink.x of {tmp_path}/metrics.properties: ")
    assert reported in notes[0]


def test_unreadable_metrics_file_is_reported(tmp_path: Path) -> None:
    environ = {"SPARK_WORKER_OPTS": f"-Dspark.metrics.conf={tmp_path}/none", "PATH": "/usr/bin:/bin"}
    found = read_daemon_config("worker", ["spark://127.0.0.1:7077"], environ)
    assert read_sinks(found) == ()
    assert "none cannot be read: No such file" in found.notes[0]
    assert load_worker_settings(["spark://127.0.0.1:7077"], environ).metrics == ()
    assert load_master_settings(["-h", "127.0.0.1"], {"PATH": "/usr/bin:/bin"}).metrics == ()


# --- sending

GAUGES = {"master.workers": 3, "application.my job.1.cores": 2, "application.my job.1.status": "RUNNING"}


def sent(sink: Sink) -> None:
    asyncio.run(metrics_sinks._push_to_sink(sink, GAUGES, 1_700_000_000, metrics_sinks.SerialThreadRunner()))


async def test_graphite_over_tcp() -> None:
    got: asyncio.Queue[bytes] = asyncio.Queue()

    async def take(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        got.put_nowait(await reader.read())
        writer.close()

    server = await asyncio.start_server(take, "127.0.0.1", 0)
    port = server.sockets[0].getsockname()[1]
    sink = Sink("master", "g", "graphite", host="127.0.0.1", port=port, prefix="spark")
    await metrics_sinks._push_to_sink(sink, GAUGES, 1_700_000_000, metrics_sinks.SerialThreadRunner())
    assert await asyncio.wait_for(got.get(), DEADLINE_S) == (
        b"spark.application.my-job.1.cores 2 1700000000\nspark.master.workers 3 1700000000\n"
    )
    server.close()


@pytest.mark.parametrize(
    ("kind", "expected"),
    [
        ("statsd", b"application.my-job.1.cores:2|g\nmaster.workers:3|g"),
        ("graphite", b"application.my-job.1.cores 2 1700000000\nmaster.workers 3 1700000000"),
    ],
)
def test_datagrams(kind: str, expected: bytes) -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as taker:
        taker.bind(("127.0.0.1", 0))
        taker.settimeout(DEADLINE_S)
        sent(Sink("master", "s", kind, host="127.0.0.1", port=taker.getsockname()[1], udp=True))  # type: ignore[arg-type]
        assert taker.recv(2000) == expected


def test_csv_and_lines(tmp_path: Path, capsys: pytest.CaptureFixture[str], caplog: pytest.LogCaptureFixture) -> None:
    for _ in range(2):
        sent(Sink("master", "c", "csv", directory=tmp_path))
    assert (tmp_path / "master.workers.csv").read_text() == "t,value\n1700000000,3\n1700000000,3\n"
    sent(Sink("master", "c", "console"))
    assert "master.workers = 3\n" in capsys.readouterr().out
    with caplog.at_level(logging.INFO):
        sent(Sink("master", "l", "log"))
    assert 'type=GAUGE, name="master.workers", value=3' in caplog.text


@pytest.mark.parametrize("name", ["\N{CJK UNIFIED IDEOGRAPH-4E00}" * 200, "a/b\0c", "\ud800"])
def test_unusual_application_name_does_not_block_other_csv_files(tmp_path: Path, name: str) -> None:
    metrics_sinks.append_to_csv_files(tmp_path, {f"application.{name}.1.cores": 2, "master.workers": 3}, 1)
    assert len(list(tmp_path.glob("application.*.csv"))) == 1 and (tmp_path / "master.workers.csv").exists()


async def test_sink_failure_and_recovery_are_each_logged_once(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    place = tmp_path / "later"
    sink = Sink("master", "c", "csv", period_s=0.01, directory=place, only="workers")
    daemon = FakeMaster(settings=replace(master_settings(), metrics=(sink,)))
    with caplog.at_level(logging.INFO):
        async with serving(daemon):
            await asyncio.sleep(0.2)
            place.mkdir()
            async with asyncio.timeout(DEADLINE_S):
                while "state=taken" not in caplog.text:
                    await asyncio.sleep(0.01)
    reported = [record.message for record in caplog.records if "metrics_sink" in record.message]
    assert len(reported) == 2
    assert "sink=master.c state=lost" in reported[0]
    assert "No such file" in json.dumps(reported[0])
    assert [path.name for path in place.iterdir()] == ["master.workers.csv"]


def test_hung_directory_blocks_only_one_thread(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture) -> None:
    hanging, calls = threading.Event(), []

    def hang(*_: object) -> None:
        calls.append(1)
        hanging.wait(DEADLINE_S)

    monkeypatch.setattr(metrics_sinks, "append_to_csv_files", hang)
    monkeypatch.setattr(metrics_sinks, "SEND_S", 0.01)

    async def test() -> None:
        task = asyncio.create_task(
            metrics_sinks.push_periodically(Sink("worker", "c", "csv", period_s=0.01, directory=tmp_path), lambda: GAUGES)
        )
        await until(lambda: calls)
        await asyncio.sleep(0.3)
        assert len(calls) == 1
        hanging.set()
        async with asyncio.timeout(DEADLINE_S):
            while "state=taken" not in caplog.text:
                await asyncio.sleep(0.01)
        assert len(calls) > 1
        task.cancel()

    with caplog.at_level(logging.INFO):
        asyncio.run(test())
