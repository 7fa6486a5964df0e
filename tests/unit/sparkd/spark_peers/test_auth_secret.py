"""Masters remove Spark's secret from submissions and registrations."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest
from support.daemons.gateway_harness import BACKEND, LINES, GatewayHarness, described, submission
from support.daemons.spark_env_harness import FIXTURES

from sparkd.core.codec import encode
from sparkd.core.values import DriverDescription
from sparkd.rpc.spark import codec
from sparkd.rpc.spark import messages as sm
from sparkd.settings import SparkAuth
from sparkd.spark_peers.auth_secret import SecretInArguments, remove_secret_from_submission
from sparkd.spark_peers.descriptions import from_spark_driver_description

SECRET = "0123456789abcdef-current"
AUTH = SparkAuth(SECRET)


def with_secret(command: sm.Command, secret: str) -> sm.Command:
    environment = {"_SPARK_AUTH_SECRET": secret, "SPARK_SUBMIT_OPTS": f"-Da=1 -Dspark.authenticate.secret='{secret}' -Db=2"}
    options = (f"-Dspark.authenticate.secret={secret}", f"-Dspark.executorEnv._SPARK_AUTH_SECRET={secret}")
    return replace(command, environment={**command.environment, **environment}, java_opts=(*command.java_opts, *options))


@pytest.mark.parametrize("secret", [SECRET, "an older secret"])
@pytest.mark.parametrize("release", ["3.5.9", "4.3.0"])
def test_an_rpc_submission_loses_only_the_secret(release: str, secret: str) -> None:
    recorded = codec.decode_driver_description((FIXTURES / release / "RequestSubmitDriver.bin").read_bytes(), LINES)
    sent = replace(recorded, command=with_secret(recorded.command, secret), opaque=None)
    line = LINES.find_version_by_name(release[:3])
    assert line is not None
    stored = remove_secret_from_submission(
        from_spark_driver_description(sent, line.name, codec.encode(sm.RequestSubmitDriver(sent), line)), AUTH
    )
    assert secret not in repr(stored) and secret.encode() not in stored.payload
    command = codec.decode_driver_description(stored.payload, LINES).command
    assert command.java_opts[:-2] == recorded.command.java_opts and command.arguments == recorded.command.arguments
    rest = {"_SPARK_AUTH_SECRET": "", "SPARK_SUBMIT_OPTS": "-Da=1 -Dspark.authenticate.secret= -Db=2"}
    assert command.environment == {**recorded.command.environment, **rest}


def test_the_current_secret_is_found_under_any_name() -> None:
    sent = DriverDescription(
        "python",
        properties={"spark.authenticate.secret": SECRET, "spark.driver.extraJavaOptions": f"-Dkey={SECRET}", "spark.a": "b"},
        environment={"_SPARK_AUTH_SECRET": SECRET},
        java_options=(f"-Dspark.authenticate.secret={SECRET}", f"-Dkey={SECRET}"),
    )
    stored = remove_secret_from_submission(sent, AUTH)
    assert SECRET not in json.dumps(encode(stored)) and stored.properties["spark.a"] == "b"


def test_a_short_secret_does_not_damage_other_values() -> None:
    sent = DriverDescription("command", argv=("spark-submit",), environment={"USER": "spark"}, properties={"spark.home": "/opt/spark"})
    assert remove_secret_from_submission(sent, SparkAuth("spark")) == sent


def test_a_submission_without_a_secret_is_unchanged() -> None:
    stream = (FIXTURES / "4.3.0" / "RequestSubmitDriver.bin").read_bytes()
    sent = from_spark_driver_description(codec.decode_driver_description(stream, LINES), "4.3", stream)
    assert remove_secret_from_submission(sent, AUTH) == sent


def test_the_secret_in_arguments_is_rejected() -> None:
    with pytest.raises(SecretInArguments) as caught:
        remove_secret_from_submission(
            DriverDescription("command", argv=("spark-submit", f"--conf=spark.authenticate.secret={SECRET}")), AUTH
        )
    assert SECRET not in str(caught.value)


@pytest.mark.parametrize("auth", [AUTH, SparkAuth("short")], ids=["previous secret", "short secret"])
def test_an_argument_that_assigns_any_secret_is_rejected(auth: SparkAuth) -> None:
    with pytest.raises(SecretInArguments):
        remove_secret_from_submission(
            DriverDescription("command", argv=("spark-submit", "--conf", "spark.authenticate.secret=short")), auth
        )
    harmless = DriverDescription("command", argv=("grep", "spark.authenticate.secret=", "spark.authenticate.secret.file=/a"))
    assert remove_secret_from_submission(harmless, auth) == harmless


def test_the_secret_in_another_variable_is_rejected() -> None:
    with pytest.raises(SecretInArguments, match="in MY_SECRET,") as caught:
        remove_secret_from_submission(DriverDescription("command", argv=("job",), environment={"MY_SECRET": SECRET, "A": "b"}), AUTH)
    assert SECRET not in str(caught.value)


def test_an_open_cluster_leaves_a_command_unchanged() -> None:
    option = "-Dspark.authenticate.secret=other"
    sent = DriverDescription("command", argv=("job", option), environment={"_SPARK_AUTH_SECRET": "other", "SPARK_SUBMIT_OPTS": option})
    assert remove_secret_from_submission(sent, None) == sent


def test_options_after_the_secret_are_kept() -> None:
    options, kept = f"-Dspark.authenticate.secret={SECRET} -Xss4m", "-Dspark.authenticate.secret= -Xss4m"
    sent = DriverDescription("python", properties={"spark.driver.extraJavaOptions": options}, environment={"SPARK_SUBMIT_OPTS": options})
    stored = remove_secret_from_submission(sent, AUTH)
    assert [*stored.properties.values(), *stored.environment.values()] == [kept, kept]
    rpc = submission().driver_description
    rpc = replace(rpc, command=replace(rpc.command, environment={"SPARK_SUBMIT_OPTS": options, "INHERITED": SECRET}))
    stored = remove_secret_from_submission(
        from_spark_driver_description(rpc, "4.3", codec.encode(sm.RequestSubmitDriver(rpc), LINES.newest_version)), AUTH
    )
    assert (
        codec.decode_driver_description(stored.payload, LINES).command.environment
        == stored.environment
        == {"SPARK_SUBMIT_OPTS": kept, "INHERITED": ""}
    )


async def test_an_open_master_rejects_a_submission_that_requests_authentication(harness: GatewayHarness) -> None:
    master = await harness.leading()
    client, sent = await harness.driver(master), submission().driver_description
    for value in ("true", "false"):
        command = replace(sent.command, java_opts=(f"-Dspark.authenticate={value}",))
        answer = await client.masters[0].send_request("Master", sm.RequestSubmitDriver(replace(sent, command=command)))
        assert isinstance(answer, sm.SubmitDriverResponse)
        assert bool(answer.driver_id) == (value == "false") == ("authentication is off" not in answer.message)


async def test_a_master_stores_no_secret(harness: GatewayHarness) -> None:
    master = await harness.leading()
    driver = await harness.driver(master)
    driver.register(replace(described(), command=with_secret(BACKEND, SECRET)))
    app_id = await driver.registered()
    sent = submission().driver_description
    request = sm.RequestSubmitDriver(replace(sent, command=with_secret(sent.command, SECRET)))
    answer = await driver.masters[0].send_request("Master", request)
    cluster = master.cluster()
    assert cluster is not None and isinstance(answer, sm.SubmitDriverResponse) and answer.driver_id
    for stored in (cluster.applications[app_id].description, cluster.drivers[answer.driver_id].description):
        assert stored.payload and SECRET.encode() not in stored.payload and SECRET not in repr(stored)
