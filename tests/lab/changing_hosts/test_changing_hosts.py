"""The procedures of docs/hosts.md and docs/scaling.md on the example inventory. Each test continues with the previous test's cluster."""

import json
import re
import subprocess
import time
from pathlib import Path

import pytest
from client_runtimes import client_environ, connect_virtualenv
from labs import NETWORK, ROOT, committed_rows, run, until
from spark_programs import home_of

HERE = Path(__file__).parent
HOSTS = ("spark-a", "spark-b", "spark-c")
OWN_OPTIONS = "extraJavaOptions=-XX:TieredStopAtLevel=1"
JOB = ["--total-executor-cores", "1", "--conf", f"spark.driver.{OWN_OPTIONS}", "--conf", f"spark.executor.{OWN_OPTIONS}"]
APT = "DEBIAN_FRONTEND=noninteractive apt-get -qy --no-install-recommends -o Dpkg::Options::=--force-confold"
UPDATED_PACKAGES = "openjdk-17-jre-headless python3.11 python3.11-minimal libpython3.11-minimal libpython3.11-stdlib"
INSTALL_OLDEST_VERSIONS = f"""
{APT} update
for name in {UPDATED_PACKAGES}; do
  versions="$versions $name=$(apt-cache madison "$name" | awk 'END {{ print $3 }}')"
done
{APT} --allow-downgrades install $versions
"""


def drain(lab, hosts):
    lab.play("playbooks/drain.yml", "-e", f"drain={hosts} drain_move_supervised=true")


def undo_drain(lab, hosts):
    lab.play("playbooks/drain.yml", "-e", f"drain={hosts} drain_undo=true")


def finished_records(lab):
    drivers = lab.client.drivers()
    return {(driver["id"], driver["state"], driver["ended_ms"]) for driver in drivers if driver["ended_ms"]}


def new_table(lab):
    """Return a new directory's path on this machine and on the hosts."""
    name = f"table-{time.time_ns()}"
    return lab.shared / "warehouse" / name, f"/srv/shared/warehouse/{name}"


def submit_project(lab, *arguments):
    return lab.submit(*JOB, "--project", ".", *arguments, cwd=HERE / "project")


def run_project(lab, python):
    """Run the batch, and verify its rows and the version of its Python."""
    table, path = new_table(lab)
    submit_project(lab, "--follow", "--py", "batch.py", "--", path)
    assert sorted(rows(table), key=lambda row: row["id"]) == [{"id": number, "python": python} for number in range(1000)]


def start_connect_writer(lab, path, stop_file):
    home = home_of("4.3")
    libraries = ":".join(map(str, home.glob("python/lib/*.zip")))
    environ = client_environ(connect_virtualenv()) | {"PYTHONPATH": libraries, "SPARK_HOME": str(home)}
    command = lab.bundle_command("python3", HERE / "connect_writer.py", path, stop_file, scripts=("connect.sh",))
    return subprocess.Popen(command, env=environ, stdout=subprocess.PIPE, text=True)


def rows(table):
    return [json.loads(line) for path in table.glob("part-*") for line in path.read_text().splitlines()]


def wait_for_more(read_rows, table):
    """Wait for two further writes, because the first one may have begun earlier."""
    for _ in range(2):
        count = len(read_rows(table))
        until(lambda count=count: len(read_rows(table)) > count, f"more rows in {table}")


@pytest.mark.lab_first
def test_a_host_whose_ids_are_taken_is_deployed_and_reported(lab):
    for host in HOSTS:
        lab.on_host(host, INSTALL_OLDEST_VERSIONS)
    lab.on_host("spark-a", "groupadd --gid 378 other && useradd --system --uid 377 --gid 378 other")
    output = lab.play("site.yml", succeeds=False)
    assert "other has the cluster's id 377" in output
    assert "wrong ownership" in output and "is not shared" not in output
    assert lab.on_host("spark-b", "id -u spark") == lab.on_host("spark-c", "id -u spark") == "377\n"
    assert "The user spark has different ids: 377 on spark-b and spark-c" in lab.play("site.yml", "--check", "--tags", "java_install")


@pytest.mark.lab_first
def test_the_manuals_repair_makes_the_ids_equal(lab):
    section = (ROOT / "docs/hosts.md").read_text().partition("### Change an account's id")[2]
    old_uid, old_gid = lab.on_host("spark-a", "id -u spark; getent group spark-submit | cut -d: -f3").split()
    lab.on_host("spark-a", "userdel other")
    drain(lab, "spark-a")
    lab.play("playbooks/stop.yml", "--limit", "spark-a")
    lab.on_host("spark-a", re.search(r"```sh\n(.*?)```", section, re.DOTALL)[1])
    run("chown", "-Rh", f"--from={old_uid}", "377", lab.shared / "warehouse")
    run("chown", "-Rh", f"--from=:{old_gid}", ":378", lab.shared / "warehouse")
    assert "different ids" not in lab.play("site.yml")
    undo_drain(lab, "spark-a")
    lab.write_bundle()


def update_java_and_python(lab, host):
    query = "dpkg-query --show openjdk-17-jre-headless"
    before = lab.on_host(host, query)
    output = lab.on_host(host, f"{APT} install {UPDATED_PACKAGES}")
    print(host, *re.findall(r"Unpacking .*", output), sep="\n  ")
    if lab.on_host(host, query) == before:
        pytest.skip("not applicable: Debian currently offers only one version of Java's package")


def services_on_replaced_java(lab):
    return {warning.partition(" still runs")[0] for warning in lab.healthy_status()["warnings"] if "has been replaced" in warning}


def test_a_stream_and_a_connect_session_keep_writing_through_package_updates(lab, tmp_path):
    stream_table, stream_path = new_table(lab)
    connect_table, connect_path = new_table(lab)
    stream = submit_project(lab, "--conf", "spark.task.maxFailures=1", "--py", "stream.py", "--", stream_path)
    with start_connect_writer(lab, connect_path, tmp_path / "stop") as writer:
        try:
            until(lambda: committed_rows(stream_table) and rows(connect_table), "the first rows")
            for host in HOSTS:
                update_java_and_python(lab, host)
            wait_for_more(committed_rows, stream_table)
            wait_for_more(rows, connect_table)
        except BaseException:
            lab.client.kill(stream)
            raise
        finally:
            (tmp_path / "stop").touch()
        written = int(writer.communicate()[0])
    assert sorted(row["id"] for row in rows(connect_table)) == list(range(written))
    run_project(lab, "3.11")

    everywhere = ", ".join(HOSTS)
    expected = {f"zookeeper.service on {everywhere}", f"spark-shuffle.service on {everywhere}", "spark-connect.service on spark-b"}
    assert services_on_replaced_java(lab) == expected
    assert "/bin/java. A restart ends all Connect sessions" in lab.play("site.yml", "--check")
    lab.play("site.yml")
    assert not services_on_replaced_java(lab)

    wait_for_more(committed_rows, stream_table)
    driver = lab.client.driver(stream)
    lab.client.kill(stream)
    assert (driver["state"], driver["attempt"]) == ("RUNNING", 1)
    until(lambda: lab.client.driver(stream)["ended_ms"], "the end of the stream")
    numbers = sorted(row["id"] for row in committed_rows(stream_table))
    assert numbers == list(range(len(numbers)))
    print(f"The stream wrote {len(numbers)} rows and the Connect session {written}, each once.")


@pytest.mark.lab_last
def test_a_dead_master_is_replaced_under_a_new_name(lab):
    records = finished_records(lab)
    run("podman", "rm", "--force", "--time", "0", "spark-a")
    lab.hosts_file.write_text(lab.hosts_file.read_text().replace("spark-a", "spark-d").replace(f"{NETWORK}.11", f"{NETWORK}.14"))
    lab.start_hosts()
    lab.play("site.yml", "-e", f"spark_forget_masters={NETWORK}.11")
    lab.write_bundle()
    status = lab.healthy_status()
    assert {status["leader"], *status["standbys"]} == {"spark-b", "spark-c", "spark-d"}
    for host in ("spark-b", "spark-c"):
        record = json.loads(lab.on_host(host, "find /var/lib/spark-master -name store.json -exec cat {} +"))
        assert f"spark://{NETWORK}.14:7077" in record["masters"] and f"spark://{NETWORK}.11:7077" not in record["masters"]
    assert records and records <= finished_records(lab)


@pytest.mark.lab_last
def test_projects_run_during_and_after_an_upgrade_to_debian_13(lab):
    records = finished_records(lab)
    drain(lab, "spark-c")
    lab.play("playbooks/stop.yml", "--limit", "spark-c")
    lab.on_host(
        "spark-c", f"sed -i s/bookworm/trixie/ /etc/apt/sources.list; {APT} update; {APT} dist-upgrade; {APT} purge python3.11-minimal"
    )
    run("podman", "restart", "spark-c")
    message = "sparkd was installed for Python 3.11, but this host now has 3.13. Run site.yml."
    until(lambda: message in lab.on_host("spark-c", "journalctl -t spark-worker"), "the worker's error")
    run_project(lab, "3.11")
    assert "Python differs between hosts" in lab.play("site.yml")
    run_project(lab, "3.11")

    drain(lab, "spark-b,spark-d")
    undo_drain(lab, "spark-c")
    run_project(lab, "3.13")
    assert lab.healthy_status()["workers"]["alive"] == 1
    assert records and records <= finished_records(lab)
