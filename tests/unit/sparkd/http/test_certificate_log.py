"""Masters and workers log the approaching expiry of their certificates."""

from __future__ import annotations

import asyncio
import re
import time
from dataclasses import replace
from types import SimpleNamespace

import pytest
from support.certificates import Authority
from support.daemons.async_polling import until
from support.daemons.http_fakes import FakeMaster, FakeWorker
from support.daemons.secure_web import SecureWeb

from sparkd.http.monitoring import certificate_log
from sparkd.http.server import start_master_servers, start_worker_server
from sparkd.settings import RecoverySettings, TlsFiles
from sparkd.shared.expiry import DAY_S


async def test_the_daemons_log_each_expiring_file(tmp_path, caplog):
    secure = SecureWeb(tmp_path)
    files = {name: secure.ca.issue(name, age_days=720, days=10) for name in ("master", "zookeeper", "host")}
    recovery = RecoverySettings("ZOOKEEPER", zookeeper_url="127.0.0.1:1", zookeeper_tls=TlsFiles(secure.ca.file, files["zookeeper"]))
    master = await start_master_servers(FakeMaster(replace(secure.master(), recovery=recovery)))
    worker = await start_worker_server(FakeWorker(secure.worker()))
    try:
        await until(lambda: str(files["host"]) in caplog.text)
    finally:
        await master.close()
        await worker.close()
    assert re.findall(r"event=certificate_expires file=(\S+)", caplog.text) == [str(file) for file in files.values()]


async def test_a_running_daemon_logs_its_loaded_certificate_on_each_of_the_last_days(tmp_path, caplog, monkeypatch):
    ca = Authority(tmp_path, days=7300)
    tls = TlsFiles(ca.file, ca.issue("master", days=730.5))
    slept_s = []

    async def sleep(seconds):
        if not slept_s:
            ca.issue("master", days=3650)  # The daemon does not load the new file.
        slept_s.append(seconds)
        if sum(slept_s) > 732 * DAY_S:
            raise asyncio.CancelledError

    clock = SimpleNamespace(time=lambda: time.time() + sum(slept_s), strftime=time.strftime, gmtime=time.gmtime)
    monkeypatch.setattr(certificate_log, "time", clock)
    monkeypatch.setattr(certificate_log, "asyncio", SimpleNamespace(sleep=sleep))
    with pytest.raises(asyncio.CancelledError):
        await certificate_log.log_expiry_daily(tls)
    assert re.findall(r"event=certificate_(\w+)", caplog.text) == ["expires"] * 30 + ["expired"] * 2
