"""The leader removes a submission's secret only if every worker will add the same value again."""

from dataclasses import replace

import pytest
from support.daemons.gateway_harness import LINES
from support.daemons.spark_env_harness import FIXTURES

from sparkd.config.precedence import add_cluster_defaults, add_host_defaults
from sparkd.config.supplied_secrets import fingerprint_host_secrets
from sparkd.core.entities import Worker
from sparkd.core.features import DEFAULTS
from sparkd.core.scheduling.queues import QUEUE_PROPERTY
from sparkd.core.states import WorkerState
from sparkd.core.values import DriverDescription, WorkerInfo
from sparkd.master.copied_secrets import strip_inherited_secrets
from sparkd.rpc.spark import codec
from sparkd.rpc.spark.messages import RequestSubmitDriver
from sparkd.shared.secret_keys import REDACTION_KEY, Secret, build_redaction_pattern
from sparkd.spark_peers.descriptions import from_spark_driver_description

KEY = "spark.hadoop.fs.s3a.secret.key"
OPTIONS = "spark.driver.extraJavaOptions"
CLUSTER_SECRET = b"cluster secret"
DEFAULT = {KEY: "leaked"}


def worker(defaults, state=WorkerState.ALIVE, features=(DEFAULTS,)):
    reported = fingerprint_host_secrets(defaults, (), CLUSTER_SECRET)
    return Worker(WorkerInfo("w", "host", 1, 1, 1, features=features, secret_fingerprints=reported), state)


def store(description, *workers):
    return strip_inherited_secrets(add_cluster_defaults(description, {}), workers, CLUSTER_SECRET)


@pytest.mark.parametrize(
    ("kind", "workers", "kept", "warns"),
    [
        pytest.param("python", [worker(DEFAULT), worker(DEFAULT)], False, False, id="all supply it"),
        pytest.param("python", [worker(DEFAULT, WorkerState.UNKNOWN)], False, False, id="after a failover"),
        pytest.param("python", [worker(DEFAULT), worker({}, WorkerState.DEAD)], False, False, id="dead worker"),
        pytest.param("python", [worker(DEFAULT), worker({}, features=())], False, False, id="unsuitable Apache worker"),
        pytest.param("jvm", [worker(DEFAULT), worker({}, features=())], True, True, id="suitable Apache worker"),
        pytest.param("python", [worker(DEFAULT), worker({})], True, True, id="worker without fingerprints"),
        pytest.param("python", [worker(DEFAULT), worker({KEY: "other"})], True, True, id="workers differ"),
        pytest.param("python", [worker({KEY: "other"})], True, False, id="own value"),
        pytest.param("python", [], True, False, id="no workers"),
    ],
)
def test_a_secret_is_removed_only_if_all_suitable_workers_supply_it(kind, workers, kept, warns):
    stored, warning = store(DriverDescription(kind, properties=DEFAULT), *workers)
    assert (KEY in stored.properties, KEY in warning) == (kept, warns)
    assert "leaked" not in warning


@pytest.mark.parametrize(("of_leader", "of_worker"), [("old new", "old"), ("old new", "new"), ("old", "old new"), ("new", "old new")])
def test_one_common_cluster_secret_suffices_during_a_rotation(of_leader, of_worker):
    reported = fingerprint_host_secrets(DEFAULT, (), *of_worker.encode().split())
    rotating = Worker(WorkerInfo("w", "host", 1, 1, 1, features=(DEFAULTS,), secret_fingerprints=reported), WorkerState.ALIVE)
    description = add_cluster_defaults(DriverDescription("python", properties=DEFAULT), {})
    stored, warning = strip_inherited_secrets(description, [rotating], *of_leader.encode().split())
    assert (KEY in stored.properties, warning) == (False, "")


def test_a_password_that_the_worker_replaces_causes_no_warning():
    defaults = {"spark.ssl.ui.keyPassword": "changeit"}
    _, warning = store(DriverDescription("python", properties=defaults), worker(defaults), worker({}))
    assert not warning


def test_a_driver_that_inherits_nothing_keeps_its_secrets():
    submitted = DriverDescription("python", properties=DEFAULT)
    assert strip_inherited_secrets(submitted, [worker(DEFAULT)], CLUSTER_SECRET) == (submitted, "")


def test_encrypted_values_count_unless_the_worker_omits_them_or_the_scheduler_needs_them():
    defaults = {"spark.myapp.seed": "x", QUEUE_PROPERTY: "etl", "spark.executor.memory": "16384m", "spark.eventLog.dir": "/logs"}
    defaults[REDACTION_KEY] = build_redaction_pattern({key: Secret(value) for key, value in defaults.items()})
    defaults |= {"spark.files": "/a.txt", "spark.myapp.token.ttl": "5"}
    assert list(fingerprint_host_secrets(defaults, ["spark.myapp.token.ttl"], CLUSTER_SECRET)) == ["spark.myapp.seed"]


def test_a_fingerprint_depends_on_the_cluster_secret():
    assert fingerprint_host_secrets(DEFAULT, (), b"one") != fingerprint_host_secrets(DEFAULT, (), b"another")


def test_a_jar_gets_the_current_java_options_in_their_original_position():
    defaults = {"spark.driver.defaultJavaOptions": "--add-opens a", OPTIONS: "--add-opens b -Dpassword=leaked"}
    submitted = DriverDescription("jvm", properties=defaults, java_options=("--add-opens", "a", "--add-opens", "b", "-Dpassword=leaked"))
    stored, _ = store(submitted, worker(defaults))
    assert "leaked" not in repr(stored)
    started = add_host_defaults(stored, {OPTIONS: "--add-opens b -Dpassword=new"}, ())
    assert started.java_options == ("--add-opens", "a", "--add-opens", "b", "-Dpassword=new")


@pytest.mark.parametrize("release", ["3.5.9", "4.3.0"])
def test_the_message_of_spark_submit_loses_the_secrets_but_no_argument(release):
    defaults = {**DEFAULT, OPTIONS: "-verbose -Dspark.db.password=leaked -Dpassword=leaked"}
    recorded = codec.decode_driver_description((FIXTURES / release / "RequestSubmitDriver.bin").read_bytes(), LINES)
    options = (*(f"-D{key}={value}" for key, value in defaults.items()), *defaults[OPTIONS].split())
    command = replace(recorded.command, java_opts=options, arguments=(*recorded.command.arguments, "-verbose"))
    sent = replace(recorded, command=command, opaque=None)
    line = LINES.find_version_by_name(release[:3])
    stored, _ = store(from_spark_driver_description(sent, line.name, codec.encode(RequestSubmitDriver(sent), line)), worker(defaults))
    assert "leaked" not in repr(stored)
    assert b"leaked" not in stored.payload
    assert replace(codec.decode_driver_description(stored.payload, LINES).command, java_opts=options) == command
