"""Every stream recorded from a real Spark can be decoded, and is encoded again as Spark would encode it.

tests/integration/helpers/capture_rpc.py made the recordings, except those of 3.5.6 and 4.0.1. Ids, ports and times differ between
recordings, so the tests normalize them.
"""

from __future__ import annotations

import dataclasses
import re
from pathlib import Path

import pytest
from support.daemons.spark_messages import differences

from sparkd.rpc.java import reader
from sparkd.rpc.java.graph import JavaObject
from sparkd.rpc.spark import codec, messages
from sparkd.rpc.spark.messages import Message, Profile
from sparkd.rpc.suid.lines import SparkVersions

FIXTURES = Path(__file__).parents[1] / "fixtures" / "spark-rpc"
LINES = SparkVersions()
STREAMS = {f"{path.parent.name}/{path.stem}": path for path in sorted(FIXTURES.glob("*/*.bin"))}

HOST = "127.0.0.1"
MASTER = "Ref(name='Master', address=Address(host='127.0.0.1', port=1))"
WORKER = "Ref(name='Worker', address=Address(host='127.0.0.1', port=1))"
SUBMITTED = "Driver successfully submitted as DRIVER"
UNABLE = "Unable to download"

#: The expected decoded value, keyed by file name. The keys for 3.5.6 and 4.0.1 have no variant part.
EXPECTED = {
    "CheckExistence": "CheckExistence(name='Master')",
    "bool-true": "True",
    "bool-false": "False",
    "RegisterWorker": f"RegisterWorker(id='WORKER', host='127.0.0.1', port=1, worker={WORKER}, cores=N, memory=N, "
    "worker_web_ui_url='http://127.0.0.1:1', master_address=Address(host='127.0.0.1', port=1), resources={})",
    "RegisteredWorker": f"RegisteredWorker(master={MASTER}, master_web_ui_url='http://127.0.0.1:1', "
    "master_address=Address(host='127.0.0.1', port=1), duplicate=False)",
    "RegisterWorkerFailed": "RegisterWorkerFailed(message='Attempted to re-register worker at same address: 127.0.0.1:1')",
    "ReconnectWorker": "ReconnectWorker(master_url='spark://127.0.0.1:1')",
    "WorkerLatestState": "WorkerLatestState(id='WORKER', executors=(), driver_ids=())",
    "WorkerLatestState-0-0": "WorkerLatestState(id='WORKER', executors=(), driver_ids=())",
    "Heartbeat": f"Heartbeat(worker_id='WORKER', worker={WORKER})",
    "WorkerSchedulerStateResponse": "WorkerSchedulerStateResponse(id='WORKER', exec_responses=(), driver_responses=())",
    "MasterChanged": f"MasterChanged(master={MASTER}, master_web_ui_url='http://127.0.0.1:1')",
    "MasterChangeAcknowledged": "MasterChangeAcknowledged(app_id='APP')",
    "RegisteredApplication": f"RegisteredApplication(app_id='APP', master={MASTER})",
    "UnregisterApplication": "UnregisterApplication(app_id='APP')",
    "ApplicationFinished": "ApplicationFinished(id='APP')",
    "ApplicationRemoved": "ApplicationRemoved(message='FAILED')",
    "ExecutorAdded": "ExecutorAdded(id=N, worker_id='WORKER', host_port='127.0.0.1:1', cores=N, memory=N)",
    "ExecutorUpdated-RUNNING": "ExecutorUpdated(id=N, state='RUNNING', message=None, exit_status=None, worker_host=None)",
    "ExecutorStateChanged": "ExecutorStateChanged(app_id='APP', exec_id=N, state='RUNNING', message=None, exit_status=None)",
    "ExecutorStateChanged-RUNNING": "ExecutorStateChanged(app_id='APP', exec_id=N, state='RUNNING', message=None, exit_status=None)",
    "KillExecutor": "KillExecutor(master_url='spark://127.0.0.1:1', app_id='APP', exec_id=N)",
    "RequestDriverStatus": "RequestDriverStatus(driver_id='DRIVER')",
    "RequestKillDriver": "RequestKillDriver(driver_id='DRIVER')",
    "KillDriver": "KillDriver(driver_id='DRIVER')",
    "SubmitDriverResponse-true": f"SubmitDriverResponse(master={MASTER}, success=True, driver_id='DRIVER', message='{SUBMITTED}')",
    "KillDriverResponse-true": f"KillDriverResponse(master={MASTER}, driver_id='DRIVER', success=True, "
    "message='Kill request for DRIVER submitted')",
    "KillDriverResponse-false": f"KillDriverResponse(master={MASTER}, driver_id='DRIVER', success=False, "
    "message='Driver DRIVER has already finished or does not exist')",
    "DriverStatusResponse-none": "DriverStatusResponse(found=False, state=None, worker_id=None, worker_host_port=None, exception=None)",
    "DriverStatusResponse-RUNNING": "DriverStatusResponse(found=True, state='RUNNING', worker_id='WORKER', "
    "worker_host_port='127.0.0.1:1', exception=None)",
    "DriverStatusResponse-KILLED": "DriverStatusResponse(found=True, state='KILLED', worker_id='WORKER', "
    "worker_host_port='127.0.0.1:1', exception=None)",
    "DriverStateChanged-FINISHED": "DriverStateChanged(driver_id='DRIVER', state='FINISHED', exception=None)",
    "DriverStateChanged-KILLED": "DriverStateChanged(driver_id='DRIVER', state='KILLED', exception=None)",
}


def plain(shown: str) -> str:
    """Normalize the values that differ between recordings."""
    shown = re.sub(r"(app|driver)-\d{14}-\d{4}", lambda found: found.group(1).upper(), shown)
    shown = re.sub(r"worker-\d{14}-127\.0\.0\.1-\d+", "WORKER", shown)
    shown = re.sub(r"127\.0\.0\.1:\d+", "127.0.0.1:1", shown)
    shown = re.sub(r"port=\d+", "port=1", shown)
    return re.sub(r"\b(cores|memory|exec_id|id)=\d+", r"\1=N", shown)


def read(name: str) -> tuple[Message | bool, JavaObject]:
    stream = STREAMS[name].read_bytes()
    message, lines = codec.decode(stream, LINES)
    assert name.rpartition(".")[0] in [line.name for line in lines]
    assert message is not None
    assert not isinstance(message, messages.Unknown | str)
    assert isinstance(message, bool) or not isinstance(message, int)
    return message, reader.deserialize(stream)


@pytest.mark.parametrize("name", STREAMS)
def test_recording_is_decoded(name: str) -> None:
    message, _ = read(name)
    kind = name.rpartition("/")[2]
    if kind in EXPECTED:
        assert plain(repr(message)) == EXPECTED[kind]
    else:
        assert kind.partition("-")[0] in CHECKS
        CHECKS[kind.partition("-")[0]](message)


def check_application(message: object) -> None:
    assert isinstance(message, messages.RegisterApplication)
    found = message.app_description
    assert message.driver.name == "AppClient"
    assert found.name in ("py-master-dynalloc", "recorded")
    assert found.app_ui_url == ""
    assert found.event_log_dir is found.event_log_codec is None
    assert (found.max_cores, found.initial_executor_limit, found.user) in ((None, 0, "root"), (2, 0, "spark"))
    assert found.default_profile == Profile(0, 1, 512)
    assert found.default_profile.task_amounts == {"cpus": 1.0}
    check_command(found.command)


def check_command(command: messages.Command) -> None:
    assert command.main_class == "org.apache.spark.executor.CoarseGrainedExecutorBackend"
    assert command.arguments[0] == "--driver-url"
    assert command.arguments[2:] == (
        "--executor-id", "{{EXECUTOR_ID}}", "--hostname", "{{HOSTNAME}}", "--cores", "{{CORES}}", "--app-id", "{{APP_ID}}",
        "--worker-url", "{{WORKER_URL}}", "--resourceProfileId", "{{RESOURCE_PROFILE_ID}}",
    )  # fmt: skip
    assert command.environment["SPARK_USER"] in ("root", "spark")
    assert any(option.startswith("-Dspark.driver.port=") for option in command.java_opts)
    assert "--add-opens=java.base/java.lang=ALL-UNNAMED" in command.java_opts
    assert command.class_path_entries == command.library_path_entries == ()


def check_launch(message: object) -> None:
    assert isinstance(message, messages.LaunchExecutor)
    check_command(codec.decode_app_description_graph(message.app_desc, LINES).command)
    assert (message.exec_id, message.rp_id, message.cores, message.memory, message.resources) == (0, 0, 1, 512, {})


def check_requested(message: object) -> None:
    assert isinstance(message, messages.RequestExecutors)
    profiles = [profile for profile, _ in message.resource_profile_to_total_execs]
    default, custom = Profile(0, 1, 512), Profile(1, 2, 600, other_memory={"memoryOverhead": 64})
    assert profiles in ([default], [default, custom], [custom, default])


def check_killed(message: object) -> None:
    assert isinstance(message, messages.KillExecutors)
    assert message.executor_ids
    assert all(one.isdecimal() for one in message.executor_ids)


def check_executor_state(message: object) -> None:
    assert isinstance(message, messages.ExecutorStateChanged | messages.ExecutorUpdated)
    ends = {"KILLED": (None, 143), "EXITED": (1,), "FAILED": (None,)}
    assert message.exit_status in ends[message.state]
    texts = r"Worker shutting down|Runner thread for executor|Command exited with code 1|java\.io\.IOException: Failed to create directory"
    assert message.message is not None or message.exit_status == 143  # 143 means that the worker sent SIGTERM.
    assert message.message is None or re.match(texts, message.message)


def check_driver_state(message: object) -> None:
    assert isinstance(message, messages.DriverStateChanged | messages.DriverStatusResponse)
    assert message.state in ("ERROR", "SUBMITTED", "FINISHED")
    assert message.state != "ERROR" or message.exception == "java.nio.file.NoSuchFileException: /tmp/spark/no.jar"


def check_driver(message: object) -> None:
    assert isinstance(message, messages.RequestSubmitDriver | messages.LaunchDriver)
    found = message.driver_description if isinstance(message, messages.RequestSubmitDriver) else message.driver_desc
    assert found.jar_url.startswith("file:")
    assert (found.mem, found.cores, found.supervise, found.resource_reqs) == (512, 1, False, {})
    assert found.command.main_class == "org.apache.spark.deploy.worker.DriverWrapper"
    assert found.command.arguments == ("{{WORKER_URL}}", "{{USER_JAR}}", "scala.tools.nsc.Main", "-version")
    assert found.command.environment["SPARK_USER"] == "spark"
    assert "-Dspark.submit.deployMode=cluster" in found.command.java_opts


def check_answer(message: object) -> None:
    assert isinstance(message, messages.WorkerSchedulerStateResponse)
    assert 0 < len(message.exec_responses) <= 2
    for response in message.exec_responses:
        assert (response.desc.cores, response.desc.memory_mb, response.desc.rp_id) == (1, 512, 0)
        assert response.desc.state in ("LAUNCHING", "RUNNING")
    assert message.driver_responses == ()


CHECKS = {
    "RegisterApplication": check_application,
    "LaunchExecutor": check_launch,
    "RequestExecutors": check_requested,
    "KillExecutors": check_killed,
    "ExecutorStateChanged": check_executor_state,
    "ExecutorUpdated": check_executor_state,
    "DriverStateChanged": check_driver_state,
    "DriverStatusResponse": check_driver_state,
    "RequestSubmitDriver": check_driver,
    "LaunchDriver": check_driver,
    "WorkerSchedulerStateResponse": check_answer,
}

#: The places where an encoded graph may differ from the recording, with the reasons.
REASONS = (
    (r"\.state\.\S*outer\S*: only one has it", "2.12 writes the whole module; its readResolve throws that away"),
    (r"\.(?:executorIds|driverIds|driverResponses|javaOpts|arguments|\w+Entries): ", "another Seq than a List"),
    (r"\.environment: ", "another Map, or the entries in another order"),
    (r"\.environment\[\]", "the entries in another order"),
    (r"_(?:coresLimitKnown|maxTasksPerExecutor|executorResourceSlotsPerAddr|limitingResource): ", "computed by a driver for itself"),
    (r"\.(?:executorResources|taskResources): ", "off-heap memory, overheads and what tasks need are no master's concern"),
    (r"\.exception\.value", "an exception's text without its stack and its class"),
    (r"\.resourceReqs: ", "another Seq than a List"),
)


@pytest.mark.parametrize("name", STREAMS)
def test_recording_is_encoded_again(name: str) -> None:
    message, recorded = read(name)
    if isinstance(message, messages.RegisterApplication):
        described = dataclasses.replace(message.app_description, opaque=None)
        message = dataclasses.replace(message, app_description=described)
    elif isinstance(message, messages.RequestSubmitDriver):
        message = messages.RequestSubmitDriver(dataclasses.replace(message.driver_description, opaque=None))
    line = LINES.find_version_by_name(name.rpartition(".")[0])
    assert line
    ours = reader.deserialize(codec.encode(message, line))
    unexplained = [one for one in differences(ours, recorded) if not any(re.search(reason, one) for reason, _ in REASONS)]
    assert unexplained == []


def test_most_recordings_are_encoded_identically() -> None:
    """The exceptions above must not hide real differences. The master's messages must match Spark's field by field."""
    same = set()
    for name in STREAMS:
        message, recorded = read(name)
        line = LINES.find_version_by_name(name.rpartition(".")[0])
        assert line
        if not differences(reader.deserialize(codec.encode(message, line)), recorded):
            same.add(name.rpartition("/")[2])
    assert {"RegisteredWorker", "ExecutorAdded", "KillExecutor", "RegisteredApplication", "LaunchExecutor", "ReconnectWorker"} <= same
