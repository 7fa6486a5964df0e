"""A sample of every Spark message class, Hypothesis strategies for more, and a graph comparison that ignores handle numbers."""

from __future__ import annotations

import dataclasses
import typing
from collections.abc import Iterator
from typing import Any

from hypothesis import strategies as st

from sparkd.rpc.java.graph import Block, JavaArray, JavaClass, JavaEnum, JavaObject, Node
from sparkd.rpc.spark import messages as m
from sparkd.rpc.spark.kinds import DRIVER_STATES, EXECUTOR_STATES
from sparkd.rpc.spark.messages import Address, AppDescription, Command, DriverDesc, ExecutorDesc, Message, Profile, Ref

MASTER = Ref("Master", Address("127.0.0.1", 7077))
WORKER = Ref("Worker", Address("127.0.0.1", 7078))
CLIENT = Ref("client", None)
COMMAND = Command("org.example.Main", ("a b", "", "ü𝄞"), {f"K{n}": f"v{n}" for n in range(7)}, ("/a.jar",), (), ("-Da=b", "-Dc=d"))
APPLICATION = AppDescription(
    "word count", 3, COMMAND, "http://127.0.0.1:4040", Profile(0, 2, 512, {"gpu": 1}), None, "spark", event_log_dir="file:/tmp/events"
)
DRIVER = DriverDesc("file:/a.jar", 1024, 1, True, COMMAND, {"gpu": 2})
EXECUTOR = ExecutorDesc("app-1", 1, 0, 2, 512, "RUNNING")
RESOURCES = {"gpu": ("0", "1"), "fpga": ()}

#: One sample of each message except LaunchExecutor, which needs a graph from another message.
ALL: tuple[Message | bool, ...] = (
    m.CheckExistence("Master"),
    m.Failure("no"),
    m.RegisterWorker("w", "127.0.0.1", 7078, WORKER, 2, 3072, "http://127.0.0.1:8081", Address("127.0.0.1", 7077), RESOURCES),
    m.ExecutorStateChanged("app-1", 1, "EXITED", "Command exited with code 3", 3),
    m.ExecutorStateChanged("app-1", 1, "RUNNING"),
    m.DriverStateChanged("driver-1", "ERROR", "boom"),
    m.DriverStateChanged("driver-1", "FINISHED"),
    m.WorkerExecutorStateResponse(EXECUTOR, RESOURCES),
    m.WorkerDriverStateResponse("driver-1", RESOURCES),
    m.WorkerSchedulerStateResponse("w", (m.WorkerExecutorStateResponse(EXECUTOR),), (m.WorkerDriverStateResponse("driver-1"),)),
    m.WorkerSchedulerStateResponse("w"),
    m.WorkerLatestState("w", (EXECUTOR, EXECUTOR), ("driver-1", "driver-2")),
    m.Heartbeat("w", WORKER),
    m.WorkerDecommissioning("w", CLIENT),
    m.RegisteredWorker(MASTER, "http://127.0.0.1:8080", Address("127.0.0.1", 7077), True),
    m.RegisterWorkerFailed("Duplicate worker ID"),
    m.MasterInStandby(),
    m.ReconnectWorker("spark://127.0.0.1:7077"),
    m.LaunchDriver("driver-1", DRIVER, RESOURCES),
    m.KillExecutor("spark://127.0.0.1:7077", "app-1", 1),
    m.KillDriver("driver-1"),
    m.ApplicationFinished("app-1"),
    m.DecommissionWorker(),
    m.MasterChanged(MASTER, "http://127.0.0.1:8080"),
    m.RegisterApplication(APPLICATION, Ref("AppClient", Address("127.0.0.1", 4041))),
    m.UnregisterApplication("app-1"),
    m.MasterChangeAcknowledged("app-1"),
    m.RequestExecutors("app-1", ((Profile(1), 3), (Profile(0, 1, 512, {"gpu": 1}), 4))),
    m.KillExecutors("app-1", ("0", "1", "2", "3", "4")),
    m.RegisteredApplication("app-1", MASTER),
    m.ExecutorAdded(1, "w", "127.0.0.1:7078", 2, 512),
    m.ExecutorUpdated(1, "LOST", "worker lost", None, "127.0.0.1"),
    m.ExecutorUpdated(1, "FAILED", None, -9),
    m.ApplicationRemoved("FAILED"),
    m.WorkerRemoved("w", "127.0.0.1", "Not receiving heartbeat"),
    m.IsExecutorAlive("7"),
    m.GetExecutorEndpointRef("7"),
    m.RequestSubmitDriver(DRIVER),
    m.SubmitDriverResponse(MASTER, True, "driver-1", "Driver successfully submitted as driver-1"),
    m.RequestKillDriver("driver-1"),
    m.KillDriverResponse(MASTER, "driver-1", False, "it has finished"),
    m.RequestDriverStatus("driver-1"),
    m.DriverStatusResponse(True, "RUNNING", "w", "127.0.0.1:7078", "it is not well"),
    m.DriverStatusResponse(False),
    m.RequestKillAllDrivers(),
    m.KillAllDriversResponse(MASTER, True, "Kill request for all drivers submitted"),
    m.RequestClearCompletedDriversAndApps(),
    m.RequestReadyz(),
    True,
    False,
)

#: The messages that Spark 3.5 does not have.
NEW = (m.RequestKillAllDrivers, m.KillAllDriversResponse, m.RequestClearCompletedDriversAndApps, m.RequestReadyz)

# --- strategies

INT = st.integers(-(1 << 31), (1 << 31) - 1)
TEXT = st.text(st.characters(exclude_categories=["Cs"]), max_size=6)
PORT = st.integers(0, 65535)
_SPECIAL: dict[tuple[type, str], st.SearchStrategy[Any]] = {
    (Address, "port"): PORT,
    (ExecutorDesc, "state"): st.sampled_from(EXECUTOR_STATES),
    (m.ExecutorStateChanged, "state"): st.sampled_from(EXECUTOR_STATES),
    (m.ExecutorUpdated, "state"): st.sampled_from(EXECUTOR_STATES),
    (m.DriverStateChanged, "state"): st.sampled_from(DRIVER_STATES),
    (m.DriverStatusResponse, "state"): st.none() | st.sampled_from(DRIVER_STATES),
    # An exception with an empty message is decoded as its class name.
    (m.DriverStateChanged, "exception"): st.none() | st.text("abü ", min_size=1, max_size=6),
    (m.DriverStatusResponse, "exception"): st.none() | st.text("abü ", min_size=1, max_size=6),
    (m.Failure, "message"): st.text("abü ", min_size=1, max_size=6),
    (Profile, "cores"): st.none() | st.integers(0, (1 << 31) - 1),
    (Profile, "memory"): st.none() | st.integers(0, (1 << 31) - 1),
    (Profile, "resources"): st.dictionaries(st.sampled_from(["gpu", "fpga", "Cores"]), st.integers(0, (1 << 31) - 1)),
    (Profile, "other_memory"): st.just({}),
    (AppDescription, "opaque"): st.none(),
    (DriverDesc, "opaque"): st.none(),
}
_PLAIN: dict[Any, st.SearchStrategy[Any]] = {int: INT, str: TEXT, bool: st.booleans(), type(None): st.none()}


def made(kind: Any) -> st.SearchStrategy[Any]:
    """Return a Hypothesis strategy for a field type."""
    if kind in _PLAIN:
        return _PLAIN[kind]
    if dataclasses.is_dataclass(kind):
        assert isinstance(kind, type)
        hints = typing.get_type_hints(kind)
        special = {name: strategy for (owner, name), strategy in _SPECIAL.items() if owner is kind}
        plain = {one.name: made(hints[one.name]) for one in dataclasses.fields(kind) if one.name not in special}
        return st.builds(kind, **special, **plain)
    arguments = typing.get_args(kind)
    if typing.get_origin(kind) is tuple:
        return st.lists(made(arguments[0]), max_size=6).map(tuple) if arguments[-1] is ... else st.tuples(*map(made, arguments))
    if len(arguments) == 2 and "Mapping" in str(kind):
        return st.dictionaries(made(arguments[0]), made(arguments[1]), max_size=6)
    return st.one_of(*map(made, arguments))


CLASSES = tuple(one for one in typing.get_args(Message) if one is not m.LaunchExecutor)
ANY = st.one_of(*(made(one) for one in CLASSES))

# --- graphs


def nodes(root: Node) -> Iterator[JavaObject]:
    """Yield every object of a graph once."""
    seen: set[int] = set()
    waiting = [root]
    while waiting:
        node = waiting.pop()
        if isinstance(node, JavaArray) and isinstance(node.values, list):
            waiting += node.values
        if not isinstance(node, JavaObject) or id(node) in seen:
            continue
        seen.add(id(node))
        yield node
        for part in node.data:
            waiting += [*part.values.values(), *part.annotations]


def differences(one: Node, other: Node) -> list[str]:
    """Return the paths at which two possibly cyclic graphs differ. Handle and field order are ignored, but object identity matters."""
    pairs: dict[int, int] = {}
    found: list[str] = []
    waiting: list[tuple[str, Node, Node]] = [("", one, other)]
    while waiting:
        path, left, right = waiting.pop()
        if type(left) is not type(right):
            found.append(f"{path}: {_kind(left)} and {_kind(right)}")
        elif isinstance(left, JavaObject):
            if id(left) in pairs:
                continue
            pairs[id(left)] = id(right)
            if (left.class_name, left.desc.suid) != (right.class_name, right.desc.suid):
                found.append(f"{path}: {left.class_name} and {right.class_name}")
                continue
            for a, b in zip(left.data, right.data, strict=True):
                for name in sorted(a.values.keys() | b.values.keys()):
                    if name not in a.values or name not in b.values:
                        found.append(f"{path}.{name}: only one has it")
                    else:
                        waiting.append((f"{path}.{name}", a.values[name], b.values[name]))
                waiting.append((f"{path}[]", a.annotations, b.annotations))
        elif isinstance(left, list):
            if len(left) != len(right):
                found.append(f"{path}: {len(left)} and {len(right)} elements")
            else:
                waiting += [(f"{path}[{n}]", a, b) for n, (a, b) in enumerate(zip(left, right, strict=True))]
        elif isinstance(left, JavaArray):
            waiting.append((path, left.values, right.values))
        elif isinstance(left, JavaClass):
            if (left.desc.name, left.desc.suid) != (right.desc.name, right.desc.suid):
                found.append(f"{path}: {left.desc.name} and {right.desc.name}")
        elif isinstance(left, JavaEnum):
            if (left.desc.name, left.constant) != (right.desc.name, right.constant):
                found.append(f"{path}: {left.constant} and {right.constant}")
        elif isinstance(left, Block):
            if left.data != right.data:
                found.append(f"{path}: other bytes")
        elif left != right:
            found.append(f"{path}: {left!r} and {right!r}")
    return sorted(found)


def _kind(node: Node) -> str:
    return str(node.desc.name) if hasattr(node, "desc") else type(node).__name__
