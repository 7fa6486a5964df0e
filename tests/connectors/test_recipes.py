"""The recipes of docs/data.md with table formats, on a secure lab with separate users."""

import json
import re
import secrets
import shutil
import subprocess

import data_servers
import pytest
from data_lab import GATEWAY, HERE, SHARED, container, deployed, run, until
from data_servers import block, spark_home

pytestmark = pytest.mark.timeout(3600)
VERSION, EXTRA_VERSION = "4.1.4", "4.3.0"
SMALL = ["--executor-memory", "900m", "--executor-cores", "1", "--total-executor-cores", "1", "--conf", "spark.sql.shuffle.partitions=1"]
#: Only a class of the package can compute this result.
PACKAGE = "commons-validator:commons-validator:1.9.0"
NEEDS_PACKAGE = "SELECT id FROM range(10) WHERE reflect('org.apache.commons.validator.GenericValidator', 'isInt', string(id)) = 'true'"


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    variables = {"spark_extra_versions": [EXTRA_VERSION], "spark_python_packages": [], "spark_worker_memory": "5g"}
    variables["spark_session_timeout_ms"] = 6000
    with deployed(tmp_path_factory.mktemp("lab"), ["S3", "Iceberg", "Delta Lake", "PostgreSQL and Kafka"], variables, sizes=SMALL) as lab:
        yield lab


@pytest.fixture(scope="module")
def jar(lab):
    run("javac", "-proc:none", "-cp", f"{spark_home(VERSION)}/jars/*", "-d", ".", HERE / "Query.java", cwd=lab.directory)
    run("jar", "cf", SHARED / "query.jar", "Query.class", cwd=lab.directory)
    return "/srv/shared/data/query.jar"


def test_a_second_run_needs_no_repository_and_changes_nothing(lab):
    output = lab.play("site.yml", "-e", "spark_maven_repositories=file:///nonexistent")
    assert re.findall(r"changed=(\d+)", output) == ["0"] * 3, output


def test_an_export_with_private_keys_survives_a_leader_kill_and_a_power_cut(lab):
    (signals := SHARED / secrets.token_hex()).mkdir()
    signals.chmod(0o777)
    keys = block("S3", "properties", zip(("ACCESS_KEY", "SECRET_KEY"), lab.s3.keys["ada"], strict=True))
    (lab.directory / "keys").write_text(f"{keys}spark.db.password {lab.password}\n")
    options = ["--load-spark-defaults", "--properties-file", lab.directory / "keys", "--total-executor-cores", 2, "--py", "export.py", "--"]
    driver = lab.submit(*options, f"jdbc:postgresql://{lab.database}/postgres", "s3a://private/orders", f"/srv/shared/data/{signals.name}")
    until(lambda: (signals / "waiting").exists() or lab.client.driver(driver)["ended_ms"])
    assert (signals / "waiting").exists(), lab.succeeded(driver)

    secret, leader = lab.s3.keys["ada"][1], lab.leader()
    search = "grep -rlsF -f - /var/lib/spark /var/log /run /tmp /etc/spark /proc/[0-9]*/cmdline /proc/[0-9]*/environ; true"
    (host,) = {"spark83", "spark84"} - {driver_host := container(lab.client.driver(driver)["worker_address"])}
    for user, finds in {"root": True, "spark-bob": False}.items():
        assert bool(run("podman", "exec", "-i", driver_host, "runuser", "-u", user, "--", "sh", "-c", search, input=secret)) == finds
    assert secret not in lab.shell("sh", "-c", f"sparkd status --json {driver}; sparkd list --json", bundle="bob")

    run("podman", "exec", container(leader), "systemctl", "kill", "-s", "KILL", "--kill-who=main", "spark-master")
    until(lambda: lab.leader() != leader)
    run("podman", "kill", host)
    try:
        (signals / "continue").touch()
        application = lab.succeeded(driver).split()[-1]
    finally:
        run("podman", "start", host)
    lab.wait_for_workers()
    assert lab.s3.column("private/orders") == list(range(100_000))
    assert {path.split("/")[2] for path in lab.s3.objects("private/orders")} == {"_SUCCESS", *(f"day={day}" for day in range(5))}
    (events,) = (lab.s3.read(path) for path in lab.s3.objects("logs/spark") if application in path)
    assert "ExecutorLostFailure" in events
    assert [text for text in (*lab.s3.keys["ada"], *lab.s3.keys["cluster"], lab.password) if text in events] == []
    until(lambda: "SUCCEEDED" in lab.get(f"/history-server/api/v1/applications/{application}/jobs"))


def test_both_table_formats_work_with_a_bundle_of_release_0_3_0(lab):
    (old := lab.directory / "0.3.0").mkdir()
    run("sh", "-c", f"git archive c0fee45f | tar -x -C {old}")
    lab.play("playbooks/client.yml", "-e", f"client_name=ada client_dir={lab.directory}/old", cwd=old)
    assert not (lab.directory / "old/connectors.sh").exists()
    options = ["--conf", "spark.sql.extensions=com.example.Own", "--conf", "spark.databricks.delta.snapshotPartitions=1"]
    found = json.loads(lab.submit("--follow", *options, "--py", "tables.py", bundle="old"))
    assert found["iceberg"] == found["delta"] == sorted([1, *range(0, 1000, 2)])
    assert [name.split(".")[1] for name in found["extensions"]] == ["example", "delta", "apache"]


def test_tables_on_the_hosts_own_disks_fail_unless_they_are_exported(lab):
    """The driver's worker has no memory left for the executor, which therefore runs on the other host."""
    for host in ("spark83", "spark84"):
        run("podman", "exec", host, "install", "-d", "-m", "1777", "/data", "/data/nfs", "/data/samba", "/data/ganesha")
        exports = {
            "/var/lib/nfs/etab": "/data/nfs\t*(rw)",
            "/etc/samba/smb.conf": "[data]\n  path = /data/samba/",
            "/etc/ganesha/ganesha.conf": 'EXPORT {\n  Path = "/data/ganesha";\n}',
        }
        for path, text in exports.items():
            run("podman", "exec", "-i", host, "install", "-D", "-m", "644", "/dev/stdin", path, input=f"{text}\n")
    shutil.copy(HERE / "local_tables_job.py", lab.project)
    (shared := SHARED / secrets.token_hex()).mkdir()
    shared.chmod(0o777)
    private = ["/tmp/tables", "/data/tables"]
    accepted = ["/data/nfs", "/data/samba", "/data/ganesha", f"/srv/shared/data/{shared.name}"]
    options = ["--follow", "--memory", "4500m", "--conf", "spark.task.maxFailures=1", "--py", "local_tables_job.py"]
    found = json.loads(lab.submit(*options, "--", *private, *accepted))
    assert {path for path, error in found.items() if "is not shared" in error} == {
        f"{directory}/{kind}" for directory in private for kind in ("delta", "iceberg", "stream")
    }
    assert [found[f"{accepted[-1]}/{kind}"] for kind in ("delta", "iceberg", "stream")] == [""] * 3


def test_a_driver_on_the_laptop_gets_the_connectors_only_from_the_bundles_script(lab):
    command = [spark_home(VERSION) / "bin/spark-submit", *SMALL, "--conf", f"spark.driver.host={GATEWAY}"]
    keys = dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), lab.s3.keys["ada"], strict=True))
    lab.shell(*command, "query.py", "SELECT id FROM range(10)", "s3a://private/client", scripts=("env.sh", "connectors.sh"), **keys)
    assert lab.s3.column("private/client") == list(range(10))
    lab.shell(*command, "--master", "local", "query.py", "SELECT id FROM range(10)", lab.directory / "plain")
    assert (lab.directory / "plain/_SUCCESS").exists()


@pytest.mark.parametrize("mode", ["client", "cluster"])
def test_an_extra_spark_version_gets_s3_but_not_the_table_formats(lab, jar, mode):
    home, output = f"/opt/spark/spark-{EXTRA_VERSION}", f"lake/data/extra-{mode}"
    command = ["env", f"SPARK_HOME={home}", "SPARK_CONF_DIR=/etc/spark", f"{home}/bin/spark-submit", "--deploy-mode", mode, *SMALL]
    if mode == "cluster":  # This file names the classes of all connectors.
        command += ["--properties-file", "/etc/spark/spark-defaults.conf", "--conf", "spark.standalone.submit.waitAppCompletion=true"]
        command += ["--conf", "spark.master.rest.enabled=false"]
    command += ["--class", "Query", jar, "SELECT version() AS id, current_database() AS name", f"s3a://{output}"]
    run("podman", "exec", "-w", "/tmp", "spark84", "runuser", "-u", "spark-ada", "--", *command)
    assert [text.split()[0] for text in lab.s3.column(output)] == [EXTRA_VERSION]


@pytest.mark.parametrize(("user", "kind"), [("ada", "python"), ("bob", "jar")])
def test_separate_users_download_packages(lab, jar, user, kind):
    shutil.copy("/etc/ssl/certs/java/cacerts", SHARED)  # The hosts need this machine's CAs behind a proxy that inspects TLS.
    options = [
        "--follow",
        "--packages",
        PACKAGE,
        "--conf",
        "spark.driver.extraJavaOptions=-Djavax.net.ssl.trustStore=/srv/shared/data/cacerts",
    ]
    # Spark's default settings would also query a second repository.
    resolver = '<settings defaultResolver="central"/><resolvers><ibiblio name="central" m2compatible="true"/></resolvers>'
    (SHARED / "ivy.xml").write_text(f"<ivysettings>{resolver}</ivysettings>")
    options += ["--conf", "spark.jars.ivySettings=/srv/shared/data/ivy.xml"]
    options += ["--py", "query.py"] if kind == "python" else ["--jar", f"local:{jar}", "--class", "Query"]
    lab.submit(*options, "--", NEEDS_PACKAGE, f"s3a://lake/data/{kind}", bundle=user)
    assert lab.s3.column(f"lake/data/{kind}") == list(range(10))


def test_a_supervised_stream_stores_each_message_once_through_a_power_cut_and_a_frozen_worker(lab):
    def rows():
        versions = sorted(path for path in lab.s3.objects("lake/iceberg/shop/events/metadata") if path.endswith(".json"))
        snapshots = json.loads(lab.s3.read(versions[-1]))["snapshots"] if versions else []
        return max((int(snapshot["summary"]["total-records"]) for snapshot in snapshots), default=0)

    def progress():
        for _ in range(3):
            until(lambda before=rows(): rows() > before)  # noqa: B008

    freeze = ["systemctl", "kill", "--kill-who=main", "spark-worker", "-s"]
    with data_servers.kafka(lab.directory, GATEWAY, next(spark_home(VERSION).glob("jars/ivy-*"))) as (broker, produce):
        start = "from pyspark.sql import SparkSession\nspark = SparkSession.builder.getOrCreate()\n"
        (lab.project / "stream.py").write_text(start + block("PostgreSQL and Kafka", "python", {"kafka.example.com:9092": broker}))
        producer = subprocess.Popen(produce, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        try:
            options = ["--supervise", "--exclusive", "events", "--replace", "--conf", "spark.eventLog.rolling.enabled=true"]
            driver = lab.submit(*options, "--py", "stream.py")
            progress()
            for fault, repair in ((["kill"], ["start"]), (["exec", *freeze, "STOP"], ["exec", *freeze, "CONT"])):
                host = container(lab.client.driver(driver)["worker_address"])
                run("podman", fault[0], host, *fault[1:])
                try:
                    until(lambda host=host: container(lab.client.driver(driver)["worker_address"] or f"192.168.88.{host[5:]}") != host)
                    progress()
                finally:
                    run("podman", repair[0], host, *repair[1:])
                lab.wait_for_workers()
        finally:
            count = int(producer.communicate("stop")[0].split()[-1])
        until(lambda: rows() >= count)
        lab.client.kill(driver)
    lab.submit("--follow", "--py", "query.py", "--", "SELECT int(value) AS id FROM lake.shop.events", "s3a://lake/data/events")
    print(f"{count} messages")
    assert lab.s3.column("lake/data/events") == list(range(count))
