"""Convert Scala and Java values in an object graph to Python values. Both the Scala 2.12 and the 2.13 formats are supported.

Graphs are untrusted. A small stream can refer to one shared node a million times, and so expand to a huge value. To prevent this, one
Budget per stream limits the total elements and characters. No function recurses. An unsupported class raises a MessageError that names it.

Scala 2.12's ListBuffer is not supported, and Spark never sends it. Its class descriptor lists fields that its writeObject does not write,
so a generic parser cannot read it.
Sources: the writeReplace and writeObject of scala.collection (2.12.18, 2.13.16 and later).
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterable, Sequence

from ..java.graph import Block, ClassData, JavaArray, JavaClass, JavaEnum, JavaObject, Node
from ..java.tags import printable_name
from .messages import MessageError

MODULE_PROXY = "scala.runtime.ModuleSerializationProxy"
DEFAULT_PROXY = "scala.collection.generic.DefaultSerializationProxy"
LIST_PROXY = "scala.collection.immutable.List$SerializationProxy"
LIST_END = "scala.collection.immutable.ListSerializeEnd$"
SEQUENCE_END = "scala.collection.generic.SerializeEnd$"
HASH_MAP_PROXY = "scala.collection.immutable.HashMap$SerializationProxy"
EMPTY_MAP = "scala.collection.immutable.Map$EmptyMap$"
SMALL_MAP = "scala.collection.immutable.Map$Map"
NIL = "scala.collection.immutable.Nil$"
NONE = "scala.None$"
SOME = "scala.Some"
TUPLE = "scala.Tuple2"
ENUMERATION_VALUE = "scala.Enumeration$Val"
BOXES = {
    "java.lang.Boolean": bool,
    "java.lang.Byte": int,
    "java.lang.Short": int,
    "java.lang.Character": int,
    "java.lang.Integer": int,
    "java.lang.Long": int,
    "java.lang.Float": float,
    "java.lang.Double": float,
}

ELEMENTS = 100_000  # Maximum collection elements and object fields per stream. This is enough for a worker with 12,000 executors.
# Maximum total characters decoded from one stream. A string that is referenced several times is counted each time, so that a small stream
# cannot expand to a huge value.
CHARACTERS = 4 * 1024 * 1024
# Maximum characters per string. Any valid command line argument fits, because Linux limits an argument to 128 KiB (MAX_ARG_STRLEN).
TEXT_LIMIT = 1024 * 1024

_INT = struct.Struct(">i")
#: A Scala 2.12 Vector is a tree with 32 elements per level (scala.collection.immutable.VectorPointer).
_BITS, _MASK, _LEVELS = 5, 31, 6


class Budget:
    """The remaining elements and characters that one stream may contain. Methods raise MessageError when the budget is exceeded."""

    __slots__ = ("_characters", "_left")

    def __init__(self, elements: int = ELEMENTS, characters: int = CHARACTERS) -> None:
        self._left, self._characters = elements, characters

    def spend_element_budget(self, elements: int) -> None:
        """Deduct elements from the budget. Call this before reading them."""
        self._left -= elements
        if elements < 0 or self._left < 0:
            raise MessageError("too many elements in the collections of one message")

    def spend_character_budget(self, characters: int) -> None:
        """Deduct a string's characters from the budget. Call this before copying them."""
        self._characters -= characters
        if self._characters < 0:
            raise MessageError("too much text in one message")


def describe_node_type(node: Node) -> str:
    """Return a node's Java class or Python type for use in error messages. It never includes the node's value."""
    if isinstance(node, JavaObject | JavaEnum | JavaArray):
        return printable_name(node.desc.name)
    return "null" if node is None else type(node).__name__


def is_instance_of(node: Node, name: str) -> bool:
    """Return whether a node is an instance of the named class or of a subclass."""
    desc = node.desc if isinstance(node, JavaObject) else None
    while desc is not None:
        if desc.name == name:
            return True
        desc = desc.superclass
    return False


def field_data_for_class(node: JavaObject, name: str) -> ClassData:
    """Return an object's data for the named class in its hierarchy."""
    for desc, data in zip(node.desc.class_hierarchy(), node.data, strict=True):
        if desc.name == name:
            return data
    raise MessageError(f"{describe_node_type(node)} is not an instance of {name}")


def singleton_class_name(node: Node) -> str | None:
    """Return a Scala singleton's class name, such as "scala.None$", or None for other nodes. Scala 2.13 wraps singletons in a proxy."""
    if not isinstance(node, JavaObject):
        return None
    if node.class_name == MODULE_PROXY:
        named = node.get_field("moduleClass")
        if not isinstance(named, JavaClass):
            raise MessageError(f"{MODULE_PROXY} does not name a class")
        return named.desc.name
    return node.class_name if node.class_name.endswith("$") else None


def read_string(node: Node, limit: int = TEXT_LIMIT, budget: Budget | None = None) -> str:
    """Return a Java string as a Python string, or "" for null.

    An unpaired UTF-16 surrogate cannot be written to a file or a command line. It is replaced with "?", as Java does when encoding.
    """
    if node is None:
        return ""
    if type(node) is not str:
        raise MessageError(f"expected a string, got {describe_node_type(node)}")
    if len(node) > limit:
        raise MessageError(f"string of {len(node)} characters exceeds the limit of {limit}")
    if budget is not None:
        budget.spend_character_budget(len(node))
    if node.isascii():
        return node
    # Replace unpaired surrogates while encoding, not while decoding. decode(..., "replace") calls an error handler for each surrogate,
    # which blocks the event loop for 80 ms per 100,000 surrogates.
    paired = node.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "surrogatepass")
    return paired.encode("utf-8", "replace").decode()


def unbox_primitive(node: Node) -> Node:
    """Return the value of a boxed primitive, such as java.lang.Integer. Other nodes are returned unchanged."""
    if not isinstance(node, JavaObject) or node.class_name not in BOXES:
        return node
    value = node.get_field("value")
    if type(value) is not BOXES[node.class_name]:
        raise MessageError(f"{node.class_name} contains a value of the wrong type")
    return value


def read_integer(node: Node, bits: int = 32) -> int:
    """Return a boxed or primitive integer, or 0 for null."""
    value = unbox_primitive(node)
    if value is None:
        return 0
    if type(value) is not int or not -(1 << bits - 1) <= value < 1 << bits - 1:
        raise MessageError(f"expected a {bits}-bit integer, got {describe_node_type(node)}")
    return value


def read_boolean(node: Node) -> bool:
    """Return a boxed or primitive boolean, or False for null."""
    value = unbox_primitive(node)
    if value is None:
        return False
    if type(value) is not bool:
        raise MessageError(f"expected a boolean, got {describe_node_type(node)}")
    return value


def read_option(node: Node) -> Node:
    """Return the value inside a Scala Option, or None for Scala's None and for null."""
    if node is None or singleton_class_name(node) == NONE:
        return None
    if isinstance(node, JavaObject) and node.class_name == SOME:
        return node.get_field("value")
    raise MessageError(f"expected an Option, got {describe_node_type(node)}")


def read_enum_id(node: Node, name: str) -> int:
    """Return the id of a scala.Enumeration value. `name` is the enumeration's class, such as "org.apache.spark.deploy.ExecutorState$"."""
    if not is_instance_of(node, ENUMERATION_VALUE):
        raise MessageError(f"expected a value of {name}, got {describe_node_type(node)}")
    owner = singleton_class_name(node.get_field("scala$Enumeration$$outerEnum")) or singleton_class_name(node.get_field("$outer"))
    if owner != name:
        raise MessageError(f"expected a value of {name}, got a value of {owner and printable_name(owner)}")
    return read_integer(node.get_field("i"))


def read_duration_s(node: Node) -> float:
    """Return a scala.concurrent.duration.FiniteDuration in seconds."""
    if not is_instance_of(node, "scala.concurrent.duration.FiniteDuration"):
        raise MessageError(f"expected a FiniteDuration, got {describe_node_type(node)}")
    unit = node.get_field("unit")
    scale = _UNITS.get(unit.constant) if isinstance(unit, JavaEnum) else None
    if scale is None:
        raise MessageError("FiniteDuration has an unknown time unit")
    return read_integer(node.get_field("length"), 64) * scale


_UNITS = {
    "NANOSECONDS": 1e-9,
    "MICROSECONDS": 1e-6,
    "MILLISECONDS": 1e-3,
    "SECONDS": 1.0,
    "MINUTES": 60.0,
    "HOURS": 3600.0,
    "DAYS": 86400.0,
}

# --- sequences


def read_sequence(node: Node, budget: Budget) -> Sequence[Node]:
    """Return the elements of a Seq, a List or an array. null is treated as empty."""
    if node is None:
        return ()
    if isinstance(node, JavaArray):
        return _slice_within_budget(node.values, len(node.values), budget)
    if not isinstance(node, JavaObject):
        raise MessageError(f"expected a Seq, got {describe_node_type(node)}")
    if singleton_class_name(node) == NIL:
        return ()
    reader = _SEQUENCES.get(node.class_name)
    if reader is not None:
        return reader(node, budget)
    array = _backing_array(node)
    if array is None:
        raise MessageError(f"{describe_node_type(node)} is not a supported Seq class")
    length = node.get_field("size0", node.get_field("length", len(array)))
    return _slice_within_budget(array, read_integer(length), budget)


def _slice_within_budget(values: Sequence[Node], length: int, budget: Budget) -> Sequence[Node]:
    if not 0 <= length <= len(values):
        raise MessageError("Seq length is out of range for its backing array")
    budget.spend_element_budget(length)
    return values[:length]


def _backing_array(node: JavaObject) -> Sequence[Node] | None:
    """Return the backing array of an ArrayBuffer, ArraySeq or WrappedArray, or None for any other class."""
    if not node.class_name.startswith("scala.collection."):
        return None
    for name in ("array", "unsafeArray"):
        array = node.get_field(name)
        if isinstance(array, JavaArray):
            return array.values
    return None


def _read_list_proxy(node: JavaObject, budget: Budget) -> Sequence[Node]:
    """Read a Scala 2.12 List, which is serialized as its elements followed by ListSerializeEnd."""
    written = field_data_for_class(node, LIST_PROXY).annotations
    if not written or singleton_class_name(written[-1]) != LIST_END:
        raise MessageError("List has no end marker")
    return _validate_elements(written[:-1], budget)


def _read_collection_proxy(node: JavaObject, budget: Budget) -> Sequence[Node]:
    """Read a Scala 2.13 collection, which is an int32 size followed by the elements. If the size is -1, SerializeEnd follows them."""
    written = field_data_for_class(node, DEFAULT_PROXY).annotations
    if not written or not isinstance(written[0], Block) or len(written[0].data) != _INT.size:
        raise MessageError("collection has no size field")
    (size,) = _INT.unpack(written[0].data)
    elements = written[1:]
    if size < 0:
        if not elements or singleton_class_name(elements[-1]) != SEQUENCE_END:
            raise MessageError("collection has no end marker")
        elements = elements[:-1]
    elif size != len(elements):
        raise MessageError("collection size does not match its number of elements")
    return _validate_elements(elements, budget)


def _validate_elements(written: Sequence[Node | Block], budget: Budget) -> Sequence[Node]:
    budget.spend_element_budget(len(written))
    if any(isinstance(one, Block) for one in written):
        raise MessageError("collection has unexpected bytes between its elements")
    return written


def _read_vector(node: JavaObject, budget: Budget) -> Sequence[Node]:
    """Return the elements of a Scala 2.12 Vector, which is serialized as a tree of arrays.

    The Vector also stores the arrays on the path from the root to the index `focus`, in the fields display0 to display5 (one per level).
    To find an element, start at the highest level at which its index differs from `focus`, and descend from that level's stored array.
    """
    start, end, focus = (
        read_integer(node.get_field("startIndex")),
        read_integer(node.get_field("endIndex")),
        read_integer(node.get_field("focus")),
    )
    if not 0 <= start <= end:
        raise MessageError("Vector has an invalid start or end index")
    budget.spend_element_budget(end - start)
    return [_read_vector_element(node, index, index ^ focus) for index in range(start, end)]


def _read_vector_element(node: JavaObject, index: int, differs: int) -> Node:
    level = max(0, differs.bit_length() - 1) // _BITS
    if level >= _LEVELS:
        raise MessageError("Vector has too many levels")
    found = node.get_field(f"display{level}")
    for shift in range(level * _BITS, -1, -_BITS):
        if not isinstance(found, JavaArray) or index >> shift & _MASK >= len(found.values):
            raise MessageError("Vector is missing part of its tree")
        found = found.values[index >> shift & _MASK]
    return found


def _read_range(node: JavaObject, budget: Budget) -> Sequence[Node]:
    start, end, step = read_integer(node.get_field("start")), read_integer(node.get_field("end")), read_integer(node.get_field("step"))
    if step == 0:
        raise MessageError("Range has a step of 0")
    inclusive = node.class_name.endswith("Inclusive")
    values = range(start, end + (1 if step > 0 else -1) * inclusive, step)
    budget.spend_element_budget(len(values))
    return values


def _read_linked_list(node: JavaObject, budget: Budget) -> Sequence[Node]:
    """Return the elements of a List that is serialized as linked (head, tail) cells. Scala normally writes a proxy object instead."""
    found: list[Node] = []
    cell: Node = node
    while isinstance(cell, JavaObject) and cell.class_name == _CONS:
        budget.spend_element_budget(1)
        found.append(cell.get_field("head"))
        cell = cell.get_field("next", cell.get_field("tl"))
    if singleton_class_name(cell) != NIL:
        raise MessageError("List does not end with Nil")
    return found


def _read_wrapped_java_list(node: JavaObject, budget: Budget) -> Sequence[Node]:
    """Read a java.util.List in a Scala wrapper. With Scala 2.12, PySpark sends the executor ids to kill in this form."""
    inner = node.get_field("underlying")
    # Accept only a plain ArrayList. A wrapper inside a wrapper is rejected, because the nesting could be arbitrarily deep.
    if not isinstance(inner, JavaObject) or inner.class_name != _ARRAY_LIST:
        raise MessageError(f"{describe_node_type(inner)} is not a supported Seq class")
    return _read_array_list(inner, budget)


def _read_array_list(node: JavaObject, budget: Budget) -> Sequence[Node]:
    written = field_data_for_class(node, _ARRAY_LIST).annotations
    if not written or read_integer(node.get_field("size")) != len(written) - 1 or not isinstance(written[0], Block):
        raise MessageError("ArrayList size does not match its number of elements")
    return _validate_elements(written[1:], budget)


_ARRAY_LIST = "java.util.ArrayList"
_CONS = "scala.collection.immutable.$colon$colon"
_SEQUENCES: dict[str, Callable[[JavaObject, Budget], Sequence[Node]]] = {
    LIST_PROXY: _read_list_proxy,
    DEFAULT_PROXY: _read_collection_proxy,
    _CONS: _read_linked_list,
    "scala.collection.immutable.Vector": _read_vector,
    "scala.collection.immutable.Range": _read_range,
    "scala.collection.immutable.Range$Inclusive": _read_range,
    "scala.collection.immutable.Range$Exclusive": _read_range,
    "scala.collection.convert.Wrappers$JListWrapper": _read_wrapped_java_list,
    _ARRAY_LIST: _read_array_list,
}

# --- maps


#: The class of Scala's sys.env. It wraps a Map and adds a default function for missing keys.
WITH_DEFAULT = "scala.collection.immutable.Map$WithDefault"


def read_map_entries(node: Node, budget: Budget) -> Iterable[tuple[Node, Node]]:
    """Return the entries of a Map. null is treated as empty."""
    while isinstance(node, JavaObject) and node.class_name == WITH_DEFAULT:
        budget.spend_element_budget(1)  # Count each step, because the graph may contain a cycle.
        node = node.get_field("underlying")
    if node is None or singleton_class_name(node) == EMPTY_MAP:
        return ()
    if not isinstance(node, JavaObject):
        raise MessageError(f"expected a Map, got {describe_node_type(node)}")
    name = node.class_name
    if name.startswith(SMALL_MAP) and name[len(SMALL_MAP) :] in ("1", "2", "3", "4"):
        size = int(name[-1])
        budget.spend_element_budget(size)
        return [(node.get_field(f"key{n}"), node.get_field(f"value{n}")) for n in range(1, size + 1)]
    if name == DEFAULT_PROXY:
        return [_read_tuple(element) for element in _read_collection_proxy(node, budget)]
    if name == HASH_MAP_PROXY:
        return _read_alternating_key_values(field_data_for_class(node, HASH_MAP_PROXY), 1, budget)
    if name in _MUTABLE_MAPS:
        return _read_alternating_key_values(field_data_for_class(node, name), 2, budget)
    raise MessageError(f"{describe_node_type(node)} is not a supported Map class")


#: In Scala 2.12, these maps write the load factor, size, seed and size-map flag, and then the keys and values (HashTable.serializeTo).
_MUTABLE_MAPS = ("scala.collection.mutable.HashMap", "scala.collection.mutable.LinkedHashMap")


def _read_alternating_key_values(written: ClassData, integers: int, budget: Budget) -> Iterable[tuple[Node, Node]]:
    """Read a Scala 2.12 map: a header of `integers` int32 values, the last of which is the size, and then alternating keys and values."""
    parts = written.annotations
    if not parts or not isinstance(parts[0], Block) or len(parts[0].data) < integers * _INT.size:
        raise MessageError("Map has no size field")
    (size,) = _INT.unpack_from(parts[0].data, (integers - 1) * _INT.size)
    if size * 2 != len(parts) - 1:
        raise MessageError("Map size does not match its number of entries")
    flat = _validate_elements(parts[1:], budget)
    return list(zip(flat[::2], flat[1::2], strict=True))


def _read_tuple(node: Node) -> tuple[Node, Node]:
    if not is_instance_of(node, TUPLE):
        raise MessageError(f"expected a Tuple2, got {describe_node_type(node)}")
    return node.get_field("_1"), node.get_field("_2")


# --- exceptions


def read_exception_message(node: Node) -> str:
    """Return a Throwable's message, prefixed with its class name unless the class is a generic exception."""
    if not is_instance_of(node, "java.lang.Throwable"):
        raise MessageError(f"expected a Throwable, got {describe_node_type(node)}")
    message = read_string(field_data_for_class(node, "java.lang.Throwable").values.get("detailMessage"))
    if is_instance_of(node, "java.nio.file.FileSystemException"):  # This class stores the file name separately from the message.
        message = ": ".join(one for one in (read_string(node.get_field("file")), message) if one)
    if node.class_name in ("java.lang.Exception", "java.lang.RuntimeException", "org.apache.spark.SparkException"):
        return message or node.class_name
    return f"{node.class_name}: {message}" if message else node.class_name
