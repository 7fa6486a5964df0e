"""The cluster's defaults reach a driver below its own settings, and only where they are valid and safe."""

import zipfile

import pytest

from sparkd.config import precedence
from sparkd.config.portability import select_portable_defaults
from sparkd.core.values import DriverDescription
from sparkd.http.api import parse_description
from sparkd.processes.launching import host_defaults
from sparkd.processes.launching.launch import LaunchContext
from sparkd.shared.secret_keys import Secret

ZONE = "spark.sql.session.timeZone"
FROM_COMMAND = {"spark.submit.deployMode": "cluster", "spark.driver.supervise": "false"}


def test_ordinary_defaults_are_portable():
    defaults = {
        ZONE: "Pacific/Apia",
        "spark.sql.shuffle.partitions": "2",
        "spark.databricks.delta.snapshotPartitions": "1",
        "spark.serializer": "org.apache.spark.serializer.KryoSerializer",
        "spark.shuffle.manager": "sort",
        "spark.driver.extraJavaOptions": "-Duser.timezone=Europe/Berlin -XX:+UseG1GC -Djava.net.preferIPv4Stack=true",
        "spark.hadoop.fs.s3a.endpoint": "https://s3.example.com:9000/",
        "spark.sql.warehouse.dir": "hdfs:///warehouse",
        "spark.myapp.inputs": "abfss://container@account.dfs.core.windows.net/w,hdfs:/w",
        "spark.shuffle.service.port": "7337",
        "spark.myapp.format": "yyyy/MM/dd",
        "spark.myapp.auth": "Kerberos",
        "spark.myapp.mail.auth": "true",
        "spark.myapp.join.key": "customer_id",
        "spark.executorEnv.PARTITION_KEY": "day",
        "spark.hadoop.fs.azure.account.auth.type": "OAuth",
        "spark.executor.extraJavaOptions": "-Dscheme=Bearer -Dretries=2",
    }
    assert select_portable_defaults(defaults) == defaults


@pytest.mark.parametrize(
    "defaults",
    [
        {"spark.hadoop.fs.s3a.secret.key": "x"},
        {"spark.myapp.seed": Secret("x")},
        {"spark.redis.auth": "x"},
        {"spark.executorEnv.REDISCLI_AUTH": "x"},
        {"spark.executorEnv.FERNET_KEY": "x"},
        {"spark.driver.extraJavaOptions": '-Dhttp.header="Bearer abc.def"'},
        {"spark.driver.extraJavaOptions": '-Dhttp.header="Authorization: Basic YTpi"'},
        {"spark.myapp.database": "postgresql://etl:pw@db/x"},
        {"spark.myapp.input": "https://files/a.csv?grant=x"},
        {"spark.sql.extensions": "Extensions"},
        {"spark.hadoop.fs.gs.impl": "com.google.cloud.GoogleFileSystem"},
        {"spark.sql.warehouse.dir": "file:///srv/warehouse"},
        {"spark.driver.extraJavaOptions": "-Dx=y -javaagent:/opt/agent.jar"},
        {"spark.myapp.home": "${env:HOME}"},
        {"spark.jars": "lib.jar"},
        {"spark.driver.extraJavaOptions": "-javaagent:agent.jar"},
        {"spark.driver.bindAddress": "192.0.2.1"},
        {"spark.authenticate": "true", "spark.master": "spark://h:7077", "spark.submit.deployMode": "cluster"},
        {"spark.sql.catalog.lake": "org.apache.iceberg.spark.SparkCatalog", "spark.sql.defaultCatalog": "lake"},
        {"spark.sql.catalogImplementation": "hive", "spark.hadoop.javax.jdo.option.ConnectionPassword": "x"},
    ],
)
def test_secrets_paths_classes_and_their_dependents_are_not_portable(defaults):
    assert select_portable_defaults({**defaults, ZONE: "UTC"}) == {ZONE: "UTC"}


@pytest.mark.parametrize("pattern", [r"token|(?i)\.pin$", r"\p{Punct}PIN"])
def test_the_inventorys_redaction_pattern_marks_a_secret(pattern):
    public = {"spark.redaction.regex": pattern, ZONE: "UTC"}
    assert select_portable_defaults({**public, "spark.myapp.PIN": "1234"}) == public


@pytest.mark.parametrize(
    ("fields", "size"),
    [
        ({}, (2, 3072, "3072m")),
        ({"cores": 1, "memory_mb": 1024}, (1, 1024, "1024m")),
        ({"properties": {"spark.driver.memory": "512m"}}, (2, 512, "512m")),
        ({"cores": 1, "memory_mb": 1024, "properties": {"spark.submit.deployMode": "cluster"}}, (1, 1024, "1024m")),
        ({"cores": 1, "memory_mb": 1024, "properties": FROM_COMMAND}, (2, 3072, "3072m")),
        ({"memory_mb": 1024, "properties": {**FROM_COMMAND, "spark.driver.memory": "1g"}}, (2, 1024, "1g")),
    ],
)
def test_a_drivers_reservation_and_heap_agree(fields, size):
    submitted = parse_description({"kind": "python", "resource": "job.py", **fields})
    driver = precedence.add_cluster_defaults(submitted, {"spark.driver.cores": "2", "spark.driver.memory": "3gb"})
    assert (driver.cores, driver.memory_mb, driver.properties["spark.driver.memory"]) == size


def test_a_jar_driver_inherits_options_paths_and_jars():
    submitted = DriverDescription("jvm", resource="app.jar", java_options=("-Da=job",), properties={"spark.jars": "app.jar"})
    driver = precedence.add_cluster_defaults(submitted, {"spark.driver.extraJavaOptions": "-Da=cluster"})
    driver = precedence.add_host_defaults(driver, {"spark.driver.extraClassPath": "/a:/b", "spark.jars": "/lib.jar"}, ())
    assert driver.java_options == ("-Da=cluster", "-Da=job")
    assert driver.class_path == ("/a", "/b")
    assert driver.properties["spark.jars"] == "/lib.jar,app.jar"


@pytest.mark.parametrize("still_on", [True, False])
def test_a_retry_gets_the_current_secrets_but_no_new_portable_default(tmp_path, still_on):
    later = f"{ZONE} Asia/Tokyo\nspark.executor.memory 8g\n"
    (tmp_path / "spark-defaults.conf").write_text(f"{later}spark.a.password new\nspark.b.password host\nspark.master local\n")
    if still_on:
        (tmp_path / precedence.PORTABLE_FILE).write_text(later)
    stored = DriverDescription("python", properties={"spark.b.password": "job"})
    driver = host_defaults.add_host_defaults_to_driver(stored, LaunchContext("h", environment={"SPARK_CONF_DIR": str(tmp_path)}))
    assert driver.properties == {"spark.a.password": "new", "spark.b.password": "job"}


def test_a_driver_gets_only_the_default_classes_and_files_that_it_has(tmp_path):
    (tmp_path / "jars").mkdir()
    for name, member in {"jars/extra.jar": "a/Installed.class", "job.jar": "a/Submitted.class"}.items():
        with zipfile.ZipFile(tmp_path / name, "w") as jar:
            jar.writestr(member, "a/Missing.class")
            jar.writestr("padding", "x" * 100)
    defaults = {
        "spark.extraListeners": "a.Installed, a.Missing, a.Submitted",
        "spark.plugins": "a.Missing",
        "spark.files": f"{tmp_path}/job.jar#alias,{tmp_path}/missing,hdfs:///file",
    }

    def usable(submitted):
        driver = DriverDescription("python", properties=defaults | submitted)
        return host_defaults.drop_unusable_defaults("driver-1", driver, defaults, LaunchContext("h", str(tmp_path)), None)

    assert usable({}) == {"spark.extraListeners": "a.Installed", "spark.files": f"{tmp_path}/job.jar#alias,hdfs:///file"}
    assert usable({"spark.jars": f"{tmp_path}/job.jar"})["spark.extraListeners"] == "a.Installed,a.Submitted"
    assert usable({"spark.jars.packages": "a:b:1"})["spark.plugins"] == "a.Missing"
    assert usable({"spark.plugins": "a.Typo"})["spark.plugins"] == "a.Typo"
