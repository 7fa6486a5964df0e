"""Real Spark must be able to read the streams that sparkd writes. Uses ObjectInputStream with the jars of the newest version and 3.5.

SPARK_HOME (or the download cache) provides the newest version, and SPARK_HOME_3_5 provides Spark 3.5.
"""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Mapping
from pathlib import Path

import pytest
from java_programs import HERE, java
from spark_programs import home_of
from support.daemons.spark_messages import ALL, APPLICATION, MASTER, NEW, RESOURCES

from sparkd.rpc.java import reader
from sparkd.rpc.spark import codec, messages, scala
from sparkd.rpc.spark.messages import LaunchDriver, LaunchExecutor, RegisterApplication, RequestSubmitDriver
from sparkd.rpc.suid.lines import SparkVersion, SparkVersions

RECORDED = HERE.parents[1] / "unit" / "sparkd" / "fixtures" / "spark-rpc"
LINES = SparkVersions()

REF = "NettyRpcEndpointRef(spark://Master@127.0.0.1:7077)"
GPU = "Map(gpu -> [name: gpu, addresses: 0,1], fpga -> [name: fpga, addresses: ])"
#: The expected toString of each message after Spark has deserialized it.
SHOWN = {
    "RegisteredWorker": f"RegisteredWorker({REF},http://127.0.0.1:8080,127.0.0.1:7077,true)",
    "RegisterWorkerFailed": "RegisterWorkerFailed(Duplicate worker ID)",
    "MasterInStandby": "MasterInStandby",
    "ReconnectWorker": "ReconnectWorker(spark://127.0.0.1:7077)",
    "LaunchDriver": f"LaunchDriver(driver-1,DriverDescription (org.example.Main),{GPU})",
    "LaunchExecutor": f"LaunchExecutor(spark://127.0.0.1:7077,app-1,3,0,ApplicationDescription(word count),2,512,{GPU})",
    "KillExecutor": "KillExecutor(spark://127.0.0.1:7077,app-1,1)",
    "KillDriver": "KillDriver(driver-1)",
    "ApplicationFinished": "ApplicationFinished(app-1)",
    "DecommissionWorker": "org.apache.spark.deploy.DeployMessages$DecommissionWorker$@",
    "MasterChanged": f"MasterChanged({REF},http://127.0.0.1:8080)",
    "RegisteredApplication": f"RegisteredApplication(app-1,{REF})",
    "ExecutorAdded": "ExecutorAdded(1,w,127.0.0.1:7078,2,512)",
    "ExecutorUpdated": "ExecutorUpdated(1,LOST,Some(worker lost),None,Some(127.0.0.1))",
    "ApplicationRemoved": "ApplicationRemoved(FAILED)",
    "WorkerRemoved": "WorkerRemoved(w,127.0.0.1,Not receiving heartbeat)",
    "IsExecutorAlive": "IsExecutorAlive(7)",
    "GetExecutorEndpointRef": "GetExecutorEndpointRef(7)",
    "SubmitDriverResponse": f"SubmitDriverResponse({REF},true,Some(driver-1),Driver successfully submitted as driver-1)",
    "KillDriverResponse": f"KillDriverResponse({REF},driver-1,false,it has finished)",
    "DriverStatusResponse": "DriverStatusResponse(true,Some(RUNNING),Some(w),Some(127.0.0.1:7078),Some(java.lang.Exception: it is",
    "KillAllDriversResponse": f"KillAllDriversResponse({REF},true,Kill request for all drivers submitted)",
    "Failure": "RpcFailure(java.lang.Exception: no)",
    "CheckExistence": "CheckExistence(Master)",
    "bool": "true",
}
ASK = "defaultAskTimeout=RpcTimeout[duration=FiniteDuration 120 seconds, timeoutProp=String spark.rpc.askTimeout]"


@pytest.fixture(scope="module")
def newest() -> Path:
    """The jars of the newest Spark version."""
    return home_of("4.3") / "jars"


@pytest.fixture(scope="module")
def oldest() -> Path:
    """Jars of a Spark 3.5."""
    return home_of("3.5") / "jars"


def line_of(jars: Path) -> SparkVersion:
    """Return the Spark minor version of these jars."""
    core = next(jars.glob("spark-core_*.jar"))
    line = LINES.find_version_by_name(".".join(core.stem.rpartition("-")[2].split(".")[:2]))
    assert line, f"{core.name} is not a supported Spark version"
    return line


def read_by_spark(jars: Path, directory: Path, streams: Mapping[str, bytes]) -> dict[str, tuple[str, str]]:
    """Deserialize each stream with Spark, and return its toString and a full dump of its fields."""
    directory.mkdir()
    for name, stream in streams.items():
        (directory / f"{name}.bin").write_bytes(stream)
    found = {}
    for row in java(jars, "ReadsOurs.java", str(directory)):
        name, shown, whole = row.split("\t")
        assert shown != "FAILED", row
        found[name] = (shown, whole)
    assert found.keys() == streams.keys()
    return found


def ours(line: SparkVersion) -> dict[str, bytes]:
    """Return one stream per message class, using the first sample of each class."""
    found: dict[str, bytes] = {}
    for message in ALL:
        if not (isinstance(message, NEW) and line.name == "3.5"):
            found.setdefault(type(message).__name__, codec.encode(message, line))
    opaque = codec.decode_app_description(codec.encode(RegisterApplication(APPLICATION, MASTER), line), LINES).opaque
    assert opaque
    found["LaunchExecutor"] = codec.encode(LaunchExecutor("spark://127.0.0.1:7077", "app-1", 3, 0, opaque, 2, 512, RESOURCES), line)
    return found


def check_ours(jars: Path, scratch: Path) -> None:
    line = line_of(jars)
    streams = ours(line)
    found = read_by_spark(jars, scratch / "ours", streams)
    for name in streams.keys() & SHOWN.keys():
        assert found[name][0].startswith(SHOWN[name]), name
    assert {kind.__name__ for kind in NEW} <= streams.keys() or line.name == "3.5"
    assert not [name for name, (_, whole) in found.items() if "ANOTHER" in whole], "a singleton was duplicated"
    for name, (shown, whole) in found.items():
        assert shown.count("NettyRpcEndpointRef(") <= whole.count(ASK), f"{name}: a ref without a time-out"
    launched = found["LaunchExecutor"][1]
    assert "environment=Map{String K0=String v0" in launched
    assert "arguments=Seq[String a b, String , String ü𝄞]" in launched
    assert "initialExecutorLimit=None, maxCores=Some(Integer 3)" in launched
    assert "null" not in re.sub(r"rpcAddress=null", "", " ".join(whole for _, whole in found.values()))


def test_the_newest_spark_reads_our_messages(newest: Path, tmp_path: Path) -> None:
    check_ours(newest, tmp_path)


@pytest.mark.interop
def test_spark_35_reads_our_messages(oldest: Path, tmp_path: Path) -> None:
    check_ours(oldest, tmp_path)


# --- Spark's recorded messages compared with our encoding of the same messages

#: Fields that sparkd omits or fills with placeholders, because a master never reads them.
_REQUEST = r"(?:discoveryScript|vendor)=String [^,\]]*"
_NOT_OURS = (
    re.compile(r"taskResources=(?:Map\{(?:[^{}]|\{[^{}]*\})*\}|EmptyMap\$)"),  # Only the driver uses task resources.
    re.compile(r"_(?:executorResourceSlotsPerAddr|limitingResource|maxTasksPerExecutor|coresLimitKnown)=(?:Some\(Map\{[^}]*\}\)|[^,\]]*)"),
    re.compile(
        r"String (?:memoryOverhead|offHeap|pyspark\.memory)=ExecutorResourceRequest\[[^\]]*\](?:, )?"
    ),  # The master does not count these.
    re.compile(r"java\.lang\.Exception: (?=\S+Exception: )"),  # sparkd puts the class name in the message.
    re.compile(r"toString=(?:null|String [^,\]]*)"),  # for logs
    re.compile(r"(?:Set|Seq)\[\]|Nil\$"),
    re.compile(r", (?=\})"),
)


def without(whole: str) -> str:
    """Remove the fields that sparkd does not write from an object dump."""
    for pattern in _NOT_OURS:
        whole = pattern.sub("", whole)
    return whole


def check_recorded(jars: Path, scratch: Path) -> None:
    line = line_of(jars)
    theirs: dict[str, bytes] = {}
    passed: dict[str, bytes] = {}  # Messages whose descriptions are forwarded unchanged.
    again: dict[str, bytes] = {}  # Messages that are fully re-encoded.
    for path in sorted(RECORDED.glob(f"{line.name}.*/*.bin")):
        name, stream = f"{path.parent.name}-{path.stem}", path.read_bytes()
        message, _ = codec.decode(stream, LINES)
        assert not isinstance(message, messages.Unknown | int | str | None) or isinstance(message, bool), path.name
        theirs[name] = stream
        if isinstance(message, LaunchExecutor | RegisterApplication | RequestSubmitDriver | LaunchDriver):
            passed[name] = codec.encode(message, line)
        if isinstance(message, RegisterApplication):
            message = dataclasses.replace(message, app_description=dataclasses.replace(message.app_description, opaque=None))
        if isinstance(message, RequestSubmitDriver):
            message = RequestSubmitDriver(dataclasses.replace(message.driver_description, opaque=None))
        if isinstance(message, LaunchDriver):
            message = dataclasses.replace(message, driver_desc=dataclasses.replace(message.driver_desc, opaque=None))
        again[name] = codec.encode(message, line)
    assert theirs
    one = read_by_spark(jars, scratch / "theirs", theirs)
    assert passed.keys() >= {name for name in theirs if "RegisterApplication" in name}
    for name, (_, whole) in read_by_spark(jars, scratch / "passed", passed).items():
        assert whole == one[name][1], name
    for name, (_, whole) in read_by_spark(jars, scratch / "again", again).items():
        assert without(whole) == without(one[name][1]), name


def test_reencoded_messages_equal_the_originals_in_the_newest_spark(newest: Path, tmp_path: Path) -> None:
    check_recorded(newest, tmp_path)


@pytest.mark.interop
def test_reencoded_messages_equal_the_originals_in_spark_35(oldest: Path, tmp_path: Path) -> None:
    check_recorded(oldest, tmp_path)


# --- Scala's collections


def check_collections(jars: Path, scratch: Path) -> None:
    """Decode collections that this Spark's own Scala version has just serialized."""
    version = line_of(jars).scala
    java(jars, "ScalaWrites.java", str(scratch), version)
    paths = list(scratch.glob("*.bin"))
    assert len(paths) > 40
    for path in paths:
        kind, _, size = path.stem.split("-")
        node = reader.deserialize(path.read_bytes())
        found = list(scala.read_map_entries(node, scala.Budget())) if kind == "map" else scala.read_sequence(node, scala.Budget())
        assert len(found) == int(size), path.stem


def test_collections_of_the_newest(newest: Path, tmp_path: Path) -> None:
    check_collections(newest, tmp_path)


@pytest.mark.interop
def test_collections_of_spark_35(oldest: Path, tmp_path: Path) -> None:
    check_collections(oldest, tmp_path)
