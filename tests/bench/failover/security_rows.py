"""Measurements of the cost of `cluster_secure`: TLS, tokens and Spark's authentication."""

from __future__ import annotations

import secrets
from pathlib import Path
from typing import Any

from pyspark_apps import Application
from support.certificates import Authority

from sparkd.config.values import parse_token_key
from sparkd.http.security.auth import sign
from sparkd.rpc.spark.auth_settings import auth_properties
from sparkd.settings import SparkAuth, TlsFiles
from sparkd.up import LocalCluster

AUTH = auth_properties(SparkAuth(secrets.token_hex(32), "gcm"))
SHUFFLED_MB = 1024


def secure_cluster(directory: Path, properties: dict[str, str], **shape: Any) -> LocalCluster:
    """Return a cluster with Spark's authentication, REST tokens, and TLS for HTTP and ZooKeeper."""
    ca = Authority(directory / "certificates")
    tls = TlsFiles(ca.file, ca.issue("daemon"))
    return LocalCluster(directory, tokens=True, web_tls=tls, zookeeper_tls=tls, properties=AUTH | properties, **shape)


def credentials(cluster: LocalCluster) -> tuple[Path, Path]:
    """Write an operator token for a running secure cluster. Return the CA file and the token file."""
    assert cluster.shape.web_tls and cluster.shape.web_tls.ca_file
    token = cluster.directory / "token"
    token.touch(0o600)
    token.write_text(sign({"sub": "bench", "role": "operator"}, parse_token_key(cluster.token_key_file.read_text().strip())))
    return cluster.shape.web_tls.ca_file, token


def shuffle(home: Path, work_dir: Path, url: str) -> tuple[float]:
    """Return the seconds that two executors need for an encrypted shuffle, after a warm-up."""
    conf = {
        "spark.cores.max": "2",
        "spark.scheduler.minRegisteredResourcesRatio": "1",
        # Executors on one host would otherwise read each other's files, without the network and its cipher.
        "spark.shuffle.readHostLocalDisk": "false",
        # The tests' default disables the optimizing compiler, and with it the hardware support for AES-GCM.
        "spark.executor.extraJavaOptions": "-XX:+UseSerialGC",
    }
    application = Application(home, work_dir, url, conf, defaults=AUTH)
    try:
        application.wait()
        application.do("shuffle", SHUFFLED_MB // 4)
        seconds = application.do("shuffle", SHUFFLED_MB)
        application.stop()
        return (seconds,)
    finally:
        application.kill()
