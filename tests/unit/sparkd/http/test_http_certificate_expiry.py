"""The expiry gauges cover every certificate that a daemon has loaded."""

from __future__ import annotations

import time
from collections import Counter
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

from support.certificates import Authority
from support.daemons.http_fakes import FakeMaster, FakeWorker
from support.daemons.secure_web import SecureWeb

from sparkd.http.monitoring.metrics import MasterCollector, WorkerCollector
from sparkd.settings import RecoverySettings, TlsFiles


def days_left(collector: MasterCollector | WorkerCollector) -> dict[str, int]:
    samples = [sample for family in collector.collect() for sample in family.samples if "certificate" in sample.name]
    return {sample.labels.get("file", sample.name): round((sample.value - time.time()) / 86400) for sample in samples}


def test_a_master_reports_its_zookeeper_certificates(tmp_path: Path) -> None:
    ca = Authority(tmp_path, "zookeeper-ca", days=20)
    recovery = RecoverySettings("ZOOKEEPER", zookeeper_url="127.0.0.1:1", zookeeper_tls=TlsFiles(ca.file, ca.issue("client", days=-2)))
    master = FakeMaster(replace(SecureWeb(tmp_path).master(), recovery=recovery))
    expected = {"web": 30, "web_ca": 30, "zookeeper": -2, "zookeeper_ca": 20, "sparkd_certificate_expiry_seconds": -2}
    assert days_left(MasterCollector(master, Counter(), Mock(old_key_requests=0))) == expected


def test_a_worker_reports_the_chain_of_its_certificate(tmp_path: Path) -> None:
    secure = SecureWeb(tmp_path)
    secure.host_key.write_text(secure.host_key.read_text() + Authority(tmp_path, "intermediate", days=5).file.read_text())
    expected = {"web": 5, "web_ca": 30, "sparkd_certificate_expiry_seconds": 5}
    assert days_left(WorkerCollector(FakeWorker(secure.worker()), Counter())) == expected
