"""The recipes of docs/data.md with table formats, on a secure lab with separate users."""

import json
import re
import secrets
import shutil
import subprocess

import pytest
from client_runtimes import HOSTS_JAVA
from labs import GATEWAY, run, until
from support import data_servers
from support.data_servers import block, spark_home

from ..data_services import HERE, WORKERS, read_event_log

VERSION = "4.1.4"
SMALL = ["--executor-memory", "900m", "--executor-cores", "1", "--total-executor-cores", "1", "--conf", "spark.sql.shuffle.partitions=1"]
#: Only a class of the package can compute this result.
PACKAGE = "commons-validator:commons-validator:1.9.0"
NEEDS_PACKAGE = "SELECT id FROM range(10) WHERE reflect('org.apache.commons.validator.GenericValidator', 'isInt', string(id)) = 'true'"


def output_after_success(lab, laptop, driver):
    until(lambda: lab.client.driver(driver)["ended_ms"], f"the end of {driver}")
    assert lab.client.driver(driver)["state"] == "FINISHED", laptop.shell("sparkd", "status", driver)
    return laptop.shell("sparkd", "logs", driver)


def get_from_leader(lab, laptop, path):
    script = 'curl -sS --cacert "$SPARKD_CA_FILE" -H "Authorization: Bearer $(cat "$SPARKD_TOKEN_FILE")" "$0"'
    return laptop.shell("sh", "-c", script, f"https://{lab.hosts[lab.leader()]}:8080{path}")


def wait_for_workers(lab):
    until(lambda: sum(worker["state"] == "ALIVE" for worker in lab.client.workers()) == len(WORKERS), "all workers")


@pytest.fixture(scope="module")
def jar(lab, tmp_path_factory):
    classes = tmp_path_factory.mktemp("classes")
    run("javac", "--release", HOSTS_JAVA, "-proc:none", "-cp", f"{spark_home(VERSION)}/jars/*", "-d", ".", HERE / "Query.java", cwd=classes)
    run("jar", "cf", lab.shared / "data/query.jar", "Query.class", cwd=classes)
    return "/srv/shared/data/query.jar"


def test_a_second_run_needs_no_repository_and_changes_nothing(lab):
    output = lab.play("site.yml", "-e", "spark_maven_repositories=file:///nonexistent")
    assert re.findall(r"changed=(\d+)", output) == ["0"] * 3, output


def test_an_export_with_private_keys_survives_a_leader_kill_and_a_power_cut(lab, servers, laptop, tmp_path):
    signals = lab.shared_directory(f"data/{secrets.token_hex()}")
    keys = block("S3", "properties", zip(("ACCESS_KEY", "SECRET_KEY"), servers.s3.keys["ada"], strict=True))
    (tmp_path / "keys").write_text(f"{keys}spark.db.password {servers.password}\n")
    options = ["--load-spark-defaults", "--properties-file", tmp_path / "keys", "--total-executor-cores", 2]
    # Both executors must run from the start, so that the power cut interrupts a task.
    options += ["--conf", "spark.dynamicAllocation.enabled=false", "--py", "export.py", "--"]
    driver = laptop.submit(
        *SMALL, *options, f"jdbc:postgresql://{servers.database}/postgres", "s3a://private/orders", f"/srv/shared/data/{signals.name}"
    )
    until(lambda: (signals / "waiting").exists() or lab.client.driver(driver)["ended_ms"], "the first half of the export")
    assert (signals / "waiting").exists(), output_after_success(lab, laptop, driver)

    secret, leader = servers.s3.keys["ada"][1], lab.leader()
    search = "grep -rlsF -f - /var/lib/spark /var/log /run /tmp /etc/spark /proc/[0-9]*/cmdline /proc/[0-9]*/environ; true"
    driver_host = lab.driver_host(driver)
    (host,) = set(WORKERS) - {driver_host}
    for user, finds in {"root": True, "spark-bob": False}.items():
        assert bool(run("podman", "exec", "-i", driver_host, "runuser", "-u", user, "--", "sh", "-c", search, input=secret)) == finds
    assert secret not in laptop.shell("sh", "-c", f"sparkd status --json {driver}; sparkd list --json", bundle="bob")

    lab.on_host(leader, "systemctl kill -s KILL --kill-who=main spark-master")
    until(lambda: lab.leader() != leader, "a new leader")
    run("podman", "kill", host)
    try:
        (signals / "continue").touch()
        application = output_after_success(lab, laptop, driver).split()[-1]
    finally:
        run("podman", "start", host)
    wait_for_workers(lab)
    assert servers.s3.column("private/orders") == list(range(100_000))
    assert {path.split("/")[2] for path in servers.s3.objects("private/orders")} == {"_SUCCESS", *(f"day={day}" for day in range(5))}
    events = read_event_log(lab, application)
    assert "ExecutorLostFailure" in events
    assert [text for text in (*servers.s3.keys["ada"], *servers.s3.keys["cluster"], servers.password) if text in events] == []
    jobs = f"/history-server/api/v1/applications/{application}/jobs"
    until(lambda: "SUCCEEDED" in get_from_leader(lab, laptop, jobs), "the history server to list the jobs")


def test_both_table_formats_work_beside_a_submitted_extension(laptop):
    options = ["--conf", "spark.sql.extensions=com.example.Own", "--conf", "spark.databricks.delta.snapshotPartitions=1"]
    found = json.loads(laptop.submit(*SMALL, "--follow", *options, "--py", "tables.py"))
    assert found["iceberg"] == found["delta"] == sorted([1, *range(0, 1000, 2)])
    assert found["extensions"] == [
        "com.example.Own",
        "io.delta.sql.DeltaSparkSessionExtension",
        "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
    ]


def test_tables_on_the_hosts_own_disks_fail_unless_they_are_exported(lab, laptop):
    """The driver's worker has no core left for the executor, which therefore runs on the other host."""
    for host in WORKERS:
        run("podman", "exec", host, "install", "-d", "-m", "1777", "/data", "/data/nfs", "/data/samba", "/data/ganesha")
        exports = {
            "/var/lib/nfs/etab": "/data/nfs\t*(rw)",
            "/etc/samba/smb.conf": "[data]\n  path = /data/samba/",
            "/etc/ganesha/ganesha.conf": 'EXPORT {\n  Path = "/data/ganesha";\n}',
        }
        for path, text in exports.items():
            run("podman", "exec", "-i", host, "install", "-D", "-m", "644", "/dev/stdin", path, input=f"{text}\n")
    shutil.copy(HERE / "local_tables_job.py", laptop.project)
    shared = lab.shared_directory(f"data/{secrets.token_hex()}")
    private = ["/tmp/tables", "/data/tables"]
    accepted = ["/data/nfs", "/data/samba", "/data/ganesha", f"/srv/shared/data/{shared.name}"]
    all_cores = lab.scenario.variables["spark_worker_cores"]
    options = ["--follow", "--cores", all_cores, "--memory", "2g", "--conf", "spark.task.maxFailures=1", "--py", "local_tables_job.py"]
    found = json.loads(laptop.submit(*SMALL, *options, "--", *private, *accepted))
    assert {path for path, error in found.items() if "is not shared" in error} == {
        f"{directory}/{kind}" for directory in private for kind in ("delta", "iceberg", "stream")
    }
    assert [found[f"{accepted[-1]}/{kind}"] for kind in ("delta", "iceberg", "stream")] == [""] * 3


def test_a_driver_on_the_laptop_gets_the_connectors_only_from_the_bundles_script(servers, laptop, tmp_path):
    command = [spark_home(VERSION) / "bin/spark-submit", *SMALL, "--conf", f"spark.driver.host={GATEWAY}"]
    keys = dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), servers.s3.keys["ada"], strict=True))
    laptop.shell(*command, "query.py", "SELECT id FROM range(10)", "s3a://private/client", scripts=("env.sh", "connectors.sh"), **keys)
    assert servers.s3.column("private/client") == list(range(10))
    laptop.shell(*command, "--master", "local", "query.py", "SELECT id FROM range(10)", tmp_path / "plain")
    assert (tmp_path / "plain/_SUCCESS").exists()


@pytest.mark.parametrize("mode", ["client", "cluster"])
def test_an_extra_spark_version_gets_s3_but_not_iceberg(lab, servers, jar, mode):
    (version,) = lab.scenario.variables["spark_extra_versions"]
    home, output = f"/opt/spark/spark-{version}", f"lake/data/extra-{mode}"
    command = ["env", f"SPARK_HOME={home}", "SPARK_CONF_DIR=/etc/spark", f"{home}/bin/spark-submit", "--deploy-mode", mode, *SMALL]
    if mode == "cluster":  # This file names the classes of all connectors.
        command += ["--properties-file", "/etc/spark/spark-defaults.conf", "--conf", "spark.standalone.submit.waitAppCompletion=true"]
        command += ["--conf", "spark.master.rest.enabled=false"]
    command += ["--class", "Query", jar, "SELECT version() AS id, current_database() AS name", f"s3a://{output}"]
    run("podman", "exec", "-w", "/tmp", "spark-c", "runuser", "-u", "spark-ada", "--", *command)
    assert [text.split()[0] for text in servers.s3.column(output)] == [version]


@pytest.mark.parametrize(("user", "kind"), [("ada", "python"), ("bob", "jar")])
def test_separate_users_download_packages(lab, servers, laptop, jar, user, kind):
    # The hosts need this machine's CAs behind a proxy that inspects TLS.
    shutil.copy("/etc/ssl/certs/java/cacerts", lab.shared / "data")
    options = [
        "--follow",
        "--packages",
        PACKAGE,
        "--conf",
        "spark.driver.extraJavaOptions=-Djavax.net.ssl.trustStore=/srv/shared/data/cacerts",
    ]
    # Spark's default settings would also query a second repository.
    resolver = '<settings defaultResolver="central"/><resolvers><ibiblio name="central" m2compatible="true"/></resolvers>'
    (lab.shared / "data/ivy.xml").write_text(f"<ivysettings>{resolver}</ivysettings>")
    options += ["--conf", "spark.jars.ivySettings=/srv/shared/data/ivy.xml"]
    options += ["--py", "query.py"] if kind == "python" else ["--jar", f"local:{jar}", "--class", "Query"]
    laptop.submit(*SMALL, *options, "--", NEEDS_PACKAGE, f"s3a://lake/data/{kind}", bundle=user)
    assert servers.s3.column(f"lake/data/{kind}") == list(range(10))


def test_a_supervised_stream_stores_each_message_once_through_a_power_cut_and_a_frozen_worker(lab, servers, laptop, tmp_path):
    def rows():
        versions = sorted(path for path in servers.s3.objects("lake/iceberg/shop/events/metadata") if path.endswith(".json"))
        snapshots = json.loads(servers.s3.read(versions[-1]))["snapshots"] if versions else []
        return max((int(snapshot["summary"]["total-records"]) for snapshot in snapshots), default=0)

    def progress():
        for _ in range(3):
            until(lambda before=rows(): rows() > before, "more rows")  # noqa: B008

    freeze = ["systemctl", "kill", "--kill-who=main", "spark-worker", "-s"]
    with data_servers.kafka(tmp_path, GATEWAY, next(spark_home(VERSION).glob("jars/ivy-*"))) as (broker, produce):
        start = "from pyspark.sql import SparkSession\nspark = SparkSession.builder.getOrCreate()\n"
        (laptop.project / "stream.py").write_text(start + block("PostgreSQL and Kafka", "python", {"kafka.example.com:9092": broker}))
        producer = subprocess.Popen(produce, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        try:
            options = ["--supervise", "--exclusive", "events", "--replace", "--conf", "spark.eventLog.rolling.enabled=true"]
            driver = laptop.submit(*SMALL, *options, "--py", "stream.py")
            progress()
            for fault, repair in ((["kill"], ["start"]), (["exec", *freeze, "STOP"], ["exec", *freeze, "CONT"])):
                host = lab.driver_host(driver)
                run("podman", fault[0], host, *fault[1:])
                try:
                    until(lambda host=host: lab.driver_host(driver) not in (host, None), "the driver to move")
                    progress()
                finally:
                    run("podman", repair[0], host, *repair[1:])
                wait_for_workers(lab)
        finally:
            count = int(producer.communicate("stop")[0].split()[-1])
        until(lambda: rows() >= count, "the last message")
        lab.client.kill(driver)
    laptop.submit(*SMALL, "--follow", "--py", "query.py", "--", "SELECT int(value) AS id FROM lake.shop.events", "s3a://lake/data/events")
    print(f"{count} messages")
    assert servers.s3.column("lake/data/events") == list(range(count))
