"""Build Java object graphs that a given Spark version can deserialize.

Class descriptors come from the version's class table, and collections use the format of its Scala version. There is one Builder per Spark
version. It caches immutable nodes (descriptors, singletons, the ask timeout) and shares them between streams, so do not modify them.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Mapping, Sequence
from typing import Protocol

from ..java.graph import SC_ENUM, SC_SERIALIZABLE, Block, ClassData, ClassDesc, Field, JavaArray, JavaClass, JavaEnum, JavaObject, Node
from . import scala
from .messages import MessageError


class Info(Protocol):
    """The serialization metadata of a class in one Spark version."""

    @property
    def name(self) -> str: ...  # noqa: D102
    @property
    def suid(self) -> int: ...  # noqa: D102
    @property
    def flags(self) -> int: ...  # noqa: D102
    @property
    def superclass(self) -> str | None: ...  # noqa: D102
    @property
    def fields(self) -> tuple[Field, ...]: ...  # noqa: D102


_DEFAULTS: dict[str, Node] = {"Z": False, "F": 0.0, "D": 0.0, "L": None, "[": None}
_READABLE = 10_000  # Maximum size of the is_class_compatible cache. Peers choose the class names, so the cache must be bounded.
_INT = struct.Struct(">i")


class Builder:
    """Builds Java objects for one Spark version. Methods raise MessageError for a class that the version does not have."""

    def __init__(self, line: _Line) -> None:
        """Create a builder for a Spark version, which must provide `name`, `scala` and `info()`."""
        self.line = line
        #: The object graphs that kinds.validate_graph_for_forwarding has accepted for this Spark version, keyed by id().
        self.grafted: dict[int, JavaObject] = {}
        self._scala_212 = line.scala == "2.12"
        self._descs: dict[tuple[str, tuple[str, ...] | None], ClassDesc] = {}
        self._templates: dict[str, tuple[ClassDesc, tuple[dict[str, Node], ...]]] = {}
        self._modules: dict[str, JavaObject] = {}
        self._values: dict[tuple[str, int], JavaObject] = {}
        self._factories: dict[str, JavaObject] = {}
        self._readable: dict[tuple[str, int], bool] = {}
        self._constants: dict[str, JavaObject] = {}
        self._second: JavaEnum | None = None

    def class_metadata(self, name: str) -> Info:
        """Return the metadata of a class in this Spark version."""
        try:
            return self.line.class_metadata(name)
        except KeyError:
            raise MessageError(f"Spark {self.line.name} has no class {name}") from None

    def is_class_compatible(self, desc: ClassDesc) -> bool:
        """Return whether a class and its superclasses have the serialVersionUIDs that this Spark version expects.

        A class that is not in this version's class table is assumed to be compatible.
        """
        known = self._readable.get((desc.name, desc.suid))
        if known is None:
            try:
                known = self.line.class_metadata(desc.name).suid == desc.suid
            except KeyError:
                known = True
            if len(self._readable) < _READABLE:
                self._readable[desc.name, desc.suid] = known
        return known and (desc.superclass is None or self.is_class_compatible(desc.superclass))

    def class_descriptor(self, name: str, only: tuple[str, ...] | None = None) -> ClassDesc:
        """Return a class descriptor. If `only` is given, other fields are omitted, and the Java reader uses their default values."""
        found = self._descs.get((name, only))
        if found is None:
            info = self.class_metadata(name)
            fields = tuple(one for one in info.fields if only is None or one.name in only)
            above = self.class_descriptor(info.superclass, only) if info.superclass else None
            found = self._descs[name, only] = ClassDesc(info.name, info.suid, info.flags, fields, above)
        return found

    def new_java_object(self, name: str, values: Mapping[str, Node]) -> JavaObject:
        """Return an object with all fields of its class. Fields that are not in `values` get Java's default values."""
        template = self._templates.get(name)
        if template is None:
            desc = self.class_descriptor(name)
            rows = tuple({one.name: _DEFAULTS.get(one.code, 0) for one in part.fields} for part in desc.class_hierarchy())
            template = self._templates[name] = (desc, rows)
        desc, rows = template
        data, placed = [], 0
        for row in rows:
            filled = {field: values.get(field, default) for field, default in row.items()}
            placed += sum(field in values for field in row)
            data.append(ClassData(filled))
        if placed != len(values):
            raise MessageError(f"{name} in Spark {self.line.name} does not have all of the given fields")
        return JavaObject(desc, data)

    def new_partial_object(self, name: str, values: Mapping[str, Node]) -> JavaObject:
        """Return an object that contains only the given fields. Each value is stored under the class that declares the field."""
        desc = self.class_descriptor(name, tuple(values))
        return JavaObject(desc, [ClassData({one.name: values[one.name] for one in part.fields}) for part in desc.class_hierarchy()])

    def new_version_probe_object(self, name: str, values: Mapping[str, Node], other: str) -> JavaObject:
        """Return an object with an extra field that refers to the class `other`, in order to probe the receiver's Spark version.

        The receiving JVM fails if its serialVersionUID for `other` differs, and otherwise ignores the field.
        """
        known = self.new_java_object(name, values)
        more = Field("L", "sparkdClass", "Ljava/lang/Class;")
        desc = known.desc
        wider = ClassDesc(desc.name, desc.suid, desc.flags, (*desc.fields, more), desc.superclass)
        return JavaObject(
            wider, [*known.data[:-1], ClassData({**known.data[-1].values, more.name: JavaClass(self.class_descriptor(other))})]
        )

    def cached_object(self, key: str, make: Callable[[Builder], JavaObject]) -> JavaObject:
        """Return the result of `make`, cached under `key`."""
        found = self._constants.get(key)
        if found is None:
            found = self._constants[key] = make(self)
        return found

    # --- Scala

    def scala_singleton(self, name: str) -> JavaObject:
        """Return the serialized form of a Scala singleton object.

        Scala 2.12 expects a plain instance without fields. Scala 2.13 expects a proxy object that names the singleton's class.
        """
        found = self._modules.get(name)
        if found is None:
            proxied = {} if self._scala_212 else {"moduleClass": JavaClass(self.class_descriptor(name))}
            found = self.new_partial_object(name, {}) if self._scala_212 else self.new_java_object(scala.MODULE_PROXY, proxied)
            self._modules[name] = found
        return found

    def scala_option(self, node: Node, given: bool) -> JavaObject:
        """Return Scala's Some(node) if `given` is true, otherwise Scala's None."""
        return self.new_java_object(scala.SOME, {"value": node}) if given else self.scala_singleton(scala.NONE)

    def java_integer(self, value: int) -> JavaObject:
        """Return a java.lang.Integer."""
        return self.new_java_object("java.lang.Integer", {"value": value})

    def java_boolean(self, value: bool) -> JavaObject:
        """Return a java.lang.Boolean."""
        return self.new_java_object("java.lang.Boolean", {"value": value})

    def scala_list(self, nodes: Sequence[Node]) -> JavaObject:
        """Return an immutable List, which is valid for Seq and List fields in both Scala versions."""
        if self._scala_212:
            proxy = self.new_java_object(scala.LIST_PROXY, {})
            proxy.data[-1].annotations = [*nodes, self.scala_singleton(scala.LIST_END)]
            return proxy
        proxy = self.new_java_object(
            scala.DEFAULT_PROXY, {"factory": self._scala_collection_factory("IterableFactory", "scala.collection.immutable.List$")}
        )
        if nodes:  # Scala serializes a non-empty List with the size -1 (unknown) and an end marker.
            proxy.data[-1].annotations = [Block(_INT.pack(-1)), *nodes, self.scala_singleton(scala.SEQUENCE_END)]
        else:
            proxy.data[-1].annotations = [Block(_INT.pack(0))]
        return proxy

    def scala_map(self, entries: Sequence[tuple[Node, Node]]) -> JavaObject:
        """Return an immutable Map. Like Scala, this uses Map1 to Map4 for up to four entries and a HashMap for more."""
        if not entries:
            return self.scala_singleton(scala.EMPTY_MAP)
        if len(entries) <= 4:
            name = f"{scala.SMALL_MAP}{len(entries)}"
            mangled = {field.name.rpartition("$$")[2]: field.name for field in self.class_metadata(name).fields}
            values = {}
            for n, (key, value) in enumerate(entries, 1):
                values[mangled[f"key{n}"]], values[mangled[f"value{n}"]] = key, value
            return self.new_java_object(name, values)
        if self._scala_212:
            proxy = self.new_java_object(scala.HASH_MAP_PROXY, {})
            flat = [node for entry in entries for node in entry]
        else:
            proxy = self.new_java_object(
                scala.DEFAULT_PROXY, {"factory": self._scala_collection_factory("MapFactory", "scala.collection.immutable.HashMap$")}
            )
            flat = [self.new_java_object(scala.TUPLE, {"_1": key, "_2": value}) for key, value in entries]
        proxy.data[-1].annotations = [Block(_INT.pack(len(entries))), *flat]
        return proxy

    def scala_enum_value(self, module: str, number: int) -> JavaObject:
        """Return a scala.Enumeration value. The name is omitted, because the receiver looks it up by number."""
        found = self._values.get((module, number))
        if found is None:
            owner = self.scala_singleton(module)
            values = {"i": number, "name": None, "$outer": owner, "scala$Enumeration$$outerEnum": owner}
            found = self._values[module, number] = self.new_java_object(scala.ENUMERATION_VALUE, values)
        return found

    def scala_duration(self, value: int) -> JavaObject:
        """Return a FiniteDuration of `value` seconds."""
        if self._second is None:
            above = ClassDesc("java.lang.Enum", 0, SC_SERIALIZABLE | SC_ENUM)
            unit = ClassDesc("java.util.concurrent.TimeUnit", 0, SC_SERIALIZABLE | SC_ENUM, (), above)
            self._second = JavaEnum(unit, "SECONDS")
        return self.new_java_object("scala.concurrent.duration.FiniteDuration", {"length": value, "unit": self._second})

    def _scala_collection_factory(self, kind: str, of: str) -> JavaObject:
        found = self._factories.get(of)
        if found is None:
            values = {"factory": self.scala_singleton(of)}
            found = self._factories[of] = self.new_java_object(f"scala.collection.{kind}$ToFactory", values)
        return found

    # --- Java

    def java_exception(self, message: str) -> JavaObject:
        """Return a java.lang.Exception without a cause or a stack trace."""
        return self.new_partial_object("java.lang.Exception", {"detailMessage": message})

    def java_string_array(self, values: Sequence[str]) -> JavaArray:
        """Return a String[]."""
        desc = ClassDesc("[Ljava.lang.String;", -5921575005990323385, SC_SERIALIZABLE)
        return JavaArray(desc, list(values))


class _Line(Protocol):
    @property
    def name(self) -> str: ...
    @property
    def scala(self) -> str: ...
    def class_metadata(self, class_name: str, /) -> Info: ...
