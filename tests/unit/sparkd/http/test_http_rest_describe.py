"""Tests the conversion of a CreateSubmissionRequest to a driver (Spark's StandaloneSubmitRequestServlet.buildDriverDescription)."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest
from support.daemons.http_fakes import WORKER, FakeMaster, master_settings

from sparkd.core.events import WorkerRegistered
from sparkd.core.values import DriverDescription
from sparkd.http.rest import BadRequest, Submission, split_command, to_driver_description

BODY: dict[str, Any] = {
    "action": "CreateSubmissionRequest",
    "clientSparkVersion": "4.3.0",
    "appResource": "file:/app.jar",
    "mainClass": "org.example.Main",
    "appArgs": ["a", "{{HOME_OF_MASTER}}"],
    "sparkProperties": {"spark.app.name": "an application"},
    "environmentVariables": {},
}
ENVIRON = {"HOME_OF_MASTER": "/home/master", "EMPTY": ""}


def made(properties: dict[str, str] | None = None, port: int = 6066, **changes: Any) -> DriverDescription:
    body = {**BODY, **changes}
    if properties is not None:
        body["sparkProperties"] = {**BODY["sparkProperties"], **properties}
    return to_driver_description(Submission(body), FakeMaster(settings=master_settings(port=port)), ENVIRON)


def test_defaults() -> None:
    assert made() == DriverDescription(
        kind="jvm",
        name="an application",
        resource="file:/app.jar",
        main_class="org.example.Main",
        arguments=("a", "{{HOME_OF_MASTER}}"),  # arguments are not substituted
        properties={"spark.app.name": "an application", "spark.master": "spark://127.0.0.1:7077,other:7077"},
        cores=1,
        memory_mb=1024,
        supervise=False,
    )


def test_all_driver_properties_are_applied() -> None:
    found = made(
        {
            "spark.driver.memory": "2G",
            "spark.driver.cores": "3",
            "spark.driver.supervise": "TRUE",
            "spark.driver.defaultJavaOptions": "-Dd=1",
            "spark.driver.extraJavaOptions": "-Da='b c' -XX:+UseG1GC",
            "spark.driver.extraClassPath": "/a.jar:/b/*",
            "spark.driver.extraLibraryPath": "/lib::/lib2",
        },
        environmentVariables={"A": "b", "SPARK_LOCAL_IP": "10.0.0.1", "SPARK_LOCAL_HOSTNAME": "h", "SPARK_SCALA_VERSION": "2.13"},
    )
    assert (found.memory_mb, found.cores, found.supervise) == (2048, 3, True)
    assert found.java_options == ("-Dd=1", "-Da=b c", "-XX:+UseG1GC")
    assert (found.class_path, found.library_path) == (("/a.jar", "/b/*"), ("/lib", "/lib2"))
    assert found.environment == {"A": "b", "SPARK_SCALA_VERSION": "2.13"}


@pytest.mark.parametrize(
    ("value", "result"),
    [
        ("{{HOME_OF_MASTER}}", "/home/master"),
        ("{{EMPTY}}", ""),
        ("{{NOT_THERE}}", "{{NOT_THERE}}"),
        ("x{{HOME_OF_MASTER}}", "x{{HOME_OF_MASTER}}"),
        ("{{HOME_OF_MASTER}}/x", "{{HOME_OF_MASTER}}/x"),
        ("{{}}", "{{}}"),
        ("plain", "plain"),
    ],
)
def test_placeholders_are_replaced_from_the_master_environment(value: str, result: str) -> None:
    found = made({"spark.x": value}, environmentVariables={"X": value})
    assert (found.properties["spark.x"], found.environment["X"]) == (result, result)


@pytest.mark.parametrize("address", ["127.0.0.1:16066", "127.0.0.9:6066", "balancer:443"])
def test_driver_gets_the_clusters_masters_instead_of_a_proxy_address(address: str) -> None:
    assert made({"spark.master": f"spark://{address}"}).properties["spark.master"] == "spark://127.0.0.1:7077,other:7077"


def test_driver_keeps_a_named_master_that_is_currently_down() -> None:
    assert (
        made({"spark.master": "spark://other:6066,down:6066"}).properties["spark.master"] == "spark://127.0.0.1:7077,other:7077,down:7077"
    )
    properties = made({"spark.master": "spark://127.0.0.1:16066,down:16066"}, port=16066).properties
    assert properties["spark.master"] == "spark://127.0.0.1:7077,other:7077,down:7077"


def test_driver_keeps_a_local_master() -> None:
    assert made({"spark.master": "local[2]"}).properties["spark.master"] == "local[2]"


def test_spark_submit_as_the_main_class_gets_the_name() -> None:
    found = made(mainClass="org.apache.spark.deploy.SparkSubmit", appResource="", appArgs=["/pi.py", "10"])
    assert (found.resource, found.arguments) == ("", ("-c", "spark.app.name=an application", "/pi.py", "10"))


@pytest.mark.parametrize(
    ("properties", "names"),
    [
        ({"spark.driver.cores": "0"}, "spark.driver.cores"),
        ({"spark.driver.cores": "1.5"}, "spark.driver.cores"),
        ({"spark.driver.cores": "-1"}, "spark.driver.cores"),
        ({"spark.driver.memory": "4096"}, "give the unit"),
        ({"spark.driver.memory": "1.5g"}, "spark.driver.memory"),
        ({"spark.driver.supervise": "1"}, "spark.driver.supervise"),
    ],
)
def test_invalid_property_values_are_rejected(properties: dict[str, str], names: str) -> None:
    with pytest.raises(BadRequest, match=names):
        made(properties)


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("", []),
        ("  ", []),
        ("a b\tc\nd", ["a", "b", "c", "d"]),
        ('a "b c" d', ["a", "b c", "d"]),
        ("'a \"b\" \\ c'", ['a "b" \\ c']),
        ('"a \\"b\\" \\\\ c"', ['a "b" \\ c']),
        (r"-Dp=\d+", [r"-Dp=\d+"]),
        ("''", [""]),
        ("a''b\"\"c", ["abc"]),
        ('"open', ["open"]),
        ('"open\\', ["open"]),
    ],
)
def test_options_are_split_as_spark_splits_them(text: str, words: list[str]) -> None:
    assert split_command(text) == words


def test_jar_uses_the_client_minor_version_if_a_worker_has_it() -> None:
    daemon = FakeMaster()
    daemon.handle(WorkerRegistered(replace(WORKER, spark_lines=("4.3", "3.4"))))
    for version, line in (("3.4.4", "3.4"), ("4.3.1-SNAPSHOT", "4.3"), ("3.5.9", ""), ("", "")):
        body = {"action": "CreateSubmissionRequest", "clientSparkVersion": version, "appResource": "a.jar", "mainClass": "X"}
        assert to_driver_description(Submission({**body, "sparkProperties": {}}), daemon, {}).spark_line == line


def test_the_submitters_jar_for_writes_is_not_stored() -> None:
    assert made({}, environmentVariables={"SPARK_DIST_CLASSPATH": "/laptop/sparkd-writes.jar"}).environment == {}
