"""A real history server with the options of the role spark_history serves only clients that have a certificate."""

from __future__ import annotations

import os
import signal
import subprocess
from pathlib import Path

import jinja2
import yaml
from pyspark_apps import JAVA, environment, spark_home
from support.certificates import Authority
from support.polling import until

from ansible_collections.spark_ha.standalone.plugins.module_utils.status import security_probe
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.certificates import pem
from probes import pages
from sparkd.up import free_ports
from sparkd.util.tls import client_context

ROOT = Path(__file__).resolve().parents[3]
MARGIN_S = 400.0  # A JVM can start slowly on a loaded machine.


def tls_options(directory: Path, ca: Authority, port: int) -> dict[str, str]:
    """Write the key stores as the role certificates does, and return the history server's TLS options."""
    key, chain = pem.parse_key_and_certificates(ca.issue("host", client=False).read_text(), "host.pem")
    assert key is not None
    (directory / "host.p12").write_bytes(pem.Identity(key, tuple(chain)).to_java_key_store("changeit"))
    (directory / "ca.p12").write_bytes(pem.build_java_trust_store([ca.certificate], "changeit"))
    variables = {
        "cluster_host_key_store": directory / "host.p12",
        "cluster_web_trust_store": directory / "ca.p12",
        "cluster_store_password": "changeit",
        "cluster_option": {"spark_history_port": port},
    }
    options = yaml.safe_load((ROOT / "roles/spark_history/vars/main.yml").read_text())["_spark_history_tls"]
    return {name: jinja2.Template(str(value), undefined=jinja2.StrictUndefined).render(variables) for name, value in options.items()}


def test_only_a_client_with_a_certificate_is_served(tmp_path: Path) -> None:
    home, ca, (port,) = spark_home(tmp_path), Authority(tmp_path), free_ports(1)
    (tmp_path / "logs").mkdir()
    options = {"spark.history.fs.logDirectory": f"file://{tmp_path}/logs", **tls_options(tmp_path, ca, port)}
    environ = environment(home, tmp_path / "conf")
    environ["SPARK_HISTORY_OPTS"] = " ".join([JAVA, *(f"-D{name}={value}" for name, value in options.items())])
    log, client_key = tmp_path / "history.log", ca.issue("client", server=False)

    def get(path: str, key_file: Path | None) -> bytes:
        try:
            return pages.send_get_request(f"127.0.0.1:{port}", path, 60, pages.PAGE_LIMIT, client_context(ca.file, key_file)).body
        except pages.PageError:
            return b""

    command = [str(home / "bin/spark-class"), "org.apache.spark.deploy.history.HistoryServer"]
    with (
        log.open("wb") as file,
        subprocess.Popen(command, env=environ, cwd=tmp_path, stdout=file, stderr=file, start_new_session=True) as process,
    ):
        try:
            until(lambda: get("/api/v1/version", client_key) or process.poll() is not None, MARGIN_S, log.read_text)
            assert b'href="/history-server/static/' in get("/", client_key), log.read_text()
            # Submitted code can read the host's key, so that key must not authenticate a client.
            assert not get("/api/v1/version", None) and not get("/api/v1/version", tmp_path / "host.pem")
            assert not security_probe.find_unprotected_services("127.0.0.1", {"history": port}, 60)
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
