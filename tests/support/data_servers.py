"""Real S3, PostgreSQL and Kafka servers, and the recipes of docs/data.md with their addresses. Each server listens on one local address."""

import contextlib
import dataclasses
import functools
import http.client
import http.server
import json
import os
import re
import secrets
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

import pytest
import yaml

from sparkd.up import free_ports

ROOT = Path(__file__).parents[2]
CACHE = Path(os.environ.get("SPARK_HA_CACHE") or Path.home() / ".cache/spark-ha")
NO_METADATA = {"AWS_EC2_METADATA_DISABLED": "true"}
#: The buckets that each pair of keys can access.
BUCKETS = {"cluster": ("lake", "logs"), "ada": ("private",)}


def block(heading, language, addresses=(), page="data.md"):
    """Return the first code block in a language below a heading, with the example's addresses replaced."""
    text = re.search(rf"(?s)## {heading}\n.*?```{language}\n(.*?)```", (ROOT / "docs" / page).read_text())[1]
    for example, actual in dict(addresses).items():
        text = text.replace(example, actual)
    assert "example.com" not in text
    return text


def recipes(headings, s3, addresses=()):
    """Return the inventory variables of some recipes."""
    found = [yaml.safe_load(block(heading, "yaml", {"https://s3.example.com": s3.url, **dict(addresses)})) for heading in headings]
    return {name: value for recipe in found for name, value in recipe.items()} | {
        "spark_connectors": [name for recipe in found for name in recipe.get("spark_connectors", ())],
        "spark_defaults": {key: value for recipe in found for key, value in recipe.get("spark_defaults", {}).items()},
        "vault_s3_access_key": s3.keys["cluster"][0],
        "vault_s3_secret_key": s3.keys["cluster"][1],
        "spark_environment": NO_METADATA,
    }


def spark_home(version):
    subprocess.run([sys.executable, ROOT / "scripts/spark-homes", "--download", version], check=True)
    return next(CACHE.glob(f"homes/spark-{version}-*"))


@contextlib.contextmanager
def running(command, log, address, stop=signal.SIGKILL, **options):
    with log.open("w") as output, subprocess.Popen(list(map(str, command)), stdout=output, stderr=output, **options) as process:
        try:
            for _ in range(600):
                with socket.socket() as probe:
                    if probe.connect_ex(address) == 0:
                        break
                assert process.poll() is None, log.read_text()[-3000:]
                time.sleep(0.3)
            yield
        finally:
            process.send_signal(stop)


class S3:
    def __init__(self, url):
        from pyarrow.fs import S3FileSystem

        os.environ.update(NO_METADATA)
        self.url, self.keys = url, {name: (secrets.token_hex(10), secrets.token_hex(16) + "+/x") for name in ("admin", *BUCKETS)}
        access, secret = self.keys["admin"]
        self.files = S3FileSystem(
            access_key=access, secret_key=secret, endpoint_override=url, region="us-east-1", allow_bucket_creation=True
        )

    def column(self, paths, name="id"):
        from pyarrow.dataset import dataset

        return sorted(dataset(paths, filesystem=self.files, partitioning="hive").to_table(columns=[name])[name].to_pylist())

    def objects(self, path):
        from pyarrow.fs import FileSelector

        return [info.path for info in self.files.get_file_info(FileSelector(path, allow_not_found=True, recursive=True)) if info.is_file]

    def read(self, path):
        with self.files.open_input_stream(path, compression="zstd" if path.endswith(".zstd") else None) as stream:
            return stream.read().decode()

    def write(self, path, text):
        with self.files.open_output_stream(path) as stream:
            stream.write(text.encode())


@contextlib.contextmanager
def seaweedfs(directory, host="127.0.0.1"):
    if not (program := Path(shutil.which("weed") or CACHE / "seaweedfs/bin/weed")).exists():
        if not shutil.which("micromamba"):
            pytest.skip("needs SeaweedFS's weed or micromamba in PATH")
        subprocess.run(["micromamba", "create", "-qy", "-p", CACHE / "seaweedfs", "-c", "conda-forge", "seaweedfs=4.18"], check=True)
    names = [f"{service}.port{kind}" for service in ("s3", "master", "volume", "filer") for kind in ("", ".grpc")]
    ports = dict(zip(names, free_ports(8), strict=True))
    s3 = S3(f"http://{host}:{ports['s3.port']}")
    allowed = {name: [f"{verb}:{bucket}" for bucket in buckets for verb in ("Read", "Write", "List")] for name, buckets in BUCKETS.items()}
    identities = [
        {"name": name, "credentials": [{"accessKey": access, "secretKey": secret}], "actions": allowed.get(name, ["Admin"])}
        for name, (access, secret) in s3.keys.items()
    ]
    (directory / "s3.json").write_text(json.dumps({"identities": identities}))
    command = [
        program,
        "-logtostderr",
        "server",
        "-dir=.",
        "-ip=127.0.0.1",
        "-ip.bind=127.0.0.1",
        "-master.telemetry=false",
        "-master.peers=none",
    ]
    command += [
        "-volume.max=60",
        "-master.volumeSizeLimitMB=512",
        "-s3",
        f"-s3.config={directory}/s3.json",
        f"-s3.ip.bind={host}",
        "-s3.port.iceberg=0",
    ]
    command += ["-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock", *(f"-{name}={port}" for name, port in ports.items())]
    with tempfile.TemporaryDirectory() as data, running(command, directory / "weed.log", (host, ports["s3.port"]), cwd=data):
        for bucket in (bucket for buckets in BUCKETS.values() for bucket in buckets):
            s3.files.create_dir(bucket)
        yield s3


@dataclasses.dataclass
class Response:
    status: int
    headers: list = dataclasses.field(default_factory=list)
    body: bytes = b""


@contextlib.contextmanager
def relay(s3, on_put=lambda path, headers, forward: forward()):
    """Yield the URL of a relay to the server. `on_put` returns the Response to a PUT request, which `forward` passes to the server.

    The relay adds the field Initiated to lists of multipart uploads. Amazon S3 sends that field, and SeaweedFS omits it. Without the
    field, Hadoop fails before it can abort another job's uploads.
    """

    class Relay(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self):
            forward = functools.partial(self.forward, self.rfile.read(int(self.headers.get("Content-Length", 0))))
            response = on_put(self.path, self.headers, forward) if self.command == "PUT" else forward()
            body = response.body
            if b"<ListMultipartUploadsResult" in body[:200] and b"<Initiated>" not in body:
                body = body.replace(b"<Upload>", b"<Upload><Initiated>2026-01-01T00:00:00.000Z</Initiated>")
            self.send_response_only(response.status)
            for name, value in response.headers:
                if name.lower() not in ("content-length", "transfer-encoding"):
                    self.send_header(name, value)
            self.send_header("Content-Length", dict(response.headers).get("Content-Length", "0") if self.command == "HEAD" else len(body))
            self.end_headers()
            self.wfile.write(body)

        do_HEAD = do_PUT = do_POST = do_DELETE = do_GET  # noqa: N815 - The base class requires these names.

        def forward(self, request):
            with contextlib.closing(http.client.HTTPConnection(s3.url.removeprefix("http://"))) as server:
                server.request(self.command, self.path, request, dict(self.headers))
                response = server.getresponse()
                return Response(response.status, response.getheaders(), response.read())

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Relay) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


@contextlib.contextmanager
def postgresql(log, host, password, statements):
    """Run Debian's server as nobody, with the role spark. The package is only unpacked, because an installation would start a service."""
    package = "$(apt-cache depends postgresql | grep -Eo 'postgresql-[0-9]+')"
    with tempfile.TemporaryDirectory(dir="/var/tmp") as name:
        unpack = f"apt-get -q update && apt-get -qy install libpq5 && apt-get download {package}"
        subprocess.run(["sh", "-c", f"{unpack} && dpkg-deb -x *.deb ."], cwd=name, check=True)
        shutil.chown(name, "nobody")
        programs, (port,), options = next(Path(name).glob("usr/lib/postgresql/*/bin")), free_ports(1), {"user": "nobody", "cwd": name}
        subprocess.run([programs / "initdb", "--no-sync", "--no-locale", "-E", "UTF8", "-U", "spark", "data"], check=True, **options)
        Path(name, "data/pg_hba.conf").write_text("host all spark samenet scram-sha-256\n")
        setup, server = "\n".join([f"ALTER ROLE spark PASSWORD '{password}'", *statements]), programs / "postgres"
        subprocess.run([server, "--single", "-D", "data", "postgres"], input=setup, text=True, check=True, **options)
        with running([server, "-D", "data", "-h", host, "-p", port, "-k", "", "--jit=off"], log, (host, port), signal.SIGINT, **options):
            yield f"{host}:{port}"


@contextlib.contextmanager
def kafka(directory, host, ivy):
    """Yield a broker's address, and the command of Produce.java."""
    dependency = ["-dependency", "org.apache.kafka", "kafka_2.13", "4.4.0", "-confs", "default", "-retrieve", "jars/[artifact].[ext]"]
    subprocess.run(["java", "-jar", ivy, "-warn", "-cache", CACHE / "kafka", *dependency], cwd=directory, check=True)
    port, controller = free_ports(2)
    (directory / "kafka.properties").write_text(
        f"process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@127.0.0.1:{controller}\nlog.dirs=data\nnum.partitions=2\n"
        f"listeners=PLAINTEXT://{host}:{port},CONTROLLER://127.0.0.1:{controller}\ncontroller.listener.names=CONTROLLER\n"
    )
    java = ["java", "-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{directory}/jars/*"]
    subprocess.run([*java, "kafka.tools.StorageTool", "format", "-t", "test", "-c", "kafka.properties"], cwd=directory, check=True)
    with running([*java, "kafka.Kafka", "kafka.properties"], directory / "kafka.log", (host, port), cwd=directory):
        yield f"{host}:{port}", [*java, ROOT / "tests/lab/connectors/Produce.java", f"{host}:{port}"]
