"""The job options of `sparkd submit`, and the saved logs, against real daemons with ZooKeeper."""

import re
from urllib.request import urlopen

import pytest
from support import live_files
from support.polling import is_running, until

from sparkd import cli
from sparkd.processes.disk import retention, staged_files_sweep, working_files
from sparkd.up import LocalCluster, Shape

pytestmark = pytest.mark.lease

#: These commands act like the writes jar before an append to the table `orders`.
RECORD_WRITE = (
    'test -z "$SPARKD_WRITES_FILE" || echo "write shop.orders" >>"$SPARKD_WRITES_FILE"; '
    'until test -z "$SPARKD_WRITES_STORED" -o -e "$SPARKD_WRITES_STORED-write"; do sleep 0.05; done'
)
NOT_REPEATED = ("has begun to write to shop.orders", "none, some or all of the rows", "... BY NAME", "sparkd submit --repeat-writes")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with LocalCluster(tmp_path_factory.mktemp("options"), Shape(masters=2, workers=1, zookeeper=1)) as running:
        yield running


@pytest.fixture
def sparkd(cluster, tmp_path, monkeypatch, capfd):
    cluster.start()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SPARKD_MASTERS", ",".join(f"{host}:{port}" for host, port in cluster.rest))

    def run(words, script="", code=0):
        found, output = cli.run(words.split() + ["--", "sh", "-c", script] * bool(script)), capfd.readouterr()
        assert found == code, output
        return output

    return run


def driver_of(output):
    return re.search(r"driver-[\d-]+", output.out + output.err)[0]


def page(cluster, path):
    port = next(master.web for master in cluster.ports.masters if master.name == cluster.leader())
    with urlopen(f"http://127.0.0.1:{port}/{path}") as response:
        return response.read().decode()


def test_the_logs_of_all_failed_attempts_outlive_the_worker_and_the_leader(sparkd, cluster):
    output = sparkd("submit --follow --retries 1", "seq 30000; echo failure $SPARKD_ATTEMPT >&2; exit 7", code=7)
    assert output.out.count("\n30000\n") == 2
    until(lambda: len(live_files.find(cluster.directory, "uploads/[0-9a-f]*")) == 4, 60, "the copies on both masters")
    cluster.client().driver(driver := driver_of(output))  # The response waits for the record's write.
    for name in ("worker-1", cluster.leader()):
        cluster.kill(name, restart=False)
    for attempt in (1, 2):
        saved = sparkd(f"logs --attempt {attempt} {driver}")
        assert saved.out == output.out[-65536:] and f"failure {attempt}" in saved.err and "keep only its end" in saved.err
    assert "failure 2" in sparkd(f"status {driver}").out
    until(lambda: "failure 2" in page(cluster, f"driver/?driverId={driver}"), 60, "the log in the web UI")


def test_a_final_notice_prevents_the_retries_and_outlives_the_leader(sparkd, cluster):
    script = '{ seq -f "warning Skipped /t%g." 12; echo "final Rows overlap."; } >>"$SPARKD_NOTICES_FILE"; exit 7'
    texts = ("Skipped /t1.", "Skipped /t10.", "2 more warnings", "a retry cannot help: Rows overlap")
    for option, code in (("--follow", 7), ("--wait", 1)):
        output = sparkd(f"submit {option} --retries 2", script, code=code)
        assert [output.err.count(text) for text in texts] == [1, 1, 1, 1]
    driver = driver_of(output)
    assert cluster.client().driver(driver)["attempt"] == 1  # The response waits for the record's write.
    cluster.kill(cluster.leader())
    for shown in (sparkd(f"status {driver}").out, page(cluster, f"driver/?driverId={driver}")):
        assert all(text in shown for text in texts)


def test_a_job_that_has_written_is_retried_only_with_repeat_writes(sparkd, cluster, tmp_path):
    script = f"{RECORD_WRITE}; echo row >>{tmp_path}/$SPARK_DRIVER_ID; echo 'ValueError: late' >&2; exit 7"
    for option, code in (("--follow", 7), ("--wait", 1)):
        output = sparkd(f"submit {option} --retries 2", script, code=code)
        assert [output.err.count(text) for text in NOT_REPEATED] == [1, 1, 1, 1]
    driver = driver_of(output)
    assert (tmp_path / driver).read_text() == "row\n"
    page_text = re.sub(r"<[^>]*>", "", page(cluster, f"driver/?driverId={driver}"))
    for shown in (sparkd(f"status {driver}").out, page_text):
        assert all(text in shown for text in NOT_REPEATED)
    assert "used 0 of its 2 retries" in sparkd(f"explain {driver}").out
    repeating = driver_of(sparkd("submit --wait --retries 1 --repeat-writes", script, code=1))
    assert (tmp_path / repeating).read_text() == "row\nrow\n"


def test_a_job_with_an_output_keeps_its_retries_and_fetches_no_record(sparkd, tmp_path):
    output = sparkd("submit --wait --retries 1 --disconnect-timeout 60s --output out", "echo 1 >out; test $SPARKD_ATTEMPT = 2")
    assert [path.name for path in tmp_path.iterdir()] == ["out"]
    assert ".sparkd" not in "".join(sparkd(f"fetch {driver_of(output)}"))


def test_a_write_waits_for_the_next_leader_and_a_stopped_worker_does_not_repeat_it(sparkd, cluster, tmp_path):
    def submit(name, steps):
        script = f"cd {tmp_path}; test $SPARKD_ATTEMPT = 1 || exit 0; : >{name}; {steps}; exec sleep 600"
        driver = driver_of(sparkd("submit --memory 64m --disconnect-timeout 10m", script))
        until((tmp_path / name).exists, 60, f"the start of {name}")
        return driver

    writer = submit("writer", f"until test -e go; do sleep 0.05; done; {RECORD_WRITE}; echo row >>orders")
    reader = submit("reader", "true")
    for master in cluster.ports.masters:
        cluster.kill(master.name, restart=False)
    (tmp_path / "go").touch()
    until((cluster.work_dir("worker-1") / writer / "1/.sparkd-writes").read_text, 60, "the record")
    assert not (tmp_path / "orders").exists()
    cluster.start()
    until((tmp_path / "orders").exists, 60, "the write")
    cluster.kill(cluster.leader())
    cluster.stop("worker-1")
    cluster.start()
    sparkd(f"status --wait {reader}")
    assert "the worker was stopped" in (shown := sparkd(f"status --wait {writer}", code=1).out)
    assert NOT_REPEATED[0] in shown
    assert [cluster.client().driver(driver)["attempt"] for driver in (writer, reader)] == [1, 2]


def test_a_lost_attempt_that_may_have_written_is_retried_only_with_repeat_writes(sparkd, cluster, tmp_path):
    script = f"test $SPARKD_ATTEMPT = 2 || {{ : >{tmp_path}/started; exec sleep 600; }}"
    driver = driver_of(sparkd("submit --memory 64m --retries 1", script))
    until((tmp_path / "started").exists, 60, "the start")
    cluster.kill("worker-1", restart=False)
    until(lambda: "not responding" in sparkd(f"explain {driver}").out, 60, "the disconnection")
    for selection in (driver, "--state RUNNING"):
        assert f"--give-up --repeat-writes {driver}" in sparkd(f"kill --give-up {selection}", code=1).out
    sparkd(f"kill --repeat-writes {driver}", code=2)
    assert "the driver is retried" in sparkd(f"kill --give-up --repeat-writes {driver}").out
    cluster.start()
    sparkd(f"status --wait {driver}")


def test_a_replacement_starts_after_a_graceful_stop_and_a_failover(sparkd, cluster, tmp_path):
    script = f"cd {tmp_path}; trap 'until test -e go; do sleep 0.1; done; echo stopped >log; exit' TERM; : >log; sleep 600 & wait"
    first = driver_of(sparkd("submit --supervise --exclusive stream --grace-period 5m", script))
    until((tmp_path / "log").exists, 60, "the first driver")
    assert first in sparkd("submit --exclusive stream", "true", code=1).err
    second = driver_of(sparkd("submit --exclusive stream --replace", f"cat {tmp_path}/log"))
    cluster.kill(cluster.leader())
    assert first in sparkd(f"explain {second}").out
    (tmp_path / "go").touch()
    assert sparkd(f"logs -f {second}").out == "stopped\n"


def test_a_timeout_releases_the_follower_but_not_the_name(sparkd, cluster):
    cluster.pause("worker-1")
    submit = "submit --exclusive nightly --timeout 3s --request-id 1"
    driver = driver_of(sparkd(submit, "sleep 600"))
    cluster.kill("worker-1", restart=False)
    assert "timed out" in sparkd(f"{submit} --follow --patience 1h", "sleep 600", code=124).err
    for text in (
        sparkd("submit --exclusive nightly", "true", code=1).err,
        sparkd(f"status {driver}").out,
        page(cluster, f"driver/?driverId={driver}"),
    ):
        assert "may still be running" in text
    sparkd(f"kill --give-up {driver}")
    sparkd("submit --exclusive nightly", "true")


def test_only_a_job_with_a_disconnect_timeout_stops_without_masters_and_runs_again(sparkd, cluster, tmp_path):
    def submit(name, options):
        script = f"cd {tmp_path}; echo $$ >{name}.tmp; mv {name}.tmp {name}-$SPARKD_ATTEMPT; until test -e go; do sleep 0.1; done"
        driver = driver_of(sparkd(f"submit --memory 64m {options}", script))
        until((tmp_path / f"{name}-1").exists, 60, f"the start of {name}")
        return driver, int((tmp_path / f"{name}-1").read_text())

    limited, limited_pid = submit("limited", "--disconnect-timeout 60s")
    nightly, nightly_pid = submit("nightly", "--exclusive outage --timeout 3h")
    assert "has no attempt on a DEAD worker" in sparkd(f"kill --lost-attempts {limited}").out
    for master in cluster.ports.masters:
        cluster.kill(master.name, restart=False)
    until(lambda: not is_running(limited_pid), 120, "the disconnect timeout")
    assert is_running(nightly_pid)
    (tmp_path / "go").touch()
    cluster.start()
    for driver, attempt in ((limited, 2), (nightly, 1)):
        sparkd(f"status --wait {driver}")
        assert cluster.client().driver(driver)["attempt"] == attempt


def test_the_worker_tracks_fetches_and_explains_deleted_files(sparkd, cluster):
    driver = driver_of(sparkd("submit --wait --output out", "echo 1 >out; echo log; exit 1", code=1))
    logs = cluster.work_dir("worker-1") / driver / "1"
    assert working_files.has_unfetched_outputs(logs)
    sparkd(f"fetch {driver} out", code=1)  # The job has failed, so the copy may be incomplete.
    until(lambda: not working_files.has_unfetched_outputs(logs), 60, "the record of the fetch")
    until((cluster.work_dir("worker-1") / ".sparkd/run" / driver / "d1" / staged_files_sweep.DONE).exists)
    retention._remove_working_files(logs, "")
    assert "disk was nearly full" in sparkd(f"fetch {driver} out --to again", code=1).err
    assert sparkd(f"logs {driver}").out == "log\n"


def test_a_supervised_error_is_in_the_metrics(sparkd, cluster):
    for options in ("--supervise", ""):
        sparkd(f"submit --wait {options} -- /no/such/command", code=1)
    assert "sparkd_drivers_supervised_errors 1.0" in page(cluster, "metrics")


@pytest.mark.parametrize(
    "options", ["--retries 1 --supervise", "--replace", "--exclusive=", "--timeout 0", "--grace-period soon", "--disconnect-timeout 5s"]
)
def test_invalid_options_are_usage_errors(sparkd, options):
    assert re.match(r"[a-z-]+", options)[0] in sparkd(f"submit {options}", "true", code=2).err


def test_a_drain_repeats_only_a_job_that_has_retries(sparkd, cluster, tmp_path):
    script = f"echo $SPARKD_ATTEMPT >>{tmp_path}/$SPARK_DRIVER_ID; test $SPARKD_ATTEMPT = 2 || exec sleep 600"
    once, twice = [driver_of(sparkd(f"submit --memory 64m --retries {retries}", script)) for retries in (0, 1)]
    until(lambda: (tmp_path / once).exists() and (tmp_path / twice).exists(), 60, "the start of both jobs")
    drain = f"drain --work-dir {cluster.work_dir('worker-1')}"
    sparkd(f"{drain} --end")
    until(lambda: "RUNNING" not in [cluster.client().driver(driver)["state"] for driver in (once, twice)], 60, "the drain")
    sparkd(f"{drain} --undo")
    sparkd(f"status --wait {twice}")
    assert "drained" in sparkd(f"status --wait {once}", code=1).out
    assert [(tmp_path / driver).read_text() for driver in (once, twice)] == ["1\n", "1\n2\n"]
