"""The procedures that the manual promises to be harmless keep the processes of a supervised stream and of a plain job."""

import asyncio
import contextlib
import http.client
import json
import os
import signal
import subprocess
import time
from pathlib import Path

import pytest
from labs import PROGRAMS, ROOT, committed_rows, run, until

from sparkd.client import rest
from sparkd.rpc.control import WrongSecret, connect

HERE = Path(__file__).parent
RPC_PORT, WEB_PORT = 7077, 8080
MASTER_SECRET = "/etc/spark-master/cluster.secret"
WORKER_SECRET = "/var/lib/spark/secrets/cluster.secret"
BACKUPS = "/var/lib/spark-master/record-backups"
#: The jobs run on these hosts, so that a test can switch off the remaining host.
JOB_HOSTS = ("spark-a", "spark-b")
IDLE_HOST = "spark-c"
WORKERS_SEND_TASK = "Update the workers' cluster secrets for the step send"
#: This is four times the worker timeout.
WORKERS_DELAY_S = 60
STREAM = ["--supervise", "--conf", "spark.dynamicAllocation.enabled=false", "--executor-cores", "1", "--total-executor-cores", "1"]
#: This matches both drivers and the executor. The brackets keep the pattern from matching the shell that runs pgrep.
JOB_PROCESSES = "[s]leep 86399|[s]tream[.]py|[C]oarseGrainedExecutorBackend"


class Jobs:
    """A supervised stream and a plain job."""

    def __init__(self, lab):
        self._lab = lab
        name = f"stream-{time.time_ns()}"
        self._output = lab.shared_directory(name) / "rows"
        program = ["--working-dir", ".", "--py", "stream.py", "--", f"/srv/shared/{name}", "1"]
        self.ids = [lab.submit(*STREAM, *program, cwd=HERE / "project"), lab.submit("--memory", "64m", "--", "sleep", "86399")]
        until(lambda: committed_rows(self._output) and self._states() == ["RUNNING"] * 2, "both jobs to run")
        self._initial_processes = self._processes()
        assert len(self._initial_processes) >= 3

    def _states(self):
        return [self._lab.client.driver(driver_id)["state"] for driver_id in self.ids]

    def _processes(self):
        return {(host, pid) for host in JOB_HOSTS for pid in self._lab.on_host(host, f"pgrep --full '{JOB_PROCESSES}' || true").split()}

    def expect_no_harm(self):
        assert self._processes() == self._initial_processes
        committed = len(committed_rows(self._output))
        until(lambda: len(committed_rows(self._output)) > committed, "the stream to continue")
        values = sorted(row["value"] for row in committed_rows(self._output))
        assert values == list(range(len(values)))
        assert self._states() == ["RUNNING"] * 2
        assert [self._lab.client.driver(driver_id)["attempt"] for driver_id in self.ids] == [1, 1]


@pytest.fixture(scope="module")
def jobs(lab):
    if not lab.on_host(IDLE_HOST, "find /etc/systemd/system -name spark-master.service"):  # The drills may have deployed the cluster.
        lab.play("site.yml")
    lab.write_bundle()
    lab.on_host(IDLE_HOST, "systemctl stop spark-worker")
    started = Jobs(lab)
    lab.on_host(IDLE_HOST, "systemctl start spark-worker")
    yield started
    for driver_id in started.ids:
        lab.client.kill(driver_id)
    until(lambda: all(lab.client.driver(driver_id)["state"] == "KILLED" for driver_id in started.ids), "both jobs to stop")


@contextlib.contextmanager
def rotation_before_the_workers_change(lab, directory):
    """Start a rotation, and yield its process while the masters send the new secret and the workers send the old secret."""
    pause_file, log_file = directory / "paused", directory / "site.log"
    environment = {
        "ANSIBLE_CALLBACK_PLUGINS": f"{ROOT}/plugins/callback:{HERE}/callbacks",
        "PAUSE_BEFORE": WORKERS_SEND_TASK,
        "PAUSE_FILE": str(pause_file),
    }
    command = [PROGRAMS / "ansible-playbook", "-i", lab.inventory, "site.yml", "-e", "sparkd_rotate=cluster"]
    with log_file.open("w") as log:
        options = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, "start_new_session": True}
        playbook = subprocess.Popen(command, cwd=ROOT, env=os.environ | environment, **options)
    try:
        until(lambda: pause_file.exists() or playbook.poll() is not None, "the masters to send the new secret")
        assert playbook.poll() is None
        assert all(read_secret(lab, host, MASTER_SECRET) != read_secret(lab, host, WORKER_SECRET) for host in lab.hosts)
        yield playbook
    finally:
        pause_file.unlink(missing_ok=True)
        playbook.wait()
        print(log_file.read_text())


def read_secret(lab, host, path=MASTER_SECRET):
    return lab.on_host(host, f"cat {path}").strip().encode()


def accepting_masters(lab, secret):
    async def accepts(address):
        try:
            (await connect(address, RPC_PORT, secret, timeout_s=30)).abort()
        except WrongSecret:
            return False
        return True

    return {host for host, address in lab.hosts.items() if asyncio.run(accepts(address))}


def expect_a_complete_rotation(lab, old_secret):
    (new_secret,) = {read_secret(lab, host, path) for host in lab.hosts for path in (MASTER_SECRET, WORKER_SECRET)}
    assert accepting_masters(lab, new_secret) == set(lab.hosts)
    assert accepting_masters(lab, old_secret) == set()
    assert not [warning for warning in lab.healthy_status()["warnings"] if "cluster secret" in warning]


def health_status(lab, host, path):
    try:
        return rest.request((lab.hosts[host], WEB_PORT), "GET", path, tls=lab.client.tls).status
    except (OSError, http.client.HTTPException):
        return None


def read_status(lab, directory):
    lab.play("playbooks/status.yml", "-e", f"status_must_be_healthy=false status_file={directory}/status.json")
    return json.loads((directory / "status.json").read_text())


def test_a_rotation_in_which_the_workers_change_a_minute_after_the_masters(lab, jobs, tmp_path):
    old_secret = read_secret(lab, IDLE_HOST)
    with rotation_before_the_workers_change(lab, tmp_path) as playbook:
        # The workers must authenticate again, and the new leader must accept them with the old secret.
        lab.on_host(lab.leader(), "systemctl restart spark-master")
        lab.on_host(lab.driver_host(jobs.ids[0]), "systemctl restart spark-worker")
        time.sleep(WORKERS_DELAY_S)
    assert playbook.returncode == 0
    expect_a_complete_rotation(lab, old_secret)
    jobs.expect_no_harm()


@pytest.mark.slow
def test_an_interrupted_rotation_is_completed_while_a_host_is_off(lab, jobs, tmp_path):
    old_secret = read_secret(lab, IDLE_HOST)
    with rotation_before_the_workers_change(lab, tmp_path) as playbook:
        os.killpg(playbook.pid, signal.SIGKILL)
    status = read_status(lab, tmp_path)
    assert status["healthy"]
    assert any("a rotation of the cluster secret is unfinished" in warning for warning in status["warnings"])
    jobs.expect_no_harm()

    # A later playbook would otherwise wait for the dead ssh connection.
    run(PROGRAMS / "ansible", "-i", lab.inventory, IDLE_HOST, "-m", "meta", "-a", "reset_connection")
    run("podman", "kill", IDLE_HOST)
    try:
        # Without the option, the run would keep the secret that the absent master already sends.
        assert "is unfinished" not in lab.play("site.yml", "--limit", f"!{IDLE_HOST}", "-e", "sparkd_rotate=cluster lock_wait_s=120")
    finally:
        lab.start_hosts()
    until(lambda: "event=cluster_secret_retired" in lab.on_host(IDLE_HOST, "journalctl -u spark-master"), "the stale master's warning")
    problems = [problem["message"] for problem in read_status(lab, tmp_path)["problems"]]
    assert f"the master on {IDLE_HOST} missed a rotation of the cluster secret, and cannot lead" in problems

    for host in JOB_HOSTS:
        lab.on_host(host, "systemctl stop spark-master")
    for _ in range(10):
        assert [health_status(lab, IDLE_HOST, path) for path in ("/livez", "/readyz", "/leader")] == [200, 503, 503]
        time.sleep(1)
    for host in JOB_HOSTS:
        lab.on_host(host, "systemctl start spark-master")

    lab.play("site.yml")
    expect_a_complete_rotation(lab, old_secret)
    jobs.expect_no_harm()


@pytest.mark.slow
def test_new_certificates_keys_queues_packages_and_limits(lab, jobs):
    files = "/etc/spark-ha/access/web.pem /etc/spark-master/rest.key /home/spark/.ssh/id_ed25519.pub"
    before = set(lab.on_host(IDLE_HOST, f"sha256sum {files}").splitlines())
    changes = {
        "certificates_rotate": ["hosts"],
        "sparkd_rotate": ["rest"],
        "ssh_trust_rotate": True,
        "spark_queues": {"default": {"guarantee": 60}, "etl": {"guarantee": 40}},
        "spark_python_packages": ["six"],
        "spark_job_limits": False,
    }
    lab.play("site.yml", "-e", json.dumps(changes))
    assert before.isdisjoint(lab.on_host(IDLE_HOST, f"sha256sum {files}").splitlines())
    lab.set_variables({name: value for name, value in changes.items() if not name.endswith("_rotate")})
    jobs.expect_no_harm()
    lab.submit("--wait", "--queue", "etl", "--memory", "64m", "--", "/opt/spark-ha/packages/python3", "-c", "import six")


@pytest.mark.slow
def test_a_rolling_restart(lab, jobs):
    lab.play("playbooks/restart.yml")
    jobs.expect_no_harm()


@pytest.mark.slow
def test_the_restore_of_a_backup(lab, jobs):
    backup = lab.on_host(IDLE_HOST, f"systemctl restart spark-backup.service; ls {BACKUPS}/*.json").split()[-1]
    cluster_id = backup.removeprefix(BACKUPS).removesuffix(".json").split("-", 2)[2]
    for command in (
        "systemctl stop spark-master",
        f"runuser -u spark-master -- bash -lc 'sparkd reset-master --cluster-id {cluster_id}'",
        "systemctl start spark-master",
    ):
        for host in lab.hosts:
            lab.on_host(host, command)
    assert lab.new_client().drivers() == []
    lab.play("playbooks/restore.yml", "-e", f"restore_host={IDLE_HOST} restore_from={backup}")
    jobs.expect_no_harm()
