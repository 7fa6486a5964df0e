"""Real daemons must handle bad input with a clear error, without data loss, tracebacks or leaked secrets, and keep working.

Cases that need no processes are in tests/unit/sparkd: slow bodies (test_http_limits), records and journals (test_coordination_*),
secrets and malformed frames (test_rpc_control), key values (test_config_*), command options (test_cli_*) and clocks (test_core_*).
"""

from __future__ import annotations

import json
import os
import random
import re
import signal
import socket
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from cluster_helpers import leading
from ensemble import Ensemble
from kazoo.client import KazooClient
from kazoo.security import make_digest_acl
from shifted_clock import shifted_clock
from support.polling import until

from sparkd.client.rest import Client, Refused
from sparkd.coordination import records
from sparkd.up import LocalCluster, free_ports

pytestmark = pytest.mark.lease

SPARKD = [sys.executable, "-m", "sparkd.cli"]
SECRET = "a-secret-that-nobody-may-see"


def environment(more: Mapping[str, str] | None = None) -> dict[str, str]:
    kept = {name: value for name, value in os.environ.items() if not name.startswith(("SPARK_", "SPARKD_"))}
    return {**kept, **(more or {})}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    with LocalCluster(tmp_path_factory.mktemp("bad"), masters=2, workers=1, recovery="filesystem", environ=environment()) as whole:
        yield whole


def page(url: str) -> str:
    """Return the response body, regardless of the HTTP status."""
    try:
        with urllib.request.urlopen(url, timeout=20) as answer:  # noqa: S310 a page of loopback
            return str(answer.read().decode())
    except urllib.error.HTTPError as error:
        with error:
            return error.read().decode()


def logs(cluster: LocalCluster) -> str:
    return "".join(child.log.read_text() for child in cluster.children.values())


def stat(pid: int) -> tuple[float, float]:
    """Return the CPU time in s and the memory in MiB of a process."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK"), int(fields[21]) * os.sysconf("SC_PAGE_SIZE") / 2**20


def test_malformed_bytes_on_every_port_cause_no_crash_or_leak(cluster: LocalCluster) -> None:
    leader = leading(cluster)
    worker = cluster.ports.workers[0]
    pids = {name: child.pid for name, child in cluster.children.items()}
    head = b"POST /v1/submissions/create HTTP/1.1\r\nHost: x\r\n"
    source = random.Random(3)  # noqa: S311 no secret
    cases = [
        b"POST /v1/submissions/create HTTP/1.1\r\nHost: x\r\nContent-Length: 99999999999\r\n\r\n{",
        head + b"Content-Length: -1\r\n\r\n{",
        head + b"Content-Length: 5\r\nContent-Length: 6\r\n\r\n{",
        head + b"Transfer-Encoding: chunked\r\n\r\nzz\r\n",
        head + b"Content-Length: 70000\r\n\r\n" + b"[" * 70_000,
        b"GET /" + b"a" * 50_000 + b" HTTP/1.1\r\n\r\n",
        b"\x16\x03\x01\x02\x00\x01",
        *(start + source.randbytes(source.randrange(1, 6000)) for start in (b"", b"\x00", b"\xa5", b"\xa5\x01") for _ in range(10)),
    ]

    def throw() -> None:
        for port in (leader.port, leader.rest, leader.web, worker.port, worker.web):
            for case in cases:
                with socket.create_connection(("127.0.0.1", port), 5) as connection:
                    try:
                        connection.sendall(case)
                    except OSError:
                        continue  # The server has already closed the connection.

    throw()
    before = {name: stat(pid)[1] for name, pid in pids.items()}
    for _ in range(3):
        throw()
    cluster.wait_driver(cluster.submit("true"), "FINISHED")
    assert {name: child.pid for name, child in cluster.children.items()} == pids
    for name, pid in pids.items():
        assert stat(pid)[1] < 1.35 * before[name], f"{name} grows"
    assert "Traceback" not in logs(cluster)


def test_errors_name_unknown_versions_actions_and_ids(cluster: LocalCluster) -> None:
    rest = f"http://127.0.0.1:{leading(cluster).rest}"
    assert "Unknown protocol version 'v9'" in page(f"{rest}/v9/submissions/status/x")
    assert "Missing an action" in page(f"{rest}/v1/submissions/frobnicate")
    assert "Unknown version of sparkd's API: /sparkd/v9/drivers" in page(f"{rest}/sparkd/v9/drivers")
    with pytest.raises(Refused, match="driver-nobody"):
        cluster.client().kill("driver-nobody")
    with pytest.raises(Refused, match="driver-nobody"):
        cluster.client().driver("driver-nobody")
    done = subprocess.run(
        [*SPARKD, "kill", "driver-nobody", "--masters", rest.removeprefix("http://")],
        capture_output=True,
        text=True,
        timeout=30,
        check=False,
        env=environment(),
    )
    assert (done.returncode, done.stdout.count("\n"), done.stderr) == (1, 1, "")
    assert "driver-nobody has already finished or does not exist" in done.stdout


def test_missing_programs_and_oversized_drivers_are_explained(cluster: LocalCluster) -> None:
    client = cluster.client()

    def submit(**described: Any) -> str:
        return client.submit({"memory_mb": 64, **described}, f"explained-{described}")

    missing = {
        submit(kind="jvm", resource="/no/such.jar", main_class="X"): "/no/such.jar: there is no such file on this worker",
        submit(kind="python", resource="/no/such.py"): "/no/such.py: there is no such file on this worker",
        submit(kind="command", argv=["/no/such/program"]): "cannot run /no/such/program: No such file",
        submit(kind="jvm", resource="s3://b/x.jar", main_class="X"): "s3: URLs need Spark's Hadoop client, but this worker has no Spark",
    }
    large = submit(kind="command", argv=["true"], cores=4000)
    for driver, why in missing.items():
        row = cluster.wait_driver(driver, "ERROR", "FAILED", "FINISHED")
        assert (row["state"], why in row["message"]) == ("ERROR", True), row
    assert client.driver(large)["state"] == "SUBMITTED"
    assert any("No worker is large enough" in sentence for sentence in client.explain(large))
    cluster.wait_driver(submit(kind="command", argv=["true"]), "FINISHED")  # The oversized driver does not block the queue.
    client.kill(large)
    assert client.driver(large)["state"] == "KILLED"


def test_no_secret_appears_in_a_response_or_a_log(cluster: LocalCluster) -> None:
    client = cluster.client()
    asked = {"memory_mb": 64, "environment": {"PASSWORD": SECRET}, "properties": {"spark.x.password": SECRET}}
    url = f"http://user:{SECRET}@127.0.0.1:1/x.jar?token={SECRET}"
    submitted = [
        client.submit({**asked, "kind": "jvm", "resource": url, "main_class": "X"}, "secret-1"),
        client.submit({**asked, "kind": "command", "argv": ["true", "--password", SECRET, f"--key={url}"]}, "secret-2"),
    ]
    for driver in submitted:
        cluster.wait_driver(driver, "ERROR", "FAILED", "FINISHED")
    leader = leading(cluster)
    web, worker = f"http://127.0.0.1:{leader.web}", f"http://127.0.0.1:{cluster.ports.workers[0].web}"
    shown = [f"{web}/driver/?driverId={driver}" for driver in submitted]
    shown += [f"{base}{path}" for base in (web, worker) for path in ("/", "/json/", "/metrics")]
    shown += [
        f"http://127.0.0.1:{leader.rest}/{path}" for path in ("sparkd/v1/drivers", "sparkd/v1/state", f"sparkd/v1/explain/{submitted[0]}")
    ]
    for one in shown:
        text = page(one)
        assert text
        assert SECRET not in text, one
    assert SECRET not in logs(cluster)
    assert cluster.secret_file.read_text().strip() not in logs(cluster)


def test_corrupt_files_in_a_recovery_directory_are_quarantined_and_reported(cluster: LocalCluster) -> None:
    drivers = [cluster.submit("true", request_id=f"damage-{number}") for number in range(5)]
    for driver in drivers:
        cluster.wait_driver(driver, "FINISHED")
    before = {row["id"] for row in cluster.client().drivers()}
    directory = cluster.directory / "recovery" / "records" / "driver"
    until(lambda: all((directory / driver).exists() for driver in drivers), 20, "the records were not written to files")
    for master in cluster.ports.masters:
        cluster.kill(master.name, restart=False)
    raw = (directory / drivers[1]).read_bytes()
    damage = {
        drivers[0]: b"",
        drivers[1]: raw[: len(raw) // 2],
        drivers[2]: b"\xff" * 100,
        drivers[3]: (directory / drivers[3]).read_bytes().replace(b'"format":1', b'"format":9'),
    }
    for driver, bytes_ in damage.items():
        (directory / driver).write_bytes(bytes_)
    for journal in directory.parent.parent.glob("journal-*"):
        journal.unlink()  # Otherwise the master would repair the records from the journal.
    for master in cluster.ports.masters:
        cluster.start_one(master.name)
    cluster.wait_alive(30)
    for restarted in (False, True):
        if restarted:  # The next leader must report the same records.
            cluster.kill(leading(cluster).name)
            cluster.wait_alive(30)
        leader = leading(cluster)
        answer = cluster.ask(leader, "/sparkd/v1/state", 20.0)  # A standby would also respond, but without records.
        assert answer is not None
        state = answer.body
        assert {item["id"] for item in state["set_aside"]} == set(damage)
        assert {item["why"] for item in state["set_aside"] if item["id"] == drivers[3]} == {
            "written by a newer version of sparkd (format 9; this version reads format 1)"
        }
        assert {Path(item["where"]).read_bytes() for item in state["set_aside"]} == set(damage.values())
        assert {row["id"] for row in cluster.client().drivers()} == before - set(damage)
        assert all(driver in page(f"http://127.0.0.1:{leader.web}/") for driver in damage)


def test_wall_clock_jumps_affect_neither_the_leader_nor_drivers(tmp_path: Path) -> None:
    with (
        shifted_clock(tmp_path) as clock,
        LocalCluster(tmp_path / "c", masters=2, workers=1, recovery="filesystem", environ=environment(clock.variables)) as cluster,
    ):
        driver = cluster.submit("sleep", "600", supervise=True)
        cluster.wait_driver(driver, "RUNNING")
        leader, ids = leading(cluster).name, [driver]
        for offset in ("+400d", "-30y", "+0"):
            clock.set_offset(offset)
            time.sleep(1.5)  # Let heartbeats, lease renewals and deadlines occur.
            ids.append(cluster.submit("true"))
            assert cluster.wait_driver(ids[-1], "FINISHED")["attempt"] == 1
        assert leading(cluster).name == leader
        assert (cluster.client().driver(driver)["state"], cluster.client().driver(driver)["attempt"]) == ("RUNNING", 1)
        cluster.kill(leader)
        cluster.wait_alive(30)
        assert {row["id"] for row in cluster.client().drivers()} == set(ids)
        assert len(set(ids)) == len(ids)


# --- one master by itself ---------------------------------------------------------------------------------------------


@dataclass
class Alone:
    """A `sparkd master` process with its log and its systemd notification socket."""

    process: subprocess.Popen[bytes]
    log: Path
    rest: int
    web: int
    notified: socket.socket

    def text(self) -> str:
        return self.log.read_text()

    def ready(self) -> bool:
        try:
            return any(b"READY=1" in self.notified.recv(4096) for _ in range(100))
        except BlockingIOError:
            return False


@contextmanager
def alone(directory: Path, **properties: str) -> Iterator[Alone]:
    """Run a master with these properties (`__` for a dot)."""
    directory.mkdir(parents=True, exist_ok=True)
    port, rest, web = free_ports(3)
    secret = directory / "secret"
    secret.touch(mode=0o600)
    secret.write_text("x" * 40)
    given = {"spark.sparkd.secretFile": secret, "spark.sparkd.stateDir": directory / "state", "spark.master.rest.port": rest}
    given |= {key.replace("__", "."): value for key, value in properties.items()}
    file = directory / "properties"
    file.write_text("".join(f"{key} {value}\n" for key, value in given.items()))
    log = directory / "log"
    notified = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    notified.bind(str(directory / "notify"))
    notified.setblocking(False)
    command = [*SPARKD, "master", "-h", "127.0.0.1", "-p", str(port), "--webui-port", str(web), "--properties-file", str(file)]
    with log.open("wb") as out:
        process = subprocess.Popen(command, stdout=out, stderr=out, env=environment({"NOTIFY_SOCKET": str(directory / "notify")}))
    try:
        yield Alone(process, log, rest, web, notified)
    finally:
        if process.poll() is None:
            process.send_signal(signal.SIGTERM)
            process.wait(15)
        notified.close()
        assert "Traceback" not in log.read_text()


@pytest.mark.parametrize(
    ("properties", "reported_status"),
    [
        ({"spark__deploy__recoveryMode": "BANANA"}, "spark.deploy.recoveryMode = 'BANANA'.*one of NONE, FILESYSTEM, ZOOKEEPER, CUSTOM"),
        ({"spark__sparkd__stateDirectory": "x"}, "spark.sparkd.stateDirectory = 'x'.*no such key; did you mean spark.sparkd.stateDir"),
        ({"spark__sparkd__stateDir": "/etc/passwd"}, "cannot create /etc/passwd.*spark.sparkd.stateDir"),
        (
            {"spark__deploy__recoveryMode": "FILESYSTEM", "spark__deploy__recoveryDirectory": "/etc/passwd"},
            "cannot create /etc/passwd.*spark.deploy.recoveryDirectory",
        ),
    ],
)
def test_a_misconfigured_master_exits_and_names_the_setting(tmp_path: Path, properties: dict[str, str], reported_status: str) -> None:
    with alone(tmp_path, **properties) as master:
        assert master.process.wait(20) == 2
        assert re.search(reported_status, master.text())


def test_a_master_waits_quietly_for_an_unavailable_zookeeper(tmp_path: Path) -> None:
    port = free_ports(1)[0]
    with alone(tmp_path, spark__deploy__recoveryMode="ZOOKEEPER", spark__deploy__zookeeper__url=f"127.0.0.1:{port}") as master:
        until(lambda: f"event=waiting_for_zookeeper hosts=127.0.0.1:{port}" in master.text())
        assert master.ready(), "READY must depend only on the ports, not on ZooKeeper"
        assert "STANDBY" in page(f"http://127.0.0.1:{master.web}/json/")
        assert '"success" : false' in page(f"http://127.0.0.1:{master.rest}/v1/submissions/status/x")
        cpu, _ = stat(master.process.pid)
        # A busy loop in the master would get about as much CPU time as this reference loop.
        reference_began_s = time.thread_time()
        end = time.monotonic() + 3
        while time.monotonic() < end:
            pass
        assert stat(master.process.pid)[0] - cpu < (time.thread_time() - reference_began_s) / 3, "a busy loop"
        assert master.text().count("\n") < 15
        assert master.process.poll() is None


@pytest.fixture
def admin(zookeeper: Ensemble) -> Iterator[Any]:
    client = KazooClient(zookeeper.connect, timeout=10)
    client.start(30)
    yield client
    client.stop()
    client.close()


def in_zookeeper(zookeeper: Ensemble, directory: str) -> dict[str, str]:
    return {
        "spark__deploy__recoveryMode": "ZOOKEEPER",
        "spark__deploy__zookeeper__url": zookeeper.connect,
        "spark__deploy__zookeeper__dir": directory,
    }


def test_a_master_exits_on_apache_state_or_foreign_acls_and_changes_nothing(tmp_path: Path, zookeeper: Ensemble, admin: Any) -> None:
    admin.ensure_path("/apaches/master_status")
    admin.create("/apaches/master_status/worker_1", b"\xac\xed\x00\x05")
    admin.create("/others", b"", acl=[make_digest_acl("somebody", "else", all=True)])
    with (
        alone(tmp_path / "a", **in_zookeeper(zookeeper, "/apaches")) as apaches,
        alone(tmp_path / "b", **in_zookeeper(zookeeper, "/others")) as others,
    ):
        assert (apaches.process.wait(20), others.process.wait(20)) == (2, 2)
        assert re.search("spark.deploy.zookeeper.dir=/apaches holds state of Apache's Masters.*a separate directory", apaches.text())
        assert "spark.sparkd.zookeeper.secretFile" in others.text()
    assert admin.get("/apaches/master_status/worker_1")[0] == b"\xac\xed\x00\x05"
    assert admin.get_children("/apaches") == ["master_status"]


def test_corrupt_records_in_zookeeper_are_quarantined_and_reported(tmp_path: Path, zookeeper: Ensemble, admin: Any) -> None:
    place = "/damaged/records/driver"

    def client(master: Alone) -> Client:
        return Client([("127.0.0.1", master.rest)], patience_s=20)

    with alone(tmp_path / "a", **in_zookeeper(zookeeper, "/damaged")) as first:
        drivers = [client(first).submit({"kind": "command", "argv": ["true"]}, f"r{number}") for number in range(5)]
    admin.sync(place)
    raw = admin.get(f"{place}/{drivers[1]}")[0]
    record = json.loads(raw.split(b"\n")[1])
    admin.set(f"{place}/{drivers[0]}", b"")
    admin.set(f"{place}/{drivers[1]}", raw[:-30])
    admin.set(f"{place}/{drivers[2]}", admin.get(f"{place}/{drivers[2]}")[0].replace(b'"format":1', b'"format":2'))
    odd = records.encode("driver", "driver-odd", 99, {**record, "id": "driver-odd", "state": "HIBERNATING"})
    admin.create(f"{place}/driver-odd", odd)
    admin.create("/damaged/election/nonsense", b"\xff")
    for name in ("b", "c"):
        with alone(tmp_path / name, **in_zookeeper(zookeeper, "/damaged")) as master:
            assert [row["id"] for row in client(master).drivers()] == drivers[3:]
            shown = page(f"http://127.0.0.1:{master.web}/")
            assert all(driver in shown for driver in (*drivers[:3], "driver-odd"))
            state = client(master).call("GET", "/state")["set_aside"]
            assert {item["id"] for item in state} == {*drivers[:3], "driver-odd"}
            assert any("newer version" in item["why"] for item in state)
    admin.sync(place)
    assert admin.get(f"{place}/driver-odd")[0] == odd
    assert len(admin.get_children("/damaged/set-aside")) == 3


def test_masters_with_separate_recovery_directories_are_separate_clusters(tmp_path: Path) -> None:
    """An unshared recovery directory results in two leaders. A worker follows one of them and logs an error about the other."""
    directories = [tmp_path / name for name in "ab"]
    properties = [{"spark__deploy__recoveryMode": "FILESYSTEM", "spark__deploy__recoveryDirectory": str(one / "r")} for one in directories]
    with alone(directories[0], **properties[0]) as one, alone(directories[1], **properties[1]) as other:
        for master in (one, other):
            until(lambda master=master: "to=ALIVE" in master.text(), 20)  # type: ignore[misc]
        ports = [re.search(r"url=spark://127.0.0.1:(\d+)", master.text()) for master in (one, other)]
        masters = ",".join(f"127.0.0.1:{found[1]}" for found in ports if found)
        log = tmp_path / "worker.log"
        flags = ["-h", "127.0.0.1", "--webui-port", "0", "-c", "1", "-m", "512m", "-d", str(tmp_path / "work")]
        command = [*SPARKD, "worker", *flags, "--properties-file", str(directories[0] / "worker"), f"spark://{masters}"]
        (directories[0] / "worker").write_text(f"spark.sparkd.secretFile {directories[0] / 'secret'}\n")
        with log.open("wb") as out:
            worker = subprocess.Popen(command, stdout=out, stderr=out, env=environment())
        try:
            until(lambda: "reset-worker" in log.read_text(), 20, "the worker did not log the problem")
            assert "event=foreign_cluster" in log.read_text()
            alive = [len(Client([("127.0.0.1", master.rest)], patience_s=5).workers()) for master in (one, other)]
            assert sorted(alive) == [0, 1]
        finally:
            worker.send_signal(signal.SIGTERM)
            worker.wait(15)
