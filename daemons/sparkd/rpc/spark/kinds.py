"""Field types of Spark's messages. Each Kind converts a Java graph node to a Python value and back.

A field that is missing from a stream has Java's default value (null, 0 or false). A null string, Seq or Map is read as empty.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ..java.graph import ClassDesc, JavaArray, JavaClass, JavaObject, Node
from ..java.tags import printable_name
from ..suid.lines import SparkVersion, SparkVersions
from . import scala
from .build import Builder
from .messages import Address, AppDescription, Command, DriverDesc, ExecutorDesc, MessageError, Profile, Ref

SPARK = "org.apache.spark."
# The spark.rpc.askTimeout that is sent in endpoint references. If a reference has none, the receiving JVM throws a NullPointerException.
ASK_TIMEOUT_S = 120
NAME_LIMIT = 8192  # Maximum characters in an id, a host name or a URL.
CORES, MEMORY = "cores", "memory"
#: Spark's built-in executor resources. Any other name is a custom resource (ResourceProfile.allSupportedExecutorResources).
BUILT_IN = frozenset((CORES, MEMORY, "memoryOverhead", "pyspark.memory", "offHeap"))

EXECUTOR_STATES = ("LAUNCHING", "RUNNING", "KILLED", "FAILED", "LOST", "EXITED", "DECOMMISSIONED")
DRIVER_STATES = ("SUBMITTED", "RUNNING", "FINISHED", "RELAUNCHING", "UNKNOWN", "KILLED", "FAILED", "ERROR")


class DecodeState:
    """The state of decoding one stream: the Spark versions that still match its classes, and the remaining size budget."""

    __slots__ = ("_all", "_seen", "budget", "done", "fits")

    def __init__(self, lines: SparkVersions) -> None:
        """Start with all known Spark versions as candidates."""
        self._all = lines
        self._seen: set[tuple[str, int]] = set()
        self.budget = scala.Budget()
        self.done: dict[tuple[Shape, int], Any] = {}  #: Caches decoded objects, because a stream can refer to one object 10,000 times.
        #: The Spark versions that match all classes read so far, or None until the first Spark class is read.
        self.fits: tuple[SparkVersion, ...] | None = None

    def matching_spark_versions(self) -> tuple[SparkVersion, ...]:
        """Return the Spark versions that match the stream so far."""
        return self._all.all_versions() if self.fits is None else self.fits

    def narrow_spark_versions(self, desc: ClassDesc) -> None:
        """Keep only the Spark versions that have this class with this serialVersionUID. Raises MessageError if none is left."""
        if (desc.name, desc.suid) in self._seen:
            return
        self._seen.add((desc.name, desc.suid))
        having = self._all.versions_with_suid(desc.name, desc.suid)
        if not having:
            raise MessageError(f"unknown Spark version: {printable_name(desc.name)} has serialVersionUID {desc.suid}")
        if self.fits is not None:
            having = tuple(line for line in self.fits if line in having)
            if not having:
                raise MessageError(f"{printable_name(desc.name)} is from a different Spark version than the rest of the stream")
        self.fits = having

    def require_instance_of(self, node: Node, name: str) -> JavaObject:
        """Check that a node is an instance of the named Spark class or of a subclass, and return it. Raises MessageError."""
        desc = node.desc if isinstance(node, JavaObject) else None
        while desc is not None and desc.name != name:
            desc = desc.superclass
        if desc is None:
            raise MessageError(f"expected {name}, got {scala.describe_node_type(node)}")
        self.narrow_spark_versions(desc)
        return node  # type: ignore[no-any-return]


@dataclass(frozen=True, slots=True)
class Kind:
    """The pair of functions that decode and encode one field type."""

    read: Callable[[DecodeState, Node], Any]
    write: Callable[[Builder, Any], Node]


# --- plain values


def _write_unchanged(_builder: Builder, value: Any) -> Node:
    return value


def _write_boxed_integer(builder: Builder, value: int) -> Node:
    return builder.java_integer(value)


NAME = Kind(lambda reading, node: scala.read_string(node, NAME_LIMIT, reading.budget), _write_unchanged)
TEXT = Kind(lambda reading, node: scala.read_string(node, budget=reading.budget), _write_unchanged)
INT = Kind(lambda _, node: scala.read_integer(node), _write_unchanged)
BOOL = Kind(lambda _, node: scala.read_boolean(node), _write_unchanged)
BOXED_INT = Kind(lambda _, node: scala.read_integer(node), _write_boxed_integer)
ERROR = Kind(lambda _, node: scala.read_exception_message(node), lambda builder, value: builder.java_exception(value))


def option_converter(kind: Kind) -> Kind:
    """Return the converter for a Scala Option whose value is converted by `kind`."""

    def read_option(reading: DecodeState, node: Node) -> Any:
        inner = scala.read_option(node)
        return None if inner is None else kind.read(reading, inner)

    def write_option(builder: Builder, value: Any) -> Node:
        return builder.scala_option(None, False) if value is None else builder.scala_option(kind.write(builder, value), True)

    return Kind(read_option, write_option)


def sequence_converter(kind: Kind) -> Kind:
    """Return the converter between a Scala Seq, List or array and a Python tuple. `kind` converts the elements."""

    def read_sequence(reading: DecodeState, node: Node) -> Any:
        return tuple([kind.read(reading, one) for one in scala.read_sequence(node, reading.budget)])

    def write_sequence(builder: Builder, value: Sequence[Any]) -> Node:
        return builder.scala_list([kind.write(builder, one) for one in value])

    return Kind(read_sequence, write_sequence)


def map_converter(key: Kind, kind: Kind) -> Kind:
    """Return the converter between a Scala Map and a Python dict. `key` converts the keys and `kind` the values."""

    def read_map(reading: DecodeState, node: Node) -> Any:
        return {key.read(reading, one): kind.read(reading, other) for one, other in scala.read_map_entries(node, reading.budget)}

    def write_map(builder: Builder, value: Mapping[Any, Any]) -> Node:
        return builder.scala_map([(key.write(builder, one), kind.write(builder, other)) for one, other in value.items()])

    return Kind(read_map, write_map)


def enum_converter(module: str, names: tuple[str, ...]) -> Kind:
    """Return the converter between a Scala Enumeration value and its name."""
    numbers = {name: number for number, name in enumerate(names)}

    def read_enum(_reading: DecodeState, node: Node) -> str:
        number = scala.read_enum_id(node, module)
        if not 0 <= number < len(names):
            raise MessageError(f"{module} has no value {number}")
        return names[number]

    def write_enum(builder: Builder, value: str) -> Node:
        if value not in numbers:
            raise MessageError(f"{module} has no value with the given name")
        return builder.scala_enum_value(module, numbers[value])

    return Kind(read_enum, write_enum)


EXECUTOR_STATE = enum_converter(SPARK + "deploy.ExecutorState$", EXECUTOR_STATES)
DRIVER_STATE = enum_converter(SPARK + "deploy.master.DriverState$", DRIVER_STATES)

# --- classes that have the same fields in Python and Java


def to_camel_case(name: str) -> str:
    """Convert a Python field name to its Java form, such as worker_web_ui_url to workerWebUiUrl."""
    first, *rest = name.split("_")
    return first + "".join(word.capitalize() for word in rest)


class Shape:
    """Converts between a Python class and the Java class that has the same fields."""

    __slots__ = ("_fields", "java", "python")

    def __init__(self, python: type, java: str, **kinds: Kind) -> None:
        """Create the converter. `kinds` gives the converter for each field of the Python class."""
        self.python, self.java = python, java
        self._fields = tuple((name, to_camel_case(name), kind) for name, kind in kinds.items())

    def read_object(self, reading: DecodeState, node: Node) -> Any:
        """Convert a Java object to the Python class. Raises MessageError with the name of the invalid field."""
        known = reading.done.get((self, id(node)))
        if known is not None:
            return known
        found = reading.require_instance_of(node, self.java)
        reading.budget.spend_element_budget(len(self._fields))
        values = {}
        for name, java, kind in self._fields:
            try:
                values[name] = kind.read(reading, found.get_field(java))
            except MessageError as error:
                raise MessageError(f"{self.java.rpartition('.')[2]}.{java}: {error}") from None
        made = reading.done[self, id(node)] = self.python(**values)
        return made

    def write_object(self, builder: Builder, value: Any) -> JavaObject:
        """Convert a Python value to a Java object."""
        return builder.new_java_object(self.java, {java: kind.write(builder, getattr(value, name)) for name, java, kind in self._fields})

    def field_converter(self) -> Kind:
        """Return the converter for a field that holds an instance of this class."""
        return Kind(self.read_object, self.write_object)


# --- addresses and refs

ADDRESS_CLASS = SPARK + "rpc.RpcAddress"


def _read_address(reading: DecodeState, node: Node) -> Address:
    found = reading.require_instance_of(node, ADDRESS_CLASS)
    port = scala.read_integer(found.get_field("port"))
    if not 0 <= port < 1 << 16:
        raise MessageError("expected a port between 0 and 65535")
    return Address(scala.read_string(found.get_field("host"), NAME_LIMIT, reading.budget), port)


def _write_address(builder: Builder, value: Address) -> Node:
    return builder.new_java_object(ADDRESS_CLASS, {"host": value.host, "port": value.port})


ADDRESS = Kind(_read_address, _write_address)


def _read_endpoint_ref(reading: DecodeState, node: Node) -> Ref:
    found = reading.require_instance_of(node, SPARK + "rpc.netty.NettyRpcEndpointRef")
    reading.require_instance_of(node, SPARK + "rpc.RpcEndpointRef")
    endpoint = reading.require_instance_of(found.get_field("endpointAddress"), SPARK + "rpc.RpcEndpointAddress")
    address = endpoint.get_field("rpcAddress")
    return Ref(
        scala.read_string(endpoint.get_field("name"), NAME_LIMIT, reading.budget),
        None if address is None else _read_address(reading, address),
    )


def _write_endpoint_ref(builder: Builder, value: Ref) -> Node:
    address = None if value.address is None else _write_address(builder, value.address)
    text = f"spark-client://{value.name}" if value.address is None else f"spark://{value.name}@{value.address}"
    endpoint = builder.new_java_object(SPARK + "rpc.RpcEndpointAddress", {"rpcAddress": address, "name": value.name, "toString": text})
    return builder.new_java_object(
        SPARK + "rpc.netty.NettyRpcEndpointRef",
        {"endpointAddress": endpoint, "defaultAskTimeout": builder.cached_object("ask", _build_ask_timeout)},
    )


def _build_ask_timeout(builder: Builder) -> JavaObject:
    return builder.new_java_object(
        SPARK + "rpc.RpcTimeout", {"duration": builder.scala_duration(ASK_TIMEOUT_S), "timeoutProp": "spark.rpc.askTimeout"}
    )


REF = Kind(_read_endpoint_ref, _write_endpoint_ref)

# --- resources

INFORMATION_CLASS = SPARK + "resource.ResourceInformation"
REQUIREMENT_CLASS = SPARK + "resource.ResourceRequirement"
PROFILE_CLASS = SPARK + "resource.ResourceProfile"
REQUEST_CLASS = SPARK + "resource.ExecutorResourceRequest"
TASK_REQUEST_CLASS = SPARK + "resource.TaskResourceRequest"


def _read_resources(reading: DecodeState, node: Node) -> dict[str, tuple[str, ...]]:
    found = {}
    for key, value in scala.read_map_entries(node, reading.budget):
        addresses = scala.read_sequence(reading.require_instance_of(value, INFORMATION_CLASS).get_field("addresses"), reading.budget)
        found[scala.read_string(key, NAME_LIMIT, reading.budget)] = tuple(
            [scala.read_string(one, NAME_LIMIT, reading.budget) for one in addresses]
        )
    return found


def _write_resources(builder: Builder, value: Mapping[str, tuple[str, ...]]) -> Node:
    def build_resource_information(name: str, addresses: tuple[str, ...]) -> Node:
        return builder.new_java_object(INFORMATION_CLASS, {"name": name, "addresses": builder.java_string_array(addresses)})

    return builder.scala_map([(name, build_resource_information(name, addresses)) for name, addresses in value.items()])


def _read_resource_requirements(reading: DecodeState, node: Node) -> dict[str, int]:
    found = {}
    for one in scala.read_sequence(node, reading.budget):
        requirement = reading.require_instance_of(one, REQUIREMENT_CLASS)
        found[scala.read_string(requirement.get_field("resourceName"), NAME_LIMIT, reading.budget)] = scala.read_integer(
            requirement.get_field("amount")
        )
    return found


def _write_resource_requirements(builder: Builder, value: Mapping[str, int]) -> Node:
    return builder.scala_list(
        [
            builder.new_java_object(REQUIREMENT_CLASS, {"resourceName": name, "amount": amount, "numParts": 1})
            for name, amount in value.items()
        ]
    )


# The amount that one resource profile deducts from a stream's decoding budget (scala.Budget), based on its decoding time.
_PROFILE_COST = 20


def _read_resource_profile(reading: DecodeState, node: Node) -> Profile:
    found = reading.require_instance_of(node, PROFILE_CLASS)
    reading.budget.spend_element_budget(_PROFILE_COST)
    amounts = {}
    for key, value in scala.read_map_entries(found.get_field("executorResources"), reading.budget):
        amount = scala.read_integer(reading.require_instance_of(value, REQUEST_CLASS).get_field("amount"), 64)
        amounts[scala.read_string(key, NAME_LIMIT, reading.budget)] = amount
    for amount in amounts.values():
        if not 0 <= amount < 1 << 31:  # Spark truncates amounts to 32 bits.
            raise MessageError("a resource amount is out of range")
    custom = {name: amount for name, amount in amounts.items() if name not in BUILT_IN}
    other = {name: amount for name, amount in amounts.items() if amount and name in BUILT_IN - {CORES, MEMORY}}
    tasks = _read_task_resource_amounts(reading, found.get_field("taskResources"))
    return Profile(scala.read_integer(found.get_field("_id")), amounts.get(CORES), amounts.get(MEMORY), custom, other, tasks)


def _read_task_resource_amounts(reading: DecodeState, node: Node) -> dict[str, float]:
    amounts = {}
    for key, value in scala.read_map_entries(node, reading.budget):
        amount = reading.require_instance_of(value, TASK_REQUEST_CLASS).get_field("amount")
        if not isinstance(amount, float):
            raise MessageError("a task's resource amount is not a number")
        amounts[scala.read_string(key, NAME_LIMIT, reading.budget)] = amount
    return amounts


def _write_resource_profile(builder: Builder, value: Profile) -> Node:
    amounts = {**({} if value.cores is None else {CORES: value.cores}), **({} if value.memory is None else {MEMORY: value.memory})}
    requests = [
        (name, builder.new_java_object(REQUEST_CLASS, {"resourceName": name, "amount": amount, "discoveryScript": "", "vendor": ""}))
        for name, amount in {**amounts, **value.resources}.items()
    ]
    none = builder.scala_option(None, False)
    values = {"_id": value.id, "executorResources": builder.scala_map(requests), "taskResources": builder.scala_map([])}
    return builder.new_java_object(PROFILE_CLASS, values | dict.fromkeys(_NOT_COMPUTED, none))


_NOT_COMPUTED = ("_executorResourceSlotsPerAddr", "_limitingResource", "_maxTasksPerExecutor")

RESOURCES = Kind(_read_resources, _write_resources)
REQUIREMENTS = Kind(_read_resource_requirements, _write_resource_requirements)
PROFILE = Kind(_read_resource_profile, _write_resource_profile)


def _read_executor_totals(reading: DecodeState, node: Node) -> tuple[tuple[Profile, int], ...]:
    return tuple(
        [(_read_resource_profile(reading, one), scala.read_integer(other)) for one, other in scala.read_map_entries(node, reading.budget)]
    )


def _write_executor_totals(builder: Builder, value: Sequence[tuple[Profile, int]]) -> Node:
    return builder.scala_map([(_write_resource_profile(builder, profile), builder.java_integer(total)) for profile, total in value])


TOTALS = Kind(_read_executor_totals, _write_executor_totals)

# --- descriptions

STRINGS = sequence_converter(TEXT)
COMMAND = Shape(
    Command,
    SPARK + "deploy.Command",
    main_class=NAME,
    arguments=STRINGS,
    environment=map_converter(TEXT, TEXT),
    class_path_entries=STRINGS,
    library_path_entries=STRINGS,
    java_opts=STRINGS,
)
EXECUTOR = Shape(
    ExecutorDesc,
    SPARK + "deploy.ExecutorDescription",
    app_id=NAME,
    exec_id=INT,
    rp_id=INT,
    cores=INT,
    memory_mb=INT,
    state=EXECUTOR_STATE,
)


def _read_uri(reading: DecodeState, node: Node) -> str:
    if not scala.is_instance_of(node, "java.net.URI"):
        raise MessageError(f"expected a URI, got {scala.describe_node_type(node)}")
    return scala.read_string(node.get_field("string"), NAME_LIMIT, reading.budget)


URI = Kind(_read_uri, lambda builder, value: builder.new_java_object("java.net.URI", {"string": value}))
_APPLICATION = Shape(
    AppDescription,
    SPARK + "deploy.ApplicationDescription",
    name=TEXT,
    max_cores=option_converter(BOXED_INT),
    command=COMMAND.field_converter(),
    app_ui_url=NAME,
    default_profile=PROFILE,
    initial_executor_limit=option_converter(BOXED_INT),
    user=NAME,
    event_log_dir=option_converter(URI),
    event_log_codec=option_converter(NAME),
)
_DRIVER = Shape(
    DriverDesc,
    SPARK + "deploy.DriverDescription",
    jar_url=TEXT,
    mem=INT,
    cores=INT,
    supervise=BOOL,
    command=COMMAND.field_converter(),
    resource_reqs=REQUIREMENTS,
)


_GRAFTED = 64  # Maximum number of validated graphs that are cached per Spark version.


def validate_graph_for_forwarding(builder: Builder, node: Node, java: str) -> JavaObject:
    """Check that a received Java object graph can be forwarded to a process of the builder's Spark version, and return the graph.

    Raises MessageError if any class in the graph has a different serialVersionUID in that version. Checking only the outer class would not
    be enough. For example, Spark 4.0 and 4.3 have the same ApplicationDescription, but the nested ResourceProfile differs.
    """
    if not isinstance(node, JavaObject) or node.class_name != java:
        raise MessageError(f"expected {java}, got {scala.describe_node_type(node)}")
    # Skip a graph that was already verified. This is common, because each executor launch of an application sends the same description.
    if builder.grafted.get(id(node)) is node:
        return node
    for desc in _walk_class_descriptors(node):
        if not builder.is_class_compatible(desc):
            raise MessageError(f"cannot send {printable_name(desc.name)} from a different Spark version to Spark {builder.line.name}")
    if len(builder.grafted) >= _GRAFTED:
        del builder.grafted[next(iter(builder.grafted))]
    builder.grafted[id(node)] = node
    return node


def _walk_class_descriptors(root: JavaObject) -> Iterator[ClassDesc]:
    """Yield the class descriptor of every node in a graph, but not those of superclasses. A class may be yielded more than once."""
    seen = {id(root)}
    waiting: list[Node] = [root]
    while waiting:
        node = waiting.pop()
        yield node.desc
        if isinstance(node, JavaObject):
            found = [one for part in node.data for one in (*part.values.values(), *part.annotations)]
        elif isinstance(node, JavaArray):
            found = list(node.values)
        else:
            continue
        for one in found:
            if isinstance(one, JavaObject | JavaArray | JavaClass) and id(one) not in seen:
                seen.add(id(one))
                waiting.append(one)


def _graph_preserving_converter(shape: Shape) -> Kind:
    """Return a converter that keeps the original Java object graph in the decoded value's `opaque` field.

    When such a value is encoded, the original graph is sent unchanged, so fields that sparkd does not decode are preserved.
    """

    def read_and_keep_graph(reading: DecodeState, node: Node) -> Any:
        return dataclasses.replace(shape.read_object(reading, node), opaque=node)

    def write_or_forward_graph(builder: Builder, value: AppDescription | DriverDesc) -> Node:
        return (
            shape.write_object(builder, value) if value.opaque is None else validate_graph_for_forwarding(builder, value.opaque, shape.java)
        )

    return Kind(read_and_keep_graph, write_or_forward_graph)


APPLICATION = _graph_preserving_converter(_APPLICATION)
DRIVER = _graph_preserving_converter(_DRIVER)


def _read_application_graph(reading: DecodeState, node: Node) -> JavaObject:
    return reading.require_instance_of(node, _APPLICATION.java)


#: The converter for LaunchExecutor.app_desc. It leaves the application description as a Java object graph, which
#: codec.decode_app_description_graph decodes.
APPLICATION_GRAPH = Kind(_read_application_graph, lambda builder, value: validate_graph_for_forwarding(builder, value, _APPLICATION.java))
