"""`sparkd submit --output` and `sparkd fetch` against real daemons with TLS."""

import fcntl
import hashlib
import json
import re
import shlex
import shutil
import subprocess
import sys
import time

import pytest
from cluster_helpers import leading, standing_by
from support.daemons.secure_web import SecureWeb
from support.polling import until

from sparkd import cli
from sparkd.client import fetching, request
from sparkd.client.rest import Token
from sparkd.config.values import parse_token_key
from sparkd.http.security.auth import sign
from sparkd.processes import job_files
from sparkd.processes.disk import staged_files_sweep
from sparkd.settings import TlsFiles
from sparkd.up import LocalCluster, Shape

pytestmark = pytest.mark.lease


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    secure = SecureWeb(directory := tmp_path_factory.mktemp("fetch"))
    shape = Shape(masters=2, workers=1, recovery="filesystem", tokens=True, web_tls=TlsFiles(secure.ca.file, secure.master_key))
    with LocalCluster(directory / "up", shape) as running:
        yield running


@pytest.fixture
def sparkd(cluster, tmp_path, monkeypatch, capfd):
    """Return a function that runs a command in the project tmp_path, and returns its stdout and stderr."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SPARKD_MASTERS", ",".join(f"{host}:{port}" for host, port in cluster.rest))
    monkeypatch.setenv("SPARKD_TOKEN_FILE", str(cluster.token_key_file))
    monkeypatch.setenv("SPARKD_CA_FILE", str(cluster.shape.web_tls.ca_file))

    def run(*words, code=0):
        found, output = cli.run(words), capfd.readouterr()
        assert found == code, output
        return output

    return run


def job(script, *options):
    return "submit", "--follow", "--working-dir", ".", *options, "--", "sh", "-ec", script


def driver_of(output):
    return re.search(r"driver-[\d-]+", output.err)[0]


def files(directory):
    return {str(path.relative_to(directory)): path.read_text() for path in directory.rglob("*") if path.is_file()}


def during_transfer(monkeypatch, actions):
    """Run each action when the client has received that many bytes."""
    read = fetching._Download.read

    def reading(self, size):
        if actions and self._offset > min(actions):
            actions.pop(min(actions))()
        return read(self, size)

    monkeypatch.setattr(fetching._Download, "read", reading)


def test_outputs_are_replaced_only_after_the_job_and_all_transfers_have_succeeded(sparkd, cluster, tmp_path):
    outputs = ("--output", "./out/", "--output", "résumé & co/a.txt")
    both = "mkdir out; echo {0} >out/part-{0}; mkdir -p 'résumé & co'; echo {0} >'résumé & co/a.txt'"
    sparkd(*job(both.format(1), *outputs))
    first, drivers = {"out/part-1": "1\n", "résumé & co/a.txt": "1\n"}, len(cluster.client().drivers())
    assert files(tmp_path) == first
    assert "--overwrite" in sparkd(*job("true", *outputs), code=2).err
    assert len(cluster.client().drivers()) == drivers
    sparkd(*job(both.format(2) + "; exit 7", *outputs, "--overwrite"), code=7)
    sparkd(*job(both.format(2) + "; ln -s .. out/up", *outputs, "--overwrite"), code=1)
    assert "a.txt in the job's directory: No such file" in sparkd(*job("mkdir out", *outputs, "--overwrite"), code=1).err
    assert files(tmp_path) == first
    assert "left new files" not in sparkd(*job(both.format(3), *outputs, "--overwrite")).err
    assert files(tmp_path) == {"out/part-3": "3\n", "résumé & co/a.txt": "3\n"}


@pytest.mark.parametrize("local", ["ignored file", "output", "nothing"])
def test_the_suggested_fetch_works_and_keeps_local_files(sparkd, tmp_path, local):
    (tmp_path / ".sparkdignore").write_text("*.db\n")
    (tmp_path / "data").mkdir()
    if local == "ignored file":
        (tmp_path / "data/raw.db").write_text("the only copy")
    options = ("--output", "data/1.txt") if local == "output" else ()
    output = sparkd(*job("mkdir -p data; for n in 1 2 3 4 5 6; do echo $n >data/$n.txt; done", *options))
    before, driver = files(tmp_path), driver_of(output)
    sparkd(*shlex.split(re.search(r"To get them, run: sparkd (.*)", output.err)[1]))
    directory = "data" if local == "nothing" else f"results-{driver}/data"
    assert files(tmp_path) == before | {f"{directory}/{number}.txt": f"{number}\n" for number in range(1, 7)}
    assert "--to NEW_DIRECTORY" in sparkd("fetch", driver, "data", code=2).err


def test_a_directory_without_its_uploads_does_not_replace_local_files(sparkd, cluster, tmp_path):
    (tmp_path / "data").mkdir()
    (tmp_path / "data/input").write_bytes(bytes(1 << 20))
    driver = driver_of(sparkd(*job("echo 1 >data/result")))
    until(lambda: not (cluster.work_dir("worker-1") / driver / "1/job/data/input").exists())
    assert "data is incomplete" in sparkd("fetch", driver, "data", "--overwrite", code=1).err
    sparkd("fetch", driver, *sparkd("fetch", driver).out.split())
    assert set(files(tmp_path)) == {"data/input", "data/result"}


def test_the_files_of_a_failed_job_give_exit_code_1_and_replace_nothing(sparkd, tmp_path):
    (tmp_path / "out").write_text("complete\n")
    driver = driver_of(sparkd(*job("echo half >out; exit 7"), code=7))
    assert "--to NEW_DIRECTORY" in sparkd("fetch", driver, "out", "--overwrite", code=1).err
    assert "may be incomplete" in sparkd("fetch", driver, "out", "--to", "failed", code=1).err
    assert files(tmp_path) == {"out": "complete\n", "failed/out": "half\n"}
    assert sparkd("fetch", driver).out == "out\n"


def test_a_copy_without_its_links_gives_exit_code_1(sparkd, tmp_path):
    driver = driver_of(sparkd(*job("mkdir out; echo 1 >out/a; ln -s .. out/up")))
    assert "out has special files" in sparkd("fetch", driver, "out", code=1).err
    assert files(tmp_path) == {"out/a": "1\n"}


def test_a_listing_waits_for_the_workers_cleanup(sparkd, cluster, tmp_path):
    (tmp_path / "input").write_text("1")
    driver = driver_of(sparkd(*job("touch result")))
    work = cluster.work_dir("worker-1")
    until((work / ".sparkd/run" / driver / "d1" / staged_files_sweep.DONE).exists)
    command = [sys.executable, "-m", "sparkd.cli", "fetch", driver, "--patience", "2s"]
    with (work / driver / "1" / job_files.STAGED).open() as record:
        fcntl.flock(record, fcntl.LOCK_EX)  # The cleanup of a large project holds this lock.
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as listing:
            message = listing.stderr.readline()
            fcntl.flock(record, fcntl.LOCK_UN)
            assert (listing.communicate(timeout=60)[0], listing.returncode) == ("result\n", 0)
    assert "still deleting" in message


def test_output_runs_spark_in_the_driver_and_works_with_wait(sparkd, tmp_path):
    (tmp_path / "main.py").write_text("import os, shutil; shutil.copy(os.environ['PYSPARK_SUBMIT_ARGS'].split()[1], 'properties')")
    options = ("--working-dir", ".", "--conf", f"spark.pyspark.python={sys.executable}", "--py", "main.py")
    output = sparkd("submit", "--wait", "--json", "--cores", "3", "--output", "properties", *options)
    assert json.loads(output.out)["state"] == "FINISHED"
    assert "local[3]" in output.err
    assert "spark.master=local[3]\n" in (tmp_path / "properties").read_text()
    assert "used no executors" in sparkd("submit", "--follow", *options).err
    assert "contains the program" in sparkd("submit", "--wait", "--overwrite", "--output", "main.py", *options, code=2).err


@pytest.mark.parametrize("upload", [["--working-dir", "."], []])
def test_the_command_that_follow_prints_fetches_the_new_files(sparkd, tmp_path, upload):
    output = sparkd("submit", "--follow", *upload, "--", "sh", "-c", "mkdir -p empty out/a; echo 1 >out/a/b; echo 2 >./-x")
    assert sparkd("fetch", driver_of(output)).out == "-x\nout/a/b\n"
    sparkd(*re.search(r"run: sparkd (.*)", output.err)[1].split())
    assert files(tmp_path) == {"out/a/b": "1\n", "-x": "2\n"}


def test_a_transfer_resumes_after_a_leader_kill_and_a_worker_kill(sparkd, cluster, tmp_path, monkeypatch):
    standing_by(cluster)
    actions = {1 << 20: lambda: cluster.kill(leading(cluster).name), 50 << 20: lambda: cluster.kill("worker-1")}
    during_transfer(monkeypatch, actions)
    output = sparkd(*job("head -c 120M /dev/urandom >out; sha256sum <out", "--output", "out"))
    assert not actions
    assert hashlib.sha256((tmp_path / "out").read_bytes()).hexdigest() == output.out.split()[0]


def test_a_transfer_of_changing_files_fails_and_leaves_nothing(sparkd, cluster, tmp_path, monkeypatch):
    driver = driver_of(sparkd(*job("mkdir out; echo old >out/a; truncate -s 80M out/b")))
    during_transfer(monkeypatch, {1 << 20: lambda: (cluster.work_dir("worker-1") / driver / "1/job/out/a").write_text("new\n")})
    assert "changed on the worker" in sparkd("fetch", driver, "out", code=1).err
    assert not list(tmp_path.iterdir())


def test_a_viewer_cannot_fetch_from_the_leader_or_the_worker(sparkd, cluster):
    driver, client = driver_of(sparkd(*job("echo 1 >out"))), cluster.client()
    client.driver(driver)
    viewer = Token(sign({"sub": "vera", "role": "viewer"}, parse_token_key(cluster.token_key_file.read_text().strip()))).header()
    paths = (f"/sparkd/v1/drivers/{driver}{rest}" for rest in ("", "/files", "/files?path=out"))
    assert [request(client.leader, "GET", path, None, viewer, tls=client.tls).status for path in paths] == [200, 403, 403]
    client.tls.context.load_cert_chain(cluster.shape.web_tls.key_file)  # The reverse proxy presents this certificate for a viewer.
    answer = request(("127.0.0.1", cluster.ports.workers[0].web), "GET", f"/files?owner={driver}&number=1&path=&offset=0", tls=client.tls)
    assert (answer.status, answer.body["error"][:15]) == (403, "Only the leader")


def test_a_reverted_worker_marks_its_files_and_a_reset_worker_keeps_them(tmp_path, monkeypatch, capfd):
    with LocalCluster(tmp_path / "up", masters=1, workers=1, recovery="filesystem") as cluster:
        monkeypatch.chdir(tmp_path)
        monkeypatch.setenv("SPARKD_MASTERS", ",".join(f"{host}:{port}" for host, port in cluster.rest))
        client = cluster.client()
        worker_directory = cluster.directory / "worker-1"

        def sparkd(*words, code=0):
            exit_code, output = cli.run(words), capfd.readouterr()
            assert exit_code == code, output
            return output

        def restart_worker(change):
            cluster.stop("worker-1")
            change()
            started_ms = time.time() * 1000
            cluster.start_one("worker-1")
            until(lambda: any(row["state"] == "ALIVE" and row["lastheartbeat"] > started_ms for row in client.workers()))

        earlier = driver_of(sparkd("submit", "--follow", "--", "sh", "-c", "echo data | tee out.txt"))
        script = f"echo part1 | tee out.txt; until [ -e {tmp_path}/continue ]; do sleep 0.1; done; echo part2 | tee -a out.txt"
        reverted = sparkd("submit", "--", "sh", "-c", script).out.strip()
        log = cluster.work_dir("worker-1") / reverted / "1/stdout"
        until(lambda: log.exists() and log.read_text())
        subprocess.run(["cp", "-a", worker_directory, tmp_path / "snapshot"], check=True)
        (tmp_path / "continue").touch()
        until(lambda: client.driver(reverted)["state"] == "FINISHED")
        assert sparkd("logs", reverted) == ("part1\npart2\n", "")

        restart_worker(lambda: (shutil.rmtree(worker_directory), (tmp_path / "snapshot").rename(worker_directory)))
        assert "older than the job's result" in sparkd("fetch", reverted, "out.txt", code=1).err
        logs = sparkd("logs", reverted)
        assert (logs.out, logs.err.count("may be incomplete")) == ("part1\n", 1)

        restart_worker(lambda: sparkd("reset-worker", "--work-dir", str(cluster.work_dir("worker-1"))))
        assert sparkd("logs", earlier) == ("data\n", "")
        sparkd("fetch", earlier, "out.txt")
        assert (tmp_path / "out.txt").read_text() == "data\n"
