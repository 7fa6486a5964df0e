"""The TLS options and the timeouts of spark_catalog_url, with PostgreSQL and its JDBC driver."""

import contextlib
import dataclasses
import shutil
import socket
import subprocess
import threading

import pytest
from support.certificates import Authority

from ansible_collections.spark_ha.standalone.plugins.module_utils.table_catalog import settings, steps

from .catalog_sparks import PASSWORD, Spark, catalog_server

pytestmark = pytest.mark.usefixtures("orphans")
DATABASE = "CREATE DATABASE metastore"


def install(directory, servers):
    variables = {"spark_catalog_url": f"postgresql://{servers}/metastore", "spark_warehouse_dir": f"{directory}/warehouse"}
    return Spark(directory / "spark", "4.3.0", variables)


def test_the_tls_options_reject_a_server_that_they_cannot_verify(tmp_path, tmp_path_factory, public_directory):
    ca = Authority(public_directory)
    key = ca.issue("server", ["127.0.0.1"])
    shutil.chown(key, "nobody")
    tls = [f"ALTER SYSTEM SET {setting}" for setting in ("ssl = on", f"ssl_cert_file = '{key}'", f"ssl_key_file = '{key}'")]
    store = tmp_path / "trust.jks"
    keytool = ["keytool", "-importcert", "-noprompt", "-storetype", "JKS", "-storepass", "public", "-keystore", store, "-file", ca.file]
    subprocess.run(keytool, check=True)
    trusting_java = tmp_path / "java"
    trusting_java.write_text(f'#!/bin/sh\nexec {shutil.which("java")} -Djavax.net.ssl.trustStore={store} "$@"\n')
    trusting_java.chmod(0o755)

    with catalog_server(tmp_path_factory, [DATABASE]) as plain, catalog_server(tmp_path_factory, [DATABASE, *tls]) as secure:
        stock = install(tmp_path, plain).installation
        trusting = dataclasses.replace(stock, java=str(trusting_java))
        other_name = secure.replace("127.0.0.1", "localhost")

        def log_in(installation, server, options):
            steps.check_login(installation, settings.parse_url(f"postgresql://{server}/metastore?{options}"), PASSWORD)

        log_in(stock, secure, f"ssl&sslrootcert={ca.file}&channel_binding=require")
        log_in(trusting, secure, "sslrootcert=system")
        for options in ("ssl", "sslrootcert=system", "channel_binding=require"):
            with pytest.raises(steps.CatalogError, match="Turn on TLS"):
                log_in(trusting, plain, options)
        for case in ((stock, secure, "ssl"), (stock, secure, "sslrootcert=system"), (trusting, other_name, "sslrootcert=system")):
            with pytest.raises(steps.CatalogError, match="sslrootcert=PATH"):
                log_in(*case)


class Relay(contextlib.ExitStack):
    """Forwards connections to a server. After `freeze`, it rejects new connections, and keeps the others open without responses."""

    def __init__(self, server):
        super().__init__()
        host, port = server.split(":")
        self._server = (host, int(port))
        self._is_frozen = False
        self.connections = 0
        self._listener = self.enter_context(socket.create_server(("127.0.0.1", 0)))
        self.address = f"127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def freeze(self):
        self._is_frozen = True
        self._listener.shutdown(socket.SHUT_RDWR)

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                client = self.enter_context(self._listener.accept()[0])
                server = self.enter_context(socket.create_connection(self._server))
                self.connections += 1
                for ends in ((client, server), (server, client)):
                    threading.Thread(target=self._forward, args=ends, daemon=True).start()

    def _forward(self, source, target):
        with contextlib.suppress(OSError):
            while (data := source.recv(65536)) and not self._is_frozen:
                target.sendall(data)


def test_a_statement_continues_on_the_second_server_if_the_first_stops_responding(tmp_path, tmp_path_factory):
    with catalog_server(tmp_path_factory, [DATABASE]) as server, Relay(server) as relay:
        count_databases = "spark.sql('SHOW DATABASES').count()"
        with install(tmp_path, f"{relay.address},{server}").driver() as driver:
            assert driver.evaluate(count_databases) == 1
            assert relay.connections > 0
            relay.freeze()
            assert driver.evaluate(count_databases) == 1
